package import Base

/// The doctor's test of one server to which the resolver forwards queries.
package struct UpstreamCheck: Hashable, Sendable, Codable {
    package enum Result: String, Hashable, Sendable, Codable {
        case works
        case silent = "does not answer"
        case refuses = "answers REFUSED"
        case fails = "answers SERVFAIL"
        case notAsked
    }

    let server: String
    /// Its key in `dns.domains`; nil for a default server.
    let domain: String?
    package var result = Result.notAsked

    package init(_ server: SocketEndpoint, domain: DomainName?) {
        self.server = "\(server)"
        self.domain = domain.map { "\($0)" }
    }

    /// Queries of which a working server answers at least one; some refuse those about the root.
    package var queries: [[UInt8]] {
        (domain.map { [$0] } ?? [".", "example.com"]).map { name in
            let labels = (try? DomainName(name))?.bytes ?? []
            // Recursion desired, one question, of type SOA.
            return [0x57, 0x44, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0] + labels + [0, 0, 6, 0, 1]
        }
    }

    /// Sets the result from the replies that have come.
    package mutating func take(_ replies: [[UInt8]]) {
        let codes = replies.filter { $0.count >= 12 }.map { $0[3] & 0xf }
        if codes.contains(where: { $0 != 2 && $0 != 5 }) {
            result = .works
        } else {
            result = codes.isEmpty ? .silent : codes.contains(2) ? .fails : .refuses
        }
    }

    /// The checks that count while no query fails: a machine without any working name server may need none.
    package static func withoutNeed(_ all: [UpstreamCheck]) -> [UpstreamCheck] {
        all.contains { $0.domain == nil && $0.result == .works }
            ? all : all.filter { $0.domain != nil }
    }

    private var subject: String {
        "the upstream DNS server \(server)" + (domain.map { " of \($0)" } ?? "")
    }

    func finding(of node: String) -> Finding? {
        guard result != .works, skipped(of: node) == nil else { return nil }
        let place = domain == nil ? "/etc/resolv.conf or dns.upstreams" : "dns.domains"
        return Finding(
            node,
            .upstreams,
            "\(subject) \(result.rawValue)",
            fix: "repair that server, or name another one in \(place)"
        )
    }

    func skipped(of node: String) -> SkippedCheck? {
        if result == .notAsked {
            return SkippedCheck(
                node,
                .upstreams,
                subject,
                why: "the doctor cannot send a query there"
            )
        }
        // dnsmasq refuses a domain of which it only knows some hosts.
        guard result == .refuses, domain != nil else { return nil }
        return SkippedCheck(
            node,
            .upstreams,
            subject,
            why: "it answers REFUSED for the domain itself"
        )
    }
}
