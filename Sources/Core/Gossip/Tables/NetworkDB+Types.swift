extension NetworkDB {
    /// Extensions beyond NetworkDB, each optional.
    ///
    /// None of them changes the wire format.
    package struct Extensions: OptionSet, Hashable, Sendable {
        package let rawValue: UInt32

        package init(rawValue: UInt32) {
            self.rawValue = rawValue
        }

        /// Sends new events at once to several nodes, within a budget of bytes.
        package static let immediate = Extensions(rawValue: 1 << 0)
        /// Compares checksums from acks, and requests what differs.
        package static let digests = Extensions(rawValue: 1 << 1)
        /// Answers a whole table with only what the other node lacks.
        package static let deltaReplies = Extensions(rawValue: 1 << 2)
        /// Sends attachments before the entries that need them, and keeps entries that came too
        /// early.
        package static let prerequisites = Extensions(rawValue: 1 << 3)
        /// Takes a network's table from one node instead of all.
        package static let soleSource = Extensions(rawValue: 1 << 4)
        /// Skips push/pulls with members that have the same member table.
        package static let memberDigest = Extensions(rawValue: 1 << 5)
        /// Corrects outdated events in this node's name.
        package static let authority = Extensions(rawValue: 1 << 6)
        /// Keeps the entries of a node's earlier run until the new run has written its own.
        package static let previousRun = Extensions(rawValue: 1 << 7)
        /// Sends a node that joins a network the events written shortly before.
        package static let catchUp = Extensions(rawValue: 1 << 8)

        package static let networkDB: Extensions = []
        package static let waggle: Extensions = [
            .immediate, .digests, .deltaReplies, .prerequisites, .soleSource, .memberDigest,
            .authority, .previousRun, .catchUp,
        ]
    }

    /// Times in milliseconds, counts, and sizes in bytes.
    package struct Rules: Hashable, Sendable {
        package var extensions = Extensions.waggle
        /// The bytes of table events in one datagram, before compression.
        package var datagramBytes = 1395
        package var gossipInterval: UInt64 = 200
        package var gossipFanout = 3
        package var retransmitMultiplier = 4
        package var bulkSyncInterval: UInt64 = 30_000
        /// Whether the first bulk sync comes a whole interval after the start, as in NetworkDB,
        /// instead of anywhere within it.
        ///
        /// Nodes that start together then sync together.
        package var isInStep = false
        /// How long to wait for the answer to a bulk sync; 30 s in Docker.
        package var bulkSyncWait: UInt64 = 3000
        /// Above this queue length, entries from streams are not gossiped on.
        package var relayedMax = 500
        /// How long a deletion is remembered.
        package var tombstoneKept: UInt64 = 1_800_000
        /// How long the end of an attachment is remembered: longer than the deletions in it.
        package var detachedKept: UInt64 = 1_825_000
        package var nodeKept: UInt64 = 86_400_000
        package var reapInterval: UInt64 = 5000
        /// A deletion of an unknown entry is passed on only if more than this is left of its time.
        package var tombstoneSentFrom: UInt64 = 300_000

        // Immediate broadcasts
        /// Events that arrive within this time are sent together.
        package var window: UInt64 = 2
        /// The same while less than half of the budget is left.
        package var busyWindow: UInt64 = 10
        package var immediateFanout = 8
        /// The fanout while less than half of the budget is left.
        package var busyFanout = 5
        /// How long after the first wave the second one follows, for nodes that the first missed.
        package var againAfter: UInt64 = 50
        package var againFanout = 4
        /// The budget: bytes per second, and the most at once.
        package var budgetRate: UInt64 = 256 << 10
        package var budgetDepth = 1 << 20
        /// Above this many bytes, a network's new events go over streams.
        package var streamFrom = 24 << 10
        package var streamFanout = 4
        /// Up to this many participants get a stream from the writer itself.
        package var streamAllMax = 8
        /// Above this many bytes, so do up to `directMax` participants, if the budget allows it.
        package var directFrom = 8 << 10
        package var directMax = 64
        /// The most bytes of one stream.
        package var streamBytes = 4 << 20

        // Digests
        /// A difference counts only after this node's entries have not changed for this long.
        package var settle: UInt64 = 300
        /// Entries that never stop changing are compared this long after the last time, without
        /// those of owners that wrote just now.
        package var settleMax: UInt64 = 5000
        /// The most requests kept from nodes that membership does not know yet.
        package var strangersMax = 64
        /// The most differences that are repaired per second.
        package var repairsMax = 4
        /// The shortest time between two push/pulls because of different member tables.
        package var memberRepairInterval: UInt64 = 5000
        /// The longest digest that is sent as a datagram, in bytes.
        package var digestDatagramBytes = 1200

        /// How long written events are kept for nodes that join a network.
        package var recent: UInt64 = 1000
        package var recentMax = 64
        /// How long a joining node waits for an answer before it asks another node.
        package var joinWait: UInt64 = 1000
        /// How long the entries of an earlier run are kept for its successor.
        package var previousRunKept: UInt64 = 30_000
        /// How long an own leave is broadcast.
        package var leaveAnnounced: UInt64 = 500
        /// How long an own restart is broadcast: two immediate waves, and one turn.
        package var restartAnnounced: UInt64 = 200
        /// How long the entries of a restarting node stay visible.
        package var restartKept: UInt64 = 30_000

        // Limits
        package var parkedMax = 4096
        package var parkedKept: UInt64 = 60_000
        package var nodesMax = 131_072
        package var attachmentsMax = 1 << 20
        package var networksMax = 4096
        package var entriesMax = 1_000_000
        package var ownerEntriesMax = 20_000
        /// Including deletions, which are remembered for half an hour: 55 entries per second may
        /// come and go.
        package var ownerKeptMax = 100_000
        package var valueBytesMax = 8192
        package var queueMax = 65_536

        package init(extensions: Extensions = .waggle) {
            self.extensions = extensions
            if !extensions.contains(.soleSource) { bulkSyncWait = 30_000 }
        }
    }

    /// A change to one of this node's own entries.
    package struct OwnChange: Hashable, Sendable {
        package let network: NetworkID
        package let entry: EntryKey
        /// nil: delete the entry.
        package let value: [UInt8]?

        package init(_ network: NetworkID, _ entry: EntryKey, _ value: [UInt8]?) {
            self.network = network
            self.entry = entry
            self.value = value
        }
    }

    /// An event for the table engine.
    package enum Input: Sendable {
        /// A membership event, with the member's latest alive message.
        case membership(MembershipEvent, alive: Alive?)
        /// A user message.
        case received([UInt8], from: PeerAddress?, isStream: Bool)
        /// A decoded user message, from drivers that need no bytes.
        case reported(TableMessage, from: PeerAddress?, isStream: Bool)
        /// The user state of a push/pull.
        case merged([UInt8])
        /// The payload of an ack.
        case acked([UInt8], from: NodeName)
        case attach(NetworkID)
        case detach(NetworkID)
        /// Request the tables of networks on which this node was alone; `synced` follows for each.
        case syncWhereAlone
        /// Report all entries of a network; `listing` follows with this number.
        case list(NetworkID, number: UInt64)
        /// Changes to this node's entries, in networks that it is attached to.
        case change([OwnChange])
        /// Announce that this node leaves; `leaveMembership` follows.
        case leave
        /// Membership has left, so this node is no longer part of the cluster.
        case membershipLeft
        /// Announce that this node restarts; `restartAnnounced` follows.
        case restart
    }

    /// How this node received an entry.
    package enum Path: UInt8, Hashable, Sendable, CaseIterable {
        /// This node wrote it.
        case own
        /// A datagram, from any node.
        case gossip
        /// A stream from a node with many events.
        case push
        /// A bulk sync that this node requested, or the request of another node.
        case sync
    }

    /// An entry was created, updated or deleted.
    ///
    /// Does not report this node's own entries.
    package struct Change: Hashable, Sendable {
        package let network: NetworkID
        package let entry: EntryKey
        package let owner: NodeName
        /// nil if the entry did not exist.
        package let previous: [UInt8]?
        /// nil if the entry no longer exists.
        package let value: [UInt8]?
        package let path: Path
        /// Whether the entry is only hidden, as all of its owner are, since that does not answer.
        package var isOwnerLost = false
    }

    /// An action that the table engine requests, in order.
    package enum Output: Hashable, Sendable {
        /// A user message to broadcast through membership.
        case broadcast([UInt8])
        /// Broadcasts to send to one node at once, in as few datagrams as possible.
        case broadcasts([TableBroadcast], to: PeerAddress)
        /// A user message to send as one datagram.
        case datagram([UInt8], to: PeerAddress)
        /// A user message to send over a stream.
        case stream([UInt8], to: PeerAddress)
        /// The payload of acks from now on.
        case ackPayload([UInt8])
        case change(Change)
        /// That member knows the same members and attachments.
        case agreed(NodeName)
        /// Exchange member tables with that node.
        case pushPull(NodeName)
        /// This node has the network's table, as far as other nodes had it.
        case synced(NetworkID, TableProgress)
        case listing(TableListing)
        /// An own change was refused.
        case refused(OwnChange, Refusal)
        /// The leave was broadcast; membership may leave now.
        case leaveMembership
        /// A later run of that member is present, so the member has ended, whatever membership
        /// reports.
        case superseded(NodeName)
        /// A member announced its restart; its entries stay visible meanwhile.
        case restarting(NodeName)
        /// The restart was broadcast; this node may end now.
        case restartAnnounced
    }

    package enum Refusal: Hashable, Sendable {
        /// This node is not attached to the network.
        case notAttached
        case tooLong
        case tooMany
    }

    package enum WakeReason: Hashable, Sendable, CaseIterable {
        case gossip, flush, again, bulkSync, answer, reap, previousRun, parked, leave
    }

    /// Counters of messages received, sent and refused.
    package struct Counts: Hashable, Sendable {
        package internal(set) var broadcasts = 0
        /// Events that are not newer than the known ones.
        package internal(set) var stale = 0
        package internal(set) var applied = 0
        package internal(set) var unreadable = 0
        /// Times that are an attack; see `TableClock.hostile`.
        package internal(set) var hostileTimes = 0
        /// Events beyond the limits for nodes, attachments, networks or entries.
        package internal(set) var refusedBound = 0
        /// Events that are too long, or have an invalid name.
        package internal(set) var refusedEntry = 0
        /// Events whose owner is not attached to the network.
        package internal(set) var unattached = 0
        package internal(set) var parked = 0
        package internal(set) var parkedReplayed = 0
        package internal(set) var parkedDropped = 0
        /// Outdated events in this node's name.
        package internal(set) var corrected = 0
        package internal(set) var immediateBytes = 0
        /// Broadcasts not sent at once because the budget was used up.
        package internal(set) var immediateDropped = 0
        package internal(set) var tickBytes = 0
        package internal(set) var queueDropped = 0
        package internal(set) var bulkSyncs = 0
        package internal(set) var bulkBytes = 0
        package internal(set) var bulkTimeouts = 0
        package internal(set) var pushes = 0
        package internal(set) var pushedBytes = 0
        package internal(set) var digests = 0
        /// Differences that were repaired.
        package internal(set) var repairs = 0
        package internal(set) var memberRepairs = 0
        package internal(set) var reaped = 0
        package internal(set) var ownRefused = 0
        package internal(set) var superseded = 0
        /// Nodes that announced a restart.
        package internal(set) var restarts = 0
    }
}
