import Base
package import Raft

extension Dispatch {
    /// A connection, numbered by the driver and never reused.
    package struct LinkID: Hashable, Comparable, Sendable {
        package let raw: UInt64

        package init(_ raw: UInt64) { self.raw = raw }

        package static func < (left: LinkID, right: LinkID) -> Bool { left.raw < right.raw }
    }

    /// Who is at the other end, according to a certificate of this swarm.
    package struct Peer: Hashable, Sendable {
        package var node: NodeID
        package var role: NodeRole
        /// How long ago the certificate expired; nil while it is valid, and zero before.
        ///
        /// One that is outside its dates is good for a renewal only.
        package var expiredFor: Duration?
        private(set) var validity: ClosedRange<Timestamp>?

        package init(node: NodeID, role: NodeRole) {
            self.node = node
            self.role = role
        }

        /// Compares the certificate's dates with this machine's.
        package mutating func check(_ validity: ClosedRange<Timestamp>, at date: Timestamp) {
            self.validity = validity
            expiredFor =
                validity.contains(date)
                ? nil : max(date.duration(since: validity.upperBound), .zero)
        }
    }

    package enum Input: Sendable {
        /// The current state, and all changes since the last one; nil if they are not known.
        /// `isLeading`: whether this manager leads; otherwise nodes are sent to the one that does.
        /// `leader`: the one that does, if it is known.
        case applied(ClusterState, [Change]?, isLeading: Bool, leader: RaftID? = nil)
        /// `peer`: nil for a node without a certificate. `address`: without a port.
        case opened(LinkID, Peer?, address: String)
        case received(LinkID, NodeMessage)
        case closed(LinkID)
        /// The result of `sign`: a certificate as PEM text, or why the request is no good.
        case signed(LinkID, Result<[UInt8], SessionRefusal>)
        /// The result of `compare`.
        case compared(LinkID, isNewer: Bool)
        /// The result of `confirm`, after a state that is as new.
        case confirmed(LinkID, isLeading: Bool)
        /// The result of `propose`, after the state with its effects; false if nothing is known of
        /// the commands.
        case proposed(UInt64, isApplied: Bool)
        /// This manager calls a node.
        case requestCall(CallID, CallRequest)
        /// Bytes for the node of a call, once that has sent something.
        case input(CallID, [UInt8])
        /// The caller has ended the call.
        case dropCall(CallID)
    }

    package enum Output: Sendable {
        case send(LinkID, DispatchMessage)
        /// Close the connection once everything before was sent.
        case close(LinkID)
        /// Issue a certificate. `isRenewal`: the key of the request has to be that of the
        /// connection's certificate if that one has expired.
        case sign(LinkID, request: [UInt8], node: NodeID, role: NodeRole, isRenewal: Bool)
        /// Tell whether the connection's certificate began later than another one.
        case compare(LinkID, certificate: [UInt8])
        /// Ask the other managers whether this one still leads.
        case confirm(LinkID)
        /// Give the connection to the managers' log, whose messages come on it from now on.
        case adopt(LinkID, ManagerStatus, NodeID)
        /// Ask the leader to pass a call on, on this node's own session.
        case requestCall(CallID, CallRequest)
        /// Propose commands to the cluster's log, in one entry or several.
        case propose(UInt64, [Command])
        /// Tell the leader's work about a node.
        case received(NodeID)
        case registered(NodeID, address: String)
        case lost(NodeID)
        case left(NodeID)
        /// A part of an answer; the driver stops reading the connection while its reader is slow.
        case answer(CallID, CallFrame)
        /// The call ended; the failure is nil if there is no more.
        case endCall(CallID, CallFailure?)
    }

    package enum WakeReason: Hashable, Sendable {
        case changes
        case deadline
    }

    /// Limits of what nodes may do.
    enum Rules {
        /// The shortest time in milliseconds between two changes of a node's assignment.
        static let gatherMilliseconds: UInt64 = 20
        /// The time in milliseconds for a connection to become a session or a call.
        static let greetingMilliseconds: UInt64 = 10_000
        /// What a request gets in addition once it waits for the managers' disks.
        static let storingMilliseconds: UInt64 = 20_000
        /// The time in milliseconds for a node to open a call, also while it looks for a new leader.
        static let callMilliseconds: UInt64 = 20_000
        /// Connections of all nodes without a certificate that are neither a session nor a call.
        static let strangersMax = 1_000
        /// The same for each node with a certificate.
        static let idleLinksMax = 64
        static let hellosMax = 3
        static let helloMilliseconds: UInt64 = 8_000
        /// Statuses in one report.
        static let reportsMax = 1_000
        /// Containers of a node on attachable networks.
        static let attachmentsMax = 1_000
        /// Nodes that renew their certificates for a new root at the same time.
        static let renewalsMax = 32
        /// A node whose certificate has been expired while managers ran for longer has to join again.
        static let renewalGrace = Duration.seconds(30 * 24 * 3600)
    }

    /// What nodes with a session do not know yet.
    struct News {
        /// The state that they know their part of.
        var sent = ClusterState()
        /// Those whose own assignment has changed since.
        var changedNodes: Set<NodeID> = []
        /// Services whose published ports may have changed since, which concerns all nodes.
        var changedServices: Set<ServiceID> = []
        /// Services whose names or virtual IPs may have changed since.
        var renamedServices: Set<ServiceID> = []
        /// Services whose tasks may have other drains since.
        var drainedServices: Set<ServiceID> = []
        /// The state whose `askedNames` they have, and when to compare these again.
        var asked = (version: Version.zero, due: Moment.zero)
        /// Whether what all nodes know of each other may have changed since.
        var hasPeers = false
        /// No change is sent before.
        var due = Moment.zero

        var isEmpty: Bool {
            // Not with `&&`, for which an unoptimised build copies the whole state.
            guard changedNodes.isEmpty, changedServices.isEmpty, renamedServices.isEmpty,
                drainedServices.isEmpty
            else { return false }
            return !hasPeers
        }
    }

    struct Link {
        enum Use {
            /// Not known yet, or a certificate.
            case other
            case session
            case call(CallID)
        }

        /// What the driver works on for it.
        enum Request {
            case session(Hello, NodeID)
            case join(JoinRequest, NodeID, NodeRole)
            case renewal([UInt8], NodeID)
            case consensus(ManagerStatus, NodeID)
        }

        let peer: Peer?
        let address: String
        var use = Use.other
        var request: Request?
        /// Whether the node was asked to renew its certificate for another role.
        var isRenewalWanted = false
        /// What the node wants on attachable networks.
        var attachments: [AttachmentRequest] = []
        /// The node's description, while the rules lack fields for its problems.
        var withheld: NodeDescription?
        /// The node's tasks that wait for other nodes before they stop.
        var drains: [TaskID: Drain] = [:]
        /// Whether its limit includes the time to store a request.
        var waitsForDisks = false
        /// The connection is closed then.
        var limit: Moment
    }

    /// Calls to nodes.
    struct Calls {
        /// Those of this manager.
        var own: [CallID: OwnCall] = [:]
        var waiting = WaitingCalls()

        /// When the first one without a connection is given up.
        var nextLimit: Moment {
            let first = own.values.lazy.filter { $0.link == nil }.map(\.limit).min()
            return min(first ?? .distantFuture, waiting.nextLimit)
        }
    }

    struct OwnCall {
        let node: NodeID
        /// Nil until the node opens a connection for the call.
        var link: LinkID?
        let limit: Moment
    }
}
