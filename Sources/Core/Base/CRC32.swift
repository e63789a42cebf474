/// A checksum of 32 bits, computed incrementally over separate byte ranges; zlib has only one polynomial.
///
/// Processes sixteen bytes at a time, with one table for each position. Source: Kounavis, Berry,
/// "A systematic approach to building high performance software-based CRC generators", 2005.
package struct CRC32: Sendable {
    /// The two checksums in use.
    package enum Polynomial: Sendable {
        /// CRC-32C (RFC 3720 appendix B.4), for files.
        case castagnoli
        /// That of IEEE 802.3, for memberlist's packets.
        case ieee

        /// Where its tables begin.
        fileprivate var start: Int { self == .ieee ? 4096 : 0 }
    }

    private static let stride = 16

    private let polynomial: Polynomial
    private var state = UInt32.max

    package init(_ polynomial: Polynomial = .castagnoli) { self.polynomial = polynomial }

    /// The checksum of all added bytes.
    package var value: UInt32 { ~state }

    /// The checksum of `bytes`.
    package static func of(_ bytes: Span<UInt8>, _ polynomial: Polynomial = .castagnoli) -> UInt32 {
        var sum = CRC32(polynomial)
        sum.add(bytes)
        return sum.value
    }

    package mutating func add(_ bytes: Span<UInt8>) {
        var sum = state
        var index = 0
        let whole = bytes.count & ~(Self.stride - 1)
        while index < whole {
            let piece = bytes.extracting(index..<index + Self.stride)
            let (a, b) = (sum ^ Self.word(piece, at: 0), Self.word(piece, at: 4))
            let (c, d) = (Self.word(piece, at: 8), Self.word(piece, at: 12))
            let left = four(12, a) ^ four(8, b)
            sum = left ^ four(4, c) ^ four(0, d)
            index += Self.stride
        }
        while index < bytes.count {
            let low = UInt8(truncatingIfNeeded: sum) ^ bytes[index]
            sum = sum >> 8 ^ Self.tables[polynomial.start + Int(low)]
            index += 1
        }
        state = sum
    }

    /// Adds the eight bytes of a little-endian number.
    package mutating func add(_ number: UInt64) {
        let low = state ^ UInt32(truncatingIfNeeded: number)
        let high = UInt32(truncatingIfNeeded: number >> 32)
        state = four(4, low) ^ four(0, high)
    }

    /// The contribution of four bytes followed by `after` others.
    @inline(__always)
    private func four(_ after: Int, _ word: UInt32) -> UInt32 {
        let start = polynomial.start + after * 256
        return Self.tables[start + 768 + Int(word & 0xff)]
            ^ Self.tables[start + 512 + Int(word >> 8 & 0xff)]
            ^ Self.tables[start + 256 + Int(word >> 16 & 0xff)]
            ^ Self.tables[start + Int(word >> 24)]
    }

    /// Four bytes as a little-endian number.
    @inline(__always)
    private static func word(_ bytes: Span<UInt8>, at index: Int) -> UInt32 {
        UInt32(bytes[index]) | UInt32(bytes[index + 1]) << 8
            | UInt32(bytes[index + 2]) << 16 | UInt32(bytes[index + 3]) << 24
    }

    /// A polynomial's table `n` holds the contribution of a byte followed by `n` others.
    ///
    /// The type fixes the array's size, so look-ups need no bounds checks.
    private static let tables: InlineArray<8192, UInt32> = {
        var tables = InlineArray<8192, UInt32>(repeating: 0)
        for (polynomial, bits) in [(Polynomial.castagnoli, 0x82f6_3b78), (.ieee, 0xedb8_8320)] {
            let start = polynomial.start
            for byte in 0..<256 {
                tables[start + byte] = (0..<8).reduce(UInt32(byte)) { sum, _ in
                    sum & 1 == 0 ? sum >> 1 : sum >> 1 ^ UInt32(bits)
                }
            }
            for index in start + 256..<start + stride * 256 {
                let before = tables[index - 256]
                tables[index] = before >> 8 ^ tables[start + Int(before & 0xff)]
            }
        }
        return tables
    }()
}
