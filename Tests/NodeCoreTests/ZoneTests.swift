import Seeds
import Overlay
import Base
import DockerWire
import JSONWire
import ModelSwarm
import Names
import Node
import SwarmCore
import Testing

@Suite("The zone for clients outside")
struct ZoneTests {
    /// Nodes at 10.77.0.1 and so on; each also has an address 10.9.0.N.
    func swarm(_ names: [String] = ["a", "b", "c"]) throws -> ModelSwarm {
        var swarm = try testSwarm(nodes: names)
        for node in swarm.state.allNodes {
            var description = try #require(node.description)
            description.engine = .init()
            var plugin = NodeDescription.Plugin()
            (plugin.kind, plugin.name) = ("Network", "overlay")
            description.engine?.plugins = [plugin]
            description.level = .current
            description.publishedAddresses = [
                node.status.address, "10.9.0.\(node.status.address.suffix(1))",
            ]
            .compactMap { IPAddress($0) }
            _ = try swarm.propose([.describeNode(node.id, description)])
        }
        return swarm
    }

    func publish(
        _ name: String,
        _ port: Int,
        mode: String = "ingress",
        labels: JSONValue = [:],
        in swarm: inout ModelSwarm
    ) throws {
        let ports: JSONValue = [
            "Ports": [
                ["TargetPort": 80, "PublishedPort": .integer(port), "PublishMode": .string(mode)]
            ]
        ]
        let others = [JSONMember("EndpointSpec", ports), JSONMember("Labels", labels)]
        #expect(
            try swarm.deploy(
                serviceBody(name, mode: ["Replicated": ["Replicas": 1]], others: others)
            ) == "null"
        )
        try swarm.run(seconds: 5)
    }

    private func zone(
        _ swarm: borrowing ModelSwarm,
        alive: [UInt8] = [1, 2, 3],
        ports: [PortNote?] = [nil, nil, nil],
        listen: String = ""
    ) throws -> SwarmZone {
        let facts = ZoneFacts(
            swarm.state,
            ZoneSettings(
                zone: try DomainName("z.test"),
                listen: SocketEndpoint(listen),
                rateLimit: 0
            ),
            own: swarm.node.id ?? .none
        )
        let notes = alive.map {
            (IPAddress.v4(IPv4Address(10, 77, 0, $0)), GossipNote(ports: ports[Int($0) - 1]))
        }
        return SwarmZone(facts, notes: Dictionary(uniqueKeysWithValues: notes))
    }

    /// Nil for a name that does not exist.
    private func ask(_ name: String, _ zone: SwarmZone) throws -> [String]? {
        zone.records[try DomainName(name + ".z.test")]?.flatMap { $0.data.map(\.text) }
    }

    @Test("a port of the mesh is at all live nodes, by its number and its name")
    func mesh() throws {
        var swarm = try swarm()
        try publish("web", 8080, labels: ["waggle.port.http": "80"], in: &swarm)
        try swarm.deploy(serviceBody("db"))
        #expect(try ask("web", zone(swarm)) == ["10.77.0.1", "10.77.0.2", "10.77.0.3"])
        let rest = try zone(swarm, alive: [1, 3])
        #expect(try ask("web", rest) == ["10.77.0.1", "10.77.0.3"])
        for name in ["_8080._tcp.web", "_http._tcp.web"] {
            #expect(
                try ask(name, rest) == ["10 100 8080 a.node.z.test.", "10 100 8080 c.node.z.test."]
            )
        }
        #expect(
            try ask("c.node", rest) == ["10.77.0.3"] && ask("b.node", rest) == nil
                && ask("db", rest) == nil
        )
        #expect(
            try rest.reasons(for: DomainName("web.z.test")).contains {
                $0 == ("b", "left out: gossip does not reach it")
            }
        )
    }

    @Test("a host port is at the nodes with a healthy task")
    func host() throws {
        var swarm = try swarm()
        try publish("web", 8080, mode: "host", in: &swarm)
        let node = try #require(swarm.live("web").first?.node.flatMap { swarm.state.node($0) })
        #expect(try ask("web", zone(swarm)) == [node.status.address])
        #expect(try ask("web", zone(swarm, alive: [])) == [])
    }

    @Test("the label and each node's setting choose the addresses, and loopback never appears")
    func limits() throws {
        var swarm = try swarm()
        try publish("db", 5432, labels: ["waggle.publish.5432": "127.0.0.1"], in: &swarm)
        try publish("admin", 81, labels: ["waggle.publish.81": "127.0.0.1,10.9.0.0/16"], in: &swarm)
        try swarm.describe("c") { $0.publishedAddresses = [] }
        let zone = try zone(swarm)
        #expect(try ask("db", zone) == nil && ask("admin", zone) == ["10.9.0.1", "10.9.0.2"])
        #expect(try ask("_81._tcp.admin", zone)?.first == "10 100 81 10-9-0-1.a.node.z.test.")
        #expect(
            try ask("10-9-0-1.a.node", zone) == ["10.9.0.1"] && ask("c.node", zone) == ["10.77.0.3"]
        )
    }

    @Test("a service may be named node, and nodes with one hostname are told apart by their ids")
    func names() throws {
        var swarm = try swarm(["a", "twin", "Twin"])
        try publish("node", 80, in: &swarm)
        let zone = try zone(swarm)
        #expect(
            try ask("node", zone)?.count == 3
                && ask("twin.node", zone) == ["10.77.0.2", "10.77.0.3"]
        )
        let targets = try #require(try ask("_80._tcp.node", zone)).compactMap {
            $0.split(separator: " ").last
        }
        #expect(
            try targets.compactMap { try ask(String($0.dropLast(8)), zone) }.map(\.count) == [
                1, 1, 1,
            ]
        )
    }

    @Test("a service that publishes the zone's port is reported")
    func clash() throws {
        var swarm = try swarm()
        try publish("dns", 53, in: &swarm)
        let facts = ZoneFacts(
            swarm.state,
            ZoneSettings(zone: try DomainName("z.test"), listen: nil, rateLimit: 0),
            own: try swarm.id("a")
        )
        #expect(
            try facts.clash(at: #require(SocketEndpoint("10.77.0.1:53")), on: swarm.id("a")) != nil
        )
        #expect(
            try facts.clash(at: #require(SocketEndpoint("10.77.0.1:54")), on: swarm.id("a")) == nil
        )
        try swarm.describe("a") { $0.zone = ("z.test", 5353) }
        let ports = JSONMember(
            "EndpointSpec",
            ["Ports": [["TargetPort": 53, "PublishedPort": 5353]]]
        )
        #expect(
            try swarm.deploy(serviceBody("other", others: [ports])).contains(
                "serve the zone z.test at port 5353"
            )
        )
    }

    @Test(
        "a wrong named port is refused",
        arguments: [
            ("waggle.port.http", "0"), ("waggle.port.http", "80/icmp"), ("waggle.port.80", "80"),
            ("waggle.port.a.b", "80"), ("waggle.port.", "80"),
        ]
    )
    func wrongPort(key: String, value: String) throws {
        var swarm = try swarm()
        let labels = JSONMember("Labels", .object([JSONMember(key, .string(value))]))
        #expect(
            try swarm.deploy(serviceBody("web", others: [labels])).contains("invalid label \(key)")
        )
    }

    @Test("a client network gets so many whole replies in each second")
    func rate() throws {
        var rate = ReplyRate(seed: 0x9e37_79b9_7f4a_7c15)
        func admits(_ text: String, at milliseconds: UInt64 = 1_000) throws -> Bool {
            rate.admits(
                try #require(IPAddress(text)),
                limit: 2,
                at: Moment.zero.advanced(milliseconds: milliseconds)
            )
        }
        #expect(
            try ["10.0.0.1", "10.0.0.2", "10.0.0.3", "10.0.1.1"].map { try admits($0) } == [
                true, true, false, true,
            ]
        )
        #expect(
            try ["fd00::1", "fd00:0:0:1::1", "fd00::2", "fd00:0:0:100::1"].map { try admits($0) }
                == [true, true, false, true]
        )
        #expect(try admits("10.0.0.3", at: 2_000))
    }

    private func update(
        _ name: String,
        in swarm: inout ModelSwarm,
        _ edit: (inout NodeSpec) -> Void
    ) throws {
        var node = try #require(swarm.state.node(try swarm.id(name)))
        edit(&node.spec)
        _ = try swarm.propose([.updateNode(node.id, node.meta.version, node.spec)])
    }

    @Test("nodes whose port does not work are left out while others remain, and keep their names")
    func fitness() throws {
        var swarm = try swarm()
        try publish("web", 8080, in: &swarm)
        try update("c", in: &swarm) { $0.availability = .drain }
        let port: Set = [NodePort(.tcp, 8080)]
        let (open, closed, taken): (PortNote, PortNote, PortNote) = (
            .only(port, taken: []), .only([], taken: []), .only([], taken: port)
        )
        let cases: [([PortNote?], String)] = [
            ([open, open, open], "12"), ([taken, open, open], "2"),
            ([.booting, closed, open], "3"), ([open, nil, nil], "123"),
            ([taken, closed, closed], "23"),
            ([.allBut(port, taken: []), .allBut([], taken: []), open], "2"),
        ]
        for (ports, wanted) in cases {
            let zone = try zone(swarm, ports: ports)
            #expect(try ask("web", zone) == wanted.map { "10.77.0.\($0)" })
            #expect(
                try ask("_8080._tcp.web", zone)?.count == wanted.count
                    && ask("a.node", zone) == ["10.77.0.1"]
            )
        }
        let reasons = try zone(swarm, ports: [closed, closed, closed]).reasons(
            for: DomainName("web.z.test")
        )
        #expect(
            reasons.count { $0.detail.contains("no node is better: it reaches no healthy task") }
                == 3
        )
    }

    @Test("the label gives the public address, and a name server otherwise has that of listen")
    func publicAddress() throws {
        var swarm = try swarm()
        try publish("web", 8080, in: &swarm)
        try publish("admin", 81, labels: ["waggle.publish.81": "10.9.0.0/16"], in: &swarm)
        try update("b", in: &swarm) { $0.annotations.labels["waggle.address"] = "203.0.113.2" }
        let zone = try zone(swarm, alive: [1, 2], listen: "203.0.113.1:53")
        #expect(
            try ask("web", zone) == ["10.77.0.1", "203.0.113.2"]
                && ask("admin", zone) == ["10.9.0.1", "10.9.0.2"]
        )
        #expect(
            try ask("a.node", zone) == ["203.0.113.1"] && ask("b.node", zone) == ["203.0.113.2"]
        )
    }

    @Test("a name with underscores also has hyphens, unless that is another service's")
    func hyphens() throws {
        var swarm = try swarm(["a", "b_b", "c"])
        try publish("shop_web", 81, in: &swarm)
        let targets = try #require(try ask("_81._tcp.shop-web", zone(swarm)))
        #expect(targets.count == 3 && !targets.joined().contains("_"))
        try publish("shop-web", 82, in: &swarm)
        #expect(try ask("_81._tcp.shop-web", zone(swarm)) == nil)
    }

    @Test(
        "a note fits into gossip with any ports, and any bytes are one",
        arguments: Seeds.of(UInt64(1)...50, atLeast: 3)
    )
    func notes(seed: UInt64) {
        var (dice, ports) = (SeededGenerator(seed: seed), ServedPorts())
        func some(_ count: Int) -> Set<NodePort> {
            Set(
                (0..<count).map { _ in
                    NodePort(
                        dice.below(2) == 0 ? .tcp : .udp,
                        UInt16(dice.below(seed % 2 == 0 ? 300 : 65_536))
                    )
                }
            )
        }
        (ports.open, ports.closed, ports.taken) = (
            some(Int(seed * seed * 20) % 700), some(Int(seed * 5)), some(Int(seed))
        )
        let managers = (1...20).compactMap { SocketEndpoint("10.100.100.\($0):2377") }
        let note = GossipNote(closedManagers: managers, ports: PortNote(ports))
        let bytes = note.bytes
        #expect(bytes.count <= 210 && GossipNote(bytes[...]).ports == note.ports)
        #expect(GossipNote(bytes[...]).closedManagers.prefix(2) == managers.prefix(2))
        for end in bytes.indices { #expect(GossipNote(bytes[..<end]).ports == nil) }
    }
}
