import Base
import DataPlane
import Harness
import Overlay
import Testing

/// Networks of several nodes in a real kernel.
@Suite(
    "Networks across nodes",
    Requirement.namespaces,
    Requirement.tools("busybox", "bridge", Tool.python),
    .timeLimit(.minutes(10))
)
struct TunnelTests {
    @Test("containers on different nodes reach each other, with packets up to the MTU")
    func reach() async throws {
        try await withLinkedNodes(containers: 3) { spaces in
            // One hop on the way has a smaller MTU.
            try await require("ip -n \(spaces.nodes[2].name) link set eth0 mtu 1400")
            let peers = try spaces.peers(["10.0.0.10": 0, "10.0.0.11": 1, "10.1.0.12": 2])
            let addresses = ["10.0.0.10", "10.0.0.11", "10.1.0.12"]
            for node in 0..<3 {
                let plane = try await spaces.joined(node)
                // As in a cloud that translates the address.
                if node == 1 {
                    try await plane.setTunnel(address: .v4(IPv4Address(198, 51, 100, 1)))
                }
                // Some hear of the others before they have the network, some after.
                if node > 0 { #expect(await plane.setPeers(peers) == []) }
                let container = try spaces.container(node, addresses[node])
                try await plane.attach(container, to: [spaces.network])
                if node == 0 { #expect(await plane.setPeers(peers) == []) }
            }
            let boxes = spaces.containers
            try await Echo.serving(boxes[1]) {
                for kind in ["tcp", "udp"] {
                    #expect(try await Echo.ask(boxes[0], kind, "10.0.0.11") == "100")
                    // Through the gateway of its own subnet.
                    #expect(try await Echo.ask(boxes[2], kind, "10.0.0.11") == "100")
                }
                let full = try await Echo.ask(boxes[0], "udp", "10.0.0.11", bytes: 1422)
                #expect(full == "1422")
                let tooLong = try await Echo.ask(boxes[0], "udp", "10.0.0.11", bytes: 1423)
                #expect(tooLong == "Message too long")
            }
            let link = try await require("ip -n \(boxes[2].name) link show eth0")
            #expect(link.output.contains("mtu 1350"), "\(link)")
        }
    }

    @Test("packets of full length pass a router whose way on has a smaller MTU")
    func router() async throws {
        try await withLinkedNodes(containers: 2) { spaces in
            let wire = spaces.wire.name
            for command in [
                "address add 192.0.2.254/24 dev bridge0", "link set port1 nomaster",
                "address add 192.0.2.254/32 dev port1",
                "route add 192.0.2.1 dev bridge0 mtu 1400",
                "route add 192.0.2.2 dev port1 mtu 1400",
            ] {
                try await require("ip -n \(wire) \(command)")
            }
            _ = try await spaces.wire.run("sysctl -qw net.ipv4.ip_forward=1")
            let peers = try spaces.peers(["10.0.0.10": 0, "10.0.0.11": 1])
            for node in 0..<2 {
                let other = LinkedNodes.address(1 - node)
                let way = "route add \(other) via 192.0.2.254"
                try await require("ip -n \(spaces.nodes[node].name) \(way)")
                let plane = try await spaces.joined(node)
                let container = try spaces.container(node, "10.0.0.1\(node)")
                try await plane.attach(container, to: [spaces.network])
                #expect(await plane.setPeers(peers) == [])
            }
            try await Echo.serving(spaces.containers[1]) {
                for kind in ["udp", "tcp"] {
                    let bytes = kind == "udp" ? 1422 : 20_000
                    let answer = try await Echo.ask(
                        spaces.containers[0],
                        kind,
                        "10.0.0.11",
                        bytes: bytes
                    )
                    #expect(answer == "\(bytes)", "\(kind)")
                }
            }
            // The router has cut them, although the containers asked for whole packets.
            let lines = try await spaces.wire.run("busybox grep ^Ip: /proc/net/snmp").lines
                .map { $0.split(separator: " ") }
            let column = try #require(lines.first?.firstIndex(of: "FragOKs"))
            #expect(lines[1][column] != "0")
        }
    }

    /// The questions that a container has got by `ping`, answered or not.
    private static func pings(_ space: Namespace) async throws -> Int {
        let lines = try await space.run("busybox grep ^Icmp: /proc/net/snmp").lines
            .map { $0.split(separator: " ") }
        let column = try #require(lines.first?.firstIndex(of: "InEchos"))
        return try #require(Int(lines[1][column]))
    }

    @Test("frames of a host that is no node are dropped")
    func strangers() async throws {
        try await withLinkedNodes(containers: 2) { spaces in
            let plane = try await spaces.joined(0)
            try await plane.attach(try spaces.container(0, "10.0.0.10"), to: [spaces.network])
            let stranger = spaces.nodes[2].name
            let hardware = HardwareAddress(of: IPv4Address(10, 0, 0, 10))
            for command in [
                "link add vxlan0 type vxlan id 4097 dstport 4789 remote 192.0.2.1",
                "address add 10.0.0.99/24 dev vxlan0", "link set vxlan0 up",
                "neighbour replace 10.0.0.10 lladdr \(hardware) dev vxlan0 nud permanent",
            ] {
                try await require("ip -n \(stranger) \(command)")
            }
            let box = spaces.containers[0]
            // Nobody else is in the swarm; then another node; then the host itself.
            #expect(try await !NodeSpaces.answers(spaces.nodes[2], "10.0.0.10"))
            #expect(try await plane.setPeers(spaces.peers(["10.0.0.11": 1])) == [])
            #expect(try await !NodeSpaces.answers(spaces.nodes[2], "10.0.0.10"))
            #expect(try await Self.pings(box) == 0)
            #expect(try await plane.setPeers(spaces.peers(["10.0.0.99": 2])) == [])
            _ = try await NodeSpaces.answers(spaces.nodes[2], "10.0.0.10")
            #expect(try await Self.pings(box) > 0)

            // A second daemon on the node has other networks and leaves these alone.
            let settings = DataPlaneSettings(
                nodeNamespace: spaces.nodes[0].path,
                scope: OverlayID("\(spaces.nodes[0].name)-b")
            )
            let second = DataPlane(settings)
            try await second.setTunnel(address: .v4(LinkedNodes.address(0)))
            let other = OverlayNetwork(
                id: spaces.network.id,
                gateways: [try #require(InterfaceIP("10.0.0.1/24"))],
                tunnels: [try #require(CIDR("10.0.0.0/24")): 5000]
            )
            try await second.attach(try spaces.container(1, "10.0.0.10"), to: [other])
            let before = try await Self.pings(box)
            _ = try await NodeSpaces.answers(spaces.nodes[2], "10.0.0.10")
            #expect(try await Self.pings(box) > before)
            #expect(try await Self.pings(spaces.containers[1]) == 0)
            try await second.removeAll()
            // The first network's number, as nft prints it.
            #expect(try await spaces.nodes[0].rules().contains("0x1001"))
        }
    }

    @Test("an address that moves to another node is reachable at once")
    func move() async throws {
        try await withLinkedNodes(containers: 4) { spaces in
            let planes = [
                try await spaces.joined(0), try await spaces.joined(1), try await spaces.joined(2),
            ]
            let asking = spaces.containers[0]
            try await planes[0].attach(
                try spaces.container(0, "10.0.0.10"),
                to: [spaces.network]
            )
            // The last place is the node of the container that asks.
            for (number, node) in [(1, 1), (2, 2), (3, 0)] {
                let peers = try spaces.peers(["10.0.0.10": 0, "10.0.0.11": node])
                try await planes[node].attach(
                    try spaces.container(number, "10.0.0.11"),
                    to: [spaces.network]
                )
                for plane in planes { #expect(await plane.setPeers(peers) == []) }
                #expect(try await NodeSpaces.answers(asking, "10.0.0.11"), "on node \(node)")
            }
        }
    }

    @Test("what was deleted by hand comes back, also by a daemon that knows no peers yet")
    func repair() async throws {
        try await withLinkedNodes(containers: 2) { spaces in
            let peers = try spaces.peers(["10.0.0.10": 0, "10.0.0.11": 1])
            for node in 0..<2 {
                let plane = try await spaces.joined(node)
                let container = try spaces.container(node, "10.0.0.1\(node)")
                try await plane.attach(container, to: [spaces.network])
                #expect(await plane.setPeers(peers) == [])
            }
            let boxes = spaces.containers
            let node = spaces.nodes[0]
            let network = "\(node.name).net0"
            func rows() async throws -> [String] {
                try await require("bridge -n \(network) fdb show dev vxlan4097").lines.sorted()
            }
            let before = try await rows()

            let next = spaces.plane(0)
            try await next.makeGateway()
            try await next.setTunnel(address: .v4(LinkedNodes.address(0)))
            let container = try spaces.container(0, "10.0.0.10")
            let kept = await next.replace(networks: [spaces.network], containers: [container])
            #expect(kept == [])
            #expect(try await rows() == before)
            #expect(try await NodeSpaces.answers(boxes[0], "10.0.0.11"))
            #expect(await next.setPeers(peers) == [])
            #expect(try await rows() == before)

            let hardware = HardwareAddress(of: IPv4Address(10, 0, 0, 11))
            for damage in [
                "bridge -n \(network) fdb delete \(hardware) dev vxlan4097 self",
                "bridge -n \(network) fdb delete \(hardware) dev vxlan4097 master",
                "ip -n \(network) neighbour flush dev vxlan4097 nud permanent",
                "ip -n \(network) link set vxlan4097 nomaster",
                "ip -n \(network) link delete vxlan4097",
                "ip -n \(network) link delete br0",
                "ip netns delete \(network)",
                "ip netns exec \(node.name) nft flush ruleset",
            ] {
                try await require(damage)
                #expect(await next.repair() == [], "\(damage)")
                #expect(try await NodeSpaces.answers(boxes[0], "10.0.0.11"), "\(damage)")
            }
            // Half of a row that has no use any more.
            try await require("bridge -n \(network) fdb delete \(hardware) dev vxlan4097 self")
            #expect(await next.repair() == [])
            try await require("bridge -n \(network) fdb delete \(hardware) dev vxlan4097 self")
            #expect(await next.setPeers([spaces.network.id: []]) == [])
            #expect(await next.repair() == [])
            #expect(try await !rows().contains { $0.hasPrefix("\(hardware)") })
        }
    }

    @Test("the address of a container that ended refuses connections before it goes")
    func end() async throws {
        try await withLinkedNodes(containers: 3) { spaces in
            let peers = try spaces.peers(["10.0.0.10": 0, "10.0.0.11": 1])
            let planes = [try await spaces.joined(0), try await spaces.joined(1)]
            let boxes = spaces.containers
            for node in 0..<2 {
                let container = try spaces.container(node, "10.0.0.1\(node)")
                try await planes[node].attach(container, to: [spaces.network])
                #expect(await planes[node].setPeers(peers) == [])
            }
            try await Echo.serving(boxes[1]) {
                let answer = try await Echo.ask(boxes[0], "tcp", "10.0.0.11")
                #expect(answer == "100")
            }
            let ended = try ["box1", "box2"].map { try #require(OverlayID($0)) }
            #expect(await planes[1].detach(ended[0]) == [])
            try await boxes[1].delete()
            #expect(try await Echo.ask(boxes[0], "tcp", "10.0.0.11") == "Connection refused")
            // The next owner of the address need not wait.
            try await planes[1].attach(try spaces.container(2, "10.0.0.11"), to: [spaces.network])
            #expect(try await NodeSpaces.answers(boxes[0], "10.0.0.11"))
            #expect(await planes[1].detach(ended[1]) == [])
            let network = "\(spaces.nodes[1].name).net0"
            let isGone = try await eventually {
                try await !require("ip netns list").output.contains(network)
            }
            #expect(isGone)
        }
    }

    @Test("a VXLAN number that another program uses is a problem that says what to do")
    func conflict() async throws {
        try await withLinkedNodes(containers: 1) { spaces in
            let plane = try await spaces.joined(0)
            let node = spaces.nodes[0].name
            try await require("ip -n \(node) link add other type vxlan id 4098 dstport 4789")
            let container = try spaces.container(0, "10.0.0.10")
            let error = await #expect(throws: OverlayProblem.self) {
                try await plane.attach(container, to: [spaces.network])
            }
            #expect(error?.reason.fix.hasSuffix("with another --data-path-port") ?? false)
            try await require("ip -n \(node) link delete other")
            try await plane.attach(container, to: [spaces.network])
        }
    }

    @Test("a subnet that hides a route of the node is named")
    func clashes() async throws {
        try await withLinkedNodes(containers: 1) { spaces in
            let plane = try await spaces.joined(0)
            try await plane.attach(try spaces.container(0, "10.0.0.10"), to: [spaces.network])
            #expect(await plane.clashes() == [])
            try await require("ip -n \(spaces.nodes[0].name) route add 10.1.0.0/16 via 192.0.2.2")
            let clashes = await plane.clashes().map(\.description)
            #expect(
                clashes == [
                    "network net0: its subnet 10.1.0.0/24 hides this node's route to 10.1.0.0/16"
                        + " from its containers; create it again with another --subnet"
                ]
            )
        }
    }
}
