package import NIOCore
import NIOHTTP1
import NIOPosix

/// A client for a server on a unix socket, such as a container engine.
///
/// A request has a connection of its own, so that a long answer delays no other one; one that only
/// reads uses the kept connection if that is free. A streamed answer is read only as fast as its
/// caller takes it. Cancelling the caller's task closes the connection.
package struct HTTPClient: Sendable {
    /// Limits on what a server can make the client keep.
    package struct Limits: Hashable, Sendable {
        /// Maximum size of a reply's status line and headers together.
        package var headBytesMax = 64 << 10
        /// Maximum size of a body that is collected; streamed bodies have no limit.
        package var bodyBytesMax = 64 << 20
        package var connectMilliseconds: Int64 = 5_000

        package init() {}
    }

    package let socketPath: String
    package let limits: Limits
    /// With a port, `socketPath` is a host.
    private var port: Int?
    private let kept = KeptConnection()

    /// One thread for all clients; it lives as long as the process.
    private static let threads = MultiThreadedEventLoopGroup(numberOfThreads: 1)

    /// Starts the thread that serves all clients of this process, if it does not run yet.
    ///
    /// A daemon calls it at its start: the thread needs descriptors, and NIO ends the process if
    /// there are none left.
    package static func prepare() { _ = threads }

    package init(socketPath: String, limits: Limits = Limits()) {
        self.socketPath = socketPath
        self.limits = limits
    }

    /// A client of a server at a TCP port.
    package init(host: String, port: Int, limits: Limits) {
        self.init(socketPath: host, limits: limits)
        self.port = port
    }

    /// Sends a request and collects the reply.
    ///
    /// The timeout covers the whole exchange.
    package func send(
        _ request: HTTPRequest,
        timeoutMilliseconds: Int64
    ) async throws(HTTPClientError) -> HTTPReply {
        if request.method == "GET", request.body == .whole([]) {
            let reply = try await kept.send(request, timeoutMilliseconds: timeoutMilliseconds) {
                () async throws(HTTPClientError) in try await connectForReplies()
            }
            if let reply { return reply }
        }
        let call = try await begin(request)
        let timer = call.limit(milliseconds: timeoutMilliseconds)
        defer {
            timer.cancel()
            call.close()
        }
        let head = try await call.head()
        var body: [UInt8] = []
        while let part = try await call.next() {
            guard body.count + part.count <= limits.bodyBytesMax else {
                throw .tooLarge(bytesMax: limits.bodyBytesMax)
            }
            body += part
        }
        return HTTPReply(head: head, body: body)
    }

    /// Sends a request and waits for the reply's head; the caller takes the body in parts.
    package func open(
        _ request: HTTPRequest,
        timeoutMilliseconds: Int64
    ) async throws(HTTPClientError) -> (head: HTTPReplyHead, call: HTTPCall) {
        let call = try await begin(request)
        let timer = call.limit(milliseconds: timeoutMilliseconds)
        defer { timer.cancel() }
        return (try await call.head(), call)
    }

    /// Connects and sends the head of a request, and its body if that is whole.
    package func begin(_ request: HTTPRequest) async throws(HTTPClientError) -> HTTPCall {
        let headBytesMax = limits.headBytesMax
        let channel = try await connect(readsAlways: false) { channel in
            try ReplyHandler.install(on: channel, headBytesMax: headBytesMax)
        }
        return try await HTTPCall(channel, request)
    }

    /// Opens a connection on which the caller sends and receives plain bytes.
    ///
    /// `loop`: that of a connection to which the bytes are forwarded, so that they stay on one
    /// thread. The call must end before the loop does.
    package func connectRaw(
        on loop: (any EventLoop)? = nil
    ) async throws(HTTPClientError) -> HTTPCall {
        let channel = try await connect(on: loop, readsAlways: false) { channel in
            try channel.pipeline.syncOperations.addHandler(BytesHandler(ReplyInbox(channel)))
        }
        return try await HTTPCall(raw: channel)
    }

    private func connectForReplies() async throws(HTTPClientError) -> any Channel {
        let limits = limits
        return try await connect(readsAlways: true) { channel in
            let pipeline = channel.pipeline.syncOperations
            try pipeline.addHandler(HTTPRequestEncoder())
            try pipeline.addHandler(ReplyHandler.decoder(headBytesMax: limits.headBytesMax))
            try pipeline.addHandler(ReplyCollector(bodyBytesMax: limits.bodyBytesMax))
        }
    }

    /// `prepare`: installs the channel's handlers.
    private func connect(
        on loop: (any EventLoop)? = nil,
        readsAlways: Bool,
        _ prepare: @escaping @Sendable (any Channel) throws -> Void
    ) async throws(HTTPClientError) -> any Channel {
        let bootstrap = ClientBootstrap(group: loop ?? Self.threads.next())
            .connectTimeout(.milliseconds(limits.connectMilliseconds))
            .channelOption(.autoRead, value: readsAlways)
            // One read takes all that a socket holds, so that an image is passed on in few parts.
            .channelOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(minimum: 64, initial: 2048, maximum: 1 << 18)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture { try prepare(channel) }
            }
        let channel: any Channel
        do {
            channel = try await
                (port.map { bootstrap.connect(host: socketPath, port: $0) }
                ?? bootstrap.connect(unixDomainSocketPath: socketPath)).get()
        } catch {
            throw .unreachable(path: socketPath, cause: ConnectFailure(error))
        }
        if Task.isCancelled {
            channel.close(promise: nil)
            throw .cancelled
        }
        return channel
    }
}
