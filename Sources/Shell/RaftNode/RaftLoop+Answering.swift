import Base
import LinuxSystem
import Raft

/// Answers the requests of clients.
extension RaftLoop {
    /// How long the leader may take for each step of a read, in milliseconds.
    var readWait: UInt64 { settings.readWait + raft.distance.stallMilliseconds }

    /// The proposal was appended; its result follows once the entry is applied here.
    mutating func proposalStands(_ tag: ProposalTag, at position: LogPosition) {
        hasVerdict(tag)
        guard pending[tag] != nil else { return }
        pending[tag]?.position = position
        awaited.insert(position.index)
    }

    /// Removes a forwarded proposal that got its verdict; verdicts arrive in order, or nearly.
    private mutating func hasVerdict(_ tag: ProposalTag) {
        guard let place = passed.firstIndex(where: { $0.tag == tag }) else { return }
        passed.remove(at: place)
    }

    /// Gives up forwarded proposals after a change of the term or a timeout: their outcome stays
    /// unknown.
    mutating func giveUpPassed(at now: Moment) {
        while let first = passed.first, first.term < raft.term || first.until <= now {
            passed.removeFirst()
            finish(first.tag, with: .failure(.unknown))
        }
        if passed.isEmpty, !results.isEmpty { results.removeAll() }
    }

    /// Gives up proposals whose leader is lost, if no other one decides them in time.
    ///
    /// Without a quorum they would wait until it is back; their outcome stays unknown.
    mutating func giveUpAppended(at now: Moment, reaching reachable: Set<RaftID>) {
        if pending.isEmpty { return leaderWait = nil }
        if leaderWait == nil, raft.leader == nil || raft.term != status.term {
            leaderWait = LeaderWait(milliseconds: LeaderWait.changeMilliseconds, at: now)
        }
        guard
            leaderWait?.goesOn(at: now, among: raft.membership, isReachable: reachable.contains)
                == false
        else { return }
        leaderWait = nil
        for (tag, waiting) in pending {
            guard let term = waiting.position?.term, raft.leader == nil || term < raft.term else {
                continue
            }
            finish(tag, with: .failure(.unknown))
        }
    }

    /// Keeps the result of an entry, because a forwarded proposal may be applied before its index
    /// is known.
    mutating func keep(_ result: [UInt8], of index: LogIndex) {
        let isAwaited = awaited.remove(index) != nil
        if isAwaited || !passed.isEmpty && results.count < settings.commandsMax {
            results[index] = result
        }
    }

    mutating func proposalEnded(_ tag: ProposalTag, _ outcome: ProposalOutcome) {
        let position = pending[tag]?.position
        let result = position.flatMap { results.removeValue(forKey: $0.index) }
        if let position { awaited.remove(position.index) }
        switch outcome {
        case .committed(let at):
            let result = result ?? results.removeValue(forKey: at.index)
            // A membership change has no result. If a command's result is missing, a snapshot
            // replaced the entry.
            let none = changing[tag] == nil ? nil : [UInt8]()
            finish(tag, with: (result ?? none).map { .success($0) } ?? .failure(.unknown))
        case .superseded: finish(tag, with: .failure(.superseded))
        case .unknown: finish(tag, with: .failure(.unknown))
        }
    }

    mutating func proposalEnded(_ tag: ProposalTag, _ verdict: ProposalVerdict) {
        hasVerdict(tag)
        if case .refused(let refusal) = verdict { finish(tag, with: .failure(.refused(refusal))) }
    }

    private mutating func finish(_ tag: ProposalTag, with result: Result<[UInt8], RaftNodeError>) {
        if let waiting = pending.removeValue(forKey: tag) {
            waiting.reply(result)
        } else if let reply = changing.removeValue(forKey: tag) {
            reply(result.map { _ in })
        }
    }

    mutating func readAnswered(_ tag: ReadTag, _ verdict: ReadVerdict) {
        guard let reply = readers.removeValue(forKey: tag) else { return }
        if case .ready(let index) = verdict {
            let until = Clock.now().advanced(milliseconds: readWait)
            readings.append(Reading(index: index, until: until, reply: reply))
            answerReadings()
        } else {
            reply(.failure(.unreadable(verdict)))
        }
    }

    /// Fails reads that the leader did not answer before the timeout or before another one leads,
    /// and reads whose entries do not arrive.
    mutating func giveUpReads(at now: Moment) {
        while let first = asked.first {
            if let reply = readers[first.tag] {
                let isLost = first.leader != raft.leader
                if !isLost, first.until > now { break }
                readers[first.tag] = nil
                reply(.failure(.unreadable(isLost ? .leadershipLost : .noLeader)))
            }
            asked.removeFirst()
        }
        while let first = readings.first, first.until <= now {
            readings.removeFirst()
            if raft.isStoring(first.index) {
                let until = now.advanced(milliseconds: readWait)
                readings.append(Reading(index: first.index, until: until, reply: first.reply))
            } else {
                first.reply(.failure(.unreadable(.noLeader)))
            }
        }
    }

    mutating func answerReadings() {
        if readings.isEmpty { return }
        let applied = raft.log.applied
        let ready = readings.filter { $0.index <= applied }
        if ready.isEmpty { return }
        readings.removeAll { $0.index <= applied }
        for reading in ready { reading.reply(.success(machine)) }
    }
}
