import Base
import InProcess
import LDNS
import NameServer
import Synchronization
import Testing

/// Cache, coalescing, TCP, domain routes and limits over real sockets.
///
/// Tests of `Forwarder` in virtual time check when and how often an upstream is asked. Here a busy
/// host may cause an additional query.
@Suite("Forwarding: engine and sockets", .ownThread)
struct ForwardingEngineTests {
    private func asked(_ fixture: Fixture, _ query: Query) throws -> DecodedMessage {
        try DecodedMessage(try #require(try fixture.datagram(query.bytes)))
    }

    @Test("the second client gets the cached answer with a reduced TTL")
    func cached() throws {
        let upstream = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(80)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        var asked: [UInt64] = []
        for name in ["www.example.net", "WWW.Example.NET"] {
            let query = Query(name, .a, id: 0x0707)
            let bytes = try #require(try fixture.datagram(query.bytes))
            #expect(Array(bytes[12..<12 + query.question.count]) == query.question)
            let reply = try DecodedMessage(bytes)
            #expect(reply.answer.map { $0.dataText } == ["192.0.2.80"])
            #expect((1...300).contains(reply.answer.first?.ttl ?? 0))
            #expect(!reply.isAuthoritative)
            asked.append(fixture.askedCount)
        }
        let stream = try fixture.stream(
            framed(Query("www.example.net", .a).bytes),
            messages: 1
        )
        #expect(try DecodedMessage(try #require(stream.first)).answer.count == 1)
        asked.append(fixture.askedCount)
        #expect(asked.allSatisfy { $0 == asked[0] })
        #expect(fixture.count(.cacheHits) == 2)
    }

    @Test("a cached failure is answered with EDE 13 without asking the upstream")
    func keptFailure() throws {
        let upstream = try ScriptedUpstream { query, _ in [Reply.to(query, flags: 0x8182)] }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        #expect(try asked(fixture, Query("www.example.net", .a)).rcode == 2)
        // A failure is cached for one second, and for twice as long after each repetition.
        let isNotified = try Patience.block {
            let before = fixture.askedCount
            let again = try asked(fixture, Query("www.example.net", .a).edns())
            #expect(again.rcode == 2)
            let isCached = again.edns?.options.first?.data == [0, 13]
            #expect(isCached == (fixture.askedCount == before))
            return isCached
        }
        #expect(isNotified)
    }

    @Test("the letter case of a forwarded query is random only for public upstreams")
    func otherLetters() throws {
        // Loopback counts as private, so the upstream gets the name in lower case.
        let upstream = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(1)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        _ = try asked(fixture, Query("WWW.EXAMPLE.NET", .a))
        let sent = try #require(upstream.queries.first)
        #expect(Reply.question(sent).starts(with: Query.labels("www.example.net")))
    }

    @Test("clients with the same query share one upstream reply")
    func coalesced() throws {
        let haveAllAsked = Mutex(false)
        let upstream = try ScriptedUpstream { query, _ in
            _ = Patience.block { haveAllAsked.withLock { $0 } }
            return [Reply.to(query, answers: [Reply.address(1)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint], cacheEntries: 0)
        var bytes: [UInt8] = []
        for id in 0..<50 { bytes += framed(Query("www.example.net", .a, id: UInt16(id)).bytes) }
        let client = try StreamClient(fixture.endpoint)
        try client.send(bytes)
        #expect(Patience.block { fixture.count(.forwarded) == 50 })
        haveAllAsked.withLock { $0 = true }
        let replies = try client.messages(50)
        #expect(Set(replies.map { $0[1] }) == Set(0..<50))
        #expect(fixture.askedCount < 50)
    }

    @Test("a truncated upstream reply is fetched completely over TCP")
    func overTCP() throws {
        let upstream = try ScriptedUpstream(
            stream: { query in
                Reply.to(query, answers: (0..<200).map { Reply.address($0) })
            },
            { query, _ in [Reply.to(query, flags: 0x8380)] }
        )
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        let replies = try fixture.stream(
            framed(Query("www.example.net", .a).bytes),
            messages: 1
        )
        let whole = try DecodedMessage(try #require(replies.first))
        let before = fixture.askedCount
        #expect(whole.answer.count == 200 && !whole.isTruncated)
        // The cached reply for a client that accepts 512 bytes: as many records as fit, with TC.
        let cut = try asked(fixture, Query("www.example.net", .a))
        #expect(cut.isTruncated && cut.answer.count == 29)
        #expect(fixture.askedCount == before)
    }

    @Test("after three mismatched replies the query is repeated over TCP")
    func forged() throws {
        let upstream = try ScriptedUpstream(
            stream: { query in Reply.to(query, answers: [Reply.address(9)]) },
            { query, _ in
                (0..<3).map { index in
                    var wrong = Reply.to(query, answers: [Reply.address(66)])
                    wrong[0] ^= UInt8(1 + index)
                    return wrong
                }
            }
        )
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        let reply = try asked(fixture, Query("www.example.net", .a))
        #expect(reply.answer.map { $0.dataText } == ["192.0.2.9"])
        #expect(fixture.count(.upstreamStreams) >= 1)
    }

    @Test("an upstream without EDNS support is asked without EDNS")
    func withoutEDNS() throws {
        let upstream = try ScriptedUpstream { query, _ in
            query[11] == 1
                ? [Reply.to(query, flags: 0x8181)]
                : [Reply.to(query, answers: [Reply.address(3)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        #expect(try asked(fixture, Query("a.example.net", .a)).answer.count == 1)
        #expect(try asked(fixture, Query("b.example.net", .a)).answer.count == 1)
        let counts = ["a", "b"].map { name in
            let labels = Query.labels("\(name).example.net")
            return Set(
                upstream.queries.filter { Reply.question($0).starts(with: labels) }.map { $0[11] }
            )
        }
        #expect(counts == [[1, 0], [0]])
    }

    @Test("DO and CD are forwarded, and their replies are cached separately")
    func bits() throws {
        let upstream = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(query[3] & 0x10 == 0 ? 1 : 2)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        let plain = Query("www.example.net", .a).edns()
        let secure = Query("www.example.net", .a).edns(flags: 0x8000)
        let unchecked = Query("www.example.net", .a).with(flags: 0x0110)
        for query in [plain, secure, unchecked] {
            let seen = upstream.queries.count
            _ = try asked(fixture, query)
            let sent = try DecodedMessage(try #require(upstream.queries.last))
            #expect(upstream.queries.count > seen)
            #expect(sent.edns?.doBit == (query.bytes == secure.bytes))
            #expect(sent.checkingDisabled == (query.bytes == unchecked.bytes))
        }
        let before = fixture.askedCount
        for query in [plain, secure, unchecked] { _ = try asked(fixture, query) }
        #expect(fixture.askedCount == before)
    }

    @Test("AD from an upstream is not passed on, because this server does not validate")
    func authentic() throws {
        let upstream = try ScriptedUpstream { query, _ in
            [Reply.to(query, flags: 0x81a0, answers: [Reply.address(1)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        let query = Query("www.example.net", .a).with(flags: 0x0120).edns(flags: 0x8000)
        #expect(try !asked(fixture, query).authenticData)
    }

    @Test("an upstream that is this resolver itself is detected and reported")
    func loop() throws {
        // The server's upstream is its own address, so no other test may use that address.
        let endpoint = Loopback.own(port: 5300)
        let fixture = try Fixture(at: endpoint, upstreams: [endpoint])
        let query = Query("www.example.net", .a).edns()
        let reply = try asked(fixture, query)
        #expect(reply.rcode == 2)
        // Without detection the error would be 22, no reachable authority.
        #expect(reply.edns?.options.first?.data == [0, 23])
        #expect(fixture.count(.forwardLoops) >= 1)
    }

    @Test("at the limit a forwarded query waits and then fails, and local names still resolve")
    func limit() throws {
        let dead = try ScriptedUpstream { _, _ in [] }
        let fixture = try Fixture(upstreams: [dead.endpoint], forwardLimit: 2)
        var bytes: [UInt8] = []
        for id in 0..<3 { bytes += framed(Query("h\(id).example.net", .a, id: UInt16(id)).bytes) }
        bytes += framed(Query("web", .a, id: 9).bytes)
        // The other two get their answers only after the upstream's timeout.
        let replies = try fixture.stream(bytes, messages: 2)
        #expect(replies.map { $0[1] } == [9, 2])
        #expect(replies.last.map { $0[3] & 15 } == 2)
        #expect(fixture.count(.forwardLimited) == 1)
    }

    @Test("a reply with pointers to pointers is rejected, and the next reply is accepted")
    func bomb() throws {
        let upstream = try ScriptedUpstream { query, _ in
            var bomb = Reply.to(query, answers: [Reply.address(1)])
            bomb[7] = 255
            for _ in 0..<2000 { bomb += [0xc0, 12] }
            return [bomb, Reply.to(query, answers: [Reply.address(1)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        #expect(try asked(fixture, Query("www.example.net", .a)).answer.count == 1)
        #expect(fixture.count(.upstreamMalformed) >= 1)
    }

    @Test("the longest matching domain determines the upstreams, at label boundaries")
    func domains() throws {
        let general = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(1)])]
        }
        let corp = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(2)])]
        }
        let lab = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(3)])]
        }
        let fixture = try Fixture(
            upstreams: [general.endpoint],
            domains: [
                "corp.example": [corp.endpoint], "lab.corp.example": [lab.endpoint],
                "local": [corp.endpoint],
            ]
        )
        let expected = [
            ("corp.example", 2), ("a.CORP.example", 2), ("xcorp.example", 1),
            ("lab.corp.example", 3), ("b.lab.corp.example", 3), ("example", 1),
            // A special-use name is forwarded if its domain has upstreams.
            ("printer.local", 2),
        ]
        for (name, last) in expected {
            let reply = try asked(fixture, Query(name, .a))
            #expect(reply.answer.map { $0.dataText } == ["192.0.2.\(last)"], "\(name)")
        }
    }
}
