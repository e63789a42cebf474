/// Makes text from outside fit for messages and terminals.
extension String {
    /// At most `bytes` bytes, cut between two characters; `…` marks the cut.
    package func clipped(to bytes: Int) -> String {
        if utf8.count <= bytes { return self }
        var end = utf8.index(startIndex, offsetBy: Swift.max(0, bytes - "…".utf8.count))
        while end > startIndex, utf8[end] & 0xc0 == 0x80 { end = utf8.index(before: end) }
        return String(decoding: utf8[..<end], as: UTF8.self) + "…"
    }

    /// The text with `?` for each character that controls a terminal or reverses the writing direction.
    ///
    /// `keepsLayout`: whether line feeds and tabs stay.
    package func printable(keepsLayout: Bool = false) -> String {
        func stays(_ scalar: Unicode.Scalar) -> Bool {
            switch scalar.value {
            case 0x09, 0x0a: keepsLayout
            case ..<0x20, 0x7f...0x9f, 0x2028...0x202e, 0x2066...0x2069: false
            default: true
            }
        }
        if unicodeScalars.allSatisfy(stays) { return self }
        return String(UnicodeScalarView(unicodeScalars.map { stays($0) ? $0 : "?" }))
    }
}

extension String {
    /// As the last argument of a printed command, where it must not pass for a flag.
    package var asArgument: String { hasPrefix("-") ? "-- " + self : self }
}
