import Base

/// Splits zone text into entries: one record or directive each, as words.
///
/// It handles everything that spans fields, so that libldns gets only the data of one record on
/// one line: comments, parentheses over several lines, quotation marks, escapes, control bytes,
/// limits. Source: RFC 1035 §5.1. Text that libldns would guess at is refused.
struct ZoneLexer {
    private let bytes: [UInt8]
    private let file: String
    private var at = 0
    private var line = 1
    private var lineStart = 0
    /// Number of open parentheses; an entry ends with its line only at 0.
    private var depth = 0

    init(_ bytes: [UInt8], file: String) {
        self.bytes = bytes
        self.file = file
    }

    /// Reads the next entry; nil at the end of the text.
    mutating func next() throws(ZoneTextError) -> ZoneEntry? {
        depth = 0
        var entry = ZoneEntry(line: line)
        while at < bytes.count {
            switch bytes[at] {
            case .lineFeed, .carriageReturn:
                newLine()
                if depth > 0 { continue }
                if !entry.words.isEmpty { return entry }
                entry = ZoneEntry(line: line)
            case .space, .tab:
                if at == lineStart && depth == 0 { entry.ownerOmitted = true }
                try advance()
            case 0x80... where takeMark():
                continue
            case 0xc2 where isNoBreakSpace:
                if at == lineStart && depth == 0 { entry.ownerOmitted = true }
                for _ in 0..<2 { try advance() }
            case UInt8(ascii: ";"):
                try skipComment()
            case UInt8(ascii: "("):
                depth += 1
                try advance()
            case UInt8(ascii: ")"):
                depth -= 1
                if depth < 0 { throw fault(.parenthesis) }
                try advance()
            default:
                if entry.words.isEmpty { entry.line = line }
                entry.take(try word())
                if entry.byteCount > ZoneText.recordBytesMax {
                    throw fault(.recordBytes(limit: ZoneText.recordBytesMax))
                }
            }
        }
        if depth > 0 { throw ZoneTextError(file: file, line: entry.line, reason: .parenthesis) }
        return entry.words.isEmpty ? nil : entry
    }

    private mutating func word() throws(ZoneTextError) -> ZoneWord {
        var word = ZoneWord()
        word.bytes.reserveCapacity(24)
        var quoted = false
        while at < bytes.count {
            let byte = bytes[at]
            if byte.endsLine || !quoted && (byte.endsWord || isNoBreakSpace) { break }
            if !quoted && isCurlyQuote { throw fault(.curlyQuote) }
            // A quoted string must be the whole word; only service parameters may quote a part of
            // it.
            if !quoted && word.quoting == .whole {
                // BIND reads `"a""b"` as two strings.
                if byte == UInt8(ascii: "\"") { break }
                word.quoting = .inside
            }
            switch byte {
            case UInt8(ascii: "\""):
                if !quoted { word.quoting = word.bytes.isEmpty ? .whole : .inside }
                quoted.toggle()
                word.bytes.append(byte)
                try advance()
            case UInt8(ascii: "\\"):
                try takeEscape(into: &word)
            case .tab, 0x20...0x7e:
                word.bytes.append(byte)
                try advance()
            case 0x80...:
                // libldns passes bytes as signed char to isdigit() and similar functions, so bytes
                // over 127 are escaped.
                word.appendEscaped(byte)
                try advance()
            default:
                throw fault(.controlByte(byte))
            }
        }
        if quoted { throw fault(.quote) }
        return word
    }

    private mutating func takeEscape(into word: inout ZoneWord) throws(ZoneTextError) {
        try advance()
        guard at < bytes.count, (0x20...0x7e).contains(bytes[at]) else { throw fault(.escape) }
        guard bytes[at].isDigit else {
            word.bytes += [UInt8(ascii: "\\"), bytes[at]]
            return try advance()
        }
        guard at + 3 <= bytes.count, let value = decimal(bytes[at..<(at + 3)]),
            let byte = UInt8(exactly: value)
        else { throw fault(.escape) }
        word.appendEscaped(byte)
        for _ in 0..<3 { try advance() }
    }

    private mutating func skipComment() throws(ZoneTextError) {
        while at < bytes.count && !bytes[at].endsLine { try advance() }
    }

    /// Skips a byte-order mark at the start of a later line; concatenated files contain several.
    private mutating func takeMark() -> Bool {
        guard at == lineStart, bytes[at...].starts(with: SavedText.mark) else { return false }
        at += SavedText.mark.count
        lineStart = at
        return true
    }

    /// U+00A0, which web pages and word processors use instead of a space.
    private var isNoBreakSpace: Bool {
        bytes[at] == 0xc2 && at + 1 < bytes.count && bytes[at + 1] == 0xa0
    }

    /// U+201C to U+201F, which word processors use instead of a quotation mark.
    private var isCurlyQuote: Bool {
        bytes[at] == 0xe2 && at + 2 < bytes.count && bytes[at + 1] == 0x80
            && (0x9c...0x9f).contains(bytes[at + 2])
    }

    private mutating func advance() throws(ZoneTextError) {
        at += 1
        if at - lineStart > ZoneText.lineBytesMax {
            throw fault(.lineBytes(limit: ZoneText.lineBytesMax))
        }
    }

    /// A line ends with LF, CR LF, or CR alone.
    private mutating func newLine() {
        let isPair = bytes[at...].starts(with: [.carriageReturn, .lineFeed])
        at += isPair ? 2 : 1
        line += 1
        lineStart = at
    }

    private func fault(_ reason: ZoneTextFault) -> ZoneTextError {
        ZoneTextError(file: file, line: line, reason: reason)
    }
}

/// The words of one record or directive.
struct ZoneEntry {
    /// The line of its first word, counted from 1.
    var line: Int
    /// Whether its line starts with a space or tab, so that the owner is the previous one.
    var ownerOmitted = false
    private(set) var words: [ZoneWord] = []
    /// Size of all words with one space after each.
    private(set) var byteCount = 0

    init(line: Int) {
        self.line = line
    }

    mutating func take(_ word: ZoneWord) {
        byteCount += word.bytes.count + 1
        words.reserveCapacity(5)
        words.append(word)
    }
}

/// One word in the form that libldns parses: ASCII, with escapes and quotation marks.
struct ZoneWord {
    enum Quoting {
        case none
        /// The word starts and ends with its only two quotation marks.
        case whole
        /// Quotation marks elsewhere, as in `alpn="h2,h3"`.
        case inside
    }

    var bytes: [UInt8] = []
    var quoting = Quoting.none

    var text: String { String(decoding: bytes, as: UTF8.self) }

    mutating func appendEscaped(_ byte: UInt8) {
        bytes.append(UInt8(ascii: "\\"))
        bytes += [byte / 100, byte / 10 % 10, byte % 10].map { UInt8(ascii: "0") + $0 }
    }
}

extension UInt8 {
    static let tab: UInt8 = 9
    static let lineFeed: UInt8 = 10
    static let carriageReturn: UInt8 = 13
    static let space: UInt8 = 32

    var isDigit: Bool { (48...57).contains(self) }

    /// A digit of RFC 4648's base32hex: 0-9, A-V in either case.
    var isBase32: Bool { isDigit || (97...118).contains(foldedLetter) }

    fileprivate var endsLine: Bool { self == .lineFeed || self == .carriageReturn }

    fileprivate var endsWord: Bool {
        switch self {
        case .space, .tab, UInt8(ascii: ";"), UInt8(ascii: "("), UInt8(ascii: ")"): true
        default: false
        }
    }
}

/// The value of decimal digits; nil for other characters or more than 32 bits.
func decimal(_ digits: some Sequence<UInt8>) -> UInt32? {
    var value: UInt64?
    for digit in digits {
        guard digit.isDigit else { return nil }
        let next = (value ?? 0) * 10 + UInt64(digit - 48)
        if next > UInt64(UInt32.max) { return nil }
        value = next
    }
    return value.map { UInt32($0) }
}

/// Seconds from `3600`, `1h` or `1h30m` (units s, m, h, d, w); nil when the text is not a duration
/// or exceeds 2^31-1, the longest TTL (RFC 2181 §8).
func seconds(_ bytes: [UInt8]) -> UInt32? {
    var total: UInt64 = 0
    var digits: [UInt8] = []
    for byte in bytes {
        if byte.isDigit {
            digits.append(byte)
            continue
        }
        guard let count = decimal(digits), let unit = secondsPerUnit(byte) else { return nil }
        total += UInt64(count) * unit
        if total > UInt64(Int32.max) { return nil }
        digits = []
    }
    if bytes.last?.isDigit == true {
        guard let count = decimal(digits) else { return nil }
        total += UInt64(count)
    }
    return bytes.isEmpty || total > UInt64(Int32.max) ? nil : UInt32(total)
}

private func secondsPerUnit(_ letter: UInt8) -> UInt64? {
    switch letter.foldedLetter {
    case UInt8(ascii: "s"): 1
    case UInt8(ascii: "m"): 60
    case UInt8(ascii: "h"): 3_600
    case UInt8(ascii: "d"): 86_400
    case UInt8(ascii: "w"): 604_800
    default: nil
    }
}
