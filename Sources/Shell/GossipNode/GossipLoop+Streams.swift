import Base
import Gossip
import GossipWire
import LinuxSystem

/// Accepts, opens, reads, answers and closes streams.
extension GossipLoop {
    /// Accepts waiting streams, a few per turn.
    mutating func acceptStreams() {
        let now = Clock.now()
        for _ in 0..<GossipStreamTable.acceptedPerTurnMax {
            guard var accepted = streams.accept(sockets.listener.raw, sockets.poller) else {
                return
            }
            guard streams.makeRoom(for: &accepted, sockets.poller) else { continue }
            let stream = GossipStream(
                origin: .accepted(accepted.peer),
                id: streams.newAcceptedID(),
                decoder: codec.decoder(as: .accepting),
                deadline: now.advanced(milliseconds: settings.rules.streamTimeout),
                accepted.takeDescriptor()
            )
            if streams.add(stream, sockets.poller) {
                counters.add(.streamsAccepted)
            } else {
                counters.add(.streamsRefused)
            }
        }
    }

    /// Opens a stream for the engine, or reports that it failed.
    mutating func openStream(
        _ id: StreamID,
        to peer: PeerAddress,
        _ request: StreamRequest,
        until deadline: Moment,
        at now: Moment
    ) {
        let origin: GossipStream.Origin
        let message: StreamMessage
        var isGreeting = false
        switch request {
        case .pushPull(var pushPull):
            pushPull.userState = delegate.state(isJoin: pushPull.isJoin)
            isGreeting = pushPull.isJoin && isFindingAddress
            (origin, message) = (.openedForPushPull(peer), .pushPull(pushPull))
        case .ping(let ping): (origin, message) = (.openedForPing, .ping(ping))
        }
        guard streams.hasRoomToOpen, let descriptor = connect(to: peer) else {
            membership.handle(.streamFailed(id), at: now)
            return
        }
        let stream = GossipStream(
            origin: origin,
            id: id,
            decoder: codec.decoder(as: .initiating),
            deadline: deadline,
            descriptor
        )
        if isGreeting {
            stream.greeting = .due
        } else {
            stream.queue(codec.bytes(of: message, as: .initiating))
        }
        if streams.add(stream, sockets.poller) {
            counters.add(.streamsOpened)
        } else {
            membership.handle(.streamFailed(id), at: now)
        }
    }

    /// Sends a user message over a stream of its own, without an answer.
    mutating func publish(_ bytes: [UInt8], to peer: PeerAddress, at now: Moment) {
        let until = now.advanced(milliseconds: settings.rules.streamTimeout)
        if !streams.enqueue(bytes, to: peer, until: until) { counters.add(.streamsUnreachable) }
        publishWaiting(at: now)
    }

    mutating func publishWaiting(at now: Moment) {
        while let next = streams.dequeue() {
            open(next.bytes, to: next.peer, until: next.until, at: now)
        }
    }

    private mutating func open(
        _ bytes: [UInt8],
        to peer: PeerAddress,
        until: Moment,
        at now: Moment
    ) {
        guard now < until, let descriptor = connect(to: peer) else {
            counters.add(.streamsUnreachable)
            return
        }
        let stream = GossipStream(
            origin: .openedToSend,
            id: streams.newAcceptedID(),
            decoder: codec.decoder(as: .initiating),
            deadline: now.advanced(milliseconds: settings.rules.streamTimeout),
            descriptor
        )
        stream.stage = .answering
        stream.queue(codec.bytes(of: .user(bytes), as: .initiating))
        if streams.add(stream, sockets.poller) { counters.add(.streamsOpened) }
    }

    private func connect(to peer: PeerAddress) -> Descriptor? {
        guard let descriptor = try? Sockets.stream(connectedTo: peer) else {
            counters.add(.streamsUnreachable)
            return nil
        }
        guard descriptor.raw <= settings.limits.descriptorMax else {
            counters.add(.openedRefused)
            return nil
        }
        return descriptor
    }

    /// Reads from and writes to a stream that is ready.
    mutating func serveStream(_ id: StreamID, _ ready: Poller.Interest) {
        guard let stream = streams[id] else { return }
        let now = Clock.now()
        if ready.isReadable { read(stream, at: now) }
        if ready.isWritable, streams[id] != nil {
            if stream.greeting == .due { greet(stream, at: now) }
            write(stream, at: now)
        }
        execute(at: now)
    }

    private mutating func read(_ stream: GossipStream, at now: Moment) {
        let before = stream.bytesIn
        let reading = stream.read(&streams.scratch, &codec.cipher)
        counters.add(.streamBytesIn, stream.bytesIn - before)
        switch reading {
        case .nothing:
            if stream.bytesIn > GossipStreamTable.readBytesMax,
                let heaviest = streams.heaviest()
            {
                counters.add(.streamsEvicted)
                fail(heaviest, at: now)
            }
        case .message(let message):
            if stream.origin.isAccepted {
                takeQuestion(message, on: stream, at: now)
            } else {
                takeAnswer(message, on: stream, at: now)
            }
        case .fault(let fault):
            counters.add(fault)
            noteKeys(fault, of: stream, at: now)
            refuse(stream, fault, at: now)
        case .ended(let isBroken):
            if isBroken { countBroken(stream) }
            fail(stream, at: now)
        }
    }

    /// Reports a peer with other keys, but no program that speaks another protocol.
    private mutating func noteKeys(_ fault: StreamFault, of stream: GossipStream, at now: Moment) {
        switch fault {
        case .seal, .noKeys: break
        case .notEncrypted where MessageType(rawValue: streams.scratch[0]) != nil: break
        default: return
        }
        let event: MembershipEvent
        switch stream.origin {
        case .openedForPushPull(let peer): event = .otherKeys(peer, isCalled: true)
        case .accepted(let peer) where streams.nextStranger <= now:
            streams.nextStranger = now.advanced(milliseconds: 1_000)
            event = .otherKeys(peer, isCalled: false)
        default: return
        }
        inbox.note(GossipEvent(moment: now, event: event, member: nil))
    }

    /// Handles a peer's request.
    private mutating func takeQuestion(
        _ message: StreamMessage,
        on stream: GossipStream,
        at now: Moment
    ) {
        switch message {
        case .pushPull(let pushPull):
            counters.add(.pushPullsAsked)
            stream.stage = .waiting
            streams.watch(stream, for: [], sockets.poller)
            if pushPull.isJoin, isFindingAddress { takeLocalAddress(of: stream, at: now) }
            membership.handle(.pushPullAsked(stream.id, pushPull), at: now)
        case .ping(let ping) where ping.node.isEmpty || ping.node == settings.name:
            counters.add(.streamPings)
            answer(stream.id, with: .ack(Ack(sequence: ping.sequence)))
        case .user(let bytes):
            counters.add(.streamUserMessages)
            streams.close(stream, sockets.poller)
            receive(bytes, from: nil, isStream: true, at: now)
        case .ping, .ack, .error:
            counters.add(.strangersAsked)
            streams.close(stream, sockets.poller)
        }
    }

    /// Handles a peer's answer.
    private mutating func takeAnswer(
        _ message: StreamMessage,
        on stream: GossipStream,
        at now: Moment
    ) {
        switch (message, stream.origin) {
        case (.pushPull(let pushPull), .openedForPushPull):
            streams.close(stream, sockets.poller)
            membership.handle(.pushPullAnswered(stream.id, pushPull), at: now)
        case (.ack(let ack), .openedForPing):
            counters.add(.streamAcks)
            streams.close(stream, sockets.poller)
            membership.handle(.streamAck(stream.id, ack), at: now)
        case (.error, _):
            counters.add(.errorsReceived)
            fail(stream, at: now)
        default:
            counters.add(.streamFaultMessage)
            fail(stream, at: now)
        }
    }

    /// Sends the last message of a stream.
    mutating func answer(_ id: StreamID, with message: StreamMessage) {
        // The stream may have been closed in the meantime.
        guard let stream = streams[id] else { return }
        stream.stage = .answering
        stream.queue(codec.bytes(of: message, as: .accepting))
        write(stream, at: Clock.now())
    }

    /// Sends a peer the reason why its stream is closed, if there is a reply for it, and closes
    /// the stream.
    private mutating func refuse(_ stream: GossipStream, _ fault: StreamFault, at now: Moment) {
        guard stream.origin.isAccepted, let reply = fault.reply else {
            fail(stream, at: now)
            return
        }
        counters.add(.errorsSent)
        // Closing with unread bytes would reset the stream, and the peer would lose the reply.
        stream.stage = .draining
        stream.queue(codec.bytes(of: reply, as: .accepting))
        write(stream, at: now)
    }

    private mutating func write(_ stream: GossipStream, at now: Moment) {
        do throws(SystemError) {
            counters.add(.streamBytesOut, try stream.flush())
        } catch {
            // A peer that refuses data may have sent the reason before it closed.
            if stream.origin.isAccepted || stream.isUnanswered {
                countBroken(stream)
                fail(stream, at: now)
            } else {
                streams.watch(stream, for: .read, sockets.poller)
            }
            return
        }
        if stream.hasQueued {
            let both = Poller.Interest.read.union(.write)
            streams.watch(
                stream,
                for: stream.stage == .answering ? .write : both,
                sockets.poller
            )
            return
        }
        switch stream.stage {
        case .answering: streams.close(stream, sockets.poller)
        case .draining:
            Sockets.finishSending(stream.descriptor.raw)
            streams.watch(stream, for: .read, sockets.poller)
        case .reading, .waiting: streams.watch(stream, for: .read, sockets.poller)
        }
    }

    private func countBroken(_ stream: GossipStream) {
        counters.add(stream.isUnanswered ? .streamsUnreachable : .streamsBroken)
    }

    /// Closes a failed stream, and reports it to the engine if the engine opened it.
    private mutating func fail(_ stream: GossipStream, at now: Moment) {
        guard streams[stream.id] != nil else { return }
        streams.close(stream, sockets.poller)
        switch stream.origin {
        case .accepted, .openedToSend: break
        case .openedForPushPull, .openedForPing:
            membership.handle(.streamFailed(stream.id), at: now)
        }
    }

    /// Closes streams whose deadline has passed.
    mutating func expireStreams(at now: Moment) {
        for stream in streams.takeDue(at: now) {
            if stream.stage != .draining { counters.add(.streamsTimedOut) }
            fail(stream, at: now)
        }
        execute(at: now)
    }
}
