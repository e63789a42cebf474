import Base
import Names
import Seeds
import Testing

/// One network of a swarm, 10.0.0.0/26, whose services have their names as ids.
private struct Network: ~Copyable {
    var registry: Registry
    var services: [DeclaredService]
    var sandbox: Sandbox

    init(_ name: String = "net") throws {
        var registry = Registry(policy: NamePolicy(), seed: 3)
        var sandbox = Sandbox(
            name: "box",
            place: .namespace(path: "/box"),
            networks: [try DomainName(name)]
        )
        sandbox.owner = Sandbox.Owner(service: "client", stack: "")
        _ = try registry.apply(.addSandbox(sandbox), at: .zero)
        self.registry = registry
        (services, self.sandbox) = ([], sandbox)
    }

    mutating func declare() {
        _ = registry.declare(
            [sandbox.networks[0]: services],
            subnets: [sandbox.networks[0]: [CIDR("10.0.0.0/26")].compactMap { $0 }]
        )
    }

    mutating func create(_ name: String, vip: UInt8? = nil, aliases: [String] = []) throws {
        var service = DeclaredService(id: name, name: try DomainName(name))
        service.vip = vip.map { IPv4Address(10, 0, 0, $0) }
        service.aliases = try aliases.map { try DomainName($0) }
        services.append(service)
        declare()
    }

    static func task(_ host: UInt8) -> String { String(repeating: "t", count: 23) + "\(host)" }

    mutating func start(
        _ name: String,
        _ slot: String,
        at host: UInt8,
        isStarting: Bool = false
    ) throws {
        let service = try #require(services.first { $0.id == name })
        let own = try DomainName("\(name).\(slot).\(Self.task(host))")
        var endpoint = Endpoint(id: "\(Self.task(host)).n", network: sandbox.networks[0], name: own)
        (endpoint.ipv4, endpoint.isStarting, endpoint.aliases) = (
            IPv4Address(10, 0, 0, host), isStarting, service.aliases
        )
        endpoint.ports = [ServicePort(transport: .tcp, name: "80", port: 80)]
        endpoint.service = ServiceMembership(name: service.name, id: name, vip4: service.vip)
        _ = try registry.apply(.addEndpoints([endpoint]), at: .zero)
    }

    mutating func stop(_ host: UInt8) throws {
        _ = try registry.apply(.removeEndpoint("\(Self.task(host)).n"), at: .zero)
    }

    /// The records of `NAME [TYPE]`, or the kind of verdict.
    func ask(_ query: String) throws -> String {
        let words = query.split(separator: " ").map { String($0) } + ["A"]
        let view = registry.view(
            of: sandbox,
            asking: [try #require(SocketEndpoint("192.0.2.53:53"))]
        )
        var key = NameKey(seed: 3)
        key.load(try DomainName(words[0]))
        let verdict = view.verdict(
            key,
            type: try #require(RecordType(words[1])),
            in: registry.tables
        )
        guard case .answer(let handle) = verdict else {
            return String("\(verdict)".prefix { $0 != "(" })
        }
        return TextCompiler.values(handle, view, registry.tables).joined(separator: ",")
    }

    func targets(_ name: String) throws -> [String] {
        try ask("_80._tcp.\(name) SRV").split(separator: ",").map { String($0.dropFirst(3)) }
    }
}

@Suite("Names in a swarm's containers")
struct SwarmSearchTests {
    @Test(
        "a network answers what it has, and an internal one forwards nothing",
        arguments: [
            ("db.example.net", "forward"), ("net SOA", "forward"), ("ns.net", "forward"),
            ("web.net", "10.0.0.2"),
            ("www.example.org", "10.0.0.2"), ("www.example.org AAAA", "noData"),
            ("www.example.org MX", "noData"),
            ("www.example.org TXT", "supplement"),
            ("_acme-challenge.www.example.org TXT", "forward"),
            ("example.org", "forward"), ("example.org.net", "forward"), ("_tcp.web", "forward"),
            ("example.org ANY", "forward"),
            ("auth.localhost", "10.0.0.2"), ("other.localhost", "synthetic"),
            ("a.onion", "forward"),
            ("idle", "noData"), ("idle.net AAAA", "noData"), ("tasks.idle", "noData"),
            ("tasks.web TXT", "noData"),
            ("tasks.none", "nxDomain"), ("tasks.none.net", "nxDomain"), ("tasks.net", "forward"),
            ("63.0.0.10.in-addr.arpa PTR", "nxDomain"), ("64.0.0.10.in-addr.arpa PTR", "forward"),
            ("10.in-addr.arpa SOA", "forward"),
            ("a.apps.example.com", "10.0.0.2"), ("a.b.apps.example.com", "10.0.0.2"),
            ("a.apps.example.com AAAA", "noData"),
            ("apps.example.com", "forward"), ("a.apps.example.com TXT", "supplement"),
            ("exact.apps.example.com", "noData"),
            ("a.deep.apps.example.com", "10.0.0.11"), ("deep.apps.example.com", "10.0.0.2"),
            ("_80._tcp.web SRV", "80 1.web"), ("_80._tcp.web.net SRV", "80 1.web.net"),
            ("_80._tcp.www.example.org SRV", "80 web-1.www.example.org"),
            ("_80._tcp.shop_db SRV", "80 shop-db-f61951-1.net"),
        ]
    )
    func verdicts(query: String, wanted: String) throws {
        var network = try Network()
        try network.create(
            "web",
            vip: 2,
            aliases: ["www.example.org", "auth.localhost", "*.apps.example.com"]
        )
        try network.create("idle", aliases: ["exact.apps.example.com"])
        try network.create("shop_db", aliases: ["*.deep.apps.example.com"])
        try network.start("web", "1", at: 10)
        try network.start("shop_db", "1", at: 11)
        #expect(try network.ask(query) == wanted)
        network.sandbox.isInternal = true
        let closed =
            ["forward": ["nxDomain", "noData"], "supplement": ["noData"]][wanted] ?? [wanted]
        #expect(closed.contains(try network.ask(query)))
    }

    @Test("a removed service no longer hides the upstream's name")
    func removed() throws {
        var network = try Network()
        try network.create("db")
        try network.start("db", "1", at: 10)
        try network.stop(10)
        #expect(try network.ask("db") == "noData")
        network.services = []
        network.declare()
        #expect(try network.ask("db") == "forward")
    }

    @Test("only a service's own tasks see its starting ones, beside all healthy ones")
    func starting() throws {
        var network = try Network()
        for name in ["a", "b"] { try network.create(name, aliases: ["kv"]) }
        try network.start("a", "1", at: 10, isStarting: true)
        try network.start("b", "1", at: 11)
        #expect(try network.targets("kv") == ["b-1.kv"])
        #expect(try ["1.a", "_80._tcp.a SRV"].map { try network.ask($0) } == ["noData", "noData"])
        network.sandbox.owner?.service = "a"
        #expect(try network.targets("kv.net") == ["a-1.kv.net", "b-1.kv.net"])
        #expect(try network.ask("a-1.kv.net") == "10.0.0.10")
    }

    @Test(
        "each target is a host name that leads to its slot's current task",
        arguments: Seeds.of(UInt64(1)...60, atLeast: 4)
    )
    func targets(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        let long = String(repeating: "x", count: 62)
        let domain = ["net", "shop_default", "a.b", "9", long + "-"][Int(seed % 5)]
        let names = Array(
            ["a_b", "a-b", "web", "web-1", "7", long + "a", long + "b"].shuffled(using: &dice)
                .prefix(4)
        )
        let slots = ["1", "11", String(repeating: "n", count: 25)]
        var network = try Network(domain)
        for name in names { try network.create(name, aliases: ["all", "all_of.them"]) }
        var rounds: [[String: String]] = []
        for first: UInt8 in [10, 30] {
            var (owners, found): ([String: String], [String: String]) = ([:], [:])
            for place in 0..<12 {
                try network.start(names[place / 3], slots[place % 3], at: first + UInt8(place))
                owners["10.0.0.\(first + UInt8(place))"] = "\(place)"
            }
            for asked in (names + ["all", "all_of.them"]).flatMap({ [$0, "\($0).\(domain)"] }) {
                let targets = try network.targets(asked)
                #expect(Set(targets).count == (asked.hasPrefix("all") ? 12 : 3))
                for target in targets {
                    #expect(
                        NameRule.isHostName(target)
                            && (target.hasSuffix("." + asked) || !NameRule.isHostName(asked))
                    )
                    let answer = try network.ask(target)
                    #expect(owners[answer] != nil, "\(target): \(answer)")
                    found[target] = owners[answer]
                }
            }
            #expect(
                try network.ask("\(names[0]).1.\(Network.task(first)).\(domain)")
                    == "10.0.0.\(first)"
            )
            #expect(network.registry.audit(try DomainName(domain)).differences == 0)
            for place: UInt8 in 0..<12 { try network.stop(first + place) }
            rounds.append(found)
        }
        #expect(rounds[0] == rounds[1])
    }
}
