import Base
import Gossip
import LinuxSystem

/// The streams of one node, and their limits.
///
/// At a limit, the address with the most streams loses one, so that many streams from one address
/// do not harm another.
struct GossipStreamTable: ~Copyable {
    /// The most streams accepted per turn.
    static let acceptedPerTurnMax = 16
    /// The most bytes per read.
    static let readBytesMax = 65_536
    private static let waitingBytesMax = 32 << 20

    private let limits: GossipLimits
    private let counters: GossipCounters
    private var streams: [StreamID: GossipStream] = [:]
    /// The number of streams that peers opened.
    private(set) var acceptedCount = 0
    /// No stream is due earlier; the stream of this deadline may be closed already.
    private(set) var nextDeadline: Moment?
    /// IDs of streams that the engine did not open count down from here; the engine's own count
    /// up.
    private var nextAccepted: UInt64 = .max >> 1
    var scratch = [UInt8](repeating: 0, count: readBytesMax)
    /// Until then, no further peer with other keys is reported, so that a flood displaces no events.
    var nextStranger = Moment.zero
    /// Released for a moment to accept a stream when no descriptor is left.
    private var spare: Descriptor?

    /// User messages that wait for a stream, with the end of their time.
    private var waiting: ArraySlice<(bytes: [UInt8], peer: PeerAddress, until: Moment)> = []
    private var waitingBytes = 0

    init(limits: GossipLimits, counters: GossipCounters) {
        self.limits = limits
        self.counters = counters
        spare = try? Descriptor.spare()
    }

    subscript(id: StreamID) -> GossipStream? { streams[id] }

    var count: Int { streams.count }
    private var openedCount: Int { streams.count - acceptedCount }
    var hasRoomToOpen: Bool { openedCount < limits.openedStreamsMax }

    /// Lets a user message wait for a stream; false if too much is waiting.
    mutating func enqueue(_ bytes: [UInt8], to peer: PeerAddress, until: Moment) -> Bool {
        guard waitingBytes < Self.waitingBytesMax else { return false }
        waiting.append((bytes, peer, until))
        waitingBytes += bytes.count
        return true
    }

    /// The oldest waiting message, if there is room for it; some streams stay free for probes.
    mutating func dequeue() -> (bytes: [UInt8], peer: PeerAddress, until: Moment)? {
        guard openedCount < limits.openedStreamsMax - limits.openedStreamsMax / 8,
            let first = waiting.popFirst()
        else { return nil }
        waitingBytes -= first.bytes.count
        if waiting.isEmpty { waiting = [] }
        return first
    }

    /// Whether a member is receiving this node's address, and may know it already.
    var isGreeting: Bool { streams.values.contains { $0.greeting == .reported } }

    mutating func newAcceptedID() -> StreamID {
        nextAccepted -= 1
        return StreamID(nextAccepted)
    }

    /// Accepts the next waiting stream; nil if there is none.
    ///
    /// A stream that keeps waiting for a descriptor would wake this thread forever. So it replaces
    /// another one, or is accepted only to be closed.
    mutating func accept(_ listener: Int32, _ poller: borrowing Poller) -> Sockets.Accepted? {
        do throws(SystemError) {
            return try Sockets.accept(listener)
        } catch {
            guard error.isOutOfDescriptors else { return nil }
        }
        spare = nil
        defer { spare = try? Descriptor.spare() }
        guard let accepted = try? Sockets.accept(listener) else { return nil }
        guard evict(poller) else {
            counters.add(.streamsRefused)
            return nil
        }
        return accepted
    }

    /// Whether a new stream may stay, after another one was closed for it if necessary.
    mutating func makeRoom(
        for accepted: inout Sockets.Accepted,
        _ poller: borrowing Poller
    ) -> Bool {
        let isFull = acceptedCount >= limits.acceptedStreamsMax
        guard isFull || accepted.number > limits.descriptorMax else { return true }
        guard evict(poller) else {
            counters.add(.streamsRefused)
            return false
        }
        accepted.renumber()
        return true
    }

    /// Adds a stream; false if the poller refuses it.
    mutating func add(_ stream: GossipStream, _ poller: borrowing Poller) -> Bool {
        do throws(SystemError) {
            try poller.add(stream.descriptor.raw, token: stream.id.value, for: stream.interest)
        } catch {
            return false
        }
        streams[stream.id] = stream
        if stream.origin.isAccepted { acceptedCount += 1 }
        nextDeadline = nextDeadline.map { min($0, stream.deadline) } ?? stream.deadline
        return true
    }

    /// Changes the events for which the poller watches a stream.
    func watch(_ stream: GossipStream, for interest: Poller.Interest, _ poller: borrowing Poller) {
        if stream.interest == interest { return }
        stream.interest = interest
        // This fails only for an invalid descriptor, and this one is valid.
        try? poller.change(stream.descriptor.raw, token: stream.id.value, to: interest)
    }

    mutating func close(_ stream: GossipStream, _ poller: borrowing Poller) {
        guard streams.removeValue(forKey: stream.id) != nil else { return }
        if stream.origin.isAccepted { acceptedCount -= 1 }
        poller.remove(stream.descriptor.raw)
        if streams.isEmpty { nextDeadline = nil }
    }

    /// The streams whose deadline has passed.
    mutating func takeDue(at now: Moment) -> [GossipStream] {
        guard let next = nextDeadline, next <= now else { return [] }
        let due = streams.values.filter { $0.deadline <= now }.sorted { $0.id.value < $1.id.value }
        nextDeadline = streams.values.lazy.map { $0.deadline }.filter { $0 > now }.min()
        return due
    }

    /// The stream that holds the most bytes, if all together exceed the limit.
    func heaviest() -> GossipStream? {
        var total = 0
        var heaviest: GossipStream?
        for stream in streams.values {
            total += stream.heldBytes
            if stream.heldBytes > heaviest?.heldBytes ?? 0 { heaviest = stream }
        }
        return total > limits.streamBytesMax ? heaviest : nil
    }

    /// Closes the oldest unread stream of the address with the most streams; false if there is
    /// none.
    private mutating func evict(_ poller: borrowing Poller) -> Bool {
        var byAddress: [IPAddress: (count: Int, oldest: GossipStream)] = [:]
        for stream in streams.values {
            guard case .accepted(let peer) = stream.origin, stream.stage != .waiting else {
                continue
            }
            let known = byAddress[peer.address]
            // IDs count down, so the highest is the oldest.
            let oldest =
                known.map { $0.oldest.id.value > stream.id.value ? $0.oldest : stream } ?? stream
            byAddress[peer.address] = ((known?.count ?? 0) + 1, oldest)
        }
        let most = byAddress.values.max {
            ($0.count, $0.oldest.id.value) < ($1.count, $1.oldest.id.value)
        }
        guard let most else { return false }
        counters.add(.streamsEvicted)
        close(most.oldest, poller)
        return true
    }
}
