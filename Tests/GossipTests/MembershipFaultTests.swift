import VirtualGossip
import Base
import Testing

@testable import Gossip

@Suite(
    "Membership under faults"
)
struct MembershipFaultTests {
    private static func isWhole(_ cluster: borrowing VirtualCluster, _ count: Int) -> Bool {
        (0..<count).allSatisfy { cluster.nodes[$0].table.count(of: .alive) == count }
    }

    @Test(
        "With 30 % loss, duplicates, delays and reordering no member stays dead"
    )
    func weather() {
        var cluster = VirtualCluster(12)
        cluster.delays = { generator in
            if generator.below(10) < 3 { return [] }
            let first = UInt64(1 + generator.below(40))
            return generator.below(10) < 2 ? [first, UInt64(1 + generator.below(200))] : [first]
        }
        cluster.run(milliseconds: 120_000)
        cluster.delays = { _ in [1] }
        cluster.run(milliseconds: 20_000)
        #expect(Self.isWhole(cluster, 12))
        for node in cluster.nodes {
            #expect(node.engine.queueDepth == 0)
            #expect(node.engine.waiting.isEmpty && node.engine.pushPulls.count <= 1)
        }
    }

    @Test("If all nodes restart at once with their names, they form one cluster again")
    func allRestarted() {
        var cluster = VirtualCluster(8)
        for index in 0..<8 {
            cluster.nodes[index] = VirtualCluster.Node(
                VirtualCluster.engine(index, rules: .lan, incarnation: 2, at: cluster.now)
            )
        }
        for index in 1..<8 { cluster.handle(index, .join([.address(VirtualCluster.address(0))])) }
        cluster.run(milliseconds: 5000)
        #expect(Self.isWhole(cluster, 8))
    }

    @Test("A node paused for half a minute returns at once and suspects no other member")
    func paused() {
        var cluster = VirtualCluster(10)
        cluster.crash(4)
        cluster.run(milliseconds: 30_000)
        #expect(cluster.state(of: 4, at: 0) == .dead)
        cluster.nodes[4].isUp = true
        let start = cluster.now
        cluster.run(milliseconds: 5000)
        #expect(Self.isWhole(cluster, 10))
        for subject in 0..<10 where subject != 4 {
            let died = MembershipEvent.died(VirtualCluster.name(subject))
            #expect(cluster.moment(of: died, at: 4) == nil)
            #expect(
                cluster.moment(of: .suspected(VirtualCluster.name(subject)), at: 4, after: start)
                    == nil
            )
        }
    }

    @Test("A clock jump of one hour kills no member")
    func clockJump() {
        var cluster = VirtualCluster(6)
        cluster.now = cluster.now.advanced(milliseconds: 3_600_000)
        cluster.run(milliseconds: 10_000)
        #expect(Self.isWhole(cluster, 6))
        for node in cluster.nodes { #expect(node.counts.deaths == 0) }
    }

    @Test("Of two machines with one name the first one stays, and both see a conflict")
    func cloned() {
        var cluster = VirtualCluster(5)
        // The fifth node restarts with the name of the second.
        let alive = Alive(
            node: VirtualCluster.name(1),
            incarnation: Incarnation(9),
            address: AddressBytes(VirtualCluster.address(4).address),
            port: 7946,
            meta: [],
            versions: .networkDB
        )
        cluster.nodes[4] = VirtualCluster.Node(
            Membership(
                own: alive,
                rules: .lan,
                seed: 4,
                encode: { _ in [UInt8](repeating: 0, count: 60) },
                at: cluster.now
            )
        )
        cluster.handle(4, .join([.address(VirtualCluster.address(0))]))
        cluster.run(milliseconds: 60_000)
        for observer in [0, 2, 3] {
            let table = cluster.nodes[observer].table
            #expect(table[VirtualCluster.name(1)]?.peer == VirtualCluster.address(1))
            #expect(table[VirtualCluster.name(1)]?.state == .alive)
            let isNotified = cluster.nodes[observer].events.contains { pair in
                if case .conflict(VirtualCluster.name(1), at: VirtualCluster.address(4)) = pair
                    .event
                {
                    true
                } else {
                    false
                }
            }
            #expect(isNotified || observer != 0)
            #expect(cluster.nodes[observer].counts.deaths <= 1)
        }
    }

    @Test(
        "An alive message with an invalid version vector is neither stored nor broadcast",
        arguments: [
            [], [1], [1, 5], [1, 5, 2], [1, 5, 2, 0, 0], [0, 5, 2, 0, 0, 0], [6, 5, 2, 0, 0, 0],
        ]
    )
    func poisoned(bytes: [UInt8]) {
        var cluster = VirtualCluster(3)
        var alive = VirtualCluster.alive(7)
        alive.versions = VersionVector(ShortBytes(bytes))
        cluster.handle(0, .message(.alive(alive), from: VirtualCluster.address(7)))
        cluster.run(milliseconds: 3000)
        for node in cluster.nodes { #expect(node.table[VirtualCluster.name(7)] == nil) }
        #expect(cluster.nodes[0].counts.refusedWords == 1)
        // Push/pull still works.
        #expect(cluster.nodes.allSatisfy { $0.counts.pushPullsIncompatible == 0 })
    }

    @Test("Forged alive messages do not change a member's address")
    func addressFlips() {
        var cluster = VirtualCluster(4)
        for turn in 0..<200 {
            var alive = VirtualCluster.alive(1, incarnation: 50 + UInt32(turn))
            alive.address = AddressBytes(.v4(IPv4Address(192, 0, 2, UInt8(turn))))
            cluster.handle(0, .message(.alive(alive), from: VirtualCluster.address(9)))
        }
        cluster.run(milliseconds: 10_000)
        #expect(cluster.nodes[0].table[VirtualCluster.name(1)]?.peer == VirtualCluster.address(1))
        #expect(cluster.nodes[0].counts.conflicts == 200)
        #expect(Self.isWhole(cluster, 4))
    }

    @Test("Replayed datagrams have no effect")
    func replays() {
        var cluster = VirtualCluster(5)
        cluster.crash(3)
        cluster.run(milliseconds: 12_000)
        cluster.nodes[3] = VirtualCluster.Node(
            VirtualCluster.engine(3, rules: .lan, incarnation: 20, at: cluster.now)
        )
        cluster.handle(3, .join([.address(VirtualCluster.address(0))]))
        cluster.run(milliseconds: 3000)
        #expect(Self.isWhole(cluster, 5))
        let old =
            cluster.nodes[1].datagrams.flatMap(\.messages)
            + cluster.nodes[1].datagrams.flatMap(\.candidates).compactMap(\.message)
        for message in old {
            cluster.handle(0, .message(message, from: VirtualCluster.address(1)))
        }
        cluster.run(milliseconds: 5000)
        #expect(Self.isWhole(cluster, 5))
    }

    @Test("Relayed pings from unknown senders are bounded")
    func relayFlood() {
        var cluster = VirtualCluster(2)
        for turn in 0..<5000 {
            let question = IndirectPing(
                sequence: SequenceNumber(UInt32(turn)),
                node: NodeName("nobody"),
                target: AddressBytes(.v4(IPv4Address(192, 0, 2, 1))),
                port: 7946,
                wantsNack: true,
                source: .none
            )
            cluster.handle(0, .message(.indirectPing(question), from: VirtualCluster.address(9)))
        }
        #expect(cluster.nodes[0].engine.waiting.count <= MembershipRules.lan.relaysMax)
        #expect(cluster.nodes[0].counts.relaysRefused > 3000)
        cluster.run(milliseconds: 2000)
        #expect(cluster.nodes[0].engine.waiting.isEmpty)
    }

    @Test("The number of members is limited, however many names a peer announces")
    func crowd() {
        var rules = MembershipRules.lan
        rules.membersMax = 50
        var cluster = VirtualCluster(2, rules: rules)
        for index in 10..<210 {
            cluster.handle(
                0,
                .message(.alive(VirtualCluster.alive(index)), from: VirtualCluster.address(1))
            )
        }
        #expect(cluster.nodes[0].table.count == 50)
        #expect(cluster.nodes[0].counts.refusedWords > 100)
    }

    @Test("A suspicion with the highest incarnation does not exhaust the incarnations")
    func highestIncarnation() {
        var cluster = VirtualCluster(3)
        let accusation = Suspect(
            node: VirtualCluster.name(0),
            incarnation: Incarnation(.max),
            accuser: VirtualCluster.name(2)
        )
        cluster.handle(0, .message(.suspect(accusation), from: VirtualCluster.address(2)))
        #expect(cluster.nodes[0].table.ownAlive.incarnation < Incarnation(100))
        #expect(cluster.nodes[0].counts.refusedWords == 1)
    }

    @Test("an earlier run in the table does not make two members wait for a third")
    func earlierRun() {
        var cluster = VirtualCluster(3)
        cluster.crash(2)
        for node in 0..<2 { cluster.handle(node, .superseded(VirtualCluster.name(2))) }
        cluster.run(milliseconds: 2_000)
        cluster.crash(1)
        // The second probe takes 600 ms.
        cluster.run(milliseconds: 3_600)
        #expect(cluster.moment(of: .degraded(VirtualCluster.name(1)), at: 0) != nil)
        cluster.run(milliseconds: 6_400)
        #expect(cluster.state(of: 1, at: 0) == .dead)
    }
}
