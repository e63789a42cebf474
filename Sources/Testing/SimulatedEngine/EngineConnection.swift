import JSONWire
import NIOCore
import NIOHTTP1

/// One connection to the simulated engine.
final class EngineConnection: ChannelInboundHandler {
    typealias InboundIn = HTTPServerRequestPart

    private let engine: SimulatedEngine
    private var head: HTTPRequestHead?
    private var body: [UInt8] = []

    init(_ engine: SimulatedEngine) { self.engine = engine }

    func channelActive(context: ChannelHandlerContext) {
        let channel = context.channel
        engine.with { $0.connect(channel) }
    }

    func channelInactive(context: ChannelHandlerContext) {
        let channel = context.channel
        engine.with { $0.disconnect(channel) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head(let head): self.head = head
        case .body(let part): body += part.readableBytesView
        case .end:
            guard let head else { return }
            answer(head, context.channel)
            body = []
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }

    private func answer(_ head: HTTPRequestHead, _ channel: any Channel) {
        let request = EngineRequest(
            method: head.method.rawValue,
            target: head.uri,
            auth: head.headers.first(name: "X-Registry-Auth"),
            body: body
        )
        let (answer, latency) = engine.with { state -> (EngineAnswer?, Int64) in
            let latency = state.latencyMilliseconds
            switch state.takeFault(request.text) {
            case .refused(let status, let message)?: return (.failure(status, message), latency)
            case .hanging?: return (nil, latency)
            case .nonsense(let text)?: return (.bytes(Array(text.utf8)), latency)
            case .unanswered?:
                _ = state.answer(request)
                return (.nothing, latency)
            case nil: break
            }
            let answer = state.answer(request)
            if case .events(let labels) = answer {
                state.listen(EventStream(channel: channel, labels: labels))
            }
            if case .log(_, let id) = answer {
                state.sessions.followers[ObjectIdentifier(channel)] = (id, channel)
            }
            return (answer, latency)
        }
        guard let answer else { return }
        if case .nothing = answer { return channel.close(promise: nil) }
        if case .exec(let greeting) = answer {
            try? channel.pipeline.syncOperations.addHandler(
                ExecEcho(greeting: greeting),
                position: .first
            )
            return
        }
        let isLast = !head.isKeepAlive
        // Events may come at once, and need the head before them.
        if case .events = answer { return Self.send(answer, to: channel, isLast: isLast) }
        if case .log(let lines, _) = answer {
            Self.send(answer, to: channel, isLast: isLast)
            return Self.write(lines, to: channel)
        }
        if latency == 0 { return Self.send(answer, to: channel, isLast: isLast) }
        channel.eventLoop.scheduleTask(in: .milliseconds(latency)) {
            Self.send(answer, to: channel, isLast: isLast)
        }
    }

    private static func send(_ answer: EngineAnswer, to channel: any Channel, isLast: Bool) {
        var headers = HTTPHeaders([("Api-Version", "1.41"), ("Server", "Docker/20.10.24 (linux)")])
        var status = 200
        var bytes: [UInt8]? = []
        switch answer {
        case .json(let code, let value):
            status = code
            bytes = value.bytes + [0x0a]
            headers.add(name: "Content-Type", value: "application/json")
        case .empty(let code): status = code
        case .bytes(let content): bytes = content
        case .events, .log, .exec, .nothing: bytes = nil
        }
        let hasBody = status != 204 && status != 304
        if let bytes, hasBody { headers.add(name: "Content-Length", value: String(bytes.count)) }
        if isLast, bytes != nil { headers.add(name: "Connection", value: "close") }
        let head = HTTPResponseHead(
            version: .http1_1,
            status: HTTPResponseStatus(statusCode: status),
            headers: headers
        )
        channel.write(HTTPServerResponsePart.head(head), promise: nil)
        guard let bytes else { return channel.flush() }
        if hasBody, !bytes.isEmpty {
            let part = HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(bytes: bytes)))
            channel.write(part, promise: nil)
        }
        let isSent = channel.writeAndFlush(HTTPServerResponsePart.end(nil))
        if isLast { isSent.whenComplete { _ in channel.close(promise: nil) } }
    }

    /// Sends a part of an answer that has no end yet; nil ends it.
    static func write(_ bytes: [UInt8]?, to channel: any Channel) {
        guard let bytes else {
            return channel.writeAndFlush(HTTPServerResponsePart.end(nil), promise: nil)
        }
        let part = HTTPServerResponsePart.body(.byteBuffer(ByteBuffer(bytes: bytes)))
        channel.writeAndFlush(part, promise: nil)
    }
}
