import Base

/// The reason why a snapshot is unusable.
package enum SnapshotFault: Error, Hashable, Sendable {
    /// The file that the log refers to does not exist.
    case missing
    case header(FileFault)
    /// A piece is damaged; with its number and offset.
    case piece(Int, offset: Int)
    /// The file is cut off, or continues after its end.
    case length(offset: Int)
    /// No available key decrypts a piece.
    case sealed(Int, offset: Int)
}

extension SnapshotFault: CustomStringConvertible {
    package var description: String {
        switch self {
        case .missing: "there is no file"
        case .header(let fault): "header: \(fault)"
        case .piece(let number, let offset): "piece \(number) at byte \(offset) is damaged"
        case .length(let offset): "it is truncated at byte \(offset), or has trailing data"
        case .sealed(let number, let offset):
            "no key opens piece \(number) at byte \(offset)"
        }
    }
}

/// A snapshot's file: a header with its mark, pieces, and a footer with their number.
///
/// Each piece's checksum includes the previous one, so that missing or reordered pieces are
/// detected.
package struct SnapshotFile: Sendable {
    /// Size of the header in front of each piece's payload.
    package static let pieceBytes = 16
    /// Maximum size of a piece, checked before it is read.
    package static let pieceBytesMax = 16 << 20
    package static let headerBytesMax = 64 + JournalMark.membershipBytesMax + 8

    /// The header of a piece.
    package struct Piece: Hashable, Sendable {
        /// Counted from 0.
        package var number: Int
        package var offset: Int
        package var isFooter: Bool
        package var isSealed: Bool
        package var key: UInt32
        package var bytes: Int
        fileprivate var checksum: UInt32

        /// Offset of the next piece.
        package var end: Int {
            offset + SnapshotFile.pieceBytes + JournalFormat.padded(bytes)
        }
    }

    package let mark: JournalMark
    /// Offset of the next piece.
    package private(set) var offset: Int
    private var chain: UInt32
    private var pieces = 0
    /// Size of the unencrypted content in the pieces so far.
    package private(set) var bytes: UInt64 = 0

    /// Starts a new file; the caller writes `header` first.
    package init(_ mark: JournalMark, of identity: JournalIdentity, header: inout [UInt8]) {
        header = []
        header.put(JournalFormat.snapshotMagic)
        header.put(UInt32(JournalFormat.version))
        header.put(UInt32(mark.membership.count))
        for number in [identity.high, identity.low, identity.node] { header.put(number) }
        for number in [mark.index, mark.term, mark.id] { header.put(number) }
        header += mark.membership
        header.fill(to: JournalFormat.padded(header.count))
        chain = CRC32.of(header.span)
        header.put(chain)
        header.put(UInt32(0))
        self.mark = mark
        offset = header.count
    }

    /// The additional authenticated data of a piece, so that it cannot be moved to another
    /// position.
    package func additional(number: Int, key: UInt32) -> [UInt8] {
        var out: [UInt8] = []
        for field in [mark.index, mark.term, mark.id, UInt64(number)] { out.put(field) }
        out.put(key)
        return out
    }

    /// The number of the next piece.
    package var nextNumber: Int { pieces }

    /// Encodes the next piece, which contains `plain` unencrypted bytes of the state machine.
    package mutating func piece(
        _ payload: [UInt8],
        plain: Int,
        sealedWith key: UInt32?
    ) -> [UInt8] {
        precondition(payload.count <= Self.pieceBytesMax, "a piece of \(payload.count) bytes")
        bytes += UInt64(plain)
        pieces += 1
        return laidOut(.chunk, payload, key: key)
    }

    /// Encodes the footer.
    package mutating func footer() -> [UInt8] {
        var payload: [UInt8] = []
        payload.put(bytes)
        payload.put(UInt64(pieces))
        return laidOut(.footer, payload, key: nil)
    }

    private mutating func laidOut(
        _ kind: FrameKind,
        _ payload: [UInt8],
        key: UInt32?
    ) -> [UInt8] {
        var out: [UInt8] = []
        out.reserveCapacity(Self.pieceBytes + JournalFormat.padded(payload.count))
        let flags: FrameFlags = key == nil ? [] : .sealed
        out.put(
            UInt64(UInt32(payload.count)) | UInt64(kind.rawValue) << 32
                | UInt64(flags.rawValue) << 40
        )
        out.put(key ?? 0)
        chain = Self.sum(after: chain, out.span, payload.span)
        out.put(chain)
        out += payload
        out.fill(to: JournalFormat.padded(out.count))
        offset += out.count
        return out
    }

    private static func sum(
        after chain: UInt32,
        _ head: Span<UInt8>,
        _ payload: Span<UInt8>
    ) -> UInt32 {
        var sum = CRC32()
        sum.add(UInt64(chain))
        sum.add(head)
        sum.add(payload)
        return sum.value
    }
}

extension SnapshotFile {
    /// Starts reading; `span` is the start of the file, up to `headerBytesMax` bytes.
    package init(_ span: Span<UInt8>, of identity: JournalIdentity) throws(SnapshotFault) {
        try self.init(anybodys: span)
        guard span.number64(at: 16) == identity.high, span.number64(at: 24) == identity.low,
            span.number64(at: 32) == identity.node
        else { throw .header(.foreign) }
    }

    /// The same for a snapshot of any owner.
    package init(anybodys span: Span<UInt8>) throws(SnapshotFault) {
        guard span.count >= 72 else { throw .header(.short(needed: 72, have: span.count)) }
        guard span.number64(at: 0) == JournalFormat.snapshotMagic else { throw .header(.notOurs) }
        guard span.number16(at: 8) == JournalFormat.version else {
            throw .header(.version(span.number16(at: 8)))
        }
        let length = Int(span.number32(at: 12))
        let end = 64 + JournalFormat.padded(min(length, JournalMark.membershipBytesMax))
        guard length <= JournalMark.membershipBytesMax, span.count >= end + 8 else {
            throw .header(.short(needed: end + 8, have: span.count))
        }
        chain = CRC32.of(span.extracting(0..<end))
        guard chain == span.number32(at: end) else { throw .header(.checksum) }
        mark = JournalMark(
            index: span.number64(at: 40),
            term: span.number64(at: 48),
            id: span.number64(at: 56),
            membership: span.copy(64..<64 + length)
        )
        offset = end + 8
    }

    /// Parses the header of the next piece in a file of `size` bytes.
    package func head(_ span: Span<UInt8>, size: Int) throws(SnapshotFault) -> Piece {
        guard span.count == Self.pieceBytes else { throw .length(offset: offset) }
        let word = span.number64(at: 0)
        let flags = FrameFlags(rawValue: UInt8(truncatingIfNeeded: word >> 40))
        let kind = FrameKind(rawValue: UInt8(truncatingIfNeeded: word >> 32))
        let piece = Piece(
            number: pieces,
            offset: offset,
            isFooter: kind == .footer,
            isSealed: flags.contains(.sealed),
            key: span.number32(at: 8),
            bytes: Int(UInt32(truncatingIfNeeded: word)),
            checksum: span.number32(at: 12)
        )
        guard kind == .chunk || kind == .footer, word >> 48 == 0,
            piece.bytes <= Self.pieceBytesMax, !piece.isFooter || piece.bytes == 16
        else { throw .piece(pieces, offset: offset) }
        if piece.end > size || piece.isFooter && piece.end != size { throw .length(offset: size) }
        return piece
    }

    /// Checks a piece and continues with the next one.
    package mutating func accept(
        _ piece: Piece,
        head: Span<UInt8>,
        payload: Span<UInt8>
    ) throws(SnapshotFault) {
        chain = Self.sum(after: chain, head.extracting(0..<12), payload)
        guard chain == piece.checksum, payload.count == piece.bytes else {
            throw .piece(piece.number, offset: piece.offset)
        }
        offset = piece.end
        guard !piece.isFooter else {
            guard payload.number64(at: 0) == bytes, payload.number64(at: 8) == UInt64(pieces)
            else { throw .piece(piece.number, offset: piece.offset) }
            return
        }
        pieces += 1
        let sealing = piece.isSealed ? JournalFormat.sealingBytes : 0
        bytes += UInt64(max(0, piece.bytes - sealing))
    }
}
