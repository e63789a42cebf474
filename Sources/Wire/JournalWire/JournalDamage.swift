/// Damage in a journal's files.
package struct JournalDamage: Error, Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        /// The header of a segment or snapshot is invalid.
        case header(FileFault)
        /// A required segment is missing; with the sequence number of its first batch.
        case missing(sequence: UInt64)
        /// The size of a segment has changed since it was created.
        case size(expected: Int)
        /// A batch that was durable is damaged.
        case batch(sequence: UInt64)
        /// Batches that were durable are missing.
        case lost(through: UInt64)
        /// A valid batch contradicts the previous ones.
        case contradiction(sequence: UInt64)
        /// Entries between the snapshot and the log are missing.
        case gap(from: UInt64, to: UInt64)
        /// A snapshot's file is missing or damaged.
        case snapshot(SnapshotFault)
    }

    /// The file's name in the journal's folder.
    package var file: String
    package var offset: Int
    /// Size of the damage from there on; 0 when unknown.
    package var bytes: Int
    package var kind: Kind
    /// The last valid entry before the damage.
    package var lastIndex: UInt64

    package init(file: String, offset: Int, bytes: Int, kind: Kind, lastIndex: UInt64) {
        self.file = file
        self.offset = offset
        self.bytes = bytes
        self.kind = kind
        self.lastIndex = lastIndex
    }
}

extension JournalDamage: CustomStringConvertible {
    package var description: String {
        let place = bytes > 0 ? "bytes \(offset)..<\(offset + bytes)" : "byte \(offset)"
        return "\(file): \(place): \(kind), good through index \(lastIndex)"
    }
}

extension JournalDamage.Kind: CustomStringConvertible {
    package var description: String {
        switch self {
        case .header(let fault): "header: \(fault)"
        case .missing(let sequence): "the segment that begins with batch \(sequence) is missing"
        case .size(let expected): "the segment was made with \(expected) bytes"
        case .batch(let sequence): "batch \(sequence) was on the disk and is damaged"
        case .lost(let through): "batches through \(through) were on the disk and are gone"
        case .contradiction(let sequence): "batch \(sequence) does not follow on what is before it"
        case .gap(let from, let to): "entries \(from) to \(to) are gone"
        case .snapshot(let fault): "snapshot: \(fault)"
        }
    }
}

extension FileFault: CustomStringConvertible {
    package var description: String {
        switch self {
        case .short(let needed, let have): "\(have) bytes where \(needed) have to be"
        case .notOurs: "not a journal file"
        case .version(let version):
            "format \(version); this program knows \(JournalFormat.version)"
        case .checksum: "checksum mismatch"
        case .foreign: "it belongs to another node or cluster"
        case .misnamed: "its name does not match its content"
        }
    }
}
