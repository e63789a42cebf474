package import Base
package import Raft

// What nodes and managers say to each other on port 2377.
//
//     join:     askRoot -> root, then join -> joined            without a certificate
//     session:  hello -> welcome, assign..., report -> reported, beat -> beat
//               attach -> assign, with the container's task or its refusal
//     drain:    drain -> drained, after leaving -> confirm on the sessions of other nodes
//     renewal:  renew -> renewed
//     calls:     answerCall on the session; the node answers on a connection of its own:
//               openCall, callFrame..., endCall
//     managers: enlist -> enlisted, with a manager's certificate; then consensus on each
//               connection to another manager, which carries other messages afterwards
//
// A manager may answer each of them with `refused`.

/// What a node sends to a manager.
package enum NodeMessage: Hashable, Sendable {
    /// Asks for the swarm's root certificate.
    case askRoot
    /// Asks for a place in the swarm.
    case join(JoinRequest)
    /// Asks for a new certificate for a PEM request.
    case renew([UInt8])
    /// Opens the session of the connection's node.
    case hello(Hello)
    /// The node has changed.
    case describe(NodeDescription)
    /// Statuses of tasks; the number comes back in `reported`.
    case report(UInt64, [TaskStatusReport])
    /// All containers outside of services that the node wants on attachable networks.
    case attach([AttachmentRequest])
    case beat
    /// The node leaves the swarm.
    case leave
    /// Opens the connection on which the node answers a call.
    case openCall(CallID)
    case callFrame(CallFrame)
    /// The call ended; the text says why, and is empty if there is no more.
    case endCall(String)
    /// A node with a manager's certificate asks for a place in the managers' log; `raftID` is 0.
    case enlist(ManagerStatus)
    /// The connection carries messages about the managers' log from now on.
    case consensus(ManagerStatus)
    /// A manager that does not lead calls a node, which the leader passes on.
    case requestCall(CallID, CallRequest)
    /// The node has withdrawn one of its tasks, and waits for `drained` to stop it.
    case drain(TaskID)
    /// The node sends no new connections to a task that is `leaving`.
    case confirm(TaskID)
}

/// What a manager sends to a node.
package enum DispatchMessage: Hashable, Sendable {
    /// The root certificate as PEM text, whose digest is in the join token.
    case root([UInt8])
    case joined(JoinGrant)
    /// The new certificate as PEM text.
    case renewed([UInt8])
    case refused(SessionRefusal)
    case welcome(Welcome)
    case assign(AssignmentChange)
    /// The log holds the report with this number.
    case reported(UInt64)
    case beat
    /// A manager calls the node.
    ///
    /// `to`: the manager that calls, such as `10.0.0.1:2377`; empty for the sender.
    case answerCall(CallID, CallRequest, to: String)
    /// The manager's number in the log, and which log it is.
    case enlisted(RaftID, ClusterIdentity)
    /// The node's role has changed, so the node should renew its certificate.
    case renewCertificate
    /// Bytes of a call, on the connection that the node has opened for it.
    case input([UInt8])
    /// Asks for `confirm`.
    case leaving(LeavingTask)
    /// No node is left to wait for; `isConfirmed` is false if some could not be asked.
    case drained(TaskID, isConfirmed: Bool)
}

package struct JoinRequest: Hashable, Sendable {
    /// The request for the node's certificate as PEM text.
    ///
    /// A node that repeats it gets the same answer, and no second place.
    package var request: [UInt8] = []
    package var token = ""
    package var availability = NodeSpec.Availability.active
    /// That of its data path address, such as `IPv6`; empty from earlier versions.
    package var family = ""
    /// Why it cannot encrypt, with what to do; empty if it can, or runs no containers.
    package var encryptionProblem = ""

    package init() {}
}

package struct JoinGrant: Hashable, Sendable {
    package var cluster: ClusterID
    package var node: NodeID
    /// The node's certificate as PEM text.
    package var certificate: [UInt8]

    package init(cluster: ClusterID, node: NodeID, certificate: [UInt8]) {
        self.cluster = cluster
        self.node = node
        self.certificate = certificate
    }
}

package struct Hello: Hashable, Sendable {
    /// The address at which other nodes reach this one; empty for that of the connection.
    package var address = ""
    /// Nil while the node does not know its resources yet; managers keep what they know.
    package var description: NodeDescription?
    package var level = NodeLevel.first

    package init() {}
}

/// What a node needs to know of its swarm.
package struct Welcome: Hashable, Sendable {
    package struct Manager: Hashable, Sendable {
        package var node: NodeID
        /// Such as `10.0.0.1:2377`.
        package var address: String

        package init(node: NodeID, address: String) {
            self.node = node
            self.address = address
        }
    }

    package var managers: [Manager] = []
    /// The keys of gossip between nodes, and their clock.
    package var keys: [EncryptionKey] = []
    package var keyClock: UInt64 = 0
    /// The time between two `beat`s of the node.
    package var period = Duration.seconds(5)
    package var vxlanPort: UInt32 = 4789
    /// Blocks of the swarm's networks, which the node uses for nothing else.
    package var addressPools: [CIDR] = []
    /// The root certificate to trust, as PEM text; empty from managers that do not tell it yet.
    package var root: [UInt8] = []
    /// Asks the node to renew its certificate now, and for nothing else.
    ///
    /// It is a field because older builds skip one, and end the session at an unknown message.
    package var wantsRenewal = false
    /// The leader's.
    package var level = NodeLevel.first
    /// The volumes that a prune has to keep; see `VolumeNames`.
    package var volumes: [String] = []
    /// The homes of projects' volumes.
    package var projectVolumes: [ProjectVolume] = []
    /// The names of the deployed projects.
    package var projects: [String] = []
    /// See `AskedName`.
    package var askedNames: [String] = []

    package init() {}
}

/// Why a manager did not do what a node asked for.
package struct SessionRefusal: Error, Hashable {
    package enum Kind: UInt8, Hashable, Sendable {
        /// It may succeed later.
        case later = 0
        /// Another manager leads.
        case elsewhere = 1
        /// The request is wrong, such as an old token.
        case invalid = 2
        /// The node was removed from the swarm.
        case removed = 3
    }

    package var kind: Kind
    /// For the operator.
    package var reason: String
    /// The manager that leads, such as `10.0.0.1:2377`; empty if none is known.
    package var leader = ""

    package init(_ kind: Kind, _ reason: String, leader: String = "") {
        self.kind = kind
        self.reason = reason
        self.leader = leader
    }
}

/// The status of a task, with its calendar time.
package struct TaskStatusReport: Hashable, Sendable {
    package var task: TaskID
    package var status: TaskStatus

    package init(task: TaskID, status: TaskStatus) {
        self.task = task
        self.status = status
    }
}
