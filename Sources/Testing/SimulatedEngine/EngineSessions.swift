import JSONWire
import NIOCore

/// The execs and followed logs of a simulated engine.
struct EngineSessions {
    /// The containers of execs.
    var execs: [String: String] = [:]
    var followers: [ObjectIdentifier: (container: String, channel: any Channel)] = [:]
}

extension EngineState {
    mutating func createExec(in container: Container) -> EngineAnswer {
        let id = String(UInt64.random(in: 1 ... .max), radix: 16)
        sessions.execs[id] = container.id
        return .json(201, ["Id": .string(id)])
    }

    func exec(_ request: EngineRequest) -> EngineAnswer {
        guard let container = sessions.execs[request.path[1]].flatMap(find) else {
            return .failure(404, "No such exec instance")
        }
        return request.path[2] == "start"
            ? .exec(greeting: container.name)
            : .json(200, ["ContainerID": .string(container.id), "ExitCode": 0])
    }
}

extension EngineState.Container {
    func log(for request: EngineRequest) -> EngineAnswer {
        let since = request.query["since"].flatMap { Int64($0.filter { $0 != "." }) } ?? 0
        let lines = log.suffix(request.query["tail"].flatMap { Int($0) } ?? .max).filter {
            $0.time >= since
        }
        let bytes = lines.flatMap { logBytes($0, hasTime: request.query["timestamps"] == "true") }
        return request.query["follow"] == "true" && isRunning ? .log(bytes, of: id) : .bytes(bytes)
    }

    func logBytes(_ line: (time: Int64, text: String), hasTime: Bool) -> [UInt8] {
        let time = hasTime ? RFC3339.text(nanoseconds: line.time, isFixed: true) + " " : ""
        let text = Array("\(time)\(line.text)\n".utf8)
        let count = UInt16(clamping: text.count)
        return body["Tty"] == true
            ? text : [1, 0, 0, 0, 0, 0, UInt8(count >> 8), UInt8(count & 255)] + text
    }
}

/// The process of an exec: it writes its input back, and ends with it.
final class ExecEcho: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let greeting: String

    init(greeting: String) { self.greeting = greeting }

    func handlerAdded(context: ChannelHandlerContext) {
        try? context.channel.syncOptions?.setOption(.allowRemoteHalfClosure, value: true)
        let text =
            "HTTP/1.1 101 UPGRADED\r\nConnection: Upgrade\r\nUpgrade: tcp\r\n\r\n\(greeting)\n"
        context.writeAndFlush(NIOAny(ByteBuffer(string: text)), promise: nil)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        context.writeAndFlush(data, promise: nil)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case ChannelEvent.inputClosed = event else { return }
        let channel = context.channel
        context.writeAndFlush(NIOAny(ByteBuffer())).whenComplete { _ in channel.close(promise: nil)
        }
    }
}
