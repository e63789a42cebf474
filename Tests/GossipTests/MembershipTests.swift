import VirtualGossip
import Base
import Testing

@testable import Gossip

@Suite("Membership")
struct MembershipTests {
    @Test("Nodes with a common seed find each other")
    func join() {
        let cluster = VirtualCluster(6)
        for observer in 0..<6 {
            #expect(cluster.nodes[observer].table.count(of: .alive) == 6)
        }
    }

    @Test(
        "A crashed node is suspected, then dead within memberlist's times",
        arguments: [MembershipRules.lan, MembershipRules.lan.asMemberlist]
    )
    func crash(rules: MembershipRules) throws {
        var cluster = VirtualCluster(12, rules: rules)
        let start = cluster.now
        cluster.crash(3)
        cluster.run(milliseconds: 20_000)
        let died = MembershipEvent.died(VirtualCluster.name(3))
        for observer in 0..<12 where observer != 3 {
            let at = try #require(cluster.moment(of: died, at: observer, after: start))
            // At least one failed probe and the minimum suspicion timeout.
            #expect((5000...16_000).contains(at.milliseconds(since: start)))
        }
        for observer in 0..<12 where observer != 3 {
            for subject in 0..<12 where subject != 3 {
                let died = MembershipEvent.died(VirtualCluster.name(subject))
                #expect(cluster.moment(of: died, at: observer) == nil)
            }
        }
    }

    @Test("Of two nodes, the survivor declares the other dead after the minimum timeout")
    func pair() throws {
        var cluster = VirtualCluster(2)
        let start = cluster.now
        cluster.crash(1)
        cluster.run(milliseconds: 10_000)
        let at = try #require(cluster.moment(of: .died(VirtualCluster.name(1)), at: 0))
        // One failed probe and 4.00 s.
        #expect((5000...6100).contains(at.milliseconds(since: start)))
    }

    @Test("A leaving node has state left on all members and may rejoin")
    func leave() {
        var cluster = VirtualCluster(5)
        cluster.handle(2, .leave)
        cluster.run(milliseconds: 5000)
        for observer in [0, 1, 3, 4] { #expect(cluster.state(of: 2, at: observer) == .left) }
        cluster.handle(2, .join([.address(VirtualCluster.address(0))]))
        cluster.run(milliseconds: 5000)
        for observer in 0..<5 { #expect(cluster.state(of: 2, at: observer) == .alive) }
    }

    @Test("A node restarted with the same name is alive again at once, with its own incarnation")
    func restart() {
        var cluster = VirtualCluster(5)
        cluster.crash(2)
        cluster.run(milliseconds: 15_000)
        #expect(cluster.state(of: 2, at: 0) == .dead)
        cluster.nodes[2] = VirtualCluster.Node(
            VirtualCluster.engine(2, rules: .lan, incarnation: 1, at: cluster.now)
        )
        cluster.handle(2, .join([.address(VirtualCluster.address(0))]))
        cluster.run(milliseconds: 3000)
        for observer in 0..<5 {
            #expect(cluster.nodes[observer].table.count(of: .alive) == 5)
        }
    }

    @Test("A wrongly suspected node refutes and stays alive")
    func refute() {
        var cluster = VirtualCluster(4)
        let accusation = Suspect(
            node: VirtualCluster.name(1),
            incarnation: Incarnation(1),
            accuser: VirtualCluster.name(3)
        )
        cluster.handle(0, .message(.suspect(accusation), from: VirtualCluster.address(3)))
        #expect(cluster.state(of: 1, at: 0) == .suspect)
        cluster.run(milliseconds: 2000)
        for observer in 0..<4 { #expect(cluster.state(of: 1, at: observer) == .alive) }
        #expect(cluster.nodes[1].table.ownAlive.incarnation > Incarnation(1))
    }

    @Test(
        "A refutation is forwarded at once, but only once per interval and only with draining"
    )
    func hurry() throws {
        var plain = MembershipRules.lan
        plain.extensions.remove(.degrade)
        for rules in [MembershipRules.lan, plain] {
            let start = Moment.zero.advanced(milliseconds: 1000)
            var engine = VirtualCluster.engine(0, rules: rules, at: start)
            var incarnation: UInt32 = 1
            func publish(_ message: GossipMessage, at now: Moment) {
                engine.handle(.message(message, from: VirtualCluster.address(3)), at: now)
            }
            for index in 1..<4 { publish(.alive(VirtualCluster.alive(index)), at: start) }
            /// Suspects node 1, which refutes; returns when the refutation is broadcast.
            func reachedAt(_ now: Moment) -> Moment? {
                let accusation = Suspect(
                    node: VirtualCluster.name(1),
                    incarnation: Incarnation(incarnation),
                    accuser: VirtualCluster.name(3)
                )
                publish(.suspect(accusation), at: now)
                incarnation += 1
                publish(.alive(VirtualCluster.alive(1, incarnation: incarnation)), at: now)
                return engine.gossipAt
            }
            let first = engine.gossipAt
            let beat = try #require(first)
            #expect(beat > start)
            let isHurried = rules.extensions.contains(.degrade)
            let hurried = reachedAt(start)
            #expect(hurried == (isHurried ? start : beat))
            engine.gossip(at: start)
            let second = reachedAt(start)
            #expect(second == beat)
            engine.gossip(at: beat)
            let third = reachedAt(beat)
            let next = beat.advanced(milliseconds: rules.gossipInterval)
            #expect(third == (isHurried ? beat : next))
        }
    }

    @Test("A member that answers only over TCP stays alive, and this is reported")
    func streamsOnly() {
        var cluster = VirtualCluster(3)
        cluster.passes = { from, to, isStream in isStream || (from != 1 && to != 1) }
        let start = cluster.now
        cluster.run(milliseconds: 20_000)
        #expect(cluster.state(of: 1, at: 0) == .alive)
        #expect(
            cluster.moment(of: .datagramsLost(VirtualCluster.name(1)), at: 0, after: start) != nil
        )
    }

    @Test("A node without a direct path is probed through others")
    func indirect() {
        var cluster = VirtualCluster(5)
        cluster.passes = { from, to, _ in !(from == 0 && to == 1) && !(from == 1 && to == 0) }
        cluster.run(milliseconds: 30_000)
        #expect(cluster.state(of: 1, at: 0) == .alive)
        #expect(cluster.nodes[0].counts.probesIndirect > 0)
    }

    @Test("Two halves of a partition merge again")
    func heal() {
        var cluster = VirtualCluster(8)
        cluster.passes = { from, to, _ in (from < 4) == (to < 4) }
        cluster.run(milliseconds: 120_000)
        #expect(cluster.state(of: 5, at: 0) == nil || cluster.state(of: 5, at: 0) == .dead)
        cluster.passes = { _, _, _ in true }
        cluster.run(milliseconds: 30_000)
        for observer in 0..<8 {
            #expect(cluster.nodes[observer].table.count(of: .alive) == 8)
        }
    }

    @Test("After a short partition, with the dead still remembered, the halves merge in seconds")
    func healSoon() {
        var cluster = VirtualCluster(24)
        cluster.passes = { from, to, _ in (from < 12) == (to < 12) }
        cluster.run(milliseconds: 28_000)
        #expect(cluster.state(of: 20, at: 0) == .dead)
        cluster.passes = { _, _, _ in true }
        cluster.run(milliseconds: 8000)
        for observer in 0..<24 {
            #expect(cluster.nodes[observer].table.count(of: .alive) == 24)
        }
    }

    @Test("Silent seeds are retried forever with growing intervals")
    func silentSeed() {
        var cluster = VirtualCluster(2, isJoined: false)
        cluster.crash(0)
        cluster.handle(1, .join([.address(VirtualCluster.address(0))]))
        cluster.run(milliseconds: 600_000)
        let tries = cluster.nodes[1].events.filter { pair in
            if case .joinFailed = pair.event { true } else { false }
        }
        #expect((8...16).contains(tries.count))
        cluster.nodes[0].isUp = true
        cluster.run(milliseconds: 90_000)
        #expect(cluster.state(of: 0, at: 1) == .alive)
    }

    @Test("Seeds above the limit are refused, counted and reported")
    func manySeeds() {
        var cluster = VirtualCluster(2, isJoined: false)
        let seeds = (10..<(12 + Membership.seedsMax)).map {
            SeedAddress.address(VirtualCluster.address($0))
        }
        cluster.handle(1, .join(seeds))
        cluster.run(milliseconds: 10)
        let refused = cluster.nodes[1].events.compactMap { pair in
            if case .joinRefused(let address) = pair.event { address } else { nil }
        }
        #expect(refused == Array(seeds.suffix(2)))
        #expect(cluster.nodes[1].counts.seedsRefused == 2)
        // A known seed does not count as a new one.
        cluster.handle(1, .join([seeds[0]]))
        #expect(cluster.nodes[1].counts.seedsRefused == 2)
    }

    @Test("An isolated node drains few members and kills none for half a minute, and reports it")
    func isolated() {
        var cluster = VirtualCluster(6)
        cluster.passes = { from, to, _ in from != 0 && to != 0 }
        cluster.run(milliseconds: 25_000)
        #expect(cluster.nodes[0].table.count(of: .dead) == 0)
        #expect(cluster.nodes[0].isIsolated)
        #expect(cluster.nodes[0].counts.degradations <= 3)
        cluster.passes = { _, _, _ in true }
        cluster.run(milliseconds: 30_000)
        for observer in 0..<6 {
            #expect(cluster.nodes[observer].table.count(of: .alive) == 6)
            #expect(cluster.nodes[observer].table.degradedCount == 0)
        }
    }

    @Test("A crashed node is drained before it is dead, and no other node is drained")
    func degrade() throws {
        var cluster = VirtualCluster(10)
        let start = cluster.now
        cluster.crash(4)
        cluster.run(milliseconds: 12_000)
        for observer in 0..<10 where observer != 4 {
            let degraded = MembershipEvent.degraded(VirtualCluster.name(4))
            let at = try #require(cluster.moment(of: degraded, at: observer, after: start))
            #expect(at.milliseconds(since: start) <= 6000)
            #expect(cluster.nodes[observer].counts.degradations == 1)
        }
    }

    @Test("All messages delayed by one stall count as one stall")
    func lateInputs() {
        let cluster = VirtualCluster(3)
        let node = cluster.nodes[0]
        let before = node.counts.stalls
        for later: UInt64 in 5000...5020 {
            let question = Ping(sequence: SequenceNumber(1), node: .anyone, source: .none)
            node.engine.handle(
                .message(.ping(question), from: VirtualCluster.address(1)),
                at: cluster.now.advanced(milliseconds: later)
            )
        }
        #expect(node.counts.stalls == before + 1)
    }

    @Test("A node that was paused suspects no members when it resumes")
    func stall() {
        var cluster = VirtualCluster(8)
        cluster.crash(2)
        cluster.run(milliseconds: 3000)
        cluster.nodes[2].isUp = true
        let before = cluster.nodes[2].counts.suspicions
        cluster.run(milliseconds: 5000)
        #expect(cluster.nodes[2].counts.stalls >= 1)
        #expect(cluster.nodes[2].counts.suspicions == before)
        for observer in 0..<8 {
            #expect(cluster.nodes[observer].table.count(of: .alive) == 8)
        }
    }

    @Test("An unexpected death is probed first, and refuted if the member answers")
    func doubt() {
        var cluster = VirtualCluster(6)
        let slander = Dead(
            node: VirtualCluster.name(1),
            incarnation: Incarnation(1),
            accuser: VirtualCluster.name(5)
        )
        cluster.handle(0, .message(.dead(slander), from: VirtualCluster.address(5)))
        #expect(cluster.state(of: 1, at: 0) == .alive)
        #expect(cluster.nodes[0].counts.deathsDoubted == 1)
        cluster.run(milliseconds: 3000)
        for observer in 0..<6 {
            #expect(cluster.state(of: 1, at: observer) == .alive)
            #expect(cluster.moment(of: .died(VirtualCluster.name(1)), at: observer) == nil)
        }
    }

    @Test("An unexpected death is accepted once the member does not answer")
    func confirmedDoubt() {
        var cluster = VirtualCluster(6)
        cluster.crash(1)
        let death = Dead(
            node: VirtualCluster.name(1),
            incarnation: Incarnation(1),
            accuser: VirtualCluster.name(5)
        )
        cluster.handle(0, .message(.dead(death), from: VirtualCluster.address(5)))
        cluster.run(milliseconds: 700)
        #expect(cluster.state(of: 1, at: 0) == .dead)
    }

    @Test("Tables with incompatible versions are not merged")
    func versions() {
        let ours = MemberEntry(
            node: NodeName("a"),
            incarnation: Incarnation(1),
            state: .alive,
            address: AddressBytes(.v4(IPv4Address(10, 0, 0, 1))),
            port: 7946,
            meta: [],
            versions: .serf
        )
        var theirs = ours
        theirs.versions = .networkDB
        #expect(VersionVector.agree([ours], [ours]))
        #expect(!VersionVector.agree([theirs], [ours]))
        theirs.versions = VersionVector(ShortBytes([1, 5]))
        #expect(VersionVector.agree([theirs], [ours]))
    }

    @Test("Pings from unknown senders are answered at their source address, whatever they contain")
    func reflection() throws {
        var cluster = VirtualCluster(2)
        let before = cluster.nodes[0].datagrams.count
        let victim = ProbeSource(
            address: AddressBytes(.v4(IPv4Address(192, 0, 2, 9))),
            port: 53,
            node: NodeName("stranger")
        )
        let ping = Ping(sequence: SequenceNumber(7), node: .anyone, source: victim)
        let from = PeerAddress(.v4(IPv4Address(198, 51, 100, 1)), port: 999)
        cluster.handle(0, .message(.ping(ping), from: from))
        let sent = cluster.nodes[0].datagrams.dropFirst(before)
        #expect(sent.map(\.to) == [from])
        #expect(sent.first?.candidates.isEmpty == true)
    }

    @Test(
        "Exchanges are less frequent in larger clusters",
        arguments: [(32, 1), (33, 2), (65, 3), (100, 3), (1000, 6), (10_000, 10)]
    )
    func pushPullScale(members: Int, scale: UInt64) {
        #expect(Membership.pushPullScale(members: members) == scale)
    }

    @Test("In large clusters push/pull is a sixteenth less frequent than in memberlist")
    func scaledPushPullInterval() {
        #expect(MembershipRules.lan.scaledPushPullInterval(members: 32) == 30_000)
        #expect(MembershipRules.lan.scaledPushPullInterval(members: 1000) == 191_250)
        #expect(MembershipRules.lan.asMemberlist.scaledPushPullInterval(members: 1000) == 180_000)
    }
}
