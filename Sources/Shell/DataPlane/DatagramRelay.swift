import NIOCore
import NIOPosix
import Overlay

/// Relays the datagrams of one UDP port; each client has a socket towards the target.
final class DatagramRelay: ChannelDuplexHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>
    typealias OutboundIn = AddressedEnvelope<ByteBuffer>

    private struct Flow {
        let target: SocketAddress
        let channel: EventLoopFuture<any Channel>
    }

    /// As long as the kernel keeps a UDP flow.
    private static let idleTimeout = TimeAmount.seconds(120)

    private let port: NodePort
    private let relay: PortRelay
    private var flows: [SocketAddress: Flow] = [:]

    init(port: NodePort, relay: PortRelay) {
        self.port = port
        self.relay = relay
    }

    /// Closes the socket if it cannot have the address; `DatagramBootstrap` would leave it open.
    func bind(
        context: ChannelHandlerContext,
        to address: SocketAddress,
        promise: EventLoopPromise<Void>?
    ) {
        let channel = context.channel
        promise?.futureResult.whenFailure { _ in channel.close(promise: nil) }
        context.bind(to: address, promise: promise)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let datagram = Self.unwrapInboundIn(data)
        let client = datagram.remoteAddress
        guard let target = relay.target(of: port) else { return }
        if flows[client]?.target != target {
            flows.removeValue(forKey: client)?.channel.whenSuccess { $0.close(promise: nil) }
            guard relay.admit() else { return }
            open(from: client, to: target, context.channel)
        }
        flows[client]?.channel.whenSuccess { channel in
            if channel.isWritable { channel.writeAndFlush(datagram.data, promise: nil) }
        }
    }

    private func open(from client: SocketAddress, to target: SocketAddress, _ listener: any Channel)
    {
        let channel = DatagramBootstrap.relaying
            .channelInitializer { channel in
                channel.adding { IdleStateHandler(allTimeout: Self.idleTimeout) }
                    .flatMap { channel.adding { Replies(to: client, by: listener) } }
            }
            .connect(to: target)
        flows[client] = Flow(target: target, channel: channel)
        channel.flatMap(\.closeFuture).assumeIsolated().whenComplete { [self] _ in
            relay.release()
            if flows[client]?.channel === channel { flows[client] = nil }
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        for flow in flows.values { flow.channel.whenSuccess { $0.close(promise: nil) } }
    }

    /// Sends the target's datagrams back to one client.
    private final class Replies: ChannelInboundHandler {
        typealias InboundIn = AddressedEnvelope<ByteBuffer>

        private let client: SocketAddress
        private let listener: any Channel

        init(to client: SocketAddress, by listener: any Channel) {
            self.client = client
            self.listener = listener
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            guard listener.isWritable else { return }
            let reply = AddressedEnvelope(
                remoteAddress: client,
                data: Self.unwrapInboundIn(data).data
            )
            listener.writeAndFlush(reply, promise: nil)
        }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if event is IdleStateHandler.IdleStateEvent { context.close(promise: nil) }
        }
    }
}

extension DatagramBootstrap {
    /// For sockets that take datagrams of any size.
    static var relaying: DatagramBootstrap {
        DatagramBootstrap(group: PortRelay.threads)
            .channelOption(
                .recvAllocator,
                value: FixedSizeRecvByteBufferAllocator(capacity: 65_535)
            )
    }
}
