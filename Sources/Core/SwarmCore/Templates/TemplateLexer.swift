/// Splits a template into text and the tokens of its actions.
struct TemplateLexer {
    enum Token: Hashable {
        case text([UInt8])
        case open
        case close
        /// One of `(`, `)`, `|`, `,`, `=` and `:=`.
        case mark(String)
        /// A keyword or a function.
        case word(String)
        case dot
        /// `isChained`: whether it follows the token before without a space.
        case field(String, isChained: Bool)
        case variable(String)
        case literal(TemplateValue)
    }

    private static let escapes: [UInt8: UInt8] = Dictionary(
        uniqueKeysWithValues: zip(#"abfnrtv\'""#.utf8, [7, 8, 12, 10, 13, 9, 11, 92, 39, 34])
    )

    private var rest: ArraySlice<UInt8>
    private let isStrict: Bool

    init(_ text: [UInt8], isStrict: Bool) {
        rest = text[...]
        self.isStrict = isStrict
    }

    mutating func tokens() throws(TemplateError) -> [Token] {
        var tokens: [Token] = []
        while let start = index(of: "{{"), isStrict || index(of: "}}", from: start) != nil {
            var text = rest[..<start]
            rest = rest[(start + 2)...]
            if rest.first == UInt8(ascii: "-"), rest.dropFirst().first?.isSpace == true {
                while text.last?.isSpace == true { text.removeLast() }
                rest = rest.dropFirst(2)
            }
            if !text.isEmpty { tokens.append(.text(Array(text))) }
            if take("/*") { try skipComment() } else { try readAction(into: &tokens) }
        }
        return rest.isEmpty ? tokens : tokens + [.text(Array(rest))]
    }

    private mutating func skipComment() throws(TemplateError) {
        guard let end = index(of: "*/") else { throw TemplateError("unclosed comment") }
        rest = rest[(end + 2)...]
        guard takeClose() else { throw TemplateError("comment ends before closing delimiter") }
    }

    private mutating func readAction(into tokens: inout [Token]) throws(TemplateError) {
        tokens.append(.open)
        var isChained = false
        while !takeClose() {
            guard let first = rest.first else { throw TemplateError("unclosed action") }
            if first.isSpace {
                rest.removeFirst()
            } else {
                tokens.append(try token(first, isChained: isChained))
            }
            isChained = !first.isSpace
        }
        tokens.append(.close)
    }

    private mutating func takeClose() -> Bool {
        guard rest.first?.isSpace == true, rest.dropFirst().starts(with: "-}}".utf8) else {
            return take("}}")
        }
        rest = rest.dropFirst(4).drop { $0.isSpace }
        return true
    }

    private mutating func token(_ first: UInt8, isChained: Bool) throws(TemplateError) -> Token {
        let isFraction = rest.dropFirst().first?.isDigit == true
        switch Unicode.Scalar(first) {
        case "(", ")", "|", ",", "=": return .mark(String(Unicode.Scalar(rest.removeFirst())))
        case ":" where rest.starts(with: ":=".utf8):
            rest = rest.dropFirst(2)
            return .mark(":=")
        case "\"": return .literal(.string(try quoted()))
        case "'": return .literal(try character())
        case "`":
            rest.removeFirst()
            guard let end = index(of: "`") else { throw TemplateError("unterminated raw string") }
            defer { rest = rest[(end + 1)...] }
            return .literal(.string(rest[..<end].filter { $0 != 13 }))
        case "$":
            rest.removeFirst()
            return .variable("$" + (try word()))
        case "." where !isFraction:
            rest.removeFirst()
            let name = try word()
            return name == "" ? .dot : .field(name, isChained: isChained)
        case "0"..."9", "+", "-", ".": return .literal(try number())
        case _ where first.isWord: return .word(try word())
        default: throw unexpected(first)
        }
    }

    private mutating func word() throws(TemplateError) -> String {
        let word = rest.prefix { $0.isWord }
        rest = rest[word.endIndex...]
        if let next = rest.first, !next.isSpace, !".,|:=()}".utf8.contains(next) {
            throw unexpected(next)
        }
        return String(decoding: word, as: UTF8.self)
    }

    private func unexpected(_ byte: UInt8) -> TemplateError {
        TemplateError("unexpected '\(Unicode.Scalar(byte).escaped(asASCII: true))' in an action")
    }

    // MARK: Literals

    private mutating func number() throws(TemplateError) -> TemplateValue {
        let bytes = rest.prefix { $0.isWord || "+-.".utf8.contains($0) }
        rest = rest[bytes.endIndex...]
        let text = String(decoding: bytes.filter { $0 != 0x5f }, as: UTF8.self).lowercased()
        let (sign, digits) = (text.prefix { "+-".contains($0) }, text.drop { "+-".contains($0) })
        let prefixes = [("0x", 16), ("0b", 2), ("0o", 8), ("0", 8), ("", 10)]
        for (prefix, radix) in prefixes where digits.hasPrefix(prefix) {
            if let value = Int64(sign + digits.dropFirst(prefix.count), radix: radix) {
                return .int(value)
            }
        }
        guard digits.contains(where: { ".e".contains($0) }), let value = Double(text),
            value.isFinite
        else { throw TemplateError("bad number syntax") }
        return .float(value)
    }

    private mutating func character() throws(TemplateError) -> TemplateValue {
        let bytes = try quoted()
        if bytes.count == 1 { return .int(Int64(bytes[0])) }
        let scalars = String(decoding: bytes, as: UTF8.self).unicodeScalars
        guard scalars.count == 1, let scalar = scalars.first else {
            throw TemplateError("malformed character constant")
        }
        return .int(Int64(scalar.value))
    }

    private mutating func quoted() throws(TemplateError) -> [UInt8] {
        let quote = rest.removeFirst()
        var bytes: [UInt8] = []
        while let byte = rest.popFirst(), byte != 10 {
            if byte == quote { return bytes }
            bytes += byte == UInt8(ascii: "\\") ? try escaped() : [byte]
        }
        throw TemplateError("unterminated quoted string")
    }

    private mutating func escaped() throws(TemplateError) -> [UInt8] {
        let invalid = TemplateError("invalid escape in a quoted string")
        guard let first = rest.first else { throw invalid }
        if !first.isDigit { rest.removeFirst() }
        if let byte = Self.escapes[first] { return [byte] }
        let counts: [Unicode.Scalar: Int] = ["x": 2, "u": 4, "U": 8]
        guard let count = first.isDigit ? 3 : counts[Unicode.Scalar(first)], rest.count >= count,
            let value = UInt32(
                String(decoding: rest.prefix(count), as: UTF8.self),
                radix: first.isDigit ? 8 : 16
            )
        else { throw invalid }
        rest = rest.dropFirst(count)
        if count <= 3, let byte = UInt8(exactly: value) { return [byte] }
        guard count > 3, let scalar = Unicode.Scalar(value) else { throw invalid }
        return Array(String(scalar).utf8)
    }

    // MARK: Bytes

    private mutating func take(_ text: String) -> Bool {
        guard rest.starts(with: text.utf8) else { return false }
        rest = rest.dropFirst(text.utf8.count)
        return true
    }

    private func index(of text: String, from start: Int? = nil) -> Int? {
        let wanted = Array(text.utf8)
        return ((start ?? rest.startIndex)..<rest.endIndex).first {
            rest[$0] == wanted[0] && rest[$0...].starts(with: wanted)
        }
    }
}

extension UInt8 {
    fileprivate var isSpace: Bool { self == 32 || self == 9 || self == 10 || self == 13 }
    fileprivate var isDigit: Bool { (48...57).contains(self) }
    fileprivate var isWord: Bool {
        isDigit || self == 0x5f || (97...122).contains(self | 0x20) || self >= 0x80
    }
}
