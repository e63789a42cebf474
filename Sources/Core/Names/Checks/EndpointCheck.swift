package import Base

/// How a node finds out whether one of its endpoints works: `tcp:PORT` or `http:PORT/PATH`.
package struct EndpointCheck: Hashable, Sendable, CustomStringConvertible {
    /// The allowed seconds between two probes.
    package static let intervals = 1...86_400
    /// How much of a response is read to find its status.
    package static let responseBytesMax = 4096
    private static let pathBytesMax = 1024

    package let port: UInt16
    /// Nil for a check that only connects.
    let path: String?
    package var intervalSeconds = 10

    /// Returns nil unless the text has one of the two forms, with a path of printable ASCII.
    package init?(_ text: String) {
        let kind = text.prefix { $0 != ":" }
        let digits = text.dropFirst(kind.count + 1).prefix { $0 != "/" }
        let path = text[digits.endIndex...]
        guard kind == "http" || kind == "tcp" && path.isEmpty, digits.allSatisfy(\.isNumber),
            let port = UInt16(digits), port > 0,
            path.utf8.count <= Self.pathBytesMax,
            path.utf8.allSatisfy({ (0x21..<0x7f).contains($0) })
        else { return nil }
        self.port = port
        self.path = kind == "tcp" ? nil : path.isEmpty ? "/" : String(path)
    }

    package var description: String { path.map { "http:\(port)\($0)" } ?? "tcp:\(port)" }

    /// What a probe sends once it is connected; empty for a TCP check.
    package func request(to server: SocketEndpoint) -> [UInt8] {
        guard let path else { return [] }
        return Array(
            "GET \(path) HTTP/1.1\r\nHost: \(server)\r\nUser-Agent: waggle\r\nConnection: close\r\n\r\n"
                .utf8
        )
    }
}
