import Base
import Journal
import LinuxSystem
import Raft
import RaftWire

/// Executes the outputs of the engines, and handles the journal's results.
extension RaftLoop {
    /// Executes outputs until there are none, or until the state machine halts: nothing may follow
    /// from its state then.
    mutating func execute() {
        proposeBatch()
        var isQuiet = false
        while !isQuiet {
            isQuiet = true
            while !isHalted, let output = raft.next() {
                isQuiet = false
                execute(output)
            }
            while let output = transfers.next() {
                isQuiet = false
                execute(output)
            }
        }
    }

    private mutating func execute(_ output: RaftOutput) {
        switch output {
        case .persist(let batch): persist(batch)
        case .send(let message): dispatch(message)
        case .apply(let entries): apply(entries)
        case .restore(let mark): restore(mark)
        case .role(let change):
            if change.role != .leader { transfers.handle(.stop(nil), at: Clock.now()) }
        case .snapshotWanted: takeSnapshot()
        case .read(let tag, let verdict): readAnswered(tag, verdict)
        case .proposal(let tag, .accepted(let position)): proposalStands(tag, at: position)
        case .proposal(let tag, .refused(let refusal)): proposalEnded(tag, .refused(refusal))
        case .outcome(let tag, let outcome): proposalEnded(tag, outcome)
        case .member(let id, let news): status.news[id] = news
        case .repaired: post(.repaired)
        case .fault(let fault):
            failure = failure ?? .fault(fault)
            isStopping = true
        }
    }

    private mutating func execute(_ output: SnapshotTransfers.Output) {
        let now = Clock.now()
        switch output {
        case .send(let message): send(.snapshot(message), to: message.to)
        case .read(let peer, let mark, let offset, let count):
            post(.read(to: peer, mark, offset: offset, count: count))
        case .create(let mark): post(.create(mark))
        case .write(let chunk): post(.write(chunk))
        case .verify(let mark): post(.verify(mark))
        case .discard(let mark):
            arrived[mark.id] = nil
            post(.discard(mark))
        case .deliver(let message):
            raft.handle(.received(message), at: now)
            if let id = raft.log.installing?.id { transfers.handle(.installing(id: id), at: now) }
        case .moves(let peer): raft.handle(.snapshotMoves(peer), at: now)
        case .ended(let peer, let isThere):
            raft.handle(.snapshotSent(peer, isThere: isThere), at: now)
        }
    }

    /// Sends a message to a peer.
    ///
    /// One with a snapshot goes to `transfers`, and Raft there gets it after the bytes.
    private mutating func dispatch(_ message: RaftMessage) {
        if case .snapshot(let mark) = message.body, mark.bytes > 0 {
            transfers.handle(.send(message), at: Clock.now())
        } else {
            send(.raft(message), to: message.to)
        }
    }

    // MARK: - The journal

    /// Passes work to the journal's thread, after a noted state.
    mutating func post(_ work: JournalWork) {
        if let state = noted {
            noted = nil
            queue.post(contentsOf: [.note(state), work])
        } else {
            queue.post(work)
        }
    }

    /// A commit index alone needs no sync: if nothing else is being written, everything before it
    /// is durable.
    ///
    /// So it wakes no thread, and is written with the next work.
    private mutating func persist(_ batch: PersistBatch) {
        if unwritten == 0, !batch.needsSync, batch.entries.isEmpty, batch.snapshot == nil {
            noted = batch.hardState ?? noted
            isDurable(batch, at: Clock.now())
            return
        }
        unwritten += 1
        post(.persist(batch))
    }

    private mutating func isDurable(_ batch: PersistBatch, at now: Moment) {
        for message in batch.after where message.to != settings.id { dispatch(message) }
        for message in batch.after where message.to == settings.id {
            raft.handle(.received(message), at: now)
        }
        raft.handle(.persisted(batch.token), at: now)
    }

    mutating func handle(_ news: JournalNews, at now: Moment) {
        switch news {
        case .persisted(let batches, let nanoseconds):
            status.counts.syncs += 1
            status.counts.syncNanoseconds += nanoseconds
            status.counts.batches += batches.count
            if batches.contains(where: \.needsSync) {
                status.syncTimes.note(milliseconds: nanoseconds / 1_000_000, at: now)
            }
            unwritten -= batches.count
            for batch in batches { isDurable(batch, at: now) }
        case .taken(let mark):
            isTakingSnapshot = false
            status.counts.snapshotsTaken += 1
            raft.handle(.snapshotTaken(mark), at: now)
            transfers.handle(.passed(mark.position.index), at: now)
            let index = mark.position.index.raw
            if index > settings.entriesKept {
                raft.handle(.compact(before: LogIndex(index - settings.entriesKept)), at: now)
            }
            post(.compact(through: raft.log.base.index))
        case .notTaken: isTakingSnapshot = false
        case .read(let peer, let chunk): transfers.handle(.read(to: peer, chunk), at: now)
        case .written(let id, let next): transfers.handle(.written(id: id, next: next), at: now)
        case .unwritable(let id): transfers.handle(.unwritable(id: id), at: now)
        case .verified(let id, let machine):
            arrived[id] = machine
            transfers.handle(.verified(id: id, isWhole: machine != nil), at: now)
        case .halted(let index, let halt):
            failure = .halted(at: index, halt)
            isStopping = true
        case .space(let space):
            status.space = space
            raft.isLowOnStorage = space >= .low
            raft.handle(.storageIsShort(space == .exhausted), at: now)
        case .failed(let error):
            failure = .journal(error)
            raft.handle(.storageFailed, at: now)
            isStopping = true
        }
    }

    // MARK: - The state machine

    private var isHalted: Bool {
        if case .halted = failure { true } else { false }
    }

    private mutating func apply(_ entries: [LogEntry]) {
        guard let last = entries.last else { return }
        for entry in entries {
            bytesSinceSnapshot += entry.bytes
            guard case .command(let command) = entry.content else { continue }
            do throws(MachineHalt) {
                keep(try machine.apply(command, at: entry.index.raw), of: entry.index)
                if machine.needsSnapshot { bytesSinceSnapshot = settings.snapshotBytes }
            } catch {
                failure = .halted(at: entry.index, error)
                isStopping = true
                return
            }
        }
        sinceSnapshot += entries.count
        raft.handle(.applied(through: last.index), at: Clock.now())
        watch?(machine, standing)
        machine.releaseChanges()
        answerReadings()
        if sinceSnapshot >= settings.snapshotEntries
            || bytesSinceSnapshot >= settings.snapshotBytes
        {
            takeSnapshot()
        }
    }

    private mutating func takeSnapshot() {
        let index = raft.log.applied
        guard !isTakingSnapshot, let term = raft.log.term(at: index), index > .zero else { return }
        isTakingSnapshot = true
        sinceSnapshot = 0
        bytesSinceSnapshot = 0
        let mark = SnapshotMark(
            position: LogPosition(term: term, index: index),
            membership: raft.membership
        )
        post(.take(mark, machine))
    }

    /// Replaces the state by that of a durable snapshot from another node.
    private mutating func restore(_ mark: SnapshotMark) {
        if mark.bytes == 0 {
            machine = type(of: machine).init()
        } else if let state = arrived.removeValue(forKey: mark.id) {
            machine = state
        } else {
            failure = .state("the snapshot at \(mark.position.index.raw) is not here")
            isStopping = true
            return
        }
        arrived.removeAll()
        status.counts.snapshotsReceived += 1
        sinceSnapshot = 0
        bytesSinceSnapshot = 0
        transfers.handle(.passed(mark.position.index), at: Clock.now())
        watch?(machine, standing)
        answerReadings()
    }

    /// The term in which this node leads, once it has applied all entries of earlier leaders.
    private var leaderTerm: Term? {
        guard raft.role == .leader, failure == nil else { return nil }
        return raft.log.term(at: raft.log.applied) == raft.term ? raft.term : nil
    }

    private var standing: RaftStanding {
        var standing = RaftStanding(leaderTerm: leaderTerm, leader: raft.leader)
        standing.isAlone = raft.membership.isSingleton && raft.membership.isVoter(raft.id)
        standing.hasReplayed =
            reportedStanding.hasReplayed || raft.log.applied >= raft.log.committed
        return standing
    }

    /// Reports a standing that changes without an entry.
    mutating func reportStanding() {
        let now = standing
        if now == reportedStanding { return }
        reportedStanding = now
        watch?(machine, now)
    }
}
