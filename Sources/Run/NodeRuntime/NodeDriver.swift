package import Tasks
import Base
package import ClusterPort
import DockerWire
import LinuxSystem
package import Logging
package import Node
import NodeStore
import Overlay
package import SwarmCore
import Synchronization
package import Waiting

/// A node from its start to its stop, for the parts that serve it.
package struct RunningNode: Sendable {
    package let id: NodeID
    /// Nil for a node that only removes its containers.
    package let member: Member?
    package let orders: Watched<NodeOrders>
    package let calls: CallServer
    package let containers: NodeContainers
    /// Passes an input to the engine, unless the node has stopped.
    package let post: @Sendable (ActiveNode.Input) -> Void
}

/// Runs the engine `NodeLifecycle` on a thread of its own.
package final class NodeDriver: Sendable {
    /// The node after the engine's last turn.
    package struct Status: Sendable {
        package var phase = NodeLifecycle.Phase.starting
        /// Why its manager does not run, or its certificate is not stored.
        var failure: Complaint?
        var problems = ProblemTracker()
        var manager: SwarmManager?
        package var parts: NodeParts?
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
    package let calls = CallServer()
    let sources: ProblemSources
    private let inbox: Inbox<Post>
    let published = Watched(Status())

    /// Starts the thread, which ends with the command `stop`.
    package init(_ settings: NodeSettings, machine: any Machine, logger: Logger) throws {
        let inbox = try Inbox<Post>()
        let poller = Mutex<Poller?>(try Poller())
        try poller.withLock { try $0?.add(inbox.signal.raw, token: 0, for: .read) }
        self.inbox = inbox
        sources = ProblemSources(machine: machine, folder: settings.folder)
        let steps = NodeSteps(
            settings: settings,
            machine: machine,
            sources: sources,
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

    package var status: Status { published.value }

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
