import NIOCore
import NIOPosix

/// Writes what one side of a relayed TCP connection reads to the other side.
final class StreamRelay: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let other: any Channel

    private init(to other: any Channel) { self.other = other }

    /// Connects to the target, and only then reads from the client.
    static func connect(_ client: any Channel, to target: SocketAddress) {
        ClientBootstrap(group: client.eventLoop)
            .channelOption(.allowRemoteHalfClosure, value: true)
            .channelOption(.socketOption(.so_keepalive), value: 1)
            .channelInitializer { server in
                server.adding { StreamRelay(to: client) }
                    .flatMap { client.adding { StreamRelay(to: server) } }
            }
            .connect(to: target)
            .flatMap { server in
                client.setOption(.autoRead, value: true).flatMapError { _ in server.close() }
            }
            .whenFailure { _ in client.close(promise: nil) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        other.write(Self.unwrapInboundIn(data), promise: nil)
    }

    func channelReadComplete(context: ChannelHandlerContext) { other.flush() }

    /// A slow reader slows down the writer, so buffers stay small.
    func channelWritabilityChanged(context: ChannelHandlerContext) {
        _ = other.setOption(.autoRead, value: context.channel.isWritable)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.inputClosed = event { closeOther(.output) }
    }

    func channelInactive(context: ChannelHandlerContext) { closeOther(.all) }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    /// Closes the other side after it has sent everything.
    private func closeOther(_ mode: CloseMode) {
        other.writeAndFlush(ByteBuffer()).whenComplete { [other] _ in
            other.close(mode: mode, promise: nil)
        }
    }
}
