import Base
import Raft
import Testing

/// Regressions: bugs of this engine that its simulator found.
@Suite("Bugs found by the simulator")
struct RaftFindingTests {
    @Test("a grant for an earlier pre-vote does not count for a later one")
    func oldPreVote() throws {
        let group = RaftGroup(3)
        group.notify(1, .campaign)
        // Another leader has come and gone, so the requested term is now this node's own.
        group.deliver(group.message(3, 1, term: 1, .heartbeat(commit: .zero, reads: 0)))
        group.notify(1, .forgetLeader)
        group.notify(1, .campaign)
        #expect(group[1].raft.role == .preCandidate && group[1].raft.term == Term(1))
        group.deliver(group.message(2, 1, term: 1, .preVoteReply(isGranted: true)))
        #expect(group[1].raft.role == .preCandidate)
        group.deliver(group.message(2, 1, term: 2, .preVoteReply(isGranted: true)))
        #expect(group[1].raft.role == .candidate)
    }

    @Test("a read is answered when the members that had to confirm it are removed")
    func readOutlivesMember() {
        let group = RaftGroup(2)
        group.elect(1)
        group.settle()
        group.loses = { if case .heartbeatReply = $0.body { true } else { false } }
        // The second read waits for the round after that of the first.
        for tag in UInt64(1)...2 { group.notify(1, .read(ReadTag(tag))) }
        group.settle()
        func answered() -> Int {
            group[1].news.count { if case .read(_, .ready) = $0 { true } else { false } }
        }
        #expect(answered() == 0)
        group.change(1, MembershipChange([.remove(RaftID(2))]), insists: true)
        group.settle()
        #expect(group[1].raft.membership.incoming == [RaftID(1)])
        #expect(answered() == 2)
    }

    @Test("a snapshot that arrives while entries are applied does not block later entries")
    func snapshotWhileApplying() {
        let cluster = RaftGroup.cluster
        let voters = RaftMembership(voters: [RaftID(1), RaftID(2)])
        var rules = RaftRules()
        rules.applyBytesMax = 1
        var node = Raft(
            id: RaftID(1),
            cluster: cluster,
            rules: rules,
            boot: Raft.Boot(
                hardState: HardState(term: Term(1), commit: LogIndex(2)),
                snapshot: SnapshotMark(position: .zero, membership: voters),
                entries: RaftGroup.log([1, 1])
            ),
            seed: 1,
            at: .zero
        )
        var applied: [LogIndex] = []
        func execute() {
            while let output = node.next() {
                if case .apply(let entries) = output { applied += entries.map(\.index) }
                if case .persist(let batch) = output {
                    node.handle(.persisted(batch.token), at: .zero)
                }
            }
        }
        func receive(_ body: RaftMessage.Body) {
            let message = RaftMessage(
                cluster: cluster,
                from: RaftID(2),
                to: RaftID(1),
                term: Term(1),
                body: body
            )
            node.handle(.received(message), at: .zero)
            execute()
        }
        execute()
        // The first entry fills the apply budget, and the host never reports it as applied.
        #expect(applied == [LogIndex(1)])
        let position = LogPosition(term: Term(1), index: LogIndex(9))
        receive(.snapshot(SnapshotMark(position: position, membership: voters)))
        let entry = LogEntry(
            position: LogPosition(term: Term(1), index: LogIndex(10)),
            content: .command([1])
        )
        receive(.append(.init(previous: position, entries: [entry], commit: entry.index)))
        #expect(applied == [LogIndex(1), LogIndex(10)])
    }

    @Test("a node with a longer log than the candidate soon campaigns itself")
    func betterPlaced() {
        let group = RaftGroup(3, logs: [[1], [1, 1], [1]])
        group.loses = { $0.from == RaftID(3) || $0.to == RaftID(3) }
        group.elect(1)
        #expect(group.leader == nil)
        // An election timeout takes at least ten ticks.
        group.tick(2, 2)
        group.settle()
        #expect(group.leader == RaftID(2))
    }

    @Test("a leader with a full disk transfers leadership to a member with space for good")
    func fullDisk() {
        let group = RaftGroup(3)
        group.notify(2, .storageIsShort(true))
        group.elect(1)
        // All members have answered since, and reported the state of their disks.
        group.tick(1, 2)
        group.settle()
        group.notify(1, .storageIsShort(true))
        group.tick(1)
        group.settle()
        #expect(group.leader == RaftID(3))
        group.propose(3, "x")
        group.settle()
        #expect(group[1].applied.last?.content == .command(Array("x".utf8)))
    }

    @Test("a leader whose disk fills up hands over if it can, and otherwise accepts commands")
    func lowDisks() {
        let group = RaftGroup(3)
        group.elect(1)
        for id in [2, 3] as [UInt64] { group[id].raft.isLowOnStorage = true }
        group.tick(1, 2)
        group.settle()
        group[1].raft.isLowOnStorage = true
        group.tick(1, 2)
        group.propose(1, "x")
        group.settle()
        #expect(group.leader == RaftID(1))
        #expect(group[2].applied.last?.content == .command(Array("x".utf8)))
        group[3].raft.isLowOnStorage = false
        group.tick(1, 2)
        group.settle()
        group.tick(1)
        group.settle()
        #expect(group.leader == RaftID(3))
    }

    @Test("if all disks are full, members can still change, but commands are rejected")
    func fullDisks() {
        let group = RaftGroup(3)
        group.elect(1)
        group.notify(2, .storageIsShort(true))
        group.notify(3, .storageIsShort(true))
        group.tick(1, 2)
        group.settle()
        group.notify(1, .storageIsShort(true))
        group.tick(1, 2)
        group.settle()
        #expect(group.leader == RaftID(1))
        group.propose(1, "x")
        let isRefused = group[1].news.contains { news in
            if case .proposal(_, .refused(.noStorage)) = news { true } else { false }
        }
        #expect(isRefused)
        group.change(1, MembershipChange([.remove(RaftID(3))]))
        group.settle()
        #expect(group[2].raft.membership.voters == [RaftID(1), RaftID(2)])
        // Once there is space, commands work again.
        group.notify(1, .storageIsShort(false))
        group.propose(1, "y")
        group.settle()
        #expect(group[2].applied.last?.content == .command(Array("y".utf8)))
    }

    @Test("an outcome that an earlier leader promised does not delay later ones")
    func promisesInOrder() {
        let group = RaftGroup(3)
        group.elect(1)
        // The leader accepts a proposal of node 2, and then fails before it replicates it.
        group.deliver(
            group.message(
                1,
                2,
                term: 1,
                .proposalReply(
                    ProposalTag(7),
                    .accepted(LogPosition(term: Term(1), index: LogIndex(40)))
                )
            )
        )
        group.notify(1, .storageFailed)
        group.notify(3, .forgetLeader)
        group.tick(2, 40)
        group.settle()
        #expect(group[2].raft.role == .leader)
        group.propose(2, "x")
        group.settle()
        let isNotified = group[2].news.contains { news in
            if case .outcome(let tag, .committed) = news { tag == ProposalTag(120) } else { false }
        }
        #expect(isNotified)
    }

    @Test("the outcome of an entry below a snapshot that is being written is reported as unknown")
    func promisedBelowSnapshot() {
        let group = RaftGroup(3)
        group.holdsDisk = [RaftID(2)]
        let mark = SnapshotMark(
            position: LogPosition(term: Term(1), index: LogIndex(9)),
            membership: group[2].raft.membership
        )
        group.deliver(group.message(1, 2, term: 1, .snapshot(mark)))
        let promised = LogPosition(term: Term(1), index: LogIndex(5))
        group.deliver(
            group.message(1, 2, term: 1, .proposalReply(ProposalTag(7), .accepted(promised)))
        )
        group.release(2)
        let outcomes = group[2].news.compactMap { news in
            if case .outcome(_, let outcome) = news { outcome } else { nil }
        }
        #expect(outcomes == [.unknown])
    }
}
