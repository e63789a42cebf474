/// How a leader looks after its members: restarts, lost entries, promotion and compaction.
extension Raft {
    // MARK: - Restarted members

    /// Whether the message comes from the process in the current session.
    ///
    /// A restarted process first has to prove that its disk kept the entries that the earlier
    /// process acknowledged. It gets a new session, so that no earlier reply counts as that proof.
    mutating func isSameProcess(_ message: RaftMessage, at place: Int) -> Bool {
        if peers[place].start == message.start { return true }
        if peers[place].start == nil {
            peers[place].start = message.start
            return true
        }
        counts.restarts += 1
        sessions += 1
        peers[place].startAgain(session: sessions)
        sendAppend(at: place)
        return false
    }

    /// A member lost acknowledged entries: its disk has an older state, or was repaired.
    ///
    /// It does not count for a quorum until it has all entries that are here now.
    mutating func lostData(hint: LogIndex, at place: Int) {
        counts.dataLosses += 1
        let acknowledged = peers[place].match
        peers[place].loseData(hint: hint, last: log.lastIndex)
        emit(.member(peers[place].id, .lostData(acknowledged: acknowledged, remaining: hint)))
        sendAppend(at: place)
    }

    // MARK: - Repair

    /// A member repairs its log: it does not count for a quorum until it has all entries that are
    /// here now.
    mutating func repairs(at place: Int) {
        if peers[place].isRepairing || peers[place].wasRepaired { return }
        peers[place].isRepairing = true
        peers[place].wasRepaired = true
        peers[place].isUnproven = false
        peers[place].match = .zero
        peers[place].countsFrom = log.lastIndex
    }

    /// The `start` of a member's process, if the repair of its log is complete; nil otherwise.
    func clearance(for peer: RaftID) -> UInt64? {
        guard role == .leader, let place = place(of: peer), peers[place].wasRepaired,
            !peers[place].isRepairing
        else { return nil }
        return peers[place].start
    }

    /// The leader confirms that this node again has all entries that it may have lost.
    mutating func receiveClearance(_ message: RaftMessage) {
        guard isRepairing, message.cleared == start, message.term == term else { return }
        isRepairing = false
        counts.repairs += 1
        emit(.repaired)
    }

    // MARK: - Learners

    /// Promotes joining learners once they keep pace, and removes those that never caught up.
    ///
    /// Source: Raft thesis §4.2.1.
    mutating func promoteLearners() {
        for place in peers.indices where membership.isJoining(peers[place].id) {
            if keepsPace(at: place) {
                proposeOwn(.addVoter(peers[place].id))
            } else if isHopeless(peers[place]), proposeOwn(.remove(peers[place].id)) {
                emit(.member(peers[place].id, .givenUp))
            }
        }
    }

    /// Whether the last round took less than an election timeout; begins the next one otherwise.
    private mutating func keepsPace(at place: Int) -> Bool {
        guard let round = peers[place].round else {
            peers[place].round = PromotionRound(target: log.committed, since: ticks, number: 1)
            return false
        }
        if peers[place].match < round.target { return false }
        // A slow disk takes longer than an election timeout for any entry.
        let limit =
            peers[place].isStalled ? hungTicks : UInt64(rules.electionTicks + stallTicks)
        if ticks - round.since < limit { return true }
        var number = round.number + 1
        if number > rules.promotionRoundsMax {
            emit(.member(peers[place].id, .lags(rounds: round.number)))
            number = 1
        }
        peers[place].round = PromotionRound(target: log.committed, since: ticks, number: number)
        return false
    }

    private func isHopeless(_ peer: PeerProgress) -> Bool {
        guard let patience = rules.learnerPatienceTicks, let round = peer.round else {
            return false
        }
        let since = max(peer.receivedAt, round.since)
        return round.number == 1 && ticks - since >= UInt64(patience)
    }

    /// Proposes a change of the leader's own; false if it is refused now.
    @discardableResult
    private mutating func proposeOwn(_ step: MembershipChange.Step) -> Bool {
        let content = LogEntry.Content.membership(MembershipChange([step]))
        let proposal = RaftProposal(tag: ProposalTag(0), content: content)
        guard refusal(of: proposal, after: 0) == nil else { return false }
        if case .addVoter = step { counts.promotions += 1 }
        pendingChange = log.lastIndex.next
        appendOwn([content])
        broadcastAppend()
        return true
    }

    // MARK: - Compaction

    /// The index before which entries may be removed, so that members that were heard recently and
    /// lack entries need no snapshot.
    func kept(before index: LogIndex) -> LogIndex {
        guard role == .leader, !rules.isPlain else { return index }
        var bound = index
        for peer in peers where peer.id != id && (peer.isActive || peer.wasActive) {
            var needed = peer.match.next
            if case .snapshot(let at) = peer.flow { needed = max(needed, at.next) }
            if needed < log.first || needed >= bound { continue }
            if log.bytes(from: needed, before: index) <= rules.keptBytesMax { bound = needed }
        }
        return bound
    }
}

extension Raft {
    /// The members that do not store this leader's entries now; empty on other nodes.
    package var notReplicating: Set<RaftID> {
        var members: Set<RaftID> = []
        guard role == .leader else { return members }
        for peer in peers where peer.id != id {
            let isSilent = !peer.isActive && !peer.wasActive
            // One that is slow or short of space says the same as one whose disk hangs, but goes on.
            let isStuck = peer.isStalled && ticks - peer.storedAt >= hungTicks
            if isSilent || isStuck || peer.countsFrom != nil { members.insert(peer.id) }
        }
        return members
    }
}
