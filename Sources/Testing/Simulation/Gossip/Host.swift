import Base
import Gossip

/// One machine with its node.
struct Host: ~Copyable {
    enum Condition: Hashable {
        /// Not started yet, or ended.
        case absent
        case running
        /// Sending and receiving block while timers run.
        case blocked
        /// The process is suspended.
        case stopped
    }

    /// Input that is queued for a node that does not read.
    enum Arrival {
        case parcel(UInt32)
        case streamAsked(UInt32)
        case streamAnswered(UInt32)
        case streamFailed(UInt32)
    }

    /// Output that a node could not send yet.
    enum HeldOutput {
        case datagram(GossipWorld.Parcel, to: PeerAddress)
        case open(StreamID, to: PeerAddress, StreamRequest, until: Moment)
    }

    /// The receive buffer of a socket, in bytes as the kernel counts them (Linux).
    static let bufferBytes = 212_992

    var engine: Membership
    var condition = Condition.absent
    /// Starts so far.
    ///
    /// Answers to an earlier start are dropped.
    var start: UInt32 = 0
    /// Names so far.
    var identity = 0
    /// When the node wakes next, in virtual time; .max: never.
    var wakeAt = UInt64.max
    /// Nanoseconds by which its monotonic clock is ahead.
    var clockAhead: UInt64 = 0
    /// Seconds by which its wall clock is ahead, or behind.
    var wallClockAhead: Int64 = 0
    /// The incarnation with which its node started.
    var firstIncarnation: UInt32 = 1
    var arrivals: [Arrival] = []
    var arrivalsTaken = 0
    var heldBytes = 0
    /// Outputs that wait until the node may send.
    var held: [HeldOutput] = []
    /// Whether the probe loop is blocked at a send.
    var isProberStuck = false
    /// Whether an event is scheduled that reads the next arrival.
    var isReading = false

    init(engine: consuming Membership) {
        self.engine = engine
    }

    var hasArrivals: Bool { arrivalsTaken < arrivals.count }

    mutating func nextArrival() -> Arrival? {
        guard hasArrivals else { return nil }
        arrivalsTaken += 1
        let arrival = arrivals[arrivalsTaken - 1]
        if arrivalsTaken == arrivals.count {
            arrivals.removeAll(keepingCapacity: true)
            arrivalsTaken = 0
            heldBytes = 0
        }
        return arrival
    }

    /// The buffer space that the kernel charges for a datagram.
    static func kernelBytes(_ bytes: Int) -> Int {
        bytes <= 512 ? 768 : 2304
    }
}
