import Base
import Journal
import JournalWire
import Raft
import RaftNode

/// Members with real journals: writes, crashes, and checks of what a start finds.
extension RaftCluster {
    func makeJournal(_ host: RaftHost, _ mark: SnapshotMark) {
        let identity = JournalIdentity(
            high: cluster.high,
            low: cluster.low,
            epoch: cluster.epoch,
            node: host.id.raw
        )
        let journal = HostJournal(identity, HostJournal.settings(&sectors))
        host.journal = journal
        do {
            try journal.open(seed: sectors.next())
            if mark.position.index > .zero { try journal.found(mark.membership) }
        } catch {
            check.fail(.journalsHold, "J1: node \(host.id.raw) cannot begin its journal: \(error)")
        }
    }

    // MARK: - Writing

    /// Returns false if the disk failed, which ends the process.
    func writeJournal(_ batches: [PersistBatch], _ host: RaftHost) -> Bool {
        guard let journal = host.journal else { return true }
        if active.contains(.crash), !isQuiet, sectors.below(250) == 0 {
            journal.fail(after: Int(sectors.below(3)), cutsPower: false)
        }
        do throws(JournalError) {
            try put(batches, host, journal)
            if now >= journal.witnessedAt + Self.second {
                journal.witnessedAt = now
                try journal.idle()
            }
            journal.failNoMore()
            return true
        } catch {
            story.notify(now, "the disk of node \(host.id.raw) fails: \(error)")
            crash(host, for: UInt64(50 + fortune.below(weather.pace)) * Self.millisecond)
            return false
        }
    }

    private func put(
        _ batches: [PersistBatch],
        _ host: RaftHost,
        _ journal: HostJournal
    ) throws(JournalError) {
        try journal.write(batches, isIncomplete: host.disk.isRepairing) { mark in
            host.coming?.mark == mark ? host.coming?.bytes : nil
        } done: { batch in
            wrote(batch, host)
        }
    }

    func journalSnapshot(_ mark: SnapshotMark, _ host: RaftHost) {
        expectJournal(host) { (journal) throws(JournalError) in
            try journal.snapshot(JournalMark(mark), host.machine.bytes, replacesLog: false)
        }
    }

    func compactJournal(_ host: RaftHost) {
        expectJournal(host) { (journal) throws(JournalError) in
            try journal.compact(through: host.raft.log.base.index)
        }
    }

    func journalRepaired(_ host: RaftHost) {
        expectJournal(host) { (journal) throws(JournalError) in try journal.repaired() }
    }

    /// Runs journal work that must not fail.
    private func expectJournal(
        _ host: RaftHost,
        _ work: (HostJournal) throws(JournalError) -> Void
    ) {
        guard let journal = host.journal else { return }
        do throws(JournalError) {
            try work(journal)
        } catch {
            check.fail(.journalsHold, "J1: the journal of node \(host.id.raw) refuses: \(error)")
        }
    }

    // MARK: - Crashes

    /// Ends the process in the middle of a journal operation, or cuts the power.
    func crashJournal(_ host: RaftHost) {
        guard let journal = host.journal else { return }
        if !host.writing.isEmpty {
            let calls = host.diskHungUntil > now ? sectors.below(2) : sectors.below(6)
            journal.fail(after: Int(calls), cutsPower: true)
            try? put(host.writing, host, journal)
        } else if sectors.below(3) == 0, let mark = currentMark(host) {
            check.snapshot(mark, host.machine, known: snapshots[mark.position.index.raw])
            snapshots[mark.position.index.raw] = host.machine
            journal.begunMark = mark
            journal.fail(after: Int(sectors.below(16)), cutsPower: true)
            try? journal.snapshot(JournalMark(mark), host.machine.bytes, replacesLog: false)
        }
        journal.end(isDark: sectors.below(3) > 0, &sectors)
    }

    /// The snapshot that could be taken now, if any.
    private func currentMark(_ host: RaftHost) -> SnapshotMark? {
        guard host.raft.log.applied == host.applied, host.isRunning,
            host.applied > host.disk.snapshot.position.index,
            let term = host.raft.log.term(at: host.applied),
            host.disk.term(at: host.applied) == term
        else { return nil }
        return SnapshotMark(
            position: LogPosition(term: term, index: host.applied),
            membership: host.raft.membership,
            id: host.machine.digest,
            bytes: UInt64(KeyValueMachine.byteCount)
        )
    }

    // MARK: - Starting

    /// Opens the journal, through further crashes, and compares what it finds with what must be
    /// there.
    func readJournal(_ host: RaftHost) {
        guard let journal = host.journal else { return }
        rotJournal(host, journal)
        do {
            journal.damages = []
            try open(journal)
            let boot = try journal.boot(start: UInt64(host.boots) + 1)
            if journal.damages.isEmpty {
                judge(host, journal, boot)
            } else {
                judgeRepaired(host, journal, boot)
            }
            try judgeState(of: boot.snapshot, host, journal)
            host.disk.hardState = boot.hardState
            host.disk.base = boot.base
            host.disk.entries = boot.entries
            host.disk.snapshot = boot.snapshot
            host.disk.isRepairing = boot.isRepairing
        } catch {
            check.fail(.journalsHold, "J1: node \(host.id.raw) cannot read its journal: \(error)")
        }
    }

    private func open(_ journal: HostJournal) throws(JournalError) {
        for _ in 0..<3 where sectors.below(4) == 0 {
            journal.fail(after: Int(sectors.below(40)), cutsPower: sectors.below(2) == 0)
            do throws(JournalError) {
                try journal.open(seed: sectors.next())
                return journal.failNoMore()
            } catch {
                guard error.isFatal else { throw error }
                journal.end(isDark: sectors.below(2) == 0, &sectors)
            }
        }
        try journal.open(seed: sectors.next())
    }

    private func rotJournal(_ host: RaftHost, _ journal: HostJournal) {
        guard active.contains(.rot), !isQuiet, fortune.below(3) == 0, isDispensable(host),
            let place = journal.rot(&sectors)
        else { return }
        figures.faults[.rot] += 1
        story.notify(now, "node \(host.id.raw) has rot in \(place)")
    }

    /// The journal finds what was durable, and beyond that only what was being written.
    private func judge(_ host: RaftHost, _ journal: HostJournal, _ boot: Raft.Boot) {
        let stages = journal.stages(since: host.disk)
        let found = stages.first {
            $0.disk.isFound(in: boot, or: journal.begunMark, orAny: journal.isSpoiled)
        }
        journal.begunMark = nil
        check.expect(
            .journalsHold,
            found != nil,
            "J1: node \(host.id.raw) finds \(boot.reported), and durable was \(host.disk.reported)"
        )
        check.expect(
            .journalsHold,
            boot.isRepairing == host.disk.isRepairing,
            "J3: node \(host.id.raw) forgets that its log has been damaged"
        )
        guard let found else { return }
        host.disk = found.disk
        check.wrote(found.state, found.entries, host)
    }

    /// A journal reports damage only after corruption.
    ///
    /// The entries left by a repair existed before, and the journal knows that some are missing.
    private func judgeRepaired(_ host: RaftHost, _ journal: HostJournal, _ boot: Raft.Boot) {
        check.expect(
            .journalsHold,
            journal.isSpoiled,
            "J2: node \(host.id.raw) calls damaged what a crash left: \(journal.damages)"
        )
        let last = journal.stages(since: host.disk).last?.disk ?? host.disk
        journal.begunMark = nil
        for entry in boot.entries where entry.index > host.disk.base.index {
            check.expect(
                .journalsHold,
                host.disk.holds(entry) || last.holds(entry),
                "J3: node \(host.id.raw) has another entry at \(entry.index.raw) after a repair"
            )
        }
        check.expect(
            .journalsHold,
            boot.isRepairing,
            "J3: node \(host.id.raw) does not know what it has lost"
        )
        host.fence = boot.hardState.term
        let known = Set(boot.entries.map(\.position))
        host.disk.damaged += host.disk.entries.map(\.position).filter { !known.contains($0) }
        story.notify(now, "node \(host.id.raw) repairs its journal, good to \(boot.last.index.raw)")
    }

    /// A snapshot on the disk equals the one that was taken.
    private func judgeState(
        of mark: SnapshotMark,
        _ host: RaftHost,
        _ journal: HostJournal
    ) throws {
        guard mark.position.index > check.origin else { return }
        let bytes = try journal.state(of: mark)
        check.expect(
            .journalsHold,
            KeyValueMachine(bytes) == snapshots[mark.position.index.raw]
                && mark.bytes == UInt64(bytes.count),
            "J4: node \(host.id.raw) finds another state at \(mark.position.index.raw)"
        )
    }
}

extension Raft.Boot {
    var reported: String {
        "log \(base.index.raw)<...\(last.index.raw):\(last.term.raw) after \(snapshot.position.index.raw), "
            + "vote \(hardState.vote?.raw ?? 0) in \(hardState.term.raw)"
    }

    /// The position of the last entry that was found.
    var last: LogPosition { entries.last?.position ?? base }
}

extension RaftHost.Disk {
    var reported: String {
        "log \(base.index.raw)<...\(last.index.raw):\(last.term.raw) after \(snapshot.position.index.raw), "
            + "vote \(hardState.vote?.raw ?? 0) in \(hardState.term.raw)"
    }

    func holds(_ entry: LogEntry) -> Bool {
        let place = entry.index.distance(from: base.index) - 1
        return place >= 0 && place < entries.count && entries[place] == entry
    }

    /// Whether a start found this state of the disk.
    ///
    /// `begun` is a snapshot that may or may not be there. `orAny` accepts any snapshot, because
    /// the newest may be corrupted.
    func isFound(in boot: Raft.Boot, or begun: SnapshotMark?, orAny: Bool) -> Bool {
        guard boot.hardState.term == hardState.term, boot.hardState.vote == hardState.vote,
            boot.last == last, boot.base.index <= base.index
        else { return false }
        let mark = boot.snapshot.position
        guard orAny || mark == snapshot.position || mark == begun?.position else { return false }
        let skipped = base.index.distance(from: boot.base.index)
        return boot.entries.count - skipped == entries.count
            && boot.entries.dropFirst(skipped).elementsEqual(entries)
    }
}
