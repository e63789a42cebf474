import Base
import Raft

/// One simulated manager: its engine while it runs, its disk, and its state machine.
final class RaftHost {
    /// The durable contents of the disk.
    struct Disk {
        var hardState = HardState()
        var base: LogPosition
        var entries: [LogEntry] = []
        var snapshot: SnapshotMark
        /// Whether entries were damaged and are not all restored yet.
        var isRepairing = false
        /// Damaged entries, until all are restored.
        ///
        /// The node had acknowledged them while they were intact.
        var damaged: [LogPosition] = []

        var last: LogPosition { entries.last?.position ?? base }

        func term(at index: LogIndex) -> Term? {
            if index == base.index { return base.term }
            let place = index.distance(from: base.index) - 1
            return place >= 0 && place < entries.count ? entries[place].term : nil
        }

        /// Whether this entry is on the disk, or was before compaction or damage.
        func has(_ index: LogIndex, of term: Term) -> Bool {
            base.index >= index || self.term(at: index) == term
                || damaged.contains(LogPosition(term: term, index: index))
        }

        mutating func write(_ batch: PersistBatch) {
            write(batch.hardState, batch.snapshot, batch.entries)
        }

        mutating func write(_ state: HardState?, _ mark: SnapshotMark?, _ new: [LogEntry]) {
            if let state { hardState = state }
            if let mark {
                snapshot = mark
                base = mark.position
                entries.removeAll()
            }
            guard let first = new.first else { return }
            let kept = first.index.distance(from: base.index) - 1
            if kept < entries.count { entries.removeLast(entries.count - kept) }
            entries += new
        }

        /// Drops the entries before `index`, which the snapshot covers.
        mutating func compact(before index: LogIndex) {
            let count = index.distance(from: base.index) - 1
            guard count > 0, count <= entries.count else { return }
            base = entries[count - 1].position
            entries.removeFirst(count)
        }
    }

    /// A confirmed read that waits until its index is applied.
    struct Read {
        let tag: UInt64
        let index: LogIndex
    }

    let id: RaftID
    var raft: Raft
    var transfers: SnapshotTransfers
    /// When the transfers wake next, in simulation time.
    var transfersWakeAt = UInt64.max
    /// The part of an incoming snapshot that is on the disk.
    var coming: (mark: SnapshotMark, bytes: [UInt8])?
    /// The state in that snapshot, once it is complete.
    var arrived: KeyValueMachine?
    var isRunning = true
    var disk: Disk
    /// The real journal, which must find the contents of `disk` at a start; nil in runs without
    /// journals.
    var journal: HostJournal?
    /// The last term in which the node must not vote: after a repair it does not know its earlier
    /// votes.
    var fence = Term.zero
    var machine = KeyValueMachine()
    /// The last index that the state machine has applied, and the last that it was given.
    var applied: LogIndex
    var handed: LogIndex
    var boots: UInt32 = 0
    /// Rises with each start, so that events of an earlier one are ignored.
    var incarnation: UInt32 = 0
    /// Whether a leader had it in its membership.
    var wasMember = false
    /// Whether it was removed from the cluster.
    var isRemoved = false

    /// Batches that are being written.
    var writing: [PersistBatch] = []
    /// Batches that are queued for the disk.
    var writes: [PersistBatch] = []
    /// Entries that are queued for the state machine, and when the last of them will be applied.
    var applies: [[LogEntry]] = []
    var appliesUntil: UInt64 = 0
    var diskSlowUntil: UInt64 = 0
    var diskHungUntil: UInt64 = 0
    var applySlowUntil: UInt64 = 0
    var pausedUntil: UInt64 = 0
    /// Kinds of messages that are lost on the way to the node and from it, as bits, and until
    /// when.
    var lostTo: UInt32 = 0
    var lostFrom: UInt32 = 0
    var lostUntil: UInt64 = 0
    /// How much faster than simulation time its clock runs, in millionths.
    var skew: Int64 = 0
    /// When its engine wakes next, in simulation time.
    var wakeAt = UInt64.max
    var reads: [Read] = []
    /// Entries applied since its last snapshot.
    var sinceSnapshot = 0

    var known = Known()

    /// What the checks remember of a node since its start.
    struct Known {
        var commit = LogIndex.zero
        var applied = LogIndex.zero
        var durable = LogIndex.zero
        var last = LogIndex.zero
        var term = Term.zero
        var role = RaftRole.follower
        var looks: UInt8 = 0
        /// When it last heard from a leader, in which term, and when it was told that a leader is
        /// gone.
        var received: (at: UInt64, term: Term)?
        var goneAt: UInt64?
        /// Proposals that it accepted and reads that it took as leader, while they have no
        /// outcome.
        var promised: [UInt64: [LogPosition]] = [:]
        var asked: Set<UInt64> = []
    }

    init(
        id: RaftID,
        mark: SnapshotMark,
        raft: consuming Raft,
        transfers: consuming SnapshotTransfers
    ) {
        self.id = id
        self.raft = raft
        self.transfers = transfers
        disk = Disk(base: mark.position, snapshot: mark)
        applied = mark.position.index
        handed = applied
    }

    /// The node's clock at a simulation time.
    func local(_ time: UInt64) -> Moment {
        Moment(nanoseconds: UInt64(Int64(time) + Int64(time) / 1_000_000 * skew))
    }

    /// The simulation time at which its clock shows `moment`, or a little later.
    func world(_ moment: Moment) -> UInt64 {
        let local = Int64(min(moment.nanoseconds, UInt64(Int64.max) / 4))
        return UInt64(max(0, local / (1_000_000 + skew) * 1_000_000 + local % (1_000_000 + skew)))
    }
}
