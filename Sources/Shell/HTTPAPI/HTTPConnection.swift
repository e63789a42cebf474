import NIOCore
import NIOHTTP1

/// One connection: parses requests within their limits, has them answered and writes the responses.
///
///     idle ──head──▶ receiving ──end──▶ answering ──written──▶ idle
///       │                │                 │  └─▶ streaming ─▶ idle or closing
///       │                │                 └─▶ raw, until either side closes
///       └── garbage, too slow, too large, stop ────────────────▶ closing
///
/// A body that the handler reads in parts arrives in `answering` and `streaming`. NIO's pipeline
/// handler in front of this one delays a pipelined request until the previous response has been
/// written. In `closing` all further input is dropped.
final class HTTPConnection: ChannelDuplexHandler {
    typealias InboundIn = HTTPServerRequestPart
    typealias OutboundIn = HTTPServerResponsePart
    typealias OutboundOut = HTTPServerResponsePart

    /// Tells the connection that the server stops and accepts no further request.
    struct Stop: Sendable {}

    /// Maximum bytes of a response per write; each write restarts the idle timeout.
    private static let writeBytes = 256 << 10

    enum Phase {
        case idle
        case receiving(HTTPRequestHead, body: ByteBuffer, since: NIODeadline)
        case answering(HTTPRequestHead, Task<Void, Never>?)
        /// The head of a streamed response was sent.
        case streaming(Task<Void, Never>?)
        /// The handler writes bytes without HTTP.
        case raw(Task<Void, Never>?)
        case closing
    }

    let limits: APILimits
    let rawSwitch: RawSwitch
    private let handler: APIExchangeHandler
    private let tasks: HTTPTasks
    let memory: ClientMemory
    /// The size of the current request's body.
    private var bodyBytes = 0
    /// What the handler of a stream holds for the client, beside the part that is being written.
    var backlogBytes = 0
    var phase = Phase.idle
    var closeAfterResponse = false
    /// Whether the client has closed its sending side.
    var isInputClosed = false
    /// Receives the rest of the body that the handler reads in parts.
    var upload: APIInput?
    var gate = ReadGate()
    private var peer: APIPeer?
    var timer: Scheduled<Void>?

    init(
        _ limits: APILimits,
        rawSwitch: RawSwitch,
        handler: APIExchangeHandler,
        tasks: HTTPTasks,
        memory: ClientMemory
    ) {
        self.memory = memory
        self.limits = limits
        self.rawSwitch = rawSwitch
        self.handler = handler
        self.tasks = tasks
    }

    func channelActive(context: ChannelHandlerContext) {
        startTimer(context)
        let me = NIOLoopBound(self, eventLoop: context.eventLoop)
        APIPeer.find(of: context.channel) { me.value.peer = $0 }
        context.fireChannelActive()
    }

    func channelInactive(context: ChannelHandlerContext) {
        switch phase {
        case .answering(_, let task), .streaming(let task), .raw(let task): task?.cancel()
        case .idle, .receiving, .closing: break
        }
        upload?.breakOff()
        release(context)
        phase = .closing
        timer?.cancel()
        context.fireChannelInactive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let part = unwrapInboundIn(data)
        if case .end = part { rawSwitch.isInBody = false } else { rawSwitch.isInBody = true }
        if let upload {
            pass(part, to: upload)
            return
        }
        switch (part, phase) {
        case (.head(let head), .idle): begin(head, context)
        case (.body(let part), .receiving(let head, var body, let since)):
            // Move the buffer out of `phase` first, so that appending does not copy it.
            phase = .closing
            guard body.readableBytes + part.readableBytes <= limits.bodyBytesMax else {
                refuse(context, tooLarge)
                return
            }
            guard resizeBody(to: body.readableBytes + part.readableBytes) else {
                return refuse(
                    context,
                    .failure(503, "too many large requests at once; try again later")
                )
            }
            body.writeImmutableBuffer(part)
            phase = .receiving(head, body: body, since: since)
            startTimer(context)
        case (.end, .receiving(let head, let body, _)): post(head, body, .empty, context)
        default: break
        }
    }

    func read(context: ChannelHandlerContext) {
        if gate.admitsRead() { context.read() }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        switch (phase, error) {
        case (.idle, HTTPParserError.headerOverflow), (.receiving, HTTPParserError.headerOverflow):
            refuse(
                context,
                .failure(431, "the headers are larger than \(limits.headBytesMax) bytes")
            )
        case (.idle, is HTTPParserError), (.receiving, is HTTPParserError):
            refuse(context, .failure(400, "invalid HTTP request"))
        default: context.close(promise: nil)
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        switch event {
        case is Stop, ChannelEvent.inputClosed:
            isInputClosed = isInputClosed || !(event is Stop)
            switch phase {
            case .idle, .receiving, .raw: context.close(promise: nil)
            case .answering: closeAfterResponse = true
            case .streaming:
                closeAfterResponse = true
                limitPause(context)
            case .closing: break
            }
        case is ReadGate.Opening: if gate.open() { context.read() }
        default: context.fireUserInboundEventTriggered(event)
        }
    }

    private func begin(_ head: HTTPRequestHead, _ context: ChannelHandlerContext) {
        // After CONNECT and Upgrade NIO's parser treats the remaining bytes as another protocol.
        closeAfterResponse =
            !head.isKeepAlive || head.method == .CONNECT || head.headers.contains(name: "Upgrade")
        phase = .receiving(head, body: ByteBuffer(), since: .now())
        let mode = handler.bodyMode.flatMap { request(head, ByteBuffer()).map($0) } ?? .collected
        if mode == .raw { return divert(head, context) }
        let hasBody =
            head.headers.contains(name: "Transfer-Encoding")
            || head.headers.first(name: "Content-Length") ?? "0" != "0"
        let isStreamed = mode == .streamed && hasBody
        if !isStreamed, let text = head.headers.first(name: "Content-Length"),
            let bytes = Int(text), bytes > limits.bodyBytesMax
        {
            refuse(context, tooLarge)
            return
        }
        // Case-insensitive, and ignored in HTTP/1.0 (RFC 9110 §10.1.1).
        if (head.version.major, head.version.minor) >= (1, 1),
            head.headers[canonicalForm: "Expect"].contains(where: {
                $0.lowercased() == "100-continue"
            })
        {
            let go = HTTPResponseHead(version: head.version, status: .continue)
            context.writeAndFlush(wrapOutboundOut(.head(go)), promise: nil)
        }
        if isStreamed {
            let upload = ReadGate.input(for: context.channel)
            self.upload = upload
            post(head, ByteBuffer(), upload, context)
        } else {
            startTimer(context)
        }
    }

    /// Gives the handler all bytes that follow the head.
    private func divert(_ head: HTTPRequestHead, _ context: ChannelHandlerContext) {
        guard let input = rawSwitch.divert() else {
            return refuse(context, .failure(400, "this request cannot be pipelined"))
        }
        closeAfterResponse = true
        post(head, ByteBuffer(), input, context)
    }

    private func request(_ head: HTTPRequestHead, _ body: ByteBuffer) -> APIRequest? {
        var request = APIRequest(
            method: head.method == .HEAD ? "GET" : head.method.rawValue,
            target: head.uri,
            body: Array(body.readableBytesView)
        )
        request?.isHead = head.method == .HEAD
        request?.peer = peer
        request?.sentTarget = head.uri
        request?.headers = head.headers.map { APIHeader($0.name, $0.value) }
        return request
    }

    private func resizeBody(to bytes: Int) -> Bool {
        guard memory.resizeBody(from: bodyBytes, to: bytes) else { return false }
        bodyBytes = bytes
        return true
    }

    /// Notes that the request and its response are over.
    private func release(_ context: ChannelHandlerContext) {
        _ = resizeBody(to: 0)
        backlogBytes = 0
        memory.hold(0, for: context.channel)
    }

    private var tooLarge: APIResponse {
        .failure(413, "the body is larger than \(limits.bodyBytesMax) bytes")
    }

    /// Starts the task that answers the request.
    private func post(
        _ head: HTTPRequestHead,
        _ body: ByteBuffer,
        _ input: APIInput,
        _ context: ChannelHandlerContext
    ) {
        timer?.cancel()
        phase = .answering(head, nil)
        guard let request = request(head, body) else {
            send(.failure(400, "the path or query has an invalid escape"), context)
            return
        }
        let exchange = HTTPExchange(
            request: request,
            input: input,
            handler: handler,
            callbacks: callbacks(context)
        )
        if let task = tasks.start({ await exchange.answer() }) {
            phase = .answering(head, task)
        } else {
            closeAfterResponse = true
            send(.failure(503, "the server is stopping"), context)
        }
    }

    /// Writes the response to the current request, if the connection is still open.
    func send(_ response: APIResponse, _ context: ChannelHandlerContext) {
        guard case .answering(let head, _) = phase else { return }
        let out = responseHead(response, to: head)
        context.write(wrapOutboundOut(.head(out)), promise: nil)
        let isBare = head.method == .HEAD || response.status == 204
        write(isBare ? ByteBuffer() : ByteBuffer(bytes: response.body), context)
    }

    func responseHead(
        _ response: APIResponse,
        to head: HTTPRequestHead?
    ) -> HTTPResponseHead {
        // The rest of a request cannot be told from the next one.
        if upload != nil { closeAfterResponse = true }
        var headers = HTTPHeaders()
        if !response.contentType.isEmpty {
            headers.add(name: "Content-Type", value: response.contentType)
        }
        if response.status != 204 {
            headers.add(name: "Content-Length", value: String(response.body.count))
        }
        for header in response.headers { headers.add(name: header.name, value: header.value) }
        if closeAfterResponse {
            headers.add(name: "Connection", value: "close")
        } else if let head, head.version.minor == 0 {
            headers.add(name: "Connection", value: "keep-alive")
        }
        return HTTPResponseHead(
            version: .http1_1,
            status: HTTPResponseStatus(statusCode: response.status),
            headers: headers
        )
    }

    /// Writes the rest of a body in parts, each within the idle timeout, then its end.
    private func write(_ rest: ByteBuffer, _ context: ChannelHandlerContext) {
        var rest = rest
        startTimer(context)
        let step = rest.readSlice(length: min(rest.readableBytes, Self.writeBytes)) ?? ByteBuffer()
        let part = wrapOutboundOut(.body(.byteBuffer(step)))
        if rest.readableBytes == 0 {
            // One system call sends the last part with the head or the end.
            if step.readableBytes > 0 { context.write(part, promise: nil) }
            // The end lets in what follows, which may be garbage that closes the connection.
            if closeAfterResponse { context.flush() }
            finish(context)
            return
        }
        let me = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        let later = rest
        memory.hold(rest.capacity, for: context.channel)
        context.writeAndFlush(part).whenSuccess {
            // Continue through the event loop; direct recursion would grow the stack with each
            // part.
            me.eventLoop.execute {
                let (connection, context) = me.value
                connection.write(later, context)
            }
        }
    }

    /// Ends the response.
    func finish(_ context: ChannelHandlerContext) {
        let closes = closeAfterResponse
        if closes { dropUpload() }
        release(context)
        // The handler may have left a body unread.
        if gate.open() { context.read() }
        // Change the phase before writing the end, which lets the next pipelined request in.
        phase = closes ? .closing : .idle
        startTimer(context)
        let written = context.writeAndFlush(wrapOutboundOut(.end(nil)))
        if closes { closeAfter(written, context) }
    }

    /// Rejects an invalid or oversized request and closes the connection.
    private func refuse(_ context: ChannelHandlerContext, _ response: APIResponse) {
        phase = .closing
        release(context)
        closeAfterResponse = true
        startTimer(context)
        context.write(wrapOutboundOut(.head(responseHead(response, to: nil))), promise: nil)
        let body = ByteBuffer(bytes: response.body)
        context.write(wrapOutboundOut(.body(.byteBuffer(body))), promise: nil)
        closeAfter(context.writeAndFlush(wrapOutboundOut(.end(nil))), context)
    }

    private func closeAfter(_ written: EventLoopFuture<Void>, _ context: ChannelHandlerContext) {
        let channel = context.channel
        written.whenComplete { _ in channel.close(promise: nil) }
    }

    /// Restarts the idle timeout; a body also has its own deadline.
    private func startTimer(_ context: ChannelHandlerContext) {
        timer?.cancel()
        var deadline = NIODeadline.now() + .milliseconds(limits.idleMilliseconds)
        if case .receiving(_, _, let since) = phase {
            deadline = min(deadline, since + .milliseconds(limits.bodyMilliseconds))
        }
        let channel = context.channel
        timer = context.eventLoop.scheduleTask(deadline: deadline) { channel.close(promise: nil) }
    }
}
