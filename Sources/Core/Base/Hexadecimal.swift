extension BinaryInteger {
    /// The number in lower-case hexadecimal, with zeros in front up to this many digits.
    package func hexadecimal(digits: Int) -> String {
        let text = String(self, radix: 16)
        return String(repeating: "0", count: Swift.max(0, digits - text.utf8.count)) + text
    }
}

extension Sequence<UInt8> {
    /// Two lower-case hexadecimal digits for each byte.
    package func hexadecimal(separator: String = "") -> String {
        map { $0.hexadecimal(digits: 2) }.joined(separator: separator)
    }
}
