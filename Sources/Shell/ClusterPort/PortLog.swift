import DequeModule
package import SwarmCore
import Synchronization

/// The log of a task on another node.
///
/// Dropping it ends the log there.
package final class PortLog: Sendable {
    /// The log ended early.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private let id: LogID
    private let pipe: LogPipe
    private let inbox: PortInbox

    init(_ id: LogID, _ pipe: LogPipe, _ inbox: PortInbox) {
        self.id = id
        self.pipe = pipe
        self.inbox = inbox
    }

    deinit { inbox.post(.dropLog(id)) }

    /// Sends bytes of a call to the node, after that has sent its first part.
    ///
    /// The node ends a call of which more than 1 MiB is unread.
    package func send(_ bytes: [UInt8]) { inbox.post(.input(id, bytes)) }

    /// The next part; nil at the end of the log.
    ///
    /// Only one task may wait at a time. Throws: `Failure` with a reason for the user, and
    /// `CancellationError`.
    package func next() async throws -> LogFrame? {
        let (frame, isDrained) = try await pipe.next()
        if isDrained { inbox.post(.resumeLog(id)) }
        return frame
    }
}

/// Passes the parts of a log from the port's thread to its reader.
final class LogPipe: Sendable {
    /// The node has to wait while more bytes than this are unread.
    private static let bytesMax = 1 << 20

    private struct State {
        var frames: Deque<LogFrame> = []
        var bytes = 0
        var isFull = false
        /// Why the log ended; empty if there is no more.
        var end: String?
        var isCancelled = false
        var reader: CheckedContinuation<Void, Never>?
    }

    private let state = Mutex(State())

    /// Adds a part; false if the next ones have to wait.
    func add(_ frame: LogFrame) -> Bool {
        change { state in
            state.frames.append(frame)
            state.bytes += frame.text.count
            if state.bytes > Self.bytesMax { state.isFull = true }
            return !state.isFull
        }
    }

    func end(_ reason: String) {
        change { state in if state.end == nil { state.end = reason } }
    }

    /// `isDrained`: whether the node may send again.
    func next() async throws -> (frame: LogFrame?, isDrained: Bool) {
        while true {
            let news = try state.withLock { state -> (LogFrame?, Bool)? in
                if let frame = state.frames.popFirst() {
                    state.bytes -= frame.text.count
                    let isDrained = state.isFull && state.bytes <= Self.bytesMax / 2
                    if isDrained { state.isFull = false }
                    return (frame, isDrained)
                }
                guard let end = state.end else { return nil }
                if !end.isEmpty { throw PortLog.Failure(description: end) }
                return (nil, false)
            }
            if let news { return news }
            try await wait()
        }
    }

    private func wait() async throws {
        await withTaskCancellationHandler {
            await withCheckedContinuation { reader in
                let isReady = state.withLock { state in
                    if !state.frames.isEmpty || state.end != nil || state.isCancelled {
                        return true
                    }
                    state.reader = reader
                    return false
                }
                if isReady { reader.resume() }
            }
        } onCancel: {
            change { $0.isCancelled = true }
        }
        try Task.checkCancellation()
    }

    /// Changes the state and wakes the reader.
    private func change<Result>(_ body: (inout State) -> Result) -> Result {
        let (result, reader) = state.withLock { state in
            let result = body(&state)
            return (result, state.reader.take())
        }
        reader?.resume()
        return result
    }
}
