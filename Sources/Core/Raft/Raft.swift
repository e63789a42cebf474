import DequeModule
public import Base

/// One manager's Raft engine: it votes, leads or follows, and reports committed entries.
///
/// Raft with pre-votes, check-quorum, learners, joint configurations, linearizable reads by
/// confirmed rounds, and leadership transfer. The engine does no I/O: the driver passes in inputs
/// and moments, executes the outputs in order, and reports written batches with `persisted`.
/// Messages that depend on durable state are part of the batch that makes it durable
/// (`PersistBatch.after`). This includes the node's own vote and acknowledgement, which are
/// messages to itself. Membership changes take effect when they are applied. Time advances in
/// ticks, at most one for each `wake`, so that a stalled node does not catch up in a rush.
///
///     follower -> preCandidate -> candidate -> leader
///         ^____________|______________|__________|   a higher term, a leader of this term, no quorum
///
/// Never decides by a clock, never relies on state that its disk has not confirmed, and never
/// counts an acknowledgement of another membership or start. Source: Raft paper; Raft thesis
/// §3.10, §4, §6.4, §9.6.
public struct Raft: ~Copyable, Engine, Sendable {
    /// Why the engine asks to be woken.
    public enum WakeReason: Hashable, Sendable, CaseIterable {
        case tick, haste
    }

    /// The state that was found on disk at the start.
    public struct Boot: Sendable {
        /// The persistent term, vote and commit index.
        public var hardState: HardState
        /// The position before the first entry.
        public var base: LogPosition
        /// The log after `base`.
        public var entries: [LogEntry]
        /// The snapshot that the state machine starts from, at or after `base`.
        package var snapshot: SnapshotMark
        /// The number of this start, which rises from start to start.
        public var count: UInt32
        /// A random number for each start; a disk that was reset to an earlier state cannot repeat
        /// it.
        public var start: UInt64
        /// Whether part of the log was damaged and is missing from `entries`.
        ///
        /// The node does not vote until a leader confirms that it has all entries again.
        public var isRepairing: Bool

        /// `base`: nil means the snapshot's position.
        public init(
            hardState: HardState = HardState(),
            snapshot: SnapshotMark,
            base: LogPosition? = nil,
            entries: [LogEntry] = [],
            count: UInt32 = 1,
            start: UInt64 = 0,
            isRepairing: Bool = false
        ) {
            self.hardState = hardState
            self.base = base ?? snapshot.position
            self.entries = entries
            self.snapshot = snapshot
            self.count = count
            self.start = start
            self.isRepairing = isRepairing
        }
    }

    /// A batch that is being written and not known to be durable.
    struct Writing: Sendable {
        let token: PersistToken
        let term: Term
        let covers: LogPosition?
        let snapshot: SnapshotMark?
        let since: UInt64
        let hasVote: Bool
    }

    /// A proposal of this node without an outcome so far.
    struct Waiter: Sendable {
        let position: LogPosition
        let tag: ProposalTag
    }

    /// A read that waits for its round; `from` is nil for this node's own.
    struct WaitingRead: Sendable {
        let tag: ReadTag
        let from: RaftID?
        let boot: UInt32
        let index: LogIndex
        let round: UInt64
    }

    /// This node's number.
    public private(set) var id: RaftID
    /// Messages of other clusters are ignored.
    public private(set) var cluster: ClusterIdentity
    /// The rules that the engine was created with.
    public private(set) var rules: RaftRules
    package internal(set) var log: RaftLog
    /// The members, according to the entries applied here.
    public internal(set) var membership: RaftMembership
    /// The nodes that receive the log, sorted by number, including this node while it is a member.
    package internal(set) var peers: [PeerProgress] = []
    /// The latest term that this node knows.
    public internal(set) var term: Term
    package internal(set) var vote: RaftID?
    /// Its role in that term.
    public internal(set) var role = RaftRole.follower
    /// The leader of that term, if known.
    public internal(set) var leader: RaftID?
    /// Why this node last lost its leader, or its own leadership.
    package internal(set) var leaderLoss: LeaderLoss?
    /// The target of a leadership transfer in progress.
    package internal(set) var transferee: RaftID?
    /// This node's newest durable snapshot.
    package internal(set) var snapshot: SnapshotMark
    package internal(set) var counts = RaftCounts()
    /// Bytes that this leader appended and that are not applied yet.
    package internal(set) var uncommittedBytes = 0
    /// Whether acknowledged entries may be missing; this node does not vote meanwhile.
    public internal(set) var isRepairing: Bool
    /// Set after an impossible event; the engine has no outputs from then on.
    public internal(set) var fault: RaftFault?

    private(set) var boot: UInt32
    private(set) var start: UInt64
    var generator: SeededGenerator
    /// The answers to this node's campaign in this term; nil once it has led or followed in it.
    var votes: [RaftID: Bool]?
    /// The answers to its latest request for pre-votes; nil once it has given way to another node.
    var preVotes: [RaftID: Bool]?
    /// Ticks since a leader was heard, since the campaign began, or since the quorum was checked.
    var electionElapsed = 0
    var heartbeatElapsed = 0
    var electionTimeout = 0
    /// How far away the farthest member is, as the driver has measured.
    package var distance = Distance.local
    /// Until this index is applied, no further membership change is accepted.
    var pendingChange = LogIndex.zero
    var sessions: UInt32 = 0

    var waiters: Deque<Waiter> = []
    var reads: Deque<WaitingRead> = []
    /// Reads that came before this leader had committed an entry of its own term.
    var earlyReads: [WaitingRead] = []
    /// The latest read round that was sent.
    var readRound: UInt64 = 0

    /// Whether this node runs out of space for its log.
    var isShort = false
    /// Whether the disk fills up: another member should lead, but proposals are still accepted.
    package var isLowOnStorage = false
    /// The tick at which a newer snapshot was requested; nil when there is none to wait for.
    var snapshotWantedAt: UInt64?
    var ticks: UInt64 = 0
    var tickAt: Moment
    /// When to campaign without waiting for the timeout.
    var hasteAt: Moment?
    /// The leader that was reported gone; its earlier messages may still arrive.
    var gone: (leader: RaftID, term: Term)?
    /// The remaining early campaigns: their requests may get lost.
    var hasteTries = 0
    /// Whether a node with a shorter log requested a pre-vote while there is no leader.
    var isBetterPlaced = false

    var after: [RaftMessage] = []
    var sends: [RaftMessage] = []
    var writing: Deque<Writing> = []
    /// The tick at which the disk last completed a write.
    var writtenAt: UInt64 = 0
    /// The tick until which the disk counts as slow, after a write that has stalled it.
    var slowUntil: UInt64 = 0
    /// The tick at which this node's last vote became durable.
    var votedAt: UInt64 = 0
    /// The tick until which this node leaves the election to one that got its pre-vote.
    var yieldsUntil: UInt64?
    var lastToken: UInt64 = 0
    var hardStateGiven: HardState
    var reported: RoleChange
    private var outputs = OutputQueue<RaftOutput>()

    /// A follower with the state that its disk holds.
    ///
    /// `seed`: any number; two nodes with the same seed would campaign in step.
    public init(
        id: RaftID,
        cluster: ClusterIdentity,
        rules: RaftRules,
        boot: Boot,
        seed: UInt64,
        at now: Moment
    ) {
        self.id = id
        self.cluster = cluster
        self.rules = rules
        self.boot = boot.count
        start = boot.start
        isRepairing = boot.isRepairing
        log = RaftLog(
            base: boot.base,
            entries: boot.entries,
            committed: boot.hardState.commit,
            applied: boot.snapshot.position.index,
            applyBytesMax: rules.applyBytesMax
        )
        membership = boot.snapshot.membership
        snapshot = boot.snapshot
        term = boot.hardState.term
        vote = boot.hardState.vote
        generator = SeededGenerator(seed: seed)
        tickAt = now.advanced(milliseconds: rules.tickMilliseconds)
        hardStateGiven = HardState(term: term, vote: vote, commit: log.committed)
        reported = RoleChange(role: .follower, leader: nil, term: boot.hardState.term)
        track(membership, fresh: [])
        reset(to: term)
        if !rules.isPlain, membership.isSingleton, isPromotable { hasteAt = now }
    }

    // MARK: - Engine

    /// Handles one input that happened at `now`; outputs may follow.
    public mutating func handle(_ input: consuming RaftInput, at now: Moment) {
        if fault != nil { return }
        switch input {
        case .received(let message):
            receive(message)
            if isBetterPlaced { stepIn(at: now) }
        case .propose(let proposals): propose(proposals)
        case .read(let tag): read(tag, from: nil, boot: boot)
        case .transfer(let target): transfer(to: target)
        case .campaign: campaignIfPossible(isTransfer: false)
        case .forgetLeader: forgetLeader(.silent)
        case .gone(let peer): isGone(peer, at: now)
        case .unreachable(let peer): isUnreachable(peer)
        case .snapshotSent(let peer, let isThere): snapshotSent(peer, isThere: isThere)
        case .snapshotMoves(let peer): snapshotMoves(peer)
        case .persisted(let token): didPersist(token)
        case .applied(let index): didApply(through: index)
        case .snapshotTaken(let mark):
            if mark.position.index >= snapshot.position.index { snapshot = mark }
            snapshotWantedAt = nil
        case .compact(let index): log.compact(before: kept(before: index))
        case .storageIsShort(let isShort): self.isShort = isShort
        case .storageFailed: fail(.storage)
        }
        reportRole()
    }

    /// Handles everything that is due at `now`; outputs may follow.
    public mutating func wake(at now: Moment) {
        if fault != nil { return }
        if let due = hasteAt, due <= now {
            hasteAt = nil
            hurry(at: now)
        }
        if tickAt <= now {
            tickAt = now.advanced(milliseconds: rules.tickMilliseconds)
            tick()
        }
        reportRole()
    }

    /// When the engine has to be woken next, and why; nil after a fault.
    public var nextWake: (moment: Moment, reason: WakeReason)? {
        if fault != nil { return nil }
        if let hasteAt, hasteAt < tickAt { return (hasteAt, .haste) }
        return (tickAt, .tick)
    }

    /// The oldest output not yet taken; the driver executes outputs in order.
    public mutating func next() -> RaftOutput? {
        if let news = nextNews() { return news }
        gather()
        return nextNews()
    }

    /// The next output that only reports something.
    ///
    /// Batches, messages and entries to apply stay in the engine, where they may still grow.
    package mutating func nextNews() -> RaftOutput? { outputs.next() }

    // MARK: - Outputs

    mutating func emit(_ output: RaftOutput) { outputs.append(output) }

    /// Collects the outputs since the last call: first the batch to write, then messages, then
    /// entries to apply.
    private mutating func gather() {
        if fault != nil { return }
        gatherBatch()
        for message in sends { outputs.append(.send(message)) }
        sends.removeAll(keepingCapacity: true)
        let entries = log.takeAppliable(isEarly: rules.compatibility.contains(.appliesEarly))
        if !entries.isEmpty { outputs.append(.apply(entries)) }
    }

    private mutating func gatherBatch() {
        let hardState = HardState(term: term, vote: vote, commit: log.committed)
        let isChanged = hardState != hardStateGiven
        if !isChanged, after.isEmpty, !log.hasUnwritten { return }
        let covers = log.undurable
        let (entries, installed) = log.takeUnwritten()
        let isVoteChanged =
            hardState.term != hardStateGiven.term || hardState.vote != hardStateGiven.vote
        lastToken += 1
        let token = PersistToken(lastToken)
        writing.append(
            Writing(
                token: token,
                term: term,
                covers: covers,
                snapshot: installed,
                since: ticks,
                hasVote: isVoteChanged && vote != nil
            )
        )
        hardStateGiven = hardState
        let messages = after
        after.removeAll(keepingCapacity: true)
        emit(
            .persist(
                PersistBatch(
                    token: token,
                    hardState: isChanged ? hardState : nil,
                    snapshot: installed,
                    entries: entries,
                    needsSync: !entries.isEmpty || isVoteChanged || installed != nil,
                    covers: covers,
                    term: term,
                    after: messages
                )
            )
        )
    }

    private mutating func reportRole() {
        let now = RoleChange(role: role, leader: leader, term: term)
        if now == reported { return }
        reported = now
        emit(.role(now))
    }

    /// Reports a fault and stops all other outputs.
    mutating func fail(_ fault: RaftFault) {
        self.fault = fault
        sends.removeAll()
        after.removeAll()
        emit(.fault(fault))
    }

    // MARK: - Members

    func place(of id: RaftID) -> Int? { peers.firstIndex { $0.id == id } }

    /// Adopts the members of `membership`; the progress of `fresh` ones starts from nothing.
    mutating func track(_ membership: RaftMembership, fresh: [RaftID]) {
        self.membership = membership
        let old = peers
        peers = membership.members.map { id in
            if !fresh.contains(id), var known = old.first(where: { $0.id == id }) {
                known.isLearner = membership.isLearner(id)
                return known
            }
            return newPeer(id)
        }
    }

    private mutating func newPeer(_ id: RaftID) -> PeerProgress {
        sessions += 1
        return PeerProgress(
            id: id,
            session: sessions,
            next: max(log.lastIndex, LogIndex(1)),
            isLearner: membership.isLearner(id),
            window: InflightWindow(
                countMax: rules.inflightMessagesMax,
                bytesMax: rules.inflightBytesMax
            )
        )
    }

    /// Resets all state that belongs to a term.
    mutating func reset(to term: Term) {
        if self.term != term {
            self.term = term
            vote = nil
            yieldsUntil = nil
        }
        leader = nil
        electionElapsed = 0
        heartbeatElapsed = 0
        redrawTimeout()
        transferee = nil
        votes = nil
        let last = log.lastIndex
        for place in peers.indices {
            var peer = newPeer(peers[place].id)
            peer.next = last.next
            if peer.id == id { peer.match = last }
            peer.isActive = false
            peer.storedAt = ticks
            peers[place] = peer
        }
        pendingChange = .zero
        uncommittedBytes = 0
        dropReads()
    }

    mutating func redrawTimeout() {
        let range = UInt32(max(1, rules.electionTicks))
        electionTimeout = rules.electionTicks + Int(generator.below(range))
    }

    /// Waits this many ticks before the next campaign; for recorded runs.
    package mutating func setElectionTimeout(ticks: Int) { electionTimeout = ticks }

    /// Whether this node may become leader at all.
    var isPromotable: Bool {
        membership.isVoter(id) && log.installing == nil && !isRepairing
    }
}
