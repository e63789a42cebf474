import Base
import BasicContainers
import Gossip

/// Sending: datagrams, and push/pulls over streams.
extension GossipWorld {
    mutating func execute(_ output: consuming MembershipOutput, of node: Int) {
        switch output {
        case .datagram(let datagram):
            let packed = packing.pack(datagram)
            if !datagram.candidates.isEmpty {
                hosts[node].engine.handle(.packed(packed.taken), at: moment(of: node))
            }
            let parcel = Parcel(
                from: node,
                messages: datagram.messages,
                candidates: datagram.candidates,
                taken: packed.taken,
                bytes: packed.bytes
            )
            if hosts[node].condition == .running {
                send(parcel, to: datagram.to)
            } else {
                hosts[node].held.append(.datagram(parcel, to: datagram.to))
            }
        case .openStream(let id, let to, let request, let until):
            if hosts[node].condition == .running {
                open(id, from: node, to: to, request, until: until)
            } else {
                hosts[node].held.append(.open(id, to: to, request, until: until))
            }
        case .answerPushPull(let id, let pushPull, _): answer(id, pushPull)
        case .closeStream(let id): close(id)
        case .event(let event): observe(event, at: node)
        case .left: leave(node)
        // The simulation joins nodes by address.
        case .delegateState, .user, .acked, .resolve: break
        }
    }

    /// Sends the output that was held while the node could not send.
    mutating func sendHeld(_ node: Int) {
        let held = hosts[node].held
        hosts[node].held = []
        for output in held {
            switch output {
            case .datagram(let parcel, let to): send(parcel, to: to)
            case .open(let id, let to, let request, let until):
                open(id, from: node, to: to, request, until: until)
            }
        }
    }

    private mutating func send(_ parcel: Parcel, to address: PeerAddress) {
        if parcel.messages.isEmpty {
            seen.gossipDatagrams += 1
            seen.gossipBytes += UInt64(parcel.bytes)
        } else {
            seen.probeDatagrams += 1
            seen.probeBytes += UInt64(parcel.bytes)
        }
        bytesThisSecond += UInt64(parcel.bytes)
        guard let to = SimulatedName.node(address), to < nodes else { return }
        switch weather.fate(from: parcel.from, to: to) {
        case .lost: faults.count(.drop)
        case .walled: faults.count(.walled)
        case .arrives(let delay, let again):
            if hosts[to].condition == .absent { return }
            if !weather.isOpen(from: to, to: parcel.from) { faults.count(.oneWay) }
            let number = parcels.put(parcel)
            let kind = Kind.parcel.rawValue
            queue.schedule(kind, at: now + delay, node: UInt32(to), payload: number)
            guard let again else { return }
            faults.count(.duplicate)
            let second = parcels.put(parcel)
            queue.schedule(kind, at: now + again, node: UInt32(to), payload: second)
        }
    }
}

extension GossipWorld: StreamWorld {
    static var kinds: (asked: UInt8, answered: UInt8, failed: UInt8, timeout: UInt8) {
        (
            Kind.streamAsked.rawValue, Kind.streamAnswered.rawValue, Kind.streamFailed.rawValue,
            Kind.streamTimeout.rawValue
        )
    }

    var lastEvent: UInt64 { end }

    mutating func start(of node: Int) -> UInt32 { hosts[node].start }
    mutating func clockAhead(of node: Int) -> UInt64 { hosts[node].clockAhead }
    mutating func isPresent(_ node: Int) -> Bool { hosts[node].condition != .absent }
    mutating func countWalled() { faults.count(.walled) }

    mutating func deliver(_ input: consuming Membership.Input, to node: Int, at now: Moment) {
        hosts[node].engine.handle(input, at: now)
    }

    mutating func count(_ request: StreamRequest, from node: Int) -> Int {
        guard case .pushPull(let pushPull) = request else {
            seen.probeBytes += 90
            return 90
        }
        let bytes = packing.bytes(of: pushPull)
        seen.pushPulls += 1
        seen.pushPullBytes += UInt64(bytes)
        bytesThisSecond += UInt64(bytes)
        return bytes
    }
}
