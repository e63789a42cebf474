import Journal
import LinuxSystem
import Raft

/// Work for the journal's thread, in order: from the node's thread, and from a snapshot's thread.
enum JournalWork: Sendable {
    case persist(PersistBatch)
    /// Write this without a sync; the next synced batch makes it durable.
    case note(HardState)
    /// Take a snapshot of this state; `mark` describes it.
    case take(SnapshotMark, any StateMachine)
    /// The result of a snapshot's thread; after a failure, the mark is the original one.
    case taken(SnapshotMark, Result<SnapshotWriter, JournalError>)
    case compact(through: LogIndex)
    case keep(snapshots: Int)
    /// The damaged log is complete again.
    case repaired
    case read(to: RaftID, SnapshotMark, offset: UInt64, count: Int)
    case create(SnapshotMark)
    case write(SnapshotChunk)
    case verify(SnapshotMark)
    case discard(SnapshotMark)
    case stop
}

/// Results of the journal's work.
enum JournalNews: Sendable {
    case persisted([PersistBatch], nanoseconds: UInt64)
    case taken(SnapshotMark)
    case notTaken
    case read(to: RaftID, SnapshotChunk?)
    case written(id: UInt64, next: UInt64)
    case unwritable(id: UInt64)
    /// The state in a snapshot; nil if the bytes do not match the snapshot's id.
    case verified(id: UInt64, (any StateMachine)?)
    /// The snapshot is that of a newer build.
    case halted(at: LogIndex, MachineHalt)
    /// Space became short, or sufficient again.
    case space(JournalSpace)
    /// The journal failed and writes nothing any more.
    case failed(JournalError)
}

/// Work that waits for the journal's thread.
///
/// It needs no limit: the engines limit what is uncommitted and in flight.
typealias JournalQueue = Inbox<JournalWork>
