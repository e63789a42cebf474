/// Sizes and constants of a journal's files; README.md shows their layout.
package enum JournalFormat {
    /// The only version that this program reads and writes.
    package static let version: UInt16 = 1

    /// Default size of a segment.
    package static let segmentBytes = 16 << 20

    /// Size of a segment's header.
    package static let headerBytes = 128
    /// Size of the header in front of each frame's payload.
    package static let frameBytes = 8
    /// Size of the commit frame that ends each batch, its header included.
    package static let commitBytes = 56
    /// Size of the batch that ends a completed segment.
    package static let sealBytes = frameBytes + commitBytes
    /// Size of an entry's fields in front of its payload.
    package static let entryBytes = 24
    /// Size of a hard state's fields.
    package static let hardStateBytes = 40
    /// Size of a snapshot mark's fields in front of the membership.
    package static let markBytes = 32
    /// An encrypted payload also contains a nonce and a tag.
    package static let nonceBytes = 12
    package static let tagBytes = 16
    package static let sealingBytes = nonceBytes + tagBytes

    /// Frames start at multiples of this.
    package static let alignment = 8

    static func padded(_ bytes: Int) -> Int { (bytes + alignment - 1) & ~(alignment - 1) }

    /// "WAGLOG" and two digits for the kind of file.
    static let segmentMagic: UInt64 = 0x3130_474f_4c47_4157
    static let watermarkMagic: UInt64 = 0x3230_474f_4c47_4157
    static let nodeMagic: UInt64 = 0x3330_474f_4c47_4157
    static let snapshotMagic: UInt64 = 0x3430_474f_4c47_4157
    static let keyMagic: UInt64 = 0x3530_474f_4c47_4157
}

/// The type of a frame's content.
package enum FrameKind: UInt8, Hashable, Sendable {
    case entry = 1
    case hardState = 2
    case mark = 3
    /// Ends a batch.
    case commit = 6
    /// The end of the segment.
    case seal = 7
    /// A piece of a snapshot.
    case chunk = 9
    /// The end of a snapshot.
    case footer = 10
}

/// Properties of a frame besides its kind.
package struct FrameFlags: OptionSet, Hashable, Sendable {
    package let rawValue: UInt8

    package init(rawValue: UInt8) {
        self.rawValue = rawValue
    }

    /// The payload is encrypted; the frame contains the key's number, the nonce and the tag.
    package static let sealed = FrameFlags(rawValue: 1)
    /// A snapshot mark that replaces the whole log.
    package static let replacesLog = FrameFlags(rawValue: 2)
}

/// The reason why a file is invalid.
package enum FileFault: Error, Hashable, Sendable {
    /// The file is too short.
    case short(needed: Int, have: Int)
    /// The file is of another kind.
    case notOurs
    /// The file was written by another version of this program.
    case version(UInt16)
    /// The checksum does not match.
    case checksum
    /// The file belongs to another cluster or node.
    case foreign
    /// The file's name does not match its header.
    case misnamed
}
