import Base
import Overlay
import Testing

@Suite("Overlay: values")
struct OverlayValuesTests {
    @Test(
        "ids and paths that a command line or a file name could misread are refused",
        arguments: ["", "a b", "a\nb", "a\"", "#a", "ä", String(repeating: "a", count: 255)]
    )
    func unsafeText(text: String) {
        #expect(OverlayID(text) == nil)
        #expect(OverlayID("../a") == nil)
        #expect(text == "" || NamespacePath("/" + text) == nil)
        #expect(NamespacePath(text) == nil)
    }

    @Test("a hardware address follows from the IPv4 address")
    func hardware() {
        let address = HardwareAddress(of: IPv4Address(10, 0, 1, 21))
        #expect(address.description == "02:42:0a:00:01:15")
        #expect(HardwareAddress("02:42:0a:00:01:15") == address)
        for text in [
            "02:42:0a:00:01", "2:42:0a:00:01:15", "02:42:0a:00:01:+5", "02-42-0a-00-01-15",
        ] {
            #expect(HardwareAddress(text) == nil)
        }
    }

    @Test("a peer whose addresses could belong to several hosts is refused")
    func peers() throws {
        let address = IPv4Address(10, 0, 0, 5)
        let node = IPv4Address(192, 0, 2, 1)
        let peer = try #require(OverlayPeer(address: address, node: .v4(node)))
        #expect(peer.hardware.bytes == [2, 0x42, 10, 0, 0, 5])
        #expect(HardwareAddress(peer.hardware.bytes) == peer.hardware)
        #expect(HardwareAddress([1, 2, 3]) == nil)
        for wrong in [IPv4Address(0), IPv4Address(224, 0, 0, 1), IPv4Address(.max)] {
            #expect(OverlayPeer(address: wrong, node: .v4(node)) == nil)
            #expect(OverlayPeer(address: address, node: .v4(wrong)) == nil)
        }
        // The first one would make a tunnel flood everything to this node.
        for bytes: [UInt8] in [[0, 0, 0, 0, 0, 0], [1, 0, 0x5e, 0, 0, 1]] {
            let hardware = try #require(HardwareAddress(bytes))
            #expect(OverlayPeer(address: address, hardware: hardware, node: .v4(node)) == nil)
        }
    }
}

@Suite("Overlay: address pools")
struct AddressPoolsTests {
    private static func blocks(_ texts: [String]) -> [CIDR] { texts.compactMap { CIDR($0) } }

    @Test(
        "pools leave out what the machine has a route to",
        arguments: [
            ([], ["10.0.0.0/8"]),
            (["192.0.2.0/24", "172.17.0.0/16"], ["10.0.0.0/8"]),
            (["10.0.0.0/9"], ["10.128.0.0/9"]),
            (["10.0.0.0/8"], ["172.16.0.0/12"]),
            (["10.0.0.0/8", "172.16.0.0/12"], ["192.168.0.0/16"]),
            (["10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16"], []),
            // OpenVPN's way to replace the default route.
            (["0.0.0.0/1", "128.0.0.0/1"], ["10.0.0.0/8"]),
            (
                ["10.0.0.0/9", "10.128.0.0/10", "10.192.0.7/32"],
                [
                    "10.192.1.0/24", "10.192.2.0/23", "10.192.4.0/22", "10.192.8.0/21",
                    "10.192.16.0/20", "10.192.32.0/19", "10.192.64.0/18", "10.192.128.0/17",
                    "10.193.0.0/16", "10.194.0.0/15", "10.196.0.0/14", "10.200.0.0/13",
                    "10.208.0.0/12", "10.224.0.0/11",
                ]
            ),
        ]
    )
    func pools(routes: [String], expected: [String]) {
        #expect(AddressPools.pools(besides: Self.blocks(routes)) == Self.blocks(expected))
    }

    @Test("a few free subnets are not enough, and many routes give a short list")
    func sizes() {
        let most =
            Self.blocks(["10.0.0.0/9", "10.128.0.0/10", "10.192.0.0/11", "10.224.0.0/12"])
            + (241...255).compactMap { CIDR("10.\($0).0.0/16") }
        let pools = AddressPools.pools(besides: most + Self.blocks(["10.240.0.0/17"]))
        #expect(pools == Self.blocks(["10.240.128.0/17", "172.16.0.0/12"]))
        let scattered = (0...255).compactMap { CIDR("10.\($0).7.0/24") }
        let many = AddressPools.pools(besides: scattered)
        #expect(many.count == 64)
        #expect(many.allSatisfy { pool in !scattered.contains { pool.contains($0) } })
    }

    @Test("the gateway bridge avoids routes and the swarm's pools")
    func gateway() {
        func subnet(_ taken: String...) -> String? {
            AddressPools.gatewaySubnet(besides: Self.blocks(taken))?.description
        }
        #expect(subnet("10.0.0.0/8", "172.17.0.0/16") == "172.18.0.0/16")
        #expect(subnet("172.18.3.0/24") == "172.19.0.0/16")
        #expect(subnet("172.16.0.0/12", "192.168.1.0/24") == "192.168.16.0/20")
        #expect(subnet("172.16.0.0/12", "192.168.0.0/16") == nil)
        #expect(subnet("0.0.0.0/1", "128.0.0.0/1") == "172.18.0.0/16")
    }
}
