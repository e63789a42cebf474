import Base
import LinuxSystem
import Names

/// The sockets of a worker's open attempts.
///
/// A socket lives for one reply. Adding it to the poller and removing it is slow,
/// so a few new ones are watched beside the poller, until the worker has other work.
struct AttemptSockets {
    private static let sparesMax = 64

    /// By the forwarder's numbers.
    private var open = NumberTable<AttemptSocket>()
    /// Those numbers by source port and id, to detect our own queries when they come back.
    private var sources = NumberTable<UInt64>()
    /// The open sockets that the poller does not have.
    private(set) var beside: [Poller.Extra] = []
    private var ended: [AttemptSocket] = []
    private var spares: [AttemptSocket] = []
    var random = RandomPool()

    subscript(number: UInt64) -> AttemptSocket? { open[number] }

    /// The attempt that has sent a query from this port with this id.
    func attempt(port: UInt16, id: UInt16) -> UInt64? { sources[Self.source(port, id)] }

    private static func source(_ port: UInt16, _ id: UInt16) -> UInt64 {
        1 << 32 | UInt64(port) << 16 | UInt64(id)
    }

    /// Begins to watch the socket of an attempt; its query is not sent yet.
    mutating func add(
        _ attempt: Forwarder.Attempt,
        _ descriptor: consuming Descriptor,
        port: UInt16,
        _ poller: borrowing Poller,
        at now: Moment
    ) throws(SystemError) -> AttemptSocket {
        let token = attempt.number | Worker.attemptBit
        switch attempt.transport {
        case .datagram where beside.count < Poller.extrasMax: beside.append((descriptor.raw, token))
        case .datagram: try poller.add(descriptor.raw, token: token, for: .read)
        // The socket becomes writable once it is connected.
        case .stream: try poller.add(descriptor.raw, token: token, for: .write)
        }
        let socket = spares.popLast() ?? AttemptSocket(attempt)
        socket.begin(attempt, descriptor, port: port, &random, at: now)
        open.set(attempt.number, to: socket)
        sources.set(Self.source(port, socket.id), to: attempt.number)
        return socket
    }

    /// Gives the poller all sockets; one that it refuses stays beside it.
    mutating func handOver(to poller: borrowing Poller) {
        beside.removeAll { (try? poller.add($0.descriptor, token: $0.token, for: .read)) != nil }
    }

    /// Ends an attempt; its socket stays open until `closeEnded`.
    mutating func end(_ number: UInt64) {
        guard let socket = open.remove(number) else { return }
        socket.isWanted = false
        sources.remove(Self.source(socket.port, socket.id))
        if let place = beside.firstIndex(where: { $0.token == number | Worker.attemptBit }) {
            beside.remove(at: place)
        }
        ended.append(socket)
    }

    /// Closing is slow, so the clients get their replies first.
    mutating func closeEnded() {
        while let socket = ended.popLast() {
            socket.close()
            if spares.count < Self.sparesMax { spares.append(socket) }
        }
    }
}
