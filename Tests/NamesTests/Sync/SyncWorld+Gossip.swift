import Base
import Gossip
import GossipWire
import Names

/// The gossip thread and the network, as in `GossipLoop`.
extension SyncWorld {
    func runGossip(of machine: SyncMachine) {
        guard let gossip = machine.daemon?.gossip else { return }
        while true {
            if let output = gossip.membership.next() {
                execute(output, gossip, machine)
            } else if let output = gossip.tables.next() {
                execute(output, gossip, machine)
            } else {
                break
            }
        }
        if !gossip.events.isEmpty || !gossip.news.isEmpty { announceNews(of: gossip, machine) }
    }

    private func execute(_ output: MembershipOutput, _ gossip: SyncGossip, _ machine: SyncMachine) {
        switch output {
        case .datagram(let datagram):
            let taken = datagram.candidates.prefix(20)
            if !taken.isEmpty { gossip.membership.handle(.packed(taken.count), at: now) }
            send(datagram.messages + taken.compactMap(\.message), from: machine, to: datagram.to)
        case .openStream(let id, let peer, let request, let limit):
            open(id, request, from: gossip, machine, to: peer, until: limit)
        case .answerPushPull(let tag, var answer, let isBrief):
            answer.userState = gossip.tables.state(isJoin: answer.isJoin, isBrief: isBrief)
            guard let asker = gossip.askers.removeValue(forKey: tag) else { return }
            asker(answer)
        case .closeStream(let tag): gossip.askers.removeValue(forKey: tag)?(nil)
        case .delegateState(let state, _): gossip.tables.handle(.merged(state), at: now)
        case .user(let bytes, let source):
            gossip.tables.handle(.received(bytes, from: source, isStream: false), at: now)
        case .acked(let bytes, let node): gossip.tables.handle(.acked(bytes, from: node), at: now)
        case .event(let event):
            let alive = event.node.flatMap { gossip.membership.table[$0]?.alive }
            gossip.tables.handle(.membership(event, alive: alive), at: now)
            var news = MemberNews(event, meta: alive?.meta ?? [], at: now)
            news.lacksLeader = news.meta.count > gossip.own.meta.count
            gossip.events.append(news)
            if event.node != nil { note("n\(machine.place): \(event)") }
        case .resolve, .left: break
        }
    }

    private func execute(_ output: NetworkDB.Output, _ gossip: SyncGossip, _ machine: SyncMachine) {
        switch output {
        case .broadcast(let bytes): gossip.membership.handle(.broadcast(bytes), at: now)
        case .broadcasts(let all, let peer):
            send(all.map { .user($0.bytes) }, from: machine, to: peer)
        case .datagram(let bytes, let peer): send([.user(bytes)], from: machine, to: peer)
        case .stream(let bytes, let peer):
            // Production's limit; there the others wait, but may expire.
            if gossip.openStreams >= 64 || streamLoss > 0 && generator.below(100) < streamLoss {
                return
            }
            if !takeStream() { return }
            gossip.openStreams += 1
            later(3) { gossip.openStreams -= 1 }
            deliver(from: machine, to: peer) { [self] other in
                other.tables.handle(.received(bytes, from: nil, isStream: true), at: now)
            }
        case .ackPayload(let bytes): gossip.membership.handle(.ackPayload(bytes), at: now)
        case .agreed(let node): gossip.membership.handle(.agreed(node), at: now)
        case .superseded(let node): gossip.membership.handle(.superseded(node), at: now)
        case .pushPull(let node): gossip.membership.handle(.pushPull(node), at: now)
        case .change, .synced, .refused, .listing: TableNews(output).map { gossip.news.append($0) }
        case .restarting(let node):
            gossip.events.append(MemberNews(.restarting(node), meta: [], at: now))
        case .leaveMembership, .restartAnnounced: break
        }
    }

    // MARK: The network

    private func takeStream() -> Bool {
        streamsLeft -= 1
        return streamsLeft >= 0
    }

    private func receiver(at address: PeerAddress, for sender: SyncMachine) -> SyncMachine? {
        machines.first { $0.address == address && $0.side == sender.side }
    }

    private func deliver(
        from sender: SyncMachine,
        to address: PeerAddress,
        _ action: @escaping (SyncGossip) -> Void
    ) {
        guard let machine = receiver(at: address, for: sender), let gossip = machine.daemon?.gossip
        else { return }
        later(1 + below(3)) { [self] in
            guard machine.daemon?.gossip === gossip else { return }
            action(gossip)
            runGossip(of: machine)
        }
    }

    private func send(_ messages: [GossipMessage], from sender: SyncMachine, to peer: PeerAddress) {
        if generator.below(100) < loss.datagrams { return }
        let source = sender.address
        if let machine = receiver(at: peer, for: sender), machine.isWarm, machine.daemon == nil {
            return deliver(from: sender, to: source) { [self] in
                $0.membership.handle(.refused(peer), at: now)
            }
        }
        deliver(from: sender, to: peer) { [self] other in
            for message in messages {
                other.membership.handle(.message(message, from: source), at: now)
            }
        }
    }

    private func open(
        _ id: StreamID,
        _ request: StreamRequest,
        from gossip: SyncGossip,
        _ machine: SyncMachine,
        to peer: PeerAddress,
        until limit: Moment
    ) {
        var isOver = false
        func end(_ input: MembershipInput, after milliseconds: Int) {
            later(milliseconds) { [self] in
                guard !isOver, machine.daemon?.gossip === gossip else { return }
                isOver = true
                gossip.membership.handle(input, at: now)
                runGossip(of: machine)
            }
        }
        let target = receiver(at: peer, for: machine)
        let isRefused = target?.isWarm == true && target?.daemon?.gossip == nil
        end(.streamFailed(id), after: isRefused ? 1 : Int(limit.milliseconds(since: now)))
        if !takeStream() { return }
        switch request {
        case .ping(let ping):
            deliver(from: machine, to: peer) { other in
                let ack = MembershipInput.streamAck(id, Ack(sequence: ping.sequence))
                end(ping.node == other.own.node ? ack : .streamFailed(id), after: 1)
            }
        case .pushPull(var question):
            question.userState = gossip.tables.state(isJoin: question.isJoin)
            deliver(from: machine, to: peer) { [self] other in
                let tag = StreamID(1 << 63 | generator.next())
                other.askers[tag] = { answer in
                    end(
                        answer.map { .pushPullAnswered(id, $0) } ?? .streamFailed(id),
                        after: self.joinDelay
                    )
                }
                other.membership.handle(.pushPullAsked(tag, question), at: now)
            }
        }
    }
}
