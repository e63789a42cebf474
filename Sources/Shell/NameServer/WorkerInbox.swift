import Base
import LinuxSystem
import Synchronization

/// A sandbox's socket for a worker.
final class SandboxSocket: Sendable {
    enum Kind: Sendable {
        case datagram
        case listener
    }

    let slot: Int
    let kind: Kind
    /// The bound address; a datagram from it is our own.
    let endpoint: SocketEndpoint
    let descriptor: Descriptor

    init(slot: Int, kind: Kind, endpoint: SocketEndpoint, descriptor: consuming Descriptor) {
        self.slot = slot
        self.kind = kind
        self.endpoint = endpoint
        self.descriptor = descriptor
    }
}

/// The command queue of a worker.
///
/// It needs no limit: the publisher posts at most two sockets per sandbox and waits for each
/// removal, and the sockets opened for a worker are limited by its attempts.
final class WorkerInbox: Sendable {
    enum Command: Sendable {
        case add(SandboxSocket, token: UInt64)
        /// A socket for an attempt, opened in another namespace.
        case opened(SocketOpening)
        /// Closes the sockets and connections of slots, then raises the gate.
        case remove(slots: Set<Int>, done: Gate)
        /// Writes the worker's private statistics to `stats`, then raises the gate.
        case look(done: Gate)
        /// Writes the cached replies to a query to `cached`, then raises the gate.
        case find(CachedQuestion, done: Gate)
        /// Flushes the cached replies for a name and its subdomains, or for all names, adds their
        /// number to `count`, then raises the gate.
        case flush(DomainName?, count: Tally, done: Gate)
        /// Leaves queries in the sockets that are added from now on, until then; nil ends that.
        case hold(until: Moment?)
        /// Begins or ends to pass queries to a reader.
        case tap(QueryTap, isOpen: Bool)
        /// Ends the worker once no client waits for an upstream.
        case stop(keepsReading: Bool)
    }

    private let commands: Inbox<Command>
    let counters = WorkerCounters()
    private let failures = Mutex<[SystemError]>([])
    private let stats = Mutex(WorkerStats())
    let cached = Mutex<[CachedReply]>([])
    let failedQueries = FailedQueries()
    /// When a question last failed that an upstream seemed to have sent back.
    let echoes = Mutex<[SocketEndpoint: Moment]>([:])

    init() throws(SystemError) {
        commands = try Inbox()
    }

    /// The statistics from the last `look`.
    var lastStats: WorkerStats { stats.withLock { $0 } }

    func show(_ fresh: WorkerStats) {
        stats.withLock { $0 = fresh }
    }

    var signal: WakeSignal { commands.signal }

    func post(_ command: Command) { commands.post(command) }

    func take() -> [Command] {
        signal.clear()
        return commands.take()
    }

    /// The first error, if any.
    var firstFailure: SystemError? { failures.withLock { $0.first } }

    func report(_ error: SystemError) {
        failures.withLock { if $0.count < 16 { $0.append(error) } }
    }
}

/// A sum to which several threads add.
final class Tally: Sendable {
    private let sum = Atomic<Int>(0)

    var value: Int { sum.load(ordering: .acquiring) }

    func add(_ count: Int) { sum.add(count, ordering: .acquiringAndReleasing) }
}

/// Blocks a thread until other threads have raised it a given number of times.
///
/// It is created once and reused, because closing descriptors must not require a new one.
final class Gate: Sendable {
    private let signal: WakeSignal
    private let poller: Poller
    private let left = Mutex(0)

    init() throws(SystemError) {
        let signal = try WakeSignal()
        let poller = try Poller()
        try poller.add(signal.raw, token: 0, for: .read)
        self.signal = signal
        self.poller = poller
    }

    /// Closes the gate until it has been raised `count` times.
    func lower(for count: Int) {
        left.withLock { $0 = count }
    }

    func raise() {
        let isLast = left.withLock { count in
            count -= 1
            return count == 0
        }
        if isLast { signal.raise() }
    }

    func wait() {
        var events: [Poller.Event] = []
        while events.isEmpty {
            // epoll_wait only fails for an invalid descriptor, and ours is valid.
            guard (try? poller.wait(milliseconds: -1, into: &events)) != nil else { return }
        }
        signal.clear()
    }
}
