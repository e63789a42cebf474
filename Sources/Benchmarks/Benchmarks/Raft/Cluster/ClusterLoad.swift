import Base
import MemberService
import LinuxSystem

/// The results of a load.
struct Yield {
    var writes = 0
    var seconds = 0.0
    /// Latency of a write, in microseconds.
    var median = 0
    var percentile99 = 0
    /// CPU time per write of the three members and of the client program, in microseconds.
    var membersCost = 0.0
    var clientsCost = 0.0
    /// Voluntary context switches of the members' threads per write.
    var waits = 0.0
    /// Entries per fdatasync, if known.
    var batch = 0.0

    var rate: Double { seconds > 0 ? Double(writes) / seconds : 0 }
}

/// A number of clients on one thread, some of which may share a connection.
///
/// Each waits for its answer before its next request.
struct ClusterLoad: ~Copyable {
    private struct Client {
        let frame: [UInt8]
        var askedAt = Moment.zero
    }

    private final class Connection {
        let descriptor: Descriptor
        var incoming: [UInt8] = []
        /// Requests that are sent together.
        var outgoing: [UInt8] = []

        init(_ descriptor: consuming Descriptor) { self.descriptor = descriptor }
    }

    /// Why a load cannot continue.
    struct Failure: Error, CustomStringConvertible {
        let description: String
    }

    private let poller: Poller
    private let connections: [Connection]
    private var clients: [Client]
    private var times: [UInt64] = []
    private var scratch = [UInt8](repeating: 0, count: 64 << 10)

    /// Connects the clients, which spread evenly over the connections.
    ///
    /// Each repeats the `request` for its own number.
    init(
        _ count: Int,
        connections: Int,
        to endpoint: SocketEndpoint,
        _ request: (Int) -> MemberRequest
    ) throws {
        let poller = try Poller()
        self.connections = try (0..<connections).map { number in
            let descriptor = try Sockets.stream(connectedTo: endpoint)
            try Sockets.sendAtOnce(descriptor.raw)
            try poller.add(descriptor.raw, token: UInt64(number), for: .read)
            return Connection(descriptor)
        }
        self.poller = poller
        clients = (0..<count).map { Client(frame: request($0).frame(tag: UInt64($0))) }
    }

    /// Runs for that time; returns the latencies in nanoseconds, sorted.
    mutating func run(seconds: Double) throws -> [UInt64] {
        var events: [Poller.Event] = []
        // Waits for the connections, which the kernel establishes at once on loopback.
        try poller.wait(milliseconds: 50, into: &events)
        let end = Clock.now().advanced(milliseconds: UInt64(seconds * 1000))
        for client in clients.indices { ask(client) }
        for connection in connections { try send(connection) }
        var waiting = clients.count
        while waiting > 0 {
            try poller.wait(milliseconds: 5000, into: &events)
            if events.isEmpty { throw Failure(description: "no answer for five seconds") }
            for event in events {
                let connection = connections[Int(event.token)]
                for client in try answered(connection) {
                    let now = Clock.now()
                    times.append(now.nanoseconds - clients[client].askedAt.nanoseconds)
                    if now < end { ask(client) } else { waiting -= 1 }
                }
                try send(connection)
            }
        }
        times.sort()
        return times
    }

    private mutating func ask(_ client: Int) {
        clients[client].askedAt = Clock.now()
        connections[client % connections.count].outgoing += clients[client].frame
    }

    private func send(_ connection: Connection) throws {
        if connection.outgoing.isEmpty { return }
        let count = try Sockets.send(connection.descriptor.raw, connection.outgoing)
        guard count == connection.outgoing.count else {
            throw Failure(description: "a stream takes no more")
        }
        connection.outgoing.removeAll(keepingCapacity: true)
    }

    /// Reads what has arrived; returns the clients that have their answers.
    private mutating func answered(_ connection: Connection) throws -> [Int] {
        let got = try Sockets.receive(
            connection.descriptor.raw,
            into: &scratch,
            bytesMax: scratch.count
        )
        guard let got else { return [] }
        if got == 0 { throw Failure(description: "a member closed a stream") }
        connection.incoming += scratch[..<got]
        var at = 0
        var isBroken = false
        var found: [Int] = []
        while let frame = MemberFrame.next(
            connection.incoming,
            &at,
            bytesMax: 1 << 20,
            isBroken: &isBroken
        ) {
            switch MemberAnswer(kind: frame.kind, rest: frame.rest) {
            case .done, .value, .status: found.append(Int(frame.tag))
            case let answer: throw Failure(description: "an answer \(String(describing: answer))")
            }
        }
        connection.incoming.removeFirst(at)
        return found
    }
}

extension [UInt64] {
    /// The percentile of a sorted array; 0 if it is empty.
    func percentile(_ percent: Int) -> UInt64 {
        isEmpty ? 0 : self[Swift.min(count - 1, count * percent / 100)]
    }
}
