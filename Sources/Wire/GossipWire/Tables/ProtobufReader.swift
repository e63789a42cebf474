import Base
import Gossip

/// One encoded field.
struct ProtobufField {
    enum Content {
        case integer(UInt64)
        /// The range of a string, a byte array or a message.
        case bytes(Range<Int>)
        /// Four or eight bytes; no known field has this form.
        case fixed
    }

    let number: UInt32
    let content: Content
    /// Offset of the field.
    let offset: Int

    func integer() throws(TableFault) -> UInt64 {
        guard case .integer(let value) = content else { throw wrongForm }
        return value
    }

    /// The lower 32 bits, as in Docker's decoder.
    func integer32() throws(TableFault) -> UInt32 {
        UInt32(truncatingIfNeeded: try integer())
    }

    func time() throws(TableFault) -> LamportTime { LamportTime(try integer()) }
    func flag() throws(TableFault) -> Bool { try integer() != 0 }

    func range() throws(TableFault) -> Range<Int> {
        guard case .bytes(let range) = content else { throw wrongForm }
        return range
    }

    private var wrongForm: TableFault { .form(field: number, offset: offset) }
}

/// Reads the fields of one protobuf message in place, one after another.
///
/// Returns the fields in their encoded order, repeated and unknown ones included. The caller uses
/// the last value of a field and skips unknown ones. Groups are refused: they are obsolete, and
/// finding their end needs nesting. Never recurses, never reads past the end, allocates nothing.
/// Source: protobuf.dev, "Encoding".
struct ProtobufReader: ~Escapable {
    let bytes: Span<UInt8>
    private(set) var at: Int
    let end: Int

    @_lifetime(copy bytes)
    init(_ bytes: Span<UInt8>, in range: Range<Int>) {
        precondition(
            range.lowerBound >= 0 && range.upperBound <= bytes.count,
            "\(range) of \(bytes.count) bytes"
        )
        self.bytes = bytes
        at = range.lowerBound
        end = range.upperBound
    }

    /// Reads the next field; nil at the end.
    mutating func next() throws(TableFault) -> ProtobufField? {
        if at == end { return nil }
        let offset = at
        let tag = try varint()
        guard tag >> 3 != 0, let number = UInt32(exactly: tag >> 3) else {
            throw .tag(offset: offset)
        }
        let content: ProtobufField.Content
        switch tag & 7 {
        case 0: content = .integer(try varint())
        case 2: content = .bytes(try take(try varint()))
        case 1:
            _ = try take(8)
            content = .fixed
        case 5:
            _ = try take(4)
            content = .fixed
        default: throw .tag(offset: offset)
        }
        return ProtobufField(number: number, content: content, offset: offset)
    }

    mutating func varint() throws(TableFault) -> UInt64 {
        do {
            return try Varint.read(bytes, at: &at, end: end)
        } catch {
            if case .number(let offset) = error { throw .number(offset: offset) }
            throw .truncated(needed: end + 1, have: end)
        }
    }

    /// Skips `count` bytes and returns their range.
    @_lifetime(self: copy self)
    mutating func take(_ count: UInt64) throws(TableFault) -> Range<Int> {
        guard count <= UInt64(end - at) else {
            throw .truncated(needed: Int(clamping: UInt64(at) + min(count, 1 << 62)), have: end)
        }
        let start = at
        at += Int(count)
        return start..<at
    }
}

extension Span where Element == UInt8 {
    /// Reads a copy of a name.
    ///
    /// Throws: `TableFault.name` when it is empty, too long, or contains a `/` that is not
    /// allowed.
    func name(
        _ field: ProtobufField,
        bytesMax: Int,
        allowsSlash: Bool = false
    ) throws(TableFault) -> [UInt8] {
        let range = try field.range()
        guard !range.isEmpty, range.count <= bytesMax, allowsSlash || !hasSlash(range) else {
            throw .name(field: field.number, bytes: range.count)
        }
        return array(range)
    }

    private func hasSlash(_ range: Range<Int>) -> Bool {
        for index in range where self[index] == UInt8(ascii: "/") { return true }
        return false
    }

    func node(_ field: ProtobufField) throws(TableFault) -> NodeName {
        // Names of nodes are not used in paths, so a `/` is allowed.
        NodeName(bytes: try name(field, bytesMax: NodeName.bytesMax, allowsSlash: true))
    }

    func network(_ field: ProtobufField) throws(TableFault) -> NetworkID {
        NetworkID(bytes: try name(field, bytesMax: NetworkID.bytesMax))
    }
}
