package import SwarmCore

/// Opens the connections on which a node sends logs; for any thread.
package struct LinkLogs: Sendable {
    let inbox: LinkInbox

    /// Opens the connection for a log that a manager has asked for.
    ///
    /// Throws: `ManagerLink.Failure`.
    package func open(_ id: LogID) async throws -> LogSender {
        let input = LogPipe()
        let token = try await withCheckedThrowingContinuation { continuation in
            inbox.post(.openLog(id, input) { continuation.resume(with: $0) })
        }
        return LogSender(token, inbox, input)
    }
}

/// Sends the log of one task to a manager.
///
/// Dropping it closes the connection.
package final class LogSender: Sendable {
    private let token: UInt64
    private let inbox: LinkInbox
    private let input: LogPipe

    init(_ token: UInt64, _ inbox: LinkInbox, _ input: LogPipe) {
        self.input = input
        self.token = token
        self.inbox = inbox
    }

    deinit { inbox.post(.dropLog(token)) }

    /// Sends a part, and returns once the next one may follow.
    ///
    /// Throws: `ManagerLink.Failure` once the log's reader has gone.
    package func write(_ frame: LogFrame) async throws {
        try await withCheckedThrowingContinuation { continuation in
            inbox.post(.write(token, frame) { continuation.resume(with: $0) })
        }
    }

    /// The next bytes that the manager has sent in a call.
    ///
    /// Only one task may wait at a time. Throws: `PortLog.Failure` once the manager has gone.
    package func next() async throws -> [UInt8] { try await input.next().frame?.text ?? [] }

    /// Ends the log; the reason is empty if there is no more of it.
    package func end(_ reason: String = "") { inbox.post(.endLog(token, reason)) }
}
