import Base
import Names
import Testing

/// The effect of zone files on a search: wildcards, delegations, and precedence relative to
/// networks.
@Suite("Zones")
struct ZoneTests {
    private static let seed: UInt64 = 3
    private static let outside = SocketEndpoint(address: .v4(IPv4Address(192, 0, 2, 1)), port: 53)

    /// Parses `OWNER TYPE DATA`, where the data is an address, a name, or `-` for any.
    private static func zone(_ lines: [String]) throws -> StaticZone {
        StaticZone(
            try lines.map { line in
                let words = line.split(separator: " ")
                let type = try #require(RecordType(words[1]))
                let data: RecordData =
                    if let address = IPAddress(String(words[2])) {
                        RecordData(address)
                    } else if words[2]
                        == "-"
                    { .wire([0]) } else { .name(try DomainName(words[2])) }
                return .init(owner: try DomainName(words[0]), type: type, ttl: 5, data: data)
            }
        )
    }

    /// The verdict for a name in a sandbox on `net`, which contains `web`.
    private static func verdict(
        _ name: String,
        _ type: RecordType,
        _ lines: [String],
        domains: [UpstreamRoutes.Domain] = []
    ) throws -> String {
        var registry = Registry(policy: NamePolicy(), seed: seed)
        var endpoint = Endpoint(
            id: "web",
            network: try DomainName("net"),
            name: try DomainName("web")
        )
        endpoint.ipv4 = IPv4Address(10, 0, 1, 1)
        _ = try registry.apply(.addEndpoints([endpoint]), at: .zero)
        _ = registry.replace(zone: try zone(lines))
        let sandbox = Sandbox(
            name: "box",
            place: .address(outside),
            networks: [try DomainName("net")]
        )
        var directory = UpstreamDirectory()
        let routes = UpstreamRoutes(defaults: [UpstreamChoice(outside)], domains: domains)
        let view = registry.view(of: sandbox, routes: routes, directory: &directory)
        var key = NameKey(seed: seed)
        key.load(try DomainName(name))
        return switch view.verdict(key, type: type, in: registry.tables) {
        case .answer(let set):
            TextCompiler.values(set, view, registry.tables).joined(separator: " ")
        case .alias(_, let target): "-> \(target)"
        case .noData: "no data"
        case .nxDomain: "no name"
        case .forward(let group), .supplement(let group):
            "ask " + group.upstreams.map { "\($0.address.address)" }.joined(separator: " ")
        case .refuse: "refuse"
        case .synthetic: "synthetic"
        }
    }

    private static let delegated = [
        "x SOA -", "x NS ns.x", "ns.x A 10.0.0.1", "sub.x NS ns.sub.x", "sub.x NS ns2.x",
        "sub.x A 10.6.6.6", "ns.sub.x A 10.0.0.2", "ns.sub.x TXT -", "ns2.x AAAA fd00::2",
        "www.sub.x A 10.6.6.6", "far.x NS ns.elsewhere", "own.sub.x SOA -",
        "a.own.sub.x A 10.0.0.9",
        "deep.sub.x NS ns.deep.sub.x", "ns.deep.sub.x A 10.6.6.6", "*.x A 10.5.5.5",
    ]

    @Test(
        "names below a delegation are forwarded to its servers",
        arguments: [
            ("www.sub.x", RecordType.a, "ask 10.0.0.2 fd00::2"),
            ("sub.x", .a, "ask 10.0.0.2 fd00::2"),
            ("deep.sub.x", .ns, "ask 10.0.0.2 fd00::2"),
            ("a.b.c.sub.x", .txt, "ask 10.0.0.2 fd00::2"),
            ("y.deep.sub.x", .a, "ask 10.0.0.2 fd00::2"),
            ("ns.sub.x", .txt, "ask 10.0.0.2 fd00::2"),
            ("sub.x", .ns, "ns.sub.x ns2.x"), ("sub.x", .ds, "no data"),
            ("ns.sub.x", .a, "10.0.0.2"),
            ("a.far.x", .a, "ask 192.0.2.1"), ("far.x", .ns, "ns.elsewhere"),
            // A zone file below a delegation is authoritative again.
            ("a.own.sub.x", .a, "10.0.0.9"), ("b.own.sub.x", .a, "no name"),
            ("x", .ns, "ns.x"), ("other.x", .a, "10.5.5.5"), ("other.x", .aaaa, "no data"),
        ]
    )
    func delegation(name: String, type: RecordType, expected: String) throws {
        #expect(try Self.verdict(name, type, Self.delegated) == expected)
    }

    @Test("configured upstreams of a delegated domain take precedence over its own servers")
    func configured() throws {
        let server = SocketEndpoint(address: .v4(IPv4Address(192, 0, 2, 9)), port: 53)
        let domain = UpstreamRoutes.Domain(
            name: try DomainName("sub.x"),
            upstreams: [UpstreamChoice(server)]
        )
        #expect(
            try Self.verdict("www.sub.x", .a, Self.delegated, domains: [domain]) == "ask 192.0.2.9"
        )
    }

    @Test(
        "a domain with upstreams inside a zone file provides the names that the file lacks",
        arguments: [
            ("q.sub.x", "ask 192.0.2.9"), ("sub.x", "ask 192.0.2.9"), ("a.sub.x", "10.0.0.7"),
            ("b.a.sub.x", "ask 192.0.2.9"), ("q.x", "no name"), ("q.wild.x", "10.0.0.8"),
            ("q.in.wild.x", "ask 192.0.2.9"), ("x", "no data"),
        ]
    )
    func routed(name: String, expected: String) throws {
        let server = SocketEndpoint(address: .v4(IPv4Address(192, 0, 2, 9)), port: 53)
        let domains = try ["sub.x", "in.wild.x", "x"].map {
            UpstreamRoutes.Domain(name: try DomainName($0), upstreams: [UpstreamChoice(server)])
        }
        let lines = ["x SOA -", "a.sub.x A 10.0.0.7", "*.wild.x A 10.0.0.8"]
        #expect(try Self.verdict(name, .a, lines, domains: domains) == expected)
    }

    @Test("a network's own name may be an alias")
    func networkAlias() throws {
        #expect(try Self.verdict("net", .a, ["net CNAME www.example.com"]) == "-> www.example.com")
        #expect(try Self.verdict("net", .a, ["net SOA -"]) == "no data")
    }

    @Test(
        "a wildcard answers for unknown names of a network, but not for relative names",
        arguments: [
            ("web.net", "10.0.1.1"), ("web", "10.0.1.1"), ("nope.net", "10.5.5.5"),
            ("a.b.net", "10.5.5.5"), ("nope", "ask 192.0.2.1"),
            ("www.example.com", "ask 192.0.2.1"),
            ("x.left.net", "ask 10.0.0.3"),
        ]
    )
    func network(name: String, expected: String) throws {
        let lines = ["*.net A 10.5.5.5", "left.net NS ns.net", "ns.net A 10.0.0.3"]
        // Without a SOA record an NS record is an ordinary record and delegates nothing.
        let wanted = name == "x.left.net" ? "no name" : expected
        #expect(try Self.verdict(name, .a, lines) == wanted)
        #expect(try Self.verdict(name, .a, lines + ["net SOA -"]) == expected)
    }

    @Test("without a SOA record a zone file only provides its names and wildcards")
    func unclaimed() throws {
        let lines = ["*.w.y A 10.5.5.5", "a.b.w.y A 10.5.5.6", "h.y A 10.5.5.7"]
        let expected = [
            "q.w.y": "10.5.5.5", "a.b.w.y": "10.5.5.6", "c.b.w.y": "ask 192.0.2.1",
            "b.w.y": "ask 192.0.2.1", "w.y": "ask 192.0.2.1", "y": "ask 192.0.2.1",
            "q.h.y": "ask 192.0.2.1", "h.y": "10.5.5.7",
        ]
        for (name, verdict) in expected.sorted(by: { $0.key < $1.key }) {
            #expect(try Self.verdict(name, .a, lines) == verdict, "\(name)")
        }
    }

    @Test("an alias from a wildcard is followed")
    func alias() throws {
        #expect(
            try Self.verdict("q.x", .a, ["x SOA -", "*.x CNAME www.example.com"])
                == "-> www.example.com"
        )
    }
}
