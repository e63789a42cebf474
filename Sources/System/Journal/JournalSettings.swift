package import JournalWire

/// Sizes that an operator may change.
package struct JournalSettings: Hashable, Sendable {
    /// Size of a segment.
    package var segmentBytes = JournalFormat.segmentBytes
    /// Number of segments created in advance, so that the log can continue when the disk is full.
    package var spares = 2
    /// Size of a file that is deleted when the disk is full, so that a snapshot can still be
    /// written.
    package var reserveBytes = 64 << 20
    /// With less free space than this, another member should lead.
    package var lowBytes = 256 << 20
    /// Number of snapshots that are kept.
    package var snapshots = 2
    /// Number of bytes that one call of `prepare` writes.
    package var prepareBytes = 1 << 20
    /// Whether payloads are encrypted with the key in the journal's folder.
    package var isSealed = true
    /// The key of 32 bytes that unlocks those keys; a new journal's are locked with it.
    package var unlockKey: [UInt8]?
    /// The keys of a new journal; nil to make one.
    package var keys: [KeyFile.Key]?

    package init() {}

    /// The smallest segment that can hold its own header and an entry.
    package static let segmentBytesMin = 1024
}

/// The state of a journal when it was opened.
package struct JournalReport: Hashable, Sendable {
    package enum Condition: Hashable, Sendable {
        /// There was no journal.
        case new
        /// The journal was closed.
        case closed
        /// The journal was not closed, but its last batch is complete.
        case open
        /// The process ended while it wrote a batch, which was never reported as durable.
        case torn(file: String, offset: Int)
        /// Durable data is lost; nothing is written before `repair`.
        case damaged([JournalDamage])
    }

    package var condition: Condition
    package var hardState: JournalHardState
    /// The snapshot to restore; an older one when the newest is damaged.
    package var mark: JournalMark?
    package var firstIndex: UInt64
    package var lastIndex: UInt64
    package var runs: [LogSummary.TermRun]
    /// Damage without loss of data.
    package var notes: [JournalDamage]
    /// Whether there was a watermark.
    package var hasWitness: Bool
    package var batches: Int
}

/// Entries to write atomically; they are split only when a segment is too small.
///
/// The caller may rely on them only after all of them are durable, so a split is harmless.
package struct JournalBatch: Hashable, Sendable {
    /// `fence` and `boots` are ignored, since the journal maintains them; the owner resets
    /// `isIncomplete`.
    package var hardState: JournalHardState?
    /// The mark of a durable snapshot.
    package var mark: JournalMark?
    /// Whether the snapshot replaces the whole log.
    package var replacesLog = false
    /// Without gaps; they replace the entries at their indexes and all later ones.
    package var entries: [JournalEntry] = []

    package init(
        hardState: JournalHardState? = nil,
        mark: JournalMark? = nil,
        replacesLog: Bool = false,
        entries: [JournalEntry] = []
    ) {
        self.hardState = hardState
        self.mark = mark
        self.replacesLog = replacesLog
        self.entries = entries
    }
}

/// Names in a journal's folder.
package enum JournalPath {
    package static let node = "node.id"
    package static let key = "key"
    static let reserve = "reserve"
    static let log = "wal"
    static let snapshots = "snap"
    static let watermark = "wal/durable"
    static let unfinished = ".tmp"
    /// Files that were set aside because of damage.
    static let discarded = ".bad"
    static let spareSuffix = ".spare"

    static func segment(_ name: SegmentName) -> String { "\(log)/\(name)" }
    static func snapshot(_ name: SnapshotName) -> String { "\(snapshots)/\(name)" }
    static func spare(_ number: UInt64) -> String { "\(log)/\(number)\(spareSuffix)" }
}
