/// One word or symbol of Swift code with its line.
struct Token: Equatable {
    let text: String
    let line: Int
}

/// Splits Swift source into tokens.
///
/// Comments are dropped, a string literal becomes the token `""`, and the code in interpolations
/// is kept. Words in backticks keep them and thus match no keyword. This is no full lexer: it does
/// not support regex literals, and all symbols except `->` are single characters.
struct SwiftTokens {
    private let bytes: [UInt8]
    private var at = 0
    private var line = 1
    private var tokens: [Token] = []

    static func of(_ source: String) -> [Token] {
        var scanner = SwiftTokens(bytes: Array(source.utf8))
        scanner.scan(untilParenthesis: false)
        return scanner.tokens
    }

    private init(bytes: [UInt8]) {
        self.bytes = bytes
    }

    /// Scans code to the end, or to the `)` that closes an interpolation.
    private mutating func scan(untilParenthesis: Bool) {
        var depth = 0
        while let byte = peek() {
            switch byte {
            case UInt8(ascii: "\n"), UInt8(ascii: " "), UInt8(ascii: "\t"), UInt8(ascii: "\r"):
                advance()
            case UInt8(ascii: "/") where peek(1) == UInt8(ascii: "/"):
                while let next = peek(), next != UInt8(ascii: "\n") { advance() }
            case UInt8(ascii: "/") where peek(1) == UInt8(ascii: "*"):
                skipBlockComment()
            case UInt8(ascii: "\""):
                skipString(pounds: 0)
            case UInt8(ascii: "#") where poundsBeforeQuote != nil:
                skipString(pounds: poundsBeforeQuote ?? 0)
            case UInt8(ascii: "-") where peek(1) == UInt8(ascii: ">"):
                emit("->", bytes: 2)
            case _ where Self.isWord(byte):
                var end = at
                while end < bytes.count, Self.isWord(bytes[end]) { end += 1 }
                emit(String(decoding: bytes[at..<end], as: UTF8.self), bytes: end - at)
            default:
                if byte == UInt8(ascii: "(") { depth += 1 }
                if byte == UInt8(ascii: ")") {
                    if untilParenthesis, depth == 0 { return }
                    depth -= 1
                }
                emit(String(UnicodeScalar(byte)), bytes: 1)
            }
        }
    }

    /// The number of `#` before a quote here; nil without a quote.
    private var poundsBeforeQuote: Int? {
        var pounds = 0
        while peek(pounds) == UInt8(ascii: "#") { pounds += 1 }
        return pounds > 0 && peek(pounds) == UInt8(ascii: "\"") ? pounds : nil
    }

    private mutating func skipBlockComment() {
        var depth = 0
        repeat {
            if peek() == UInt8(ascii: "/"), peek(1) == UInt8(ascii: "*") {
                depth += 1
                advance(2)
            } else if peek() == UInt8(ascii: "*"), peek(1) == UInt8(ascii: "/") {
                depth -= 1
                advance(2)
            } else {
                advance()
            }
        } while depth > 0 && at < bytes.count
    }

    private mutating func skipString(pounds: Int) {
        tokens.append(Token(text: "\"\"", line: line))
        advance(pounds)
        let isLong = peek(1) == UInt8(ascii: "\"") && peek(2) == UInt8(ascii: "\"")
        let quotes = isLong ? 3 : 1
        advance(quotes)
        while let byte = peek() {
            if byte == UInt8(ascii: "\\"), hasPounds(pounds, from: 1) {
                advance(1 + pounds)
                if peek() == UInt8(ascii: "(") {
                    advance()
                    scan(untilParenthesis: true)
                }
                advance()
            } else if hasQuotes(quotes), hasPounds(pounds, from: quotes) {
                advance(quotes + pounds)
                return
            } else if byte == UInt8(ascii: "\n"), !isLong {
                return
            } else {
                advance()
            }
        }
    }

    private func hasQuotes(_ count: Int) -> Bool {
        (0..<count).allSatisfy { peek($0) == UInt8(ascii: "\"") }
    }

    private func hasPounds(_ count: Int, from offset: Int) -> Bool {
        (0..<count).allSatisfy { peek(offset + $0) == UInt8(ascii: "#") }
    }

    private mutating func emit(_ text: String, bytes count: Int) {
        tokens.append(Token(text: text, line: line))
        advance(count)
    }

    private func peek(_ offset: Int = 0) -> UInt8? {
        at + offset < bytes.count ? bytes[at + offset] : nil
    }

    private mutating func advance(_ count: Int = 1) {
        let end = min(at + count, bytes.count)
        while at < end {
            if bytes[at] == UInt8(ascii: "\n") { line += 1 }
            at += 1
        }
    }

    private static func isWord(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "_"), UInt8(ascii: "$"),
            UInt8(ascii: "`"), 0x80...0xff:
            true
        default:
            false
        }
    }
}
