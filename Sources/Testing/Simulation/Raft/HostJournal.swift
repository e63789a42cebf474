import Base
import Journal
import JournalWire
import LinuxSystem
import Raft
import RaftNode

/// A simulated manager's real journal, on a disk in memory.
///
/// The checks use `RaftHost.Disk`, which holds what must be durable. This class has the actual
/// contents: the journal's writes, what a crash leaves of them, and what the next start reads.
final class HostJournal {
    let store: DiskStore
    let identity: JournalIdentity
    let settings: JournalSettings
    private var journal: Journal<MemoryDisk>?
    /// Writes that the end of the process interrupted, in order.
    ///
    /// The next start may find some of them.
    private var begun: [[PersistBatch]] = []
    /// Where the last complete batch starts, while only the batch itself shows that it was
    /// durable.
    private var lastBatch: (path: String, offset: Int)?
    var witnessedAt: UInt64 = 0
    /// Whether a file was corrupted.
    ///
    /// The effect may show much later.
    private(set) var isSpoiled = false
    /// Damage that was found and repaired since the last start.
    var damages: [String] = []
    /// A snapshot that was being written when the process ended.
    var begunMark: SnapshotMark?

    init(_ identity: JournalIdentity, _ settings: JournalSettings) {
        store = DiskStore()
        store.isLogging = false
        self.identity = identity
        self.settings = settings
    }

    static func settings(_ chance: inout SeededGenerator) -> JournalSettings {
        var settings = JournalSettings()
        settings.segmentBytes = 4096 << Int(chance.below(4))
        settings.spares = Int(chance.below(3))
        settings.reserveBytes = 0
        settings.lowBytes = 0
        settings.prepareBytes = 16_384
        settings.isSealed = false
        return settings
    }

    /// Opens the journal, and repairs it if it is damaged.
    func open(seed: UInt64) throws(JournalError) {
        var opened = try Journal.open(
            MemoryDisk(store: store),
            identity: identity,
            settings: settings,
            seed: seed
        )
        let report = opened.report
        if report.isDamaged {
            damages.append("\(report.condition)")
            try opened.repair()
        }
        lastBatch = nil
        journal = consume opened
    }

    /// The state from which an engine starts.
    func boot(start: UInt64) throws(RaftNodeError) -> Raft.Boot {
        guard let boot = try journal?.boot(start: start) else { throw .stopped }
        return boot
    }

    /// The bytes of the snapshot from which the state machine starts.
    func state(of mark: SnapshotMark) throws(JournalError) -> [UInt8] {
        var bytes: [UInt8] = []
        guard var reader = try journal?.openSnapshot(JournalMark(mark)) else { return bytes }
        while let piece = try journal?.next(&reader) { bytes += piece }
        return bytes
    }

    // MARK: - Writing

    func found(_ membership: RaftMembership) throws(JournalError) {
        try journal?.found(membership)
        noteBatch()
    }

    /// Writes batches as a node's writer does, and remembers those that were begun but not
    /// finished.
    func write(
        _ batches: [PersistBatch],
        isIncomplete: Bool,
        state: (SnapshotMark) -> [UInt8]?,
        done: (PersistBatch) -> Void
    ) throws(JournalError) {
        begun = JournalWrite.groups(of: batches)
        while let group = begun.first {
            let write = JournalWrite(group, isIncomplete: isIncomplete)
            if let mark = write.snapshot, let bytes = state(mark) {
                try snapshot(JournalMark(mark), bytes, replacesLog: true)
            }
            try journal?.append(write.batch, mustSync: write.mustSync)
            begun.removeFirst()
            noteBatch()
            for batch in group { done(batch) }
        }
    }

    func snapshot(
        _ mark: JournalMark,
        _ bytes: [UInt8],
        replacesLog: Bool
    ) throws(JournalError) {
        guard var writer = try journal?.beginSnapshot(mark) else { return }
        var rest = bytes[...]
        while !rest.isEmpty {
            try journal?.add(Array(rest.prefix(700)), to: &writer)
            rest = rest.dropFirst(700)
        }
        try journal?.finish(writer, replacesLog: replacesLog)
        noteBatch()
    }

    func compact(through index: LogIndex) throws(JournalError) {
        try journal?.compact(through: index.raw)
    }

    func repaired() throws(JournalError) {
        guard var state = journal?.summary.hardState else { return }
        state.isIncomplete = false
        try journal?.append(JournalBatch(hardState: state))
        noteBatch()
    }

    /// Does the idle work of a node's writer.
    func idle() throws(JournalError) {
        try journal?.witness()
        if try journal?.prepare() == true { _ = try journal?.prepare() }
        lastBatch = nil
    }

    private func noteBatch() {
        lastBatch = store.lastWrite.path.hasSuffix(".seg") ? store.lastWrite : nil
    }

    // MARK: - Faults

    /// Ends the process.
    ///
    /// With `isDark` the power fails too, and unsynced data may be lost.
    func end(isDark: Bool, _ chance: inout SeededGenerator) {
        journal = nil
        failNoMore()
        if isDark { store.image = store.image.crashed(by: &chance) }
    }

    /// Makes the call after the next `calls` fail, and with `cutsPower` all later ones too.
    func fail(after calls: Int, cutsPower: Bool) {
        store.failing = (store.calls + 1 + calls, MemoryDisk.ioError)
        store.cutsPower = cutsPower
    }

    func failNoMore() {
        store.failing = nil
        store.cutsPower = false
    }

    /// Corrupts some bytes of a segment or snapshot while no process uses it.
    ///
    /// Returns nil if there is nothing to corrupt.
    ///
    /// Spares the last batch while only the batch itself shows that it was durable: if corrupted,
    /// it looks like an unfinished write.
    func rot(_ chance: inout SeededGenerator) -> String? {
        let paths = store.image.paths(".seg") + store.image.paths(".snap")
        guard !paths.isEmpty else { return nil }
        let path = paths[Int(chance.below(UInt32(paths.count)))]
        guard var bytes = store.image[path] else { return nil }
        var end = (bytes.lastIndex { $0 != 0 } ?? -1) + 1
        if let lastBatch, lastBatch.path == path { end = min(end, lastBatch.offset) }
        guard end > 0 else { return nil }
        let start = Int(chance.below(UInt32(end)))
        for place in start..<min(end, start + 1 + Int(chance.below(64))) {
            bytes[place] ^= UInt8(1 + chance.below(255))
        }
        store.image[path] = bytes
        isSpoiled = true
        return "\(path) at \(start)"
    }

    // MARK: - Expected contents

    /// A possible state of the disk, and its changes since the previous one.
    struct Stage {
        var disk: RaftHost.Disk
        var state: HardState?
        var entries: [LogEntry] = []
    }

    /// The states in which the disk may be, given the interrupted writes since `before`: after
    /// whole writes, and after parts of one that did not fit into a segment.
    func stages(since before: RaftHost.Disk) -> [Stage] {
        var stages = [Stage(disk: before)]
        var whole = Stage(disk: before)
        for group in begun {
            if let mark = group.compactMap(\.snapshot).last {
                whole.disk.write(nil, mark, [])
                stages.append(whole)
            }
            var entries: [LogEntry] = []
            for batch in group {
                if let first = batch.entries.first { entries.removeAll { $0.index >= first.index } }
                entries += batch.entries
            }
            let state = group.compactMap(\.hardState).last
            let start = whole
            for count in 0...entries.count {
                whole = start
                whole.state = state ?? start.state
                whole.entries += entries.prefix(count)
                whole.disk.write(state, nil, Array(entries.prefix(count)))
                stages.append(whole)
            }
        }
        begun = []
        return stages
    }
}
