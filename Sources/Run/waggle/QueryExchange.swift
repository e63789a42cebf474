package import Base
import NIOCore
import NIOPosix
import LinuxSystem

/// A reply, its server, its transport and the time it took.
package struct QueryReply: Hashable, Sendable {
    package var bytes: [UInt8]
    package var server: SocketEndpoint
    package var isOverTCP: Bool
    package var milliseconds: Int64

    package init(bytes: [UInt8], server: SocketEndpoint, isOverTCP: Bool, milliseconds: Int64) {
        self.bytes = bytes
        self.server = server
        self.isOverTCP = isOverTCP
        self.milliseconds = milliseconds
    }
}

/// Reason for a missing reply.
package enum QueryError: Error, Hashable, Sendable, CustomStringConvertible {
    case timeout(seconds: Int64)
    /// The system's error text.
    case network(String)
    /// The connection ended before a complete reply.
    case ended

    init(_ error: any Error) {
        switch error {
        case let error as QueryError: self = error
        case let error as IOError:
            self = .network(SystemError.text(of: error.errnoCode))
        default: self = .network("\(error)")
        }
    }

    package var description: String {
        switch self {
        case .timeout(let seconds): "no reply within \(seconds) s"
        case .network(let cause): cause
        case .ended: "the connection was closed without a reply"
        }
    }
}

/// Sends one query to one server; over UDP it retransmits after half of the timeout and repeats a
/// truncated query over TCP.
package struct QueryExchange: Sendable {
    /// Timeout of each transport.
    private static let timeoutSeconds: Int64 = 5

    package let server: SocketEndpoint
    private let scope: InterfaceScope?

    /// `scope`: the interface of a link-local server.
    package init(server: SocketEndpoint, scope: InterfaceScope? = nil) {
        self.server = server
        self.scope = scope
    }

    private func address() throws -> SocketAddress {
        let port = Int(server.port)
        guard let scope else {
            return try SocketAddress(ipAddress: "\(server.address)", port: port)
        }
        // Only the C library resolves an interface name. An address causes no lookup.
        return try SocketAddress.makeAddressResolvingHost("\(server.address)%\(scope)", port: port)
    }

    /// Throws: `QueryError`.
    package func ask(
        _ message: QueryMessage,
        overTCP: Bool
    ) async throws(QueryError) -> QueryReply {
        let threads = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let result: Result<QueryReply, QueryError>
        do throws(QueryError) {
            var reply = try await once(message, overTCP: overTCP, threads)
            let isTruncated = reply.bytes[2] & 2 != 0
            if !overTCP, isTruncated { reply = try await once(message, overTCP: true, threads) }
            result = .success(reply)
        } catch {
            result = .failure(error)
        }
        try? await threads.shutdownGracefully()
        return try result.get()
    }

    private func once(
        _ message: QueryMessage,
        overTCP: Bool,
        _ threads: MultiThreadedEventLoopGroup
    ) async throws(QueryError) -> QueryReply {
        let loop = threads.next()
        let start = NIODeadline.now()
        let answer = loop.makePromise(of: [UInt8].self)
        let limit = TimeAmount.seconds(Self.timeoutSeconds)
        let timer = loop.scheduleTask(in: limit) {
            answer.fail(QueryError.timeout(seconds: Self.timeoutSeconds))
        }
        defer { timer.cancel() }
        do {
            let address = try self.address()
            if overTCP {
                try await connect(message, to: address, threads, answer)
            } else {
                try await send(message, to: address, threads, answer)
            }
        } catch {
            // A promise ignores its second completion, so an earlier timeout stays.
            answer.fail(QueryError(error))
        }
        do {
            let bytes = try await answer.futureResult.get()
            return QueryReply(
                bytes: bytes,
                server: server,
                isOverTCP: overTCP,
                milliseconds: (NIODeadline.now() - start).nanoseconds / 1_000_000
            )
        } catch {
            throw QueryError(error)
        }
    }

    private func send(
        _ message: QueryMessage,
        to address: SocketAddress,
        _ threads: MultiThreadedEventLoopGroup,
        _ answer: EventLoopPromise<[UInt8]>
    ) async throws {
        let bytes = ByteBuffer(bytes: message.bytes)
        let channel = try await DatagramBootstrap(group: threads)
            .channelOption(
                .recvAllocator,
                value: FixedSizeRecvByteBufferAllocator(capacity: 65_535)
            )
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        DatagramReply(message: message, answer: answer)
                    )
                }
            }
            .connect(to: address).get()
        answer.futureResult.whenComplete { _ in channel.close(promise: nil) }
        for delay in [0, Self.timeoutSeconds * 500] {
            channel.eventLoop.scheduleTask(in: .milliseconds(delay)) {
                guard channel.isActive else { return }
                let datagram = AddressedEnvelope(remoteAddress: address, data: bytes)
                channel.writeAndFlush(datagram, promise: nil)
            }
        }
    }

    private func connect(
        _ message: QueryMessage,
        to address: SocketAddress,
        _ threads: MultiThreadedEventLoopGroup,
        _ answer: EventLoopPromise<[UInt8]>
    ) async throws {
        let channel = try await ClientBootstrap(group: threads)
            .connectTimeout(.seconds(Self.timeoutSeconds))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(
                        StreamReply(message: message, answer: answer)
                    )
                }
            }
            .connect(to: address).get()
        answer.futureResult.whenComplete { _ in channel.close(promise: nil) }
        let bytes = message.bytes
        var out = ByteBuffer()
        out.writeInteger(UInt16(bytes.count))
        out.writeBytes(bytes)
        channel.writeAndFlush(out, promise: nil)
    }
}

/// Accepts the first datagram that answers the query and drops the others.
private final class DatagramReply: ChannelInboundHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>

    private let message: QueryMessage
    private let answer: EventLoopPromise<[UInt8]>

    init(message: QueryMessage, answer: EventLoopPromise<[UInt8]>) {
        self.message = message
        self.answer = answer
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = Array(unwrapInboundIn(data).data.readableBytesView)
        if message.isAnswered(by: bytes) { answer.succeed(bytes) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        answer.fail(QueryError(error))
    }

    func channelInactive(context: ChannelHandlerContext) { answer.fail(QueryError.ended) }
}

/// Accepts the first framed message of a connection (RFC 1035 §4.2.2) that answers the query.
private final class StreamReply: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let message: QueryMessage
    private let answer: EventLoopPromise<[UInt8]>
    private var received = ByteBuffer()

    init(message: QueryMessage, answer: EventLoopPromise<[UInt8]>) {
        self.message = message
        self.answer = answer
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received.writeImmutableBuffer(unwrapInboundIn(data))
        while let frame = received.readLengthPrefixedSlice(as: UInt16.self) {
            let bytes = Array(frame.readableBytesView)
            if message.isAnswered(by: bytes) { answer.succeed(bytes) }
        }
        received.discardReadBytes()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        answer.fail(QueryError(error))
    }

    func channelInactive(context: ChannelHandlerContext) { answer.fail(QueryError.ended) }
}
