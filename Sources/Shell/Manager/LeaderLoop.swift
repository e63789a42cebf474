import Base
import ClusterWire
import LinuxSystem
import Raft
import SwarmCore

/// The thread that does the leader's work, one leader term after another.
///
/// It is separate from the consensus thread, because planning for a large cluster takes longer
/// than followers wait for a heartbeat. It plans on an immutable state while the log goes on.
/// Outdated commands are rejected when they are applied.
struct LeaderLoop: ~Copyable {
    private let node: NodeID?
    private let inbox: LeaderInbox
    private let clock: LeaderClock
    private let propose: ProposeEntry
    private let poller: Poller
    /// The number of entries proposed so far, in all leader terms.
    private var proposed: UInt64 = 0
    /// The remaining entries of a proposal that did not fit into one, the next first.
    private var rest: ArraySlice<[UInt8]> = []

    init(
        on node: NodeID?,
        _ inbox: LeaderInbox,
        _ clock: LeaderClock,
        _ propose: @escaping ProposeEntry
    ) throws(SystemError) {
        let poller = try Poller()
        try poller.add(inbox.signal.raw, token: 0, for: .read)
        self.init(on: node, inbox, clock, propose, poller)
    }

    private init(
        on node: NodeID?,
        _ inbox: LeaderInbox,
        _ clock: LeaderClock,
        _ propose: @escaping ProposeEntry,
        _ poller: consuming Poller
    ) {
        self.node = node
        self.inbox = inbox
        self.clock = clock
        self.propose = propose
        self.poller = poller
    }

    consuming func run() {
        var news = receive(until: nil)
        while !news.isStopping {
            if let leaderTerm = news.leaderTerm, let state = news.state {
                news = lead(in: leaderTerm, from: state)
            } else {
                news = receive(until: nil)
            }
        }
    }

    /// Returns the news that ended the leader term.
    private mutating func lead(in leaderTerm: Term, from state: ClusterState) -> LeaderInbox.News {
        var leader = Leader(
            state,
            on: node,
            time: clock.time,
            at: Clock.now(),
            seed: KernelRandom.uint64()
        )
        defer { clock.follow(nil) }
        rest = []
        while true {
            while case .propose(let commands, let time)? = leader.next() {
                // A command that the log would refuse must not hold up the others.
                let limit = RaftRules().entryBytesMax
                rest =
                    CommandBatch(commands, at: time).entries(bytesMax: limit)
                    .filter { $0.count <= limit }[...]
                if rest.isEmpty { leader.handle(.settled, at: Clock.now()) }
                proposeNext()
            }
            clock.follow(leader.clock)
            let news = receive(until: leader.nextWake?.moment)
            if news.isStopping || news.leaderTerm != leaderTerm { return news }
            let now = Clock.now()
            // The state with a proposal's changes always arrives before or with its end.
            if let state = news.state { leader.handle(.applied(state, news.changes), at: now) }
            if let (number, end) = news.end, number == proposed { receive(end, &leader, at: now) }
            for word in news.words { leader.handle(word, at: now) }
            leader.wakeIfDue(at: now)
            if leader.needsKeyBytes {
                leader.handle(.keyBytes(KernelRandom.bytes(Leader.keyBytes)), at: now)
            }
        }
    }

    private mutating func receive(_ end: ProposalEnd, _ leader: inout Leader, at now: Moment) {
        switch end {
        case .postponed: leader.handle(.postponed, at: now)
        case .settled where rest.isEmpty: leader.handle(.settled, at: now)
        case .settled: proposeNext()
        }
    }

    private mutating func proposeNext() {
        guard let entry = rest.popFirst() else { return }
        proposed += 1
        propose(entry) { [inbox, proposed] in inbox.ended(proposed, $0) }
    }

    private func receive(until due: Moment?) -> LeaderInbox.News {
        var events: [Poller.Event] = []
        // The wait fails only if the kernel has no memory; then the loop makes another turn.
        try? poller.wait(until: due, into: &events)
        if !events.isEmpty { inbox.signal.clear() }
        return inbox.take()
    }
}
