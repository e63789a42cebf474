import NIOCore

/// The server's open connections; only the event loop accesses them.
final class HTTPConnections: Sendable {
    let loop: any EventLoop
    let memory: NIOLoopBoundBox<ClientMemory>
    private let limits: APILimits
    private let open: NIOLoopBoundBox<[ObjectIdentifier: any Channel]>

    init(loop: any EventLoop, limits: APILimits, onRelease: @escaping @Sendable () -> Void) {
        memory = .makeBoxSendingValue(
            ClientMemory(limits, on: loop, onRelease: onRelease),
            eventLoop: loop
        )
        self.loop = loop
        self.limits = limits
        open = NIOLoopBoundBox.makeBoxSendingValue([:], eventLoop: loop)
    }

    /// Adds a channel until it closes; returns false at the limit.
    func admit(_ channel: any Channel) -> Bool {
        guard open.value.count < limits.connectionCountMax else { return false }
        let key = ObjectIdentifier(channel)
        open.value[key] = channel
        channel.closeFuture.whenComplete { _ in self.open.value[key] = nil }
        return true
    }

    /// Closes idle connections at once and busy ones after their response or at the timeout.
    func drain(milliseconds: Int64) async {
        let closings = loop.submit {
            let channels = Array(self.open.value.values)
            for channel in channels {
                channel.pipeline.fireUserInboundEventTriggered(HTTPConnection.Stop())
            }
            return channels.map { $0.closeFuture }
        }
        guard let closings = try? await closings.get(), !closings.isEmpty else { return }
        let force = loop.scheduleTask(in: .milliseconds(milliseconds)) {
            for channel in self.open.value.values { channel.close(promise: nil) }
        }
        try? await EventLoopFuture.andAllComplete(closings, on: loop).get()
        force.cancel()
    }
}

/// Answers a connection above the limit with 503 after its request; clients treat an earlier
/// response as an error.
final class HTTPOverflow: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let patience: TimeAmount
    private var isAnswered = false
    private var timer: Scheduled<Void>?

    init(_ limits: APILimits) {
        patience = .milliseconds(limits.overflowMilliseconds)
    }

    func channelActive(context: ChannelHandlerContext) {
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(in: patience) { channel.close(promise: nil) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if isAnswered { return }
        isAnswered = true
        let body = APIResponse.failure(503, "too many connections; try again later").body
        var out = ByteBuffer(
            string: "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\n"
                + "Content-Type: application/json\r\nContent-Length: \(body.count)\r\n\r\n"
        )
        out.writeBytes(body)
        let channel = context.channel
        context.writeAndFlush(wrapOutboundOut(out)).whenComplete { _ in
            channel.close(promise: nil)
        }
    }

    func channelInactive(context: ChannelHandlerContext) { timer?.cancel() }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case ChannelEvent.inputClosed = event { context.close(promise: nil) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}
