import Base
import Harness
import LinuxSystem
import Testing

@Suite("Rows of tunnels", Requirement.namespaces, .timeLimit(.minutes(1)))
struct TunnelRowTests {
    private static let hardware: [UInt8] = [2, 0x42, 10, 0, 0, 7]

    /// Opens a socket in a namespace with a tunnel on a bridge, as on a node.
    private static func socket(in space: Namespace) async throws -> NetlinkSocket {
        for words in [
            "link add br0 type bridge", "link set br0 up",
            "link add vxlan1 type vxlan id 1 dstport 4789 nolearning proxy",
            "link set vxlan1 master br0 up",
        ] { _ = try await Harness.require("ip -n \(space.name) \(words)") }
        return try NetworkNamespace.inside(path: space.path) { () throws(SystemError) in
            try NetlinkSocket(.routes)
        }
    }

    /// The rows of other nodes that `ip` and `bridge` show.
    private static func rows(_ space: Namespace) async throws -> [String] {
        let neighbours = try await space.run("ip neighbour show dev vxlan1").lines
        let nodes = try await space.run("bridge fdb show dev vxlan1").lines
        return (neighbours + nodes.filter { $0.hasPrefix("02:42") }).sorted()
    }

    @Test("rows are those that ip and bridge write, are replaced, and go without a trace")
    func rows() async throws {
        try await withNamespace { space in
            let socket = try await Self.socket(in: space)
            let address = IPv4Address(10, 0, 0, 7)
            let set: [TunnelRow] = [
                .node(.v4(IPv4Address(192, 0, 2, 2)), of: Self.hardware),
                .neighbour(address, Self.hardware),
            ]
            let text = "02:42:0a:00:00:07 dev vxlan1"
            let last = "self master static"
            _ = try await Harness.require(
                "ip netns exec \(space.name) bridge fdb replace \(text) dst 192.0.2.2 \(last)"
            )
            let neighbour = "10.0.0.7 lladdr \(text) nud permanent"
            _ = try await Harness.require("ip -n \(space.name) neighbour replace \(neighbour)")
            let expected = try await Self.rows(space)
            #expect(expected.count == 3)

            let removal: [TunnelRow] = [.neighbour(address, nil), .node(nil, of: Self.hardware)]
            try socket.set(removal, of: "vxlan1")
            #expect(try await Self.rows(space) == [])
            // They are gone already.
            try socket.set(removal, of: "vxlan1")

            try socket.set(set, of: "vxlan1")
            #expect(try await Self.rows(space) == expected)
            try socket.set([.node(.v4(IPv4Address(192, 0, 2, 3)), of: Self.hardware)], of: "vxlan1")
            let moved = expected.map { $0.replacing("192.0.2.2", with: "192.0.2.3") }
            #expect(try await Self.rows(space) == moved)
        }
    }

    @Test("a refusal names the row, and the rows after it are set")
    func refusal() async throws {
        try await withNamespace { space in
            let socket = try await Self.socket(in: space)
            let missing = #expect(throws: NetlinkRefusal.self) {
                try socket.set([], of: "vxlan2")
            }
            #expect(missing?.description.hasPrefix("vxlan2: No such device") == true)
            // More refusals than a socket's usual buffer has room for.
            let wrong = (0..<2_000).map { _ in
                TunnelRow.node(.v4(IPv4Address(192, 0, 2, 2)), of: [1])
            }
            let right = TunnelRow.neighbour(IPv4Address(10, 0, 0, 7), Self.hardware)
            let refusal = #expect(throws: NetlinkRefusal.self) {
                try socket.set(wrong + [right], of: "vxlan1")
            }
            #expect(refusal?.description.hasPrefix("vxlan1: node of 01: ") == true)
            #expect(try await Self.rows(space).count == 1)
        }
    }
}
