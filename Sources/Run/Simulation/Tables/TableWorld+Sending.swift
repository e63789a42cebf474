import Base
import BasicContainers
import Gossip

/// Sending: datagrams, messages over streams, and push/pulls.
extension TableWorld {
    /// A stream with a request and an answer.
    struct StreamRecord {
        enum Answer {
            case pushPull(PushPull)
            case ack(Ack)
        }

        let opener: Int
        let openerStart: UInt32
        let id: StreamID
        let acceptor: Int
        let serial: UInt32
        var request: StreamRequest?
        var answer: Answer?
        /// Answered, failed, or abandoned by its opener.
        var isDone = false
        /// The number of events and arrivals that refer to it.
        var references = 1
    }

    /// The top bit marks accepted streams.
    private static var accepted: UInt64 { 1 << 63 }

    // MARK: Membership

    mutating func execute(_ output: consuming MembershipOutput, of node: Int) {
        let at = moment(of: node)
        switch output {
        case .datagram(let datagram):
            let packed = packing.pack(datagram)
            if !datagram.candidates.isEmpty {
                hosts[node].engine.handle(.packed(packed.taken), at: at)
            }
            let content = Parcel.Content.membership(
                datagram.messages,
                datagram.candidates,
                taken: packed.taken
            )
            seen.membershipBytes += UInt64(packed.bytes)
            send(Parcel(from: node, content: content, bytes: packed.bytes), to: datagram.to)
        case .openStream(let id, let to, .pushPull(var pushPull), let until):
            pushPull.userState = hosts[node].tables.state(isJoin: pushPull.isJoin)
            open(id, from: node, to: to, .pushPull(pushPull), until: until)
        case .openStream(let id, let to, let request, let until):
            open(id, from: node, to: to, request, until: until)
        case .answerPushPull(let id, var pushPull, let isBrief):
            pushPull.userState = hosts[node].tables.state(
                isJoin: pushPull.isJoin,
                isBrief: isBrief
            )
            answer(id, pushPull)
        case .closeStream(let id): close(id)
        case .delegateState(let state, _): hosts[node].tables.handle(.merged(state), at: at)
        case .user(let bytes, let source):
            guard let message = read(bytes) else { return }
            hosts[node].tables.handle(.reported(message, from: source, isStream: false), at: at)
        case .acked(let bytes, let other):
            hosts[node].tables.handle(.acked(bytes, from: other), at: at)
        case .event(let event): follow(event, at: node)
        case .left: leave(node)
        // The simulation joins nodes by address.
        case .resolve: break
        }
    }

    private mutating func follow(_ event: MembershipEvent, at node: Int) {
        let alive = event.node.flatMap { hosts[node].engine.table[$0]?.alive }
        let at = moment(of: node)
        hosts[node].tables.handle(.membership(event, alive: alive), at: at)
        switch event {
        case .joinSucceeded: haveJoined(node)
        case .died(let name):
            let member = SimulatedName.node(name)
            if name == names[member], hosts[member].condition == .running, walls == 0 {
                seen.falseDeaths += 1
            }
        default: break
        }
    }

    private mutating func read(_ bytes: [UInt8]) -> TableMessage? {
        if let known = broadcasts[bytes] { return known }
        guard let message = shelf.codec.read(bytes)?.message else { return nil }
        if broadcasts.count >= 4096 { broadcasts = [:] }
        broadcasts[bytes] = message
        return message
    }

    // MARK: Tables

    mutating func execute(_ output: consuming NetworkDB.Output, of node: Int) {
        let at = moment(of: node)
        switch output {
        case .broadcast(let bytes): hosts[node].engine.handle(.broadcast(bytes), at: at)
        case .broadcasts(let broadcasts, let peer): send(broadcasts, from: node, to: peer)
        case .datagram(let bytes, let peer):
            let message = shelf.message(for: bytes)
            let size = tablePacking.user(bytes)
            seen.digestBytes += UInt64(size)
            send(Parcel(from: node, content: .tables(message), bytes: size), to: peer)
        case .stream(let bytes, let peer):
            let message = shelf.message(for: bytes)
            let size = tablePacking.stream(bytes, saying: message)
            stream(message, bytes: size, from: node, to: peer)
        case .ackPayload(let bytes): hosts[node].engine.handle(.ackPayload(bytes), at: at)
        case .agreed(let other): hosts[node].engine.handle(.agreed(other), at: at)
        case .superseded(let other): hosts[node].engine.handle(.superseded(other), at: at)
        case .pushPull(let other): hosts[node].engine.handle(.pushPull(other), at: at)
        case .change(let change): see(change, at: node)
        case .synced: seen.synced += 1
        case .listing: break
        case .refused: seen.refusedChanges += 1
        case .leaveMembership: hosts[node].engine.handle(.leave, at: at)
        case .restarting: seen.restartsReceived += 1
        case .restartAnnounced: vanish(node)
        }
    }

    private mutating func send(_ broadcasts: [TableBroadcast], from node: Int, to peer: PeerAddress)
    {
        if preset.isLegacy(node) {
            let bytes = tablePacking.compound(broadcasts)
            seen.broadcastBytes += UInt64(bytes)
            let content = Parcel.Content.tables(.broadcasts(broadcasts))
            send(Parcel(from: node, content: content, bytes: bytes), to: peer)
            return
        }
        let cuts = tablePacking.cut(broadcasts)
        var at = 0
        for (count, bytes) in cuts {
            let part = cuts.count == 1 ? broadcasts : Array(broadcasts[at..<at + count])
            at += count
            seen.broadcastBytes += UInt64(bytes)
            let content = Parcel.Content.tables(.broadcasts(part))
            send(Parcel(from: node, content: content, bytes: bytes), to: peer)
        }
    }

    private mutating func send(_ parcel: Parcel, to address: PeerAddress) {
        count(parcel.bytes, of: parcel.from)
        seen.datagrams += 1
        guard let to = SimulatedName.node(address), to < nodes else { return }
        switch weather.fate(from: parcel.from, to: to) {
        case .lost: happened.count(.drop)
        case .walled: happened.count(.walled)
        case .arrives(let delay, let again):
            if hosts[to].condition == .absent { return }
            let number = parcels.put(parcel)
            let kind = Kind.parcel.rawValue
            queue.schedule(kind, at: now + delay, node: UInt32(to), payload: number)
            guard let again else { return }
            happened.count(.duplicate)
            let second = parcels.put(parcel)
            queue.schedule(kind, at: now + again, node: UInt32(to), payload: second)
        }
    }

    private mutating func count(_ bytes: Int, of node: Int) {
        bytesThisSecond += UInt64(bytes)
        ownBytesThisSecond[node] += UInt64(bytes)
    }

    /// Sends a message over a stream of its own.
    ///
    /// The sender does not notice a loss.
    private mutating func stream(
        _ message: TableMessage,
        bytes: Int,
        from node: Int,
        to address: PeerAddress
    ) {
        count(bytes, of: node)
        seen.streams += 1
        seen.streamBytes += UInt64(bytes)
        guard let to = SimulatedName.node(address), to < nodes, hosts[to].condition != .absent
        else { return }
        streamSerial = (streamSerial + 1) & 0x7fff_ffff
        let delay = weather.streamDelay(
            from: node,
            to: to,
            number: UInt64(streamSerial),
            limit: 10_000_000_000
        )
        guard let delay else {
            happened.count(.walled)
            return
        }
        var parcel = Parcel(from: node, content: .tables(message), bytes: bytes)
        parcel.isStream = true
        queue.schedule(
            Kind.parcel.rawValue,
            at: now + delay + UInt64(bytes) * GossipWorld.nanosecondsPerByte,
            node: UInt32(to),
            payload: parcels.put(parcel)
        )
    }

    // MARK: Streams with answers

    private mutating func open(
        _ id: StreamID,
        from node: Int,
        to address: PeerAddress,
        _ request: StreamRequest,
        until: Moment
    ) {
        let ahead = hosts[node].clockAhead
        let acceptor = SimulatedName.node(address) ?? nodes
        streamSerial = (streamSerial + 1) & 0x7fff_ffff
        let number = streams.put(
            StreamRecord(
                opener: node,
                openerStart: hosts[node].start,
                id: id,
                acceptor: acceptor,
                serial: streamSerial,
                request: request
            )
        )
        let deadline = max(now, until.nanoseconds > ahead ? until.nanoseconds - ahead : 0)
        queue.schedule(
            Kind.streamTimeout.rawValue,
            at: deadline,
            node: UInt32(node),
            payload: number
        )
        guard acceptor < nodes, hosts[acceptor].condition != .absent else { return }
        let bytes = bytes(of: request, from: node)
        let delay = weather.streamDelay(
            from: node,
            to: acceptor,
            number: UInt64(streamSerial),
            limit: deadline - now
        )
        guard let delay else {
            happened.count(.walled)
            return
        }
        streams[number].references += 1
        queue.schedule(
            Kind.streamAsked.rawValue,
            at: now + delay + UInt64(bytes) * GossipWorld.nanosecondsPerByte,
            node: UInt32(acceptor),
            payload: number
        )
    }

    private mutating func bytes(of request: StreamRequest, from node: Int) -> Int {
        switch request {
        case .pushPull(let pushPull): return countPushPull(pushPull, of: node)
        case .ping:
            seen.membershipBytes += 90
            return 90
        }
    }

    private mutating func countPushPull(_ pushPull: PushPull, of node: Int) -> Int {
        let bytes = packing.bytes(of: pushPull)
        seen.pushPulls += 1
        seen.pushPullBytes += UInt64(bytes)
        count(bytes, of: node)
        return bytes
    }

    /// Delivers a request to the node that accepted the stream.
    mutating func ask(_ number: UInt32, of node: Int, at now: Moment) {
        let stream = streams[number]
        defer { release(number) }
        guard let request = stream.request else { return }
        streams[number].request = nil
        switch request {
        case .pushPull(let pushPull):
            let id = StreamID(Self.accepted | UInt64(stream.serial) << 32 | UInt64(number))
            streams[number].references += 1
            hosts[node].engine.handle(.pushPullAsked(id, pushPull), at: now)
        case .ping(let ping):
            guard ping.node.isEmpty || ping.node == names[node] else { return }
            streams[number].answer = .ack(Ack(sequence: ping.sequence))
            sendAnswer(number, bytes: 30)
        }
    }

    private mutating func answer(_ id: StreamID, _ pushPull: PushPull) {
        guard let number = acceptedNumber(id) else { return }
        let bytes = countPushPull(pushPull, of: streams[number].acceptor)
        streams[number].answer = .pushPull(pushPull)
        sendAnswer(number, bytes: bytes)
        release(number)
    }

    /// Sends an answer back over the open stream.
    private mutating func sendAnswer(_ number: UInt32, bytes: Int) {
        let stream = streams[number]
        guard weather.isOpen(from: stream.acceptor, to: stream.opener) else { return }
        let delay = weather.delay(
            from: stream.acceptor,
            to: stream.opener,
            chance.draw(.stream, UInt64(stream.serial), 99)
        )
        streams[number].references += 1
        queue.schedule(
            Kind.streamAnswered.rawValue,
            at: now + delay + UInt64(bytes) * GossipWorld.nanosecondsPerByte,
            node: UInt32(stream.opener),
            payload: number
        )
    }

    /// Delivers the answer to the node that opened the stream.
    mutating func answer(_ number: UInt32, to node: Int, at now: Moment) {
        let stream = streams[number]
        defer { release(number) }
        guard !stream.isDone, hosts[node].start == stream.openerStart else { return }
        streams[number].isDone = true
        streams[number].answer = nil
        switch stream.answer {
        case .pushPull(let pushPull)?:
            hosts[node].engine.handle(.pushPullAnswered(stream.id, pushPull), at: now)
        case .ack(let ack)?: hosts[node].engine.handle(.streamAck(stream.id, ack), at: now)
        case nil: break
        }
    }

    /// Tells the opener that its stream timed out or that the other end closed it.
    mutating func fail(_ number: UInt32, at now: Moment) {
        let stream = streams[number]
        defer { release(number) }
        guard hosts[stream.opener].start == stream.openerStart else { return }
        hosts[stream.opener].engine.handle(.streamFailed(stream.id), at: now)
    }

    mutating func endStream(_ number: UInt32) {
        let stream = streams[number]
        if !stream.isDone, hosts[stream.opener].start == stream.openerStart {
            reportFailure(number)
        }
        release(number)
    }

    private mutating func reportFailure(_ number: UInt32) {
        streams[number].isDone = true
        streams[number].references += 1
        queue.schedule(
            Kind.streamFailed.rawValue,
            at: now,
            node: UInt32(streams[number].opener),
            payload: number
        )
    }

    private mutating func close(_ id: StreamID) {
        guard let number = acceptedNumber(id) else { return }
        if !streams[number].isDone { reportFailure(number) }
        release(number)
    }

    /// The number of a stream that a node accepted; nil for one that it opened.
    private func acceptedNumber(_ id: StreamID) -> UInt32? {
        guard id.value & Self.accepted != 0 else { return nil }
        return UInt32(truncatingIfNeeded: id.value)
    }

    /// Drops one reference to a stream.
    mutating func release(_ number: UInt32) {
        streams[number].references -= 1
        if streams[number].references == 0 { _ = streams.take(number) }
    }
}
