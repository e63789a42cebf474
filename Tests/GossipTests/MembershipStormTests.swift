import VirtualGossip
import Base
import Testing

@testable import Gossip

@Suite("Membership: simultaneous joins")
struct MembershipStormTests {
    private let now = Moment(nanoseconds: 1_000_000_000)

    private func alive(_ index: Int, _ versions: VersionVector = .agreeing) -> Alive {
        var alive = VirtualCluster.alive(index)
        alive.versions = versions
        return alive
    }

    private func engine(
        _ index: Int,
        extensions: MembershipRules.Extensions = .waggle
    ) -> Membership {
        var rules = MembershipRules.lan
        rules.extensions = extensions
        return Membership(
            own: alive(index),
            rules: rules,
            seed: UInt64(index) + 1,
            encode: { _ in [UInt8](repeating: 0, count: 60) },
            at: now
        )
    }

    private func entry(_ alive: Alive) -> MemberEntry {
        MemberEntry(
            node: alive.node,
            incarnation: alive.incarnation,
            state: .alive,
            address: alive.address,
            port: alive.port,
            meta: alive.meta,
            versions: alive.versions
        )
    }

    /// Joins a node; returns the number of members in the answer and whether the answer was brief.
    private func join(
        _ seed: inout Membership,
        _ index: Int,
        versions: VersionVector = .agreeing,
        at now: Moment
    ) -> (members: Int, isBrief: Bool)? {
        let pushPull = PushPull(isJoin: true, members: [entry(alive(index, versions))])
        seed.handle(.pushPullAsked(StreamID(UInt64(index)), pushPull), at: now)
        var answer: (Int, Bool)?
        while let output = seed.next() {
            switch output {
            case .answerPushPull(_, let state, let isBrief):
                #expect(state.members.first?.node == VirtualCluster.name(0))
                answer = (state.members.count, isBrief)
            case .datagram(let datagram) where !datagram.candidates.isEmpty:
                seed.handle(.packed(datagram.candidates.count), at: now)
            default: break
            }
        }
        return answer
    }

    @Test("Of many simultaneous joiners the first get the whole table and the others a part")
    func refers() throws {
        var seed = engine(0)
        for index in 1...32 {
            let answer = try #require(join(&seed, index, at: now))
            #expect(answer.members == index && !answer.isBrief)
        }
        for index in 33...60 {
            let answer = try #require(join(&seed, index, at: now))
            #expect(answer.members == 9 && answer.isBrief)
        }
        #expect(seed.counts.referrals == 28)
        // A node that would not ask others gets the whole table, and so do later joiners.
        let legacy = try #require(join(&seed, 61, versions: .networkDB, at: now))
        #expect(legacy.members == 61 && !legacy.isBrief)
        let later = now.advanced(milliseconds: 1000)
        let next = try #require(join(&seed, 62, at: later))
        #expect(next.members == 62 && !next.isBrief)
        // The seed has stored all of them.
        #expect(seed.table.count(of: .alive) == 63)
    }

    @Test("without the extension each joining node gets the whole table")
    func refersNobody() throws {
        var seed = engine(0, extensions: MembershipRules.Extensions.waggle.subtracting(.referral))
        for index in 1...60 {
            let answer = try #require(join(&seed, index, at: now))
            #expect(answer.members == index && !answer.isBrief)
        }
    }

    @Test(
        "a joiner with a partial table asks several members at once, or one of them later",
        arguments: [true, false]
    )
    func asksSeveral(_ isParallel: Bool) {
        var node = engine(1, extensions: isParallel ? .waggle : .waggle.subtracting(.parallelSync))
        node.handle(.join([.address(VirtualCluster.address(0))]), at: now)
        node.wake(at: now)
        var asked: [StreamID] = []
        func take(_ node: inout Membership, at now: Moment) {
            while let output = node.next() {
                switch output {
                case .openStream(let stream, _, .pushPull, _): asked.append(stream)
                case .datagram(let datagram) where !datagram.candidates.isEmpty:
                    node.handle(.packed(datagram.candidates.count), at: now)
                default: break
                }
            }
        }
        take(&node, at: now)
        #expect(asked.count == 1)
        let members = ([0] + Array(2..<10)).map { entry(alive($0)) }
        node.handle(
            .pushPullAnswered(asked[0], PushPull(isJoin: true, members: members)),
            at: now
        )
        take(&node, at: now)
        #expect(asked.count == 1)
        var later = now
        for _ in 0..<200 {
            later = later.advanced(milliseconds: 1)
            if let due = node.nextWake?.moment, due <= later { node.wake(at: later) }
            take(&node, at: later)
        }
        #expect(asked.count == (isParallel ? 4 : 1))
    }

    @Test(
        "a hundred nodes that join through one seed know each other within 1.5 seconds"
    )
    func boots() {
        var cluster = VirtualCluster(100, isJoined: false)
        for index in 1..<100 { cluster.handle(index, .join([.address(VirtualCluster.address(0))])) }
        cluster.run(milliseconds: 1500)
        for node in cluster.nodes { #expect(node.table.count(of: .alive) == 100) }
    }

    @Test("a node that has left forgets the members and finds them again when it joins")
    func forgets() {
        var cluster = VirtualCluster(4)
        cluster.handle(2, .leave)
        cluster.run(milliseconds: 5000)
        cluster.crash(3)
        let start = cluster.now
        cluster.handle(2, .join([.address(VirtualCluster.address(0))]))
        #expect(cluster.nodes[2].table.count == 1)
        cluster.run(milliseconds: 1000)
        for other in [0, 1] {
            let joined = MembershipEvent.joined(VirtualCluster.name(other))
            #expect(cluster.moment(of: joined, at: 2, after: start) != nil)
            #expect(cluster.state(of: 2, at: other) == .alive)
        }
    }
}
