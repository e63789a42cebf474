import Base

// Queries from members, and this node's answers.

extension Serf {
    /// The names of serf's internal queries.
    private static let conflictQuery = Array("_serf_conflict".utf8)
    private static let listKeysQuery = Array("_serf_list-keys".utf8)
    private static let installKeyQuery = Array("_serf_install-key".utf8)
    private static let useKeyQuery = Array("_serf_use-key".utf8)
    private static let removeKeyQuery = Array("_serf_remove-key".utf8)
    /// The type byte of an answer, the only message that is relayed.
    private static let answerType: UInt8 = 5
    /// The most relays of one answer.
    private static let relaysMax = 8

    /// Applies a query; returns whether to pass it on.
    mutating func receive(_ query: SerfQuery, at now: Moment) -> Bool {
        guard admits(query.time) else { return false }
        queryClock.witness(query.time)
        switch queries.admit(query.id, at: query.time, now: queryClock.time) {
        case .new: break
        case .repeated:
            counts.repeatedQueries += 1
            return false
        case .old:
            counts.oldQueries += 1
            return false
        case .full:
            counts.droppedQueries += 1
            return false
        }
        guard isMeant(by: query) else {
            counts.filteredQueries += 1
            return !query.isQuiet
        }
        if query.wantsAck, answer(query, isAck: true, at: now) { counts.acks += 1 }
        switch query.name {
        case Self.conflictQuery: vote(query, at: now)
        case Self.listKeysQuery: askKeys(.list, query)
        case Self.installKeyQuery: askKey(query) { .install($0) }
        case Self.useKeyQuery: askKey(query) { .use($0) }
        case Self.removeKeyQuery: askKey(query) { .remove($0) }
        default: break
        }
        return !query.isQuiet
    }

    /// Whether every filter selects this node; an unreadable filter does not.
    private mutating func isMeant(by query: SerfQuery) -> Bool {
        var tags: SerfTags?
        for bytes in query.filters {
            switch codec.filter(bytes) {
            case nil:
                counts.unreadableFilters += 1
                return false
            case .nodes(let nodes)?:
                guard nodes.contains(own) else { return false }
            case .tag(let tag, let text)?:
                guard let expression = SerfExpression(text) else {
                    counts.unreadableFilters += 1
                    return false
                }
                if tags == nil { tags = codec.tags(members[own]?.alive.meta ?? []) ?? SerfTags() }
                let value = tags?.tags.first { $0.name == tag }?.value ?? []
                guard expression.matches(value) else { return false }
            }
        }
        return true
    }

    // MARK: Name conflicts

    /// Answers which node has the disputed name, as this node sees it.
    ///
    /// The asker counts the answers that name its own address, and shuts down without a majority:
    /// a missing answer counts against it.
    private mutating func vote(_ query: SerfQuery, at now: Moment) {
        let node = NodeName(bytes: query.payload)
        // A party to the conflict does not vote.
        guard node != own else { return }
        let member = members[node].flatMap { member -> SerfMember? in
            guard member.alive.versions.isWhole else { return nil }
            return SerfMember(
                node: node,
                address: member.alive.address,
                port: member.alive.port,
                tags: codec.tags(member.alive.meta) ?? SerfTags(),
                status: member.status,
                versions: member.alive.versions
            )
        }
        let payload = codec.conflictAnswer(member)
        if answer(query, payload: payload, at: now) { counts.conflictVotes += 1 }
    }

    // MARK: Keys

    private mutating func askKey(_ query: SerfQuery, _ request: ([UInt8]) -> SerfKeyRequest) {
        guard let key = codec.keyRequest(query.payload) else {
            counts.impossibleAnswers += 1
            return
        }
        askKeys(request(key), query)
    }

    private mutating func askKeys(_ request: SerfKeyRequest, _ query: SerfQuery) {
        guard keyQuestions.count < rules.keyQuestionsMax else {
            counts.droppedAnswers += 1
            return
        }
        counts.keyQuestions += 1
        let question = KeyQuestion(number: nextKeyQuestion)
        nextKeyQuestion += 1
        keyQuestions.append((question, query))
        outputs.append(.keys(request, question))
    }

    mutating func answer(_ question: KeyQuestion, _ outcome: SerfKeyOutcome, at now: Moment) {
        guard let index = keyQuestions.firstIndex(where: { $0.question == question }) else {
            return
        }
        let query = keyQuestions.remove(at: index).query
        var answer = SerfKeyAnswer(isSuccess: true, message: [], keys: [], primaryKey: [])
        switch outcome {
        case .done: break
        case .failed(let failure):
            answer.isSuccess = false
            answer.message = Array(failure.text.utf8)
        case .keys(let keys):
            answer.keys = keys
            answer.primaryKey = answer.keys.first ?? []
            shorten(&answer, to: query)
        }
        if self.answer(query, payload: codec.keyAnswer(answer), at: now) { counts.keyAnswers += 1 }
    }

    /// Drops keys until the answer fits into `answerBytesMax`, and says so in its message.
    private func shorten(_ answer: inout SerfKeyAnswer, to query: SerfQuery) {
        let all = answer.keys.count
        while !answer.keys.isEmpty,
            bytes(query, payload: codec.keyAnswer(answer)).count > rules.answerBytesMax
        {
            answer.keys.removeLast()
            answer.message = Array("the first \(answer.keys.count) of \(all) keys".utf8)
        }
    }

    // MARK: Answering

    private func bytes(_ query: SerfQuery, payload: [UInt8], isAck: Bool = false) -> [UInt8] {
        let response = SerfQueryResponse(
            time: query.time,
            id: query.id,
            from: own,
            isAck: isAck,
            payload: payload
        )
        return codec.message(.queryResponse(response))
    }

    /// Sends an answer to the asker, and through as many relays as the query wants.
    private mutating func answer(
        _ query: SerfQuery,
        payload: [UInt8] = [],
        isAck: Bool = false,
        at now: Moment
    ) -> Bool {
        let bytes = bytes(query, payload: payload, isAck: isAck)
        guard bytes.count <= rules.answerBytesMax, query.port != 0,
            let address = query.address.address
        else {
            counts.impossibleAnswers += 1
            return false
        }
        let asker = PeerAddress(address, port: query.port)
        guard send(bytes, to: asker, at: now) else { return false }
        let relay = SerfRelay(
            address: query.address,
            port: query.port,
            node: query.asker,
            inner: bytes
        )
        let relayed = codec.message(.relay(relay))
        for peer in relays(min(Int(query.relayFactor), Self.relaysMax), not: query.asker) {
            _ = send(relayed, to: peer, at: now)
        }
        return true
    }

    /// Random members that may relay an answer.
    private mutating func relays(_ count: Int, not asker: NodeName) -> [PeerAddress] {
        if count == 0 { return [] }
        var able: [PeerAddress] = []
        for name in names where name != own && name != asker {
            guard let member = members[name], member.status == .alive,
                let address = member.alive.address.address
            else { continue }
            able.append(PeerAddress(address, port: member.alive.port))
        }
        able.shuffle(using: &generator)
        return Array(able.prefix(count))
    }

    /// Sends at most `answersMax` messages per second, because a forged query directs answers at
    /// another node.
    private mutating func send(_ bytes: [UInt8], to peer: PeerAddress, at now: Moment) -> Bool {
        if now.milliseconds(since: answersSince) >= 1000 {
            answersSince = now
            answersLeft = rules.answersMax
        }
        guard answersLeft > 0 else {
            counts.droppedAnswers += 1
            return false
        }
        answersLeft -= 1
        outputs.append(.send(bytes, to: peer))
        return true
    }

    /// Relays an answer to a member; serf relays no other message, and to no other address.
    mutating func pass(_ relay: SerfRelay, at now: Moment) {
        guard relay.inner.first == Self.answerType, relay.inner.count <= rules.broadcastBytesMax,
            let address = relay.address.address, hasMember(at: address, relay.port)
        else {
            counts.refusedRelays += 1
            return
        }
        if send(relay.inner, to: PeerAddress(address, port: relay.port), at: now) {
            counts.relays += 1
        }
    }

    private func hasMember(at address: IPAddress, _ port: UInt16) -> Bool {
        names.contains { name in
            guard let member = members[name] else { return false }
            return member.alive.port == port && member.alive.address.address == address
        }
    }
}
