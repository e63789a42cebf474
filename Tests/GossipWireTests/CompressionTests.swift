import Base
import GossipWire
import Testing

@Suite("LZW")
struct CompressionTests {
    /// Bytes with more or less repetition: random, text of few words, runs.
    static func anyBytes(_ generator: inout SeededGenerator, count: Int) -> [UInt8] {
        let kind = generator.below(4)
        let words = (0..<8).map { _ in
            (0..<1 + generator.below(12)).map { _ in UInt8(generator.below(256)) }
        }
        var bytes: [UInt8] = []
        while bytes.count < count {
            switch kind {
            case 0: bytes.append(UInt8(generator.below(256)))
            case 1: bytes += words[Int(generator.below(8))]
            case 2:
                bytes += [UInt8](
                    repeating: UInt8(generator.below(3)),
                    count: Int(generator.below(300))
                )
            default: bytes.append(UInt8(generator.below(4)))
            }
        }
        return Array(bytes.prefix(count))
    }

    @Test(
        "compression and decompression restore data of all lengths, also beyond the dictionary"
    )
    func roundTrips() throws {
        var generator = SeededGenerator(seed: 7)
        let lengths =
            Array(0...150) + [
                255, 256, 257, 600, 3837, 3838, 3839, 3840, 4096, 9999, 30_000, 100_000,
            ]
        for count in lengths {
            let plain = Self.anyBytes(&generator, count: count)
            let packed = try #require(packedBytes(plain))
            let back = try plainBytes(packed)
            #expect(back == plain)
            let exact = try plainBytes(packed, bytesMax: count)
            #expect(exact == plain)
            if count > 0 {
                #expect(throws: LZWFault.tooLong(limit: count - 1)) {
                    _ = try plainBytes(packed, bytesMax: count - 1)
                }
            }
            #expect(packedBytes(plain, bytesMax: packed.count) == packed)
            #expect(packedBytes(plain, bytesMax: packed.count - 1) == nil)
        }
    }

    @Test("an encoder and a decoder can be reused")
    func reuse() throws {
        var generator = SeededGenerator(seed: 8)
        var encoder = LZWEncoder()
        var decoder = LZWDecoder()
        for _ in 0..<200 {
            let plain = Self.anyBytes(&generator, count: Int(generator.below(6000)))
            let first = encoder.encode(plain.span)
            let packed = try #require(first)
            #expect(packed == packedBytes(plain))
            let back = try decoder.decode(packed.span, bytesMax: 6000)
            #expect(back == plain)
        }
    }

    @Test("truncated data and undefined codes are refused")
    func broken() throws {
        let packed = try #require(packedBytes(Array("TOBEORNOTTOBEORTOBEORNOT".utf8)))
        for count in packed.indices {
            #expect(throws: LZWFault.truncated) { _ = try plainBytes(Array(packed[..<count])) }
        }
        // A clear code, then code 258, which is not defined yet.
        #expect(throws: LZWFault.code(258, max: 257)) { _ = try plainBytes(hex("000502")) }
    }

    @Test("the first clear code is optional, and clear codes may appear anywhere")
    func clearCodes() throws {
        // 'a' (97), end (257) at nine bits each, least significant first.
        #expect(try plainBytes(hex("610202")) == [97])
        // clear, clear, 'a', clear, 'b', end.
        let codes = [256, 256, 97, 256, 98, 257]
        var bits: UInt64 = 0
        for (index, code) in codes.enumerated() { bits |= UInt64(code) << UInt64(9 * index) }
        let packed = (0..<7).map { UInt8(truncatingIfNeeded: bits >> UInt64(8 * $0)) }
        #expect(try plainBytes(packed) == [97, 98])
    }

    @Test("a full dictionary stays unchanged until it is cleared")
    func fullDictionary() throws {
        // Only literals with growing widths, past code 4095 without a clear code; our encoder
        // never does this.
        var bytes: [UInt8] = []
        var (bits, bitCount, high, width) = (UInt32(0), 0, 257, 9)
        func put(_ code: Int) {
            bits |= UInt32(code) << UInt32(bitCount)
            bitCount += width
            while bitCount >= 8 {
                bytes.append(UInt8(truncatingIfNeeded: bits))
                bits >>= 8
                bitCount -= 8
            }
        }
        for index in 0..<5000 {
            put(index % 251)
            high += 1
            if high >= 1 << width {
                if width == 12 { high -= 1 } else { width += 1 }
            }
        }
        put(257)
        bytes.append(UInt8(truncatingIfNeeded: bits))
        #expect(try plainBytes(bytes) == (0..<5000).map { UInt8($0 % 251) })
    }
}

@Suite("GossipWire: the checksum")
struct ChecksumTests {
    /// The checksum computed bit by bit as in the standard.
    private static func plain(_ bytes: [UInt8]) -> UInt32 {
        var sum = UInt32.max
        for byte in bytes {
            sum ^= UInt32(byte)
            for _ in 0..<8 { sum = sum & 1 == 0 ? sum >> 1 : sum >> 1 ^ 0xedb8_8320 }
        }
        return ~sum
    }

    @Test("The standard's check value of CRC-32 matches")
    func known() {
        let digits = Array("123456789".utf8)
        #expect(CRC32.of(digits.span, .ieee) == 0xcbf4_3926)
    }

    @Test("Checksums of all lengths up to 100 bytes match the bitwise reference")
    func lengths() {
        let bytes = (0..<100).map { UInt8(truncatingIfNeeded: $0 * 151 + 77) }
        for count in 0...bytes.count {
            let part = Array(bytes.prefix(count))
            #expect(CRC32.of(part.span, .ieee) == Self.plain(part), "\(count) bytes")
        }
    }
}
