import Base
import SwarmCore
import Testing

@Suite("Rotation of the gossip keys")
struct KeyRotationTests {
    private static let hour: UInt64 = 3_600_000

    private func key(_ subsystem: String, _ time: UInt64) -> EncryptionKey {
        var key = EncryptionKey()
        key.subsystem = subsystem
        key.lamportTime = time
        key.key = [UInt8(time)]
        return key
    }

    @Test("every 12 hours the oldest key of each subsystem makes room for a new one")
    func rotation() throws {
        var cluster = try TestCluster()
        var keys = ClusterKeys(version: try #require(cluster.state.cluster).value.meta.version)
        keys.keys = ["gossip", "ipsec"].enumerated().flatMap { place, name in
            (1...3).map { key(name, UInt64(3 * place + $0)) }
        }
        keys.keyClock = 6
        try cluster.apply(.setKeys(keys))
        var now = Moment(nanoseconds: 1_000_000_000)
        var leader = Leader(cluster.state, time: cluster.time, at: now, seed: 1)
        var changedAfter: [UInt64] = []
        var hours: UInt64 = 0
        while hours < 30 {
            if leader.needsKeyBytes {
                let bytes = (0..<Leader.keyBytes).map { UInt8(hours) + UInt8($0 / 16) }
                leader.handle(.keyBytes(bytes), at: now)
            }
            hours += 1
            now = now.advanced(milliseconds: Self.hour)
            leader.wakeIfDue(at: now)
            while case .propose(let commands, let time)? = leader.next() {
                for command in commands { _ = try cluster.run(command, at: time) }
                changedAfter.append(hours)
                leader.handle(.applied(cluster.state, nil), at: now)
                leader.handle(.settled, at: now)
            }
        }
        #expect(changedAfter == [12, 24])
        let ring = try #require(cluster.state.cluster).value.keys
        #expect(ring.map(\.lamportTime) == [3, 7, 9, 6, 8, 10])
        // Each new key has bytes of its own.
        #expect(Set(ring.map(\.key)).count == 6)
        #expect(cluster.state.cluster?.value.keyClock == 10)
    }

    @Test(
        "within a minute of a removal no key is one that the node had, also with a new leader",
        arguments: [0, 5, 15, 25] as [UInt64]
    )
    func removal(leaderChangesAfter: UInt64) throws {
        var cluster = try TestCluster()
        var keys = ClusterKeys(version: try #require(cluster.state.cluster).value.meta.version)
        keys.keys = (1...3).map { key("networking:gossip", $0) }
        keys.keyClock = 3
        try cluster.apply(.setKeys(keys))
        var now = Moment(nanoseconds: 1_000_000_000)
        var time = cluster.time
        var byte: UInt8 = 10
        func ring() -> [[UInt8]] { cluster.state.cluster?.value.keys.ofGossip.map(\.key) ?? [] }
        for name in ["first", "second"] {
            let node = try cluster.makeNode(name)
            var certificate = Certificate()
            certificate.commonName = "\(node)"
            let removal = Command.removeNode(node, isForced: true, blacklistUntil: .zero)
            for command in [.setCertificate(node, certificate), removal] {
                _ = try cluster.run(command, at: time)
            }
            var rings = [ring()]
            var leader = Leader(cluster.state, time: time, at: now, seed: 1)
            for second in UInt64(1)...120 {
                now = now.advanced(milliseconds: 1000)
                time = time.advanced(by: .seconds(1))
                if second == leaderChangesAfter {
                    leader = Leader(cluster.state, time: time, at: now, seed: 2)
                }
                if leader.needsKeyBytes {
                    byte += 1
                    leader.handle(
                        .keyBytes([UInt8](repeating: byte, count: Leader.keyBytes)),
                        at: now
                    )
                }
                leader.wakeIfDue(at: now)
                while case .propose(let commands, let stamp)? = leader.next() {
                    for command in commands { _ = try cluster.run(command, at: stamp) }
                    leader.handle(.applied(cluster.state, nil), at: now)
                    leader.handle(.settled, at: now)
                }
                if ring() != rings.last { rings.append(ring()) }
                if second == 45 { #expect(Set(ring()).isDisjoint(with: rings[0])) }
            }
            #expect(rings.count == 4)
            // Nodes that are one step apart decrypt what the other encrypts.
            for (old, new) in zip(rings, rings.dropFirst()) {
                #expect(old.contains(new[0]) && new.contains(old[0]))
            }
        }
    }

    @Test("a new leader whose calendar is ahead gives nodes a minute to learn the previous keys")
    func calendars() throws {
        var cluster = try TestCluster()
        var keys = ClusterKeys(version: try #require(cluster.state.cluster).value.meta.version)
        keys.keys = (1...3).map { key("networking:gossip", $0) }
        keys.keyClock = 3
        try cluster.apply(.setKeys(keys))
        let now = Moment(nanoseconds: 1_000_000_000)
        let time = cluster.time.advanced(by: .seconds(13 * 3600))
        var leader = Leader(cluster.state, time: time, at: now, seed: 1)
        leader.handle(.keyBytes([UInt8](repeating: 9, count: Leader.keyBytes)), at: now)
        #expect(leader.next() == nil)
        leader.wakeIfDue(at: now.advanced(milliseconds: 59_000))
        #expect(leader.next() == nil)
        leader.wakeIfDue(at: now.advanced(milliseconds: 60_001))
        guard case .propose(let commands, _)? = leader.next(),
            case .setKeys(let new)? = commands.first
        else {
            Issue.record("the keys are not replaced")
            return
        }
        #expect(new.keys?.ofGossip.map(\.lamportTime) == [3, 2, 4])
    }
}
