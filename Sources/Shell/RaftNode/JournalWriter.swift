import Base
import Journal
import JournalWire
import LinuxSystem
import Raft

/// The journal's thread: writes all waiting batches as one, and handles snapshots in between.
struct JournalWriter: ~Copyable {
    /// A snapshot that is being received from another node.
    private struct Coming: Sendable {
        let mark: SnapshotMark
        var writer: SnapshotWriter?
        var digest = StateDigest()
        var reader: any StateMachineReader
        var isReadable = true
    }

    /// A snapshot that is being sent to another node, read from its beginning on.
    private struct Going: Sendable {
        let mark: SnapshotMark
        var reader: SnapshotReader
        /// The offset at which `rest` begins.
        var offset: UInt64 = 0
        var rest: [UInt8] = []
        var readAt = Moment.zero
    }

    /// The time after which a snapshot is closed if its receiver asks for no more.
    private static let sendingMilliseconds: UInt64 = 60_000

    private var journal: Journal<DirectoryDisk>
    private let poller: Poller
    private let queue: JournalQueue
    private let inbox: RaftInbox
    /// The type of the states in snapshots.
    private let machine: any StateMachine.Type
    /// The snapshot that is being taken.
    private var taking: SnapshotJob?
    /// The index up to which segments may be removed, one per turn.
    private var compacting: UInt64?
    private var coming: Coming?
    private var going: [RaftID: Going] = [:]
    private var isIncomplete: Bool
    private var witnessedAt = Moment.zero
    private var space = JournalSpace.enough
    private var isBusyPreparing = true

    init(
        _ journal: consuming Journal<DirectoryDisk>,
        _ queue: JournalQueue,
        _ inbox: RaftInbox,
        _ machine: any StateMachine.Type,
        _ poller: consuming Poller
    ) {
        self.poller = poller
        isIncomplete = journal.summary.hardState.isIncomplete
        self.journal = journal
        self.queue = queue
        self.inbox = inbox
        self.machine = machine
    }

    /// Runs until a `stop`, or until the disk fails.
    consuming func run() {
        var events: [Poller.Event] = []
        var work: [JournalWork] = []
        while true {
            do throws(JournalError) {
                queue.take(into: &work)
                if work.isEmpty, try !idle() {
                    // Waiting fails only if the kernel has no memory; then the next turn tries
                    // again.
                    try? poller.wait(milliseconds: 1000, into: &events)
                    if !events.isEmpty { queue.signal.clear() }
                    continue
                }
                if try !perform(work) { break }
                // A state that waits here would keep its memory.
                work.removeAll(keepingCapacity: true)
                try compactOn()
                // A journal that is never idle prepares its spare segments here.
                if journal.isShortOfSpares { _ = try journal.prepare() }
                reportSpace()
            } catch {
                cancelSnapshots()
                send(.failed(error))
                return
            }
        }
        cancelSnapshots()
        do throws(JournalError) {
            try journal.close()
        } catch {
            inbox.post(.journal(.failed(error)))
        }
    }

    private mutating func cancelSnapshots() {
        taking?.cancel()
        for peer in going.keys { stopSending(to: peer) }
    }

    private func send(_ news: JournalNews) { inbox.post(.journal(news)) }

    /// Does background work while nothing waits; true if there is more of it.
    private mutating func idle() throws(JournalError) -> Bool {
        if compacting != nil {
            try compactOn()
            return true
        }
        let now = Clock.now()
        if now >= witnessedAt.advanced(milliseconds: 1000) {
            isBusyPreparing = true
            try journal.witness()
            // A change waits behind this sync, so it gets at most a tenth of a slow disk's time.
            witnessedAt = now.advanced(milliseconds: 10 * Clock.now().milliseconds(since: now))
            for (peer, reading) in going
            where now.milliseconds(since: reading.readAt) > Self.sendingMilliseconds {
                stopSending(to: peer)
            }
        }
        if isBusyPreparing { isBusyPreparing = try journal.prepare() }
        reportSpace()
        return isBusyPreparing
    }

    private mutating func reportSpace() {
        if journal.space == space { return }
        space = journal.space
        send(.space(space))
    }

    /// Executes all waiting work in order; false after a `stop`.
    private mutating func perform(_ work: [JournalWork]) throws(JournalError) -> Bool {
        var batches: [PersistBatch] = []
        for item in work {
            if case .persist(let batch) = item {
                // An installed snapshot replaces everything written before it.
                if batch.snapshot != nil { try write(&batches) }
                batches.append(batch)
                if batch.snapshot != nil { try write(&batches) }
                continue
            }
            try write(&batches)
            if case .stop = item { return false }
            try perform(item)
        }
        try write(&batches)
        return true
    }

    private mutating func perform(_ item: JournalWork) throws(JournalError) {
        switch item {
        case .persist, .stop: break
        case .note(let state):
            let hardState = JournalHardState(state, isIncomplete: isIncomplete)
            try journal.append(JournalBatch(hardState: hardState), mustSync: false)
        case .take(let mark, let machine):
            if taking == nil { try take(SnapshotJob(mark, machine)) } else { send(.notTaken) }
        case .taken(let mark, let result): try taken(mark, result)
        case .compact(let index): compacting = index.raw
        case .keep(let snapshots): journal.keep(snapshots: snapshots)
        case .repaired:
            isIncomplete = false
            var state = journal.summary.hardState
            state.isIncomplete = false
            try journal.append(JournalBatch(hardState: state))
        case .read(let peer, let mark, let offset, let count):
            send(.read(to: peer, chunk(for: peer, mark, offset: offset, count: count)))
        case .create(let mark): try create(mark)
        case .write(let chunk): try write(chunk)
        case .verify(let mark): verify(mark)
        case .discard(let mark):
            if coming?.mark.id == mark.id { try abandonComing() }
        }
    }

    // MARK: - The log

    /// Writes several batches as one, with a single sync.
    private mutating func write(_ batches: inout [PersistBatch]) throws(JournalError) {
        if batches.isEmpty { return }
        let write = JournalWrite(batches, isIncomplete: isIncomplete)
        if let mark = write.snapshot { try install(mark) }
        let begin = Clock.now()
        try journal.append(write.batch, mustSync: write.mustSync)
        send(.persisted(batches, nanoseconds: Clock.now().nanoseconds - begin.nanoseconds))
        batches = []
    }

    /// Makes the received bytes durable before the log refers to them.
    private mutating func install(_ mark: SnapshotMark) throws(JournalError) {
        if mark.bytes == 0 {
            // No bytes were received, but the log still refers to a file.
            let writer = try journal.beginSnapshot(JournalMark(mark))
            try journal.finish(writer, replacesLog: true)
        } else if coming?.mark == mark, let writer = coming?.writer {
            coming = nil
            try journal.finish(writer, replacesLog: true)
        }
    }

    // MARK: - Taking a snapshot

    private mutating func take(_ job: SnapshotJob) throws(JournalError) {
        do throws(SystemError) {
            try job.start(in: try journal.snapshotFolder(), queue)
            taking = job
        } catch {
            // No thread or descriptor is available at the moment; a later snapshot may get one.
            send(.notTaken)
        }
    }

    private mutating func taken(
        _ mark: SnapshotMark,
        _ result: Result<SnapshotWriter, JournalError>
    ) throws(JournalError) {
        guard let job = taking else { return }
        taking = nil
        switch result {
        case .success(let writer):
            try journal.finish(writer)
            send(.taken(mark))
        case .failure(.full):
            // The reserve exists for this: once there is a snapshot, segments can be removed.
            if try journal.makeRoomForSnapshot() {
                try take(SnapshotJob(job.mark, job.machine))
            } else {
                send(.notTaken)
            }
        case .failure(let error): throw error
        }
    }

    /// Removes a single segment, so that no write waits for more than that.
    private mutating func compactOn() throws(JournalError) {
        guard let index = compacting else { return }
        if try !journal.compact(through: index, segmentsMax: 1) { compacting = nil }
    }

    // MARK: - Snapshots of other nodes

    private mutating func create(_ mark: SnapshotMark) throws(JournalError) {
        try abandonComing()
        do throws(JournalError) {
            let writer = try journal.beginSnapshot(JournalMark(mark))
            coming = Coming(mark: mark, writer: writer, reader: machine.reader())
        } catch {
            if error.isFatal { throw error }
            send(.unwritable(id: mark.id))
        }
    }

    private mutating func write(_ chunk: SnapshotChunk) throws(JournalError) {
        guard var coming, coming.mark.id == chunk.id, var writer = coming.writer else {
            send(.unwritable(id: chunk.id))
            return
        }
        self.coming = nil
        do throws(JournalError) {
            try journal.add(chunk.bytes, to: &writer)
        } catch {
            if error.isFatal { throw error }
            send(.unwritable(id: chunk.id))
            return
        }
        coming.writer = writer
        coming.digest.add(chunk.bytes)
        if coming.isReadable { coming.isReadable = coming.reader.read(chunk.bytes) }
        self.coming = coming
        send(.written(id: chunk.id, next: coming.digest.bytes))
    }

    private mutating func verify(_ mark: SnapshotMark) {
        guard let coming, coming.mark.id == mark.id, coming.digest.bytes == mark.bytes,
            coming.digest.finish() == mark.id, coming.isReadable || coming.reader.halt != nil
        else {
            send(.verified(id: mark.id, nil))
            return
        }
        if !coming.isReadable, let halt = coming.reader.halt {
            send(.halted(at: mark.position.index, halt))
            return
        }
        send(.verified(id: mark.id, coming.reader.finish()))
    }

    private mutating func abandonComing() throws(JournalError) {
        guard let writer = coming?.writer else { return }
        coming = nil
        try journal.abandon(writer)
    }

    /// A chunk of a local snapshot; nil if the snapshot is missing or was removed.
    private mutating func chunk(
        for peer: RaftID,
        _ mark: SnapshotMark,
        offset: UInt64,
        count: Int
    ) -> SnapshotChunk? {
        do throws(JournalError) {
            var reading: Going
            if let known = going[peer], known.mark == mark, known.offset <= offset {
                reading = known
                going[peer] = nil
            } else {
                stopSending(to: peer)
                reading = Going(mark: mark, reader: try journal.openSnapshot(JournalMark(mark)))
            }
            var bytes: [UInt8] = []
            while bytes.count < count {
                if reading.rest.isEmpty {
                    guard let piece = try journal.next(&reading.reader) else { return nil }
                    reading.rest = piece
                }
                let skipped = Int(
                    min(UInt64(reading.rest.count), offset - min(offset, reading.offset))
                )
                let taken = min(reading.rest.count - skipped, count - bytes.count)
                bytes += reading.rest[skipped..<skipped + taken]
                reading.offset += UInt64(skipped + taken)
                reading.rest.removeFirst(skipped + taken)
            }
            reading.readAt = Clock.now()
            going[peer] = reading
            if reading.offset >= mark.bytes { stopSending(to: peer) }
            return SnapshotChunk(id: mark.id, offset: offset, bytes: bytes)
        } catch {
            return nil
        }
    }

    /// Closes the snapshot that a member gets; an open file keeps its disk space after its removal.
    private mutating func stopSending(to peer: RaftID) {
        if let reading = going.removeValue(forKey: peer) { journal.close(reading.reader) }
    }
}

extension StateMachine {
    /// Begins to read a state of this type.
    fileprivate static func reader() -> any StateMachineReader { Reader() }
}
