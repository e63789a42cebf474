import Base

/// Decodes numbers and bytes one after another, never past the end.
struct WireReader: ~Escapable {
    private let input: Span<UInt8>
    private(set) var at = 0

    @_lifetime(copy input)
    init(_ input: Span<UInt8>) { self.input = input }

    var left: Int { input.count - at }

    mutating func byte() throws(WireFault) -> UInt8 {
        guard at < input.count else { throw .truncated(offset: at) }
        at += 1
        return input[at - 1]
    }

    mutating func flag() throws(WireFault) -> Bool {
        let value = try byte()
        guard value <= 1 else { throw .number(offset: at - 1) }
        return value == 1
    }

    /// Reads a varint.
    ///
    /// Only the shortest form is valid, so that each value has one encoding.
    mutating func number() throws(WireFault) -> UInt64 {
        let start = at
        let value = try Varint.read(input, at: &at, end: input.count)
        guard at - start == Varint.bytes(of: value) else { throw .number(offset: start) }
        return value
    }

    mutating func number32() throws(WireFault) -> UInt32 {
        let start = at
        guard let value = UInt32(exactly: try number()) else { throw .number(offset: start) }
        return value
    }

    /// Reads eight bytes as a little-endian number.
    mutating func fixed() throws(WireFault) -> UInt64 {
        guard left >= 8 else { throw .truncated(offset: input.count) }
        var value: UInt64 = 0
        for place in 0..<8 { value |= UInt64(input[at + place]) << UInt64(8 * place) }
        at += 8
        return value
    }

    /// Reads the number of items that take at least `bytes` each.
    @_lifetime(self: copy self)
    mutating func count(max: Int = .max, bytes: Int = 1) throws(WireFault) -> Int {
        let start = at
        let value = try number()
        guard value <= UInt64(max) else { throw .tooMany(limit: max, offset: start) }
        guard value <= UInt64(left / bytes) else { throw .truncated(offset: input.count) }
        return Int(value)
    }

    /// Reads a length and that many bytes.
    @_lifetime(self: copy self)
    mutating func bytes(max: Int = .max) throws(WireFault) -> [UInt8] {
        let count = try count(max: max)
        let start = at
        at += count
        if count == 0 { return [] }
        return [UInt8](capacity: count) { out in
            for place in start..<start + count { out.append(input[place]) }
        }
    }

    func end() throws(WireFault) {
        if left > 0 { throw .trailing(offset: at) }
    }
}
