import Base

/// The records of one `$GENERATE FIRST-LAST[/STEP] OWNER [TTL] [CLASS] TYPE DATA`.
///
/// In every word `$` is replaced by the number and `${OFFSET,WIDTH,BASE}` by the number with an
/// offset, padded with zeros, in base `d`, `o`, `x` or `X`, or as reversed nibbles (`n`, `N`);
/// `$$` and `\$` are a `$`. Source: the directive of BIND's master files.
struct ZoneSeries: Sequence, IteratorProtocol {
    private let entry: ZoneEntry
    private var number: UInt32
    private let last: UInt32
    private let step: UInt32
    private var fresh: ZoneEntry?

    /// Throws: for an invalid range and for an invalid `${...}`.
    init(_ entry: ZoneEntry) throws(ZoneTextFault) {
        guard entry.words.count >= 5 else { throw .directiveValue("$GENERATE") }
        let range = entry.words[1]
        let parts = range.bytes.split(
            separator: UInt8(ascii: "/"),
            omittingEmptySubsequences: false
        )
        let ends = (parts.first ?? []).split(separator: UInt8(ascii: "-"))
        guard parts.count <= 2, ends.count == 2, let first = decimal(ends[0]),
            let last = decimal(ends[1]), first <= last, last <= UInt32(Int32.max),
            let step = parts.count == 2 ? decimal(parts[1]) : 1, step > 0
        else { throw .series(range.text) }
        if (last - first) / step >= UInt32(ZoneText.recordsMax) {
            throw .records(limit: ZoneText.recordsMax)
        }
        self.entry = entry
        self.last = last
        self.step = step
        number = first
        fresh = try Self.entry(entry, first)
    }

    mutating func next() -> ZoneEntry? {
        guard let current = fresh else { return nil }
        let following = number.addingReportingOverflow(step)
        number = following.partialValue
        // A pattern that is valid for the first number is valid for the others.
        fresh = following.overflow || number > last ? nil : try? Self.entry(entry, number)
        return current
    }

    private static func entry(
        _ pattern: ZoneEntry,
        _ number: UInt32
    ) throws(ZoneTextFault) -> ZoneEntry {
        var entry = ZoneEntry(line: pattern.line)
        for word in pattern.words.dropFirst(2) { entry.take(try Self.word(word, number)) }
        return entry
    }

    private static func word(
        _ pattern: ZoneWord,
        _ number: UInt32
    ) throws(ZoneTextFault) -> ZoneWord {
        let dollar = UInt8(ascii: "$")
        var word = ZoneWord(quoting: pattern.quoting)
        var rest = pattern.bytes[...]
        while let byte = rest.popFirst() {
            if byte == UInt8(ascii: "\\"), let escaped = rest.popFirst() {
                word.bytes += escaped == dollar ? [dollar] : [byte, escaped]
            } else if byte != dollar {
                word.bytes.append(byte)
            } else if rest.first == dollar {
                word.bytes.append(rest.removeFirst())
            } else if rest.first == UInt8(ascii: "{") {
                guard let end = rest.firstIndex(of: UInt8(ascii: "}")),
                    let text = modified(
                        number,
                        String(decoding: rest[..<end].dropFirst(), as: UTF8.self)
                    )
                else { throw .series(pattern.text) }
                word.bytes += Array(text.utf8)
                rest = rest[(end + 1)...]
            } else {
                word.bytes += Array(String(number).utf8)
            }
        }
        return word
    }

    /// Formats the number according to `OFFSET[,WIDTH[,BASE]]`.
    private static func modified(_ number: UInt32, _ modifier: String) -> String? {
        let parts = modifier.split(separator: ",", omittingEmptySubsequences: false)
        guard let offset = parts.first.flatMap({ Int32($0) }), parts.count <= 3,
            let width = parts.count > 1 ? UInt8(parts[1]) : 0
        else { return nil }
        let value = Int64(number) + Int64(offset)
        if value < 0 { return nil }
        let base = parts.count > 2 ? parts[2] : "d"
        let digits: String
        switch base {
        case "d": digits = String(value)
        case "o": digits = String(value, radix: 8)
        case "x", "n": digits = String(value, radix: 16)
        case "X", "N": digits = String(value, radix: 16, uppercase: true)
        default: return nil
        }
        let isNibbles = base == "n" || base == "N"
        // The width of nibbles includes the dots between them.
        let wanted = isNibbles ? (Int(width) + 1) / 2 : Int(width)
        let padded = String(repeating: "0", count: Swift.max(0, wanted - digits.count)) + digits
        return isNibbles ? padded.reversed().map { String($0) }.joined(separator: ".") : padded
    }
}

extension ZoneWord {
    /// The word as a path, without enclosing quotation marks and escapes.
    var plainText: String { String(decoding: plainBytes, as: UTF8.self) }

    var plainBytes: [UInt8] {
        var plain: [UInt8] = []
        var rest = quoting == .whole ? bytes.dropFirst().dropLast() : bytes[...]
        while let byte = rest.popFirst() {
            guard byte == UInt8(ascii: "\\"), let next = rest.popFirst() else {
                plain.append(byte)
                continue
            }
            if next.isDigit, let value = decimal([next] + rest.prefix(2)),
                let byte = UInt8(exactly: value)
            {
                plain.append(byte)
                rest = rest.dropFirst(2)
            } else {
                plain.append(next)
            }
        }
        return plain
    }
}
