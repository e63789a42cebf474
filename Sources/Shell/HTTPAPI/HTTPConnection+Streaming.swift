import NIOCore
import NIOHTTP1

/// Streamed responses and raw answers.
extension HTTPConnection {
    /// What the source of a stream is taken to hold while its client does not read.
    private static let sourceBytes = 256 << 10

    /// What the task of the current request may do with this connection, from any thread.
    func callbacks(_ context: ChannelHandlerContext) -> HTTPExchange.Callbacks {
        let me = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        let channel = context.channel
        return HTTPExchange.Callbacks(
            respond: { response in
                me.eventLoop.execute {
                    let (connection, context) = me.value
                    connection.send(response, context)
                }
            },
            begin: { head, begun in
                me.eventLoop.execute {
                    let (connection, context) = me.value
                    begun(connection.begin(head, context))
                }
            },
            end: { isComplete in
                me.eventLoop.execute {
                    let (connection, context) = me.value
                    connection.end(isComplete, context)
                }
            },
            beginRaw: { begun in
                me.eventLoop.execute {
                    let (connection, context) = me.value
                    begun(connection.beginRaw(context))
                }
            },
            output: APIOutput(
                send: { parts in
                    me.eventLoop.flatSubmit {
                        let (connection, context) = me.value
                        return connection.stream(parts, context)
                    }
                },
                close: { channel.close(promise: nil) },
                addBacklog: { bytes in me.eventLoop.execute { me.value.0.addBacklog(bytes) } }
            )
        )
    }

    /// Sends the head of a streamed response; returns whether a body may follow.
    private func begin(_ response: APIResponse, _ context: ChannelHandlerContext) -> Bool {
        guard case .answering(let head, let task) = phase else { return false }
        let isOld = (head.version.major, head.version.minor) < (1, 1)
        // Without chunks only the end of the connection ends the body.
        if isOld { closeAfterResponse = true }
        var out = responseHead(response, to: head)
        if head.method == .HEAD || [204, 304].contains(response.status) {
            context.write(wrapOutboundOut(.head(out)), promise: nil)
            finish(context)
            return false
        }
        if isOld { out.version = .http1_0 }
        for name in ["Content-Length", "Transfer-Encoding"] { out.headers.remove(name: name) }
        phase = .streaming(task)
        context.writeAndFlush(wrapOutboundOut(.head(out)), promise: nil)
        limitPause(context)
        return true
    }

    /// Cancels the stream of a client that has stopped sending, unless it goes on soon.
    func limitPause(_ context: ChannelHandlerContext) {
        guard isInputClosed, case .streaming(let task) = phase else { return }
        timer?.cancel()
        let pause = TimeAmount.milliseconds(limits.halfClosedMilliseconds)
        timer = context.eventLoop.scheduleTask(in: pause) { task?.cancel() }
    }

    private func stream(
        _ parts: [ByteBuffer],
        _ context: ChannelHandlerContext
    ) -> EventLoopFuture<Void> {
        guard case .streaming = phase else {
            return context.eventLoop.makeFailedFuture(APIConnectionLost())
        }
        timer?.cancel()
        let written = context.writeAndFlush(parts) { wrapOutboundOut(.body(.byteBuffer($0))) }
        written.assumeIsolated().whenComplete { _ in self.limitPause(context) }
        return counting(parts, until: written, context.channel)
    }

    /// Counts parts as unread until they are written.
    private func counting(
        _ parts: [ByteBuffer],
        until written: EventLoopFuture<Void>,
        _ channel: any Channel
    ) -> EventLoopFuture<Void> {
        let bytes = parts.reduce(Self.sourceBytes) { $0 + $1.readableBytes }
        memory.hold(bytes + backlogBytes, for: channel)
        written.assumeIsolated().whenComplete { _ in self.memory.hold(0, for: channel) }
        return written
    }

    private func addBacklog(_ bytes: Int) {
        if case .streaming = phase { backlogBytes += bytes }
    }

    private func end(_ isComplete: Bool, _ context: ChannelHandlerContext) {
        guard case .streaming = phase else { return }
        if isComplete { finish(context) } else { context.close(promise: nil) }
    }

    private func beginRaw(_ context: ChannelHandlerContext) -> APIOutput? {
        guard case .answering(_, let task) = phase else { return nil }
        phase = .raw(task)
        let channel = context.channel
        let loop = context.eventLoop
        let me = NIOLoopBound(self, eventLoop: loop)
        return APIOutput(
            send: { parts in
                loop.flatSubmit {
                    me.value.rawSwitch.send(parts).map {
                        me.value.counting(parts, until: $0, channel)
                    }
                        ?? loop.makeFailedFuture(APIConnectionLost())
                }
            },
            close: { channel.close(promise: nil) },
            addBacklog: { _ in }
        )
    }

    func pass(_ part: HTTPServerRequestPart, to upload: APIInput) {
        switch part {
        case .head: break
        case .body(let bytes): if !upload.push(bytes.readableBytesView) { gate.close() }
        case .end:
            upload.finish()
            self.upload = nil
        }
    }

    /// Gives up the rest of a body that the handler reads in parts.
    func dropUpload() {
        upload?.breakOff()
        upload = nil
    }
}
