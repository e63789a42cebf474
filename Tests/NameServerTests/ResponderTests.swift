import Base
import DNSWire
import LDNS
import NameServer
import Names
import Testing

/// Passes a query to a responder without sockets.
private func answer(
    _ query: [UInt8],
    _ place: (view: PublishedView, tables: NameTables),
    over transport: Transport,
    from port: UInt16 = 40_000
) -> [UInt8] {
    var responder = Responder(counters: WorkerCounters(), nameSeed: 11, generatorSeed: 1)
    let client = SocketEndpoint(address: .v4(IPv4Address(127, 0, 0, 1)), port: port)
    return [UInt8](capacity: MessageSize.streamMax) { out in
        _ = responder.respond(
            to: query.span,
            from: client,
            over: transport,
            as: place.view,
            in: place.tables,
            into: &out
        ) { _, _, _, _ in .forwarded }
    }
}

@Suite("Replies without sockets")
struct ResponderTests {
    /// A network name of 242 bytes, near the maximum.
    private static let network = [63, 63, 63, 50].map { String(repeating: "n", count: $0) }
        .joined(separator: ".")

    private static func view() throws -> (PublishedView, NameTables) {
        var registry = Registry(
            policy: NamePolicy(),
            seed: 11,
            compiler: .images
        )
        let network = try DomainName(network)
        var endpoint = Endpoint(id: "web", network: network, name: try DomainName("web"))
        endpoint.ipv4 = IPv4Address(10, 0, 0, 1)
        _ = try registry.apply(.addEndpoints([endpoint]), at: .zero)
        let place = SocketEndpoint(address: .v4(IPv4Address(127, 0, 0, 1)), port: 53)
        let sandbox = Sandbox(name: "probe", place: .address(place), networks: [network])
        let view = registry.view(of: sandbox, asking: [])
        return (PublishedView(view: view, slot: 0), registry.tables)
    }

    @Test(
        "queries from ports of echoing services get no reply over UDP",
        arguments: [UInt16(0), 7, 13, 19, 37]
    )
    func echoPorts(port: UInt16) throws {
        let view = try Self.view()
        let query = Query("web", .a).bytes
        #expect(answer(query, view, over: .datagram, from: port).isEmpty)
        #expect(answer([1, 2] + query, view, over: .datagram, from: port).isEmpty)
        #expect(!answer(query, view, over: .stream, from: port).isEmpty)
        #expect(!answer(query, view, over: .datagram, from: port + 1024).isEmpty)
    }

    @Test("a client that uses source port 53 gets an answer")
    func fromPort53() throws {
        let reply = answer(Query("web", .a).bytes, try Self.view(), over: .datagram, from: 53)
        #expect(try DecodedMessage(reply).answer.count == 1)
    }

    @Test("refusals also have RA", arguments: [Transport.datagram, .stream])
    func recursionAvailable(transport: Transport) throws {
        let view = try Self.view()
        let queries = [
            Query("web", .a).edns(version: 1), Query("web", .a).with(flags: 0x0900),
            Query("example.net", .axfr),
        ]
        for (query, code) in zip(queries, [16, 4, 5]) {
            let reply = try DecodedMessage(answer(query.bytes, view, over: transport))
            #expect(Int(reply.rcode) == code && reply.recursionAvailable)
        }
    }

    @Test(
        "a SOA record too large for the client sets TC, so that it retries over TCP",
        arguments: [
            ("web", RecordType.aaaa, UInt16(0)), ("nope." + network, .a, 3), (network, .soa, 0),
        ]
    )
    func longSOA(name: String, type: RecordType, code: UInt16) throws {
        let view = try Self.view()
        let query = Query(name, type)
        let datagram = answer(query.bytes, view, over: .datagram)
        #expect(datagram.count <= 512)
        let cut = try DecodedMessage(datagram)
        #expect(cut.isTruncated && cut.rcode == code)
        #expect(cut.answer.isEmpty && cut.authority.isEmpty)
        for whole in [
            answer(query.bytes, view, over: .stream),
            answer(query.edns(size: 1232).bytes, view, over: .datagram),
        ] {
            let reply = try DecodedMessage(whole)
            #expect(!reply.isTruncated && reply.rcode == code)
            #expect((reply.answer + reply.authority).map(\.type) == [.soa])
        }
    }

    @Test(
        "a record too large for any message is never sent in part",
        arguments: [1, 2]
    )
    func longRecord(count: Int) throws {
        var registry = Registry(policy: NamePolicy(), seed: 11, compiler: .images)
        let owner = try DomainName("huge.example")
        // With its 12 header bytes the record is longer than 16 bits can express.
        let entries = (0..<count).map { index in
            let data = [UInt8](repeating: UInt8(index), count: 65_530)
            return StaticZone.Entry(owner: owner, type: .txt, ttl: 5, data: .wire(data))
        }
        _ = registry.replace(zone: StaticZone(entries))
        let place = SocketEndpoint(address: .v4(IPv4Address(127, 0, 0, 1)), port: 53)
        let sandbox = Sandbox(name: "probe", place: .address(place), networks: [])
        let view = PublishedView(view: registry.view(of: sandbox, asking: []), slot: 0)
        let bytes = answer(
            Query("huge.example", .txt).bytes,
            (view, registry.tables),
            over: .stream
        )
        let reply = try DecodedMessage(bytes)
        #expect(reply.isTruncated && reply.rcode == 0 && reply.answer.isEmpty)
    }
}

@Suite("Forwarded upstream replies")
struct ForwardedReplyTests {
    private static let opt: [UInt8] = [0, 0, 41, 16, 0, 0, 0, 0, 0, 0, 0]

    /// An address record; `owner` is the offset of its owner, by default the question's name.
    private static func address(_ last: UInt8, owner: UInt8 = 12) -> [UInt8] {
        [0xc0, owner, 0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 192, 0, 2, last]
    }

    private static func question(edns: Bool) throws -> ForwardQuestion {
        let query = Query("Web.test", .a, id: 0x5555)
        let bytes = edns ? query.edns(size: 4096).bytes : query.bytes
        return ForwardQuestion(
            try QueryView(bytes.span),
            over: .datagram,
            route: ForwardRoute(group: UpstreamGroup(id: 1, upstreams: [])),
            profile: .waggle
        )
    }

    /// Converts an upstream's reply to the client's.
    private static func passed(_ bytes: [UInt8], edns: Bool) throws -> [UInt8] {
        let reply = UpstreamReply(bytes.span, try ReplyWalker(bytes.span))
        return ForwardedReply.bytes(reply, .fresh, for: try question(edns: edns))
    }

    private static func reply(_ counts: [UInt16], _ records: [UInt8]) -> [UInt8] {
        var query = Query("web.test", .a, id: 0x1111)
        query.flags = 0x8580
        query.counts = [1] + counts
        query.rest = records
        return query.bytes
    }

    @Test("an OPT record between others is removed with all records after it, and the counts match")
    func optInside() throws {
        let bytes = Self.reply(
            [1, 0, 4],
            Self.address(1) + Self.address(2) + Self.address(3) + Self.opt + Self.address(4)
        )
        for edns in [false, true] {
            let passed = try Self.passed(bytes, edns: edns)
            let message = try DecodedMessage(passed)
            #expect(message.id == 0x5555 && message.question.first?.name == "Web.test.")
            #expect(message.answer.map(\.dataText) == ["192.0.2.1"])
            #expect(message.additional.map(\.dataText) == ["192.0.2.2", "192.0.2.3"])
            #expect(message.hasOPT == edns)
            #expect(!message.isAuthoritative)
        }
    }

    @Test("a reply too large for the client keeps complete answers and sets TC")
    func tooLong() throws {
        let records = (0..<40).flatMap { Self.address($0) }
        let bytes = Self.reply([40, 0, 1], records + Self.opt)
        let plain = try Self.passed(bytes, edns: false)
        let cut = try DecodedMessage(plain)
        #expect(plain.count <= 512)
        #expect(cut.isTruncated && cut.answer.count == 30)
        #expect(try DecodedMessage(try Self.passed(bytes, edns: true)).answer.count == 40)
    }

    @Test("additional records are dropped before answers, without TC")
    func additionalFirst() throws {
        let answers = (0..<25).flatMap { Self.address($0) }
        let glue = (0..<10).flatMap { Self.address($0) }
        let plain = try Self.passed(Self.reply([25, 0, 10], answers + glue), edns: false)
        let cut = try DecodedMessage(plain)
        #expect(cut.answer.count == 25 && cut.additional.isEmpty && !cut.isTruncated)
    }

    @Test("answers that do not belong to the question are dropped")
    func bailiwick() throws {
        // An alias with an uncompressed target, an address of the target, and an unrelated
        // address.
        let target: [UInt8] = [1, 0x78, 0xc0, 16]
        let alias: [UInt8] = [0xc0, 12, 0, 5, 0, 1, 0, 0, 0, 60, 0, 4] + target
        let ours: [UInt8] = target + [0, 1, 0, 1, 0, 0, 0, 30, 0, 4, 192, 0, 2, 7]
        let evil: [UInt8] =
            [4, 0x65, 0x76, 0x69, 0x6c, 0] + [0, 1, 0, 1, 0, 0, 0, 60, 0, 4, 6, 6, 6, 6]
        for records in [alias + evil + ours, evil + alias + ours, ours + alias + evil] {
            let bytes = Self.reply([3, 0, 0], records)
            let reply = try DecodedMessage(try Self.passed(bytes, edns: true))
            #expect(reply.answer.count == 2)
            #expect(Set(reply.answer.map { $0.dataText }) == ["x.test.", "192.0.2.7"])
        }
    }

    @Test("data of unknown types is passed on unchanged")
    func opaque() throws {
        let data: [UInt8] = [0xc0, 0xff, 0, 1, 2, 3, 0x80]
        let record = [0xc0, 12, 0xff, 0, 0, 1, 0, 0, 0, 60, 0, UInt8(data.count)] + data
        let passed = try Self.passed(Self.reply([1, 0, 0], record), edns: false)
        #expect(Array(passed.suffix(record.count)) == record)
    }

    @Test("the reply's age reduces its TTLs, and a TTL with its highest bit set counts as 0")
    func aged() throws {
        var huge = Self.address(2)
        huge[6] = 0x80
        let bytes = Self.reply([2, 0, 0], Self.address(1) + huge)
        let reply = UpstreamReply(bytes.span, try ReplyWalker(bytes.span))
        #expect(reply.lifetimeSeconds == 0)
        let old = ForwardedReply.bytes(
            reply,
            .init(seconds: 40, isStale: false),
            for: try Self.question(edns: true)
        )
        #expect(try DecodedMessage(old).answer.map { $0.ttl } == [20, 0])
        let stale = ForwardedReply.bytes(
            reply,
            .init(seconds: 4000, isStale: true),
            for: try Self.question(edns: true)
        )
        let message = try DecodedMessage(stale)
        #expect(message.answer.map { $0.ttl } == [30, 30])
        #expect(message.edns?.options.first?.data == [0, 3])
    }
}
