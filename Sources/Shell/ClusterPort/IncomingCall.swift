import ClusterWire
package import SwarmCore

/// A node's side of a `NodeCall`; dropping it closes the connection.
///
/// Its methods throw once the manager has ended the call.
package final class IncomingCall: Sendable {
    private let token: UInt64
    private let inbox: LinkInbox
    let input: CallPipe

    init(_ token: UInt64, _ inbox: LinkInbox, _ input: CallPipe) {
        self.token = token
        self.inbox = inbox
        self.input = input
    }

    deinit { inbox.post(.dropCall(token)) }

    /// Lets the manager send requests with bodies.
    package func accept() async throws { try await write(lines: [.credit]) }

    /// The manager's next message.
    package func receive() async throws -> [UInt8] {
        let (frames, isDrained) = try await input.take(upTo: 1)
        if isDrained { inbox.post(.resumeCall(token)) }
        return frames.first?.text ?? []
    }

    /// The next part of a body; nil at its end.
    package func read() async throws -> [UInt8]? {
        let part = try await receive()
        return part.isEmpty ? nil : part
    }

    /// Sends a message of at most 1 MiB, which the manager reads as one part.
    package func send(_ message: [UInt8]) async throws {
        try await write(lines: [CallFrame(.output, message)])
    }

    /// Sends a part of a reply, as fast as the manager reads it.
    package func write(_ bytes: [UInt8]) async throws {
        for start in stride(from: 0, to: bytes.count, by: NodeCall.partBytes) {
            try await send(NodeCall.part(of: bytes, from: start))
        }
    }

    /// Sends lines of a log in one write.
    package func write(lines: [CallFrame]) async throws {
        // Encoded here, because the connection's thread also sends the heartbeats.
        var bytes = lines.first.map { NodeMessage.callFrame($0).frame } ?? []
        for line in lines.dropFirst() { bytes += NodeMessage.callFrame(line).frame }
        try await withCheckedThrowingContinuation { continuation in
            inbox.post(.write(token, bytes) { continuation.resume(with: $0) })
        }
    }

    /// Marks the end of a reply; the call takes another request.
    package func finishReply() async throws { try await send([]) }

    /// Ends the call; the reason is empty after a success.
    func end(_ reason: String = "") { inbox.post(.endCall(token, String(reason.prefix(4_096)))) }
}

/// Opens the connections of a node's calls; for any thread.
package struct LinkCalls: Sendable {
    let inbox: LinkInbox

    /// Throws: `ManagerLink.Failure`.
    func open(_ id: CallID) async throws -> IncomingCall {
        let input = CallPipe()
        let token = try await withCheckedThrowingContinuation { continuation in
            inbox.post(.openCall(id, input) { continuation.resume(with: $0) })
        }
        return IncomingCall(token, inbox, input)
    }
}
