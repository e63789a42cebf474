package import Base

/// The content of a resolv.conf (resolv.conf(5)), parsed leniently.
///
/// The parser accepts everything that the C library accepts. An invalid line causes a warning and
/// never invalidates the rest; letter case does not matter. In a container's file our own address,
/// 127.0.0.11, is ignored, because forwarding to it would be a loop.
package struct ResolvConf: Hashable, Sendable {
    /// A resolver's address, with the interface of a link-local one.
    package struct NameServer: Hashable, Sendable {
        /// The port is always 53.
        package let endpoint: SocketEndpoint
        package let scope: InterfaceScope?

        package init(endpoint: SocketEndpoint, scope: InterfaceScope? = nil) {
            self.endpoint = endpoint
            self.scope = scope
        }

        /// Parses an address in any notation that the C library accepts.
        ///
        /// 0.0.0.0 and `::` mean the loopback address, as for any client on this host.
        init?(_ word: Substring) {
            let parts = word.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
            scope = parts.count == 2 ? InterfaceScope(parts[1]) : nil
            if parts.count == 2, scope == nil { return nil }
            let address: IPAddress
            if let v4 = IPv4Address(likeLibrary: parts[0]), scope == nil {
                address = .v4(v4.value == 0 ? IPv4Address(127, 0, 0, 1) : v4)
            } else if let v6 = IPv6Address(parts[0]) {
                let isAny = v6.high == 0 && v6.low == 0
                address = .v6(isAny ? IPv6Address(high: 0, low: 1) : v6)
            } else {
                return nil
            }
            endpoint = SocketEndpoint(address: address, port: 53)
        }
    }

    /// The address of the resolver in every container.
    package static let ownAddress = IPAddress.v4(IPv4Address(127, 0, 0, 11))
    /// Maximum in glibc, which reduces larger values to it (resolv.conf(5)).
    package static let ndotsMax = 15

    /// In the order of the file, without duplicates.
    package private(set) var nameServers: [NameServer] = []
    /// The last `search` or `domain` line wins, as in glibc.
    package private(set) var search: [DomainName] = []
    /// `search` as written, for the rewritten file.
    ///
    /// Excludes the root and invalid names, which would end every search in musl and glibc.
    package private(set) var searchWords: [String] = []
    /// Lines with other keywords, as written.
    package private(set) var otherLines: [String] = []
    /// Words in place of a server that are not addresses.
    package private(set) var invalidServers: [String] = []
    /// Names with at least this many dots are tried unchanged first; nil if the file does not
    /// specify it.
    package private(set) var ndots: Int?
    /// All options in lower case and in order.
    package private(set) var options: [String] = []
    /// Ignored parts, one sentence each with the line number.
    package private(set) var warnings: [String] = []
    private let own: IPAddress?

    /// `own` is a server to ignore; nil for the host's own file, where 127.0.0.11 is another
    /// resolver.
    package init(_ text: String, own: IPAddress? = Self.ownAddress) {
        self.own = own
        let lines = text.split(
            omittingEmptySubsequences: false,
            whereSeparator: \.isNewline
        )
        for (index, line) in lines.enumerated() {
            read(line, number: index + 1)
        }
    }

    /// The servers that a program on this host would ask: 127.0.0.1 if the file names none.
    package var askedServers: [NameServer] {
        if !nameServers.isEmpty { return nameServers }
        let own = IPAddress.v4(IPv4Address(127, 0, 0, 1))
        return [NameServer(endpoint: SocketEndpoint(address: own, port: 53))]
    }

    /// Whether queries use TCP only.
    package var asksOverTCP: Bool { options.contains("use-vc") }

    private mutating func read(_ line: Substring, number: Int) {
        // glibc accepts comments only at the start of a line; elsewhere they are a common mistake.
        let code = line.prefix { $0 != "#" && $0 != ";" }
        var words = code.split(whereSeparator: \.isWhitespace)[...]
        guard let keyword = words.popFirst() else { return }
        switch keyword.lowercased() {
        case "nameserver": readServers(words, number: number)
        case "search", "domain": readSearch(words, number: number)
        case "options": readOptions(words, number: number)
        // sortlist orders addresses inside glibc and does not concern a forwarder.
        case "sortlist": otherLines.append(Self.trimmed(line))
        default:
            warn(number, "\(keyword) is not a keyword")
            otherLines.append(Self.trimmed(line))
        }
    }

    private mutating func readServers(_ words: ArraySlice<Substring>, number: Int) {
        if words.isEmpty { warn(number, "nameserver has no address") }
        if words.count > 1 { warn(number, "nameserver has more than one address; all are used") }
        for word in words {
            guard let server = NameServer(word) else {
                warn(number, "\(word) is not an IP address")
                invalidServers.append(String(word))
                continue
            }
            if server.endpoint.address == own {
                warn(number, "\(word) is this resolver itself")
                continue
            }
            if !nameServers.contains(server) { nameServers.append(server) }
        }
    }

    private mutating func readSearch(_ words: ArraySlice<Substring>, number: Int) {
        search = []
        searchWords = []
        for word in words {
            guard let name = try? DomainName(word) else {
                warn(number, "\(word) is not a domain name")
                continue
            }
            if name.isRoot || search.contains(name) { continue }
            search.append(name)
            searchWords.append(String(word))
        }
    }

    private mutating func readOptions(_ words: ArraySlice<Substring>, number: Int) {
        for word in words.map({ $0.lowercased() }) {
            if word.hasPrefix("ndots:") {
                guard let value = Int(word.dropFirst("ndots:".count)), value >= 0 else {
                    warn(number, "\(word) has no number")
                    continue
                }
                ndots = min(value, Self.ndotsMax)
            }
            options.append(word)
        }
    }

    private static func trimmed(_ line: Substring) -> String {
        let words = line.drop { $0.isWhitespace }
        let end = words.lastIndex { !$0.isWhitespace }.map { words.index(after: $0) }
        return String(words[..<(end ?? words.startIndex)])
    }

    private mutating func warn(_ number: Int, _ what: String) {
        warnings.append("line \(number): \(what)")
    }
}
