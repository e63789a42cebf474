package import SwarmCore

/// A manager's call to a node: a stream in both directions, on a connection of its own.
///
/// The node opens that connection to port 2377, so workers need no open port, and a large transfer
/// never stands before a heartbeat. Dropping the call ends it on the node too.
///
///     manager             frame                   node (`IncomingCall`)
///     waitUntilAccepted   <- empty `system`       accept
///     send                -> `input`              receive
///     write               -> `input`              read
///     finishBody          -> empty `input`        read returns nil
///     read                <- `output`             write
///     read returns nil    <- empty `output`       finishReply
///
/// Each side holds about 1 MiB at most: it stops reading the connection while its reader is slow,
/// so that TCP holds the sender back.
/// One task may read while another one writes. The methods throw `CallFailure` and
/// `CancellationError`.
package final class NodeCall: Sendable {
    /// The largest part of a body or a reply.
    static let partBytes = 256 << 10
    /// Parts that may wait for the socket.
    private static let window = 3

    private let id: CallID
    private let pipe: CallPipe
    private let inbox: PortInbox

    init(_ id: CallID, _ pipe: CallPipe, _ inbox: PortInbox) {
        self.id = id
        self.pipe = pipe
        self.inbox = inbox
    }

    deinit { inbox.post(.dropCall(id)) }

    /// Whether the call can take another request.
    package var isOpen: Bool { !pipe.hasEnded }

    /// Waits until the node takes requests with bodies.
    package func waitUntilAccepted() async throws {
        try await pipe.takeCredit()
        pipe.addCredits(Self.window)
    }

    /// Sends a short message, once the node has accepted the call or has written to it.
    package func send(_ message: [UInt8]) { inbox.post(.input(id, message)) }

    /// Sends a part of a body, as fast as the node reads it.
    package func write(_ bytes: [UInt8]) async throws {
        for start in stride(from: 0, to: bytes.count, by: Self.partBytes) {
            try await pipe.takeCredit()
            inbox.post(.part(id, Self.part(of: bytes, from: start)))
        }
    }

    /// Most writes are one part, which needs no copy.
    static func part(of bytes: [UInt8], from start: Int) -> [UInt8] {
        bytes.count <= partBytes ? bytes : Array(bytes[start...].prefix(partBytes))
    }

    /// Marks the end of a body.
    package func finishBody() { send([]) }

    /// The next part of a reply; nil at the end of the reply or of the call.
    package func read() async throws -> [UInt8]? {
        try await take(upTo: 1)?.first.flatMap { $0.text.isEmpty ? nil : $0.text }
    }

    /// All lines of a log that have arrived; nil at the end of the call.
    package func readLines() async throws -> [CallFrame]? { try await take(upTo: .max) }

    private func take(upTo count: Int) async throws -> [CallFrame]? {
        let (frames, isDrained) = try await pipe.take(upTo: count)
        if isDrained { inbox.post(.resumeCall(id)) }
        return frames.isEmpty ? nil : frames
    }
}
