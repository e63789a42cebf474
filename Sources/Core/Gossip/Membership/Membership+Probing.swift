import Base

/// An open probe of a member.
///
/// Source: SWIM §3.1.
struct Probe: Sendable {
    let sequence: SequenceNumber
    let node: NodeName
    let began: Moment
    /// Whether the probe is part of the round; other probes verify an accusation.
    let isRegular: Bool
    /// When the indirect probes start.
    var timeout: Moment
    /// When the probe has failed.
    var deadline: Moment
    var isIndirect = false
    /// When the ping is sent again, and the number of all further pings.
    ///
    /// Only the answer to the first ping tells the round trip.
    var again: (at: Moment, sequence: SequenceNumber)?
    var nacksWanted = 0
    var nacks = 0
    var stream: StreamID?
    var isAnsweredOverStream = false

    var due: Moment { min(isIndirect ? again?.at ?? deadline : timeout, deadline) }

    mutating func shift(_ milliseconds: UInt64) {
        timeout = timeout.advanced(milliseconds: milliseconds)
        deadline = deadline.advanced(milliseconds: milliseconds)
    }
}

extension Membership {
    /// While this many probes are open, no further one starts outside the round.
    static var extraProbesMax: Int { 16 }

    var nextProbe: (moment: Moment, reason: WakeReason) {
        var moment = Moment.distantFuture
        var isRegularOut = false
        for probe in probes {
            moment = min(moment, probe.due)
            if probe.isRegular { isRegularOut = true }
        }
        return (isRegularOut ? moment : min(moment, probeAt), .probe)
    }

    mutating func wakeProbes(at now: Moment) {
        var index = 0
        while index < probes.count {
            if !probes[index].isIndirect, probes[index].timeout <= now {
                askOthers(index, at: now)
            }
            if probes[index].deadline <= now {
                fail(probes.remove(at: index), at: now)
            } else {
                pingAgain(index, at: now)
                index += 1
            }
        }
        guard probeAt <= now, !probes.contains(where: { $0.isRegular }) else { return }
        // One missed probe is made up for at once, further ones are not.
        let behind = now.milliseconds(since: probeAt) / rules.probeInterval
        probeAt = probeAt.advanced(milliseconds: (behind + 1) * rules.probeInterval)
        if let node = nextInTurn(at: now) { probe(node, isRegular: true, at: now) }
    }

    /// The next member of the round.
    ///
    /// At its end, dead members are reaped and the order is shuffled.
    private mutating func nextInTurn(at now: Moment) -> NodeName? {
        var checked = 0
        while checked < order.count {
            if cursor >= order.count {
                reap(at: now)
                order.shuffle(using: &generator)
                cursor = 0
                checked += 1
                continue
            }
            let node = order[cursor]
            cursor += 1
            if node != own, let member = table[node], member.isPresent { return node }
            checked += 1
        }
        return nil
    }

    private mutating func reap(at now: Moment) {
        let gone = table.reap(olderThan: rules.gossipToTheDead, at: now)
        if gone.isEmpty { return }
        for node in gone { put(.event(.reaped(node))) }
        order = order.filter { table[$0] != nil }
    }

    /// Probes a member.
    ///
    /// `accusation`: the incarnation of an accusation to send along, so that the member can refute
    /// it.
    mutating func probe(
        _ node: NodeName,
        isRegular: Bool,
        accusation: Incarnation? = nil,
        at now: Moment
    ) {
        guard let member = table[node], let peer = member.peer else { return }
        let interval = rules.probeInterval * UInt64(awareness + 1)
        let time = isRegular ? interval : min(interval, rules.probeTimeout * 6 / 5)
        // An answer through a helper or over a stream takes two round trips.
        let answer = answerTime(of: node)
        let timeout = isRegular ? max(rules.probeTimeout, answer) : 0
        let probe = Probe(
            sequence: nextSequence(),
            node: node,
            began: now,
            isRegular: isRegular,
            // An accusation is verified with direct and indirect probes at the same time.
            timeout: now.advanced(milliseconds: timeout),
            deadline: now.advanced(milliseconds: max(time, timeout + 2 * answer))
        )
        probes.append(probe)
        let ping = GossipMessage.ping(
            Ping(sequence: probe.sequence, node: node, source: ownSource)
        )
        let accused = accusation ?? (member.state == .suspect ? member.incarnation : nil)
        if let accused, rules.extensions.contains(.buddy) {
            let suspect = Suspect(node: node, incarnation: accused, accuser: own)
            sendAlone([ping, .suspect(suspect)], to: peer, takesChecksum: member.takesChecksum)
        } else {
            send([ping], to: peer, takesChecksum: member.takesChecksum)
        }
        if !isRegular { askOthers(probes.count - 1, at: now) }
    }

    /// Probes an accused member outside the round; false when too many probes are open.
    mutating func probeNow(
        _ node: NodeName,
        accusation: Incarnation? = nil,
        at now: Moment
    ) -> Bool {
        if probes.contains(where: { $0.node == node && !$0.isRegular }) { return true }
        guard probes.count < Self.extraProbesMax else { return false }
        probe(node, isRegular: false, accusation: accusation, at: now)
        return true
    }

    var ownSource: ProbeSource {
        let alive = table.ownAlive
        return ProbeSource(address: alive.address, port: alive.port, node: own)
    }

    mutating func askOthers(_ index: Int, at now: Moment) {
        probes[index].isIndirect = true
        let probe = probes[index]
        guard let target = table[probe.node] else { return }
        if let interval = rules.repeatInterval {
            let first = probe.isRegular ? now : now.advanced(milliseconds: interval)
            probes[index].again = (first, nextSequence())
        }
        let helpers = pick(rules.indirectProbes) { $0.state == .alive && $0.node != probe.node }
        probes[index].nacksWanted = ask(helpers, about: target, probe.sequence)
        guard rules.probesOverStreams, target.alive.versions.isWhole,
            target.alive.versions.protocolMax >= 3, let peer = target.peer
        else { return }
        let stream = openStream(.probe(probe.sequence))
        probes[index].stream = stream
        let ping = Ping(sequence: probe.sequence, node: probe.node, source: ownSource)
        put(.openStream(stream, to: peer, .ping(ping), until: probe.deadline))
    }

    /// Asks `helpers` to probe a member; returns how many send a nack if they get no answer.
    mutating func ask(
        _ helpers: [MemberTable.Member],
        about target: MemberTable.Member,
        _ sequence: SequenceNumber
    ) -> Int {
        var nacks = 0
        for helper in helpers {
            guard let peer = helper.peer else { continue }
            let sendsNacks = helper.alive.versions.isWhole && helper.alive.versions.protocolMax >= 4
            if sendsNacks { nacks += 1 }
            let question = IndirectPing(
                sequence: sequence,
                node: target.node,
                target: target.alive.address,
                port: target.alive.port,
                wantsNack: sendsNacks,
                source: ownSource
            )
            send([.indirectPing(question)], to: peer, takesChecksum: helper.takesChecksum)
        }
        return nacks
    }

    // MARK: Answers

    mutating func receive(_ ack: Ack, from source: PeerAddress, at now: Moment) {
        if let index = probes.firstIndex(where: {
            $0.sequence == ack.sequence || $0.again?.sequence == ack.sequence
        }) {
            let probe = probes.remove(at: index)
            if probe.sequence == ack.sequence {
                measure(probe.node, from: source, since: probe.began, at: now)
            }
            succeed(probe, from: source, at: now)
            if !ack.payload.isEmpty { put(.acked(ack.payload, from: probe.node)) }
            return
        }
        guard let index = waiting.firstIndex(where: { $0.sequence == ack.sequence }) else {
            counts.lateAnswers += 1
            return
        }
        let answered = waiting.remove(at: index)
        learnOf(answered.node, at: now)
        switch answered.purpose {
        case .relay(let original, let to, let takesChecksum, _):
            send([.ack(Ack(sequence: original))], to: to, takesChecksum: takesChecksum)
        case .lateAnswer(let began):
            counts.lateAnswers += 1
            measure(answered.node, from: source, since: began, at: now)
            streamsOnly[answered.node] = nil
        case .inquiry(let node):
            proveConnected(at: now)
            vindicate(node, at: now)
        case .knock(let address):
            proveConnected(at: now)
            pushPull(with: address, isJoin: true, purpose: .rejoin(address), at: now)
        }
    }

    private mutating func succeed(_ probe: Probe, from source: PeerAddress, at now: Moment) {
        if let stream = probe.stream, pushPulls.removeValue(forKey: stream) != nil {
            put(.closeStream(stream))
        }
        let isDirect = table[probe.node]?.peer == source
        if isDirect { counts.probesDirect += 1 } else { counts.probesIndirect += 1 }
        table.see(probe.node, at: now)
        streamsOnly[probe.node] = nil
        proveConnected(at: now)
        admit(probe.node)
        doubted.removeAll { $0.node == probe.node }
        if probe.isRegular { adjustAwareness(by: -1) }
    }

    mutating func receive(_ nack: Nack, at now: Moment) {
        if let index = probes.firstIndex(where: { $0.sequence == nack.sequence }) {
            probes[index].nacks += 1
            proveConnected(at: now)
        } else if waiting.contains(where: { $0.sequence == nack.sequence }) {
            proveConnected(at: now)
        } else {
            counts.lateAnswers += 1
        }
    }

    mutating func receiveStreamAck(_ stream: StreamID, _ ack: Ack, at now: Moment) {
        guard case .probe(let sequence)? = pushPulls.removeValue(forKey: stream),
            sequence == ack.sequence,
            let index = probes.firstIndex(where: { $0.sequence == sequence })
        else { return }
        probes[index].isAnsweredOverStream = true
        learnOf(probes[index].node, at: now)
    }

    /// Starts indirect probes at once, because no process listens at `address`.
    mutating func receiveRefusal(_ address: PeerAddress, at now: Moment) {
        for index in probes.indices
        where !probes[index].isIndirect && table[probes[index].node]?.peer == address {
            probes[index].timeout = now
        }
    }

    private mutating func fail(_ probe: Probe, at now: Moment) {
        if let stream = probe.stream, pushPulls.removeValue(forKey: stream) != nil {
            put(.closeStream(stream))
        }
        awaitLateAnswer(to: probe, at: now)
        if probe.isAnsweredOverStream {
            counts.probesOverStreams += 1
            if probe.isRegular { adjustAwareness(by: -1) }
            doubted.removeAll { $0.node == probe.node }
            noteStreamsOnly(probe.node, at: now)
            return
        }
        counts.probesFailed += 1
        noticeIsolation(at: now)
        let health = awareness
        if probe.isRegular {
            let missed = max(0, probe.nacksWanted - probe.nacks)
            adjustAwareness(by: probe.nacksWanted > 0 ? missed : 1)
        }
        accuse(probe.node, nacks: probe.nacks, health: health, at: now)
    }

    // MARK: Questions

    mutating func receive(_ ping: Ping, from source: PeerAddress, at now: Moment) {
        guard ping.node.isEmpty || ping.node == own else {
            counts.misdirectedPings += 1
            return
        }
        let (to, asker) = answerAddress(ping.source, from: source)
        var messages: [GossipMessage] = [.ack(Ack(sequence: ping.sequence, payload: payload))]
        guard let asker else {
            sendAlone(messages, to: to, takesChecksum: false)
            return
        }
        proveConnected(at: now)
        if asker.isPresent {
            learnOf(asker.node, at: now)
        } else if rules.extensions.contains(.rejoin) {
            // The asker does not know that it was declared dead. This lets it refute.
            let dead = Dead(node: asker.node, incarnation: asker.incarnation, accuser: own)
            messages.append(.dead(dead))
        }
        send(messages, to: to, takesChecksum: asker.takesChecksum)
    }

    mutating func receive(_ question: IndirectPing, from source: PeerAddress, at now: Moment) {
        let port = question.port == 0 ? table.ownAlive.port : question.port
        guard let address = question.target.address, waiting.count < rules.relaysMax else {
            counts.relaysRefused += 1
            return
        }
        let (to, asker) = answerAddress(question.source, from: source)
        if asker != nil { proveConnected(at: now) }
        counts.relays += 1
        let takesChecksum = asker?.takesChecksum ?? false
        let sequence = nextSequence()
        let patience = max(rules.probeTimeout, answerTime(of: question.node))
        let nackAt = question.wantsNack ? now.advanced(milliseconds: rules.nackAfter) : nil
        waiting.append(
            Waiting(
                sequence: sequence,
                node: question.node,
                purpose: .relay(
                    question.sequence,
                    to: to,
                    takesChecksum: takesChecksum,
                    nackAt: nackAt
                ),
                until: now.advanced(milliseconds: max(patience, rules.nackAfter))
            )
        )
        let ping = Ping(sequence: sequence, node: question.node, source: ownSource)
        let isKnown = table[question.node]?.takesChecksum ?? false
        send([.ping(ping)], to: PeerAddress(address, port: port), takesChecksum: isKnown)
    }

    /// The address for an answer, and the member that asked.
    ///
    /// The source that a message names counts only if it is that member's known address. All other
    /// answers go to the datagram's source, so that a forged message cannot direct them at another
    /// host.
    private func answerAddress(
        _ asker: ProbeSource,
        from source: PeerAddress
    ) -> (PeerAddress, MemberTable.Member?) {
        guard let member = table[asker.node], let peer = member.peer else { return (source, nil) }
        if peer == source { return (source, member) }
        guard asker.address == member.alive.address, asker.port == member.alive.port else {
            return (source, nil)
        }
        return (peer, member)
    }

    // MARK: Open requests

    var nextAnswer: Moment? {
        if waiting.isEmpty { return nil }
        return waiting.lazy.map(\.due).min()
    }

    mutating func wakeWaiting(at now: Moment) {
        var index = 0
        while index < waiting.count {
            if case .relay(let original, let to, let takesChecksum, let nackAt?) =
                waiting[index].purpose, nackAt <= now
            {
                send([.nack(Nack(sequence: original))], to: to, takesChecksum: takesChecksum)
                waiting[index].purpose = .relay(
                    original,
                    to: to,
                    takesChecksum: takesChecksum,
                    nackAt: nil
                )
            }
            if waiting[index].until <= now { waiting.remove(at: index) } else { index += 1 }
        }
    }

    /// Up to `wanted` random members for which `isFit` holds, never this node.
    mutating func pick(
        _ wanted: Int,
        where isFit: (MemberTable.Member) -> Bool
    ) -> [MemberTable.Member] {
        var picked: [MemberTable.Member] = []
        let isSmall = order.count < 3 * wanted
        var left = order
        for draw in 0..<(isSmall ? order.count : 3 * order.count) {
            if picked.count >= wanted { break }
            let place: Int
            if isSmall {
                place = draw + Int(generator.below(UInt32(left.count - draw)))
                left.swapAt(draw, place)
            } else {
                place = Int(generator.below(UInt32(order.count)))
            }
            let node = isSmall ? left[draw] : order[place]
            guard node != own, let member = table[node], isFit(member),
                !picked.contains(where: { $0.node == node })
            else { continue }
            picked.append(member)
        }
        return picked
    }
}
