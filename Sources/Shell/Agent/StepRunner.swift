import HTTPClient
import JSONWire
import SwarmCore

/// Carries out the steps of `Work`.
struct StepRunner: Sendable {
    /// Time for a registry to begin its answer; dockerd gives up before.
    private static let registryMilliseconds: Int64 = 120_000

    private static let networkTurns = Turns()

    let engine: EngineClient
    let node: AgentNode
    let hooks: AgentHooks

    func execute(_ step: Work.Step, _ id: TaskID, _ task: SwarmTask?) async -> Work.StepEnd {
        do {
            return try await attempt(step, id, task)
        } catch {
            return .failed(Self.failure(error, of: step))
        }
    }

    private func attempt(
        _ step: Work.Step,
        _ id: TaskID,
        _ task: SwarmTask?
    ) async throws -> Work.StepEnd {
        switch step {
        case .look(let network, let container):
            let network = try await engine.inspect(network)
            guard let container else { return .saw(network: network, container: nil) }
            return .saw(network: network, container: try await engine.inspect(container))
        case .stop(let container, let grace):
            return .container(try await engine.stop(container, graceSeconds: grace))
        case .removeNetworkContainer(let container):
            try await engine.removeNetworkContainer(container)
            // The networks of a removed service may be unknown by now.
            if !engine.isPodman {
                try await Self.networkTurns.take { await engine.removeUnusedNetworks() }
            }
        case .removeContainer(let container):
            try await engine.removeContainers(container, of: id)
            try await hooks.clear(id)
        case .removeFiles: try await hooks.clear(id)
        case .drain: try await hooks.drain(id)
        case .unwire: try await hooks.unwire(id)
        case .pull, .createNetworkContainer, .wire, .serve, .create, .start, .announce:
            guard let task else { throw ContainerBody.Refusal(description: "the task was deleted") }
            return try await advance(step, task)
        }
        return .done
    }

    /// The steps on the way to a running task.
    private func advance(_ step: Work.Step, _ task: SwarmTask) async throws -> Work.StepEnd {
        switch step {
        case .pull:
            guard let spec = task.template.value.spec.container else { break }
            try await pull(spec)
        case .createNetworkContainer:
            return .container(try await createPauseContainer(of: task))
        case .wire(let pid):
            let ports = try await hooks.wire(task, pid)
            if !ports.isEmpty || hooks.engineNetworks(task).isEmpty { return .wired(ports) }
            return .wired(try await engine.publishedPorts(of: task))
        case .serve(let pid): try await hooks.serve(task, pid)
        case .create(let network):
            let body = try await taskContainer(task, in: network)
            return .container(
                try await engine.create(task.displayName, hooks.adjust(body, task), for: task.id)
            )
        case .start(let container):
            if !task.isAttachment { try await hooks.introduce(task) }
            return .container(try await engine.start(container))
        case .announce: try await hooks.announce(task)
        default: preconditionFailure("\(step) does not lead to a running task")
        }
        return .done
    }

    private func createPauseContainer(of task: SwarmTask) async throws -> ContainerSight? {
        let (own, networks) = (try ContainerBody(task, on: node), hooks.engineNetworks(task))
        let body =
            networks.isEmpty
            ? own.networkContainer(onHost: hooks.isOnHost(task))
            : own.networkContainer(on: networks)
        @Sendable func create() async throws -> ContainerSight? {
            for network in networks { try await engine.provide(network) }
            let name = Work.networkContainerName(of: task.id)
            let container = try await engine.withPauseImage { () throws(EngineFault) in
                try await engine.create(name, body, for: task.id)
            }
            guard case .created = container.state else { return container }
            for network in networks.dropFirst() {
                try await engine.connect(container.id, of: task, to: network)
            }
            return try await engine.start(container.id)
        }
        // Otherwise two tasks would both create a network, or one would remove it under the other.
        return networks.isEmpty ? try await create() : try await Self.networkTurns.take(create)
    }

    private func taskContainer(_ task: SwarmTask, in network: String) async throws -> JSONValue {
        let body = try ContainerBody(task, on: node)
        // The node decides about its devices, whatever managers think.
        if let device = body.spec.devices.first(where: { !hooks.devices().contains($0.source) }) {
            let reason = "this node has no \(device.source), or engine.devices does not allow it"
            throw ContainerBody.Refusal(description: reason)
        }
        guard engine.isPodman else {
            let files = try await place(task, [], in: network)
            guard engine.hasSELinux else { return try body.taskContainer(in: network, files) }
            return try body.taskContainer(in: network, relabelling: files)
        }
        let host = body.networkContainer(onHost: hooks.isOnHost(task))["HostConfig"] ?? .null
        let own = body.spec.mounts.map(\.target) + body.spec.configs.compactMap(\.file?.name)
        let names = Podman.files(like: host).filter { !own.contains($0.path) }
        let files = try await place(task, names, in: network)
        return Podman.body(try body.taskContainer(in: network, relabelling: files))
    }

    /// Writes the task's files, with owners as the users of its containers have them on the node.
    private func place(
        _ task: SwarmTask,
        _ more: [ContainerFile],
        in network: String
    ) async throws -> [Mount] {
        var owners = OwnerMap()
        if engine.remapsUsers, let pid = try await engine.inspect(network)?.pid {
            owners = try OwnerMap(of: pid)
        }
        return try await hooks.place(task, node, more, owners)
    }

    /// Pulls an image, but uses the one that is there if its digest is given or the pull fails.
    private func pull(_ spec: ContainerSpec) async throws {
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
                return hooks.warn("cannot pull \(spec.image), using the local image: \(error)")
            }
            if case .lost = error { throw error }
            throw ContainerBody.Refusal(description: "No such image: \(spec.image) (\(error))")
        }
    }

    /// Tells `Work` what the failure says about the step.
    private static func failure(_ error: any Error, of step: Work.Step) -> Work.Failure {
        if error is ContainerFile.Missing || error is AgentHooks.NotReady {
            return Work.Failure(.waiting, "\(error)")
        }
        guard let fault = error as? EngineFault else {
            let isFinal = error is ContainerBody.Refusal
            return Work.Failure(isFinal ? .final : .unknown, "\(error)")
        }
        switch fault {
        case .refused(let status, _):
            // An engine that refuses a start has tried it, and a task is started once.
            if case .start = step { return Work.Failure(.final, "\(fault)") }
            return Work.Failure(status < 500 ? .final : .passing, "\(fault)")
        case .lost(let error): return Work.Failure(error.isUnsent ? .passing : .unknown, "\(fault)")
        case .unreadable: return Work.Failure(.unknown, "\(fault)")
        }
    }
}

/// Runs pieces of work one after another.
private actor Turns {
    private var last: Task<Void, Never>?

    func take<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let task = Task { [last] in
            await last?.value
            return try await work()
        }
        last = Task { _ = await task.result }
        return try await task.value
    }
}
