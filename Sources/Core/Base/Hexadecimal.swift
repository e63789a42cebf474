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

extension [UInt8] {
    /// Reads two hexadecimal digits for each byte; nil for any other text.
    package init?(hexadecimal text: some StringProtocol) {
        let digits = text.compactMap(\.hexDigitValue)
        guard digits.count == text.utf8.count, digits.count.isMultiple(of: 2) else { return nil }
        self = stride(from: 0, to: digits.count, by: 2).map {
            UInt8(digits[$0] << 4 | digits[$0 + 1])
        }
    }
}
