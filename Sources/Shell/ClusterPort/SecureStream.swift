import Base
import ClusterWire
import LinuxSystem
import OpenSSL

/// Why a connection cannot go on.
enum StreamFault: Error, Complaining {
    case ended
    case system(SystemError)
    case tls(TLSFault)
    case frame(WireFault)

    var complaint: Complaint {
        switch self {
        case .ended: "the other side closed the connection"
        case .system(let error): "\(error)"
        case .tls(.certificate(let number)) where TLSFault.isOfTime(number):
            Complaint(
                "its certificate is not valid at this machine's time",
                fix: "synchronise the clocks of both machines"
            )
        case .tls(let fault) where fault.isOfRoot:
            Complaint(
                "it has another root certificate than this node (\(fault))",
                fix:
                    "if the swarm has a new one, leave it with \"docker swarm leave\" and join it again"
            )
        case .tls(let fault): "\(fault)"
        case .frame(let fault): "a message that this version cannot read: \(fault)"
        }
    }
}

/// Buffers that all connections of a thread share, so that idle ones hold no memory.
struct StreamScratch {
    var cipher = [UInt8](repeating: 0, count: 64 << 10)
    var plain: [UInt8] = []
}

/// A TCP connection with TLS that carries frames; it belongs to one thread.
final class SecureStream<Incoming: FrameMessage> {
    /// The number of sent bytes after which the buffer drops them.
    private static var sentBytesMax: Int { 1 << 20 }

    /// The time in which the other machine has to acknowledge data, and the sign of life that the
    /// kernel asks for on an idle connection.
    private static var silenceSeconds: Int32 { 20 }

    /// The stream's name in the poller.
    let token: UInt64
    private let raw: Int32
    /// Both are nil once another owner has them.
    private var descriptor: Descriptor?
    private var session: TLSSession?
    private var reader = FrameReader<Incoming>(isPeerKnown: false)
    private var outgoing: [UInt8] = []
    /// What precedes TLS; nil for an accepted connection until its first bytes have come.
    private var opening: [UInt8]?
    private var sent = 0
    private var interest: Poller.Interest
    /// Whether TCP is connected; the TLS handshake comes next.
    private(set) var isConnected: Bool
    private(set) var isEnding = false
    private var isFinished = false
    /// Whether the peer's data stays where it is, because its reader is slow.
    var isPaused = false
    /// All bytes that the socket took.
    private(set) var sentTotal = 0

    /// Takes over a connection that another node opened.
    init(
        accepting descriptor: consuming Descriptor,
        _ context: borrowing TLSContext,
        token: UInt64
    ) {
        raw = descriptor.raw
        self.descriptor = consume descriptor
        self.token = token
        session = TLSSession(accepting: context)
        isConnected = true
        interest = .read
    }

    /// Begins to connect to a manager that has `name` in its certificate, or by a `detour` through it.
    init(
        connectingTo endpoint: SocketEndpoint,
        _ context: borrowing TLSContext,
        expecting name: String,
        token: UInt64,
        detour: Detour? = nil
    ) throws(SystemError) {
        opening = detour?.line ?? []
        let descriptor = try Sockets.stream(connectedTo: endpoint)
        raw = descriptor.raw
        self.descriptor = consume descriptor
        self.token = token
        session = TLSSession(connecting: context, expecting: name)
        isConnected = false
        interest = [.read, .write]
    }

    /// Whether the TLS handshake is done, so that frames can be sent.
    var isOpen: Bool { session?.isOpen ?? false }
    /// The other side's certificate, if it has one.
    var peer: Certificate? { session?.peer }
    /// The number of bytes that the socket has not taken yet.
    var unsentCount: Int { outgoing.count - sent }
    /// Whether the rest of a frame is missing.
    var hasPart: Bool { reader.count > 0 }
    /// The address of this machine's end.
    var localAddress: IPAddress? { (try? Sockets.localEndpoint(of: raw))?.address }

    /// Whether the TCP handshake is complete, also while the stream is not in the poller.
    var isAnswered: Bool { Sockets.isConnected(raw) }

    /// Accepts long frames from now on.
    func trustPeer() { reader.isPeerKnown = true }

    /// Begins to watch the stream.
    func open(_ poller: borrowing Poller) throws(SystemError) {
        // Frames are short, and the peer waits for them.
        try Sockets.sendAtOnce(raw)
        try Sockets.giveUp(raw, afterMilliseconds: Self.silenceSeconds * 1000)
        try Sockets.keepAlive(raw, idleSeconds: Self.silenceSeconds / 2, againSeconds: 2)
        try poller.add(raw, token: token, for: interest)
    }

    /// Notices a dead machine as soon as its distance allows.
    ///
    /// A manager's kernel answers however busy the manager is, and another one may lead by then.
    func followDistance() { Sockets.followDistance(of: raw) }

    /// Makes the peer see the close at once, although it has not read what was sent.
    func resetOnClose() { Sockets.resetOnClose(raw) }

    /// Lets the peer leave data unread for any time; keepalives still find a dead machine.
    ///
    /// The kernel's limit for unacknowledged data also counts while the peer's window is closed.
    func allowSlowPeer() { try? Sockets.giveUp(raw, afterMilliseconds: 0) }

    func close(_ poller: borrowing Poller) { poller.remove(raw) }

    /// Handles an event: connects, reads once, and sends what waits.
    ///
    /// `next` then gives the messages, also those that came before a fault.
    func serve(
        _ ready: Poller.Interest,
        _ scratch: inout StreamScratch
    ) throws(StreamFault) {
        if !isConnected {
            if let error = Sockets.pendingError(of: raw) { throw .system(error) }
            if !ready.isWritable { return }
            isConnected = true
            outgoing = (opening ?? []) + outgoing
            encrypted()
        }
        if ready.isReadable { try receive(&scratch) }
        try flush()
    }

    private func receive(_ scratch: inout StreamScratch) throws(StreamFault) {
        let count: Int
        do throws(SystemError) {
            let bytesMax = scratch.cipher.count
            guard
                let got = try Sockets.receive(
                    raw,
                    into: &scratch.cipher,
                    bytesMax: bytesMax
                )
            else { return }
            count = got
        } catch { throw .system(error) }
        if count == 0 { throw .ended }
        if isEnding { return }
        var plain: [UInt8] = []
        swap(&plain, &scratch.plain)
        var fault: TLSFault?
        do throws(TLSFault) {
            try session?.receive(scratch.cipher.span.extracting(0..<count), into: &plain)
        } catch { fault = error }
        reader.append(plain)
        plain.removeAll(keepingCapacity: true)
        swap(&plain, &scratch.plain)
        encrypted()
        if let fault {
            // The peer learns the reason from an alert, if it still listens.
            try? flush()
            throw .tls(fault)
        }
        if session?.isEnded ?? false { throw .ended }
    }

    /// The next message that has arrived completely.
    ///
    /// Throws: `StreamFault.frame`.
    func next() throws(StreamFault) -> Incoming? {
        do throws(WireFault) {
            return try reader.next()
        } catch { throw .frame(error) }
    }

    /// Queues a frame; `flush` sends it.
    func send(_ frame: [UInt8]) {
        if isEnding { return }
        // A session that failed has told so before, and its stream is about to be closed.
        try? session?.send(frame.span, into: &outgoing)
        encrypted()
    }

    /// Sends what the socket takes now.
    func flush() throws(StreamFault) {
        do throws(SystemError) {
            while sent < outgoing.count {
                let count = try Sockets.send(raw, outgoing, from: sent)
                if count == 0 { break }
                sent += count
                sentTotal += count
            }
        } catch { throw .system(error) }
        if sent == outgoing.count {
            outgoing = []
            sent = 0
            if isEnding, !isFinished {
                isFinished = true
                Sockets.finishSending(raw)
            }
        } else if sent > Self.sentBytesMax {
            outgoing.removeFirst(sent)
            sent = 0
        }
    }

    /// Closes the sending side after what is queued; the peer's data is ignored from now on.
    ///
    /// The owner closes the stream once the peer has ended too: closing it before could discard
    /// the last message.
    func end() {
        if isEnding { return }
        session?.end()
        encrypted()
        isEnding = true
        isPaused = false
    }

    /// Tells the poller what the stream waits for.
    func watch(_ poller: borrowing Poller) {
        var wanted: Poller.Interest = isPaused ? [] : .read
        if unsentCount > 0 || !isConnected { wanted.insert(.write) }
        if wanted == interest { return }
        interest = wanted
        // This fails only for an invalid descriptor, and this one is valid.
        try? poller.change(raw, token: token, to: wanted)
    }

    /// The request that an accepted connection begins with, if any; ask when it is readable.
    func takeDetour() -> Detour? {
        guard opening == nil else { return nil }
        opening = []
        return Detour(takenFrom: raw)
    }

    /// Gives up the socket of a connection that is passed on.
    func takeDescriptor() -> Descriptor? { descriptor.take() }

    /// Gives the connection to another owner; nil if it has not taken all that was sent.
    func detach(_ poller: borrowing Poller) -> TLSConnection? {
        close(poller)
        guard unsentCount == 0, let descriptor = descriptor.take(), let session = session.take()
        else { return nil }
        return TLSConnection(descriptor, session, unread: reader.takeRest())
    }

    private func encrypted() {
        guard let bytes = session?.takeOutgoing() else { return }
        if outgoing.isEmpty { outgoing = bytes } else { outgoing += bytes }
    }
}
