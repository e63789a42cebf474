import Base
package import JournalWire
import LinuxSystem

/// A node's write-ahead log: data survives any crash once `append` has returned.
///
///     append -> frames, commit frame -> one write -> one fdatasync -> durable
///
/// Batches are appended to segments of constant size, which are created in advance, so that a
/// batch changes neither the size nor the extents of a file. A batch is written only after the
/// previous one is durable. This distinguishes a batch that a crash left incomplete from later
/// damage.
///
/// After a failed call the journal is unusable. After a failed fsync the kernel may mark pages as
/// clean that were never written to the disk, so a retry is not safe. The process must end; the
/// next one copies the last segment from what it can read. Only a full disk is not fatal, since it
/// is detected when a file is created.
///
/// One thread owns the journal. It has no clock: the owner calls the periodic tasks (`prepare`,
/// `witness`). Only the owner interprets the entries.
package struct Journal<Disk: JournalDisk & ~Copyable>: ~Copyable {
    /// The current segment.
    struct Current: Sendable {
        var file: DiskFile
        var name: SegmentName
        var bytes: Int
        var offset: Int
        /// Whether it is complete, so that nothing may be added.
        var isSealed: Bool
    }

    /// A file that is created in steps.
    struct Preparing: Sendable {
        var file: DiskFile
        /// The spare's number; nil for the reserve.
        var spare: UInt64?
        var bytes: Int
        var done: Int
    }

    let disk: Disk
    package internal(set) var settings: JournalSettings
    package let identity: JournalIdentity
    var cipher: JournalCipher?
    var generator: SeededGenerator

    /// The summary of the durable log.
    package internal(set) var summary: LogSummary
    /// The sequence number of the last durable batch.
    package internal(set) var sequence: UInt64
    var checksum: UInt32
    var current: Current?
    var end: JournalScan.End?
    var writer = BatchWriter(salt: 0)
    var watermark: Watermark
    var watermarkFile: DiskFile
    /// A hard state with a new commit index, to be written with the next batch.
    var waiting: JournalHardState?
    /// The files of snapshots that are begun and not ended; they are closed with the journal.
    var unfinished: Set<DiskFile> = []

    var segments: [SegmentName]
    var spares: [UInt64]
    var nextSpare: UInt64
    var hasReserve: Bool
    var preparing: Preparing?

    /// The state of the journal when it was opened.
    package internal(set) var report: JournalReport
    var highestTerm: UInt64
    /// Whether disk space is low: the owner should take a snapshot and delete segments.
    package internal(set) var isLow = false
    /// Whether the last attempt to prepare a spare segment found no space.
    var lacksSpare = false
    /// Whether a call failed; see above.
    package internal(set) var isPoisoned = false

    /// Runs a step that accesses the disk; any error in it makes the journal unusable.
    mutating func touch<Value>(
        _ step: (inout Journal) throws(SystemError) -> Value
    ) throws(JournalError) -> Value {
        if isPoisoned { throw .poisoned }
        do throws(SystemError) {
            return try step(&self)
        } catch {
            isPoisoned = true
            throw .system(error)
        }
    }

    /// Writes pending state and closes the files; the next open then needs no copy of the last
    /// segment.
    package consuming func close() throws(JournalError) {
        if !isPoisoned, !report.isDamaged, let waiting {
            try append(JournalBatch(hardState: waiting))
        }
        if !isPoisoned, !report.isDamaged {
            try touch { (journal) throws(SystemError) in
                try journal.writeWatermark(isClosed: true)
            }
        }
    }

    /// Writes to the watermark which batches are durable; to be called about once a second while
    /// new batches are written.
    package mutating func witness() throws(JournalError) {
        guard watermark.sequence < sequence, !report.isDamaged else { return }
        try touch { (journal) throws(SystemError) in try journal.writeWatermark(isClosed: false) }
    }

    mutating func writeWatermark(isClosed: Bool) throws(SystemError) {
        watermark.counter &+= 1
        watermark.sequence = sequence
        watermark.term = summary.hardState.term
        watermark.vote = summary.hardState.vote
        watermark.fence = summary.hardState.fence
        watermark.boots = summary.hardState.boots
        watermark.isIncomplete = summary.hardState.isIncomplete
        watermark.isClosed = isClosed
        try flushWatermark()
    }

    mutating func flushWatermark() throws(SystemError) {
        let slot = watermark.encoded(for: identity)
        try disk.write(slot, to: watermarkFile, at: watermark.offset)
        try disk.sync(watermarkFile)
    }

    deinit {
        if let current { disk.close(current.file) }
        if let preparing { disk.close(preparing.file) }
        for file in unfinished { disk.close(file) }
        disk.close(watermarkFile)
    }
}

/// Ownership may pass from one thread to another.
extension Journal: Sendable where Disk: Sendable & ~Copyable {}

extension JournalReport {
    package var isDamaged: Bool {
        if case .damaged = condition { return true }
        return false
    }
}
