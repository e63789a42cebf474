import NodeRuntime
import Agent
import Base
import DataPlane
import DockerWire
import Gossip
import JSONWire
import LinuxSystem
import Logging
import Node
import NodeStore
import Overlay
import Tasks
import SwarmCore
import Synchronization
import Waiting

/// Carries out a `TaskPlan` for a task or a standalone container: interfaces by the data plane, a
/// resolver and names by `TaskNames`.
final class TaskInterfaces: TaskNetworks {
    /// Whether the node's networks are prepared; the agent runs before that, to report exits.
    struct Readiness: Sendable {
        var isReady = false
        var isAdopting = false
        /// Why the last attempt failed.
        var problem: Complaint?
    }

    private static let cgroupBytesMax = 65_536

    let plane: DataPlane
    let relay = PortRelay()
    let names: TaskNames
    let readiness = Watched(Readiness())
    /// Whether the engine has `userns-remap`.
    let isRemapped = Watched(false)
    /// The containers that wait for the services of their networks.
    private let starting = Mutex<[TaskID: AsyncStream<Never>.Continuation]>([:])
    private let node: RunningNode
    private let environment: LinuxMachine.Environment

    init(_ node: RunningNode, _ environment: LinuxMachine.Environment) {
        self.node = node
        self.environment = environment
        // Other daemons on this machine have networks too.
        let settings = DataPlaneSettings(scope: OverlayID("waggle-\("\(node.id)".prefix(8))"))
        plane = DataPlane(settings) { [relay] in
            relay.update($0, isRepair: $1)
        } observer: { [post = node.post] in
            post(.network(.problems($0, lagging: $1)))
        }
        names = TaskNames(node, environment)
    }

    var folders: TaskFolders { node.containers.folders }
    var gates: Gates { node.containers.gates }
    var standalone: StandaloneContainers { node.containers.standalone }
    var processes: Set<Int32>? { Processes.all }
    private var assignment: Assignment { node.orders.value.assignment ?? Assignment() }

    func follow(_ settings: EngineSettings) async throws {
        isRemapped.publish(settings.isRemapped)
        try await environment.loop.perform {
            $0.follow(engineServers: settings.dnsServers, search: settings.dnsSearch)
        }
    }

    func serve(_ plan: TaskPlan, of task: TaskID, _ pid: Int32) async throws {
        try await names.serve(plan, of: task, pid)
    }

    func drain(_ task: TaskID) async throws { try await names.drain(task) }

    func mark(_ task: TaskID, isUnhealthy: Bool) async throws {
        try await names.mark(task, isUnhealthy: isUnhealthy)
    }

    func isUnhealthy(_ task: TaskID) async throws -> Bool { try await names.isUnhealthy(task) }

    func ports(of task: TaskID) -> [NodePort: UInt16] { container(task)?.hostPorts ?? [:] }

    private func container(_ task: TaskID) -> AttachedContainer? {
        let id = OverlayID(task)
        return plane.tables.containers.first { $0.id == id }
    }

    /// Why no task can be connected; nil if one can, or if that is not known yet.
    var problem: Complaint? {
        let state = readiness.value
        let cause = state.isReady ? plane.problem.map { "\($0)" } : state.problem
        return cause.map { "cannot set up container networking: \($0)" }
    }

    // MARK: Interfaces

    func waitUntilReady() async throws {
        for await state in readiness.values() where state.isReady || state.problem != nil { break }
        guard readiness.value.isReady else {
            throw TaskNotReady(problem?.description ?? "the node is stopping")
        }
    }

    func connect(
        _ plan: TaskPlan,
        of task: TaskID,
        _ pid: Int32,
        files: NameFiles.Paths?
    ) async throws -> [PortConfig] {
        let old = container(task)
        var ports = plan.hostPorts
        for place in ports.indices where ports[place].published == 0 {
            let taken = Set(ports.map(\.onNode))
            let port = try await plane.freePort(ports[place].onNode.transport, besides: taken)
            ports[place].published = UInt32(port.number)
        }
        let new = plan.container(pid: pid, ports: ports)
        if let port = plane.tables.portInUse(of: new) {
            throw NodeFault(.conflict, "Bind for \(port) failed: port is already allocated")
        }
        try await plane.attach(new, to: plan.networks)
        if !new.hostPorts.isEmpty { await limitPorts() }
        try await tellOthers(of: "\(new.id)", new.legs)
        let gone = (old?.legs ?? []).filter { !new.legs.contains($0) }
        try await withdraw(gone, of: task)
        if let files { try writeFiles(plan, at: files, pid, without: gone) }
        return ports
    }

    func vacate(for plan: TaskPlan) {
        let legs = plan.container(pid: 1).legs
        Task { [plane] in _ = await plane.change { $0.vacate(legs) } }
    }

    func open(
        _ plan: TaskPlan,
        of task: SwarmTask,
        _ pid: Int32,
        files: NameFiles.Paths?
    ) async throws {
        if let files { try writeFiles(plan, at: files, pid, without: []) }
        // Only a process tells which ids the container's users have on the node.
        let owners = try OwnerMap(of: pid)
        if owners.isRemapped {
            try folders.remap(task, by: owners)
            try gates.names.remap(task.containerTask, by: owners)
        }
        try await waitForServices(task.id)
        try await gates.open(in: pid, after: plan.interfaceSettings)
    }

    /// Follows labels that have changed since containers were connected.
    func limitPorts() async {
        let old = plane.tables.containers.filter { !$0.hostPorts.isEmpty }
        var new = old
        assignment.limitPorts(of: &new)
        if new != old { _ = await plane.change { assignment.limitPorts(of: &$0.containers) } }
    }

    private func writeFiles(
        _ plan: TaskPlan,
        at paths: NameFiles.Paths,
        _ pid: Int32,
        without gone: [ContainerLeg]
    ) throws {
        do {
            try NameFiles(plan, namespace: "\(NamespacePath(pid: pid))")
                .write(at: paths, without: gone.map { .v4($0.address.address) })
        } catch {
            if paths.resolvConf != nil { throw error }
            // Its resolver works anyway, and a user may have mounted the file.
            environment.logger.warning(
                "cannot add a container's hostname to its /etc/hosts",
                metadata: ["hostname": "\(plan.hostname)", "why": "\(error)"]
            )
        }
    }

    /// Gives a task its names; a healthy one also takes over the host ports of the one it replaces.
    func announce(
        _ plan: TaskPlan,
        of task: SwarmTask,
        isStarting: Bool,
        exposed: ExposedPorts
    ) async throws {
        let exposed = exposed.of(container: task.status.container?.id ?? "")
        let endpoints = plan.endpoints(isStarting: isStarting, exposed: exposed)
        if !endpoints.isEmpty || task.isAttachment {
            try await names.announce(endpoints, of: task.id, isStarting: isStarting)
        }
        guard !isStarting, !plan.hostPorts.isEmpty else { return }
        let id = OverlayID(task.id)
        _ = await plane.change { tables in
            guard let place = tables.containers.firstIndex(where: { $0.id == id }) else { return }
            let claim = plan.portClaim(after: tables.containers)
            tables.containers[place].portClaim = claim
        }
    }

    /// Returns once the container can reach the services that its networks have now.
    private func waitForServices(_ task: TaskID) async throws {
        let (admission, continuation) = AsyncStream.makeStream(of: Never.self)
        starting.withLock { $0.updateValue(continuation, forKey: task) }?.finish()
        node.post(.network(.starting(task, networks: networks(of: task).map { "\($0)" })))
        for await _ in admission {}
        try Task.checkCancellation()
    }

    func hasEnded(_ pid: Int32) -> Bool { gates.hasEnded(pid) }

    func admit(_ task: TaskID) { starting.withLock { $0.removeValue(forKey: task) }?.finish() }

    func disconnect(_ task: TaskID) async throws {
        // A container that is removed while others are adopted would be added again.
        for await state in readiness.values() where !state.isAdopting { break }
        let interfaces = container(task)?.legs ?? []
        let process = try await names.process(of: task)
        try await names.remove(task)
        if let process, standalone[task] != nil {
            // A standalone container may run on, and must lose its interfaces at once.
            _ = await plane.change { $0.containers.removeAll { $0.id == OverlayID(task) } }
            let addresses = interfaces.map { IPAddress.v4($0.address.address) }
            NameFiles.remove(addresses, in: process)
        }
        // Its addresses refuse connections for a while, so other nodes keep their way to them.
        _ = await plane.detach(OverlayID(task)) { [self] in
            try? await withdraw(interfaces, of: task)
        }
    }

    private func networks(of task: TaskID) -> [OverlayID] {
        container(task).flatMap { $0.hasEnded ? nil : $0.legs.map(\.network) } ?? []
    }

    /// Tells other nodes that a container has left networks, unless it is on them again by now.
    private func withdraw(_ interfaces: [ContainerLeg], of task: TaskID) async throws {
        let current = networks(of: task)
        for network in interfaces.map(\.network) where !current.contains(network) {
            try await environment.gossip.removeOwnPeer("\(task).\(network)", on: "\(network)")
        }
    }

    /// Tells other nodes that the container's addresses are on this node.
    func tellOthers(of container: String, _ interfaces: [ContainerLeg]) async throws {
        guard let tunnel = node.member?.tunnel else { return }
        for interface in interfaces {
            let peer = PeerRecord(
                address: interface.address.address,
                prefixBits: UInt8(interface.address.prefixBits),
                hardwareAddress: interface.hardware.bytes,
                tunnelAddress: tunnel
            )
            try await environment.gossip.setOwnPeer(
                "\(container).\(interface.network)",
                on: "\(interface.network)",
                peer
            )
        }
    }

    // MARK: After a start of the daemon

    /// The containers that still run, with their plans.
    func running(in assignment: Assignment) async throws -> [(TaskPlan, AttachedContainer)] {
        var found: [(TaskPlan, AttachedContainer)] = []
        let records = standalone.byContainer.values.sorted { $0.id < $1.id }
        for record in records where record.setup.name != "" {
            guard let pid = try await names.process(of: record.id) else { continue }
            let plan = TaskPlan(record, in: assignment)
            node.containers.events.connect(
                record.id,
                record.container,
                to: plan.attachments.map(\.network),
                isNews: false
            )
            found.append((plan, plan.container(pid: pid)))
        }
        for task in assignment.allTasks where task.isLive {
            if found.contains(where: { $0.1.id == OverlayID(task.id) }) { continue }
            guard let plan = TaskPlan(task, in: assignment, hostname: ""),
                let (pid, ports) = process(of: task)
            else { continue }
            node.containers.note(plan, of: task, isNews: false)
            found.append((plan, plan.container(pid: pid, ports: ports)))
        }
        return found
    }

    /// The process and the host ports of a task that ran before the daemon started.
    ///
    /// The numbers of processes are used again, so the process is checked.
    private func process(of task: SwarmTask) -> (pid: Int32, ports: [PortConfig])? {
        guard !task.isAttachment, let container = task.status.container, container.pid > 0,
            container.id != ""
        else { return nil }
        let groups = try? TextFile.read(
            path: "/proc/\(container.pid)/cgroup",
            bytesMax: Self.cgroupBytesMax
        )
        return groups?.contains(container.id) == true ? (container.pid, task.status.ports) : nil
    }
}
