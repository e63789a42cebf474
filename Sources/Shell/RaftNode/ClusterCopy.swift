import Base
package import Journal
package import JournalWire
import LinuxSystem
import Raft
import RaftWire

/// Creates a new cluster from one manager's directory or from a backup.
///
/// All existing entries are kept and count as committed: no acknowledged entry in this log is
/// lost, and entries that were never acknowledged may take effect. The old managers are left out:
/// this manager becomes the only member, and entries that would change the membership are emptied.
/// The copy has another cluster id or another epoch, by which managers refuse old members.
package struct ClusterCopy: ~Copyable {
    /// The starting point of a copy, for the operator's decision.
    package struct Plan: Hashable, Sendable {
        /// The identity of the copied manager, and that of the copy.
        package var old: JournalIdentity
        package var new: JournalIdentity
        package var state = JournalHardState()
        /// The last index of the snapshot; 0 without one.
        package var snapshotIndex: UInt64
        package var lastIndex: UInt64
        package var lastTerm: UInt64
        /// Whether the log ends in an incomplete write, which was never acknowledged.
        package var isTorn = false

        /// A plan for a log that has no entries after its snapshot.
        package init(
            old: JournalIdentity,
            new: JournalIdentity,
            snapshotIndex: UInt64,
            lastTerm: UInt64
        ) {
            self.old = old
            self.new = new
            self.snapshotIndex = snapshotIndex
            self.lastTerm = lastTerm
            lastIndex = snapshotIndex
        }
    }

    /// Added to the term, so that it exceeds all terms in which old members may have voted.
    package static let termsSkipped: UInt64 = 1000
    private static let batchBytes = 1 << 20

    private var journal: Journal<DirectoryDisk>
    private let identity: JournalIdentity
    private var state = JournalHardState()
    private var writer: SnapshotWriter?
    private var hasBegun = false
    private var entries: [JournalEntry] = []
    private var bytes = 0

    /// Begins a copy in a folder that does not exist yet, or is empty.
    package init(
        into path: String,
        as identity: JournalIdentity,
        _ settings: JournalSettings = JournalSettings()
    ) throws(RaftNodeError) {
        self.init(try Self.newJournal(at: path, identity, settings), identity)
    }

    private init(_ journal: consuming Journal<DirectoryDisk>, _ identity: JournalIdentity) {
        self.journal = journal
        self.identity = identity
    }

    private static func newJournal(
        at path: String,
        _ identity: JournalIdentity,
        _ settings: JournalSettings
    ) throws(RaftNodeError) -> Journal<DirectoryDisk> {
        let disk: DirectoryDisk
        do throws(SystemError) {
            disk = try DirectoryDisk(path: path)
        } catch { throw .system(error) }
        do throws(JournalError) {
            let opened = try Journal.open(
                disk,
                identity: identity,
                settings: settings,
                seed: KernelRandom.uint64()
            )
            guard opened.report.condition == .new else { throw .file("node.id", .foreign) }
            return opened
        } catch { throw .journal(error) }
    }

    /// An epoch that no old member has, and no other copy either, except for a chance of 1 in
    /// 65,536.
    package static func epoch(after old: UInt32) -> UInt32 {
        ((old >> 16) &+ 1) << 16 | UInt32(truncatingIfNeeded: KernelRandom.uint64() & 0xffff)
    }

    package mutating func take(_ record: BackupFile.Record) throws(RaftNodeError) {
        do throws(JournalError) {
            switch record {
            case .origin, .keys, .member: break
            case .state(let state): self.state = state
            case .mark(let mark): try begin(mark)
            case .piece(let piece):
                guard var writer else { throw .absent(0) }
                try journal.add(piece, to: &writer)
                self.writer = writer
            case .entry(let entry): try take(entry)
            case .end: break
            }
        } catch { throw .journal(error) }
    }

    private var membership: RaftMembership { RaftMembership(voters: [RaftID(identity.node)]) }

    private mutating func begin(_ old: JournalMark) throws(JournalError) {
        var mark = old
        mark.membership = membership.wireBytes
        writer = try journal.beginSnapshot(mark)
    }

    private mutating func beginLog() throws(JournalError) {
        if hasBegun { return }
        hasBegun = true
        if let writer {
            try journal.finish(writer, replacesLog: true)
            self.writer = nil
        } else {
            // The old manager had joined, but had received nothing yet.
            try journal.found(membership)
        }
    }

    private mutating func take(_ old: JournalEntry) throws(JournalError) {
        try beginLog()
        var entry = old
        if entry.kind == LogEntry.Content.membership(MembershipChange([])).wireKind {
            entry.kind = LogEntry.Content.empty.wireKind
            entry.payload = []
        }
        entries.append(entry)
        bytes += entry.payload.count + 64
        if bytes >= Self.batchBytes { try flush() }
    }

    private mutating func flush() throws(JournalError) {
        if entries.isEmpty { return }
        try journal.append(JournalBatch(entries: entries))
        entries = []
        bytes = 0
    }

    /// Completes the journal, so that a manager may start from it.
    package consuming func finish() throws(RaftNodeError) {
        do throws(JournalError) {
            try beginLog()
            try flush()
            let last = journal.summary.lastIndex
            let term = max(state.term, state.fence, journal.summary.lastTerm) + Self.termsSkipped
            try journal.append(JournalBatch(hardState: JournalHardState(term: term, commit: last)))
            try journal.close()
        } catch { throw .journal(error) }
    }
}

extension ClusterCopy {
    /// Describes a journal and its planned copy; refuses a damaged journal.
    package static func look(
        at journal: borrowing Journal<DirectoryDisk>,
        as new: JournalIdentity
    ) throws(RaftNodeError) -> Plan {
        if case .damaged(let damages) = journal.report.condition, let first = damages.first {
            throw .journal(.damaged(first))
        }
        let summary = journal.summary
        var isTorn = false
        if case .torn = journal.report.condition { isTorn = true }
        var plan = Plan(
            old: journal.identity,
            new: new,
            snapshotIndex: journal.report.mark?.index ?? 0,
            lastTerm: summary.lastTerm
        )
        plan.state = summary.hardState
        plan.lastIndex = summary.lastIndex
        plan.isTorn = isTorn
        return plan
    }

    /// Passes all records of a journal to `each`, as a backup stores them.
    package static func records(
        of journal: borrowing Journal<DirectoryDisk>,
        each: (BackupFile.Record) throws -> Void
    ) throws {
        let summary = journal.summary
        let mark = journal.report.mark.flatMap { $0.isEmpty ? nil : $0 }
        try each(
            .origin(
                journal.identity,
                previousIndex: mark?.index ?? 0,
                previousTerm: mark?.term ?? 0
            )
        )
        try each(.state(summary.hardState))
        if let mark {
            try each(.mark(mark))
            var reader = try journal.openSnapshot(mark)
            while let piece = try journal.next(&reader) { try each(.piece(piece)) }
        }
        var next = max(summary.firstIndex, (mark?.index ?? 0) + 1)
        while next <= summary.lastIndex {
            let read = try journal.read(from: next, bytesMax: 4 << 20)
            for entry in read { try each(.entry(entry)) }
            next += UInt64(read.count)
        }
    }
}
