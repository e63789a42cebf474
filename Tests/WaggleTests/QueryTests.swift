import Base
import NIOCore
import NIOPosix
import Testing
import waggle

@Suite("Query")
struct QueryTests {
    @Test("dig's spellings are understood")
    func spellings() throws {
        let plain = try QueryTarget(["web", "SRV"])
        #expect(
            try QueryTarget(["SRV", "web"]) == plain && QueryTarget(["web", "IN", "SRV"]) == plain
        )
        #expect(try QueryTarget(["web"], type: "srv") == plain)
        #expect(try QueryTarget(["a", "mx"]).type == .mx)
        #expect(
            try QueryTarget([], reverse: "10.0.1.2")
                == QueryTarget(["2.1.0.10.in-addr.arpa", "PTR"])
        )
        #expect(try QueryTarget(["+short", "web", "+vc"]).options == [.short, .tcp])
        #expect(throws: QueryTargetError.option("+trace")) { try QueryTarget(["web", "+trace"]) }
        #expect(throws: QueryTargetError.address("web")) { try QueryTarget([], reverse: "web") }
    }

    @Test("arguments are parsed as a server, a name and a type")
    func words() throws {
        let plain = try QueryTarget(["Web.MyNet"])
        #expect(plain.server == nil)
        #expect(plain.name.description == "web.mynet")
        #expect(plain.type == .a)
        let full = try QueryTarget(["@[::1]:5300", "web", "srv"])
        #expect(full.server?.description == "[::1]:5300")
        #expect(full.type == .srv)
        #expect(try QueryTarget(["web", "@10.0.0.1"]).server?.port == 53)
        #expect(try QueryTarget(["."]).name.isRoot)
    }

    @Test(
        "invalid arguments are refused",
        arguments: [
            ([], "NAME is missing"), (["@1.1.1.1"], "NAME is missing"),
            (["@1.1.1.1", "@1.1.1.2", "a"], "specify only one server"),
            (["@one", "a"], "@one is not a server: @ADDR, @ADDR:PORT or @[ADDR6]:PORT"),
            (["a..b"], "a..b is not a domain name: a label has 0 bytes; it must have 1 to 63"),
            (["web", "B"], "B is not a record type such as A, AAAA, SRV or TYPE65"),
            (["a", "A", "CH"], "unexpected argument CH"),
        ]
    )
    func refused(words: [String], message: String) {
        #expect { try QueryTarget(words) } throws: { "\($0)" == message }
    }

    @Test("a link-local server has an interface")
    func scope() throws {
        let target = try QueryTarget(["@[fe80::1%eth0]:5300", "web"])
        #expect(target.server?.description == "[fe80::1]:5300")
        #expect(target.scope?.description == "eth0")
        #expect(throws: QueryTargetError.server("@fe80::1%")) {
            try QueryTarget(["@fe80::1%", "web"])
        }
    }

    @Test(
        "a reply with only a header is printed",
        arguments: [
            // Nothing after the header, or the query's header turned into a reply.
            [0, 7, 0x81, 1, 0, 0, 0, 0, 0, 0, 0, 0], [0, 7, 0x81, 1, 0, 1, 0, 0, 0, 0, 0, 1],
            // An OPT record and no question.
            [0, 7, 0x81, 1, 0, 0, 0, 0, 0, 0, 0, 1, 0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0],
        ] as [[UInt8]]
    )
    func headerAlone(bytes: [UInt8]) throws {
        let message = QueryMessage(id: 7, name: try DomainName("web"), type: .a, dnssec: false)
        #expect(message.isAnswered(by: bytes))
        let reply = QueryReply(
            bytes: bytes,
            server: try #require(SocketEndpoint("127.0.0.1:53")),
            isOverTCP: false,
            milliseconds: 1
        )
        let full = try QueryPrinter.text(reply, to: message, style: .full)
        #expect(full.contains("FORMERR") && full.contains("from 127.0.0.1:53"), "\(full)")
        let json = try QueryPrinter.text(reply, to: message, style: .json)
        #expect(json.contains("\"rcode\":\"FORMERR\"") || json.contains("\"rcode\": \"FORMERR\""))
        #expect(try QueryPrinter.text(reply, to: message, style: .short) == "")
    }

    @Test("the message is a query with EDNS, and only its own reply is accepted")
    func message() throws {
        let message = QueryMessage(
            id: 0x1234,
            name: try DomainName("web"),
            type: .aaaa,
            dnssec: true
        )
        let question: [UInt8] = [3, 0x77, 0x65, 0x62, 0, 0, 28, 0, 1]
        #expect(
            message.bytes == [0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, 1] + question
                + [0, 0, 41, 0x04, 0xd0, 0, 0, 0x80, 0, 0, 0]
        )
        let head: [UInt8] = [0x12, 0x34, 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0]
        #expect(message.isAnswered(by: head + question))
        #expect(message.isAnswered(by: head + [3, 0x57, 0x45, 0x42, 0, 0, 28, 0, 1]))
        #expect(!message.isAnswered(by: head + [3, 0x77, 0x65, 0x63, 0, 0, 28, 0, 1]))
        #expect(!message.isAnswered(by: [0x12, 0x35] + head.dropFirst(2) + question))
        #expect(!message.isAnswered(by: message.bytes))
        #expect(!message.isAnswered(by: Array(head.dropLast())))
    }

    @Test("after a truncated reply the query is sent again over TCP", .timeLimit(.minutes(1)))
    func truncation() async throws {
        let message = QueryMessage(id: 7, name: try DomainName("web"), type: .a, dnssec: false)
        let question = Array(message.bytes[12..<message.bytes.count - 11])
        let group = MultiThreadedEventLoopGroup.singleton
        let long = [0, 7, 0x81, 0x80, 0, 1, 0, 0, 0, 0, 0, 0] + question
        let stream = try await ServerBootstrap(group: group)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(StreamStub(reply: long))
                }
            }
            .bind(host: "127.0.0.1", port: 0).get()
        let port = try #require(stream.localAddress?.port)
        let short = [0, 7, 0x83, 0x80] + long.dropFirst(4)
        let datagram = try await DatagramBootstrap(group: group)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(DatagramStub(reply: short))
                }
            }
            .bind(host: "127.0.0.1", port: port).get()
        let server = try #require(SocketEndpoint("127.0.0.1:\(port)"))
        let reply = try await QueryExchange(server: server).ask(message, overTCP: false)
        #expect(reply.isOverTCP)
        #expect(reply.bytes == long)
        try await stream.close()
        try await datagram.close()
        await #expect(throws: QueryError.network("Connection refused")) {
            try await QueryExchange(server: server).ask(message, overTCP: false)
        }
    }
}

/// Sends a reply to another query, and then its reply in two pieces.
private final class StreamStub: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer
    private let reply: [UInt8]

    init(reply: [UInt8]) { self.reply = reply }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let foreign: [UInt8] = [0, 2, 9, 9]
        let frame = foreign + [0, UInt8(reply.count)] + reply
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: frame.prefix(9))), promise: nil)
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(bytes: frame.dropFirst(9))), promise: nil)
    }
}

/// Sends a reply to another query first.
private final class DatagramStub: ChannelInboundHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>
    typealias OutboundOut = AddressedEnvelope<ByteBuffer>
    private let reply: [UInt8]

    init(reply: [UInt8]) { self.reply = reply }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let sender = unwrapInboundIn(data).remoteAddress
        for bytes in [[9] + reply.dropFirst(), reply] {
            let out = AddressedEnvelope(
                remoteAddress: sender,
                data: ByteBuffer(bytes: bytes)
            )
            context.writeAndFlush(wrapOutboundOut(out), promise: nil)
        }
    }
}
