import Base
import LinuxSystem

/// A node's connection that this manager passes on to another one, byte by byte.
final class PassedConnection {
    /// How long the other manager has to answer, and one end to follow the other's close.
    private static let connectMilliseconds: Int32 = 3_000
    private static let endMilliseconds: UInt64 = 10_000

    /// One of its two sockets.
    private final class End {
        let descriptor: Descriptor
        let token: UInt64
        var unsent: [UInt8] = []
        var sent = 0
        /// Whether it has closed its sending side.
        var hasEnded = false
        var interest: Poller.Interest = []

        init(_ descriptor: consuming Descriptor, token: UInt64) {
            self.descriptor = descriptor
            self.token = token
        }
    }

    let source: IPAddress
    private let near: End
    private let far: End
    private let isCall: Bool
    private var isConnected = false
    /// When it is closed at the latest.
    private(set) var deadline = Moment.distantFuture

    var tokens: [UInt64] { [near.token, far.token] }

    init(
        _ accepted: consuming Descriptor,
        from source: IPAddress,
        _ detour: Detour,
        tokens: (UInt64, UInt64),
        _ poller: borrowing Poller
    ) throws(SystemError) {
        near = End(accepted, token: tokens.0)
        far = End(try Sockets.stream(connectedTo: detour.target), token: tokens.1)
        (self.source, isCall) = (source, detour.isCall)
        try Sockets.sendAtOnce(far.descriptor.raw)
        try Sockets.giveUp(far.descriptor.raw, afterMilliseconds: Self.connectMilliseconds)
        try watch(far, for: .write, poller)
    }

    /// Passes on what it can; returns false once the connection is over.
    func serve(_ scratch: inout [UInt8], _ poller: borrowing Poller) -> Bool {
        do throws(SystemError) {
            if !isConnected { try begin() }
            try pass(from: near, to: far, &scratch)
            try pass(from: far, to: near, &scratch)
            for (end, other) in [(near, far), (far, near)] {
                var wanted: Poller.Interest = end.hasEnded || !other.unsent.isEmpty ? [] : .read
                if !end.unsent.isEmpty { wanted.insert(.write) }
                try watch(end, for: wanted, poller)
            }
        } catch { return false }
        return !(near.hasEnded && far.hasEnded)
    }

    func close(_ poller: borrowing Poller) {
        for end in [near, far] { try? watch(end, for: [], poller) }
    }

    private func begin() throws(SystemError) {
        if let error = Sockets.pendingError(of: far.descriptor.raw) { throw error }
        isConnected = true
        // The two ends learn of a dead machine only from this one.
        for end in [near, far] {
            Sockets.followDistance(of: end.descriptor.raw)
            if isCall { try Sockets.giveUp(end.descriptor.raw, afterMilliseconds: 0) }
        }
    }

    private func pass(from source: End, to sink: End, _ scratch: inout [UInt8]) throws(SystemError)
    {
        if sink.unsent.isEmpty, !source.hasEnded,
            let count = try Sockets.receive(source.descriptor.raw, into: &scratch, bytesMax: .max)
        {
            (sink.unsent, sink.sent, source.hasEnded) = (Array(scratch[..<count]), 0, count == 0)
            if count == 0 {
                Sockets.finishSending(sink.descriptor.raw)
                if source === far {
                    deadline = Clock.now().advanced(milliseconds: Self.endMilliseconds)
                }
            }
        }
        if sink.unsent.isEmpty { return }
        sink.sent += try Sockets.send(sink.descriptor.raw, sink.unsent, from: sink.sent)
        if sink.sent == sink.unsent.count { sink.unsent = [] }
    }

    /// A socket that waits for nothing leaves the poller, which would keep reporting its close.
    private func watch(
        _ end: End,
        for wanted: Poller.Interest,
        _ poller: borrowing Poller
    ) throws(SystemError) {
        if wanted == end.interest { return }
        if wanted.isEmpty {
            poller.remove(end.descriptor.raw)
        } else if end.interest.isEmpty {
            try poller.add(end.descriptor.raw, token: end.token, for: wanted)
        } else {
            try poller.change(end.descriptor.raw, token: end.token, to: wanted)
        }
        end.interest = wanted
    }
}

/// The connections that a manager passes on.
struct PassedConnections {
    private static let countMax = 1_000
    private static let perAddressMax = 100

    /// Each under both of its tokens.
    private var all: [UInt64: PassedConnection] = [:]

    /// Whether there is room for another one; it closes those whose time is over.
    mutating func admits(_ source: IPAddress, _ poller: borrowing Poller) -> Bool {
        let now = Clock.now()
        for connection in all.values where connection.deadline <= now { remove(connection, poller) }
        return all.count < 2 * Self.countMax
            && all.values.count { $0.source == source } < 2 * Self.perAddressMax
    }

    mutating func add(_ connection: PassedConnection) {
        for token in connection.tokens { all[token] = connection }
    }

    mutating func serve(_ token: UInt64, _ scratch: inout [UInt8], _ poller: borrowing Poller) {
        if let connection = all[token], !connection.serve(&scratch, poller) {
            remove(connection, poller)
        }
    }

    private mutating func remove(_ connection: PassedConnection, _ poller: borrowing Poller) {
        connection.close(poller)
        for token in connection.tokens { all[token] = nil }
    }
}
