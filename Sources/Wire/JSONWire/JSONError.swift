package import Base

/// Reason to reject a JSON document, with its position.
package struct JSONError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The violated rule.
    package enum Reason: Hashable, Sendable {
        case tooLarge(bytes: Int, limit: Int)
        case tooDeep(limit: Int)
        case tooManyValues(limit: Int)
        case ended
        /// The invalid byte and what was expected.
        case unexpected(byte: UInt8, wanted: String)
        /// The first byte after the document.
        case trailing(byte: UInt8)
        case duplicateKey(String)
        case badEscape
        case badNumber
        case badUTF8
        case encoding(SavedText.Unmarked)
        /// A byte below 0x20 inside a string.
        case control(byte: UInt8)
    }

    package let reason: Reason
    /// Starts at 1.
    package let line: Int
    /// Position in the line in bytes, starting at 1.
    package let column: Int

    package var description: String { "line \(line), column \(column): \(reason.text)" }
}

extension JSONError.Reason {
    fileprivate var text: String {
        switch self {
        case .tooLarge(let bytes, let limit):
            "the document has \(bytes) bytes, the limit is \(limit)"
        case .tooDeep(let limit): "nested deeper than \(limit) levels"
        case .tooManyValues(let limit): "more than \(limit) values"
        case .ended: "the document ends too early"
        case .unexpected(let byte, let wanted):
            "found \(JSONError.shown(byte)), wanted \(wanted)"
        case .trailing(let byte): "found \(JSONError.shown(byte)), wanted the end of the document"
        case .duplicateKey(let key): "the key \"\(key.onOneLine)\" appears twice in one object"
        case .badEscape: "invalid escape sequence"
        case .badNumber: "invalid number"
        case .badUTF8: "the text is not UTF-8"
        case .encoding(let fault): "\(fault)"
        case .control(let byte):
            "control character \(JSONError.shown(byte)) in a string; write it as an escape"
        }
    }
}

extension String {
    /// The text with control characters escaped as in JSON, so that an error with any key stays on
    /// one line.
    var onOneLine: String { String(JSONValue.string(self).description.dropFirst().dropLast()) }
}

extension JSONError {
    fileprivate static func shown(_ byte: UInt8) -> String {
        if (0x21...0x7e).contains(byte) { return "'\(UnicodeScalar(byte))'" }
        return "byte 0x" + byte.hexadecimal(digits: 2)
    }
}
