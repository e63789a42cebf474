import Agent
import DockerWire
import JSONWire
import LinuxSystem
import Logging
import Node
import NodeStore
import SwarmCore
import Transfers
import Waiting

/// Gives tasks and standalone containers their builds, volumes, files, gates and networks.
struct TaskConnections: TaskHost {
    let own: NodeContainers
    let networks: any TaskNetworks
    let exposedPorts = ExposedPorts()

    private var assignment: Assignment { own.orders.value.assignment ?? Assignment() }

    /// Nil for a task on the machine's own network, and for a container that was removed.
    private func plan(_ task: SwarmTask) -> TaskPlan? {
        if task.isAttachment { return own.standalone[task.id].map { TaskPlan($0, in: assignment) } }
        return TaskPlan(task, in: assignment, hostname: own.node.hostname(of: task))
    }

    // MARK: The machine

    var access: HostAccess { own.settings.access }
    var processes: Set<Int32>? { networks.processes }

    func connected(_ engine: EngineClient) async throws {
        try await networks.follow(engine.settings)
        await own.standalone.find(in: engine)
    }

    func review(_ containers: [JSONValue], _ engine: EngineClient) async {
        own.standalone.followProjects(in: containers)
        let known = own.standalone.byContainer
        await own.gates.findStrays(
            containers.filter { known[$0["Id"]?.stringValue ?? ""] == nil },
            engine
        )
        // Events can be lost, and there are none while the daemon is stopped.
        for container in containers {
            guard let record = known[container["Id"]?.stringValue ?? ""] else { continue }
            let isMarked = (try? await networks.isUnhealthy(record.id)) ?? false
            if isMarked || container["Status"]?.stringValue?.hasSuffix("(unhealthy)") == true {
                await followHealth(of: record.container, engine)
            }
        }
    }

    func followProjects(_ engine: EngineClient) async {
        // After a failure the next review reads them.
        guard own.standalone.byContainer.values.contains(where: { $0.setup.project != nil }),
            let list = try? await engine.allContainers()
        else { return }
        own.standalone.followProjects(in: list)
    }

    func followHealth(of container: String, _ engine: EngineClient) async {
        // After a failure the mark stays as it is, until the next review.
        guard let record = own.standalone.byContainer[container],
            let inspected = try? await engine.get("/containers/\(container)/json")
        else { return }
        try? await networks.mark(
            record.id,
            isUnhealthy: inspected["State"]?["Health"]?["Status"] == "unhealthy"
        )
    }

    func settled(_ id: TaskID, _ report: StandaloneReport) { own.standalone.note(report, of: id) }

    func warn(_ text: String) { own.logger.warning("\(text)") }

    // MARK: Creating

    func isOnHost(_ task: SwarmTask) -> Bool { assignment.isOnHost(task) }

    func engineNetworks(_ task: SwarmTask) -> [Network] { assignment.engineNetworks(of: task) }

    func findBuild(_ spec: ContainerSpec, _ engine: EngineClient) async throws -> String {
        try await own.images.reference(for: spec, engine)
    }

    func findImage(
        _ spec: ContainerSpec,
        orCopyOf builds: [ImageBuild],
        _ engine: EngineClient,
        pull: () async throws -> Void
    ) async throws -> String {
        try await own.images.reference(for: spec, orCopyOf: builds, engine, pull: pull)
    }

    func recordPull(
        of image: String,
        _ engine: EngineClient,
        pull: () async throws -> Void
    ) async throws {
        try await own.images.collector.record(image, engine, pull: pull)
    }

    func checkStart(_ task: SwarmTask, _ engine: EngineClient) async throws {
        if !task.isAttachment, own.folder.isHeld { throw TaskNotReady("\(SwarmFolder.holdReason)") }
        try await own.volumes.check(task, engine)
        // The kernel takes some 30 ms for each interface, which pass while the engine starts the container.
        if task.origin != nil, let plan = plan(task) { networks.vacate(for: plan) }
        for path in task.createdFolders {
            // The engine names a folder that is still missing.
            try? await onThread { try engine.settings.root.createFolder(path) }
        }
    }

    func place(_ task: SwarmTask) async throws -> [Mount] {
        // A container that cannot be connected is not created.
        if !isOnHost(task) { try await networks.waitUntilReady() }
        let all = try ContainerFile.all(of: task, on: own.node, from: assignment.files)
        return try own.folders.write(all, for: task.containerTask)
    }

    func lastStart(before task: SwarmTask) throws -> String? {
        try own.gates.names.lastStart(before: task)
    }

    func note(lastStart: String, before task: SwarmTask) async throws {
        try await onThread { try own.gates.names.note(lastStart: lastStart, before: task) }
    }

    func adjust(
        _ body: JSONValue,
        _ task: SwarmTask,
        _ engine: EngineClient
    ) async throws -> JSONValue {
        for warning in own.settings.socket.warnings(body) {
            own.logger.warning("\(warning)", metadata: ["task": "\(task.displayName)"])
        }
        let label = task.template.value.serviceAnnotations.labels[ContainerLabel.socket]
        var body = own.settings.socket.rewrite(body, serviceLabel: label)
        if !engine.isPodman, task.service.flatMap({ assignment.services[$0] })?.earlyStart != nil {
            body = try await engine.checkingEarly(body)
        }
        if isOnHost(task) { return body }
        do {
            return try await own.gates.add(to: body, of: task.containerTask, isTask: true, engine)
        } catch let fault as DockerFault {
            throw TaskRefusal(description: fault.message)
        }
    }

    // MARK: Starting

    func prepare(_ task: SwarmTask, _ container: String, _ engine: EngineClient) async throws {
        // The files have the addresses of the task before.
        if task.origin != nil, engine.isPodman || engineNetworks(task).isEmpty,
            let spec = task.template.value.spec.container
        {
            let host: JSONValue = [
                "ExtraHosts": .strings(spec.extraHosts),
                "DnsSearch": .strings(spec.dns?.search ?? []),
                "DnsOptions": .strings(spec.dns?.options ?? []),
            ]
            try await own.gates.names.write(for: task.containerTask, like: host, engine)
        }
        try own.gates.names.complete(
            task.containerTask,
            container: container,
            hostname: plan(task)?.hostname ?? ""
        )
    }

    func wire(_ task: SwarmTask, _ pid: Int32) async throws -> [PortConfig] {
        try await networks.waitUntilReady()
        var files: NameFiles.Paths?
        if task.isAttachment {
            files = try await own.standalone.prepare(
                task.id,
                pid,
                networks.ports(of: task.id),
                networks.plane
            )
        }
        guard let plan = plan(task) else { return [] }
        return try await networks.connect(plan, of: task.id, pid, files: files)
    }

    func serve(_ task: SwarmTask, _ pid: Int32) async throws {
        guard var plan = plan(task) else { return }
        if !plan.extraHosts.isEmpty {
            do {
                plan.hostsText = try await NameFolders.hosts(
                    plan.extraHosts,
                    own.standalone.engine()
                )
            } catch let refusal as TaskRefusal {
                // The container has its file already, and must not end for this.
                warn("the extra hosts of \(plan.hostname) are not in DNS: \(refusal)")
            }
        }
        try await networks.serve(plan, of: task.id, pid)
    }

    func release(
        _ task: SwarmTask,
        _ pid: Int32,
        _ isClosed: Bool,
        _ engine: EngineClient
    ) async throws -> Bool {
        guard let plan = plan(task), isClosed || own.gates.isWaiting(pid) else { return false }
        var files: NameFiles.Paths?
        if !task.isAttachment {
            files = own.gates.names.paths(of: task.containerTask)
            if files == nil, let id = task.status.container?.id {
                files = NameFiles.Paths(
                    of: try await engine.get("/containers/\(id)/json"),
                    by: engine
                )
            }
            try await networks.announce(plan, of: task, isStarting: true, exposed: exposedPorts)
            own.note(plan, of: task, isNews: true)
        }
        try await networks.open(plan, of: task, pid, files: files)
        return true
    }

    func announce(_ task: SwarmTask) async throws {
        guard let plan = plan(task) else { return }
        try await networks.announce(plan, of: task, isStarting: false, exposed: exposedPorts)
        if task.isAttachment { own.note(plan, of: task, isNews: true) }
    }

    // MARK: Stopping

    func hasEnded(_ pid: Int32) -> Bool { networks.hasEnded(pid) }

    func drain(_ task: TaskID) async throws { try await networks.drain(task) }

    func unwire(_ task: TaskID) async throws {
        try await networks.disconnect(task)
        own.events.disconnect(task)
    }

    func empty(_ task: TaskID) throws { try own.folders.empty(task) }

    func clear(_ task: TaskID) throws {
        try own.folders.remove(task)
        try own.gates.names.remove(task)
    }
}
