package import Base

/// One node's replica of NetworkDB: attachments of nodes to networks and the entries of each
/// network.
///
/// Each entry has one owner, and only the owner changes it; the owner's Lamport clock orders the
/// changes. Nodes on a network have all of its entries, other nodes have none. Entries of a failed
/// node are hidden and kept, so that they are visible again as soon as the node is back; those of
/// a node that left are removed. Deletions are remembered for half an hour, because some nodes may
/// have missed them.
///
/// NetworkDB sends one datagram of events to three random nodes every fifth of a second, and
/// exchanges whole tables with one node every half minute. `NetworkDB.Extensions` lists the
/// additions, which use the same wire format; nodes that only know NetworkDB are served as they
/// expect.
///
/// Does no I/O: the driver executes the outputs in order. One entry needs about 400 bytes.
package struct NetworkDB: ~Copyable, Engine {
    private let layout = PassedByAddress()
    package let rules: Rules
    package let own: NodeName
    let codec: TableCodec
    let identity: NodeIdentity?
    var generator: SeededGenerator
    package internal(set) var counts = Counts()

    // Clocks
    var networkClock: TableClock
    var tableClock: TableClock

    // Nodes
    var nodes: [NodeName: TableNode] = [:]
    /// In the order in which this node heard of them.
    var names: [NodeName] = []
    /// Other active nodes, in the order of joining.
    var active: [NodeName] = []
    var byAddress: [PeerAddress: NodeName] = [:]
    /// The latest run of each node that announces its identity.
    var byIdentity: [[UInt8]: NodeName] = [:]
    var attachmentCount = 0
    var firstState = FirstState.missing
    /// Ended attachments, in the order in which they are forgotten.
    var detached: [(until: Moment, node: NodeName, network: NetworkID)] = []
    /// Sum of the hashes of active nodes, their notes and their attachments.
    var membersRoot: UInt64 = 0
    var ownNoteHash: UInt64
    var membersChangedAt: Moment
    var lastMemberRepair: Moment
    var previousRuns: [(node: NodeName, until: Moment)] = []
    /// Networks in which an earlier run of this node may have left entries.
    var handovers: [(network: NetworkID, at: Moment)] = []

    // Networks
    var networks: [NetworkID: AttachedNetwork] = [:]
    /// In the order in which this node attached to them.
    var order: [NetworkID] = []
    var parked: [(until: Moment, broadcast: TableBroadcast, path: Path)] = []

    // Broadcasting
    var freshForAll: [AttachedNetwork.Fresh] = []
    var again: [(at: Moment, network: NetworkID?, broadcasts: [TableBroadcast])] = []
    var flushAt: Moment?
    var lastFlush: Moment
    var budget: Int
    var budgetAt: Moment
    var gossipAt: Moment?
    var gossipPhase: Moment

    // Syncing
    var bulkSyncAt: Moment
    /// Nil while datagrams reach all nodes.
    var streamSyncAt: Moment?
    /// The networks that may still be waiting for their first tables; those that were left stay for long.
    var joiners: [NetworkID] = []
    var waits: [Wait] = []
    var questions = Questions()
    /// Requests of nodes that membership does not know yet.
    var strangers: [(sync: BulkSync, until: Moment)] = []
    var repairs: [(node: NodeName, network: NetworkID, at: Moment)] = []
    var ackAt: Moment?
    var ackTurn = 0
    var review = Review()
    var reapAt: Moment
    var leaveAt: Moment?
    var restartAt: Moment?

    private var outputs: [Output] = []
    private var taken = 0

    /// An open request for a bulk sync.
    struct Wait: Sendable {
        let node: NodeName
        let networks: [NetworkID]
        let time: LamportTime
        let until: Moment
    }

    /// A cluster of this node alone.
    ///
    /// `alive`: the node's alive message. `seed`: for the random choice of receivers. `times`:
    /// readings of both clocks at or after all times of an earlier run, if known.
    package init(
        own alive: Alive,
        rules: Rules,
        codec: TableCodec,
        seed: UInt64,
        times: (networks: LamportTime, tables: LamportTime) = (LamportTime(0), LamportTime(0)),
        at now: Moment
    ) {
        own = alive.node
        self.rules = rules
        self.codec = codec
        identity = codec.identity(alive.meta)
        var generator = SeededGenerator(seed: seed)
        networkClock = TableClock(times.networks)
        tableClock = TableClock(times.tables)
        ownNoteHash = Self.hash(of: alive.node, note: codec.note(alive.meta))
        membersChangedAt = now
        lastMemberRepair = now
        lastFlush = now
        budget = rules.budgetDepth
        budgetAt = now
        gossipPhase = now.advanced(
            milliseconds: generator.milliseconds(below: rules.gossipInterval)
        )
        let first = generator.milliseconds(below: rules.bulkSyncInterval)
        bulkSyncAt = now.advanced(
            milliseconds: rules.isInStep ? rules.bulkSyncInterval : first
        )
        reapAt = now.advanced(milliseconds: rules.reapInterval)
        self.generator = generator
        membersRoot = Self.hash(of: own) &+ ownNoteHash
    }

    // MARK: Engine

    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .membership(let event, let alive): receive(event, alive, at: now)
        case .received(let bytes, let source, let isStream):
            guard let (message, malformed) = codec.read(bytes) else {
                counts.unreadable += 1
                return
            }
            counts.unreadable += malformed
            receive(message, from: source, isStream: isStream, at: now)
        case .reported(let message, let source, let isStream):
            receive(message, from: source, isStream: isStream, at: now)
        case .merged(let bytes):
            guard let state = codec.readState(bytes) else {
                counts.unreadable += 1
                return
            }
            merge(state, at: now)
        case .acked(let bytes, let node): receiveAck(bytes, from: node, at: now)
        case .attach(let network): attach(to: network, at: now)
        case .detach(let network): detach(from: network, at: now)
        case .syncWhereAlone: askWhereAlone(at: now)
        case .list(let network, let number): list(network, number: number)
        case .change(let changes): for change in changes { make(change, at: now) }
        case .leave: leave(at: now)
        case .membershipLeft: endMembership(at: now)
        case .restart: sendRestart(at: now)
        }
    }

    private mutating func receive(
        _ message: TableMessage,
        from source: PeerAddress?,
        isStream: Bool,
        at now: Moment
    ) {
        let sender = source.flatMap { byAddress[$0] }
        switch message {
        case .broadcasts(let broadcasts):
            let path = isStream ? Path.push : .gossip
            for broadcast in broadcasts { receive(broadcast, path, from: sender, at: now) }
        case .bulkSync(let sync): receive(sync, at: now)
        case .digest(let digest): receive(digest, at: now)
        }
    }

    /// `passesOn`: whether other nodes may still need the event from this node.
    mutating func receive(
        _ broadcast: TableBroadcast,
        _ path: Path,
        from sender: NodeName?,
        passesOn: Bool = true,
        at now: Moment
    ) {
        counts.broadcasts += 1
        switch broadcast.content {
        case .node(let event):
            guard witnessNetworks(event.time) else { return }
            if receive(event, at: now) { passOnToAll(broadcast, from: sender, at: now) }
        case .network(let event):
            guard witnessNetworks(event.time) else { return }
            if receive(event, at: now) { passOnToAll(broadcast, from: sender, at: now) }
        case .table(let event):
            receive(event, broadcast, path, from: sender, passesOn: passesOn, at: now)
        }
    }

    mutating func witnessNetworks(_ time: LamportTime) -> Bool {
        if networkClock.witness(time) { return true }
        counts.hostileTimes += 1
        return false
    }

    package mutating func wake(at now: Moment) {
        if let at = flushAt, at <= now { flush(at: now) }
        if again.first.map({ $0.at <= now }) ?? false { broadcastAgain(at: now) }
        if let at = gossipAt, at <= now { gossip(at: now) }
        if waits.contains(where: { $0.until <= now }) { giveUpWaiting(at: now) }
        lookAtJoining(at: now)
        if bulkSyncAt <= now { beginBulkSyncs(at: now) }
        if let at = streamSyncAt, at <= now { syncOverStreams(at: now) }
        if let at = ackAt, at <= now { sendAck(at: now) }
        if reapAt <= now { reap(at: now) }
        endHandovers(at: now)
        if let at = leaveAt, at <= now {
            leaveAt = nil
            put(.leaveMembership)
        }
        if let at = restartAt, at <= now {
            restartAt = nil
            put(.restartAnnounced)
        }
        expireParked(at: now)
    }

    package var nextWake: (moment: Moment, reason: WakeReason)? {
        var earliest: (moment: Moment, reason: WakeReason) = (reapAt, .reap)
        func consider(_ moment: Moment?, _ reason: WakeReason) {
            if let moment, moment < earliest.moment { earliest = (moment, reason) }
        }
        consider(flushAt, .flush)
        consider(again.first?.at, .again)
        consider(gossipAt, .gossip)
        consider(waits.map(\.until).min(), .answer)
        consider(bulkSyncAt, .bulkSync)
        consider(streamSyncAt, .bulkSync)
        consider(nextJoining, .answer)
        consider(ackAt, .answer)
        consider(previousRuns.map(\.until).min(), .previousRun)
        consider(handovers.map(\.at).min(), .previousRun)
        consider(leaveAt, .leave)
        consider(restartAt, .leave)
        consider(parked.first?.until, .parked)
        return earliest
    }

    package mutating func next() -> Output? {
        guard taken < outputs.count else {
            outputs.removeAll(keepingCapacity: true)
            taken = 0
            return nil
        }
        taken += 1
        return outputs[taken - 1]
    }

    mutating func put(_ output: Output) { outputs.append(output) }

    // MARK: State

    /// The readings of both clocks; a later run has to begin at or after them.
    package var times: (networks: LamportTime, tables: LamportTime) {
        (networkClock.time, tableClock.time)
    }

    /// Networks that this node is attached to, ascending.
    package var attached: [NetworkID] {
        order.filter { networks[$0].map { !$0.isLeaving } ?? false }.sorted()
    }

    package func isSynced(_ network: NetworkID) -> Bool { networks[network]?.isSynced ?? false }

    /// Other active nodes that are attached to a network, ascending.
    package func participants(of network: NetworkID) -> [NodeName] {
        (networks[network]?.participants ?? []).sorted()
    }

    package func participantCount(of network: NetworkID) -> Int {
        networks[network]?.participants.count ?? 0
    }

    package func entry(_ entry: EntryKey, of network: NetworkID) -> TableEntry? {
        networks[network]?.entries[entry]
    }

    /// All stored entries of a network, including deletions and hidden ones, ascending by key.
    package func entries(of network: NetworkID) -> [TableEntry] {
        networks[network].map { $0.entries.all.sorted { $0.entry < $1.entry } } ?? []
    }

    /// The number of entries of a network that are not deleted, including hidden ones.
    package func liveCount(of network: NetworkID) -> Int {
        networks[network]?.entries.liveCount ?? 0
    }

    /// Equal on two nodes that have the same entries.
    package func root(of network: NetworkID) -> UInt64 { networks[network]?.entries.root ?? 0 }

    /// Broadcasts that wait for their turn or the next flush.
    package var queueDepth: Int {
        order.reduce(0) { depth, id in
            depth + (networks[id].map { $0.own.count + $0.relayed.count + $0.fresh.count } ?? 0)
        }
    }

    package var parkedCount: Int { parked.count }
}
