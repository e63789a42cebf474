package import SwarmCore

/// A change of the node that takes time and may fail; one runs at a time.
package enum NodeStep: Sendable {
    /// Read the stored member: `stored`.
    case read
    /// Check the machine, make the keys of a new swarm, and begin its folder: `prepared`.
    case prepare(NewSwarm)
    /// Check the machine, and ask managers for a certificate: `member`.
    case join(JoinSwarm)
    /// Store the member of a new or joined swarm, which completes the folder.
    case store(Member)
    /// Check the machine, and fill the folder from a backup; a failure leaves no folder.
    case restore(backup: [UInt8], NewSwarm)
    case unlock([UInt8])
    /// Check that the log has the state, and choose the manager's addresses: `member`.
    case checkRecovery(Member, NewSwarm)
    /// Replace the log by a copy with this manager alone, and store the member.
    case recover(Member)

    /// Start the connection to managers, the agent and the networks: `orders`.
    case startNode(Member)
    /// Start only what removes the containers of a node that cannot run.
    case startRemoval(NodeID)
    case stopNode
    /// Take the swarm's networks from containers outside of services.
    case releaseContainers
    /// Remove the node's networks, secrets, gossip and folder.
    case clear(NodeID?)

    /// Ask the leader for a new place in its log: `place`.
    case enlist(Member, managers: [String])
    case startManager(Member, LogStart)
    case stopManager
    /// `keepsCopy`: move it aside, because it may have entries that no other log has.
    case removeLog(keepsCopy: Bool)
    /// Propose commands; a refused one is a failure.
    case apply([Command])
    /// Make the files need the unlock key of the newest state: `locked`.
    case lockFiles

    /// Which log a manager starts with.
    package enum LogStart: Hashable, Sendable {
        case stored
        /// The log of a new swarm.
        case first(LogIdentity)
        /// An empty log, which the leader fills.
        case empty(LogIdentity)
    }

    /// What a step has found or made.
    package enum Outcome: Sendable {
        case done
        case stored(Member?)
        /// The first manager, its log, and the commands that create the swarm.
        case prepared(Member, LogIdentity, [Command])
        case member(Member)
        case orders(NodeOrders)
        case place(LogIdentity)
        case locked(unlockKey: [UInt8]?)
    }

    /// Whether it changes nothing on this node, and so need not be waited for.
    var isCancellable: Bool {
        switch self {
        case .join, .enlist: true
        default: false
        }
    }
}
