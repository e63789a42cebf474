import Base
import Testing

@Suite("Small tools that all rooms share")
struct PlumbingTests {
    // From Go's tests of time.ParseDuration.
    private static let durations: [(String, Int64?)] = [
        ("0", 0), ("-0", 0), ("0.5h", 1_800_000_000_000), ("1.5h", 5_400_000_000_000),
        ("1h2m3.5s", 3_723_500_000_000), ("-5s", -5_000_000_000), ("+5s", 5_000_000_000),
        (".5s", 500_000_000), ("5.s", 5_000_000_000), ("10ns", 10), ("12\u{b5}s", 12_000),
        ("1ms1us", 1_001_000), ("0.3333333333333333333h", 1_199_999_999_999),
        ("9223372036854775807ns", .max), ("9223372036854775808ns", nil), ("3000000h", nil),
        ("", nil), ("3", nil), ("-", nil), ("s", nil), (".s", nil), ("1d", nil), ("1.2.3s", nil),
        ("1s ", nil), ("1h-1m", nil), ("1e3s", nil), ("99999999999999999999999999999999999h", nil),
    ]

    @Test("a duration is read as Go reads it")
    func duration() {
        for (text, nanoseconds) in Self.durations {
            #expect(Duration(go: text) == nanoseconds.map { .nanoseconds($0) }, "\(text)")
        }
    }

    @Test("binary search finds what a linear one finds, also in a slice")
    func search() {
        let numbers = [1, 1, 3, 3, 3, 8, 9].dropFirst()
        for limit in 0...10 {
            let first = numbers.firstIndex { $0 >= limit } ?? numbers.endIndex
            #expect(numbers.partitioningIndex { $0 >= limit } == first)
        }
    }

    @Test("a varint of each length is read as it was written, and not if it is cut off")
    func varint() throws {
        for value in [0, .max] + (0..<64).map({ UInt64(1) << $0 }) {
            var (bytes, at) = ([UInt8](), 0)
            bytes.append(varint: value)
            #expect(try Varint.read(bytes.span, at: &at, end: bytes.count) == value)
            #expect(at == bytes.count && at == Varint.bytes(of: value))
            at = 0
            #expect((try? Varint.read(bytes.span, at: &at, end: bytes.count - 1)) == nil)
        }
    }

    @Test("bytes become hexadecimal digits, and a plus sign is escaped")
    func texts() {
        #expect([0, 10, 255].hexadecimal(separator: ":") == "00:0a:ff")
        #expect(Percent.encode("a+b ~/\u{e9}") == "a%2Bb%20~%2F%C3%A9")
    }
}
