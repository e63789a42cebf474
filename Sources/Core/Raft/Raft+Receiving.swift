/// Checks each message before its role-specific handling: its receiver, its term, and votes.
extension Raft {
    mutating func receive(_ message: RaftMessage) {
        guard message.cluster == cluster, message.to == id else {
            counts.misdelivered += 1
            return
        }
        guard message.isPossible else {
            counts.malformed += 1
            return
        }
        if message.body.isReply, message.boot != boot {
            counts.outdated += 1
            return
        }
        // Proposals and reads have no term: any leader may handle them.
        if message.body.hasTerm {
            if message.term > term, !adopt(message) { return }
            if message.term < term {
                answerPast(message)
                return
            }
        }
        switch message.body {
        case .preVote(let request):
            // The answer would follow the vote, and help to depose the leader that the vote elects.
            if !awaitsWinner { judge(request, message, isReal: false) }
        case .vote(let request): judge(request, message, isReal: true)
        default: dispatch(message)
        }
    }

    /// Handles a message of a later term; false if the message has to be ignored.
    private mutating func adopt(_ message: RaftMessage) -> Bool {
        switch message.body {
        case .preVote(let request), .vote(let request):
            // A node that hears a leader does not help to depose it. Source: Raft thesis §4.2.3.
            let sticks =
                rules.checksQuorum && leader != nil && !isLeaderGone
                && electionElapsed < rules.electionTicks + stallTicks
            if sticks, !request.isTransfer { return false }
            if case .vote = message.body { enter(message.term, isTransfer: request.isTransfer) }
        case .preVoteReply(isGranted: true): break
        case .append, .heartbeat, .snapshot: enter(message.term, leader: message.from)
        default: enter(message.term)
        }
        return true
    }

    /// Follows in a later term.
    private mutating func enter(_ term: Term, leader: RaftID? = nil, isTransfer: Bool = false) {
        if transferee != nil, isUnfit {
            leaderLoss = .disk
        } else if self.leader != nil {
            leaderLoss = isTransfer || transferee != nil ? .handedOver : .election
        }
        becomeFollower(term: term, leader: leader)
    }

    /// Handles a message of an earlier term.
    ///
    /// Answers if the sender would otherwise be stuck, so that it learns this term.
    private mutating func answerPast(_ message: RaftMessage) {
        counts.staleTerm += 1
        switch message.body {
        case .append, .heartbeat:
            if rules.checksQuorum || rules.preVotes {
                reply(.appendReply(.matched(.zero, isStalled: false)), to: message)
            }
        case .preVote: reply(.preVoteReply(isGranted: false), to: message)
        default: break
        }
    }

    /// Source: Raft paper §5.2, §5.4.1; Raft thesis §9.6.
    private mutating func judge(
        _ request: RaftMessage.VoteRequest,
        _ message: RaftMessage,
        isReal: Bool
    ) {
        let isFree =
            vote == message.from || (vote == nil && leader == nil)
            || (!isReal && message.term > term)
        let isGranted = isFree && !isRepairing && log.isUpToDate(request.last)
        // A grant carries the requested term, a refusal this node's own.
        let answer = isGranted ? message.term : term
        let body: RaftMessage.Body =
            isReal ? .voteReply(isGranted: isGranted) : .preVoteReply(isGranted: isGranted)
        reply(body, to: message, term: answer)
        if isFree, !isGranted, !isReal, !isRepairing, leader == nil { isBetterPlaced = true }
        // Distant nodes often ask at the same time, and a split vote costs each of them a sync.
        if isGranted, !isReal, message.from < id, !rules.isPlain { preVotes = nil }
        if isGranted, !isReal, role != .preCandidate || preVotes == nil { yieldElection() }
        if isGranted, isReal {
            // Only for a real vote: repeated pre-votes would otherwise keep all nodes from
            // campaigning.
            electionElapsed = 0
            vote = message.from
        }
    }

    private mutating func dispatch(_ message: RaftMessage) {
        switch message.body {
        case .append, .heartbeat, .snapshot: noteLeader(message)
        case .appendReply, .heartbeatReply: noteMember(message)
        case .preVoteReply(let isGranted):
            // A grant carries the requested term; one for an earlier request does not count.
            if role == .preCandidate, !isGranted || message.term == term.next {
                countPreVote(isGranted, from: message.from)
            }
        case .voteReply(let isGranted): countVote(isGranted, from: message.from)
        case .timeoutNow:
            if role == .follower { campaignIfPossible(isTransfer: true) }
        case .read(let tag): read(tag, from: message.from, boot: message.boot)
        case .readReply(let tag, let verdict): emit(.read(tag, verdict))
        case .propose(let proposal): takePassedOn(proposal, message)
        case .proposalReply(let tag, let verdict): learnOfProposal(tag, verdict)
        case .transferLeadership(let target):
            // Forwarded only once: two nodes that take each other for the leader would never stop.
            if role == .leader { transfer(to: target) }
        case .preVote, .vote: break
        }
    }

    /// Handles the messages that only a leader sends.
    private mutating func noteLeader(_ message: RaftMessage) {
        switch role {
        case .leader: return
        case .candidate, .preCandidate: becomeFollower(term: message.term, leader: message.from)
        case .follower:
            electionElapsed = 0
            leader = message.from
            if !isLeaderGone { hasteAt = nil }
        }
        yieldsUntil = nil
        receiveClearance(message)
        switch message.body {
        case .append(let append): take(append, message)
        case .heartbeat(let commit, let reads):
            if commit > log.committed { self.commit(through: commit) }
            send(
                .heartbeatReply(reads: reads, isStalled: isUnfit),
                to: message.from,
                term: term,
                boot: message.boot,
                session: message.session
            )
        case .snapshot(let mark): take(mark, message)
        default: break
        }
    }

    // MARK: - Sending

    /// Sends a message at once.
    mutating func send(
        _ body: RaftMessage.Body,
        to peer: RaftID,
        term: Term,
        boot: UInt32? = nil,
        session: UInt32 = 0
    ) {
        sends.append(
            envelope(body, to: peer, term: term, boot: boot ?? self.boot, session: session)
        )
    }

    /// Sends a message once the current state is durable.
    mutating func sendAfter(
        _ body: RaftMessage.Body,
        to peer: RaftID,
        term: Term,
        boot: UInt32,
        session: UInt32 = 0
    ) {
        after.append(envelope(body, to: peer, term: term, boot: boot, session: session))
    }

    private func envelope(
        _ body: RaftMessage.Body,
        to peer: RaftID,
        term: Term,
        boot: UInt32,
        session: UInt32
    ) -> RaftMessage {
        var message = RaftMessage(
            cluster: cluster,
            from: id,
            to: peer,
            term: term,
            boot: boot,
            session: session,
            start: start,
            body: body
        )
        message.isRepairing = isRepairing
        message.cleared = clearance(for: peer)
        return message
    }

    /// Sends an answer once the state that it reports is durable.
    mutating func reply(_ body: RaftMessage.Body, to message: RaftMessage, term: Term? = nil) {
        sendAfter(
            body,
            to: message.from,
            term: term ?? self.term,
            boot: message.boot,
            session: message.session
        )
    }
}

extension RaftMessage {
    /// Terms and indexes are below this, so that no sum of them overflows.
    private static let numbersMax: UInt64 = 1 << 62

    /// Whether a member could have sent it: indexes are consecutive, and terms do not fall.
    package var isPossible: Bool {
        guard term.raw < Self.numbersMax else { return false }
        switch body {
        case .append(let append):
            guard append.previous.index.raw < Self.numbersMax else { return false }
            var last = append.previous
            for entry in append.entries {
                guard entry.index == last.index.next, entry.term >= last.term, entry.term <= term
                else { return false }
                last = entry.position
            }
            return true
        case .snapshot(let mark):
            return mark.position.index.raw < Self.numbersMax && mark.position.term <= term
        default: return true
        }
    }
}

extension RaftMessage.Body {
    /// Whether it answers a message of the receiver.
    package var isReply: Bool {
        switch self {
        case .preVoteReply, .voteReply, .appendReply, .heartbeatReply, .readReply, .proposalReply:
            true
        default: false
        }
    }

    /// Whether it is bound to the term that it names.
    package var hasTerm: Bool {
        switch self {
        case .read, .readReply, .propose, .proposalReply, .transferLeadership: false
        default: true
        }
    }
}
