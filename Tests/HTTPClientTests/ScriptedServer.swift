import Foundation
import InProcess
import NIOCore
import NIOPosix
import Synchronization
import Testing

/// A server on a unix socket that sends prepared bytes, whatever it is asked.
final class ScriptedServer: Sendable {
    /// What the server does once a request's head has arrived.
    enum Answer: Sendable {
        /// Sends each part in a write of its own, then closes or keeps the connection.
        ///
        /// It waits until the request contains `after`.
        case parts([String], closes: Bool, after: String = "\r\n\r\n")
        /// Sends this and then everything back that arrives; closes when the client has.
        case echo(String)
        case nothing
        /// Sends this and takes no more input, so that the client's next write fails.
        case refusal(String)
        /// Sends a body of so many bytes at once.
        case flood(Int)
    }

    let path: String
    private let listener: any Channel
    private let received: Received

    private final class Received: Sendable {
        let bytes = Mutex<[UInt8]>([])
        let ended = Mutex(0)
        let isFlushed = Mutex(false)
    }

    private init(_ path: String, _ listener: any Channel, _ received: Received) {
        self.path = path
        self.listener = listener
        self.received = received
    }

    static func run<Result>(
        _ answer: Answer,
        _ body: (ScriptedServer) async throws -> Result
    ) async throws -> Result {
        let path = FileManager.default.temporaryDirectory
            .appending(path: "waggle-\(UUID().uuidString.prefix(8)).sock").path
        let received = Received()
        let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
            .childChannelOption(.allowRemoteHalfClosure, value: true)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(Script(answer, received))
                }
            }
            .bind(unixDomainSocketPath: path, cleanupExistingSocketFile: true).get()
        let server = ScriptedServer(path, listener, received)
        do {
            let result = try await body(server)
            try await listener.close()
            return result
        } catch {
            try? await listener.close()
            throw error
        }
    }

    func wait(until holds: () -> Bool) async throws {
        let isThere = try await Patience.wait { holds() }
        #expect(isThere)
    }

    /// Everything that clients have sent.
    var text: String { received.bytes.withLock { String(decoding: $0, as: UTF8.self) } }
    /// How many clients have closed their connection.
    var endedCount: Int { received.ended.withLock { $0 } }

    /// Whether the kernel has taken the whole flood.
    var isFlushed: Bool { received.isFlushed.withLock { $0 } }

    private final class Script: ChannelInboundHandler {
        typealias InboundIn = ByteBuffer

        private let answer: Answer
        private let received: Received
        private var head: [UInt8] = []
        private var isAnswered = false

        init(_ answer: Answer, _ received: Received) {
            self.answer = answer
            self.received = received
        }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let part = unwrapInboundIn(data)
            received.bytes.withLock { $0 += part.readableBytesView }
            if isAnswered {
                if case .echo = answer { context.writeAndFlush(NIOAny(part), promise: nil) }
                return
            }
            head += part.readableBytesView
            var awaited = "\r\n\r\n"
            if case .parts(_, _, let text) = answer { awaited = text }
            guard String(decoding: head, as: UTF8.self).contains(awaited) else { return }
            isAnswered = true
            switch answer {
            case .parts(let parts, let closes, _):
                for part in parts { send(part, context) }
                if closes { context.close(promise: nil) }
            case .echo(let text): send(text, context)
            case .nothing: break
            case .refusal(let text):
                send(text, context)
                context.close(mode: .input, promise: nil)
            case .flood(let count):
                send("HTTP/1.1 200 OK\r\nContent-Length: \(count)\r\n\r\n", context)
                let body = ByteBuffer(repeating: 0x78, count: count)
                let received = received
                context.writeAndFlush(NIOAny(body)).whenSuccess {
                    received.isFlushed.withLock { $0 = true }
                }
            }
        }

        private func send(_ text: String, _ context: ChannelHandlerContext) {
            context.writeAndFlush(NIOAny(ByteBuffer(string: text)), promise: nil)
        }

        func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
            if case ChannelEvent.inputClosed? = event as? ChannelEvent {
                context.close(promise: nil)
            }
        }

        func channelInactive(context: ChannelHandlerContext) {
            received.ended.withLock { $0 += 1 }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            context.close(promise: nil)
        }
    }
}
