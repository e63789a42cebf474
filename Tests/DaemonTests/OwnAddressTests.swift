import SwarmCore
@testable import NodeRuntime
import Base
import Daemon
import Gossip
import LinuxSystem
import Testing

private func address(_ text: String) throws -> IPAddress { try #require(IPAddress(text)) }

@Suite("The default advertised address")
struct OwnAddressTests {
    private static func interface(
        _ name: String,
        _ text: String,
        isUp: Bool = true,
        isLasting: Bool = true
    ) throws -> LinuxSystem.InterfaceAddress {
        LinuxSystem.InterfaceAddress(
            interface: name,
            address: try address(text),
            isUp: isUp,
            isLasting: isLasting
        )
    }

    /// A host with bridges of Docker and Podman, which come first.
    private static func host() throws -> [LinuxSystem.InterfaceAddress] {
        [
            try interface("docker0", "172.17.0.1"), try interface("podman0", "10.88.0.1"),
            try interface("br-0123456789ab", "172.18.0.1"),
            try interface("eth1", "10.9.0.4", isUp: false),
            try interface("eth0", "198.51.100.7"), try interface("eth2", "192.168.5.7"),
            try interface("eth2", "fd00::7:1", isLasting: false), try interface("eth2", "fd00::7"),
        ]
    }

    private static func chosen(
        _ sources: [String] = [],
        routes: [DefaultRoute] = [],
        isV4Only: Bool = true
    ) throws -> String? {
        OwnAddress.choose(
            isV4Only: isV4Only,
            sources: try sources.map { try address($0) },
            addresses: try host(),
            routes: routes
        )?.description
    }

    @Test("the route to the seeds decides, then the default route, then an interface that is up")
    func order() throws {
        let byWay = [DefaultRoute(interface: "eth2", metric: 100)]
        #expect(try Self.chosen(["198.51.100.7"], routes: byWay) == "198.51.100.7")
        #expect(try Self.chosen(routes: byWay) == "192.168.5.7")
        #expect(try Self.chosen() == "198.51.100.7")
        // A seed in a container is reached from its bridge address.
        #expect(try Self.chosen(["172.17.0.1"], routes: byWay) == "172.17.0.1")
    }

    @Test("an interface that is down is never chosen")
    func down() throws {
        let routes = [DefaultRoute(interface: "eth1"), DefaultRoute(interface: "eth0", metric: 9)]
        #expect(try Self.chosen(["10.9.0.4"], routes: routes) == "198.51.100.7")
    }

    @Test("a link-local address is chosen only if it has the default route")
    func linkLocal() throws {
        let addresses = [
            try Self.interface("eth0", "169.254.3.4"), try Self.interface("eth1", "10.9.0.4"),
        ]
        func chosen(_ routes: DefaultRoute...) -> String? {
            OwnAddress.choose(isV4Only: true, sources: [], addresses: addresses, routes: routes)?
                .description
        }
        #expect(chosen() == "10.9.0.4")
        #expect(chosen(DefaultRoute(interface: "eth0")) == "169.254.3.4")
    }

    @Test("a host with only loopback has no address to advertise yet")
    func alone() {
        #expect(
            OwnAddress.choose(isV4Only: true, sources: [], addresses: [], routes: []) == nil
        )
    }

    @Test("loopback is advertised only if all seeds are on loopback")
    func loopback() throws {
        #expect(try Self.chosen(["127.0.0.1", "192.168.5.7"]) == "192.168.5.7")
        #expect(try Self.chosen(["127.0.0.1"]) == "127.0.0.1")
    }

    @Test("a permanent IPv6 address is preferred")
    func v6() throws {
        let routes = [DefaultRoute(interface: "eth2", isV4: false)]
        #expect(try Self.chosen(routes: routes, isV4Only: false) == "fd00::7")
        #expect(try Self.chosen(isV4Only: false) == "fd00::7")
    }

    @Test("addresses of container bridges alone are not advertised")
    func bridges() throws {
        let inner = try Self.host().prefix(3)
        let chosen = OwnAddress.choose(
            isV4Only: true,
            sources: [],
            addresses: Array(inner),
            routes: []
        )
        #expect(chosen == nil)
    }
}

@Suite("Gossip problems in the status")
struct GossipHealthTests {
    private static let seed = SeedAddress("node1.lan", defaultPort: 7946)

    private static func health(_ text: String = "10.9.0.1:7946") throws -> GossipHealth {
        GossipHealth(endpoint: try #require(SocketEndpoint(text)))
    }

    private static func problem(_ health: GossipHealth, inner: String? = nil) -> String? {
        health.problem { _ in inner }?.text
    }

    @Test("a node without seeds, or with another member, has no problem")
    func fine() throws {
        var health = try Self.health()
        #expect(Self.problem(health) == nil)
        let seed = try #require(Self.seed)
        health.note(.joinFailed(seed, isResolved: true, retryIn: 1000))
        #expect(Self.problem(health)?.contains("no other member answers") == true)
        #expect(Self.problem(health)?.contains("node1.lan:7946") == true)
        health.note(.joinSucceeded(seed))
        health.note(.joined(NodeName("n2")))
        #expect(Self.problem(health) == nil)
        health.note(.isolated)
        #expect(Self.problem(health) != nil)
        health.note(.reconnected)
        health.note(.left(NodeName("n2")))
        #expect(Self.problem(health) == nil)
    }

    @Test("a wrong advertised or bind address is named as the cause")
    func causes() throws {
        let seed = try #require(Self.seed)
        var unknown = try Self.health()
        unknown.note(.joinFailed(seed, isResolved: false, retryIn: 1000))
        #expect(Self.problem(unknown)?.contains("node1.lan:7946 cannot be resolved") == true)
        #expect(Self.problem(unknown)?.contains("set gossip.bind to [::]:7946") == true)

        var bridge = try Self.health("172.17.0.1:7946")
        bridge.note(.joined(NodeName("n2")), at: SocketEndpoint("192.0.2.1:7946"), name: "n2")
        bridge.note(.died(NodeName("n2")))
        let named = try #require(Self.problem(bridge, inner: "docker0"))
        #expect(named.contains("172.17.0.1:7946, which belongs to docker0"))
        #expect(named.contains("--gossip-advertise"))

        bridge.note(.joined(NodeName("n3")), at: SocketEndpoint("172.17.0.1:7946"), name: "n3")
        bridge.note(.died(NodeName("n3")))
        #expect(
            Self.problem(bridge)?.contains("n3 and this node both advertise 172.17.0.1:7946")
                == true
        )
    }

    @Test("a member of a swarm is told to join again with another address")
    func ofSwarm() throws {
        let endpoint = try #require(SocketEndpoint("172.17.0.1:7946"))
        var health = GossipHealth(endpoint: endpoint, isOfSwarm: true)
        health.note(.joinFailed(try #require(Self.seed), isResolved: true, retryIn: 1000))
        for inner in ["docker0", nil] {
            let problem = try #require(Self.problem(health, inner: inner))
            #expect(problem.contains("--advertise-addr") && !problem.contains("gossip.advertise"))
        }
    }

    @Test("this node's earlier run does not count as a lost member")
    func earlierRun() throws {
        var health = try Self.health()
        health.note(.joined(NodeName("n1")), at: health.endpoint, name: "n1", isEarlierRun: true)
        health.note(.died(NodeName("n1")), isEarlierRun: true)
        #expect(Self.problem(health) == nil)
    }
}
