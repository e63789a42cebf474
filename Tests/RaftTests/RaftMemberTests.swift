import Base
import Raft
import Testing

/// Known bugs of other implementations with elections and members.
@Suite("Bugs of other implementations: elections and members")
struct RaftMemberTests {
    private static func refusals(_ member: RaftGroup.Member) -> [ProposalRefusal] {
        member.news.compactMap { output in
            if case .proposal(_, .refused(let refusal)) = output { refusal } else { nil }
        }
    }

    @Test("B-07: a pre-vote also compares the logs")
    func shortLog() {
        let group = RaftGroup(3, logs: [[1], [1, 1], [1, 1]])
        group.notify(1, .campaign)
        group.settle()
        #expect(group[1].raft.role == .follower)
        #expect(group[1].raft.term == Term(1))
        #expect(group[1].raft.counts.campaigns == 0)
    }

    @Test("B-08: a heartbeat of the old leader does not stop the target of a leadership transfer")
    func heartbeatDuringTransfer() {
        let group = RaftGroup(3)
        group.elect(1)
        group.holdsDisk = [RaftID(2)]
        group.deliver(group.message(1, 2, term: 1, .timeoutNow))
        #expect(group[2].raft.role == .candidate)
        group.tick(1)
        group.settle()
        #expect(group[2].raft.role == .candidate)
        group.release(2)
        group.settle()
        #expect(group.leader == RaftID(2))
    }

    @Test("B-09: a leader continues to lead after a pre-vote request of a later term")
    func preVoteToLeader() {
        let group = RaftGroup(3)
        group.elect(1)
        let request = RaftMessage.VoteRequest(
            last: LogPosition(term: Term(1), index: LogIndex(9)),
            isTransfer: false
        )
        group.deliver(group.message(3, 1, term: 7, .preVote(request)))
        group.propose(1, "x")
        group.settle()
        #expect(group.leader == RaftID(1))
        #expect(group[1].raft.term == Term(1))
        #expect(group[3].raft.log.committed == LogIndex(2))
    }

    @Test("B-21: removing a voter commits the entries that only it lacked")
    func commitByRemoval() {
        let group = RaftGroup(2)
        group.elect(1)
        group.loses = { message in
            guard case .append(let append) = message.body else { return false }
            return append.entries.contains { $0.index > LogIndex(2) }
        }
        group.change(1, MembershipChange([.remove(RaftID(2))]))
        group.propose(1, "x")
        group.settle()
        #expect(group[1].applied.last?.content == .command([120]))
    }

    @Test("B-29: a node that never joins does not affect a cluster of one")
    func deadJoins() {
        let group = RaftGroup(1)
        group.tick(1)
        group.change(1, MembershipChange([.addLearner(RaftID(2))]))
        group.propose(1, "x")
        #expect(group[1].applied.last?.content == .command([120]))
        for _ in 0..<50 { group.tick(1) }
        #expect(group[1].raft.role == .leader)
    }

    @Test("B-30: a leader accepts no membership change before it commits an entry of its term")
    func earlyChange() {
        let group = RaftGroup(3)
        group.elect(1)
        // The second leader's first entry is only on its own disk.
        group.loses = { message in
            if case .append = message.body { message.from == RaftID(2) } else { false }
        }
        group.notify(1, .transfer(to: RaftID(2)))
        group.settle()
        #expect(group[2].raft.role == .leader)
        let change = MembershipChange([.addLearner(RaftID(9))])
        group.change(2, change)
        #expect(Self.refusals(group[2]).count == 1)
        group.loses = { _ in false }
        for _ in 0..<2 {
            group.tick(2)
            group.settle()
        }
        group.change(2, change)
        group.settle()
        #expect(group[2].raft.membership.isLearner(RaftID(9)))
    }

    /// Returns a group in a joint configuration that its leader, node 1, has not left.
    private static func joint() -> RaftGroup {
        let group = RaftGroup(3, learners: 1)
        group.elect(1)
        group.loses = { message in
            guard case .append(let append) = message.body else { return false }
            return append.entries.contains { entry in
                if case .membership(let change) = entry.content {
                    change.leavesJoint
                } else {
                    false
                }
            }
        }
        group.change(1, MembershipChange([.remove(RaftID(3)), .addVoter(RaftID(4))]))
        group.settle()
        return group
    }

    @Test("B-31: the next leader leaves a joint configuration that the previous one did not leave")
    func nextLeaves() {
        let group = Self.joint()
        #expect(group[2].raft.membership.isJoint)
        group.loses = { $0.from == RaftID(1) || $0.to == RaftID(1) }
        for node: UInt64 in [2, 3, 4] { group.notify(node, .forgetLeader) }
        group.elect(2)
        #expect(group[2].raft.role == .leader)
        for _ in 0..<3 {
            group.tick(2)
            group.settle()
        }
        #expect(
            group[2].raft.membership
                == RaftMembership(voters: [RaftID(1), RaftID(2), RaftID(4)])
        )
    }

    @Test("B-31: a failed leadership transfer does not keep a joint configuration")
    func transferWhileJoint() {
        let group = RaftGroup(3, learners: 1)
        group.elect(1)
        // The joint configuration is applied during the leadership transfer.
        group.loses = { $0.to == RaftID(3) }
        group.change(1, MembershipChange([.remove(RaftID(2)), .addVoter(RaftID(4))]))
        group.notify(1, .transfer(to: RaftID(3)))
        group.settle()
        #expect(group[1].raft.transferee == RaftID(3))
        group.loses = { message in
            if case .timeoutNow = message.body { true } else { false }
        }
        for _ in 0..<25 {
            for node: UInt64 in [1, 2, 3, 4] { group.tick(node) }
            group.settle()
        }
        #expect(group[1].raft.transferee == nil)
        #expect(
            group[1].raft.membership
                == RaftMembership(voters: [RaftID(1), RaftID(3), RaftID(4)])
        )
    }

    @Test("B-32: if the leader of two members is removed or becomes a learner, the other one leads")
    func leaderOfTwo() {
        for step in [MembershipChange.Step.remove(RaftID(1)), .addLearner(RaftID(1))] {
            let group = RaftGroup(2)
            group.elect(1)
            group.change(1, MembershipChange([step]))
            group.settle()
            for _ in 0..<3 {
                group.tick(2)
                group.settle()
            }
            #expect(group.leader == RaftID(2))
            group.propose(2, "x")
            group.settle()
            #expect(group[2].applied.last?.content == .command([120]))
        }
    }

    @Test("B-32: a leader that removes itself accepts no later proposals")
    func nothingBehind() {
        let group = RaftGroup(2)
        group.elect(1)
        // Node 2 has the removal, but does not learn that it is committed.
        group.loses = { $0.to == RaftID(2) && group[1].raft.role == .follower }
        let removal = RaftProposal(
            tag: ProposalTag(1),
            content: .membership(MembershipChange([.remove(RaftID(1))]))
        )
        let command = RaftProposal(tag: ProposalTag(2), content: .command([1]))
        group.notify(1, .propose([removal, command]))
        group.propose(1, "x")
        #expect(Self.refusals(group[1]) == [.notMember, .notMember])
        group.settle()
        #expect(group[1].raft.role == .follower)
        #expect(group[1].raft.membership.incoming == [RaftID(2)])
        group.loses = { _ in false }
        group.notify(2, .forgetLeader)
        group.elect(2)
        #expect(group.leader == RaftID(2))
        #expect(group[2].raft.membership.incoming == [RaftID(2)])
    }

    @Test("B-33: a removed leader sends the commit index before it steps down")
    func lastWord() {
        let group = RaftGroup(3)
        group.elect(1)
        group.loses = { if case .timeoutNow = $0.body { true } else { false } }
        group.change(1, MembershipChange([.remove(RaftID(1))]))
        group.settle()
        #expect(group[1].raft.role == .follower)
        for node: UInt64 in [2, 3] {
            #expect(group[node].raft.membership.incoming == [RaftID(2), RaftID(3)])
        }
    }

    @Test("B-34: non-voters and members installing a snapshot ignore a request to campaign")
    func timeoutNow() {
        let group = RaftGroup(2, learners: 1)
        group.elect(1)
        group.deliver(group.message(1, 3, term: 1, .timeoutNow))
        #expect(group[3].raft.role == .follower)
        group.change(1, MembershipChange([.remove(RaftID(2))]))
        group.settle()
        group.deliver(group.message(1, 2, term: 1, .timeoutNow))
        #expect(group[2].raft.role == .follower)

        let waiting = RaftGroup(3)
        waiting.holdsDisk = [RaftID(2)]
        let mark = SnapshotMark(
            position: LogPosition(term: Term(1), index: LogIndex(4)),
            membership: waiting[2].raft.membership
        )
        waiting.deliver(waiting.message(1, 2, term: 1, .snapshot(mark)))
        waiting.deliver(waiting.message(1, 2, term: 1, .timeoutNow))
        #expect(waiting[2].raft.role == .follower)
        waiting.release(2)
        waiting.deliver(waiting.message(1, 2, term: 1, .timeoutNow))
        #expect(waiting[2].raft.role == .candidate)
    }

    private struct Requests: Sendable, CustomTestStringConvertible {
        let asked: [UInt64]
        let target: UInt64?

        init(_ asked: [UInt64], _ target: UInt64?) {
            self.asked = asked
            self.target = target
        }

        var testDescription: String { "\(asked)" }
    }

    private static let requests = [
        Requests([1], nil), Requests([4], nil), Requests([9], nil), Requests([2], 2),
        Requests([2, 2], 2), Requests([2, 3], 3), Requests([2, 4], 2), Requests([2, 1], nil),
    ]

    @Test(
        "B-45: leadership is only transferred to another voter, and to the last one requested",
        arguments: requests
    )
    private func transfers(_ requests: Requests) {
        let group = RaftGroup(3, learners: 1)
        group.elect(1)
        group.loses = { _ in true }
        group.propose(1, "x")
        for node in requests.asked { group.notify(1, .transfer(to: RaftID(node))) }
        #expect(group[1].raft.transferee == requests.target.map { RaftID($0) })
        for _ in 0..<10 { group.tick(1) }
        #expect(group[1].raft.transferee == nil)
    }

    /// The leader's events about members.
    private static func news(_ member: RaftGroup.Member) -> [MemberNews] {
        member.news.compactMap { output in
            if case .member(_, let news) = output { news } else { nil }
        }
    }

    /// Returns a leader, node 1, with a few entries, and a node that joins.
    private static func joining(_ rules: (inout RaftRules) -> Void = { _ in }) -> RaftGroup {
        let group = RaftGroup(1, learners: 1, rules: rules)
        group.tick(1)
        group.loses = { $0.to == RaftID(2) }
        for text in ["a", "b", "c"] { group.propose(1, text) }
        group.change(1, MembershipChange([.join(RaftID(2))]))
        group.settle()
        return group
    }

    private static func pass(_ group: RaftGroup, ticks: Int, also each: () -> Void = {}) {
        for _ in 0..<ticks {
            each()
            for id in group.ids { group.tick(id.raw) }
            group.settle()
        }
    }

    @Test("B-29: a joining member becomes a voter once it has caught up, not before")
    func promotion() {
        let group = Self.joining()
        Self.pass(group, ticks: 50)
        #expect(group[1].raft.membership.incoming == [RaftID(1)])
        #expect(group[1].raft.membership.joining == [RaftID(2)])
        #expect(group[1].raft.role == .leader)
        group.loses = { _ in false }
        Self.pass(group, ticks: 15)
        for node: UInt64 in [1, 2] {
            #expect(group[node].raft.membership == RaftMembership(voters: [RaftID(1), RaftID(2)]))
        }
        #expect(group[1].raft.counts.promotions == 1)
    }

    @Test("the next leader promotes members that the previous one did not")
    func promotedByNext() {
        let group = RaftGroup(3)
        group.elect(1)
        group.loses = { $0.to == RaftID(4) }
        group.change(1, MembershipChange([.join(RaftID(4))]))
        group.settle()
        group.notify(1, .transfer(to: RaftID(2)))
        group.settle()
        #expect(group.leader == RaftID(2))
        // Node 4 has no process in this test, so its replies are simulated.
        group.loses = { _ in false }
        for _ in 0..<3 {
            group.tick(2)
            group.settle()
        }
        let term = group[2].raft.term.raw
        let session = group[2].raft.peers.first { $0.id == RaftID(4) }?.session ?? 0
        let last = group[2].raft.log.lastIndex
        group.deliver(
            group.message(
                4,
                2,
                term: term,
                .appendReply(.matched(last, isStalled: false)),
                session: session
            )
        )
        for _ in 0..<2 {
            group.tick(2)
            group.settle()
        }
        #expect(group[3].raft.membership.incoming.contains(RaftID(4)))
    }

    @Test("a learner that cannot keep up is reported as lagging, and is not promoted")
    func lags() {
        let group = Self.joining { $0.promotionRoundsMax = 3 }
        // The learner receives messages only once in two timeouts.
        var ticks = 0
        Self.pass(group, ticks: 140) {
            ticks += 1
            group.propose(1, "x")
            group.loses = { $0.to == RaftID(2) && ticks % 25 != 0 }
        }
        #expect(Self.news(group[1]).contains(.lags(rounds: 3)))
        #expect(group[1].raft.membership.incoming == [RaftID(1)])
        group.loses = { _ in false }
        Self.pass(group, ticks: 40)
        #expect(group[1].raft.membership.incoming == [RaftID(1), RaftID(2)])
    }

    @Test("a learner names its leader only while it hears from it")
    func silentLeader() {
        let group = Self.joining()
        group.loses = { _ in false }
        for _ in 0..<10 where group[2].raft.leader == nil { Self.pass(group, ticks: 1) }
        #expect(group[2].raft.leader == RaftID(1) && !group[2].raft.membership.isVoter(RaftID(2)))
        group.loses = { _ in true }
        for _ in 0..<20 { group.tick(2) }
        #expect(group[2].raft.leader == nil)
    }

    @Test("a learner that never answered is removed after a while, if configured")
    func givenUp() {
        let group = Self.joining { $0.learnerPatienceTicks = 300 }
        Self.pass(group, ticks: 290)
        #expect(group[1].raft.membership.contains(RaftID(2)))
        Self.pass(group, ticks: 20)
        #expect(!group[1].raft.membership.contains(RaftID(2)))
        #expect(Self.news(group[1]) == [.givenUp])
    }

    @Test("joining does not change a voter, and a joining member can become a permanent learner")
    func joinSteps() throws {
        let voters = RaftMembership(voters: [RaftID(1)])
        #expect(try voters.applying(MembershipChange([.join(RaftID(1))])).membership == voters)
        let joining = try voters.applying(MembershipChange([.join(RaftID(2))])).membership
        #expect(joining.isJoining(RaftID(2)) && joining.isLearner(RaftID(2)))
        let waiting = try joining.applying(MembershipChange([.addLearner(RaftID(2))])).membership
        #expect(waiting == RaftMembership(voters: [RaftID(1)], learners: [RaftID(2)]))
        let voter = try joining.applying(MembershipChange([.addVoter(RaftID(2))])).membership
        #expect(voter == RaftMembership(voters: [RaftID(1), RaftID(2)]))
    }

    @Test("B-47: a member that lost acknowledged entries counts again once it has all of them")
    func lostData() {
        let group = RaftGroup(3)
        group.elect(1)
        for text in ["a", "b", "c"] {
            group.propose(1, text)
            group.settle()
        }
        #expect(group[3].raft.log.durable == LogIndex(4))
        // The node's disk is reset to its state two entries ago.
        group.restart(3, keeping: 2)
        group.loses = { $0.to == RaftID(2) }
        group.tick(1)
        group.deliver(group.messages.removeFirst())
        #expect(group.messages.count >= 1)
        var sent = 0
        group.loses = { message in
            if case .append(let append) = message.body, !append.entries.isEmpty {
                sent += 1
                return true
            }
            return message.to == RaftID(2)
        }
        group.settle()
        #expect(
            Self.news(group[1])
                == [.lostData(acknowledged: LogIndex(4), remaining: LogIndex(2))]
        )
        #expect(group[1].raft.peers.last?.counted == .zero)
        // Entries sent again count once the member has all of them.
        group.loses = { $0.to == RaftID(2) }
        for _ in 0..<3 {
            group.tick(1)
            group.settle()
        }
        #expect(sent > 0)
        #expect(group[1].raft.peers.last?.counted == LogIndex(4))
        group.propose(1, "d")
        group.settle()
        #expect(group[1].raft.log.committed == LogIndex(5))
    }

    @Test(
        "B-54: a member with a damaged log does not vote until a leader has restored it",
        arguments: [1, 1 << 20]
    )
    func repairs(appendBytes: Int) {
        let group = RaftGroup(3) { $0.appendBytesMax = appendBytes }
        group.elect(1)
        for text in ["a", "b", "c"] {
            group.propose(1, text)
            group.settle()
        }
        group.restart(3, keeping: 1, isRepairing: true)
        let far = LogPosition(term: Term(9), index: LogIndex(99))
        let request = RaftMessage.VoteRequest(last: far, isTransfer: false)
        group.deliver(group.message(2, 3, term: 5, .preVote(request)))
        group.deliver(group.message(2, 3, term: 1, .vote(request)))
        #expect(
            group.messages.map(\.body)
                == [.preVoteReply(isGranted: false), .voteReply(isGranted: false)]
        )
        group.messages.removeAll()
        group.notify(3, .campaign)
        #expect(group[3].raft.role == .follower)
        // Node 2 is disconnected. Node 3 does not count for commits until it has the complete log.
        group.loses = { $0.to == RaftID(2) || $0.from == RaftID(2) }
        group.propose(1, "d")
        var counted: [LogIndex] = []
        for _ in 0..<4 {
            group.tick(1)
            while !group.messages.isEmpty {
                group.deliver(group.messages.removeFirst())
                guard let peer = group[1].raft.peers.last else { continue }
                if peer.isRepairing { counted.append(peer.counted) }
            }
        }
        #expect(Set(counted) == [.zero])
        let isRepairing = group[3].raft.isRepairing
        #expect(!isRepairing)
        #expect(group[3].raft.counts.repairs == 1)
        #expect(group[1].raft.log.committed == LogIndex(5))
        let isNotified = group[3].news.contains { if case .repaired = $0 { true } else { false } }
        #expect(isNotified)
    }

    @Test("a leader's clearance for an earlier process of a node has no effect")
    func staleClearance() {
        let group = RaftGroup(3)
        group.restart(3, isRepairing: true)
        var message = group.message(1, 3, term: 1, .heartbeat(commit: .zero, reads: 0))
        message.cleared = 1
        group.deliver(message)
        let before = group[3].raft.isRepairing
        message.cleared = 2
        group.deliver(message)
        let after = group[3].raft.isRepairing
        #expect(before && !after)
    }

    @Test("a member that restarted without losing entries is not suspected")
    func keptData() {
        let group = RaftGroup(3)
        group.elect(1)
        for text in ["a", "b", "c"] {
            group.propose(1, text)
            group.settle()
        }
        group.restart(3)
        for _ in 0..<3 {
            group.tick(1)
            group.settle()
        }
        #expect(group[1].raft.counts.restarts == 1)
        #expect(group[1].raft.counts.dataLosses == 0)
        #expect(group[1].raft.peers.last?.isUnproven == false)
        group.propose(1, "d")
        group.settle()
        #expect(group[3].raft.log.lastIndex == LogIndex(5))
    }

    @Test("B-55: a node that was suspended for ten minutes does not campaign at once")
    func slept() {
        let group = RaftGroup(3)
        group.elect(1)
        let now = group[2].raft.nextWake?.moment ?? .zero
        for _ in 0..<5 {
            group[2].raft.wake(at: now.advanced(milliseconds: 600_000))
        }
        #expect(group[2].raft.role == .follower)
        #expect(group[2].raft.counts.preCampaigns == 0)
    }
}
