import Base
import Names
import Testing

/// The destination of a name that no local source knows: an upstream, unless the name belongs to
/// the client's host, this resolver, or no server at all.
@Suite("Names outside the local data")
struct SpecialNamesTests {
    enum Outcome: Equatable, Sendable {
        case forward([Upstream])
        case noData, nxDomain, blocked, refused, other
    }

    private static let publicServer = SocketEndpoint(
        address: .v4(IPv4Address(9, 9, 9, 9)),
        port: 53
    )
    private static let nearServer = SocketEndpoint(
        address: .v4(IPv4Address(10, 0, 1, 53)),
        port: 53
    )

    private static func registry(_ profile: NamePolicy.Profile = .waggle) throws -> Registry {
        var registry = Registry(policy: NamePolicy(profile: profile), seed: 21)
        var web = Endpoint(
            id: "web",
            network: try DomainName("svc.prod"),
            name: try DomainName("web")
        )
        web.ipv4 = IPv4Address(10, 0, 1, 2)
        let subnets = [CIDR("10.0.1.0/24")].compactMap(\.self)
        _ = try registry.apply(.attach(web.network, subnets: subnets, origin: .command), at: .zero)
        _ = try registry.apply(.addEndpoints([web]), at: .zero)
        return registry
    }

    /// The result of a query in a sandbox at 127.0.0.11 in its own namespace.
    static func outcome(
        _ name: String,
        _ type: RecordType = .a,
        profile: NamePolicy.Profile = .waggle,
        found: FoundSettings = FoundSettings(),
        _ change: (inout Sandbox) -> Void = { _ in }
    ) throws -> Outcome {
        let registry = try Self.registry(profile)
        var sandbox = Sandbox(
            name: "box",
            place: .namespace(path: "/run/netns/box"),
            networks: [try DomainName("svc.prod")]
        )
        change(&sandbox)
        var directory = UpstreamDirectory()
        let view = registry.view(
            of: sandbox,
            routes: UpstreamRoutes(defaults: [UpstreamChoice(publicServer)]),
            found: found,
            directory: &directory
        )
        var key = NameKey(seed: 21)
        key.load(try DomainName(name))
        return switch view.verdict(key, type: type, in: registry.tables) {
        case .forward(let group): .forward(group.upstreams)
        case .noData: .noData
        case .nxDomain(let absence): absence.isBlocked ? .blocked : .nxDomain
        case .refuse: .refused
        case .answer, .alias, .synthetic, .supplement: .other
        }
    }

    private static func isForwarded(_ name: String, _ type: RecordType = .a) throws -> Bool {
        if case .forward = try outcome(name, type) { return true }
        return false
    }

    @Test(
        "private and special-use names are forwarded, whatever the upstream's address",
        arguments: [
            "nas.home.arpa", "home.arpa", "dc1.corp.local", "printer.local", "shop.test",
            "git.corp.internal", "x.alt", "5.1.168.192.in-addr.arpa", "1.2.0.192.in-addr.arpa",
            "9.0.0.127.in-addr.arpa", "8.e.f.ip6.arpa", "1.2.16.172.in-addr.arpa",
            // `tasks.NAME` belongs to a service, but a domain called tasks does not.
            "tasks.org", "tasks.example.org", "_dmarc.example.org",
        ]
    )
    func forwarded(name: String) throws {
        for type in [RecordType.a, .aaaa, .ptr, .soa, .txt] {
            #expect(try Self.isForwarded(name, type), "\(type)")
        }
    }

    @Test("public names that begin with `tasks` are forwarded, and so is any in the profile docker")
    func tasks() throws {
        #expect(try Self.isForwarded("tasks.example.com", .a) && Self.isForwarded("tasks.org", .a))
        #expect(try Self.outcome("tasks.nope", profile: .docker) != .nxDomain)
    }

    @Test(
        "reserved names are not forwarded",
        arguments: [
            ("x.invalid", Outcome.nxDomain), ("x.onion", .nxDomain), ("ONION", .nxDomain),
            ("localhost", .other), ("a.localhost", .other), ("1.0.0.127.in-addr.arpa", .noData),
            ("_dns.resolver.arpa", .noData), ("77.1.0.10.in-addr.arpa", .nxDomain),
            ("1.0.10.in-addr.arpa", .noData), ("nope.svc.prod", .nxDomain),
            ("tasks.nope.svc.prod", .nxDomain), ("_x._tcp.web", .nxDomain),
            ("tasks.nope", .nxDomain),
        ]
    )
    func cached(name: String, outcome: Outcome) throws {
        #expect(try Self.outcome(name) == outcome)
    }

    // MARK: Internal sandboxes

    @Test(
        "an internal sandbox answers NXDOMAIN for outside names of every type",
        arguments: [
            "www.example.net", "web.corp.example", "nas.home.arpa", "nope", "4.4.8.8.in-addr.arpa",
        ]
    )
    func blocked(name: String) throws {
        for type in [RecordType.a, .aaaa, .any, .ptr, .mx] {
            #expect(try Self.outcome(name, type) { $0.isInternal = true } == .blocked)
        }
    }

    @Test("names above local ones get NODATA", arguments: [".", "prod", "10.in-addr.arpa"])
    func above(name: String) throws {
        #expect(try Self.outcome(name, .ns) { $0.isInternal = true } == .noData)
    }

    @Test("an internal sandbox asks a configured server on one of its networks from its namespace")
    func near() throws {
        let inside = Upstream(Self.nearServer, from: .sandbox("box"))
        let given = try Self.outcome("www.example.net") {
            $0.isInternal = true
            $0.upstreams = [UpstreamChoice(Self.publicServer), UpstreamChoice(Self.nearServer)]
        }
        #expect(given == .forward([inside]))
        let named = FoundSettings(upstreams: [UpstreamChoice(Self.nearServer, fromSandbox: true)])
        let found = try Self.outcome("www.example.net", found: named) { $0.isInternal = true }
        var engines = inside
        engines.isEngines = true
        #expect(found == .forward([engines]))
        let outside = FoundSettings(
            upstreams: [UpstreamChoice(Self.publicServer, fromSandbox: true)]
        )
        let none = try Self.outcome("www.example.net", found: outside) { $0.isInternal = true }
        #expect(none == .blocked)
        // This also applies to other sandboxes, since the server may be reachable only from there.
        let ordinary = try Self.outcome("www.example.net") {
            $0.upstreams = [UpstreamChoice(Self.nearServer), UpstreamChoice(Self.publicServer)]
        }
        #expect(ordinary == .forward([inside, Upstream(Self.publicServer)]))
    }

    // MARK: Profile docker

    @Test(
        "the docker profile forwards the same names as dockerd 20.10.24",
        arguments: [
            // Mail goes to the address of a name without MX (RFC 5321), so MX gets NODATA instead
            // of NXDOMAIN.
            ("web", RecordType.mx, false, false), ("web.svc.prod", .mx, false, false),
            ("nope", .mx, false, true), ("web", .txt, false, true), ("web", .aaaa, false, false),
            ("localhost", .a, false, true), ("x.invalid", .a, false, true),
            // With ndots set, a single label is left to the search list.
            ("nope", .a, true, false), ("nope", .aaaa, true, false), ("nope", .txt, true, true),
            ("nope.example", .a, true, true), ("nope", .a, false, true),
        ]
    )
    func docker(name: String, type: RecordType, hasNdots: Bool, isForwarded: Bool) throws {
        let found = FoundSettings(hasNdots: hasNdots)
        let outcome = try Self.outcome(name, type, profile: .docker, found: found)
        let server = Upstream(Self.publicServer, from: .sandbox("box"))
        #expect(outcome == (isForwarded ? .forward([server]) : .noData))
    }
}
