import DequeModule

/// The leader's view of one member's log, and its flow control.
///
/// `match` < `next` always, and `match` only rises.
package struct PeerProgress: Sendable {
    /// How entries are sent to it.
    package enum Flow: Hashable, Sendable {
        /// The end of its matching log is uncertain: one message, then wait.
        case probe
        /// Messages follow each other without waiting, up to the window.
        case replicate
        /// It needs compacted entries: nothing is sent until it has the snapshot of that index.
        case snapshot(LogIndex)
    }

    package let id: RaftID
    /// Changes when the member restarts, or is removed and added again; replies of another session
    /// are ignored.
    package internal(set) var session: UInt32
    /// The last entry that it is known to have durably.
    package internal(set) var match = LogIndex.zero
    /// The next entry to send.
    package internal(set) var next: LogIndex
    package internal(set) var flow = Flow.probe
    package internal(set) var isLearner: Bool
    /// Whether it was heard since the last quorum check.
    package internal(set) var isActive = true
    /// Whether it was heard between the last two quorum checks.
    var wasActive = true
    /// Whether it reported that its disk is stalled or short of space.
    package internal(set) var isStalled = false
    /// The latest read round that it confirmed.
    package internal(set) var confirmedReads: UInt64 = 0
    package internal(set) var window: InflightWindow

    /// The `start` of the process in this session; nil before its first answer.
    var start: UInt64?
    /// Whether it restarted and has not yet proved that it still has all entries up to `match`.
    package internal(set) var isUnproven = false
    /// Set after it lost acknowledged entries: it does not count for a quorum until it has all
    /// entries up to this index.
    package internal(set) var countsFrom: LogIndex?
    /// Whether this process reported that it repairs its log.
    var wasRepaired = false
    /// Whether it still repairs its log.
    package internal(set) var isRepairing = false
    /// The current round of catching up before its promotion.
    var round: PromotionRound?
    /// The tick at which it was last heard.
    var receivedAt: UInt64 = 0
    /// The tick at which it last stored an entry, or had all committed ones.
    var storedAt: UInt64 = 0
    /// The tick at which a snapshot for it last made progress.
    var movedAt: UInt64 = 0
    var isWaiting = false
    /// The highest commit index that it was sent.
    var sentCommit = LogIndex.zero

    init(
        id: RaftID,
        session: UInt32,
        next: LogIndex,
        isLearner: Bool,
        window: InflightWindow
    ) {
        self.id = id
        self.session = session
        self.next = next
        self.isLearner = isLearner
        self.window = window
    }

    /// The index that counts for a majority.
    package var counted: LogIndex { countsFrom == nil ? match : .zero }

    /// Whether nothing may be sent to it now.
    package var isPaused: Bool {
        if case .snapshot = flow { return true }
        return isWaiting
    }

    /// Whether a higher commit index would cover entries that it was sent.
    func wantsCommit(_ commit: LogIndex) -> Bool {
        commit > sentCommit && sentCommit < next.previous
    }

    private mutating func become(_ flow: Flow, next: LogIndex) {
        self.flow = flow
        self.next = next
        isWaiting = false
        window.clear()
    }

    mutating func becomeProbe() {
        var start = match.next
        if case .snapshot(let index) = flow { start = max(start, index.next) }
        become(.probe, next: start)
        sentCommit = min(sentCommit, next.previous)
    }

    mutating func becomeReplicate() { become(.replicate, next: match.next) }

    mutating func becomeSnapshot(_ index: LogIndex) {
        become(.snapshot(index), next: index.next)
        sentCommit = index
    }

    /// The snapshot did not arrive: the leader probes the log again, but only after it heard the
    /// member.
    mutating func loseSnapshot() {
        become(.probe, next: match.next)
        sentCommit = min(sentCommit, next.previous)
        isWaiting = true
    }

    /// Records a sent message with `count` entries of `bytes` in total.
    mutating func didSend(count: Int, bytes: Int) {
        switch flow {
        case .replicate:
            if count > 0 {
                next = next.advanced(by: count)
                window.add(next.previous, bytes: bytes)
            }
            // A message beyond the window is a probe: a single one, to find out whether the others
            // were lost.
            isWaiting = window.isFull
        case .probe: if count > 0 { isWaiting = true }
        case .snapshot: break
        }
    }

    /// Records that its log matches up to `index`; false if that was known.
    mutating func hasUp(to index: LogIndex) -> Bool {
        if index <= match { return false }
        match = index
        if let bound = countsFrom, match >= bound {
            countsFrom = nil
            isRepairing = false
        }
        next = max(next, index.next)
        isWaiting = false
        return true
    }

    /// Begins a new session, because the member's process restarted.
    mutating func startAgain(session: UInt32) {
        self.session = session
        start = nil
        wasRepaired = false
        isRepairing = false
        isUnproven = match > .zero
        become(.probe, next: match.next)
        sentCommit = min(sentCommit, match)
    }

    /// Records that it lost acknowledged entries and has at most those up to `hint`.
    mutating func loseData(hint: LogIndex, last: LogIndex) {
        isUnproven = false
        countsFrom = last
        match = .zero
        become(.probe, next: min(hint, last).next)
        sentCommit = .zero
    }

    /// Handles the rejection of entries after `rejected`; false if the rejection is outdated.
    mutating func refused(_ rejected: LogIndex, hint: LogIndex) -> Bool {
        if case .replicate = flow {
            if rejected <= match { return false }
            next = match.next
        } else {
            if next.previous != rejected { return false }
            next = max(min(rejected, hint.next), match.next)
            isWaiting = false
        }
        sentCommit = min(sentCommit, next.previous)
        return true
    }
}

/// The time that a learner needs for the entries committed when the round began; source: Raft
/// thesis §4.2.1.
struct PromotionRound: Sendable {
    var target: LogIndex
    /// The tick at which it began.
    var since: UInt64
    var number: Int
}

/// Messages with entries that a member has not yet acknowledged; bounded in number and bytes.
package struct InflightWindow: Sendable {
    private struct Message: Sendable {
        let last: LogIndex
        let bytes: Int
    }

    private let countMax: Int
    private let bytesMax: Int
    private var messages: Deque<Message> = []
    /// Their total bytes.
    package private(set) var bytes = 0

    /// A `bytesMax` of 0 means no limit.
    package init(countMax: Int, bytesMax: Int) {
        self.countMax = countMax
        self.bytesMax = bytesMax
    }

    package var count: Int { messages.count }

    package var isFull: Bool {
        messages.count >= countMax || (bytesMax > 0 && bytes >= bytesMax)
    }

    /// `last` has to rise from message to message.
    mutating func add(_ last: LogIndex, bytes size: Int) {
        messages.append(Message(last: last, bytes: size))
        bytes += size
    }

    /// Removes the messages with entries up to `index`, which were acknowledged.
    mutating func free(through index: LogIndex) {
        while let first = messages.first, first.last <= index {
            bytes -= first.bytes
            messages.removeFirst()
        }
    }

    mutating func clear() {
        messages.removeAll(keepingCapacity: true)
        bytes = 0
    }

    /// Whether the sum and the order are correct; for checkers.
    package var isConsistent: Bool {
        var sum = 0
        var last = LogIndex.zero
        for message in messages {
            if message.last <= last { return false }
            last = message.last
            sum += message.bytes
        }
        return sum == bytes
    }
}
