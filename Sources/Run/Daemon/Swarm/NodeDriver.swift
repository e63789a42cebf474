package import Tasks
package import Base
import ClusterPort
package import DockerWire
import LinuxSystem
package import Logging
package import Node
package import NodeStore
package import Overlay
package import SwarmCore
import Synchronization
import Waiting

/// What a node needs of its machine beside the container engine.
package protocol NodeHost: Sendable {
    var taskSettings: TaskSettings { get }
    /// Throws: `NodeFault` if something keeps this machine from taking part in a swarm.
    func check() async throws
    /// The address pools of a new swarm, and the subnet of the gateway bridge beside them.
    func chooseSubnets(bits: Int) async throws -> (pools: [CIDR], gateway: CIDR?)
    /// The networks of a node that starts; nothing is changed yet.
    func networks(of node: RunningNode) -> any NodeNetworks
    /// Removes the networks, secrets and gossip of a node that leaves; nil if it is unknown.
    func clear(_ node: NodeID?) async
}

/// The networks and names of a node's containers.
package protocol NodeNetworks: Sendable {
    var taskNetworks: any TaskNetworks { get }
    /// Why no container can be connected; nil if one can, or if that is not known yet.
    var problem: String? { get }
    /// Passes on what changes outside, until it is cancelled.
    func run() async
    /// Returns what does not work; nil if nothing was changed.
    func perform(_ job: NetworkUpkeep.Job) async throws -> [OverlayProblem]?
    /// Takes the networks from containers outside of services.
    func release() async
    /// Adds what managers have to know of the node's networking.
    func describe(_ description: inout NodeDescription)
}

extension NodeNetworks {
    package func describe(_ description: inout NodeDescription) {}
}

/// A node from its start to its stop, for the parts that serve it.
package struct RunningNode: Sendable {
    let id: NodeID
    /// Nil for a node that only removes its containers.
    let member: Member?
    let orders: Watched<NodeOrders>
    let calls: CallHandlers
    let containers: NodeContainers
    /// Passes an input to the engine, unless the node has stopped.
    let post: @Sendable (ActiveNode.Input) -> Void
}

/// Runs the engine `NodeLifecycle` on a thread of its own.
package final class NodeDriver: Sendable {
    package struct Settings: Sendable {
        package var folder: SwarmFolder
        package var machine: DockerNode.Machine
        /// The container engine's socket; nil if this node runs no tasks.
        package var engineSocket: String?
        /// Where managers listen, unless a command says it.
        package var listen: SocketEndpoint?
        /// The address that other nodes use; nil to choose one.
        package var advertise: SocketEndpoint?

        package init(folder: SwarmFolder, machine: DockerNode.Machine) {
            self.folder = folder
            self.machine = machine
        }
    }

    /// The node after the engine's last turn.
    struct Status: Sendable {
        var phase = NodeLifecycle.Phase.starting
        /// Why its manager does not run, or its certificate is not stored.
        var problem: String?
        /// What has been retried for ten seconds.
        var lasting: [NodeProblem] = []
        var lostAddresses: [NodeProblem] = []
        var manager: SwarmManager?
        var parts: NodeParts?
    }

    enum Post: Sendable {
        case command(NodeCommand, CheckedContinuation<NodeFault?, Never>)
        case input(NodeLifecycle.Input)
        /// The end of a step, with the manager that it has started.
        case ended(NodeLifecycle.StepID, Result<NodeStep.Outcome, NodeFault>, SwarmManager?)
        /// For the node that this step has started.
        case node(ActiveNode.Input, NodeLifecycle.StepID)
        /// For the node that runs, if any.
        case current(ActiveNode.Input)
        /// A certificate that this node's own manager has issued.
        case issued(NodeIdentity)
    }

    /// What the node does for the calls of managers.
    let calls = CallHandlers()
    private let inbox: Inbox<Post>
    let published = Watched(Status())

    /// Starts the thread, which ends with the command `stop`.
    package init(_ settings: Settings, host: any NodeHost, logger: Logger) throws {
        let inbox = try Inbox<Post>()
        let poller = Mutex<Poller?>(try Poller())
        try poller.withLock { try $0?.add(inbox.signal.raw, token: 0, for: .read) }
        self.inbox = inbox
        let steps = NodeSteps(
            settings: settings,
            host: host,
            calls: calls,
            inbox: inbox,
            logger: logger,
            running: { [published] in published.value.parts }
        )
        _ = try PinnedThread(name: "waggle-node") { [published] in
            guard let poller = poller.withLock({ $0.take() }) else { return }
            NodeLoop(steps, poller, published).run()
        }
    }

    var status: Status { published.value }

    /// The swarm's state; nil unless a manager runs here.
    package var state: ClusterState? { status.manager?.state }

    /// Returns when the command has had its effect.
    package func run(_ command: NodeCommand) async throws(NodeFault) {
        let fault = await withCheckedContinuation { reply in
            if inbox.post(.command(command, reply)) != nil { reply.resume(returning: Self.stopped) }
        }
        if let fault { throw fault }
    }

    /// Applies commands to the swarm's state, and returns the result of each.
    package func apply(_ commands: [Command]) async throws -> CommandResults {
        guard let manager = status.manager else { throw DockerFault.noLeader }
        return try await manager.apply(commands)
    }

    /// Passes an input to the node that runs, if any.
    package func post(_ input: ActiveNode.Input) { inbox.post(.current(input)) }

    static let stopped = NodeFault(.unavailable, "The daemon is stopping.")
}
