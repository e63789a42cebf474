/// Validates image references: `[HOST[:PORT]/]PATH[/PATH...][:TAG][@DIGEST]`.
///
/// Source: github.com/distribution/reference, "Grammar".
package enum ImageReference {
    /// The maximum length of the name without tag and digest, in bytes.
    static let nameBytesMax = 255
    static let tagBytesMax = 128

    /// The registry of an image; empty for the default one.
    static func registry(of text: String) -> Substring {
        let first = text.prefix { $0 != "/" }
        return text.contains("/") && looksLikeHost(first) && first != "docker.io" ? first : ""
    }

    private static func looksLikeHost(_ part: Substring) -> Bool {
        part.contains(".") || part.contains(":") || part == "localhost" || part != part.lowercased()
    }

    package static func isValid(_ text: String) -> Bool {
        var rest = Substring(text)
        if let at = rest.firstIndex(of: "@") {
            guard isDigest(rest[rest.index(after: at)...]) else { return false }
            rest = rest[..<at]
        }
        let lastPart = rest.lastIndex(of: "/").map { rest.index(after: $0) } ?? rest.startIndex
        if let colon = rest[lastPart...].firstIndex(of: ":") {
            guard isTag(rest[rest.index(after: colon)...]) else { return false }
            rest = rest[..<colon]
        }
        guard rest.utf8.count <= nameBytesMax else { return false }
        var parts = rest.split(separator: "/", omittingEmptySubsequences: false)
        // The first part is a host if it looks like one.
        if parts.count > 1, let first = parts.first, looksLikeHost(first) {
            guard isHost(first) else { return false }
            parts.removeFirst()
        }
        return !parts.isEmpty && parts.allSatisfy { isPath($0) }
    }

    /// `[a-z0-9]+`, joined by `.`, `_`, `__` or any number of `-`.
    private static func isPath(_ part: Substring) -> Bool {
        var separators: [UInt8] = []
        var isAfterWord = false
        for byte in part.utf8 {
            if (48...57).contains(byte) || (97...122).contains(byte) {
                let isJoined =
                    separators.isEmpty || separators == [46] || separators == [95]
                    || separators == [95, 95] || separators.allSatisfy { $0 == 45 }
                guard isJoined, isAfterWord || separators.isEmpty else { return false }
                separators = []
                isAfterWord = true
            } else {
                guard [45, 46, 95].contains(byte) else { return false }
                separators.append(byte)
            }
        }
        return isAfterWord && separators.isEmpty
    }

    private static func isHost(_ text: Substring) -> Bool {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard let name = parts.first, parts.count <= 2 else { return false }
        if parts.count == 2,
            parts[1].isEmpty || !parts[1].utf8.allSatisfy({ (48...57).contains($0) })
        {
            return false
        }
        return name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { label in
            guard let first = label.utf8.first, let last = label.utf8.last else { return false }
            return NameRule.isAlphanumeric(first) && NameRule.isAlphanumeric(last)
                && label.utf8.allSatisfy { NameRule.isAlphanumeric($0) || $0 == 45 }
        }
    }

    private static func isTag(_ text: Substring) -> Bool {
        guard let first = text.utf8.first, text.utf8.count <= tagBytesMax,
            NameRule.isAlphanumeric(first) || first == 95
        else { return false }
        return text.utf8.allSatisfy { NameRule.isAlphanumeric($0) || [45, 46, 95].contains($0) }
    }

    private static func isDigest(_ text: Substring) -> Bool {
        let parts = text.split(separator: ":", omittingEmptySubsequences: false)
        guard parts.count == 2, let first = parts[0].utf8.first, (97...122).contains(first | 32)
        else {
            return false
        }
        let isKind = parts[0].utf8.allSatisfy {
            NameRule.isAlphanumeric($0) || [43, 45, 46, 95].contains($0)
        }
        let isHex = parts[1].utf8.allSatisfy {
            (48...57).contains($0) || (97...102).contains($0) || (65...70).contains($0)
        }
        return isKind && isHex && parts[1].utf8.count >= 32
    }
}
