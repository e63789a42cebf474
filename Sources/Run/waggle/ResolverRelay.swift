import Base
import HTTPAPI
import NIOCore
import NIOPosix
import Terminal

/// A DNS server on loopback whose queries the daemon passes to a resolver on another node.
struct ResolverRelay: Sendable {
    private static let loopback = IPv4Address(127, 0, 0, 1)
    private static let attemptsMax = 16

    /// What `--from` names.
    let from: String
    let daemon: APIClient
    /// The server to ask from the container; nil for its resolver.
    var server: SocketEndpoint?

    /// Serves UDP and TCP at one port while `body` runs.
    func run<Value>(_ body: (SocketEndpoint) async throws -> Value) async throws -> Value {
        var attempts = 0
        while true {
            let listener = try await ServerBootstrap(group: .singletonMultiThreadedEventLoopGroup)
                .childChannelInitializer { add(RelayedStream(relay: self), to: $0) }
                .bind(host: "\(Self.loopback)", port: 0).get()
            defer { listener.close(promise: nil) }
            let port = listener.localAddress?.port ?? 0
            let datagrams: any Channel
            do {
                datagrams = try await DatagramBootstrap(
                    group: .singletonMultiThreadedEventLoopGroup
                )
                .channelInitializer { add(RelayedDatagrams(relay: self), to: $0) }
                .bind(host: "\(Self.loopback)", port: port).get()
            } catch  where attempts < Self.attemptsMax {
                // The port is free for TCP only.
                attempts += 1
                continue
            }
            defer { datagrams.close(promise: nil) }
            return try await body(SocketEndpoint(address: .v4(Self.loopback), port: UInt16(port)))
        }
    }

    private func add(
        _ handler: @autoclosure () -> any ChannelHandler,
        to channel: any Channel
    ) -> EventLoopFuture<Void> {
        channel.eventLoop.makeCompletedFuture {
            try channel.pipeline.syncOperations.addHandler(handler())
        }
    }

    /// The resolver's reply; after a failure, which it prints, SERVFAIL, or nothing for a `server`.
    fileprivate func reply(to message: [UInt8], isStream: Bool) async -> [UInt8] {
        do {
            let query: [APIRequest.Parameter] = [
                .init("from", from), .init("tcp", "\(isStream)"),
                .init("server", server.map { "\($0)" } ?? ""),
            ]
            return try await LocalAPI(client: daemon, words: []).send(
                "POST",
                ["swarm", "query"],
                query: query,
                body: message
            ).body
        } catch {
            Console.complain((error as? CommandFailure)?.line ?? "waggle: \(error)")
            return message.count < 12 || server != nil
                ? [] : message[..<2] + [message[2] | 0x80, 2] + message[4...]
        }
    }
}

private final class RelayedDatagrams: ChannelInboundHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>

    private let relay: ResolverRelay

    init(relay: ResolverRelay) { self.relay = relay }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        Task { [relay, channel = context.channel, query = unwrapInboundIn(data)] in
            let reply = await relay.reply(to: Array(query.data.readableBytesView), isStream: false)
            if reply.isEmpty { return }
            let envelope = AddressedEnvelope(
                remoteAddress: query.remoteAddress,
                data: ByteBuffer(bytes: reply)
            )
            channel.writeAndFlush(envelope, promise: nil)
        }
    }
}

private final class RelayedStream: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let relay: ResolverRelay
    private var received = ByteBuffer()

    init(relay: ResolverRelay) { self.relay = relay }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        received.writeImmutableBuffer(unwrapInboundIn(data))
        while let frame = received.readLengthPrefixedSlice(as: UInt16.self) {
            Task { [relay, channel = context.channel] in
                let reply = await relay.reply(to: Array(frame.readableBytesView), isStream: true)
                if reply.isEmpty { return channel.close(promise: nil) }
                var out = ByteBuffer(integer: UInt16(clamping: reply.count))
                out.writeBytes(reply)
                channel.writeAndFlush(out, promise: nil)
            }
        }
        received.discardReadBytes()
    }
}
