package import Base
package import SwarmCore

/// What an operator or the daemon asks of a node; each command gets one reply.
package enum NodeCommand: Sendable {
    /// Continue the stored swarm, if there is one.
    case start
    /// `docker swarm init`.
    case create(NewSwarm)
    case join(JoinSwarm)
    case leave(isForced: Bool)
    case unlock([UInt8])
    /// `docker swarm init --force-new-cluster`: continue with this manager alone.
    case recover(NewSwarm)
    /// Become the only manager of the swarm in a backup, at the addresses in `NewSwarm`.
    case restore(backup: [UInt8], NewSwarm)
    /// Use the manager at this address.
    case reconnect(String)
    /// Reply once this manager's files need the unlock key that the state has from this version on.
    case awaitLock(Version)
    /// End with the daemon; containers keep running.
    case stop
}

/// The parameters of `docker swarm init`.
package struct NewSwarm: Hashable, Sendable {
    /// Where managers are to listen, such as `0.0.0.0:2377`.
    package var listenAddress = ""
    /// An address or the name of an interface, perhaps with a port; empty if the daemon chooses.
    package var advertiseAddress = ""
    /// An address or the name of an interface for the containers' traffic; empty for the other one.
    package var dataPathAddress = ""
    package var vxlanPort: UInt32 = 4789
    /// Whether this manager continues an existing swarm alone.
    package var continuesAlone = false
    package var spec = ClusterSpec()
    package var availability = NodeSpec.Availability.active
    /// Empty if the daemon chooses.
    package var addressPools: [CIDR] = []
    package var subnetBits = 24
    /// An authority and join tokens that were made earlier; nil for new ones.
    package var root: RootCA?

    package init() {}
}

/// The parameters of `docker swarm join`.
package struct JoinSwarm: Hashable, Sendable {
    package var listenAddress = ""
    package var advertiseAddress = ""
    package var dataPathAddress = ""
    /// Managers of the swarm.
    package var remoteAddresses: [String] = []
    package var token = ""
    package var availability = NodeSpec.Availability.active

    package init() {}
}

/// Why a command or a step failed, for the operator.
package struct NodeFault: Error, Hashable, Complaining {
    package enum Kind: Hashable, Sendable {
        /// The request is wrong.
        case invalid
        case wrongKey
        /// The request does not fit the node's state or configuration.
        case conflict
        /// It may succeed later, or after another command.
        case unavailable
        case failed
    }

    package let kind: Kind
    package let complaint: Complaint

    package init(_ kind: Kind, _ description: String) {
        self.init(kind, complaint: Complaint(stringLiteral: description))
    }

    /// Keeps the fix of a cause that may become a problem.
    package init(_ kind: Kind, complaint: Complaint) {
        (self.kind, self.complaint) = (kind, complaint)
    }

    static let isMember = NodeFault(
        .unavailable,
        "This node is already part of a swarm. Use \"docker swarm leave\" to leave this swarm and "
            + "join another one."
    )
    static let isNoMember = NodeFault(.unavailable, "This node is not part of a swarm")
    static let isBusy = NodeFault(.unavailable, "Another swarm command is running; try again.")
    static let isLocked = NodeFault(
        .unavailable,
        "The swarm is locked; use \"docker swarm unlock\" first."
    )
    static let hasLog = NodeFault(
        .unavailable,
        "This node is a manager, and leaving deletes its copy of the swarm's state. See "
            + "\"docker info\" for why the manager is not running. Use `--force` to leave anyway."
    )
    static let cannotRecover = NodeFault(
        .unavailable,
        "This node is not a swarm manager with the swarm's state, so it cannot continue the swarm."
    )
    static let left = NodeFault(.unavailable, "Cancelled by \"docker swarm leave\".")
    static let stopping = NodeFault(.unavailable, "The daemon is stopping.")
}
