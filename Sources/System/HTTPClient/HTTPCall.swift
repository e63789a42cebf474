package import NIOCore
import NIOHTTP1

/// One exchange with a server: a request that was sent, and its reply as it arrives.
///
/// At most one task may wait for the reply at a time, and one may write meanwhile.
package final class HTTPCall: Sendable {
    /// Sends buffers on to another connection; the future succeeds when it takes more.
    package typealias Sender = @Sendable ([ByteBuffer]) -> EventLoopFuture<Void>

    private let channel: any Channel
    private let inbox: ReplyInbox

    /// Whether bytes are sent and received without HTTP.
    private let isRaw: Bool

    /// A connection for plain bytes.
    init(raw channel: any Channel) async throws(HTTPClientError) {
        self.channel = channel
        isRaw = true
        inbox = try await Self.inbox(of: channel) { try $0.handler(type: BytesHandler.self).inbox }
        // Before the first write, as for a request.
        channel.read()
    }

    init(_ channel: any Channel, _ request: HTTPRequest) async throws(HTTPClientError) {
        self.channel = channel
        isRaw = false
        inbox = try await Self.inbox(of: channel) { try $0.handler(type: ReplyHandler.self).inbox }
        let head = Self.head(of: request)
        channel.write(HTTPClientRequestPart.head(head), promise: nil)
        // A server that refuses a body replies and closes the connection. When the next write
        // fails, NIO drops that reply unless a read is pending.
        channel.read()
        if case .whole(let bytes) = request.body {
            if !bytes.isEmpty {
                let part = HTTPClientRequestPart.body(.byteBuffer(ByteBuffer(bytes: bytes)))
                channel.write(part, promise: nil)
            }
            channel.write(HTTPClientRequestPart.end(nil), promise: nil)
        }
        channel.flush()
    }

    deinit { channel.close(promise: nil) }

    private static func inbox(
        of channel: any Channel,
        _ find: @escaping @Sendable (ChannelPipeline.SynchronousOperations) throws -> ReplyInbox
    ) async throws(HTTPClientError) -> ReplyInbox {
        do {
            return try await channel.eventLoop.submit { try find(channel.pipeline.syncOperations) }
                .get()
        } catch {
            throw .broken(cause: "\(error)")
        }
    }

    static func head(
        of request: HTTPRequest,
        keepsConnection: Bool = false
    ) -> HTTPRequestHead {
        var headers = HTTPHeaders([("Host", "waggle")])
        for header in request.headers { headers.add(name: header.name, value: header.value) }
        if !keepsConnection { headers.add(name: "Connection", value: "close") }
        switch request.body {
        case .whole(let bytes):
            if !bytes.isEmpty || request.method != "GET" && request.method != "HEAD" {
                headers.add(name: "Content-Length", value: String(bytes.count))
            }
        case .streamed(let length?): headers.add(name: "Content-Length", value: String(length))
        case .streamed(nil): headers.add(name: "Transfer-Encoding", value: "chunked")
        }
        return HTTPRequestHead(
            version: .http1_1,
            method: HTTPMethod(rawValue: request.method),
            uri: request.target,
            headers: headers
        )
    }

    /// Waits for the reply's status and headers.
    package func head() async throws(HTTPClientError) -> HTTPReplyHead {
        try await wait { $0.awaitHead() }
    }

    /// What has arrived of the body, or of the plain bytes, since the last call; nil at its
    /// end.
    package func next() async throws(HTTPClientError) -> [UInt8]? {
        guard let parts = try await wait({ $0.awaitParts() }) else { return nil }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(parts.reduce(0) { $0 + $1.readableBytes })
        for part in parts { bytes += part.readableBytesView }
        return bytes
    }

    /// Gives `send` the rest of the body, or of the plain bytes, without copying it.
    package func forward(to send: @escaping Sender) async throws(HTTPClientError) {
        let loop = channel.eventLoop
        try await wait { inbox in
            let done = loop.makePromise(of: Void.self)
            inbox.forward(to: send, done)
            return done.futureResult
        }
    }

    /// Sends a part of a streamed body, or plain bytes, once there is room for it.
    package func write(_ bytes: [UInt8]) async throws(HTTPClientError) {
        let buffer = ByteBuffer(bytes: bytes)
        try await send { channel, isRaw in
            isRaw
                ? channel.writeAndFlush(buffer)
                : channel.writeAndFlush(HTTPClientRequestPart.body(.byteBuffer(buffer)))
        }
    }

    /// Ends a streamed body; with plain bytes, closes the sending side only.
    package func finish() async throws(HTTPClientError) {
        try await send { channel, isRaw in
            isRaw
                ? channel.close(mode: .output)
                : channel.writeAndFlush(HTTPClientRequestPart.end(nil))
        }
    }

    /// Ends the exchange.
    ///
    /// Any thread may call it at any time, also repeatedly.
    package func close() { channel.close(promise: nil) }

    /// Ends the exchange after a time, unless the result is cancelled before.
    package func limit(milliseconds: Int64) -> Timer {
        let channel = channel
        let inbox = inbox
        return Timer(
            task: channel.eventLoop.scheduleTask(in: .milliseconds(milliseconds)) {
                inbox.fail(.timeout(milliseconds: milliseconds))
                channel.close(promise: nil)
            }
        )
    }

    /// A time limit that is still pending.
    package struct Timer: Sendable {
        fileprivate let task: Scheduled<Void>

        package func cancel() { task.cancel() }
    }

    private func send(
        _ body: @escaping @Sendable (any Channel, Bool) -> EventLoopFuture<Void>
    ) async throws(HTTPClientError) {
        let channel = channel
        let isRaw = isRaw
        do {
            try await withTaskCancellationHandler {
                try await channel.eventLoop.flatSubmit { body(channel, isRaw) }.get()
            } onCancel: {
                channel.close(promise: nil)
            }
        } catch {
            throw Task.isCancelled ? .cancelled : .broken(cause: "\(error)")
        }
    }

    private func wait<Value: Sendable>(
        _ ask: @escaping @Sendable (ReplyInbox) -> EventLoopFuture<Value>
    ) async throws(HTTPClientError) -> Value {
        let channel = channel
        let inbox = inbox
        do {
            return try await withTaskCancellationHandler {
                try await channel.eventLoop.flatSubmit { ask(inbox) }.get()
            } onCancel: {
                channel.close(promise: nil)
            }
        } catch {
            if Task.isCancelled { throw .cancelled }
            throw error as? HTTPClientError ?? .broken(cause: "\(error)")
        }
    }
}
