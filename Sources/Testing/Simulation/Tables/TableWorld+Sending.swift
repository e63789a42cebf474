import Base
import BasicContainers
import Gossip

/// Sending: datagrams, messages over streams, and push/pulls.
extension TableWorld {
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
}

extension TableWorld: StreamWorld {
    static var kinds: (asked: UInt8, answered: UInt8, failed: UInt8, timeout: UInt8) {
        (
            Kind.streamAsked.rawValue, Kind.streamAnswered.rawValue, Kind.streamFailed.rawValue,
            Kind.streamTimeout.rawValue
        )
    }

    var lastEvent: UInt64 { .max }

    mutating func start(of node: Int) -> UInt32 { hosts[node].start }
    mutating func clockAhead(of node: Int) -> UInt64 { hosts[node].clockAhead }
    mutating func isPresent(_ node: Int) -> Bool { hosts[node].condition != .absent }
    mutating func countWalled() { happened.count(.walled) }

    mutating func deliver(_ input: consuming Membership.Input, to node: Int, at now: Moment) {
        hosts[node].engine.handle(input, at: now)
    }

    mutating func count(_ request: StreamRequest, from node: Int) -> Int {
        guard case .pushPull(let pushPull) = request else {
            seen.membershipBytes += 90
            return 90
        }
        let bytes = packing.bytes(of: pushPull)
        seen.pushPulls += 1
        seen.pushPullBytes += UInt64(bytes)
        count(bytes, of: node)
        return bytes
    }
}
