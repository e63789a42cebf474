package import Base
package import Raft
package import SwarmCore

extension NodeLifecycle {
    /// The driver's number for a command.
    package typealias CommandID = UInt64
    package typealias StepID = UInt64

    /// What the node is, or is becoming.
    package enum Phase: Sendable {
        /// The stored member is not read yet.
        case starting
        case inactive
        case creating(CommandID, Creation)
        /// The member is nil until a manager has admitted the node.
        case joining(CommandID, JoinSwarm, Member?)
        case restoring(CommandID, backup: [UInt8], NewSwarm)
        /// A manager waits for the unlock key, or tries one.
        case locked(Member, attempt: (command: CommandID, key: [UInt8])?)
        case worker(Member)
        case manager(Member, Health)
        /// The parameters are nil once they are checked and the member has its addresses.
        case recovering(CommandID, Member, NewSwarm?)
        case leaving(NodeID?, Departure)
        /// The stored swarm cannot be continued; its files stay.
        case failed(Member?, Complaint)
        case stopping(CommandID)
        case stopped
    }

    /// The stages of `docker swarm init`.
    package enum Creation: Sendable {
        case preparing(NewSwarm)
        case starting(Member, LogIdentity, [Command])
        case electing(Member, [Command], until: Moment)
        case storing(Member)
    }

    /// How far a node with a manager's certificate is.
    package enum Health: Hashable, Sendable {
        /// It starts with its stored log, or asks for a place if it has none.
        case starting
        /// It has a place in a log that is not its stored one.
        case replacing(LogIdentity, keepsCopy: Bool)
        case running
    }

    /// The progress of `docker swarm leave`.
    package struct Departure: Sendable {
        enum Stage {
            /// The manager asks to be a worker, so that the others do not wait for its votes.
            case demoting
            case awaitingDemotion
            case releasing
            case removingTasks
            case tellingManagers
            case stopping
        }

        var stage: Stage
        /// When the stage began.
        var since: Moment
        /// The replies that are due at the end.
        var replies: [(command: CommandID, fault: NodeFault?)]
    }

    package enum Input: Sendable {
        case command(CommandID, NodeCommand)
        /// `hasLog`: whether a manager's log is stored now.
        case ended(StepID, Result<NodeStep.Outcome, NodeFault>, hasLog: Bool)
        /// This machine's calendar time, before the other inputs of a turn.
        case calendar(Timestamp)
        /// The node has a new certificate, or trusts a new root.
        case renewed(NodeIdentity, NodeRole)
        /// The answer to `store`; nil if the member is on disk.
        case stored(NodeFault?)
        case node(ActiveNode.Input)
        /// The manager has applied an entry, or its leader has changed.
        case managerChanged
        /// The answer to `observe`.
        case observed([Problem])
        /// The answer to `lookAtManager`.
        case manager(ManagerView)
        /// The end of `manage`; false if a part of it has failed.
        case managed(UInt64, isDone: Bool)
    }

    package enum Output: Sendable {
        case reply(CommandID, NodeFault?)
        case begin(StepID, NodeStep)
        /// End a step early; its result does not matter.
        case cancel(StepID)
        /// Store the member with its new certificate, and answer with `stored` at once.
        case store(Member)
        /// The manager, if one runs, uses the member's new certificate.
        case renew(Member)
        case node(ActiveNode.Output)
        case lookAtManager
        /// Ask the machine and the running parts for their problems, and answer with `observed`.
        case observe
        /// Do this in order, and answer with `managed`.
        case manage(UInt64, [ManagerUpkeep.Chore])
        case configure(ManagerUpkeep.Setting)
        case log(NodeLog)
    }

    package enum WakeReason: Hashable, Sendable {
        case lifecycle
        case node
        case manager
    }

    /// Times in milliseconds.
    enum Rules {
        /// For the first or a restarted member to take part; its command succeeds in any case.
        static let ready: UInt64 = 3_000
        /// For the only manager to lead, the others to demote one, or a manager to answer.
        static let consensus: UInt64 = 30_000
        /// For a manager to read its log, a recovered one to lead, and a new node to have its role.
        static let recovery: UInt64 = 60_000
        /// For containers to be removed, and the same while the container engine does not answer.
        static let removal: UInt64 = 60_000
        static let removalWithoutEngine: UInt64 = 2_000
        /// For the leader to read that the node leaves, or that its engine has stopped.
        static let farewell: UInt64 = 2_000
        /// Before a failed step is repeated.
        static let retry: UInt64 = 1_000
        /// Before a node that could not start tries again.
        static let resume: UInt64 = 30_000
        /// For which the leader does not list a manager before it asks for a new place.
        static let unlisted: UInt64 = 5_000
    }
}

/// A line for the daemon's log.
package struct NodeLog: Hashable, Sendable {
    package enum Level: Hashable, Sendable {
        case info, warning, error
    }

    package let level: Level
    package let text: String
    /// The cause of a failure.
    package let why: String?

    init(_ level: Level, _ text: String, why: String? = nil) {
        self.level = level
        self.text = text
        self.why = why
    }
}

/// What a manager's consensus knows at one moment.
package struct ManagerView: Sendable {
    package var log: LogIdentity
    package var state = ClusterState()
    /// The swarm's time.
    package var time = Timestamp.zero
    /// Whether it leads and has applied all that was committed before.
    package var isLeading = false
    package var leader: RaftID?
    package var members = RaftMembership()
    /// The members that it is connected to, and itself.
    package var connected: Set<RaftID> = []
    /// The members that do not store its entries while it leads.
    package var notReplicating: Set<RaftID> = []
    /// Whether its log has no entry.
    package var isEmpty = false
    /// Another log that has this manager's place among its members.
    package var invitation: ClusterIdentity?
    /// Why it has stopped by itself, such as on a full disk.
    package var failure: Complaint?
    /// Why other managers refuse its connections.
    package var complaints: [(RaftID, Complaint)] = []
    /// The newest rules that this build knows.
    package var rules = RulesVersion.newest

    package init(log: LogIdentity) { self.log = log }

    /// Whether a manager replicates the log; a new one votes once it has all of it.
    package func isReachable(_ id: RaftID) -> Bool {
        members.isVoter(id) && connected.contains(id) && !notReplicating.contains(id)
    }

    /// Whether this manager, which is on `node`, has received the swarm's state or began with it.
    package func hasState(on node: NodeID) -> Bool {
        state.isComplete(for: node, at: log.raftID, members: members)
    }
}
