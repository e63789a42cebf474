import Base

/// Limits for a JSON document.
package struct JSONLimits: Sendable, Hashable {
    /// Maximum size of the document.
    package var bytesMax: Int
    /// Maximum nesting of arrays and objects.
    package var depthMax: Int
    /// Maximum number of values; bounds memory, since `[]` costs more than its two bytes.
    package var valueCountMax: Int
    /// Whether the last of several members with one key replaces the others.
    ///
    /// Other programs read such documents so; without this, the parser refuses them.
    package var keepsLastDuplicate: Bool

    package init(
        bytesMax: Int,
        depthMax: Int = 32,
        valueCountMax: Int = 4_000_000,
        keepsLastDuplicate: Bool = false
    ) {
        self.bytesMax = bytesMax
        self.depthMax = depthMax
        self.valueCountMax = valueCountMax
        self.keepsLastDuplicate = keepsLastDuplicate
    }

    /// Limits for configuration files: 16 MiB.
    package static let document = JSONLimits(bytesMax: 16 << 20)
    /// Limits for the body of a request from another program: 4 MiB and 200,000 values.
    ///
    /// The largest is a config of 1 MB in base64.
    package static let request = JSONLimits(
        bytesMax: 4 << 20,
        valueCountMax: 200_000,
        keepsLastDuplicate: true
    )
}

extension JSONValue {
    /// Parses a JSON document (RFC 8259) without comments, trailing commas or duplicate keys.
    ///
    /// Throws: `JSONError` with the position of the first byte that violates a rule or a limit.
    package init(parsing bytes: [UInt8], limits: JSONLimits = .document) throws(JSONError) {
        var parser = JSONParser(bytes: bytes, limits: limits)
        self = try parser.document()
    }

    /// Parses the content of a file, which may have a byte-order mark.
    package init(file bytes: [UInt8], limits: JSONLimits = .document) throws(JSONError) {
        let text: [UInt8]
        do {
            text = try SavedText.utf8(bytes)
        } catch {
            throw JSONError(reason: .encoding(error), line: 1, column: 1)
        }
        try self.init(parsing: text, limits: limits)
    }

    package init(parsing text: String, limits: JSONLimits = .document) throws(JSONError) {
        try self.init(parsing: Array(text.utf8), limits: limits)
    }
}

/// A recursive-descent parser; the depth limit bounds the stack.
private struct JSONParser {
    private static let numberBytesMax = 64
    /// Up to this many members, a linear search for duplicates is faster than a dictionary.
    private static let linearSearchMax = 16

    let bytes: [UInt8]
    let limits: JSONLimits
    private var at = 0
    private var depth = 0
    private var values = 0

    init(bytes: [UInt8], limits: JSONLimits) {
        self.bytes = bytes
        self.limits = limits
    }

    mutating func document() throws(JSONError) -> JSONValue {
        if bytes.count > limits.bytesMax {
            throw error(.tooLarge(bytes: bytes.count, limit: limits.bytesMax))
        }
        let value = try value()
        skipSpace()
        if at < bytes.count {
            throw error(.trailing(byte: bytes[at]))
        }
        return value
    }

    private mutating func value() throws(JSONError) -> JSONValue {
        skipSpace()
        values += 1
        if values > limits.valueCountMax {
            throw error(.tooManyValues(limit: limits.valueCountMax))
        }
        let first = try peek()
        switch first {
        case UInt8(ascii: "{"): return try object()
        case UInt8(ascii: "["): return try array()
        case UInt8(ascii: "\""): return .string(try string())
        case UInt8(ascii: "-"), UInt8(ascii: "0")...UInt8(ascii: "9"): return try number()
        case UInt8(ascii: "t"): return try word("true", .bool(true))
        case UInt8(ascii: "f"): return try word("false", .bool(false))
        case UInt8(ascii: "n"): return try word("null", .null)
        default: throw error(.unexpected(byte: first, wanted: "a value"))
        }
    }

    private mutating func object() throws(JSONError) -> JSONValue {
        try descend()
        var members: [JSONMember] = []
        var places: [String: Int] = [:]
        skipSpace()
        if try take(UInt8(ascii: "}")) { return ascend(.object([])) }
        while true {
            skipSpace()
            let keyStart = at
            guard try peek() == UInt8(ascii: "\"") else {
                throw error(.unexpected(byte: try peek(), wanted: "a key in quotes"))
            }
            let key = try string()
            let known =
                places.isEmpty ? members.firstIndex { $0.key == key } : places[key]
            if known != nil, !limits.keepsLastDuplicate {
                throw error(.duplicateKey(key), at: keyStart)
            }
            skipSpace()
            guard try take(UInt8(ascii: ":")) else {
                throw error(.unexpected(byte: try peek(), wanted: "':'"))
            }
            let value = try value()
            if let known {
                members[known].value = value
            } else {
                members.append(JSONMember(key, value))
                if !places.isEmpty { places[key] = members.count - 1 }
            }
            if members.count == Self.linearSearchMax, places.isEmpty {
                for (place, member) in members.enumerated() { places[member.key] = place }
            }
            skipSpace()
            if try take(UInt8(ascii: "}")) { return ascend(.object(members)) }
            guard try take(UInt8(ascii: ",")) else {
                throw error(.unexpected(byte: try peek(), wanted: "',' or '}'"))
            }
        }
    }

    private mutating func array() throws(JSONError) -> JSONValue {
        try descend()
        var elements: [JSONValue] = []
        skipSpace()
        if try take(UInt8(ascii: "]")) { return ascend(.array([])) }
        while true {
            elements.append(try value())
            skipSpace()
            if try take(UInt8(ascii: "]")) { return ascend(.array(elements)) }
            guard try take(UInt8(ascii: ",")) else {
                throw error(.unexpected(byte: try peek(), wanted: "',' or ']'"))
            }
        }
    }

    /// Parses a string from its opening quote; stops after the closing one.
    private mutating func string() throws(JSONError) -> String {
        at += 1
        let start = at
        var unescaped: [UInt8] = []
        var copied = start
        while true {
            let byte = try peek()
            switch byte {
            case UInt8(ascii: "\""):
                let tail = bytes[copied..<at]
                let text =
                    copied == start
                    ? String(validating: tail, as: UTF8.self)
                    : String(validating: unescaped + tail, as: UTF8.self)
                guard let text else { throw error(.badUTF8, at: start) }
                at += 1
                return text
            case UInt8(ascii: "\\"):
                unescaped += bytes[copied..<at]
                unescaped += Array(String(try escape()).utf8)
                copied = at
            case 0..<0x20: throw error(.control(byte: byte))
            default: at += 1
            }
        }
    }

    private mutating func escape() throws(JSONError) -> Unicode.Scalar {
        let start = at
        at += 1
        let kind = try peek()
        at += 1
        switch kind {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"), UInt8(ascii: "/"): return UnicodeScalar(kind)
        case UInt8(ascii: "b"): return "\u{8}"
        case UInt8(ascii: "f"): return "\u{c}"
        case UInt8(ascii: "n"): return "\n"
        case UInt8(ascii: "r"): return "\r"
        case UInt8(ascii: "t"): return "\t"
        case UInt8(ascii: "u"): break
        default: throw error(.badEscape, at: start)
        }
        let unit = try hexUnit(start)
        if let scalar = Unicode.Scalar(unit) { return scalar }
        // A high surrogate must be followed by a low one.
        guard unit < 0xdc00, at + 1 < bytes.count, bytes[at] == UInt8(ascii: "\\"),
            bytes[at + 1] == UInt8(ascii: "u")
        else { throw error(.badEscape, at: start) }
        at += 2
        let low = try hexUnit(start)
        guard (0xdc00...0xdfff).contains(low),
            let scalar = Unicode.Scalar(0x10000 + (unit - 0xd800) << 10 + (low - 0xdc00))
        else { throw error(.badEscape, at: start) }
        return scalar
    }

    private mutating func hexUnit(_ start: Int) throws(JSONError) -> UInt32 {
        var unit: UInt32 = 0
        for _ in 0..<4 {
            let byte = try peek()
            guard let digit = Character(UnicodeScalar(byte)).hexDigitValue else {
                throw error(.badEscape, at: start)
            }
            unit = unit << 4 | UInt32(digit)
            at += 1
        }
        return unit
    }

    private mutating func number() throws(JSONError) -> JSONValue {
        let start = at
        if bytes[at] == UInt8(ascii: "-") { at += 1 }
        let whole = digits()
        var good = whole == 1 || whole > 1 && bytes[at - whole] != UInt8(ascii: "0")
        if at < bytes.count, bytes[at] == UInt8(ascii: ".") {
            at += 1
            good = digits() > 0 && good
        }
        if at < bytes.count, bytes[at] | 0x20 == UInt8(ascii: "e") {
            at += 1
            if at < bytes.count, bytes[at] == UInt8(ascii: "+") || bytes[at] == UInt8(ascii: "-") {
                at += 1
            }
            good = digits() > 0 && good
        }
        guard good, at - start <= Self.numberBytesMax else { throw error(.badNumber, at: start) }
        return .number(JSONNumber(trusted: String(decoding: bytes[start..<at], as: UTF8.self)))
    }

    private mutating func digits() -> Int {
        let start = at
        while at < bytes.count, (48...57).contains(bytes[at]) { at += 1 }
        return at - start
    }

    private mutating func word(_ word: String, _ value: JSONValue) throws(JSONError) -> JSONValue {
        let start = at
        for wanted in word.utf8 {
            let found = try peek()
            guard found == wanted else {
                throw error(.unexpected(byte: bytes[start], wanted: "a value"), at: start)
            }
            at += 1
        }
        return value
    }

    private mutating func descend() throws(JSONError) {
        depth += 1
        if depth > limits.depthMax { throw error(.tooDeep(limit: limits.depthMax)) }
        at += 1
    }

    private mutating func ascend(_ value: JSONValue) -> JSONValue {
        depth -= 1
        return value
    }

    private func peek() throws(JSONError) -> UInt8 {
        if at >= bytes.count { throw error(.ended) }
        return bytes[at]
    }

    private mutating func take(_ byte: UInt8) throws(JSONError) -> Bool {
        guard try peek() == byte else { return false }
        at += 1
        return true
    }

    private mutating func skipSpace() {
        while at < bytes.count {
            switch bytes[at] {
            case 0x20, 0x09, 0x0a, 0x0d: at += 1
            default: return
            }
        }
    }

    private func error(_ reason: JSONError.Reason, at place: Int? = nil) -> JSONError {
        var line = 1
        var column = 1
        for byte in bytes.prefix(place ?? at) {
            if byte == 0x0a {
                line += 1
                column = 1
            } else {
                column += 1
            }
        }
        return JSONError(reason: reason, line: line, column: column)
    }
}
