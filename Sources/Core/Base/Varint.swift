/// Numbers with seven bits in each byte, the lowest first.
///
/// Source: protobuf.dev, "Encoding".
package enum Varint {
    /// Reads one at `at`, and moves `at` behind it.
    ///
    /// Throws: `.truncated` if it goes on at `end`, `.number` if it has more than 64 bits.
    package static func read(
        _ bytes: Span<UInt8>,
        at: inout Int,
        end: Int
    ) throws(WireFault) -> UInt64 {
        let start = at
        var value: UInt64 = 0
        var shift: UInt64 = 0
        while at < end {
            let byte = bytes[at]
            at += 1
            // The tenth byte holds only the last bit.
            if shift == 63, byte > 1 { throw .number(offset: start) }
            value |= UInt64(byte & 0x7f) << shift
            if byte < 0x80 { return value }
            shift += 7
        }
        throw .truncated(offset: end)
    }

    /// The size of a number's shortest form, from 1 to 10.
    package static func bytes(of value: UInt64) -> Int {
        max(1, (value.bitWidth - value.leadingZeroBitCount + 6) / 7)
    }
}

extension [UInt8] {
    /// Appends a number in its shortest form.
    package mutating func append(varint value: UInt64) {
        var rest = value
        while rest >= 0x80 {
            append(UInt8(truncatingIfNeeded: rest) | 0x80)
            rest >>= 7
        }
        append(UInt8(truncatingIfNeeded: rest))
    }
}
