import Agent
import Base
import DataPlane
import DockerWire
import Gossip
import LinuxSystem
import Names
import Node
import Overlay
import SwarmCore
import Synchronization

/// Carries out a `TaskPlan`: interfaces by the data plane, a resolver and names by the control
/// thread.
///
/// Sandboxes and endpoints are stored like those of a command, so names are answered while the
/// daemon starts, before the container engine is asked.
final class TaskConnections: Sendable {
    /// Whether the node's networks are prepared; the agent runs before that, to report exits.
    struct Readiness: Sendable {
        var isReady = false
        var isAdopting = false
        /// Why the last attempt failed.
        var problem: String?
    }

    private static let cgroupBytesMax = 65_536
    /// A holder's command line has each port that it publishes.
    private static let commandBytesMax = 1 << 20

    let plane: DataPlane
    let folders: TaskFolders
    let readiness = Watched(Readiness())
    private let node: RunningNode
    private let loop: ControlLoop
    private let gossip: GossipControl
    /// The name of each task's sandbox; nil until those of an earlier run are known.
    private let sandboxes = Mutex<[TaskID: String]?>(nil)

    init(_ node: RunningNode, _ around: SwarmHost.Surroundings) {
        self.node = node
        loop = around.loop
        gossip = around.gossip
        // Other daemons on this machine have networks too.
        plane = DataPlane(DataPlaneSettings(scope: OverlayID("waggle-\("\(node.id)".prefix(8))")))
        folders = TaskFolders(of: node.id, in: around.runtimeDirectory)
    }

    private var assignment: Assignment { node.orders.value.assignment ?? Assignment() }

    /// What the agent calls for each task.
    var hooks: AgentHooks {
        AgentHooks(
            isOnHost: { [self] task in assignment.isOnHost(task) },
            wire: { [self] task, pid in try await wire(TaskPlan(task, in: assignment), pid) },
            serve: { [self] task, pid in
                try await serve(TaskPlan(task, in: assignment), of: task.id, pid)
            },
            place: { [self] task, node, more, owners in
                let all = try ContainerFile.all(of: task, on: node, from: assignment.files)
                return try folders.write((all + more).map(owners.onNode), for: task.id)
            },
            clear: { [self] task in try folders.remove(task) },
            announce: { [self] task in try await announce(TaskPlan(task, in: assignment)) },
            drain: { [self] task in try await drain(task) },
            unwire: { [self] task in try await unwire(task) }
        )
    }

    /// Why no task can be connected; nil if one can, or if that is not known yet.
    var problem: String? {
        let state = readiness.value
        let cause = state.isReady ? plane.problem.map { "\($0)" } : state.problem
        return cause.map { "cannot set up container networking: \($0)" }
    }

    /// Connects the holder of a container outside of services, which has not started.
    func connect(_ task: SwarmTask, _ standalone: TaskPlan.Standalone, _ pid: Int32) async throws {
        let plan = TaskPlan(task, in: assignment, standalone: standalone)
        _ = try await wire(plan, pid)
        try await serve(plan, of: task.id, pid)
        try await announce(plan)
    }

    // MARK: Interfaces

    /// Returns the ports of this node alone that lead to the task.
    private func wire(_ plan: TaskPlan?, _ pid: Int32) async throws -> [PortConfig] {
        for await state in readiness.values() where state.isReady || state.problem != nil { break }
        guard readiness.value.isReady else {
            throw AgentHooks.NotReady(problem ?? "the node is stopping")
        }
        guard let plan else { return [] }
        var ports = plan.hostPorts
        for place in ports.indices where ports[place].published == 0 {
            ports[place].published = try await freePort(for: ports[place])
        }
        let container = plan.container(pid: pid, ports: ports)
        try await plane.attach(container, to: plan.networks)
        try await tellOthers(of: "\(container.id)", container.legs)
        return ports
    }

    /// Chooses a port of the node that no program has.
    func freePort(for port: PortConfig) async throws -> UInt32 {
        UInt32(try await plane.freePort(port.onNode.transport).number)
    }

    /// Removes the task's resolver, names, interfaces and secrets.
    private func unwire(_ task: TaskID) async throws {
        // A container that is removed while others are adopted would be added again.
        for await state in readiness.values() where !state.isAdopting { break }
        let id = OverlayID(task)
        let interfaces = plane.tables.containers.first { $0.id == id }?.legs ?? []
        let pause = try await sandboxProcess(of: task)
        try await change(task) { state, sandbox throws(ControlState.Failure) in
            // Its endpoints end with it.
            if let sandbox { try state.commit(.removeSandbox(sandbox)) }
        }
        sandboxes.withLock { $0?[task] = nil }
        _ = await plane.detach(id)
        try folders.empty(task)
        // It ignores SIGTERM, so that a stopping task keeps its network. An engine that shuts down
        // takes no more requests, and would wait ten seconds for it.
        if let pause { ProcessWatch.kill(pid: pause, running: PauseImage.path) }
        if interfaces.isEmpty { return }
        // Its addresses refuse connections for a while, so other nodes keep their way to them.
        gossip.removeOwnPeers(
            interfaces.map { ("\(id).\($0.network)", "\($0.network)") },
            after: .milliseconds(AttachedContainer.lingerMilliseconds)
        )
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
            try await gossip.setOwnPeer(
                "\(container).\(interface.network)",
                on: "\(interface.network)",
                peer
            )
        }
    }

    /// The process and the host ports of a task that ran before the daemon started.
    ///
    /// The numbers of processes are used again, so the process is checked.
    func process(of task: SwarmTask) async throws -> (pid: Int32, ports: [PortConfig])? {
        guard task.isAttachment else {
            guard let container = task.status.container, container.pid > 0, container.id != ""
            else { return nil }
            let groups = try? TextFile.read(
                path: "/proc/\(container.pid)/cgroup",
                bytesMax: Self.cgroupBytesMax
            )
            return groups?.contains(container.id) == true ? (container.pid, task.status.ports) : nil
        }
        // Managers do not know the ports of a container outside of services.
        guard let pid = try await sandboxProcess(of: task.id),
            let line = try? TextFile.read(
                path: "/proc/\(pid)/cmdline",
                bytesMax: Self.commandBytesMax
            )
        else { return nil }
        let words = line.split(separator: "\0").map { String($0) }
        guard words.first == PauseImage.path else { return nil }
        return (pid, words.dropFirst().compactMap { PortConfig(argument: $0) })
    }

    // MARK: Names

    private func serve(_ plan: TaskPlan?, of task: TaskID, _ pid: Int32) async throws {
        guard let plan else { return }
        // The first sandbox announces a network, which has its own id in gossip.
        let (networks, request) = (plan.networkIDs, plan.sandbox(pid: pid))
        if !networks.isEmpty { try await gossip.name(networks) }
        try await change(task) { [self] state, old throws(ControlState.Failure) in
            if let old {
                if state.registry.sandboxes[old]?.place.processID == pid { return }
                try state.commit(.removeSandbox(old))
            }
            try state.add(request)
            sandboxes.withLock { $0?[task] = request.name }
        }
    }

    private func announce(_ plan: TaskPlan?) async throws {
        guard let endpoints = plan?.endpoints, !endpoints.isEmpty else { return }
        try await change(nil) { state, _ throws(ControlState.Failure) in
            let present = endpoints.compactMap(\.id).filter { state.registry.endpoints[$0] != nil }
            for id in present { try state.commit(.removeEndpoint(id)) }
            _ = try state.add(endpoints)
        }
    }

    /// Takes the task out of answers while others of its service are there.
    private func drain(_ task: TaskID) async throws {
        try await change(task) { state, sandbox throws(ControlState.Failure) in
            guard let sandbox else { return }
            for endpoint in state.registry.endpoints(ofSandbox: sandbox) where !endpoint.drained {
                try state.commit(.drainEndpoint(endpoint.id))
            }
        }
    }

    /// The pause process in whose namespace a task has its resolver.
    private func sandboxProcess(of task: TaskID) async throws -> Int32? {
        try await loop.perform { [self] state in
            sandbox(of: task, in: state.registry).flatMap {
                state.registry.sandboxes[$0]?.place.processID
            }
        }
    }

    private func sandbox(of task: TaskID, in registry: borrowing Registry) -> String? {
        if sandboxes.withLock({ $0 == nil }) {
            let found = registry.sandboxes.keys.compactMap { name in
                TaskPlan.task(ofSandbox: name).map { ($0, name) }
            }
            sandboxes.withLock { $0 = Dictionary(found) { first, _ in first } }
        }
        // A sandbox also ends with its process.
        guard let name = sandboxes.withLock({ $0?[task] }), registry.sandboxes[name] != nil else {
            return nil
        }
        return name
    }

    /// Changes the node's names on the control thread; `body` gets the name of the task's sandbox.
    private func change(
        _ task: TaskID?,
        _ body:
            @escaping @Sendable (inout ControlState, String?) throws(ControlState.Failure) -> Void
    ) async throws {
        let failure = try await loop.perform { [self] state -> ControlState.Failure? in
            var name: String?
            if let task { name = sandbox(of: task, in: state.registry) }
            do throws(ControlState.Failure) {
                try body(&state, name)
                return nil
            } catch {
                return error
            }
        }
        if let failure { throw NodeFault(.failed, failure.message) }
    }
}
