import Raft

/// Invariants that are checked after every event of a simulated Raft cluster.
///
/// `RaftInvariant` explains the numbers in the messages.
struct RaftChecks {
    private struct Seen {
        let digest: Int
        let previous: Term
    }

    private struct Ballot: Hashable {
        let node: RaftID
        let term: Term
    }

    /// The entry at an index, as the first node applied it.
    struct Canon {
        let term: Term
        let digest: Int
        let result: UInt64
    }

    /// The first violation.
    private(set) var violation: String?
    private(set) var counts = RaftInvariantCounts()

    private var leaders: [Term: RaftID] = [:]
    private var entries: [LogPosition: Seen] = [:]
    private var votes: [Ballot: RaftID] = [:]
    private var terms: [RaftID: Term] = [:]
    /// The nodes that may have granted a pre-vote to a candidate in a term, as bits.
    private var willing: [Ballot: UInt64] = [:]
    /// The entry at each index after the origin, and the term of the leader that committed it.
    var committed: [(term: Term, leaderTerm: Term)] = []
    /// The membership changes among them.
    var changes: [(index: LogIndex, leaderTerm: Term)] = []
    /// The applied entry at each index after the origin.
    var canon: [Canon] = []
    /// Commands that took effect, by client and sequence.
    var effects: Set<UInt64> = []
    /// Each membership with the index from which it holds.
    private(set) var memberships: [(index: LogIndex, membership: RaftMembership)] = []

    /// The highest index that was acknowledged to a client.
    var acknowledged = LogIndex.zero
    /// The lowest correct index for the answer to each read.
    var floors: [UInt64: LogIndex] = [:]
    /// Proposals without an answer.
    var proposals: [UInt64: LogEntry.Content] = [:]

    mutating func begin(with mark: SnapshotMark) {
        memberships = [(mark.position.index, mark.membership)]
    }

    mutating func fail(_ invariant: RaftInvariant, _ why: String) {
        if violation != nil { return }
        violation = why
        counts.fail(invariant)
    }

    /// Counts a check that cannot fail, because its value is the first and later ones are
    /// compared with it.
    mutating func holds(_ invariant: RaftInvariant) { counts.check(invariant) }

    mutating func expect(
        _ invariant: RaftInvariant,
        _ holds: Bool,
        _ why: @autoclosure () -> String
    ) {
        counts.check(invariant)
        if !holds { fail(invariant, why()) }
    }

    /// The index at which the founders' logs began.
    var origin: LogIndex { memberships[0].index }

    /// The place of an index in `committed` and in `canon`; negative up to the origin.
    func place(of index: LogIndex) -> Int { index.distance(from: origin) - 1 }

    func index(at place: Int) -> LogIndex { origin.advanced(by: place + 1) }

    func result(at index: LogIndex) -> UInt64? {
        let place = place(of: index)
        return place >= 0 && place < canon.count ? canon[place].result : nil
    }

    /// Whether `isSo` holds for a majority of both halves.
    ///
    /// Counted here, because the code under test may count wrongly.
    func isMajority(of membership: RaftMembership, _ isSo: (RaftID) -> Bool) -> Bool {
        isMajority(of: membership.incoming, isSo) && isMajority(of: membership.outgoing, isSo)
    }

    private func isMajority(of half: [RaftID], _ isSo: (RaftID) -> Bool) -> Bool {
        var count = 0
        for id in half where isSo(id) { count += 1 }
        return half.isEmpty || count * 2 > half.count
    }

    /// The membership that holds once `index` is applied.
    func membership(at index: LogIndex) -> RaftMembership? {
        memberships.last { $0.index <= index }?.membership
    }

    mutating func changed(at index: LogIndex, _ change: MembershipChange) {
        guard let last = memberships.last?.membership, let new = try? last.applying(change)
        else { return }
        memberships.append((index, new.membership))
    }

    // MARK: - Elections

    /// Each term has one leader, elected by durable votes, and its log has every committed entry.
    mutating func elected(_ host: RaftHost, _ term: Term) {
        let other = leaders.updateValue(host.id, forKey: term)
        expect(
            .electionSafety,
            other == nil || other == host.id,
            "I1: nodes \(other?.raw ?? 0) and \(host.id.raw) both lead in term \(term.raw)"
        )
        expect(
            .electionSafety,
            isMajority(of: host.raft.membership) {
                votes[Ballot(node: $0, term: term)] == host.id
            },
            "I1: node \(host.id.raw) leads in term \(term.raw) without the votes for it"
        )
        expect(
            .votersLead,
            host.raft.membership.isVoter(host.id),
            "I17: node \(host.id.raw) leads, and knows that it is no voter"
        )
        // A leader of an earlier term may be late. Its log need not have what was committed
        // since.
        var place = committed.count - 1
        while place >= 0, committed[place].leaderTerm >= term { place -= 1 }
        let last = index(at: place)
        // The leader's voters are the current ones, or those before the last change.
        let unknown = changes.count {
            $0.index > host.raft.log.applied && $0.index <= last && $0.leaderTerm < term
        }
        expect(
            .membershipChanges,
            unknown <= 1,
            "I10: node \(host.id.raw) leads in term \(term.raw) by voters of \(unknown) changes ago"
        )
        guard place >= 0, last > host.raft.log.base.index else { return }
        expect(
            .leaderCompleteness,
            host.raft.log.term(at: last) == committed[place].term,
            "I4: node \(host.id.raw) leads in term \(term.raw) without the entry at \(last.raw)"
        )
    }

    mutating func restarted(_ host: RaftHost) {
        // A restarted node keeps the term that was on its disk.
        let known = terms[host.id] ?? .zero
        expect(
            .termsAndVotesStay,
            host.raft.term >= known,
            "I7: node \(host.id.raw) is in term \(host.raft.term.raw) after \(known.raw)"
        )
        host.known.term = host.raft.term
        host.known.commit = host.raft.log.committed
        host.known.last = host.raft.log.lastIndex
    }

    mutating func crashed(_ host: RaftHost) {
        terms[host.id] = host.disk.hardState.term
        for tag in host.known.asked { floors[tag] = nil }
        host.known = RaftHost.Known()
    }

    /// Records whether a node may grant a pre-vote, before it receives the request.
    mutating func hears(_ message: RaftMessage, _ host: RaftHost) {
        guard case .preVote(let request) = message.body, message.to == host.id,
            request.last >= host.raft.log.last, message.from.raw <= 64
        else { return }
        willing[Ballot(node: message.from, term: message.term), default: 0] |=
            1 << (host.id.raw - 1)
    }

    /// A node raises its term only if a majority may have granted its pre-vote.
    mutating func raises(_ host: RaftHost, _ term: Term) {
        let bits = willing[Ballot(node: host.id, term: term)] ?? 0
        expect(
            .durableBeforeSaid,
            isMajority(of: host.raft.membership) {
                $0 == host.id || bits >> ($0.raw - 1) & 1 == 1
            },
            "I9: node \(host.id.raw) asks for votes in term \(term.raw), though too few would have let it"
        )
    }

    /// Records whether a message that a node received came from its leader.
    func received(_ message: RaftMessage, _ host: RaftHost, at now: UInt64) {
        switch message.body {
        case .append, .heartbeat, .snapshot:
            if host.raft.leader == message.from, host.raft.term == message.term,
                host.raft.role == .follower, message.to == host.id
            {
                host.known.received = (now, message.term)
            }
        default: break
        }
    }

    /// A node that hears a leader does not campaign within an election timeout, unless it is told
    /// that the leader has failed or learns of a later term, whose leader it does not know.
    mutating func campaigns(_ host: RaftHost, at now: UInt64, _ rules: RaftRules) {
        guard let received = host.known.received, received.term == host.raft.term else { return }
        let tick = rules.tickMilliseconds * 1_000_000
        if let gone = host.known.goneAt, now < gone + 20 * tick { return }
        // Almost one tick may have passed already, and clocks may be fast.
        let least = UInt64(rules.electionTicks - 1) * tick / 100 * 94
        expect(
            .comesToRest,
            now >= received.at + least,
            "I18: node \(host.id.raw) campaigns \((now - received.at) / 1_000_000) ms after it heard a leader"
        )
    }

    // MARK: - Logs

    /// Entries with equal positions are equal and follow equal entries.
    ///
    /// A node votes once per term.
    mutating func wrote(_ batch: PersistBatch, _ host: RaftHost) {
        wrote(batch.hardState, batch.entries, host)
    }

    mutating func wrote(_ state: HardState?, _ written: [LogEntry], _ host: RaftHost) {
        if let state {
            let known = terms[host.id] ?? .zero
            expect(
                .termsAndVotesStay,
                state.term >= known,
                "I7: node \(host.id.raw) goes back to term \(state.term.raw)"
            )
            terms[host.id] = state.term
            if let vote = state.vote, vote != host.id || state.term > host.fence {
                let ballot = Ballot(node: host.id, term: state.term)
                let other = votes.updateValue(vote, forKey: ballot)
                expect(
                    .termsAndVotesStay,
                    other == nil || other == vote,
                    "I7: node \(host.id.raw) votes twice in term \(state.term.raw)"
                )
            }
        }
        for entry in written {
            guard let previous = host.disk.term(at: entry.index.previous) else {
                if entry.index.previous > host.disk.base.index {
                    fail(
                        .logMatching,
                        "I3: node \(host.id.raw) has nothing before \(entry.index.raw)"
                    )
                }
                continue
            }
            let digest = entry.content.hashValue
            if let seen = entries[entry.position] {
                expect(
                    .logMatching,
                    seen.digest == digest && seen.previous == previous,
                    "I3: two entries at \(entry.index.raw) of term \(entry.term.raw)"
                )
            } else {
                entries[entry.position] = Seen(digest: digest, previous: previous)
            }
        }
    }
}
