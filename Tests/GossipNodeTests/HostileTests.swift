import Base
import Gossip
import GossipNode
import GossipWire
import InProcess
import LinuxSystem
import Testing

@Suite("GossipNode: hostile input", .serialized, .ownThread)
struct HostileTests {
    /// Sends small bursts and waits until each is read, so that none is lost.
    private static func send(_ bytes: [[UInt8]], to node: TestNode) async throws {
        let stranger = try Stranger(node.address)
        let counters = node.node.counters
        var rest = bytes[...]
        while !rest.isEmpty {
            let before = counters[.datagramsIn]
            var burst = 0
            var held = 0
            while burst < 50, held < 50_000, let datagram = rest.popFirst() {
                try stranger.send(datagram)
                burst += 1
                held += datagram.count
            }
            try await wait("read") { counters[.datagramsIn] >= before + UInt64(burst) }
        }
    }

    /// Checks that the members are unchanged and that a new node can join.
    private static func expectHealthy(_ nodes: [TestNode]) async throws {
        try await wait("all see all") { try await allSeeAll(nodes) }
        let newcomer = try TestNode("newcomer")
        newcomer.node.join([nodes[0].address])
        try await wait("a newcomer joins") { try await allSeeAll(nodes + [newcomer]) }
    }

    @Test("Random datagrams are counted and have no effect", arguments: [false, true])
    func randomDatagrams(isSealed: Bool) async throws {
        let secretKey = try key(1)
        let nodes = try await cluster(2) { if isSealed { $0.keys = try! KeyRing([secretKey]) } }
        var generator = ValueGenerator(7)
        var datagrams = (0..<1000).map { _ in generator.bytes(1 + generator.below(300)) }
        // Datagrams with valid types, and long ones.
        for type: UInt8 in 0...13 {
            for _ in 0..<30 { datagrams.append([type] + generator.bytes(generator.below(200))) }
        }
        datagrams += (0..<4).map { _ in generator.bytes(60_000) }
        try await Self.send(datagrams, to: nodes[0])
        let counters = nodes[0].node.counters
        if isSealed {
            try await wait("all refused") {
                counters[.refusedEncryption] + counters[.refusedLabel] >= UInt64(datagrams.count)
            }
        } else {
            #expect(Patience.block { counters[.refusedMessage] + counters[.refusedLabel] >= 1000 })
        }
        #expect(try await nodes[0].members().count == 2)
        if !isSealed { try await Self.expectHealthy(nodes) }
    }

    @Test("Random bytes in a stream are counted and close it")
    func randomStreams() async throws {
        let nodes = try await cluster(2)
        var generator = ValueGenerator(8)
        let before = faults(nodes[0])
        for round in 0..<60 {
            let stream = try StrangeStream(nodes[0].address)
            let first = [UInt8]([0, 6, 8, 9, 10, 0xf4, 13, 77][round % 8...round % 8])
            _ = try await stream.send(first + generator.bytes(1 + generator.below(3000)))
            Sockets.finishSending(stream.descriptor.raw)
            #expect(try await stream.answer() != nil)
        }
        #expect(faults(nodes[0]) >= before + 60)
        try await Self.expectHealthy(nodes)
        try await wait("no stream is left") { try await nodes[0].counts().acceptedStreams == 0 }
    }

    private func faults(_ node: TestNode) -> UInt64 {
        let counters = node.node.counters
        return [
            GossipCounters.Counter.streamFaultLabel, .streamFaultEncryption, .streamFaultPlain,
            .streamFaultMessage, .streamFaultLimit, .streamsCut, .streamsBroken,
            .streamUserMessages, .strangersAsked, .pushPullsAsked, .streamPings,
        ].reduce(0) { $0 + counters[$1] }
    }

    @Test("Decompression bombs are refused in datagrams and streams")
    func bombs() async {
        await #expect(processExitsWith: .success) { try await HostileTests.sendBombs() }
    }

    private static func sendBombs() async throws {
        let nodes = try await cluster(2)
        let zeros = [UInt8](repeating: 0, count: 2 << 20)
        var encoder = LZWEncoder()
        let compressed = encoder.encode(zeros.span)
        let packed = try #require(compressed)
        #expect(packed.count < 8000)
        // {Algo: 0, Buf: packed}
        let bomb =
            hex("0982a4416c676f00a3427566da") + [
                UInt8(packed.count >> 8), UInt8(packed.count & 255),
            ]
            + packed
        let counters = nodes[0].node.counters
        let footprint = try Footprint()
        try await Self.send([[UInt8]](repeating: bomb, count: 100), to: nodes[0])
        try await wait("all refused") { counters[.refusedCompression] >= 100 }
        for _ in 0..<20 {
            let stream = try StrangeStream(nodes[0].address)
            _ = try await stream.send(bomb)
            #expect(try await stream.answer() == [])
        }
        #expect(Patience.block { counters[.streamFaultMessage] >= 20 })
        // Refused data is not kept: 120 bombs would take 240 MiB.
        #expect(try footprint.growth() < 16 << 20)
        try await Self.expectHealthy(nodes)
    }

    @Test("Idle streams are limited in number and time and do not block other peers")
    func halfOpen() async throws {
        let node = try TestNode("n") { $0.limits.acceptedStreamsMax = 16 }
        let counters = node.node.counters
        var streams: [StrangeStream] = []
        for _ in 0..<64 { streams.append(try StrangeStream(node.address)) }
        try await wait("taken or refused") {
            counters[.streamsAccepted] + counters[.streamsRefused] >= 64
        }
        #expect(try await node.counts().acceptedStreams <= 16)
        #expect(Patience.block { counters[.streamsEvicted] >= 48 })
        let other = try TestNode("o")
        other.node.join([node.address])
        try await wait("joined") { try await allSeeAll([node, other]) }
        // A slow stream that sends single bytes has the same timeout.
        let slow = try StrangeStream(node.address)
        try await wait("the slow one is closed") { try await !slow.send([6]) }
        try await wait("their time is over") {
            try await node.counts().acceptedStreams == 0
        }
        #expect(Patience.block { counters[.streamsTimedOut] >= 1 })
        withExtendedLifetime(streams) {}
    }

    @Test("Announced sizes above the limits are refused, for encrypted frames with a reason")
    func claims() async {
        await #expect(processExitsWith: .success) { try await HostileTests.makeClaims() }
    }

    private static func makeClaims() async throws {
        let secretKey = try key(1)
        let keys = try KeyRing([secretKey])
        let plain = try TestNode("plain")
        let encrypted = try TestNode("sealed") { $0.keys = keys }
        let counters = encrypted.node.counters
        // A million members; 2 GiB of user state; -1 members; a user message of 4 GiB.
        for claim in [
            "0683a44a6f696ec3a54e6f646573ce00100001ac5573657253746174654c656e00",
            "0683a44a6f696ec3a54e6f64657300ac5573657253746174654c656ece7fffffff",
            "0683a44a6f696ec3a54e6f646573ffac5573657253746174654c656e00",
            "0881aa557365724d73674c656ecf00000000ffffffff",
        ] {
            let stream = try StrangeStream(plain.address)
            #expect(try await stream.send(hex(claim)))
            let answer = try #require(try await stream.answer())
            if !answer.isEmpty { #expect(try Self.text(of: answer).contains("larger than limit")) }
        }
        #expect(Patience.block { plain.node.counters[.streamFaultLimit] >= 4 })
        let stream = try StrangeStream(encrypted.address)
        #expect(try await stream.send([0x0a, 0xff, 0xff, 0xff, 0xff, 1]))
        #expect(try await stream.answer() != [])
        #expect(Patience.block { counters[.streamFaultLimit] == 1 })
        // An allowed length costs memory only for the received bytes.
        let footprint = try Footprint()
        let before = counters[.streamBytesIn]
        var open: [StrangeStream] = []
        for _ in 0..<50 {
            let one = try StrangeStream(encrypted.address)
            #expect(try await one.send([0x0a, 0x01, 0x00, 0x00, 0x00, 1]))
            open.append(one)
        }
        try await wait("read") { counters[.streamBytesIn] >= before + 50 * 6 }
        #expect(try footprint.growth() < 16 << 20)
        withExtendedLifetime(open) {}
    }

    private static func text(of answer: [UInt8]) throws -> String {
        var decoder = StreamDecoder(role: .initiating, rules: PacketRules())
        guard case .error(let text)? = try decoder.feed(answer.span) else { return "" }
        return text
    }

    @Test("The buffers of all incomplete streams together are bounded")
    func heldBytes() async throws {
        let secretKey = try key(1)
        let node = try TestNode("n") {
            $0.keys = try! KeyRing([secretKey])
            $0.limits.streamBytesMax = 4 << 20
        }
        let megabyte = [UInt8](repeating: 1, count: 1 << 20)
        var streams: [StrangeStream] = []
        for _ in 0..<12 {
            let stream = try StrangeStream(node.address)
            _ = try await stream.send([0x0a, 0x01, 0x00, 0x00, 0x00] + megabyte)
            streams.append(stream)
        }
        try await wait("the heaviest are closed") { node.node.counters[.streamsEvicted] >= 7 }
        let other = try TestNode("o") { $0.keys = try! KeyRing([secretKey]) }
        other.node.join([node.address])
        try await wait("joined") { try await allSeeAll([node, other]) }
    }

    @Test("A stranger's ping over a stream is answered; wrong names and unknown types are not")
    func streamPings() async throws {
        let node = try TestNode("n")
        func ask(_ message: StreamMessage) async throws -> [UInt8]? {
            let stream = try StrangeStream(node.address)
            #expect(try await stream.send(StreamFrame(role: .initiating).bytes(message)))
            return try await stream.answer()
        }
        for name in ["", "n"] {
            let ping = Ping(sequence: SequenceNumber(99), node: NodeName(name), source: .none)
            // The answer comes before the client closes its side.
            #expect(try await ask(.ping(ping)) == hex("0282a75061796c6f6164c0a55365714e6f63"))
        }
        let ping = Ping(sequence: SequenceNumber(99), node: NodeName("m"), source: .none)
        #expect(try await ask(.ping(ping)) == [])
        #expect(Patience.block { node.node.counters[.strangersAsked] == 1 })
        #expect(try await ask(.user([1, 2, 3])) == [])
        #expect(Patience.block { node.node.counters[.delegateMessagesIgnored] == 1 })
        // An unknown compression algorithm is the only fault that is reported to a plain stream.
        let stream = try StrangeStream(node.address)
        #expect(try await stream.send(hex("0982a4416c676f07a3427566a100")))
        let answer = try #require(try await stream.answer())
        #expect(try Self.text(of: answer) == "Cannot decompress unknown algorithm 7")
    }

    @Test("Replayed messages have no effect")
    func replays() async throws {
        let nodes = try await cluster(2)
        // An old alive message, a death and a suspicion with an old incarnation, and one with a
        // future incarnation.
        let (name, address) = (nodes[1].name, AddressBytes(nodes[1].address.address))
        let incarnation = try #require(
            try await nodes[0].members().first { $0.name == name }?.incarnation
        )
        let old = Alive(
            node: name,
            incarnation: incarnation,
            address: address,
            port: nodes[1].address.port,
            meta: Array("replayed".utf8),
            versions: .networkDB
        )
        let messages: [GossipMessage] = [
            .alive(old),
            .ack(Ack(sequence: SequenceNumber(1))),
            .suspect(Suspect(node: name, incarnation: Incarnation(0), accuser: nodes[0].name)),
            .dead(Dead(node: name, incarnation: Incarnation(0), accuser: name)),
        ]
        try await Self.send((0..<400).map { messages[$0 % messages.count].bytes }, to: nodes[0])
        let member = try await nodes[0].members().first { $0.name == name }
        #expect(member?.meta == [])
        try await Self.expectHealthy(nodes)
    }

    @Test("Invented members are limited by the table and the queues, and are removed again")
    func flood() async throws {
        var rules = TestNode.rules
        rules.membersMax = 200
        rules.queueMax = 100
        let nodes = try await cluster(2) { $0.rules = rules }
        let bytes = (0..<1000).map { number in
            GossipMessage.alive(
                Alive(
                    node: NodeName("ghost\(number)"),
                    incarnation: Incarnation(1),
                    address: AddressBytes(.v4(IPv4Address(127, 0, 0, 9))),
                    port: 9,
                    meta: [],
                    versions: .networkDB
                )
            ).bytes
        }
        try await Self.send(bytes, to: nodes[0])
        let counts = try await nodes[0].counts()
        #expect(try await nodes[0].members().count <= 200)
        #expect(counts.queueDepth <= 100)
        #expect(counts.membership.refusedWords >= 800)
    }
}
