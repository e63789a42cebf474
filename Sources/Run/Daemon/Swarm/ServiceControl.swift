import Agent
import Base
import DataPlane
import Gossip
import Logging
import Overlay
import SwarmCore

/// Tells the data plane where containers are and which of them answer virtual addresses and
/// published ports, and users what does not work.
///
/// Managers say which addresses and ports there are, gossip which tasks are healthy.
actor ServiceControl {
    private static let repairPeriod = Duration.seconds(60)
    /// While something does not work, such as a port that another program has.
    private static let retryPeriod = Duration.seconds(10)
    /// Between two looks at whether the container engine has started again.
    private static let lookPeriod = Duration.seconds(1)
    /// The shortest time between two repairs on the kernel's word; a firewall loads in many steps.
    private static let changePause = Duration.milliseconds(200)

    private let connections: TaskConnections
    private let agent: Agent
    private let logger: Logger
    private var known: Backends = [:]
    /// Nil until the first look.
    private var problems: [OverlayProblem]?
    /// The data plane's restorations that were logged.
    private var restorations = 0

    init(_ connections: TaskConnections, agent: Agent, logger: Logger) {
        self.connections = connections
        self.agent = agent
        self.logger = logger
    }

    private nonisolated var plane: DataPlane { connections.plane }

    /// Works until it is cancelled.
    func run() async {
        let (changes, change) = AsyncStream.makeStream(
            of: Void.self,
            bufferingPolicy: .bufferingNewest(1)
        )
        let connections = connections
        await withDiscardingTaskGroup { group in
            group.addTask { for await _ in connections.session.orders.values() { change.yield() } }
            group.addTask { for await _ in connections.backends.values() { change.yield() } }
            group.addTask { for await _ in connections.overlay.values() { change.yield() } }
            group.addTask {
                for await peers in connections.gossip.peers() { await self.take(peers) }
            }
            group.addTask { await self.repair() }
            group.addTask { await self.watchHost() }
            for await _ in changes { await follow() }
            group.cancelAll()
        }
    }

    /// Tells the data plane where the containers of other nodes are.
    private func take(_ peers: Peers?) async {
        guard let peers, let assignment = connections.session.orders.value.assignment else {
            return
        }
        var others: [OverlayID: [OverlayPeer]] = [:]
        for (network, records) in peers {
            if let id = OverlayID(network) { others[id] = records.compactMap { OverlayPeer($0) } }
        }
        tell(await plane.setPeers(others), assignment)
    }

    private func follow() async {
        guard let assignment = connections.session.orders.value.assignment else { return }
        // First what must not wait: a task that leaves is stopped soon.
        var found: [OverlayProblem]?
        if let new = connections.backends.value {
            var services: [OverlayID: [IPv4Address: [IPv4Address]]] = [:]
            for (network, own) in new {
                if let id = OverlayID(network) { services[id] = own.services }
            }
            let dead = Self.dead(from: known, to: new)
            known = new
            let ports = assignment.meshPorts(new)
            found = await plane.setServices(services, ports: ports, dead: dead)
        }
        if let problems = await connections.limitForwarding() { found = problems }
        if let problems = await open(assignment) { found = problems }
        // Otherwise it is known after the present work.
        if let found { tell(found, assignment) }
    }

    /// Opens the node's part of the mesh, and each container's ports behind it.
    ///
    /// Returns what does not work; nil if nothing has changed.
    private func open(_ assignment: Assignment) async -> [OverlayProblem]? {
        var ports: [OverlayID: [NodePort: UInt16]] = [:]
        for task in assignment.allTasks {
            ports[TaskLeftovers.id(task.id)] = assignment.meshPorts(of: task)
        }
        let wanted = ports
        let isNew = plane.tables.containers.contains { container in
            wanted[container.id].map { $0 != container.meshPorts } ?? false
        }
        do {
            let problems = try await connections.joinMesh()
            if !isNew { return problems }
            return await plane.change { tables in
                for place in tables.containers.indices {
                    let id = tables.containers[place].id
                    if let ports = wanted[id] { tables.containers[place].meshPorts = ports }
                }
            }
        } catch {
            return [OverlayProblem(.gateway, "\(error)")]
        }
    }

    /// The addresses whose tasks have ended.
    static func dead(
        from old: Backends,
        to new: Backends
    ) -> [OverlayID: Set<IPv4Address>] {
        var dead: [OverlayID: Set<IPv4Address>] = [:]
        for (network, before) in old {
            guard let id = OverlayID(network), before != new[network] else { continue }
            let gone = before.addresses.subtracting(new[network]?.addresses ?? [])
            if !gone.isEmpty { dead[id] = gone }
        }
        return dead
    }

    /// Undoes what other programs changed, such as a dockerd that wrote its firewall anew.
    private func repair() async {
        while !Task.isCancelled {
            await pause()
            let found = await plane.repair()
            guard !Task.isCancelled,
                let assignment = connections.session.orders.value.assignment
            else { return }
            tell(found, assignment)
        }
    }

    /// Repairs the node's rules as soon as the kernel says that a program has changed them.
    private func watchHost() async {
        do throws(OverlayProblem) {
            let changes = try plane.hostChanges()
            // First what has changed before the watch began.
            await repairHost()
            for await _ in changes { await repairHost() }
        } catch {
            logger.warning(
                "changes of the firewall are noticed only once a minute",
                metadata: ["why": "\(error)"]
            )
        }
    }

    private func repairHost() async {
        let found = await plane.repair(.host)
        if let assignment = connections.session.orders.value.assignment { tell(found, assignment) }
        // Only a cancellation ends the sleep early.
        try? await Task.sleep(for: Self.changePause)
    }

    /// Waits for the next repair, which is due at once when the container engine is back: it has
    /// written its firewall anew.
    private func pause() async {
        var period: Duration {
            problems?.isEmpty == false || plane.problem != nil
                ? Self.retryPeriod : Self.repairPeriod
        }
        var passed = Duration.zero
        var isAway = agent.engine == nil
        while passed < period, !Task.isCancelled {
            // Only a cancellation ends the sleep early.
            try? await Task.sleep(for: Self.lookPeriod)
            passed += Self.lookPeriod
            if isAway, agent.engine != nil { return }
            isAway = agent.engine == nil
        }
    }

    /// Logs new problems, and shows at this node's tasks which of their ports do not answer here.
    private func tell(_ found: [OverlayProblem], _ assignment: Assignment) {
        for problem in found where problems?.contains(problem) != true {
            logger.warning("a network of containers is not complete: \(problem)")
        }
        problems = found
        if restorations != plane.restorations {
            restorations = plane.restorations
            logger.warning(
                "restored the firewall rules that another program had removed or changed"
            )
        }
        for task in assignment.allTasks where task.observed == .running {
            let own = found.isEmpty ? [:] : assignment.meshPorts(of: task)
            let problem = found.first { problem in
                if case .port(let port) = problem.subject { own[port] != nil } else { false }
            }
            let text = problem.map { "\($0)" } ?? ""
            // The agent may not have known the task when it was told before.
            if task.status.error != text { agent.note(text, at: task.id) }
        }
    }
}

extension NetworkBackends {
    /// The addresses of all tasks that may have connections.
    fileprivate var addresses: Set<IPv4Address> { draining.union(services.values.joined()) }
}

extension OverlayPeer {
    /// Returns nil for a record that no container can have.
    fileprivate init?(_ record: PeerRecord) {
        guard case .v4(let node) = record.tunnelAddress,
            let hardware = HardwareAddress(record.hardwareAddress)
        else { return nil }
        self.init(address: record.address, hardware: hardware, node: node)
    }
}
