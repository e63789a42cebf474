import Foundation
import Harness
import Testing

/// Two hosts, `10.77.0.1` and `10.77.0.2`.
///
/// The first one also has bridges like those of Docker and podman, and an interface that is down.
@Suite(
    "Addresses for other nodes",
    Requirement.namespaces,
    Requirement.tools("dig"),
    .timeLimit(.minutes(5))
)
struct ReachingTests {
    private static let bridges = """
        link add docker0 type bridge
        address add 172.17.0.1/16 dev docker0
        link set docker0 up
        link add podman0 type bridge
        address add 10.88.0.1/16 dev podman0
        link set podman0 up
        link add eth9 type bridge
        address add 10.9.0.1/24 dev eth9
        """

    private static func ip(_ space: Namespace, _ lines: String) async throws {
        for line in lines.split(separator: "\n") {
            try await require("ip -n \(space.name) \(line)")
        }
    }

    private static func withHosts(
        _ body: (Namespace, Namespace) async throws -> Void
    ) async throws {
        try await withNamespace { first in
            try await withNamespace { second in
                try await Self.ip(first, Self.bridges)
                try await first.connect("10.77.0.1/24", to: second, "10.77.0.2/24")
                try await body(first, second)
            }
        }
    }

    private static func start(_ space: Namespace, _ name: String, _ gossip: String) -> Node.Start {
        var start = Node.Start(
            configuration: #"{"gossip": {"profile": "local", "insecure": true, \#(gossip)}}"#,
            prefix: space.inside
        )
        start.hasGossip = true
        start.environment = ["WAGGLE_NODE_NAME": name]
        return start
    }

    private static func address(_ node: Node) async throws -> String {
        try await node.look("members").list.first?["address"].text ?? ""
    }

    private static func sees(_ node: Node, _ wanted: [String]) async -> Bool {
        await eventually {
            let list = (try? await node.look("members").list) ?? []
            return list.map { "\($0["address"].text) \($0["state"].text)" }.sorted() == wanted
        }
    }

    /// Waits until a node reports that no other member answers; returns the text.
    private static func silence(_ node: Node) async -> String? {
        var found: String?
        _ = await eventually {
            found = (try? await node.look("status"))?["problems"].texts
                .first { $0.contains("no other member answers") }
            return found != nil
        }
        return found
    }

    @Test("a host with bridges announces its address toward a seed given by name")
    func byName() async throws {
        try await Self.withHosts { first, second in
            // `ip netns exec` mounts the files of this folder over /etc.
            try first.setResolvConf("nameserver 127.0.0.1\n")
            let hosts = URL(filePath: first.resolvConfPath).deletingLastPathComponent()
            try Data("127.0.0.1 localhost\n10.77.0.2 node2.lan\n".utf8)
                .write(to: hosts.appending(path: "hosts"))
            let join = #""join": ["node2.lan"]"#
            try await withNode(Self.start(first, "n1", join)) { (one: Node) async throws -> Void in
                let reported = try #require(await Self.silence(one))
                #expect(
                    reported.contains("check that a node runs at node2.lan:7946"),
                    "\(reported)"
                )
                let other = Self.start(second, "n2", #""bind": "0.0.0.0:7946""#)
                try await withNode(other) { (two: Node) async throws -> Void in
                    let wanted = ["10.77.0.1:7946 alive", "10.77.0.2:7946 alive"]
                    #expect(await Self.sees(one, wanted))
                    #expect(await Self.sees(two, wanted))
                    #expect(try await one.look("status")["problems"].texts.isEmpty)
                }
            }
        }
    }

    @Test("without seeds the default route's interface is used, and a flag takes precedence")
    func defaultRoute() async throws {
        try await Self.withHosts { first, _ in
            let bind = #""bind": "0.0.0.0:7946""#
            try await withNode(Self.start(first, "n1", bind)) { (node: Node) async throws -> Void in
                #expect(try await Self.address(node) == "10.77.0.1:7946")
            }
            try await Self.ip(first, "route add default via 172.17.0.9 dev docker0")
            try await withNode(Self.start(first, "n1", bind)) { (node: Node) async throws -> Void in
                #expect(try await Self.address(node) == "172.17.0.1:7946")
            }
            var start = Self.start(first, "n1", bind)
            start.flags = ["--gossip-advertise", "192.0.2.7"]
            try await withNode(start) { (node: Node) async throws -> Void in
                #expect(try await Self.address(node) == "192.0.2.7:7946")
            }
        }
    }

    @Test("a reply follows the routes and is never fragmented")
    func replies() async throws {
        try await Self.withHosts { first, second in
            try await Self.ip(first, "link add eth1 type veth peer name eth1 netns \(second.name)")
            for (space, address) in [(first, "10.78.0.1/24"), (second, "10.78.0.2/24")] {
                try await Self.ip(space, "address add \(address) dev eth1\nlink set eth1 up")
                let filter = "net.ipv4.conf"
                let off =
                    "\(filter).all.rp_filter=0 \(filter).eth0.rp_filter=0 \(filter).eth1.rp_filter=0"
                _ = try await space.run("sysctl -q -w \(off)")
            }
            // Replies through the query's interface are dropped.
            try await require(
                "ip netns exec \(second.name) nft -f -",
                input: "table inet t { chain c { type filter hook input priority 0;\n"
                    + "iifname \"eth1\" udp sport 5300 drop\n}\n}\n"
            )
            let start = Node.Start(
                configuration: #"{"dns": {"profile": "docker"}}"#,
                prefix: first.inside
            )
            try await withNode(start) { (node: Node) async throws -> Void in
                let endpoints = (1...250).map { number in
                    #"{"network": "net", "name": "t\#(number)", "service": "big", "ip": "10.0.1.\#(number)"}"#
                }
                let list = "[\(endpoints.joined(separator: ","))]"
                try node.folder.write("endpoints.json", list)
                try await node.require("endpoint add --file \(node.folder.file("endpoints.json"))")
                try await node.require(
                    "sandbox add sb --listen 0.0.0.0:5300 --network net --allow 10.0.0.0/8"
                )
                let dig = "dig -p 5300 +time=2 +tries=1"
                let asked = try await second.run("\(dig) -b 10.77.0.2 @10.78.0.1 t1 A +short")
                #expect(asked.text == "10.0.1.1", "\(asked)")
                let long = try await second.run("\(dig) @10.77.0.1 big A +bufsize=4096 +ignore")
                #expect(long.text.contains("flags: qr tc"), "\(long)")
                let whole = try await second.run("\(dig) @10.77.0.1 big A +short +tcp")
                #expect(whole.lines.count == 250)
                let local = try await first.run("\(dig) @127.0.0.1 big A +bufsize=4096 +ignore")
                #expect(local.text.contains("ANSWER: 250") || local.text.contains("flags: qr tc"))
                let counts = try await first.run("cat /proc/net/snmp").lines
                    .filter { $0.hasPrefix("Ip: ") }.map { $0.split(separator: " ") }
                let place = try #require(counts.first?.firstIndex(of: "FragCreates"))
                #expect(counts.last?[place] == "0")
            }
        }
    }
}
