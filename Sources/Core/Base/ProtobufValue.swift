/// What one field of a protobuf message holds.
///
/// Source: protobuf.dev, "Encoding".
package enum ProtobufValue: Sendable {
    case number(UInt64)
    /// The range of a string, of bytes or of a message.
    case bytes(Range<Int>)
    case fixed32(UInt32)
    /// No known field has this form.
    case fixed64

    /// Reads the field at `at`, and moves `at` behind it.
    ///
    /// Throws: `.truncated` if it goes on at `end`; `.number` for the field 0; `.kind` for a group,
    /// which is obsolete.
    package static func read(
        _ bytes: Span<UInt8>,
        at: inout Int,
        end: Int
    ) throws(WireFault) -> (field: Int, value: ProtobufValue) {
        let start = at
        let tag = try Varint.read(bytes, at: &at, end: end)
        let field = Int(tag >> 3)
        guard field > 0 else { throw .number(offset: start) }
        let count: UInt64
        switch tag & 7 {
        case 0: return (field, .number(try Varint.read(bytes, at: &at, end: end)))
        case 1: count = 8
        case 2: count = try Varint.read(bytes, at: &at, end: end)
        case 5: count = 4
        default: throw .kind(UInt8(tag & 7), offset: start)
        }
        guard count <= UInt64(end - at) else { throw .truncated(offset: end) }
        let range = at..<at + Int(count)
        at = range.upperBound
        guard tag & 7 == 5 else { return (field, tag & 7 == 2 ? .bytes(range) : .fixed64) }
        var pattern: UInt32 = 0
        for index in range.reversed() { pattern = pattern << 8 | UInt32(bytes[index]) }
        return (field, .fixed32(pattern))
    }
}
