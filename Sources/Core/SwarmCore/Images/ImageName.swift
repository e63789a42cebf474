/// A reference to an image, such as `example.com/shop/web:2@sha256:DIGEST`.
package struct ImageName: Hashable, Sendable {
    /// The reference without its digest.
    package let tagged: String
    /// Such as `sha256:DIGEST`.
    package let digest: String?

    /// Splits any text; the engine decides whether it is valid.
    package init(_ text: String) {
        let halves = text.split(separator: "@", maxSplits: 1, omittingEmptySubsequences: false)
        (tagged, digest) = (String(halves[0]), halves.dropFirst().first.map { String($0) })
    }

    /// Without the tag, and without the parts that `docker` adds by default.
    package var repository: String {
        var name = tagged[...]
        if let colon = name.lastIndex(of: ":"), !name[colon...].contains("/") {
            name = name[..<colon]
        }
        for prefix in ["index.docker.io/", "docker.io/", "library/"] where name.hasPrefix(prefix) {
            name = name.dropFirst(prefix.count)
        }
        return String(name)
    }

    /// Equal for all spellings of one repository and tag.
    package var key: String {
        let last = tagged.split(separator: "/").last?.split(separator: ":") ?? []
        return "\(repository):\(last.count > 1 ? last[1] : "latest")"
    }
}
