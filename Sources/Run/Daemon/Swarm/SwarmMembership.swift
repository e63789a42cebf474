import Agent
import Base
import DataPlane
import DockerWire
import Gossip
import LinuxSystem
import Logging
import Manager
import Overlay
import SwarmCore

/// Everything that runs while this node is in a swarm.
final class SwarmMembership: Sendable {
    private static let retry = Duration.seconds(5)
    /// Characters of a problem that managers store.
    private static let problemLengthMax = 500

    let member: SwarmFolder.Member
    /// The address that other nodes use for this one, without a port.
    let address: String
    let session: ManagerSession
    let plane: DataPlane
    let agent: Agent?
    let plainContainers: PlainContainers?
    private let connections: TaskConnections
    private let gossip: GossipControl
    private let machine: DockerNode.Machine
    private let logger: Logger
    private let isNew: Bool

    /// What the parts of a membership share with the daemon.
    struct Surroundings: Sendable {
        let engineSocket: String?
        let engineLink: EngineLink
        let overlay: Board<Configuration.Overlay>
        let machine: DockerNode.Machine
        let loop: ControlLoop
        let gossip: GossipControl
        let folder: SwarmFolder
        let runtimeDirectory: String
        let logger: Logger
    }

    /// `isNew`: whether managers do not know yet what the node is.
    init(_ member: SwarmFolder.Member, _ around: Surroundings, isNew: Bool) throws {
        let late = Late<Agent>()
        // It may ask for logs of the agent's tasks.
        let session = try ManagerSession(
            member,
            in: around.folder,
            logger: around.logger,
            agent: late
        )
        let plane = Self.plane(of: member.identity.node)
        connections = TaskConnections(
            loop: around.loop,
            backends: Board(nil),
            plane: plane,
            network: NodeNetwork(
                plane: plane,
                engine: around.engineLink,
                folder: around.folder,
                logger: around.logger
            ),
            gossip: around.gossip,
            session: session,
            folders: TaskFolders(of: member.identity.node, in: around.runtimeDirectory),
            tunnel: member.tunnel,
            overlay: around.overlay
        )
        self.member = member
        address = member.host.map { "\($0)" } ?? member.address
        self.isNew = isNew
        self.session = session
        self.plane = plane
        gossip = around.gossip
        machine = around.machine
        logger = around.logger
        var hooks = connections.hooks
        hooks.warn = { around.logger.warning("\($0)") }
        agent = around.engineSocket.map { socket in
            Agent(
                socketPath: socket,
                node: AgentNode(
                    id: member.identity.node,
                    hostname: around.machine.name,
                    platform: around.machine.platform
                ),
                hooks: hooks
            )
        }
        plainContainers = agent.map { [connections] agent in
            PlainContainers(
                agent: agent,
                connections: connections,
                session: session,
                logger: around.logger
            )
        }
        late.set(agent)
    }

    /// The networks of a node's containers; other daemons on this machine have networks too.
    static func plane(of node: NodeID) -> DataPlane {
        DataPlane(DataPlaneSettings(scope: OverlayID("waggle-\("\(node)".prefix(8))")))
    }

    /// Runs the node's tasks until it is cancelled; containers live on.
    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.session.run { self.description } }
            group.addTask { await self.join() }
            guard let agent = self.agent else { return }
            group.addTask {
                await self.connect()
                await ServiceControl(self.connections, agent: agent, logger: self.logger).run()
            }
            group.addTask { await agent.run() }
            group.addTask { await self.assign(to: agent) }
            group.addTask { await self.plainContainers?.run() }
        }
    }

    // MARK: The node's networks

    /// Takes part in the swarm's gossip, with its newest keys, until the node is removed.
    private func join() async {
        var known: SwarmGossip?
        var isIsolated = false
        var hasLeft = false
        for await orders in session.orders.values() {
            if orders.removal != nil {
                if !hasLeft { await gossip.leave() }
                hasLeft = true
                continue
            }
            if let wanted = wanted(orders), wanted != known {
                await gossip(wanted)
                known = wanted
            }
            if orders.isIsolated != isIsolated {
                isIsolated = orders.isIsolated
                agent?.isolate(isIsolated)
                // Only a daemon that ends refuses this.
                try? await gossip.isolate(isIsolated)
            }
        }
    }

    /// The gossip that follows from the managers' orders; nil before there are any.
    ///
    /// The names that the daemon has stored need the ids of their networks, which come with the
    /// tasks.
    private func wanted(_ orders: NodeOrders) -> SwarmGossip? {
        guard let swarm = orders.swarm, let assignment = orders.assignment,
            let address = member.host
        else { return nil }
        var wanted = SwarmGossip(address: address)
        wanted.tunnel = member.tunnel
        wanted.seeds = swarm.managers.compactMap { SocketEndpoint($0.address)?.address }
        wanted.keys = swarm.keys
        for network in assignment.allNetworks {
            if let name = TaskConnections.name(of: network) {
                wanted.networks[name] = "\(network.id)"
                if network.spec.isIngress { wanted.followed.insert(name) }
            }
        }
        return wanted
    }

    private func gossip(_ wanted: SwarmGossip) async {
        var isFirst = true
        while !Task.isCancelled {
            do {
                return try await gossip.enter(wanted)
            } catch {
                if isFirst {
                    logger.warning(
                        "no gossip with other nodes of the swarm; trying again",
                        metadata: ["why": "\(error)"]
                    )
                }
                isFirst = false
                // Only a cancellation ends the sleep early.
                try? await Task.sleep(for: Self.retry)
            }
        }
    }

    /// Prepares the node's networks; tasks wait for them.
    private func connect() async {
        // Before that, containers that run may not be known.
        for await orders in session.orders.values() where orders.assignment != nil { break }
        do {
            try connections.folders.removeAll(
                but: session.orders.value.assignment?.allTasks ?? []
            )
        } catch {
            logger.warning("secrets of earlier tasks are left", metadata: ["why": "\(error)"])
        }
        let pools = session.orders.value.swarm?.addressPools ?? []
        await connections.network.prepare(pools: pools) { try await connections.begin() }
    }

    // MARK: Tasks

    /// Why this node cannot run tasks; nil if it can, or if it is meant to run none.
    var problem: String? { agent.flatMap { $0.status.problem ?? connections.network.problem } }

    /// Whether it is known if the node can run tasks.
    var isSettled: Bool { agent == nil || connections.network.isSettled }

    private func assign(to agent: Agent) async {
        for await orders in session.orders.values() {
            if let assignment = orders.assignment { agent.assign(assignment.allTasks) }
        }
    }

    /// What managers should know of the node; nil if their description stays.
    ///
    /// While the container engine has not answered, its processors and memory are unknown. A node
    /// described without them would lose the tasks that reserve some; with a problem, managers keep
    /// what they knew.
    private var description: NodeDescription? {
        var description = agent == nil ? machine.description : agent?.status.description
        let problem = agent == nil ? EngineLink.absent : problem
        if description == nil, isNew || problem != nil {
            var first = NodeDescription()
            first.hostname = machine.name
            first.platform = machine.platform
            description = first
        }
        description?.problem = problem.map { String($0.prefix(Self.problemLengthMax)) }
        description?.tls = try? NodeDescription.TLS(session.identity.value)
        return description
    }
}
