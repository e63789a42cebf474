import LinuxSystem
import HTTPClient
import JSONWire
import SwarmCore

/// Carries out the steps of `Work`.
struct StepRunner: Sendable {
    /// Time for a registry to begin its answer; dockerd gives up before.
    private static let registryMilliseconds: Int64 = 120_000

    let engine: EngineClient
    let node: AgentNode
    let host: any TaskHost

    func execute(_ step: Work.Step, _ id: TaskID, _ task: SwarmTask?) async -> Work.StepEnd {
        do {
            return try await attempt(step, id, task)
        } catch {
            var failure = Self.failure(error, of: step)
            failure.hasProcessEnded = step.process(of: task).map(host.hasEnded) ?? false
            return .failed(failure)
        }
    }

    private func attempt(
        _ step: Work.Step,
        _ id: TaskID,
        _ task: SwarmTask?
    ) async throws -> Work.StepEnd {
        switch step {
        case .look(let container): return .container(try await inspect(container, for: task))
        case .stop(let container, let grace):
            let sight = try await engine.stop(container, graceSeconds: grace)
            // It may hold ports that the next task needs; the engine refuses if it has ended.
            if let pause = sight?.pause { _ = try? await engine.post("/containers/\(pause)/kill") }
            return .container(sight)
        case .removeContainer(let container, let files):
            try await engine.remove(container)
            try await host.clear(files)
            await engine.removeUnusedNetworks()
        case .removeFiles(let files): try await host.clear(files)
        case .drain: try await host.drain(id)
        case .unwire(let files):
            try await host.unwire(id)
            if let files { try await host.empty(files) }
            await engine.removeUnusedNetworks()
        case .pull, .create, .reuse, .start, .wire, .serve, .release, .announce:
            guard let task else { throw ContainerBody.Refusal(description: "the task was deleted") }
            return try await advance(step, task)
        }
        return .done
    }

    /// The container as this task sees it: the end of an earlier task's run is not its own.
    private func inspect(_ container: String?, for task: SwarmTask?) async throws -> ContainerSight?
    {
        guard let container, var sight = try await engine.inspect(container) else { return nil }
        if let task, task.origin != nil, sight.pid == nil,
            try await host.lastStart(before: task) == sight.lastStart
        {
            sight.state = .created
        }
        return sight
    }

    private func reuse(_ container: String, for task: SwarmTask) async throws -> ContainerSight? {
        guard var sight = try await inspect(container, for: task) else { return nil }
        if try await host.lastStart(before: task) == nil {
            // Someone has started it at the engine, with the empty secrets of the task before.
            if sight.pid != nil {
                guard let stopped = try await engine.stop(container, graceSeconds: 0) else {
                    return nil
                }
                sight = stopped
            }
            try await host.note(lastStart: sight.lastStart, before: task)
            sight.state = .created
        }
        // From its start on, managers send no secrets for a task.
        if sight.state == .created, task.observed < .starting { _ = try await host.place(task) }
        return sight
    }

    /// The steps on the way to a running task.
    private func advance(_ step: Work.Step, _ task: SwarmTask) async throws -> Work.StepEnd {
        switch step {
        case .pull:
            guard let spec = task.template.value.spec.container else { break }
            if try await exactImage(spec, of: task) == nil { try await pull(spec) }
        case .create:
            // The engine would create a missing volume.
            try await host.checkStart(task, engine)
            return .container(try await create(task))
        case .reuse(let container): return .container(try await reuse(container, for: task))
        case .start(let container):
            try await host.checkStart(task, engine)
            return try await start(container, of: task)
        case .wire(let pid):
            let ports = try await host.wire(task, pid)
            if !ports.isEmpty || host.engineNetworks(task).isEmpty { return .wired(ports) }
            return .wired(try await engine.publishedPorts(of: task))
        case .serve(let pid): try await host.serve(task, pid)
        case .release(let container, let pid, let isClosed):
            let hasOpened = try await host.release(task, pid, isClosed, engine)
            // A container that an earlier daemon has started may have a health check too.
            guard engine.starts.isHeld(container) || hasOpened && !isClosed && !task.isAttachment
            else { break }
            engine.starts.release(container)
            return .container(try await engine.inspect(container))
        case .announce: try await host.announce(task)
        default: preconditionFailure("\(step) does not lead to a running task")
        }
        return .done
    }

    private func create(_ task: SwarmTask) async throws -> ContainerSight {
        let own = try ContainerBody(task, on: node)
        // The node decides what it allows, whatever managers think.
        if let refusal = HostAccess(for: own.spec).refusal(by: host.access) {
            throw ContainerBody.Refusal(description: "this node \(refusal)")
        }
        let (files, networks) = (try await host.place(task), host.engineNetworks(task))
        let mode = host.isOnHost(task) ? "host" : "none"
        var body =
            engine.isPodman || engine.settings.hasSELinux
            ? try own.container(mode: mode, relabelling: files)
            : try own.container(mode: mode, files)
        body = engine.settings.rotatingLogs(of: body)
        if task.template.value.serviceAnnotations.isProject { body = withoutMissingZone(body) }
        if let first = networks.first { body = own.placing(body, on: first) }
        if let image = try await exactImage(own.spec, of: task), image != own.spec.image {
            body["Labels"]?[ContainerLabel.imageName] = .string(own.spec.image)
            body["Image"] = .string(image)
        }
        let whole = try await host.adjust(engine.isPodman ? Podman.body(body) : body, task, engine)
        return try await engine.with(networks) {
            try await engine.create(task.engineName, whole, for: task.containerTask)
        }
    }

    /// A project's service that mounts the node's time zone may run on a node that has no such file.
    private func withoutMissingZone(_ body: JSONValue) -> JSONValue {
        var body = body
        let mounts = (body["HostConfig"]?["Mounts"]?.arrayValue ?? []).filter { mount in
            guard mount["Type"] == "bind", let path = mount["Source"]?.stringValue,
                path.isOfTimeZone
            else { return true }
            do throws(SystemError) {
                _ = try FileIdentity(path: engine.settings.root.ownPath(of: path))
            } catch {
                return !error.isNoSuchFile
            }
            return true
        }
        body["HostConfig"]?["Mounts"] = .array(mounts)
        return body
    }

    private func start(_ container: String, of task: SwarmTask) async throws -> Work.StepEnd {
        if task.isAttachment || host.isOnHost(task) {
            return .container(try await engine.start(container))
        }
        try await host.prepare(task, container, engine)
        let networks = host.engineNetworks(task)
        try await engine.with(networks) {
            // A network is removed with its last running container, and has another id afterwards.
            let renewed =
                task.origin == nil || engine.isPodman
                ? [] : networks.filter { !$0.spec.isPredefined }
            for network in renewed { try await engine.disconnect(container, from: network) }
            for network in networks where network != networks.first || renewed.contains(network) {
                try await engine.connect(container, of: task, to: network)
            }
        }
        let sight = try await engine.start(container)
        if case .running(_, let health) = sight?.state, health != .unchecked {
            engine.starts.hold(container)
        }
        return .gated(sight)
    }

    /// The engine's name for an image that other nodes can supply; nil if only a registry can.
    private func exactImage(_ spec: ContainerSpec, of task: SwarmTask) async throws -> String? {
        if spec.build != nil { return try await host.findBuild(spec, engine) }
        let builds = task.template.value.serviceAnnotations.pulledBuilds
        if builds.isEmpty { return nil }
        return try await host.findImage(spec, orCopyOf: builds, engine) { try await pull(spec) }
    }

    /// Pulls an image, but uses the one that is there if its digest is given or the pull fails.
    private func pull(_ spec: ContainerSpec) async throws {
        try await host.recordPull(of: spec.image, engine) { try await fetch(spec) }
    }

    private func fetch(_ spec: ContainerSpec) async throws {
        let isPresent = try await engine.hasImage(spec.image)
        if isPresent, spec.image.contains("@") || engine.isPodman && Podman.isOwn(spec.image) {
            return
        }
        do {
            try await engine.pull(
                spec.image,
                auth: spec.registryAuth,
                answerMilliseconds: Self.registryMilliseconds
            )
        } catch {
            if isPresent {
                if Task.isCancelled { return }
                return host.warn(
                    "cannot pull \(spec.image), using the local image: \(error)"
                )
            }
            if case .lost = error { throw error }
            throw ContainerBody.Refusal(description: "No such image: \(spec.image) (\(error))")
        }
    }

    /// Tells `Work` what the failure says about the step.
    private static func failure(_ error: any Error, of step: Work.Step) -> Work.Failure {
        if error is ContainerFile.Missing || error is TaskNotReady {
            return Work.Failure(.waiting, "\(error)")
        }
        guard let fault = error as? EngineFault else {
            let isFinal = error is ContainerBody.Refusal
            return Work.Failure(isFinal ? .final : .unknown, "\(error)")
        }
        switch fault {
        case .refused(let status, let message):
            // An engine that refuses a start has tried it, and a task is started once.
            if case .start = step { return Work.Failure(.final, "\(fault)") }
            // containerd's store says so of another image that is being removed meanwhile.
            let isRace = message.contains("content digest")
            return Work.Failure(status < 500 && !isRace ? .final : .passing, "\(fault)")
        case .lost(let error): return Work.Failure(error.isUnsent ? .passing : .unknown, "\(fault)")
        case .unreadable: return Work.Failure(.unknown, "\(fault)")
        }
    }
}
