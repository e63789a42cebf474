/// Netlink messages with their attributes, one after the other.
package struct NetlinkMessages: Sendable {
    /// The flags of a request (netlink(7)).
    package struct Flags: OptionSet, Sendable {
        package let rawValue: UInt16

        package init(rawValue: UInt16) { self.rawValue = rawValue }

        /// Asks for all objects.
        package static let dump = Flags(rawValue: 0x300)
        /// Changes an object that is there.
        package static let replace = Flags(rawValue: 0x100)
        package static let create = Flags(rawValue: 0x400)
        /// Adds behind the objects that are there.
        package static let append = Flags(rawValue: 0x800)
    }

    static let headerBytes = 16
    /// The address family, the version, and a resource in network order (`nfgenmsg`).
    static let familyBytes = 4
    private static let request: UInt16 = 1
    private static let nested: UInt16 = 0x8000

    package private(set) var bytes: [UInt8] = []
    /// The number of the next message.
    private(set) var sequence: UInt32

    package init(sequence: UInt32) {
        self.sequence = sequence
        bytes.reserveCapacity(512)
    }

    /// Adds a message of the packet filter.
    ///
    /// `subsystem` and `kind` are those of nfnetlink, `family` is IPv4 by default.
    package mutating func add(
        _ subsystem: UInt8,
        _ kind: UInt8,
        _ flags: Flags = [],
        family: UInt8 = 2,
        resource: UInt16 = 0,
        _ attributes: (inout NetlinkMessages) -> Void = { _ in }
    ) {
        add(UInt16(subsystem) << 8 | UInt16(kind), flags) { message in
            message.bytes += [resource == 0 ? family : 0, 0]
            message.append(resource.bigEndian)
            attributes(&message)
        }
    }

    /// Adds a message of any type; `body` starts with the header of this type.
    mutating func add(_ type: UInt16, _ flags: Flags, _ body: (inout NetlinkMessages) -> Void) {
        let start = bytes.count
        append(UInt32(0))
        append(type)
        append(flags.rawValue | Self.request)
        append(sequence)
        append(UInt32(0))
        body(&self)
        write(UInt32(bytes.count - start), at: start)
        sequence &+= 1
    }

    /// Adds an attribute to the last message.
    package mutating func put(_ attribute: UInt16, _ value: some Collection<UInt8>) {
        append(UInt16(4 + value.count))
        append(attribute)
        bytes += value
        while bytes.count % 4 != 0 { bytes.append(0) }
    }

    /// Adds a number in network order.
    package mutating func put(_ attribute: UInt16, _ value: UInt32) {
        append(UInt16(8))
        append(attribute)
        append(value.bigEndian)
    }

    /// Adds a number in the machine's order.
    mutating func put(_ attribute: UInt16, native value: some FixedWidthInteger) {
        append(UInt16(4 + value.bitWidth / 8))
        append(attribute)
        append(value)
        while bytes.count % 4 != 0 { bytes.append(0) }
    }

    /// Adds text with a zero at its end.
    package mutating func put(_ attribute: UInt16, _ text: String) {
        put(attribute, Array(text.utf8) + [0])
    }

    /// Adds an attribute that consists of attributes, together less than 64 KB.
    package mutating func nest(_ attribute: UInt16, _ body: (inout NetlinkMessages) -> Void) {
        let start = bytes.count
        append(UInt16(0))
        append(attribute | Self.nested)
        body(&self)
        write(UInt16(bytes.count - start), at: start)
    }

    /// Adds attributes as the kernel sent them.
    mutating func append(_ attributes: ArraySlice<UInt8>) { bytes += attributes }

    /// Adds a number in the machine's order.
    mutating func append(_ value: some FixedWidthInteger) {
        for shift in stride(from: 0, to: value.bitWidth, by: 8) {
            bytes.append(UInt8(truncatingIfNeeded: value.littleEndian >> shift))
        }
    }

    private mutating func write(_ value: some FixedWidthInteger, at place: Int) {
        for number in 0..<value.bitWidth / 8 {
            bytes[place + number] = UInt8(truncatingIfNeeded: value >> (8 * number))
        }
    }
}

/// A message or an attribute that the kernel sent.
package struct NetlinkPart: Sendable {
    /// A message's type; an attribute's without its flags.
    package let kind: UInt16
    package let bytes: ArraySlice<UInt8>
    /// The four bytes of a message's body that come before `bytes`, in the machine's order.
    var family: UInt32 = 0

    /// The attributes in `bytes`, up to the first that is damaged.
    package static func attributes(in bytes: ArraySlice<UInt8>) -> [NetlinkPart] {
        var parts: [NetlinkPart] = []
        var start = 0
        while let (kind, range) = bytes.attribute(at: &start) {
            parts.append(NetlinkPart(kind: kind, bytes: bytes[range]))
        }
        return parts
    }

    /// The value of the first attribute that these types lead to, from the outside in.
    package subscript(_ path: UInt16...) -> ArraySlice<UInt8>? {
        var bytes = bytes
        for wanted in path {
            var start = 0
            while true {
                guard let (kind, range) = bytes.attribute(at: &start) else { return nil }
                if kind != wanted { continue }
                bytes = bytes[range]
                break
            }
        }
        return bytes
    }

    /// The attributes of a message after `count` more bytes of its header.
    func after(_ count: Int) -> NetlinkPart {
        NetlinkPart(kind: kind, bytes: bytes.dropFirst(count))
    }
}

extension ArraySlice<UInt8> {
    /// A number in the machine's order; nil beyond the end.
    func number(at place: Int, bytes count: Int) -> UInt32? {
        guard place + count <= self.count else { return nil }
        var (value, left) = (UInt32(0), count)
        while left > 0 {
            left -= 1
            value = value << 8 | UInt32(self[startIndex + place + left])
        }
        return value
    }

    /// Four bytes in the machine's order.
    package var native: UInt32 { number(at: 0, bytes: 4) ?? 0 }
    /// Up to four bytes in network order.
    package var bigEndian: UInt32 { reduce(0) { $0 << 8 | UInt32($1) } }
    var text: String { String(decoding: prefix { $0 != 0 }, as: UTF8.self) }

    /// Reads the attribute at an offset, and moves that to the next one.
    fileprivate func attribute(at start: inout Int) -> (kind: UInt16, value: Range<Int>)? {
        guard let head = number(at: start, bytes: 4) else { return nil }
        let (length, first) = (Int(head & 0xffff), startIndex + start)
        guard length >= 4, first + length <= endIndex else { return nil }
        start += (length + 3) & ~3
        return (UInt16(head >> 16 & 0x3fff), first + 4..<first + length)
    }
}
