import Base
import Raft

/// Managers with the default rules on links that keep the order, and with disks that take their time.
final class DistantGroup {
    final class Member {
        var raft: Raft
        var syncMilliseconds: UInt64 = 2
        var isDead = false
        var applied = 0
        fileprivate var queued: [PersistBatch] = []
        fileprivate var writing: [PersistBatch] = []
        fileprivate var writtenAt = Moment.zero
        fileprivate var cutOffUntil = Moment.zero
        /// The messages on their way to it, by their sender.
        fileprivate var links: [[(at: Moment, message: RaftMessage)]] = Array(
            repeating: [],
            count: 8
        )

        init(_ raft: consuming Raft) { self.raft = raft }
    }

    private static let step: UInt64 = 20

    let members: [Member]
    private let roundTrip: UInt64
    private let loss: UInt32
    private var generator: SeededGenerator
    private(set) var now = Moment.zero

    /// Starts the members.
    ///
    /// `roundTrip`: in milliseconds, with 20 % jitter. `loss`: of 100 packets, which TCP repeats.
    init(_ count: UInt64, roundTrip: UInt64, loss: UInt32 = 0, seed: UInt64) {
        let ids = (1...count).map { RaftID($0) }
        let mark = SnapshotMark(position: .zero, membership: RaftMembership(voters: ids))
        members = ids.map { id in
            Member(
                Raft(
                    id: id,
                    cluster: RaftGroup.cluster,
                    rules: RaftRules(),
                    boot: Raft.Boot(snapshot: mark),
                    seed: 8 * seed + id.raw,
                    at: .zero
                )
            )
        }
        for member in members { member.raft.distance = Distance(roundTripMilliseconds: roundTrip) }
        (self.roundTrip, self.loss) = (roundTrip, loss)
        generator = SeededGenerator(seed: seed)
    }

    var leader: Member? {
        members.filter { !$0.isDead && $0.raft.role == .leader }.max { $0.raft.term < $1.raft.term }
    }

    /// The members with a link on which TCP now repeats one packet for longer than a leader waits.
    var cutOff: Set<RaftID> { Set(members.filter { now <= $0.cutOffUntil }.map { $0.raft.id }) }

    /// Lets time pass while the leader gets a command about twice a second; false if `isDone` stays false.
    @discardableResult
    func run(seconds: UInt64, until isDone: () -> Bool = { false }) -> Bool {
        for _ in 0..<seconds * 1000 / Self.step {
            now = now.advanced(milliseconds: Self.step)
            if generator.below(25) == 0 {
                let proposal = RaftProposal(
                    tag: ProposalTag(now.nanoseconds),
                    content: .command([1])
                )
                leader?.raft.handle(.propose([proposal]), at: now)
            }
            for member in members where !member.isDead { turn(member) }
            if isDone() { return true }
        }
        return false
    }

    private func turn(_ member: Member) {
        for sender in member.links.indices {
            while let first = member.links[sender].first, first.at <= now {
                member.links[sender].removeFirst()
                member.raft.handle(.received(first.message), at: now)
            }
        }
        if member.writtenAt <= now {
            for batch in member.writing {
                for message in batch.after { send(message, member) }
                member.raft.handle(.persisted(batch.token), at: now)
            }
            member.writing = []
        }
        member.raft.wakeIfDue(at: now)
        while let output = member.raft.next() {
            switch output {
            case .send(let message): send(message, member)
            case .persist(let batch): member.queued.append(batch)
            case .apply(let entries):
                member.applied += entries.count
                if let last = entries.last {
                    member.raft.handle(.applied(through: last.index), at: now)
                }
            default: break
            }
        }
        guard member.writing.isEmpty else { return }
        swap(&member.writing, &member.queued)
        let needsSync = member.writing.contains(where: \.needsSync)
        member.writtenAt = now.advanced(milliseconds: needsSync ? member.syncMilliseconds : 0)
    }

    private func send(_ message: RaftMessage, _ sender: Member) {
        if message.to == message.from { return sender.raft.handle(.received(message), at: now) }
        var delay = roundTrip * UInt64(80 + generator.below(41)) / 200
        // The next heartbeat shows the first loss; after that TCP doubles its timeout.
        var losses = 0
        while loss > 0, generator.below(100) < loss {
            delay += losses == 0 ? roundTrip + 100 : (roundTrip + 200) << (losses - 1)
            losses += 1
        }
        let receiver = members[Int(message.to.raw) - 1]
        receiver.links[Int(message.from.raw)].append((now.advanced(milliseconds: delay), message))
        if delay > 1_000 + sender.raft.distance.stallMilliseconds {
            let end = now.advanced(milliseconds: delay + roundTrip + 2 * Self.step)
            for member in [sender, receiver] { member.cutOffUntil = max(member.cutOffUntil, end) }
        }
    }
}
