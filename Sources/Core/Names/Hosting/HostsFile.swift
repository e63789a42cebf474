package import Base

/// A container's hosts file with its own name.
///
/// A container resolves its own name through this file, not through DNS. Existing lines stay. A
/// new file, or one without `localhost`, gets the usual lines first.
package enum HostsFile {
    /// The new file.
    ///
    /// `original` is the old one; nil if it does not exist. `hostname` gets one line per address,
    /// followed by its first label if it has several.
    package static func text(
        _ original: String?,
        hostname: String?,
        addresses: [IPAddress]
    ) -> String {
        let old = original ?? ""
        let entries = old.split(whereSeparator: \.isNewline).map { line in
            line.prefix { $0 != "#" }.split(whereSeparator: \.isWhitespace).map {
                $0.lowercased()
            }
        }
        var text = ""
        if !entries.contains(where: { $0.dropFirst().contains("localhost") }) { text += usual }
        text += old
        if !text.isEmpty, text.last?.isNewline != true { text += "\n" }
        guard let hostname, !hostname.isEmpty else { return text }
        let short = hostname.split(separator: ".").first.map { String($0) } ?? hostname
        for address in addresses {
            let isThere = entries.contains { words in
                words.first.flatMap { IPAddress($0) } == address
                    && words.dropFirst().contains(hostname.lowercased())
            }
            if isThere { continue }
            text += "\(address)\t\(hostname)" + (short == hostname ? "\n" : " \(short)\n")
        }
        return text
    }

    /// The file without the lines of these addresses.
    package static func text(_ original: String, without addresses: [IPAddress]) -> String {
        original.split(separator: "\n", omittingEmptySubsequences: false).filter { line in
            IPAddress(String(line.prefix { !$0.isWhitespace })).map { !addresses.contains($0) }
                ?? true
        }
        .joined(separator: "\n")
    }

    private static let usual = """
        127.0.0.1\tlocalhost
        ::1\tlocalhost ip6-localhost ip6-loopback
        fe00::\tip6-localnet
        ff00::\tip6-mcastprefix
        ff02::1\tip6-allnodes
        ff02::2\tip6-allrouters

        """
}
