package import Base
package import Journal
import LinuxSystem
package import Raft

/// The settings of a manager's consensus.
package struct RaftNodeSettings: Sendable {
    package var id: RaftID
    package var cluster: ClusterIdentity
    /// The address at which other managers reach this node; port 0 lets the kernel choose.
    ///
    /// Nil opens no port: for a cluster of one, or if the connections come by `RaftNode.adopt`.
    package var listen: SocketEndpoint?
    /// The folder of the journal.
    package var folder: String
    /// The first voters of a cluster that begins with this node; empty for a node that joins one.
    ///
    /// The journal keeps them, and a joining node learns the members from its leader, so a later
    /// start need not name them.
    package var founders: [RaftID]
    /// The addresses of the other managers.
    package var addresses: [RaftID: SocketEndpoint]
    package var rules = RaftRules()
    package var journal = JournalSettings()
    /// A snapshot is taken after this many entries, or bytes of entries, whichever comes first.
    package var snapshotEntries = 20_000
    package var snapshotBytes = 16 << 20
    /// Entries before a snapshot that are kept, for members that lag a little.
    package var entriesKept: UInt64 = 2000
    /// The most bytes queued for one peer; further messages are dropped.
    package var outboxBytesMax = 32 << 20
    /// The most client commands that wait in the inbox.
    package var commandsMax = 65_536
    package var streamsMax = 64
    /// How long another leader may take for its verdict on a forwarded command, in milliseconds.
    ///
    /// This wait and the next two are for a local network, and grow with the members' distance.
    package var verdictWait: UInt64 = 5000
    /// How long another leader may take to answer a read, and then its entries to arrive, in
    /// milliseconds.
    package var readWait: UInt64 = 1000
    /// How long a leader that is stopped may take to hand over, in milliseconds; 0: it does not.
    package var handoverWait: UInt64 = 500
    /// The TLS settings of connections to other managers; nil: plain TCP.
    package var security: PeerSecurity?
    /// Checks a command that another manager forwards to this leader, and returns the one to
    /// append; nil refuses it.
    package var admit: (@Sendable ([UInt8]) -> [UInt8]?)?

    package init(
        id: RaftID,
        cluster: ClusterIdentity,
        listen: SocketEndpoint?,
        folder: String,
        founders: [RaftID],
        addresses: [RaftID: SocketEndpoint]
    ) {
        self.id = id
        self.cluster = cluster
        self.listen = listen
        self.folder = folder
        self.founders = founders
        self.addresses = addresses
    }
}

/// A node's status.
package struct RaftNodeStatus: Hashable, Sendable {
    package var role = RaftRole.follower
    package var leader: RaftID?
    package var leaderLoss: LeaderLoss?
    package var term = Term.zero
    package var committed = LogIndex.zero
    package var applied = LogIndex.zero
    package var last = LogIndex.zero
    package var membership = RaftMembership()
    package var isRepairing = false
    /// The members that can be reached now, as this node sees it, including itself.
    ///
    /// A host that falls silent is removed after `Distance.silenceMilliseconds`.
    package var reachable: Set<RaftID> = []
    /// The members that do not store this node's entries while it leads.
    package var notReplicating: Set<RaftID> = []
    /// Why other members cannot be reached.
    package var faults: [RaftID: PeerFault] = [:]
    /// What this node last reported of members while it led.
    package var news: [RaftID: MemberNews] = [:]
    /// The room on the disk for more of the log.
    package var space = JournalSpace.enough
    package var syncTimes = SyncTimes()
    /// Why the node stopped.
    package var failure: RaftNodeError?
    package var counts = RaftNodeCounts()
    /// Managers of another cluster, or of another epoch of this one; their messages are ignored.
    package private(set) var strangers: [RaftID: ClusterIdentity] = [:]
    /// Another log that has this node among its members.
    package private(set) var invitation: ClusterIdentity?

    private static let strangersMax = 16

    package init() {}

    mutating func note(_ message: RaftMessage, to own: RaftID, of cluster: ClusterIdentity) {
        if message.cluster == cluster { return }
        if message.to == own { invitation = message.cluster }
        guard strangers[message.from] != nil || strangers.count < Self.strangersMax else { return }
        strangers[message.from] = message.cluster
    }

    /// Advice about `strangers` for an operator, one line for each.
    package func advice(in cluster: ClusterIdentity) -> [String] {
        strangers.sorted { $0.key < $1.key }.map { id, other in
            guard other.high == cluster.high, other.low == cluster.low else {
                return "node \(id.raw) belongs to another cluster and is ignored"
            }
            return other.epoch < cluster.epoch
                ? "node \(id.raw) has epoch \(other.epoch), from before the cluster was recovered as epoch "
                    + "\(cluster.epoch), and is ignored; stop it and let it join with an empty directory"
                : "node \(id.raw) has epoch \(other.epoch): the cluster was recovered without this "
                    + "manager, which has epoch \(cluster.epoch); stop it and let it join with an empty directory"
        }
    }
}

/// Counters of a node since its start.
package struct RaftNodeCounts: Hashable, Sendable {
    package var syncs = 0
    /// The time that they took.
    package var syncNanoseconds: UInt64 = 0
    package var batches = 0
    package var messagesSent = 0
    package var messagesTaken = 0
    /// Messages dropped because the queue was full or the connection down.
    package var messagesDropped = 0
    /// Streams closed because of invalid data, or because there were too many.
    package var streamsRefused = 0
    package var snapshotsTaken = 0
    package var snapshotsReceived = 0

    package init() {}
}
