import Base
import Raft
import Seeds
import Testing

@Suite("Distant managers with slow disks")
struct SlowDiskTests {
    private static let seeds = Seeds.of(0..<240 as Range<UInt64>, atLeast: 12)

    /// A group with a leader, after which some disks or all of them take up to 3 s for a sync.
    private func group(of sizes: [UInt64], _ seed: UInt64) throws -> DistantGroup {
        var dice = SeededGenerator(seed: seed)
        let size = sizes[Int(dice.below(UInt32(sizes.count)))]
        let links: [(UInt64, UInt32)] = [(0, 0), (400, 0), (400, 0), (300, 5), (0, 5)]
        let (roundTrip, loss) = links[Int(dice.below(5))]
        let group = DistantGroup(size, roundTrip: roundTrip, loss: loss, seed: seed)
        try #require(group.run(seconds: 30) { group.members.allSatisfy { $0.applied > 3 } })
        let areAllSlow = seed.isMultiple(of: 2)
        for member in group.members where areAllSlow || dice.below(2) == 0 {
            member.syncMilliseconds = areAllSlow ? 3_000 : UInt64(1_000 + dice.below(2_001))
        }
        return group
    }

    @Test(
        "commands go on, and the leader stays unless a member has a faster disk",
        arguments: seeds
    )
    func slow(seed: UInt64) throws {
        let group = try group(of: [1, 2, 3, 5], seed)
        let first = try #require(group.leader).raft.term
        group.run(seconds: 30)
        let leader = try #require(group.leader)
        let (term, applied) = (leader.raft.term, group.members.map(\.applied))
        if seed.isMultiple(of: 2) { #expect(term == first) }
        let isChanged = group.run(seconds: 30) {
            leader.raft.role != .leader || !leader.raft.notReplicating.isSubset(of: group.cutOff)
        }
        #expect(!isChanged && leader.raft.term == term)
        #expect(zip(group.members, applied).allSatisfy { $0.applied > $1 + 20 })
    }

    @Test(
        "a leader that dies or whose disk hangs is replaced within 30 s",
        arguments: seeds,
        [false, true]
    )
    func replaced(seed: UInt64, hangs: Bool) throws {
        let group = try group(of: [3, 5], seed)
        group.run(seconds: 30)
        let old = try #require(group.leader)
        if hangs { old.syncMilliseconds = 1_000_000 } else { old.isDead = true }
        try #require(group.run(seconds: 30) { group.leader != nil && group.leader !== old })
        let new = try #require(group.leader)
        let applied = new.applied
        #expect(group.run(seconds: 30) { new.applied > applied + 10 })
    }

    /// Five members with slow disks on a local network, and their leader, which has just died.
    private func withDeadLeader(_ seed: UInt64) throws -> (DistantGroup, DistantGroup.Member) {
        let group = DistantGroup(5, roundTrip: 0, seed: seed)
        try #require(group.run(seconds: 30) { group.members.allSatisfy { $0.applied > 3 } })
        for member in group.members { member.syncMilliseconds = 3_000 }
        group.run(seconds: 12)
        let old = try #require(group.leader)
        old.isDead = true
        return (group, old)
    }

    @Test("slow disks do not split the vote", arguments: 0..<48 as Range<UInt64>)
    func oneTerm(seed: UInt64) throws {
        let (group, old) = try withDeadLeader(seed)
        group.run(seconds: 30) { group.leader != nil }
        #expect(try #require(group.leader).raft.term == old.raft.term.next)
    }

    @Test("a member that asks for pre-votes and hears no answer does not stop the election")
    func deafMember() throws {
        let (group, old) = try withDeadLeader(0)
        let last = LogPosition(term: old.raft.term, index: LogIndex(1_000))
        for _ in 0..<15 where group.leader == nil {
            for member in group.members where member !== old {
                let message = RaftMessage(
                    cluster: RaftGroup.cluster,
                    from: old.raft.id,
                    to: member.raft.id,
                    term: old.raft.term.next,
                    boot: 0,
                    session: 0,
                    start: 0,
                    body: .preVote(RaftMessage.VoteRequest(last: last, isTransfer: false))
                )
                member.raft.handle(.received(message), at: group.now)
            }
            group.run(seconds: 2)
        }
        #expect(group.leader != nil)
    }

    @Test(
        "a leader that gives way knows that its disk is the reason",
        arguments: [2, 3_000] as [UInt64]
    )
    func reason(others: UInt64) throws {
        let group = try group(of: [3], 0)
        let old = try #require(group.leader)
        for member in group.members {
            member.syncMilliseconds = member === old ? 1_000_000 : others
        }
        #expect(group.run(seconds: 12) { old.raft.role != .leader })
        #expect(old.raft.leaderLoss == .disk)
    }

    @Test("at 300 ms and 5 % loss a leader stays for five minutes", arguments: seeds.prefix(24))
    func lossy(seed: UInt64) throws {
        let group = DistantGroup(2 + seed % 2, roundTrip: 300, loss: 5, seed: seed)
        try #require(group.run(seconds: 30) { group.members.allSatisfy { $0.applied > 3 } })
        let leader = try #require(group.leader)
        #expect(!group.run(seconds: 300) { leader.raft.role != .leader })
    }

    @Test("a member whose disk hangs is reported within 15 s")
    func hungFollower() throws {
        let group = try group(of: [3], 0)
        let leader = try #require(group.leader)
        let other = try #require(group.members.first { $0 !== leader })
        other.syncMilliseconds = 1_000_000
        #expect(group.run(seconds: 15) { leader.raft.notReplicating == [other.raft.id] })
    }

    @Test("a disk stays slow after three slow syncs, until a fast one or five minutes without any")
    func staysSlow() {
        var times = SyncTimes()
        let states = ([2_000, 2_000, 5, 1_000, 3_000, 2_000] as [UInt64]).map { milliseconds in
            times.note(milliseconds: milliseconds, at: .zero)
            return times.staysSlow(at: .zero)
        }
        #expect(states == [false, false, false, false, false, true])
        #expect(!times.staysSlow(at: Moment.zero.advanced(milliseconds: 300_000)))
        times.note(milliseconds: 5, at: .zero)
        #expect(!times.staysSlow(at: .zero) && times.slowCount == 5 && times.lastSlow == 2_000)
    }
}
