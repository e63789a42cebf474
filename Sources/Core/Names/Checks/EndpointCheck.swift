package import Base

/// How a node finds out whether one of its endpoints works: `tcp:PORT`, `http:PORT/PATH` or `https:PORT/PATH`.
package struct EndpointCheck: Hashable, Sendable, CustomStringConvertible {
    /// What a probe speaks.
    package enum Kind: String, Sendable {
        case tcp, http, https
    }

    /// The allowed seconds between two probes.
    package static let intervals = 1...86_400
    /// How much of a response is read to find its status, which may follow long interim responses.
    package static let responseBytesMax = 64 << 10
    /// How much is read in all before the connection is closed, so that a server can finish its response.
    package static let drainedBytesMax = 256 << 10
    private static let pathBytesMax = 1024

    package let kind: Kind
    package let port: UInt16
    /// Empty for a check that only connects.
    private let path: String
    package var intervalSeconds = 10
    /// For the `Host` header and the TLS server name, in place of the address; it follows `NameRule`.
    package var host: String?

    /// Returns nil unless the text has one of the forms, with a path of printable ASCII.
    package init?(_ text: String) {
        let word = text.prefix { $0 != ":" }
        let digits = text.dropFirst(word.count + 1).prefix { $0 != "/" }
        let path = text[digits.endIndex...]
        guard let kind = Kind(rawValue: String(word)), kind != .tcp || path.isEmpty,
            digits.allSatisfy(\.isNumber),
            let port = UInt16(digits), port > 0,
            path.utf8.count <= Self.pathBytesMax,
            path.utf8.allSatisfy({ (0x21..<0x7f).contains($0) })
        else { return nil }
        self.kind = kind
        self.port = port
        self.path = kind != .tcp && path.isEmpty ? "/" : String(path)
    }

    package var description: String { "\(kind.rawValue):\(port)\(path)" }

    /// The name to ask a TLS server for; an address is none (RFC 6066 §3).
    package var serverName: String? { host.flatMap { IPv4Address($0) == nil ? $0 : nil } }

    /// What a probe sends once it is connected; empty for a TCP check.
    package func request(to server: SocketEndpoint) -> [UInt8] {
        if kind == .tcp { return [] }
        // RFC 9110 §7.2
        let authority = host.map { port == (kind == .https ? 443 : 80) ? $0 : "\($0):\(port)" }
        return Array(
            "GET \(path) HTTP/1.1\r\nHost: \(authority ?? "\(server)")\r\nUser-Agent: waggle\r\nConnection: close\r\n\r\n"
                .utf8
        )
    }
}
