import Base
import Gossip
import GossipNode
import GossipWire
import InProcess
import Testing

@Suite("GossipNode: keys and labels", .serialized, .ownThread)
struct KeyTests {
    @Test("A cluster forms with keys of every length", arguments: [16, 24, 32])
    func encrypted(bytes: Int) async throws {
        let secretKey = try key(1, bytes: bytes)
        let nodes = try await cluster(3) { $0.keys = try! KeyRing([secretKey]) }
        let counters = nodes[0].node.counters
        try await wait("datagrams go both ways") {
            counters[.encrypted] > 0 && counters[.decrypted] > 0
        }
        #expect(counters[.decryptedWithOlderKey] == 0)
        #expect(counters[.refusedEncryption] == 0)
    }

    @Test("A cluster with the older encryption version forms and works with a newer node")
    func padded() async throws {
        let secretKey = try key(1)
        let nodes = try await cluster(2) {
            $0.keys = try! KeyRing([secretKey])
            $0.encryptionVersion = .padded
        }
        let newer = try TestNode("newer") { $0.keys = try! KeyRing([secretKey]) }
        newer.node.join([nodes[0].address])
        try await wait("all") { try await allSeeAll(nodes + [newer]) }
    }

    @Test("A node with another key or none cannot join and is counted")
    func wrongKey() async throws {
        let secretKey = try key(1)
        let otherKey = try key(2)
        let nodes = try await cluster(2) { $0.keys = try! KeyRing([secretKey]) }
        let stranger = try TestNode("stranger") { $0.keys = try! KeyRing([otherKey]) }
        let plain = try TestNode("plain")
        for outsider in [stranger, plain] { outsider.node.join([nodes[0].address]) }
        let counters = nodes[0].node.counters
        try await wait("refused") {
            counters[.streamFaultEncryption] >= 2 && counters[.streamFaultPlain] >= 2
        }
        // The other node gets an error message.
        #expect(Patience.block { counters[.errorsSent] >= 4 })
        // The message is encrypted like all traffic, so a node without the key cannot read it.
        try await wait("told") { plain.node.counters[.streamFaultEncryption] >= 1 }
        try await wait("all see all") { try await allSeeAll(nodes) }
        #expect(try await stranger.sees([stranger]))
        #expect(try await plain.sees([plain]))
    }

    @Test("Keys are rotated at run time without losing a member")
    func rotation() async throws {
        let (old, new) = (try key(1), try key(2, bytes: 32))
        let nodes = try await cluster(4) { $0.keys = try! KeyRing([old]) }
        for node in nodes { _ = node.node.takeEvents() }
        for change in [KeyChange.add(new), .use(new), .remove(old)] {
            for node in nodes {
                _ = try await node.keys(change)
                // Nodes before and after the change can communicate.
                let decrypted = node.node.counters[.decrypted]
                try await wait("others are heard") {
                    node.node.counters[.decrypted] > decrypted + 4
                }
            }
        }
        let openedBefore = nodes.map { $0.node.counters[.decrypted] }
        try await wait("all speak with the new key") {
            zip(nodes, openedBefore).allSatisfy { $0.node.counters[.decrypted] > $1 + 4 }
        }
        try await wait("all see all") { try await allSeeAll(nodes) }
        for node in nodes {
            #expect(node.node.counters[.refusedEncryption] == 0)
            let losses = node.node.takeEvents().events.filter { event in
                switch event.event {
                case .died, .left: true
                default: false
                }
            }
            #expect(losses.isEmpty)
            let keys = try await node.keys()
            #expect(keys.map(\.bits) == [256])
            #expect(keys.map(\.isPrimary) == [true])
        }
        #expect(nodes.contains { $0.node.counters[.decryptedWithOlderKey] > 0 })
    }

    @Test("Invalid changes of the key ring are refused without effect")
    func refusals() async throws {
        let (first, second) = (try key(1), try key(2))
        let node = try TestNode("n") { $0.keys = try! KeyRing([first, second]) }
        for (change, fault) in [
            (KeyChange.add(second), KeyRingFault.duplicate), (.use(try key(3)), .unknown),
            (.remove(first), .primary), (.remove(try key(3)), .unknown),
        ] {
            await #expect(throws: GossipNodeError.keys(fault)) { try await node.keys(change) }
        }
        let keys = try await node.keys()
        // The first digits of SHA-256 of 01...10 and 02...11, computed independently.
        #expect(keys.map(\.fingerprint) == ["5dfbabee", "c86af8bd"])
        #expect(keys.map(\.isPrimary) == [true, false])
    }

    @Test("The first key enables encryption")
    func firstKey() async throws {
        let secretKey = try key(7)
        let nodes = try await cluster(2) { $0.acceptsPlain = true }
        #expect(nodes[0].node.counters[.encrypted] == 0)
        for node in nodes { _ = try await node.keys(.add(secretKey)) }
        try await wait("sealed both ways") {
            nodes.allSatisfy {
                $0.node.counters[.encrypted] > 2 && $0.node.counters[.decrypted] > 2
            }
        }
        try await wait("all see all") { try await allSeeAll(nodes) }
    }

    @Test(
        "Clusters with different labels do not merge, with and without keys",
        arguments: [false, true]
    )
    func label(isSealed: Bool) async throws {
        let secretKey = try key(1)
        func dress(_ settings: inout GossipSettings, _ label: String) {
            settings.label = try! PacketLabel(Array(label.utf8))
            if isSealed { settings.keys = try! KeyRing([secretKey]) }
        }
        let nodes = try await cluster(2) { dress(&$0, "east") }
        for label in ["", "west"] {
            let other = try TestNode("other") { dress(&$0, label) }
            other.node.join([nodes[0].address])
            try await wait("refused") { nodes[0].node.counters[.streamFaultLabel] >= 1 }
            #expect(try await other.sees([other]))
        }
        try await wait("all see all") { try await allSeeAll(nodes) }
        let member = try TestNode("member") { dress(&$0, "east") }
        member.node.join([nodes[0].address])
        try await wait("joined") { try await allSeeAll(nodes + [member]) }
    }
}
