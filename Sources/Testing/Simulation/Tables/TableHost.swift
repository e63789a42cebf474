import BasicContainers
import Base
import Gossip

/// One machine with its node: membership and tables.
struct TableHost: ~Copyable {
    enum Condition: Hashable {
        /// Not started yet, or ended.
        case absent
        case running
        /// The process is suspended.
        case stopped
    }

    /// Input that arrives at a node.
    enum Arrival {
        case parcel(UInt32)
        case streamAsked(UInt32)
        case streamAnswered(UInt32)
        case streamFailed(UInt32)
    }

    var engine: Membership
    var tables: NetworkDB
    var condition = Condition.absent
    /// Starts so far.
    ///
    /// Answers to an earlier start are dropped.
    var start: UInt32 = 0
    /// Identities so far.
    var identity = 0
    var wakeAt = UInt64.max
    /// Nanoseconds by which its clock is ahead.
    var clockAhead: UInt64 = 0
    var arrivals: [Arrival] = []
    var arrivalsTaken = 0
    var heldBytes = 0
    /// When the node is done with the input that it has read.
    var busyUntil: UInt64 = 0
    /// Whether an event is scheduled that reads the next arrival.
    var isReading = false
    /// Networks that the node attaches to once it has joined.
    var toAttach: [Int] = []
    /// Records that it writes then.
    var toWrite: [Int] = []

    init(engine: consuming Membership, tables: consuming NetworkDB) {
        self.engine = engine
        self.tables = tables
    }

    var hasArrivals: Bool { arrivalsTaken < arrivals.count }

    mutating func nextArrival() -> Arrival? {
        guard hasArrivals else { return nil }
        arrivalsTaken += 1
        let arrival = arrivals[arrivalsTaken - 1]
        if arrivalsTaken == arrivals.count {
            arrivals.removeAll(keepingCapacity: true)
            arrivalsTaken = 0
        }
        return arrival
    }
}

extension TableWorld {
    /// Swift 6.2 cannot read a host's field through the array outside a mutating method.
    @inline(__always)
    func read<Value>(_ node: Int, _ field: (borrowing TableHost) -> Value) -> Value {
        field(hosts[node])
    }
}
