package import Base
package import Gossip

extension TableSync {
    /// Times in milliseconds.
    package struct Rules: Sendable {
        package var auditPeriod: UInt64 = 60_000
        package var savePeriod: UInt64 = 5_000
        /// How long the kernel keeps its backends after a start, while no other node is a member.
        package var patience: UInt64 = 10_000
        /// How long a node without a leader keeps its endpoints while others still claim to have one.
        package var leaderPatience: UInt64 = 6_000
        /// Before a new id is asked for again.
        package var retry: UInt64 = 5_000
        /// Table changes in one turn, so that commands do not wait long.
        package var newsPerTurn = 8_192

        package init() {}
    }

    /// This node's gossip from one start to its end.
    package struct Run: Sendable {
        let own: NodeName
        let meta: [UInt8]
        let isOfSwarm: Bool
        var expectsOthers: Bool
        /// Whether the run before it was alive so recently that managers cannot have replaced its tasks.
        package var wasJustHere = false

        /// `expectsOthers`: whether the node was in this swarm before, and knew other nodes.
        package init(own: NodeName, meta: [UInt8], isOfSwarm: Bool, expectsOthers: Bool) {
            self.own = own
            self.meta = meta
            self.isOfSwarm = isOfSwarm
            self.expectsOthers = expectsOthers
        }
    }

    /// An event for the engine.
    package enum Input: Sendable {
        case began(Run)
        case ended
        /// Whether the node lacks the key to its cluster, and so the other nodes' names.
        case lockedOut(Bool)
        /// Something else has changed the registry.
        case applied(Effect)
        case swarm(SwarmTables)
        /// Report peers and backends now; the kernel has earlier ones in the networks `kept`.
        case balance(kept: Set<NetworkID>)
        /// `isLost`: some events before these were dropped.
        case members([MemberNews], isLost: Bool)
        case news([TableNews], isLost: Bool)
        /// Compare everything now, in large networks too; `audited` follows.
        case audit
    }

    /// An action that the engine requests, in order.
    package enum Output: Sendable {
        /// For NetworkDB.
        case tables([NetworkDB.Input])
        /// The engine has changed the registry.
        case names(Effect)
        /// The nodes whose entries are kept up to date, by their data path addresses.
        ///
        /// When an entry of another node goes, its container may still run.
        case heard(Set<IPAddress>)
        /// Nil is no change. They come together, since the kernel refuses connections to a service
        /// that has no backend among the known peers.
        case destinations(Peers?, Backends?)
        /// The differences that an audit has repaired; nil if it was not completed.
        case audited(Int?)
        /// Another machine has this node's id: store a new one, and start gossip again.
        case replaceIdentity
        /// Store the tables' clocks and the members' addresses for the next run.
        case save
        case warning(String, details: [String: String])
    }

    /// What this node knows of a network to which it is attached in the tables.
    struct Table {
        /// Nil while the node only has containers' addresses there.
        var name: DomainName?
        /// The number of the listing that replaces all news before it.
        var awaited: UInt64?
        /// It never falls.
        var progress = TableProgress.waiting
        var peers = PeerTable()
        /// The ids of own endpoints that another node has too, and that have keys of their own.
        var copies: Set<String> = []

        /// Whether the registry has what the present members know, also if there are none.
        var hasNames: Bool { awaited == nil && progress != .waiting }
    }

    /// What is wrong with this node's announcements.
    struct Faults {
        /// Networks whose names cannot be ids.
        var unspeakable: Set<DomainName> = []
        /// Own endpoints whose entries another node also claims.
        var contested: Set<OwnEndpoint> = []
        /// Why the tables have refused entries.
        var refused: Set<Complaint> = []
        /// When to ask for a new id; nil unless another machine has this node's.
        var nextIdentity: Moment?
        var lostNames = LostNames()
        /// Whether the node lacks the key to its cluster.
        var isLockedOut = false
    }

    /// The peers and backends as they were last reported.
    struct Shown {
        var peers: Peers = [:]
        /// The result of `PeerTable.nodes` for the networks in `peers`.
        var nodes: [NetworkID: [IPAddress: Bool]] = [:]
        var heard: Set<IPAddress> = []
        /// The silent nodes whose endpoints stay in the answers.
        var holds: [NodeName: Hold] = [:]
        /// Nil until they are asked for.
        var backends: Backends?
        /// Networks in which the kernel has backends from before the daemon's start.
        var kept: Set<NetworkID> = []
        /// Those of them in which a task of this node has changed since.
        var outdated: Set<NetworkID> = []
        /// Until then, other nodes may only be slow to answer.
        var patientUntil: Moment?
        /// Whether the endpoints on the swarm's networks are announced as disabled, and when they will be.
        var isDisabled = false
        var disabledAt: Moment?
        /// Until then, a missing leader is that of the run's start.
        var startingUntil = Moment.zero
    }

    /// What has changed in this turn.
    struct Turn {
        var inputs: [NetworkDB.Input] = []
        var effect = Effect()
        var peers: Set<NetworkID> = []
        var backends: Set<DomainName> = []
        /// The nodes whose entries were hidden.
        var lost: Set<NodeName> = []
        /// Whether the addresses of this node's containers have changed.
        var hasOwnPeers = false
        /// Whether the ids of networks have changed.
        var hasAllBackends = false
    }
}
