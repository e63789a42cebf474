import Base
import DequeModule
import LinuxSystem
import OpenSSL
import Raft

/// A connection to a member that only carries messages to it, and their queue.
///
/// A frame is a length of four bytes, little-endian, and a message. With TLS, the handshake and the
/// greeting come before them. The member's own messages arrive on a connection that it opened.
final class PeerLink {
    enum Stage {
        case down, connecting, securing, up
    }

    /// Delays between attempts to connect, in milliseconds.
    ///
    /// They are short because two followers exchange no messages until they need each other's
    /// votes: a member that is back has to be connected before that.
    private static let retryMin: UInt64 = 20
    private static let retryMax: UInt64 = 200
    /// The longest delay after a handshake that failed, or a refusal.
    private static let refusedRetryMax: UInt64 = 2000
    /// A connection that lasted for so long is replaced at once, in milliseconds.
    private static let steadyAfter: UInt64 = 1000
    /// A peer refuses a certificate after the handshake, within a round trip and these milliseconds.
    private static let refusalWait: UInt64 = 200
    /// The timeouts for connecting and for the handshake after it, in milliseconds.
    ///
    /// The kernel's own delays double with each attempt, so that an outage of minutes would last
    /// for minutes more.
    private static let connectMax: UInt64 = 2000
    private static let secureMax: UInt64 = 10_000
    /// Between two readings of the round trip, in milliseconds.
    private static let measurePause: UInt64 = 1000
    /// The number of recent round-trip times, of which the lowest sets the distance.
    ///
    /// Packets that were queued during an outage raise the kernel's round-trip time for some seconds.
    private static let readingsMax = 4
    /// Frames are combined up to this size.
    private static let runBytes = 64 << 10

    let peer: RaftID
    /// Raft's messages do not wait behind a snapshot, which has a connection of its own.
    let isForSnapshots: Bool
    let token: UInt64
    let bytesMax: Int

    private(set) var stage = Stage.down
    private var changedAt = Moment.zero
    /// The next attempt, and the delay after it.
    private var pace = (at: Moment.zero, wait: retryMin)
    private var isRefused = false
    /// Whether the peer had the time to refuse this node, and did not.
    private var isTaken = false
    /// Whether it was up since the peer was last reported gone.
    var wasUp = false
    /// The last measurement; it outlasts the connection.
    private(set) var distance = Distance.local

    private var channel = Channel()
    var detour = PeerDetour()
    /// Combined frames that wait.
    private var runs: Deque<[UInt8]> = []
    /// The number of bytes that wait, or are being sent.
    private(set) var bytes = 0

    /// An open connection, and what is being sent on it.
    private struct Channel: ~Copyable {
        var descriptor: Descriptor?
        var session: TLSSession?
        var greeting: [UInt8] = []
        /// As passed to the kernel: encrypted, if there is a session.
        var outgoing: [UInt8] = []
        var sent = 0
        /// The number of bytes that it had in the queue.
        var runBytes = 0
        var waitsForRoom = true
        var measuredAt = Moment.zero
        var readings: [Distance] = []
    }

    init(to peer: RaftID, isForSnapshots: Bool, token: UInt64, bytesMax: Int) {
        self.peer = peer
        self.isForSnapshots = isForSnapshots
        self.token = token
        self.bytesMax = bytesMax
    }

    /// When to connect again, or to give up the current attempt.
    var dialAt: Moment? {
        switch stage {
        case .down: pace.at
        case .connecting: changedAt.advanced(milliseconds: Self.connectMax)
        case .securing: changedAt.advanced(milliseconds: Self.secureMax)
        case .up: nil
        }
    }

    /// Whether the peer can be reached.
    var isReachable: Bool { stage == .up && isTaken }

    /// Returns whether the peer has become reachable since the last call.
    func settles(at now: Moment) -> Bool {
        let wait = Self.refusalWait + 2 * distance.milliseconds
        guard stage == .up, !isTaken, changedAt.advanced(milliseconds: wait) <= now
        else { return false }
        isTaken = true
        return true
    }

    /// Reads the connection's round trip, if that is due.
    func measure(at now: Moment) {
        guard stage == .up, now.milliseconds(since: channel.measuredAt) >= Self.measurePause,
            let raw = channel.descriptor?.raw
        else { return }
        channel.readings =
            channel.readings.suffix(Self.readingsMax - 1) + [Sockets.followDistance(of: raw)]
        distance = channel.readings.min() ?? .local
        channel.measuredAt = now
    }

    /// The peer sent a message, so its process runs: the next attempt to connect comes sooner.
    func isReceived() {
        if stage != .down || isRefused { return }
        pace.wait = Self.retryMin
        pace.at = min(pace.at, changedAt.advanced(milliseconds: Self.retryMin))
    }

    /// This node has another certificate, which the peer may accept.
    func retry() {
        isRefused = false
        pace.wait = Self.retryMin
        pace.at = .zero
    }

    /// Begins to connect; call this at `dialAt`.
    ///
    /// Throws if the attempt has failed already: a closed port on the same machine refuses at
    /// once, and a previous attempt without an answer has timed out.
    func dial(
        _ address: PeerAddress,
        _ security: PeerSecurity?,
        relays: [SocketEndpoint],
        at now: Moment,
        _ poller: borrowing Poller
    ) throws(PeerFault) {
        if stage != .down { throw .system(.timedOut("connect \(address.endpoint)")) }
        changedAt = now
        pace.at = now.advanced(milliseconds: pace.wait)
        pace.wait = min(2 * pace.wait, isRefused ? Self.refusedRetryMax : Self.retryMax)
        let relay = detour.choose(among: security == nil || isRefused ? [] : relays, at: now)
        do throws(SystemError) {
            // A probe only exists after a detour, which a straight attempt follows.
            var probe = detour.takeProbe()
            if probe == nil { probe = try Sockets.stream(connectedTo: relay ?? address.endpoint) }
            guard let opened = probe.take() else { preconditionFailure("it was just opened") }
            if relay != nil { channel.outgoing = Detour(to: address.endpoint).line }
            // No data comes back on this stream that could carry an acknowledgement. Without this
            // option, a message would wait for the peer's delayed one.
            try? Sockets.sendAtOnce(opened.raw)
            try poller.add(opened.raw, token: token, for: [.read, .write])
            channel.descriptor = consume opened
        } catch { throw .system(error) }
        stage = .connecting
        if let security {
            channel.session = security.session(expecting: address.name)
            channel.greeting = security.greeting
        }
    }

    /// Queues a message; false if there is no room for it.
    func queue(_ message: [UInt8]) -> Bool {
        if bytes + message.count > bytesMax { return false }
        // The short messages of one turn are sent with one call.
        var run: [UInt8] = []
        if let last = runs.last, last.count + message.count < Self.runBytes {
            run = runs.removeLast()
        }
        let count = UInt32(message.count)
        for place in 0..<4 { run.append(UInt8(truncatingIfNeeded: count >> UInt32(8 * place))) }
        run += message
        bytes += 4 + message.count
        runs.append(run)
        return true
    }

    /// Handles an event of the connection.
    ///
    /// Throws if it is broken.
    func receive(
        _ ready: Poller.Interest,
        at now: Moment,
        _ poller: borrowing Poller
    ) throws(PeerFault) {
        guard let raw = channel.descriptor?.raw else { return }
        if stage == .connecting {
            if let error = Sockets.pendingError(of: raw) { throw .system(error) }
            changedAt = now
            stage = .securing
            if channel.session == nil { isOpen(at: now) } else { try encrypt([]) }
        }
        if ready.isReadable { try read(raw, at: now, poller) }
        try flush(poller)
    }

    private func isOpen(at now: Moment) {
        stage = .up
        changedAt = now
        // The end of a detour says nothing about the peer's process.
        wasUp = !detour.isTaken
        detour.noteOpen()
        measure(at: now)
    }

    /// Reads the peer's part of the handshake; it sends nothing else.
    private func read(
        _ raw: Int32,
        at now: Moment,
        _ poller: borrowing Poller
    ) throws(PeerFault) {
        var scratch = [UInt8](repeating: 0, count: 4096)
        let count: Int
        do throws(SystemError) {
            let room = scratch.count
            guard let got = try Sockets.receive(raw, into: &scratch, bytesMax: room) else { return }
            count = got
        } catch { throw .system(error) }
        if count == 0 { throw .system(.connectionEnded) }
        var plain: [UInt8] = []
        do throws(TLSFault) {
            try channel.session?.receive(scratch.span.extracting(0..<count), into: &plain)
        } catch {
            // The peer learns the reason from an alert, if it still listens.
            try? encrypt([])
            try? flush(poller)
            throw .tls(error)
        }
        guard stage == .securing, plain.isEmpty else { throw .refused }
        guard channel.session?.isOpen == true else { return try encrypt([]) }
        try encrypt(channel.greeting)
        isOpen(at: now)
    }

    /// Adds bytes to what is being sent, after those that the session itself has for the peer.
    private func encrypt(_ plain: [UInt8]) throws(PeerFault) {
        do throws(TLSFault) {
            if !plain.isEmpty { try channel.session?.send(plain.span) }
        } catch { throw .tls(error) }
        let bytes = channel.session?.takeOutgoing() ?? plain
        if channel.outgoing.isEmpty { channel.outgoing = bytes } else { channel.outgoing += bytes }
    }

    /// Sends as much as the socket accepts.
    ///
    /// Throws if the connection is broken.
    func flush(_ poller: borrowing Poller) throws(PeerFault) {
        guard let raw = channel.descriptor?.raw, stage != .connecting else { return }
        while true {
            if channel.sent == channel.outgoing.count {
                channel.outgoing = []
                channel.sent = 0
                bytes -= channel.runBytes
                channel.runBytes = 0
                guard stage == .up, let run = runs.popFirst() else { break }
                channel.runBytes = run.count
                try encrypt(run)
            }
            let count: Int
            do throws(SystemError) {
                count = try Sockets.send(raw, channel.outgoing, from: channel.sent)
            } catch { throw .system(error) }
            if count == 0 { return watch(raw, isFull: true, poller) }
            channel.sent += count
        }
        watch(raw, isFull: false, poller)
    }

    private func watch(_ raw: Int32, isFull: Bool, _ poller: borrowing Poller) {
        if isFull == channel.waitsForRoom { return }
        channel.waitsForRoom = isFull
        try? poller.change(raw, token: token, to: isFull ? [.read, .write] : .read)
    }

    /// Closes the connection and drops the queued messages; the engines repeat those that matter.
    func drop(_ fault: PeerFault?, at now: Moment, _ poller: borrowing Poller) {
        if let raw = channel.descriptor?.raw { poller.remove(raw) }
        if stage == .up, changedAt.advanced(milliseconds: Self.steadyAfter) <= now {
            pace.wait = Self.retryMin
            pace.at = now
        }
        isRefused = fault?.isLasting ?? false
        isTaken = false
        channel = Channel()
        stage = .down
        runs.removeAll()
        bytes = 0
    }
}
