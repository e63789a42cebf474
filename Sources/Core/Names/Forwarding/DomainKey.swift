package import Base

/// A key of `dns.domains`, in the forms that systemd-resolved, dnsmasq and CoreDNS have taught their users.
package struct DomainKey: Sendable {
    /// The domains that it means.
    package private(set) var domains: [DomainName] = []
    /// What to write instead of a part that no query would match; nil without one.
    package private(set) var advice: String?

    /// Reads a list with commas or spaces, whose entries may begin with `*.`, `~` or a dot.
    package init(_ text: String) {
        for var part in text.split(whereSeparator: { $0 == "," || $0.isWhitespace }) {
            part = part.drop { $0 == "~" || $0 == "*" && (part == "*" || part.hasPrefix("*.")) }
            if part.count > 1, part.first == "." { part.removeFirst() }
            let word = part.isEmpty ? "." : String(part)
            if let name = Self.domain(word) {
                domains.append(name)
            } else {
                let zone = CIDR(word).flatMap(Self.reverseZone)
                advice =
                    "write \(zone ?? "a domain such as corp.example") in place of \(word.printable())"
            }
        }
        if domains.isEmpty { advice = advice ?? "write a domain such as corp.example" }
    }

    private static func domain(_ word: String) -> DomainName? {
        if word == "." { return .root }
        if let name = NameRule.typed(word) {
            return IPAddress(name) == nil ? try? DomainName(name) : nil
        }
        // Escapes are deliberate, and reverse zones of small subnets have a slash (RFC 2317).
        return (try? DomainName(word)).flatMap {
            word.contains("\\") || ReverseName.isReverse($0) ? $0 : nil
        }
    }

    private static func reverseZone(_ subnet: CIDR) -> String? {
        let (whole, bits) = (ReverseName.name(of: subnet.network), subnet.network.isV6 ? 4 : 8)
        return "\(whole)".split(separator: ".").suffix(2 + subnet.prefixBits / bits).joined(
            separator: "."
        )
    }
}
