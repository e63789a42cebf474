import Gossip

/// Decodes msgpack in place, as tolerantly as the decoders of memberlist and serf.
///
/// Accepts every integer format whose value fits the field, strings and bytes of either format
/// version, an array of small numbers as bytes, and nil as zero. Fields may come in any order;
/// unknown ones are skipped. Never recurses, never reads past the end, allocates only its results,
/// which are never larger than the input.
struct MsgpackReader: ~Escapable {
    let input: Span<UInt8>
    private(set) var at: Int

    @_lifetime(copy input)
    init(_ input: Span<UInt8>, at: Int = 0) {
        self.input = input
        self.at = at
    }

    /// Number of pairs in the map at this position; 0 for nil.
    mutating func map() throws(MsgpackFault) -> Int {
        try items(.map, bytesEach: 2) / 2
    }

    /// Number of elements in the array at this position; 0 for nil.
    mutating func array() throws(MsgpackFault) -> Int {
        try items(.array, bytesEach: 1)
    }

    @_lifetime(self: copy self)
    private mutating func items(
        _ kind: MsgpackHead.Kind,
        bytesEach: Int
    ) throws(MsgpackFault) -> Int {
        let head = try MsgpackHead(input, at: at)
        if head.kind == .none {
            at += 1
            return 0
        }
        guard head.kind == kind else { throw wrongKind }
        let left = input.count - at - head.bytes
        if head.items > left {
            throw .count(claimed: head.items / bytesEach, limit: left / bytesEach)
        }
        at += head.bytes
        return head.items
    }

    /// Reads the name of the next field.
    ///
    /// Of a name longer than every known one only the beginning is stored, so it matches none.
    mutating func field() throws(MsgpackFault) -> FieldName {
        let range = try byteRange()
        var name = ShortBytes()
        for index in range.prefix(ShortBytes.keptMax + 1) { name.append(input[index]) }
        return FieldName(name)
    }

    /// Reads an integer of any format that fits `Number`; 0 for nil.
    @_lifetime(self: copy self)
    mutating func integer<Number: FixedWidthInteger>(
        _ type: Number.Type = Number.self
    ) throws(MsgpackFault) -> Number {
        let head = try whole()
        let start = at
        let first = input[start]
        switch head.kind {
        case .none:
            at = start + 1
            return 0
        case .integer: break
        default: throw wrongKind
        }
        at = start + head.bytes + head.payload
        let number: Number?
        switch first {
        case 0x00...0x7f: number = Number(exactly: first)
        case 0xe0...0xff: number = Number(exactly: Int8(bitPattern: first))
        case 0xcc: number = Number(exactly: input[start + 1])
        case 0xcd: number = Number(exactly: input.uint16(at: start + 1))
        case 0xce: number = Number(exactly: input.uint32(at: start + 1))
        case 0xcf: number = Number(exactly: input.uint64(at: start + 1))
        case 0xd0: number = Number(exactly: Int8(bitPattern: input[start + 1]))
        case 0xd1: number = Number(exactly: Int16(bitPattern: input.uint16(at: start + 1)))
        case 0xd2: number = Number(exactly: Int32(bitPattern: input.uint32(at: start + 1)))
        default: number = Number(exactly: Int64(bitPattern: input.uint64(at: start + 1)))
        }
        guard let number else { throw .range(offset: start) }
        return number
    }

    /// Reads a boolean; false for nil.
    mutating func flag() throws(MsgpackFault) -> Bool {
        let head = try whole()
        guard head.kind == .flag || head.kind == .none else { throw wrongKind }
        at += 1
        return input[at - 1] == 0xc3
    }

    /// Reads a 64-bit float; 0 for nil.
    mutating func double() throws(MsgpackFault) -> Double {
        let head = try whole()
        let start = at
        switch head.kind {
        case .none:
            at = start + 1
            return 0
        case .double:
            at = start + 9
            return Double(bitPattern: input.uint64(at: start + 1))
        default: throw wrongKind
        }
    }

    /// Reads a copy of a string or byte array; empty for nil.
    mutating func bytes() throws(MsgpackFault) -> [UInt8] {
        guard try MsgpackHead(input, at: at).kind == .array else {
            return input.array(try byteRange())
        }
        let count = try array()
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count)
        for _ in 0..<count { bytes.append(try integer()) }
        return bytes
    }

    /// Reads the first 16 bytes and the length of a string or byte array, without a copy; empty
    /// for nil.
    mutating func shortBytes() throws(MsgpackFault) -> ShortBytes {
        var bytes = ShortBytes()
        if try MsgpackHead(input, at: at).kind == .array {
            for _ in 0..<(try array()) { bytes.append(try integer()) }
        } else {
            for index in try byteRange() { bytes.append(input[index]) }
        }
        return bytes
    }

    /// Reads the range of a string's or byte array's content; empty for nil.
    mutating func byteRange() throws(MsgpackFault) -> Range<Int> {
        let head = try whole()
        guard head.kind == .bytes || head.kind == .none else { throw wrongKind }
        let start = at + head.bytes
        at = start + head.payload
        return start..<at
    }

    /// Whether the next item is nil; skips it if so.
    mutating func isNone() throws(MsgpackFault) -> Bool {
        guard try MsgpackHead(input, at: at).kind == .none else { return false }
        at += 1
        return true
    }

    /// Skips one item of any kind.
    mutating func skip() throws(MsgpackFault) {
        var scanner = ItemScanner(at: at, bytesMax: input.count - at)
        guard try scanner.advance(input) else {
            throw .truncated(needed: input.count + 1, have: input.count)
        }
        at = scanner.at
    }

    /// The next item's head, after checking that all its bytes are available.
    private func whole() throws(MsgpackFault) -> MsgpackHead {
        let head = try MsgpackHead(input, at: at)
        let end = at + head.bytes + head.payload
        if end > input.count { throw .truncated(needed: end, have: input.count) }
        return head
    }

    private var wrongKind: MsgpackFault { .kind(byte: input[at], offset: at) }
}
