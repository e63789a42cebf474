import Raft

/// Checks of the answers to clients and operators.
extension RaftChecks {
    // MARK: - Proposals

    mutating func proposes(_ tag: UInt64, _ content: LogEntry.Content) { proposals[tag] = content }

    /// A leader answers a proposal at once, and appends the content that was proposed.
    mutating func answered(_ tag: UInt64, _ verdict: ProposalVerdict, _ host: RaftHost) {
        let content = proposals.removeValue(forKey: tag)
        guard case .accepted(let position) = verdict else { return }
        host.known.promised[tag, default: []].append(position)
        guard let content, let entry = host.raft.log.entry(at: position.index),
            entry.position == position
        else { return }
        expect(
            .proposalsAnswered,
            entry.content == content,
            "I20: node \(host.id.raw) takes another proposal than it was told at \(position.index.raw)"
        )
    }

    mutating func proposed(_ tag: UInt64, _ host: RaftHost) {
        expect(
            .proposalsAnswered,
            proposals[tag] == nil,
            "I20: node \(host.id.raw) leads, and does not say what it makes of a proposal"
        )
    }

    /// The reported outcome of a proposal is true.
    ///
    /// A proposal that was forwarded twice may have been accepted twice; the outcome does not say
    /// which one is meant.
    mutating func ended(_ tag: UInt64, _ outcome: ProposalOutcome, _ host: RaftHost) {
        var promised = host.known.promised.removeValue(forKey: tag) ?? []
        let place: Int?
        if case .committed(let position) = outcome {
            acknowledged = max(acknowledged, position.index)
            expect(
                .proposalsAnswered,
                term(of: position) == position.term,
                "I20: node \(host.id.raw) calls committed at \(position.index.raw) what is not"
            )
            place = promised.firstIndex(of: position)
        } else {
            if outcome == .superseded, promised.count == 1 {
                expect(
                    .proposalsAnswered,
                    term(of: promised[0]) != promised[0].term,
                    "I20: node \(host.id.raw) calls superseded at \(promised[0].index.raw) what is committed"
                )
            }
            // Outcomes arrive in the order of positions.
            place = promised.indices.min { promised[$0].index < promised[$1].index }
        }
        if let place { promised.remove(at: place) }
        if !promised.isEmpty { host.known.promised[tag] = promised }
    }

    private func term(of position: LogPosition) -> Term? {
        let place = place(of: position.index)
        return place >= 0 && place < canon.count ? canon[place].term : nil
    }

    /// No member is reported to have lost data that is on its disk.
    mutating func reports(_ host: RaftHost, of peer: RaftID, _ news: MemberNews) {
        if case .lostData = news {
            fail(
                .progressIsTrue,
                "I11: node \(host.id.raw) says that node \(peer.raw) has lost something"
            )
        }
    }

    // MARK: - Reads

    mutating func asks(_ tag: UInt64, _ host: RaftHost) {
        floors[tag] = acknowledged
        if host.raft.role == .leader { host.known.asked.insert(tag) }
    }

    /// A read sees every write that was acknowledged before it began.
    mutating func answeredRead(_ tag: UInt64, _ verdict: ReadVerdict, _ host: RaftHost) {
        host.known.asked.remove(tag)
        guard let floor = floors.removeValue(forKey: tag), case .ready(let index) = verdict else {
            return
        }
        expect(
            .linearizableReads,
            index >= floor,
            "I13: node \(host.id.raw) answers a read by \(index.raw), others were told of \(floor.raw)"
        )
        acknowledged = max(acknowledged, index)
    }

    /// Every accepted proposal and every read gets an outcome.
    mutating func keptPromises(_ host: RaftHost) {
        // Proposals beyond the applied index may still be undecided.
        let late = host.known.promised.values.flatMap { $0.map(\.index) }
            .filter { $0 <= host.applied }
        expect(
            .comesToRest,
            late.isEmpty,
            "I18: node \(host.id.raw) does not say what became of proposals at \(late.map(\.raw))"
        )
        expect(
            .comesToRest,
            host.known.asked.isEmpty,
            "I18: node \(host.id.raw) leaves \(host.known.asked.count) reads without an answer"
        )
    }
}
