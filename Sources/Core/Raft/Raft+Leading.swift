/// How a leader sends entries to its members and handles their answers.
extension Raft {
    // MARK: - Sending

    mutating func broadcastAppend() {
        for place in peers.indices where peers[place].id != id { sendAppend(at: place) }
    }

    /// Sends one message: entries if there are any and the window allows, and always the commit
    /// index.
    mutating func sendAppend(at place: Int) { _ = sendAppend(at: place, evenIfEmpty: true) }

    /// Sends one message if there are entries and the window allows.
    mutating func offerAppend(at place: Int) { _ = sendAppend(at: place, evenIfEmpty: false) }

    /// Sends messages while there are entries and the window allows.
    mutating func sendAll(at place: Int) {
        while sendAppend(at: place, evenIfEmpty: false) {}
    }

    private mutating func sendAppend(at place: Int, evenIfEmpty: Bool) -> Bool {
        let peer = peers[place]
        if peer.isPaused { return false }
        let previous = peer.next.previous
        guard let previousTerm = log.term(at: previous) else { return sendSnapshot(at: place) }
        var entries: [LogEntry] = []
        let isRoomy = peer.flow != .replicate || !peer.window.isFull
        if isRoomy, peer.next <= log.lastIndex {
            guard let slice = slice(from: peer.next) else { return sendSnapshot(at: place) }
            entries = slice
        }
        if entries.isEmpty, !evenIfEmpty { return false }
        var bytes = 0
        for entry in entries { bytes += entry.payloadBytes }
        let count = entries.count
        let append = RaftMessage.Append(
            previous: LogPosition(term: previousTerm, index: previous),
            entries: entries,
            commit: log.committed
        )
        send(.append(append), to: peer.id, term: term, session: peer.session)
        peers[place].didSend(count: count, bytes: bytes)
        peers[place].sentCommit = log.committed
        return true
    }

    /// Entries for one message; members at the same index share them.
    private mutating func slice(from index: LogIndex) -> [LogEntry]? {
        if case .append(let last)? = sends.last?.body, let first = last.entries.first,
            first.index == index, last.entries.count == log.lastIndex.next.distance(from: index)
        {
            return last.entries
        }
        return log.slice(from: index, through: log.lastIndex, bytesMax: rules.appendBytesMax)
    }

    /// Sends a snapshot, unless the member was not heard recently.
    private mutating func sendSnapshot(at place: Int) -> Bool {
        let mark = log.installing ?? snapshot
        guard peers[place].isActive else { return false }
        if !rules.isPlain, !mark.membership.contains(peers[place].id) {
            // The member would refuse a snapshot whose membership lacks it.
            wantSnapshot()
            return false
        }
        counts.snapshotsSent += 1
        peers[place].becomeSnapshot(mark.position.index)
        peers[place].movedAt = ticks
        send(.snapshot(mark), to: peers[place].id, term: term, session: peers[place].session)
        return true
    }

    /// Requests a newer snapshot, and repeats that after a while: the node may have had no room
    /// for one.
    private mutating func wantSnapshot() {
        if let asked = snapshotWantedAt, ticks - asked < UInt64(rules.snapshotTicks) { return }
        snapshotWantedAt = ticks
        emit(.snapshotWanted)
    }

    /// The commit index of a heartbeat never exceeds what the member is known to have.
    mutating func broadcastHeartbeat() {
        openReadRound()
        for place in peers.indices where peers[place].id != id {
            let commit = min(peers[place].match, log.committed)
            peers[place].sentCommit = commit
            send(
                .heartbeat(commit: commit, reads: readRound),
                to: peers[place].id,
                term: term,
                session: peers[place].session
            )
        }
    }

    // MARK: - Answers

    mutating func noteMember(_ message: RaftMessage) {
        guard role == .leader, let place = place(of: message.from) else { return }
        if peers[place].session != message.session {
            // A reply of this term, but from before the member restarted, or was removed and added
            // again.
            counts.outdated += 1
            return
        }
        peers[place].isActive = true
        peers[place].receivedAt = ticks
        if !isSameProcess(message, at: place) { return }
        if message.isRepairing { repairs(at: place) }
        switch message.body {
        case .appendReply(.matched(let index, let isStalled)):
            peers[place].isStalled = isStalled
            if index > log.lastIndex {
                counts.badReplies += 1
                return
            }
            hasMatched(index, at: place)
        case .appendReply(.rejected(let index, let hint)):
            hasRejected(index, hint: hint, at: place)
        case .heartbeatReply(let reads, let isStalled):
            peers[place].isStalled = isStalled
            peers[place].isWaiting = false
            if peers[place].match < log.lastIndex || peers[place].flow == .probe {
                sendAppend(at: place)
            }
            if reads <= readRound { confirmReads(reads, at: place) }
        default: break
        }
    }

    private mutating func hasRejected(_ index: LogIndex, hint: LogPosition, at place: Int) {
        if peers[place].isUnproven, index <= peers[place].match {
            lostData(hint: hint.index, at: place)
            return
        }
        // Terms only rise along a log, so the leader skips whole terms above the follower's.
        // Source: Raft paper §5.3, the optimization at its end.
        let start = min(hint.index, log.lastIndex)
        let probe = hint.term > .zero ? log.conflict(before: start, term: hint.term).index : start
        guard peers[place].refused(index, hint: probe) else { return }
        if peers[place].flow == .replicate { peers[place].becomeProbe() }
        sendAppend(at: place)
    }

    private mutating func hasMatched(_ index: LogIndex, at place: Int) {
        if index >= peers[place].match { peers[place].isUnproven = false }
        let isNews = peers[place].hasUp(to: index)
        if isNews { peers[place].storedAt = ticks }
        guard isNews || (peers[place].match == index && peers[place].flow == .probe) else {
            return
        }
        switch peers[place].flow {
        case .probe: peers[place].becomeReplicate()
        case .snapshot:
            // The source of its entries does not matter: new ones can follow.
            if peers[place].match.next >= log.first {
                peers[place].becomeProbe()
                peers[place].becomeReplicate()
            }
        case .replicate: peers[place].window.free(through: index)
        }
        let peer = peers[place].id
        if commitWhatMajorityHas() {
            answerEarlyReads()
            broadcastAppend()
        } else if peer != id, peers[place].wantsCommit(log.committed) {
            sendAppend(at: place)
        }
        if peer != id { sendAll(at: place) }
        if peer == transferee, peers[place].match == log.lastIndex {
            send(.timeoutNow, to: peer, term: term)
        }
    }

    /// Counts only entries of this term; earlier ones are committed with them.
    ///
    /// Source: Raft paper §5.4.2.
    mutating func commitWhatMajorityHas() -> Bool {
        let reached = Quorum.reached(by: membership) { id in
            peers.first { $0.id == id }?.counted ?? .zero
        }
        guard let reached, reached > log.committed, log.term(at: reached) == term else {
            return false
        }
        let before = log.committed
        commit(through: reached)
        return log.committed > before
    }

    // MARK: - Lost messages and snapshots

    mutating func isUnreachable(_ peer: RaftID) {
        guard role == .leader, let place = place(of: peer) else { return }
        if peers[place].flow == .replicate { peers[place].becomeProbe() }
    }

    mutating func snapshotSent(_ peer: RaftID, isThere: Bool) {
        guard role == .leader, let place = place(of: peer),
            case .snapshot = peers[place].flow
        else { return }
        if isThere {
            // Its acknowledgement, or its answer to the next heartbeat, tells where entries
            // continue.
            peers[place].becomeProbe()
            peers[place].isWaiting = true
        } else {
            peers[place].loseSnapshot()
        }
    }

    mutating func snapshotMoves(_ peer: RaftID) {
        if let place = place(of: peer) { peers[place].movedAt = ticks }
    }

    /// Gives up snapshots without progress: the report of their outcome may be lost, too.
    mutating func giveUpSnapshots() {
        for place in peers.indices {
            guard case .snapshot = peers[place].flow,
                ticks - peers[place].movedAt >= UInt64(rules.snapshotTicks)
            else { continue }
            peers[place].loseSnapshot()
        }
    }

    // MARK: - Transfer

    /// Source: Raft thesis §3.10.
    mutating func transfer(to target: RaftID?) {
        guard role == .leader else {
            if let leader { send(.transferLeadership(to: target), to: leader, term: term) }
            return
        }
        guard let target = target ?? bestSuccessor, let place = place(of: target) else { return }
        if peers[place].isLearner || target == transferee { return }
        transferee = nil
        if target == id { return }
        counts.transfers += 1
        // The transfer has to finish within one election timeout.
        electionElapsed = 0
        transferee = target
        if peers[place].match == log.lastIndex {
            send(.timeoutNow, to: target, term: term)
        } else {
            sendAppend(at: place)
        }
    }

    /// The voter with the longest log among those that were heard recently and have a working
    /// disk.
    private var bestSuccessor: RaftID? {
        var best: PeerProgress?
        for peer in peers where peer.id != id && membership.incoming.contains(peer.id) {
            guard peer.isActive || peer.wasActive, !peer.isStalled else { continue }
            if best.map({ $0.match < peer.match }) ?? true { best = peer }
        }
        return best?.id
    }
}
