import NIOCore
import NIOHTTP1

/// Passes the parts of a reply to its inbox.
final class ReplyHandler: ChannelInboundHandler {
    typealias InboundIn = HTTPClientResponsePart

    let inbox: ReplyInbox

    private init(_ inbox: ReplyInbox) { self.inbox = inbox }

    static func install(on channel: any Channel, headBytesMax: Int) throws {
        try channel.pipeline.syncOperations.addHandlers([
            HTTPRequestEncoder(), decoder(headBytesMax: headBytesMax),
            ReplyHandler(ReplyInbox(channel)),
        ])
    }

    static func decoder(headBytesMax: Int) -> ByteToMessageHandler<HTTPResponseDecoder> {
        var limits = NIOHTTPDecoderLimitConfiguration()
        limits.maxHeaderFieldSize = headBytesMax
        limits.maxHeaderListSize = headBytesMax
        limits.maxHeaderFieldCount = 256
        return ByteToMessageHandler(HTTPResponseDecoder(limitConfiguration: limits))
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): inbox.receive(HTTPReplyHead(head))
        case .body(let part): inbox.receive(part)
        case .end:
            inbox.finish()
            context.close(promise: nil)
        }
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        inbox.deliver()
        if inbox.hasRoom { context.read() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        inbox.fail(.broken(cause: "\(error)"))
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) {
        inbox.fail(.broken(cause: "the server closed it"))
    }
}

/// Passes plain bytes to the inbox.
final class BytesHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    let inbox: ReplyInbox

    init(_ inbox: ReplyInbox) { self.inbox = inbox }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        inbox.receive(unwrapInboundIn(data))
        inbox.deliver()
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if inbox.hasRoom { context.read() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        inbox.fail(.broken(cause: "\(error)"))
        context.close(promise: nil)
    }

    func channelInactive(context: ChannelHandlerContext) { inbox.finish() }
}
