package import NIOCore
import Synchronization

/// How a handler answers a request: with a whole response, a stream, or by taking the connection.
package enum APIAnswer: Sendable {
    case whole(APIResponse)
    /// Sends the response's head at once, and then what the closure writes.
    ///
    /// The response's body is ignored. The closure's task is cancelled when the client disconnects,
    /// or when it has ended its sending side and the stream pauses. If the closure throws, the
    /// connection is closed without the body's end, so that the client knows that something is
    /// missing.
    case stream(APIResponse, @Sendable (APIOutput) async throws -> Void)
    /// Sends what the closure writes as it is, with no head, and then closes the connection.
    ///
    /// There is no timeout, since a terminal may be silent for days.
    case raw(@Sendable (APIOutput) async throws -> Void)
}

/// How a handler gets the bytes that follow a request's head.
package enum APIBodyMode: Sendable {
    /// The request has its whole body, and the input is empty.
    case collected
    /// The input has the body, in parts.
    case streamed
    /// The input has all bytes until the client stops sending, unparsed. No request follows.
    case raw
}

/// Answers requests also with streams, and reads large bodies in parts.
package struct APIExchangeHandler: Sendable {
    /// The server asks when a head has arrived; nil collects every body.
    package var bodyMode: (@Sendable (APIRequest) -> APIBodyMode)?
    package var answer: @Sendable (APIRequest, APIInput) async -> APIAnswer

    package init(
        bodyMode: (@Sendable (APIRequest) -> APIBodyMode)? = nil,
        answer: @escaping @Sendable (APIRequest, APIInput) async -> APIAnswer
    ) {
        self.bodyMode = bodyMode
        self.answer = answer
    }

    /// A handler that answers with whole responses only.
    init(_ handler: @escaping APIHandler) {
        self.init { request, _ in .whole(await handler(request)) }
    }
}

/// The connection ended before the transfer was complete, or the task was cancelled.
package struct APIConnectionLost: Error, Hashable, Sendable {}

/// Bytes from a client, in the order received.
///
/// Holds at most `bytesMax` and one more part. The connection reads no further until they are
/// taken.
package final class APIInput: Sendable {
    private enum End {
        case complete
        case broken
    }

    private struct State {
        var bytes: [UInt8] = []
        var end: End?
        var waiter: CheckedContinuation<Void, Never>?
        var isFull = false

        mutating func takeWaiter() -> CheckedContinuation<Void, Never>? {
            defer { waiter = nil }
            return waiter
        }
    }

    static let bytesMax = 256 << 10

    /// The event loop of the client's connection; nil for the empty input.
    package let loop: (any EventLoop)?
    private let state = Mutex(State())
    /// Lets the connection read again.
    private let resume: @Sendable () -> Void

    init(loop: (any EventLoop)?, resume: @escaping @Sendable () -> Void) {
        self.loop = loop
        self.resume = resume
    }

    /// An input that has ended.
    static let empty: APIInput = {
        let input = APIInput(loop: nil) {}
        input.finish()
        return input
    }()

    /// Returns all bytes received since the last call, waiting for some if there are none; nil at
    /// the end.
    ///
    /// Only one task may read. Throws: `APIConnectionLost` if the input ends too early.
    package func next() async throws(APIConnectionLost) -> [UInt8]? {
        await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                let isReady = state.withLock { state in
                    if !state.bytes.isEmpty || state.end != nil { return true }
                    precondition(state.waiter == nil, "two tasks read one input")
                    state.waiter = waiter
                    return false
                }
                if isReady { waiter.resume() }
            }
        } onCancel: {
            breakOff()
        }
        let (bytes, end, wasFull) = state.withLock { state in
            let taken = (state.bytes, state.end, state.isFull)
            state.bytes = []
            state.isFull = false
            return taken
        }
        if wasFull { resume() }
        if !bytes.isEmpty { return bytes }
        if end == .complete { return nil }
        throw APIConnectionLost()
    }

    /// Adds bytes; returns false if the connection must not read further until `resume`.
    func push(_ bytes: some Collection<UInt8>) -> Bool {
        let (waiter, isFull) = state.withLock { state in
            if state.end == nil { state.bytes += bytes }
            state.isFull = state.bytes.count >= Self.bytesMax
            return (state.takeWaiter(), state.isFull)
        }
        waiter?.resume()
        return !isFull
    }

    /// Marks the end of a complete input.
    func finish() { end(.complete) }

    /// Marks the end of an incomplete input.
    func breakOff() { end(.broken) }

    private func end(_ end: End) {
        let waiter = state.withLock { state in
            state.end = state.end ?? end
            return state.takeWaiter()
        }
        waiter?.resume()
    }
}

/// Bytes to a client: the body of a streamed response, or a raw answer.
package struct APIOutput: Sendable {
    /// Writes buffers; the future succeeds when the system has taken them.
    package typealias Sender = @Sendable ([ByteBuffer]) -> EventLoopFuture<Void>

    let send: Sender
    /// Closes the connection.
    let close: @Sendable () -> Void
    /// Tells the server how much more, or less, the handler may hold while the client does not read.
    package let addBacklog: @Sendable (_ bytes: Int) -> Void

    /// Sends the bytes at once, and returns when the system has taken them.
    ///
    /// Throws: `APIConnectionLost` when the client disconnects or the task was cancelled; the
    /// connection is closed then.
    package func write(_ bytes: [UInt8]) async throws(APIConnectionLost) {
        if bytes.isEmpty { return }
        do {
            try await write { send in try await send([ByteBuffer(bytes: bytes)]).get() }
        } catch {
            throw APIConnectionLost()
        }
    }

    /// Lets `source` send buffers itself, such as those of another connection.
    ///
    /// Cancelling the task closes the connection, which fails what is still being sent.
    package func write(from source: (@escaping Sender) async throws -> Void) async throws {
        try await withTaskCancellationHandler {
            try await source(send)
        } onCancel: {
            close()
        }
    }
}
