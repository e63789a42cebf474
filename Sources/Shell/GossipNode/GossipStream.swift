import Base
import Gossip
import GossipWire
import LinuxSystem

/// One TCP stream: its direction, and the data received and still to send.
///
/// An accepted stream is read, then answered, then closed; one that this node opened is written,
/// then read, then closed. Neither waits for the other end to close.
final class GossipStream {
    enum Origin {
        /// A peer opened it.
        case accepted(SocketEndpoint)
        case openedForPushPull(SocketEndpoint)
        case openedForPing
        /// For a message without an answer.
        case openedToSend

        var isAccepted: Bool {
            if case .accepted = self { true } else { false }
        }
    }

    enum Stage {
        /// Its message is incomplete.
        case reading
        /// The engine is handling its message.
        case waiting
        /// The last bytes are being sent; then it is closed.
        case answering
        /// An error reply was sent. Further input is discarded until the peer closes, so that it
        /// can read the reply.
        case draining
    }

    /// The state of a push/pull that waits for the connection to show this node's address.
    enum Greeting {
        case none
        case due
        case reported
    }

    let id: StreamID
    let descriptor: Descriptor
    let origin: Origin
    /// When it is closed, in whatever state it is.
    let deadline: Moment
    var stage = Stage.reading
    var greeting = Greeting.none
    /// The events that the poller currently reports for it.
    var interest: Poller.Interest
    /// The number of bytes received.
    private(set) var bytesIn = 0
    private var decoder: StreamDecoder
    private var outbox: [UInt8] = []
    private var sent = 0
    private var hasSent = false

    init(
        origin: Origin,
        id: StreamID,
        decoder: StreamDecoder,
        deadline: Moment,
        _ descriptor: consuming Descriptor
    ) {
        self.descriptor = descriptor
        self.id = id
        self.origin = origin
        self.decoder = decoder
        self.deadline = deadline
        interest = origin.isAccepted ? .read : Poller.Interest.read.union(.write)
    }

    /// The result of one read.
    enum Reading {
        case nothing
        case message(StreamMessage)
        case fault(StreamFault)
        /// The peer closed before its message was complete, or the stream broke.
        case ended(isBroken: Bool)
    }

    /// The most bytes that are held for this stream.
    var heldBytes: Int { (stage == .reading ? bytesIn : 0) + outbox.count - sent }

    /// Reads once, up to the size of `scratch`.
    func read(
        _ scratch: inout [UInt8],
        _ cipher: inout KeyCipher
    ) -> Reading {
        let count: Int
        do throws(SystemError) {
            guard
                let got = try Sockets.receive(
                    descriptor.raw,
                    into: &scratch,
                    bytesMax: scratch.count
                )
            else { return .nothing }
            count = got
        } catch {
            return .ended(isBroken: true)
        }
        bytesIn += count
        if stage != .reading { return count == 0 ? .ended(isBroken: false) : .nothing }
        do throws(StreamFault) {
            if count == 0 {
                try decoder.end()
                return .ended(isBroken: false)
            }
            let bytes = scratch.span.extracting(0..<count)
            let message = try decoder.feed(bytes) { cipher.open($0) }
            return message.map { .message($0) } ?? .nothing
        } catch {
            return .fault(error)
        }
    }

    /// Whether this node opened it and it has not even connected.
    var isUnanswered: Bool { !origin.isAccepted && bytesIn == 0 && !hasSent }

    /// Queues bytes to send.
    func queue(_ bytes: [UInt8]) {
        outbox = bytes
        sent = 0
    }

    var hasQueued: Bool { sent < outbox.count }

    /// Sends as much as the socket accepts; returns the number of bytes.
    ///
    /// Throws when the stream is broken.
    func flush() throws(SystemError) -> Int {
        var total = 0
        while sent < outbox.count {
            let count = try Sockets.send(descriptor.raw, outbox, from: sent)
            if count == 0 { return total }
            sent += count
            total += count
            hasSent = true
        }
        outbox = []
        sent = 0
        return total
    }
}
