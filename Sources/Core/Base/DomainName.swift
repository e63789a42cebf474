/// A domain name in canonical wire form.
///
/// Length-prefixed labels in lower case, without the terminating root byte, so that names can be
/// concatenated. The root name has no bytes.
///
/// Only A-Z are folded (RFC 4343 §3). Limits: a label 1 ... 63 bytes, the whole name 255 bytes
/// with its root (RFC 1035 §2.3.4).
package struct DomainName: Hashable, Comparable, Sendable, CustomStringConvertible {
    /// Maximum length of a name without its root byte.
    package static let bytesMax = 254
    package static let labelBytesMax = 63

    /// Labels in wire form: `[3, w, e, b]` for `web`.
    package let bytes: [UInt8]

    package static let root = DomainName(trusted: [])

    private init(trusted bytes: [UInt8]) {
        self.bytes = bytes
    }

    /// Reads labels in wire form without the root byte and folds their letters.
    ///
    /// Throws: `.label` when a length byte is 0, over 63 or runs past the end; `.length` when the
    /// name is longer than 254 bytes.
    package init(wire: some Sequence<UInt8>) throws(NameError) {
        var folded: [UInt8] = []
        folded.reserveCapacity(wire.underestimatedCount)
        var left = 0
        for byte in wire {
            if left == 0 {
                guard (1...UInt8(Self.labelBytesMax)).contains(byte) else {
                    throw .label(bytes: Int(byte))
                }
                left = Int(byte)
                folded.append(byte)
            } else {
                left -= 1
                folded.append(byte.foldedLetter)
            }
        }
        if left > 0 { throw .label(bytes: left) }
        if folded.count > Self.bytesMax { throw .length(bytes: folded.count) }
        bytes = folded
    }

    /// Reads the labels of a question, which are contiguous, in one pass without the cost of a
    /// sequence.
    package init(wire: ArraySlice<UInt8>) throws(NameError) {
        try self.init(labels: wire.span)
    }

    /// The same for labels within a message.
    package init(labels: Span<UInt8>) throws(NameError) {
        if labels.count > Self.bytesMax { throw .length(bytes: labels.count) }
        var at = 0
        while at < labels.count {
            let length = labels[at]
            guard length > 0, length <= UInt8(Self.labelBytesMax), at + Int(length) < labels.count
            else { throw .label(bytes: Int(length)) }
            at += 1 + Int(length)
        }
        // Length bytes are below the letters, so folding does not change them.
        bytes = [UInt8](capacity: labels.count) { out in
            for index in labels.indices { out.append(labels[index].foldedLetter) }
        }
    }

    /// Parses presentation text.
    ///
    /// Ignores a trailing dot and decodes `\.` and `\DDD`.
    ///
    /// Throws: `.empty` for no text, `.label`, `.length`, `.escape`. Source: RFC 1035 §5.1.
    package init(_ text: some StringProtocol) throws(NameError) {
        // Other modules call this unspecialised, and a `String` is read much faster then.
        let text = String(text)
        if text == "." {
            bytes = []
            return
        }
        var input = text.utf8.makeIterator()
        if text.isEmpty { throw .empty }
        var labels: [UInt8] = []
        labels.reserveCapacity(text.utf8.count + 2)
        var start = 0
        labels.append(0)
        while let byte = input.next() {
            if byte == UInt8(ascii: "\\") {
                labels.append(try Self.unescape(&input).foldedLetter)
            } else if byte == UInt8(ascii: ".") {
                try Self.close(&labels, from: start)
                start = labels.count
                labels.append(0)
            } else {
                labels.append(byte.foldedLetter)
            }
        }
        if start == labels.count - 1 {
            labels.removeLast()
        } else {
            try Self.close(&labels, from: start)
        }
        if labels.count > Self.bytesMax { throw .length(bytes: labels.count) }
        bytes = labels
    }

    /// The name `left.right`.
    ///
    /// Throws: `.length` when the result is too long.
    package init(_ left: DomainName, under right: DomainName) throws(NameError) {
        let count = left.bytes.count + right.bytes.count
        if count > Self.bytesMax { throw .length(bytes: count) }
        bytes = [UInt8](capacity: count) { out in
            for byte in left.bytes { out.append(byte) }
            for byte in right.bytes { out.append(byte) }
        }
    }

    package var isRoot: Bool { bytes.isEmpty }

    package var labelCount: Int {
        var (at, count) = (0, 0)
        while at < bytes.count { (at, count) = (at + 1 + Int(bytes[at]), count + 1) }
        return count
    }

    /// Offset of each label's length byte.
    package var labelStarts: [Int] {
        var starts: [Int] = []
        var at = 0
        while at < bytes.count {
            starts.append(at)
            at += 1 + Int(bytes[at])
        }
        return starts
    }

    /// The name without its first label; nil for the root.
    package var parent: DomainName? {
        guard let first = bytes.first else { return nil }
        return DomainName(trusted: Array(bytes.dropFirst(1 + Int(first))))
    }

    /// The first label alone; the root when the name is the root.
    package var firstLabel: DomainName {
        guard let first = bytes.first else { return .root }
        return DomainName(trusted: Array(bytes.prefix(1 + Int(first))))
    }

    /// Whether the name is `other` or ends in it at a label boundary.
    package func isAtOrBelow(_ other: DomainName) -> Bool {
        let cut = bytes.count - other.bytes.count
        if cut < 0 { return false }
        for index in other.bytes.indices where bytes[cut + index] != other.bytes[index] {
            return false
        }
        var at = 0
        while at < cut { at += 1 + Int(bytes[at]) }
        return at == cut
    }

    /// The labels before `suffix`, or nil when the name does not end in it at a label boundary.
    package func relative(to suffix: DomainName) -> DomainName? {
        guard isAtOrBelow(suffix) else { return nil }
        return DomainName(trusted: Array(bytes.dropLast(suffix.bytes.count)))
    }

    /// Presentation text without a trailing dot; the root is `.`.
    ///
    /// Characters with a meaning in zone text (RFC 1035 §5.1) are escaped with a backslash.
    package var description: String {
        if isRoot { return "." }
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count)
        var nextLabel = 0
        for (index, byte) in bytes.enumerated() {
            if index == nextLabel {
                if index > 0 { text.append(UInt8(ascii: ".")) }
                nextLabel += 1 + Int(byte)
            } else {
                Self.escape(byte, into: &text)
            }
        }
        return String(decoding: text, as: UTF8.self)
    }

    /// Hashes eight bytes at a time.
    ///
    /// Names are keys of many tables, and hashing single bytes is slow.
    package func hash(into hasher: inout Hasher) {
        let bytes = bytes.span
        var at = 0
        while at < bytes.count {
            var word: UInt64 = 0
            for index in at..<min(at + 8, bytes.count) { word = word << 8 | UInt64(bytes[index]) }
            hasher.combine(word)
            at += 8
        }
        hasher.combine(bytes.count)
    }

    package static func < (left: DomainName, right: DomainName) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }

    /// Writes the length of the last label into the byte before it.
    private static func close(_ labels: inout [UInt8], from start: Int) throws(NameError) {
        let count = labels.count - start - 1
        guard (1...labelBytesMax).contains(count) else { throw .label(bytes: count) }
        labels[start] = UInt8(count)
    }

    private static func unescape(_ input: inout String.UTF8View.Iterator) throws(NameError) -> UInt8
    {
        guard let first = input.next() else { throw .escape }
        guard (48...57).contains(first) else { return first }
        guard let second = input.next(), let third = input.next(),
            (48...57).contains(second), (48...57).contains(third)
        else { throw .escape }
        let value = Int(first - 48) * 100 + Int(second - 48) * 10 + Int(third - 48)
        guard let byte = UInt8(exactly: value) else { throw .escape }
        return byte
    }

    private static func escape(_ byte: UInt8, into text: inout [UInt8]) {
        switch byte {
        case UInt8(ascii: "."), UInt8(ascii: "\\"), UInt8(ascii: ";"), UInt8(ascii: "\""),
            UInt8(ascii: "("), UInt8(ascii: ")"), UInt8(ascii: "@"), UInt8(ascii: "$"):
            text += [UInt8(ascii: "\\"), byte]
        case 0x21...0x7e:
            text.append(byte)
        default:
            text += [UInt8(ascii: "\\"), 48 + byte / 100, 48 + byte / 10 % 10, 48 + byte % 10]
        }
    }
}

/// The reason why bytes or text are not a valid domain name.
package enum NameError: Error, Hashable, Sendable, CustomStringConvertible {
    case empty
    /// The label has this many bytes; valid lengths are 1 ... 63.
    case label(bytes: Int)
    /// The name has this many bytes; the limit is 254 without the root.
    case length(bytes: Int)
    /// A backslash not followed by a character or by three digits up to 255.
    case escape

    package var description: String {
        switch self {
        case .empty: "the name is empty"
        case .label(let bytes): "a label has \(bytes) bytes; it must have 1 to 63"
        case .length(let bytes): "the name has \(bytes) bytes; the limit is 254"
        case .escape: "a backslash is not followed by a character or by three digits up to 255"
        }
    }
}

extension UInt8 {
    /// The byte with A-Z folded to a-z; other bytes are unchanged (RFC 4343 §3).
    package var foldedLetter: UInt8 {
        self &- 65 < 26 ? self | 0x20 : self
    }
}
