import Base

/// Ticks, campaigns and role changes.
extension Raft {
    /// The ticks that a leader and its followers wait longer for each other because of the distance.
    var stallTicks: Int { Int(distance.stallMilliseconds / max(1, rules.tickMilliseconds)) }

    mutating func tick() {
        ticks += 1
        if role == .leader {
            tickAsLeader()
        } else {
            electionElapsed += 1
            if electionElapsed < electionTimeout + (leader == nil ? 0 : stallTicks) { return }
            // A learner never campaigns, and the leader sends it nothing after its removal.
            if !rules.isPlain { forgetLeader(.silent) }
            if isPromotable {
                electionElapsed = 0
                campaignIfPossible(isTransfer: false)
            }
        }
    }

    private mutating func tickAsLeader() {
        heartbeatElapsed += 1
        electionElapsed += 1
        if electionElapsed >= rules.electionTicks + stallTicks {
            electionElapsed = 0
            if rules.checksQuorum { checkQuorum() }
            if role == .leader { transferee = nil }
        }
        if role == .leader, !rules.isPlain {
            watchDisk()
            leaveJointIfDue()
            giveUpSnapshots()
            promoteLearners()
        }
        if role == .leader, heartbeatElapsed >= rules.heartbeatTicks {
            heartbeatElapsed = 0
            broadcastHeartbeat()
        }
    }

    /// A leader steps down if no majority has answered it for an election timeout.
    ///
    /// Source: Raft thesis §6.2.
    private mutating func checkQuorum() {
        let verdict = Quorum.verdict(of: membership) { id in
            id == self.id || peers.contains { $0.id == id && $0.isActive }
        }
        if verdict != .won { stepDown(.noMajority) }
        for place in peers.indices where peers[place].id != id {
            peers[place].wasActive = peers[place].isActive
            peers[place].isActive = false
        }
    }

    mutating func stepDown(_ reason: LeaderLoss) {
        counts.stepDowns += 1
        leaderLoss = reason
        becomeFollower(term: term, leader: nil)
    }

    mutating func becomeFollower(term: Term, leader: RaftID?) {
        reset(to: term)
        role = .follower
        self.leader = leader
        if leader != nil, !isLeaderGone { hasteAt = nil }
    }

    private mutating func becomePreCandidate() {
        counts.preCampaigns += 1
        preVotes = [:]
        role = .preCandidate
        leader = nil
    }

    private mutating func becomeCandidate() {
        counts.campaigns += 1
        reset(to: term.next)
        vote = id
        votes = [:]
        role = .candidate
    }

    /// Campaigns, unless this node may not become leader now.
    ///
    /// A membership change that is committed but not applied forbids it, because the voters may
    /// differ from those that this node knows.
    mutating func campaignIfPossible(isTransfer: Bool) {
        guard role != .leader, isPromotable, !log.hasUnappliedChange, !isStalled else { return }
        // Pre-votes for the next term would overtake the requests that wait for this node's disk.
        if role == .candidate, votes?[id] == nil, !rules.isPlain { return }
        if !isTransfer, ticks < yieldsUntil ?? 0 { return }
        yieldsUntil = nil
        if leader != nil { leaderLoss = isTransfer ? .handedOver : .election }
        if rules.preVotes, !isTransfer {
            preCampaign()
        } else {
            campaign(isTransfer: isTransfer)
        }
    }

    private mutating func preCampaign() {
        becomePreCandidate()
        let request = RaftMessage.VoteRequest(last: advertised, isTransfer: false)
        for voter in membership.voters {
            if voter == id {
                sendAfter(.preVoteReply(isGranted: true), to: id, term: term.next, boot: boot)
            } else {
                send(.preVote(request), to: voter, term: term.next)
            }
        }
    }

    private mutating func campaign(isTransfer: Bool) {
        becomeCandidate()
        let asksEarly = rules.compatibility.contains(.asksEarly)
        let request = RaftMessage.VoteRequest(last: log.last, isTransfer: isTransfer)
        for voter in membership.voters {
            if voter == id {
                sendAfter(.voteReply(isGranted: true), to: id, term: term, boot: boot)
            } else if asksEarly {
                send(.vote(request), to: voter, term: term)
            } else {
                // Waits until the log that the request names is durable: otherwise a grant could
                // survive in a message after this node lost the entries.
                sendAfter(.vote(request), to: voter, term: term, boot: boot)
            }
        }
    }

    /// The end of the log that a pre-vote names: only durable entries, because that request does
    /// not wait for the disk.
    private var advertised: LogPosition {
        if rules.compatibility.contains(.asksEarly) { return log.last }
        let index = log.durable
        return LogPosition(term: log.term(at: index) ?? .zero, index: index)
    }

    /// Counts an answer to a pre-vote request.
    mutating func countPreVote(_ isGranted: Bool, from voter: RaftID) {
        if preVotes?[voter] == nil { preVotes?[voter] = isGranted }
        switch Quorum.verdict(of: membership, { preVotes?[$0] }) {
        case .pending: break
        case .lost: becomeFollower(term: term, leader: nil)
        case .won: campaign(isTransfer: false)
        }
    }

    /// Counts an answer to a vote request, also while this node asks for pre-votes again.
    ///
    /// A voter with a slow disk answers after the election timeout, in every term.
    mutating func countVote(_ isGranted: Bool, from voter: RaftID) {
        if votes == nil || (rules.isPlain && role != .candidate) { return }
        if votes?[voter] == nil { votes?[voter] = isGranted }
        switch Quorum.verdict(of: membership, { votes?[$0] }) {
        case .pending: break
        case .lost: becomeFollower(term: term, leader: nil)
        case .won:
            becomeLeader()
            broadcastAppend()
        }
    }

    private mutating func becomeLeader() {
        counts.electionsWon += 1
        reset(to: term)
        role = .leader
        leader = id
        hasteAt = nil
        if let place = place(of: id) {
            peers[place].becomeReplicate()
            peers[place].isActive = true
        }
        // The log may hold an unapplied membership change; this bound is never too low.
        pendingChange = log.lastIndex
        appendOwn([.empty])
    }

    /// Forgets a leader that is silent or dead, so that this node may vote for another one.
    mutating func forgetLeader(_ reason: LeaderLoss) {
        guard role == .follower, !rules.compatibility.contains(.neverForgets) else { return }
        if leader != nil { leaderLoss = reason }
        leader = nil
    }

    /// The process of `peer` has ended.
    ///
    /// If it was the leader, this node campaigns soon, but after a random delay, so that not all
    /// nodes request votes at the same moment.
    mutating func isGone(_ peer: RaftID, at now: Moment) {
        isUnreachable(peer)
        // The candidate that got this node's vote may have led without a chance to announce it.
        let led = leader ?? vote
        guard role == .follower, led == peer, peer != id else { return }
        forgetLeader(.ended)
        if leader != nil { return }
        gone = (peer, term)
        hasteTries = 5
        hasteAt = now.advanced(milliseconds: hasteWait)
    }

    /// A candidate with a shorter log cannot win without this node's vote, but this node can win:
    /// it does not wait for its timeout.
    ///
    /// This happens when two nodes campaign at once and the later term deposes the new leader.
    mutating func stepIn(at now: Moment) {
        isBetterPlaced = false
        guard !rules.isPlain, role != .leader, hasteAt == nil else { return }
        hasteTries = 1
        hasteAt = now.advanced(milliseconds: hasteWait)
    }

    /// Whether the leader that this node follows is the one that was reported gone.
    var isLeaderGone: Bool { gone.map { $0 == (leader ?? id, term) } ?? false }

    private var hasteWait: UInt64 {
        mutating get {
            UInt64(generator.below(UInt32(clamping: max(1, rules.hasteMilliseconds))))
        }
    }

    /// Campaigns before the timeout, and again soon if that fails.
    mutating func hurry(at now: Moment) {
        if isLeaderGone { forgetLeader(.ended) }
        guard role != .leader, leader == nil else { return }
        // The write may contain a vote, for this node or another; a slow disk is no reason for a
        // new election.
        if !writing.isEmpty {
            hasteAt = now.advanced(milliseconds: rules.hasteMilliseconds + hasteWait)
            return
        }
        hasteTries -= 1
        if hasteTries > 0 {
            hasteAt = now.advanced(milliseconds: rules.hasteMilliseconds + hasteWait)
        } else {
            gone = nil
        }
        campaignIfPossible(isTransfer: false)
    }
}
