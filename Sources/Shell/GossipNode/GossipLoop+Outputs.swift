import Base
import Gossip
import GossipWire
import LinuxSystem

/// Executes the outputs of the engines; nothing else does.
extension GossipLoop {
    /// Executes all pending outputs, in order.
    mutating func execute(at now: Moment) {
        while true {
            if let output = membership.next() {
                execute(output, at: now)
            } else if let output = delegate.next() {
                switch output {
                case .serf(let output): execute(output, at: now)
                case .tables(let output): execute(output, at: now)
                }
            } else {
                return
            }
        }
    }

    private mutating func execute(_ output: MembershipOutput, at now: Moment) {
        switch output {
        case .datagram(let wanted):
            let (bytes, taken) = codec.datagram(
                wanted.messages,
                candidates: wanted.candidates,
                takesChecksum: wanted.takesChecksum
            )
            if codec.isEncrypting, !bytes.isEmpty { counters.add(.encrypted) }
            if !wanted.candidates.isEmpty { membership.handle(.packed(taken), at: now) }
            send(bytes, to: wanted.to)
        case .openStream(let id, let peer, let request, let deadline):
            openStream(id, to: peer, request, until: deadline, at: now)
        case .answerPushPull(let id, var pushPull, let isBrief):
            pushPull.userState = delegate.state(isJoin: pushPull.isJoin, isBrief: isBrief)
            answer(id, with: .pushPull(pushPull))
            counters.add(.pushPullsAnswered)
        case .resolve(let seed): resolve(seed)
        case .closeStream(let id):
            if let stream = streams[id] { streams.close(stream, sockets.poller) }
        case .delegateState(let state, let isJoin):
            counters.add(.delegateMessages)
            if !delegate.merge(state, isJoin: isJoin, at: now) {
                counters.add(.delegateMessagesIgnored)
            }
        case .user(let bytes, let source):
            receive(bytes, from: source, isStream: false, at: now)
        case .acked(let bytes, let node): delegate.receiveAck(bytes, from: node, at: now)
        case .event(let event):
            let node = event.node
            delegate.follow(event, node.flatMap { membership.table[$0]?.alive }, at: now)
            let member = node.flatMap { report(of: $0) }
            inbox.note(GossipEvent(moment: now, event: event, member: member))
        case .left:
            delegate.hasLeft(at: now)
            for reply in leaving { reply(.success(())) }
            leaving = []
        }
    }

    private mutating func execute(_ output: Serf.Output, at now: Moment) {
        switch output {
        case .broadcast(let bytes): membership.handle(.broadcast(bytes), at: now)
        case .meta(let meta): membership.handle(.update(meta: meta), at: now)
        case .leaveMembership: membership.handle(.leave, at: now)
        case .send(let bytes, let peer):
            let datagram = codec.datagram([.user(bytes)], takesChecksum: false)
            if codec.isEncrypting { counters.add(.encrypted) }
            send(datagram.bytes, to: peer)
        case .keys(let request, let question):
            let inbox = inbox
            settings.onKeyQuestion(request) { inbox.post(.keysAnswered(question, $0)) }
        case .event(let event):
            counters.add(.delegateEvents)
            inbox.note(event)
        // Callers see these in the member list.
        case .status, .forgotten, .tagsRefused, .eventRefused: break
        }
    }

    private mutating func execute(_ output: NetworkDB.Output, at now: Moment) {
        switch output {
        case .broadcast(let bytes): membership.handle(.broadcast(bytes), at: now)
        case .broadcasts(let broadcasts, let peer):
            for bytes in codec.datagrams(saying: broadcasts) {
                if codec.isEncrypting { counters.add(.encrypted) }
                send(bytes, to: peer)
            }
        case .datagram(let bytes, let peer):
            let datagram = codec.datagram([.user(bytes)], takesChecksum: false)
            if codec.isEncrypting { counters.add(.encrypted) }
            send(datagram.bytes, to: peer)
        case .stream(let bytes, let peer): publish(bytes, to: peer, at: now)
        case .ackPayload(let bytes): membership.handle(.ackPayload(bytes), at: now)
        case .agreed(let node): membership.handle(.agreed(node), at: now)
        case .superseded(let node): membership.handle(.superseded(node), at: now)
        case .pushPull(let node): membership.handle(.pushPull(node), at: now)
        case .change, .synced, .refused, .listing: TableNews(output).map { inbox.note($0) }
        case .leaveMembership: membership.handle(.leave, at: now)
        case .restarting(let node):
            inbox.note(
                GossipEvent(moment: now, event: .restarting(node), member: report(of: node))
            )
        case .restartAnnounced:
            for reply in restarting { reply(.success(())) }
            restarting = []
        }
    }

    /// Passes a user message to the delegate.
    mutating func receive(
        _ bytes: [UInt8],
        from source: PeerAddress?,
        isStream: Bool,
        at now: Moment
    ) {
        counters.add(.delegateMessages)
        if !delegate.receive(bytes, from: source, isStream: isStream, at: now) {
            counters.add(.delegateMessagesIgnored)
        }
    }
}
