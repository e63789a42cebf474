import Base
import Names
import Testing

/// Non-standard behaviour of upstreams and its handling by the forwarder in virtual time.
@Suite("Quirks of upstreams")
struct UpstreamQuirkTests {
    private static func bare(_ code: UInt16) -> UpstreamReply {
        var reply = UpstreamReply(code: code, hasOPT: false)
        reply.isBare = true
        return reply
    }

    private static let lame: UpstreamReply = {
        var reply = UpstreamReply()
        reply.isLame = true
        return reply
    }()

    // MARK: EDNS

    @Test(
        "a server without EDNS support costs one additional query, and later none",
        arguments: [(1, true), (2, true), (4, true), (1, false)] as [(UInt16, Bool)]
    )
    func beforeEDNS(code: UInt16, isBare: Bool) throws {
        let refusal = isBare ? Self.bare(code) : Bench.code(code, hasOPT: false)
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        bench.handle(.reply(attempt: bench.sent[0].number, refusal))
        #expect(bench.sent.map { $0.hasEDNS } == [true, false])
        #expect(bench.sent[1].upstream == Bench.upstream(1))
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.answer()))
        #expect(bench.answers[client] != nil)
        bench.ask(try Bench.question(Bench.group(2), "next.example"))
        #expect(bench.sent.count == 3 && !bench.sent[2].hasEDNS)
    }

    @Test("an upstream that has sent an OPT record loses EDNS only for the failing query")
    func oneQuestion() throws {
        var bench = Bench()
        bench.ask(try Bench.question(Bench.group(1)))
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.answer()))
        let odd = bench.ask(try Bench.question(Bench.group(1), "odd.example"))
        bench.handle(.reply(attempt: bench.sent[1].number, Self.bare(1)))
        #expect(!bench.sent[2].hasEDNS)
        bench.handle(.reply(attempt: bench.sent[2].number, Bench.code(0, hasOPT: false)))
        #expect(bench.answers[odd] != nil)
        bench.ask(try Bench.question(Bench.group(1), "next.example"))
        #expect(bench.sent[3].hasEDNS)
    }

    @Test("a query that fails with and without EDNS does not disable EDNS")
    func unreadable() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(1)))
        bench.handle(.reply(attempt: bench.sent[0].number, Self.bare(1)))
        bench.handle(.reply(attempt: bench.sent[1].number, Self.bare(1)))
        #expect(bench.failures[client] == .noUsableReply(extendedError: nil))
        bench.ask(try Bench.question(Bench.group(1), "next.example"))
        #expect(bench.sent[2].hasEDNS)
    }

    @Test("a server that does not answer a query with OPT is asked again without it")
    func droppedEDNS() throws {
        var bench = Bench()
        bench.ask(try Bench.question(Bench.group(1)))
        bench.advance(milliseconds: 401)
        #expect(bench.sent.map { $0.hasEDNS } == [true, false])
    }

    // MARK: Bare headers

    @Test("a bare error makes the next upstream answer", arguments: [2, 4, 5, 9] as [UInt16])
    func bareError(code: UInt16) throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        let start = bench.now
        while let last = bench.sent.last, last.upstream == Bench.upstream(1) {
            bench.handle(.reply(attempt: last.number, Self.bare(code)))
        }
        bench.handle(.reply(attempt: bench.sent[bench.sent.count - 1].number, Bench.answer()))
        #expect(bench.answers[client]?.answerCount == 1)
        #expect(bench.now == start && bench.sent.count <= 3)
    }

    // MARK: Servers without recursion

    @Test("after a server without recursion the next one is asked, but the order stays")
    func lameFirst() throws {
        var bench = Bench()
        for number in 0..<20 {
            let client = bench.ask(try Bench.question(Bench.group(2), "h\(number).example"))
            let first = bench.sent[2 * number]
            #expect(first.upstream == Bench.upstream(1))
            bench.handle(.reply(attempt: first.number, number < 10 ? Self.lame : Bench.code(5)))
            bench.handle(.reply(attempt: bench.sent[2 * number + 1].number, Bench.answer()))
            #expect(bench.answers[client]?.answerCount == 1)
        }
    }

    @Test("if no server recurses, their reply is used, unless one of them failed")
    func allLame() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        bench.handle(.reply(attempt: bench.sent[0].number, Self.lame))
        bench.handle(.reply(attempt: bench.sent[1].number, Self.lame))
        #expect(bench.answers[client]?.code == 0)
        let other = bench.ask(try Bench.question(Bench.group(2), "other.example"))
        bench.handle(.reply(attempt: bench.sent[2].number, Self.lame))
        bench.handle(.unreachable(attempt: bench.sent[3].number))
        #expect(bench.failures[other] != nil)
    }

    // MARK: Negative answers

    @Test("a negative answer waits for a slower upstream that is listed earlier")
    func denialWaits() throws {
        var bench = Bench()
        let first = bench.ask(try Bench.question(Bench.group(2), "git.corp.example"))
        bench.advance(milliseconds: 401)
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.denial))
        #expect(bench.answers[first] == nil)
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.answer()))
        #expect(bench.answers[first]?.code == 0)
    }

    @Test("a negative answer waits one second for an upstream that answers nothing")
    func denialIsDue() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2), "nope.example"))
        bench.advance(milliseconds: 999)
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.denial))
        #expect(bench.answers[client] == nil)
        bench.advance(milliseconds: 1)
        #expect(bench.answers[client]?.code == 3)
    }

    @Test("a negative answer stops waiting when the earlier upstream fails")
    func denialSettles() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        bench.advance(milliseconds: 401)
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.denial))
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.code(5)))
        #expect(bench.answers[client]?.code == 3)
        // The probe's.
        bench.handle(.reply(attempt: bench.sent[2].number, Bench.code(5)))
        #expect(bench.forwarder.inFlight == 0)
    }

    // MARK: Transport and cache

    @Test("a TCP-only upstream never gets a datagram")
    func streamOnly() throws {
        var bench = Bench()
        let server = SocketEndpoint(address: .v4(IPv4Address(192, 0, 2, 1)), port: 53)
        let group = UpstreamGroup(id: 1, upstreams: [Upstream(server, isStreamOnly: true)])
        bench.ask(try Bench.question(group))
        bench.advance(milliseconds: 4001)
        #expect(bench.sent.count > 1 && bench.sent.allSatisfy { $0.transport == .stream })
    }

    @Test("replies of a resolver on this host are cached for five seconds, others for their TTL")
    func stub() throws {
        var bench = Bench()
        let stub = SocketEndpoint(address: .v4(IPv4Address(127, 0, 0, 53)), port: 53)
        let near = try Bench.question(UpstreamGroup(id: 1, upstreams: [Upstream(stub)]))
        let far = try Bench.question(Bench.group(1, id: 2))
        for question in [near, far] {
            bench.ask(question)
            let last = try #require(bench.sent.last)
            bench.handle(.reply(attempt: last.number, Bench.answer(ttl: 300)))
        }
        bench.advance(milliseconds: 4999)
        let before = [bench.cached(near)?.isStale, bench.cached(far)?.isStale]
        #expect(before == [false, false])
        bench.advance(milliseconds: 1)
        let after = [bench.cached(near)?.isStale, bench.cached(far)?.isStale]
        #expect(after == [true, false])
    }

    @Test("after a flush all names are queried again, and replies in flight are not cached")
    func flush() throws {
        var bench = Bench()
        let cached = try Bench.question(Bench.group(1), "kept.example")
        bench.ask(cached)
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.answer()))
        let late = try Bench.question(Bench.group(1), "late.example")
        let first = bench.ask(late)
        let count = bench.forwarder.flush(try DomainName("example"))
        #expect(count == 1)
        let second = bench.ask(late)
        #expect(bench.sent.count == 3)
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.answer()))
        #expect(bench.answers[first] != nil && bench.answers[second] == nil)
        let before = [bench.cached(cached) == nil, bench.cached(late) == nil]
        #expect(before == [true, true])
        // Later queries still share an exchange, and its reply is cached.
        let third = bench.ask(late)
        #expect(bench.sent.count == 3)
        bench.handle(.reply(attempt: bench.sent[2].number, Bench.answer()))
        #expect(bench.answers[second] != nil && bench.answers[third] != nil)
        let after = bench.cached(late)
        #expect(after != nil)
    }
}
