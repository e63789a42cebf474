import FoundationEssentials

/// Base64 (RFC 4648 §4): bytes as text.
package enum Base64 {
    /// The text with padding.
    package static func encode(_ bytes: [UInt8]) -> String { Data(bytes).base64EncodedString() }

    /// The bytes; nil if the text is invalid.
    ///
    /// Also accepts what Docker's clients send: the alphabet for URLs (§5), missing padding and line breaks.
    package static func decode(_ text: String) -> [UInt8]? {
        var digits = text.utf8.filter { $0 != 10 && $0 != 13 }.map {
            $0 == 45 ? 43 : $0 == 95 ? 47 : $0
        }
        let count = digits.firstIndex(of: 61) ?? digits.count
        let padding = [UInt8](repeating: 61, count: -count & 3)
        if count == digits.count { digits += padding }
        // `Data` takes any amount of padding.
        guard digits[count...] == padding[...] else { return nil }
        return Data(base64Encoded: Data(digits)).map { Array($0) }
    }
}
