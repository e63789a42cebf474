import NIOCore

/// The first handler of a connection: it passes bytes to the HTTP parser, or around it.
///
/// The parser gets a request's head before the bytes that follow. So a request can take over its
/// connection with or without an `Upgrade` header, and the parser never sees another protocol.
final class RawSwitch: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = IOData
    typealias OutboundOut = ByteBuffer

    private static let headEnd = Array("\r\n\r\n".utf8)

    /// Whether a body is arriving, which need not be searched for the end of a head.
    var isInBody = false
    private var context: ChannelHandlerContext?
    /// How many bytes of `headEnd` were the last ones seen.
    private var matched = 0
    /// Whether the parser is reading bytes that end with a head.
    private var isAtHeadEnd = false
    private var input: APIInput?
    private var gate = ReadGate()

    /// Sends all further bytes of the client to the returned input.
    ///
    /// Returns nil for a pipelined request, after which the parser may have read on.
    func divert() -> APIInput? {
        guard isAtHeadEnd, let context else { return nil }
        input = ReadGate.input(for: context.channel)
        return input
    }

    /// Sends bytes without HTTP's framing; returns nil if the connection is closed.
    func send(_ parts: [ByteBuffer]) -> EventLoopFuture<Void>? {
        context?.writeAndFlush(parts, as: wrapOutboundOut)
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var rest = unwrapInboundIn(data)
        while input == nil, !isInBody, let count = headLength(in: rest),
            let head = rest.readSlice(length: count)
        {
            isAtHeadEnd = true
            context.fireChannelRead(wrapInboundOut(head))
            isAtHeadEnd = false
        }
        if rest.readableBytes == 0 { return }
        guard let input else { return context.fireChannelRead(wrapInboundOut(rest)) }
        if !input.push(rest.readableBytesView) { gate.close() }
    }

    /// The number of bytes up to the end of a head; nil if it does not end here.
    private func headLength(in buffer: ByteBuffer) -> Int? {
        for (offset, byte) in buffer.readableBytesView.enumerated() {
            matched = byte == Self.headEnd[matched] ? matched + 1 : byte == Self.headEnd[0] ? 1 : 0
            if matched == Self.headEnd.count {
                matched = 0
                return offset + 1
            }
        }
        return nil
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        // The HTTP handlers stop reading while they wait for a response.
        if input == nil { context.fireChannelReadComplete() } else { read(context: context) }
    }

    func read(context: ChannelHandlerContext) {
        if gate.admitsRead() { context.read() }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch (event, input) {
        case (ChannelEvent.inputClosed, let input?): input.finish()
        case (is ReadGate.Opening, .some): if gate.open() { context.read() }
        default: context.fireUserInboundEventTriggered(event)
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        input?.breakOff()
        context.fireChannelInactive()
    }
}
