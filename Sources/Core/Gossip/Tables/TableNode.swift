import Base

/// A node of the cluster, as NetworkDB records it.
struct TableNode: Sendable {
    enum Presence: Hashable, Sendable {
        /// Other nodes report it, but membership does not know it yet.
        case unknown
        case active
        /// Failed: its entries are kept, but hidden.
        case failed
        /// Left on purpose: its entries are removed.
        case left
        /// Replaced by a later run: its entries stay visible until that run has written its own.
        case superseded
        /// Absent after it announced a restart: its entries stay visible for a while.
        case restarting

        /// Whether the entries of such a node are visible.
        var isShown: Bool { self == .active || self == .superseded || self == .restarting }
    }

    /// A node's attachment to a network, which may have ended.
    struct Attached: Sendable {
        var time: LamportTime
        var isLeaving: Bool
        /// When this node heard of it.
        var since: Moment
    }

    var presence: Presence
    /// The time of its last node event.
    var time = LamportTime(0)
    /// When its presence last changed.
    var since: Moment
    var address: PeerAddress?
    var capabilities: TableCapabilities = []
    var identity: NodeIdentity?
    /// From its latest alive message.
    var incarnation = Incarnation(0)
    /// What its note adds to the member digest.
    var noteHash: UInt64 = 0
    var isDegraded = false
    /// Whether it answers only over TCP, so that neither broadcasts nor digests may pass.
    var lacksDatagrams = false
    /// When it should be back, as it announced.
    var backBy: Moment?
    var attachments: [NetworkID: Attached] = [:]

    init(_ presence: Presence, at now: Moment) {
        self.presence = presence
        since = now
    }

    func isAttached(to network: NetworkID) -> Bool {
        attachments[network].map { !$0.isLeaving } ?? false
    }

    var isCapable: Bool { capabilities.contains(.deltaSync) }
}

/// A network that this node is attached to, or was a short time ago.
struct AttachedNetwork: Sendable {
    /// A broadcast for the next flush, and the node that sent it here.
    struct Fresh: Sendable {
        let broadcast: TableBroadcast
        let source: NodeName?
        let isOwn: Bool
    }

    /// The nodes that were asked for the table, until this node has it.
    struct Joining: Sendable {
        var asked: [NodeName] = []
        var waitingFor: [NodeName] = []
        /// Those that have answered without the table.
        var declined: [NodeName] = []
        /// How often silent nodes were asked again.
        var repetitions = 0
        /// That of the first request; answers have a later one.
        var time: LamportTime?
        var until = Moment.zero
    }

    let id: NetworkID
    /// A short hash of the id, for acks.
    let hash: UInt32
    /// This node's clock of networks when it attached or detached.
    var time: LamportTime
    var since: Moment
    var isLeaving = false
    /// When the network is forgotten after detaching.
    var until: Moment?
    /// Whether this node has the network's table; before that it passes no events on.
    var isSynced = false
    var joining: Joining?
    /// Whether no other node was attached when this node came, so that none was asked.
    var isAlone = false
    /// Whether other members and their networks were known when the table was last asked for.
    var hadMembers = false
    /// Other active nodes on it.
    var participants: [NodeName] = []
    /// The number of participants that only know NetworkDB.
    var legacyCount = 0
    var entries = EntryTable()
    /// When its entries last changed.
    var changedAt: Moment
    /// When they were last compared with another node's; at first, when this node attached.
    var comparedAt: Moment
    var own = EntryQueue()
    var relayed = EntryQueue()
    var fresh: [Fresh] = []
    /// Events that this node wrote recently.
    var recent: [(at: Moment, broadcast: TableBroadcast)] = []

    init(_ id: NetworkID, time: LamportTime, at now: Moment) {
        self.id = id
        hash = Self.hash(of: id)
        self.time = time
        since = now
        changedAt = now
        comparedAt = now
    }

    static func hash(of id: NetworkID) -> UInt32 {
        let hash = SipHash(key: 0x6e65_7477, 0x6f72_6b)
        return UInt32(truncatingIfNeeded: hash.value(id.bytes, 0..<id.bytes.count, and: 0))
    }
}

/// Broadcasts of a network that are sent in turns: the latest event of each entry.
typealias EntryQueue = TransmitQueue<EntryKey, TableBroadcast>
