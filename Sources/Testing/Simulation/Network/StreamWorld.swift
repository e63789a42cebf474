import Base
import Gossip

/// A stream with a request and an answer.
struct StreamRecord: Sendable {
    enum Answer: Sendable {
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

/// A simulated cluster whose members open streams to each other, for push/pulls and pings over TCP.
protocol StreamWorld: ~Copyable {
    /// The kinds of the world's events that belong to streams.
    static var kinds: (asked: UInt8, answered: UInt8, failed: UInt8, timeout: UInt8) { get }

    var streams: Pool<StreamRecord> { get set }
    var streamSerial: UInt32 { get set }
    var queue: EventQueue { get set }
    var weather: Weather { get set }
    var chance: Chance { get }
    var now: UInt64 { get }
    /// No event after this time needs to be scheduled.
    var lastEvent: UInt64 { get }
    var nodes: Int { get }
    var names: [NodeName] { get }

    // Swift 6.2 reads a host's fields only in mutating methods.
    mutating func start(of node: Int) -> UInt32
    mutating func clockAhead(of node: Int) -> UInt64
    mutating func isPresent(_ node: Int) -> Bool
    mutating func deliver(_ input: consuming Membership.Input, to node: Int, at now: Moment)
    /// Counts the traffic of a request or an answer, and returns its bytes.
    mutating func count(_ request: StreamRequest, from node: Int) -> Int
    /// Counts a stream that a partition has stopped.
    mutating func countWalled()
}

extension StreamWorld where Self: ~Copyable {
    /// The top bit marks accepted streams.
    private static var accepted: UInt64 { 1 << 63 }

    mutating func open(
        _ id: StreamID,
        from node: Int,
        to address: PeerAddress,
        _ request: StreamRequest,
        until: Moment
    ) {
        let ahead = clockAhead(of: node)
        let end = until.nanoseconds > ahead ? until.nanoseconds - ahead : 0
        let acceptor = SimulatedName.node(address) ?? nodes
        streamSerial = (streamSerial + 1) & 0x7fff_ffff
        let number = streams.put(
            StreamRecord(
                opener: node,
                openerStart: start(of: node),
                id: id,
                acceptor: acceptor,
                serial: streamSerial,
                request: request
            )
        )
        let deadline = max(now, end)
        // A deadline after the end of the run needs no event.
        if deadline <= lastEvent {
            queue.schedule(
                Self.kinds.timeout,
                at: deadline,
                node: UInt32(node),
                payload: number
            )
        }
        guard acceptor < nodes, isPresent(acceptor) else { return }
        let bytes = count(request, from: node)
        let delay = weather.streamDelay(
            from: node,
            to: acceptor,
            number: UInt64(streamSerial),
            limit: deadline - now
        )
        guard let delay else {
            countWalled()
            return
        }
        streams[number].references += 1
        queue.schedule(
            Self.kinds.asked,
            at: now + delay + UInt64(bytes) * GossipWorld.nanosecondsPerByte,
            node: UInt32(acceptor),
            payload: number
        )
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
            deliver(.pushPullAsked(id, pushPull), to: node, at: now)
        case .ping(let ping):
            guard ping.node.isEmpty || ping.node == names[node] else { return }
            streams[number].answer = .ack(Ack(sequence: ping.sequence))
            sendAnswer(number, bytes: 30)
        }
    }

    mutating func answer(_ id: StreamID, _ pushPull: PushPull) {
        guard let number = acceptedNumber(id) else { return }
        let bytes = count(.pushPull(pushPull), from: streams[number].acceptor)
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
            Self.kinds.answered,
            at: now + delay + UInt64(bytes) * GossipWorld.nanosecondsPerByte,
            node: UInt32(stream.opener),
            payload: number
        )
    }

    /// Delivers the answer to the node that opened the stream.
    mutating func answer(_ number: UInt32, to node: Int, at now: Moment) {
        let stream = streams[number]
        defer { release(number) }
        guard !stream.isDone, start(of: node) == stream.openerStart else { return }
        streams[number].isDone = true
        streams[number].answer = nil
        switch stream.answer {
        case .pushPull(let pushPull)?:
            deliver(.pushPullAnswered(stream.id, pushPull), to: node, at: now)
        case .ack(let ack)?: deliver(.streamAck(stream.id, ack), to: node, at: now)
        case nil: break
        }
    }

    /// Tells the opener that its stream timed out or that the other end closed it.
    mutating func fail(_ number: UInt32, at now: Moment) {
        let stream = streams[number]
        defer { release(number) }
        guard start(of: stream.opener) == stream.openerStart else { return }
        deliver(.streamFailed(stream.id), to: stream.opener, at: now)
    }

    mutating func endStream(_ number: UInt32) {
        let stream = streams[number]
        if !stream.isDone, start(of: stream.opener) == stream.openerStart {
            reportFailure(number)
        }
        release(number)
    }

    private mutating func reportFailure(_ number: UInt32) {
        streams[number].isDone = true
        streams[number].references += 1
        queue.schedule(
            Self.kinds.failed,
            at: now,
            node: UInt32(streams[number].opener),
            payload: number
        )
    }

    mutating func close(_ id: StreamID) {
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
