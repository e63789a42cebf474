/// Tells a slow disk from one that hangs, and lets a member with a better one lead.
extension Raft {
    /// The election timeouts after which a write hangs.
    ///
    /// A disk that syncs in three still works, and the journal may be in two syncs of its own.
    private static var hungTimeouts: UInt64 { 10 }
    /// The election timeouts for which a candidate with a slow disk waits for its voters' disks.
    private static var votingTimeouts: UInt64 { 7 }
    /// The election timeouts for which a disk counts as slow after a write has stalled it.
    ///
    /// Between two writes a slow disk looks healthy, so equally slow members would hand over in turn.
    static var slowTimeouts: UInt64 { 15 }

    var hungTicks: UInt64 { Self.hungTimeouts * UInt64(rules.electionTicks) }

    /// For how many ticks the disk has had pending writes and completed none.
    ///
    /// This is not the age of the oldest batch: on a slow but working disk, a batch behind another
    /// one waits for two.
    private var writingTicks: UInt64 { writing.first.map { ticks - max($0.since, writtenAt) } ?? 0 }

    /// Whether the current write has lasted for an election timeout.
    var isStalled: Bool { !rules.isPlain && writingTicks >= UInt64(rules.electionTicks) }

    /// Whether another node should lead; this one goes on if the others are no better.
    var isUnfit: Bool { isStalled || ticks < slowUntil || isShort || isLowOnStorage }

    /// Whether this node's vote is being written, or has only just been sent after a slow write.
    var awaitsWinner: Bool {
        if rules.isPlain || vote == nil || leader != nil { return false }
        let timeouts = votes != nil ? Self.votingTimeouts : role == .follower ? 1 : 0
        let wait = timeouts * UInt64(rules.electionTicks)
        return writing.contains(where: \.hasVote) || (ticks < slowUntil && ticks < votedAt + wait)
    }

    /// Gives a node that got this one's pre-vote the time to write its vote, if disks are slow.
    ///
    /// Its request comes only after that write, and a campaign meanwhile would split the vote. This
    /// node waits once between its own campaigns, so one that cannot win does not stop elections.
    mutating func yieldElection() {
        guard yieldsUntil == nil, isStalled || ticks < slowUntil else { return }
        yieldsUntil = ticks + Self.votingTimeouts * UInt64(rules.electionTicks)
    }

    /// Whether the entry at `index` is committed and only waits for this node's disk, which works.
    package func isStoring(_ index: LogIndex) -> Bool {
        index <= log.committed && !writing.isEmpty && writingTicks < hungTicks
    }

    /// A leader with a stalled or full disk hands over to a member that reports a healthy one.
    ///
    /// If its disk hangs, it steps down too, but only if the others can elect a leader without it.
    mutating func watchDisk() {
        for place in peers.indices where peers[place].match >= log.committed {
            peers[place].storedAt = ticks
        }
        if isShort || isLowOnStorage, transferee == nil { transfer(to: nil) }
        if !isStalled { return }
        let others = Quorum.verdict(of: membership) { id in
            id != self.id && peers.contains { $0.id == id && ($0.isActive || $0.wasActive) }
        }
        if writingTicks >= hungTicks, others == .won {
            stepDown(.disk)
        } else if transferee == nil, writingTicks >= UInt64(rules.electionTicks + stallTicks) {
            // By now the members would have reported it if their disks were as slow.
            transfer(to: nil)
        }
    }
}
