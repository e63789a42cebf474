import Base
import Names
import Seeds
import Testing

@Suite("Forwarding decisions")
struct ForwarderTests {
    @Test("equal queries share one exchange, and each client gets its answer")
    func coalesced() throws {
        var bench = Bench()
        let question = try Bench.question(Bench.group(1))
        let clients = (0..<100).map { _ in bench.ask(question) }
        #expect(bench.sent.count == 1)
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.answer()))
        #expect(clients.allSatisfy { bench.answers[$0] != nil })
        #expect(bench.forwarder.inFlight == 0)
    }

    @Test("queries that differ in type, DO or group do not share an exchange")
    func different() throws {
        var bench = Bench()
        bench.ask(try Bench.question(Bench.group(1)))
        bench.ask(try Bench.question(Bench.group(1), type: .aaaa))
        bench.ask(try Bench.question(Bench.group(1), dnssecOK: true))
        bench.ask(try Bench.question(Bench.group(1, id: 2)))
        #expect(bench.sent.count == 4)
    }

    @Test("after 400 ms of silence the next upstream is asked too, and SERVFAIL comes in time")
    func silent() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        bench.advance(milliseconds: 399)
        #expect(bench.sent.map { $0.upstream } == [Bench.upstream(1)])
        bench.advance(milliseconds: 2)
        #expect(bench.sent.map { $0.upstream } == [1, 2, 1].map { Bench.upstream($0) })
        #expect("\(bench.sent[2].question.name)" == "localhost", "a probe")
        bench.advance(milliseconds: 3598)
        #expect(bench.failures[client] == nil)
        bench.advance(milliseconds: 2)
        #expect(bench.failures[client] == .noReply)
        #expect(
            bench.sent.count { $0.question.name == bench.sent[0].question.name }
                <= Forwarder.attemptsMax
        )
        bench.advance(milliseconds: 1500)
        #expect(Set(bench.closed) == Set(bench.sent.map { $0.number }))
    }

    @Test("the wait adapts to round trips, so silence of a fast upstream is detected sooner")
    func adaptive() throws {
        var bench = Bench()
        for number in 0..<20 {
            bench.ask(try Bench.question(Bench.group(2), "h\(number).example"))
            bench.advance(milliseconds: 2)
            let last = try #require(bench.sent.last)
            bench.handle(.reply(attempt: last.number, Bench.answer()))
        }
        let before = bench.sent.count
        bench.ask(try Bench.question(Bench.group(2), "slow.example"))
        bench.advance(milliseconds: 31)
        #expect(bench.sent.count == before + 2)
        #expect(bench.sent.last?.upstream == Bench.upstream(2))
    }

    @Test("a late reply to an earlier attempt still counts")
    func late() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        bench.advance(milliseconds: 500)
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.answer()))
        #expect(bench.answers[client] != nil)
        #expect(bench.closed == [bench.sent[0].number, bench.sent[1].number])
    }

    @Test("after an unreachable upstream the next one is asked at once")
    func unreachable() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        bench.handle(.unreachable(attempt: bench.sent[0].number))
        #expect(bench.sent.last?.upstream == Bench.upstream(2))
        bench.handle(.unreachable(attempt: bench.sent[1].number))
        #expect(bench.failures[client] == .noReply)
    }

    @Test(
        "after an error the next upstream is asked, and the last error is reported if all fail",
        arguments: [1, 2, 4, 5] as [UInt16]
    )
    func unusable(code: UInt16) throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        var first = Bench.code(code)
        first.extendedError = 9
        bench.handle(.reply(attempt: bench.sent[0].number, first))
        #expect(bench.sent.last?.upstream == Bench.upstream(2))
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.code(code)))
        #expect(bench.failures[client] == .noUsableReply(extendedError: 9))
    }

    @Test("NXDOMAIN is final")
    func denial() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.denial))
        #expect(bench.answers[client]?.code == 3)
        #expect(bench.sent.count == 1)
    }

    @Test("after FORMERR without OPT the server is asked without EDNS for ten minutes")
    func plain() throws {
        var bench = Bench()
        bench.ask(try Bench.question(Bench.group(2)))
        #expect(bench.sent[0].hasEDNS)
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.code(1, hasOPT: false)))
        #expect(bench.sent[1].upstream == Bench.upstream(1) && !bench.sent[1].hasEDNS)
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.answer()))
        bench.ask(try Bench.question(Bench.group(2), "again.example"))
        #expect(bench.sent[2].hasEDNS == false)
        bench.advance(milliseconds: 600_001)
        bench.ask(try Bench.question(Bench.group(2), "later.example"))
        #expect(bench.sent.last?.hasEDNS == true)
    }

    @Test("a truncated reply causes a TCP query and is used if that fails")
    func truncated() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(1)))
        var short = Bench.answer()
        short.isTruncated = true
        bench.handle(.reply(attempt: bench.sent[0].number, short))
        #expect(bench.sent[1].transport == .stream)
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.answer()))
        #expect(bench.answers[client]?.isTruncated == false)
        let other = bench.ask(try Bench.question(Bench.group(1), "other.example"))
        bench.handle(.reply(attempt: bench.sent[2].number, short))
        bench.handle(.unreachable(attempt: bench.sent[3].number))
        #expect(bench.answers[other]?.isTruncated == true)
        // A truncated reply is not cached.
        bench.ask(try Bench.question(Bench.group(1), "other.example"))
        #expect(bench.sent.count == 5)
    }

    @Test("after three mismatched replies the query is repeated over TCP")
    func strange() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        for _ in 0..<3 { bench.handle(.strange(attempt: bench.sent[0].number)) }
        #expect(bench.sent.count == 2)
        #expect(bench.sent[1].transport == .stream)
        #expect(bench.sent[1].upstream == Bench.upstream(1))
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.answer()))
        #expect(bench.answers[client] != nil)
    }

    @Test("letter case is random for public upstreams that preserve it, and never for private ones")
    func letters() throws {
        var bench = Bench()
        bench.ask(try Bench.question(Bench.group(1)))
        #expect(bench.sent[0].variesLetters)
        for _ in 0..<3 { bench.handle(.otherLetters(attempt: bench.sent[0].number)) }
        bench.ask(try Bench.question(Bench.group(1), "next.example"))
        #expect(bench.sent.last?.variesLetters == false)
        let inside = UpstreamGroup(id: 9, upstreams: [Bench.upstream(1, publicly: false)])
        bench.ask(try Bench.question(inside))
        #expect(bench.sent.last?.variesLetters == false)
    }

    @Test("an upstream is asked last after three failures, and retried alongside another later")
    func down() throws {
        var bench = Bench()
        for number in 0..<3 {
            bench.ask(try Bench.question(Bench.group(2), "h\(number).example"))
            bench.handle(.unreachable(attempt: bench.sent[bench.sent.count - 1].number))
            let last = try #require(bench.sent.last)
            bench.handle(.reply(attempt: last.number, Bench.answer()))
        }
        let before = bench.sent.count
        bench.ask(try Bench.question(Bench.group(2), "next.example"))
        #expect(bench.sent[before].upstream == Bench.upstream(2))
        #expect(bench.sent.count == before + 1)
        bench.handle(.reply(attempt: bench.sent[before].number, Bench.answer()))
        bench.advance(milliseconds: 1001)
        bench.ask(try Bench.question(Bench.group(2), "probe.example"))
        let both = bench.sent[(before + 1)...].map { $0.upstream }
        #expect(both == [Bench.upstream(2), Bench.upstream(1)])
        bench.handle(.reply(attempt: bench.sent[before + 2].number, Bench.answer()))
        bench.ask(try Bench.question(Bench.group(2), "back.example"))
        #expect(bench.sent.last?.upstream == Bench.upstream(1))
    }

    @Test(
        "an upstream that was down comes first again, although the other one is faster",
        arguments: [true, false]
    )
    func slowRecovery(isBack: Bool) throws {
        var bench = Bench()
        for number in 0..<3 {
            bench.ask(try Bench.question(Bench.group(2), "h\(number).example"))
            bench.handle(.unreachable(attempt: try #require(bench.sent.last).number))
            bench.handle(.reply(attempt: try #require(bench.sent.last).number, Bench.answer()))
        }
        bench.advance(milliseconds: 1001)
        let client = bench.ask(try Bench.question(Bench.group(2), "probe.example"))
        bench.handle(.reply(attempt: bench.sent[6].number, Bench.answer()))
        #expect(bench.answers[client] != nil)
        bench.advance(milliseconds: 20)
        if isBack { bench.handle(.reply(attempt: bench.sent[7].number, Bench.answer())) }
        bench.advance(milliseconds: 1500)
        let (open, closed, sent) = (
            bench.forwarder.inFlight, bench.closed.sorted(), bench.sent.map(\.number)
        )
        #expect(open == 0 && closed == sent)
        bench.ask(try Bench.question(Bench.group(2), "next.example"))
        #expect(bench.sent[8].upstream == Bench.upstream(isBack ? 1 : 2))
    }

    @Test("a denial in place of an engine's resolver is not cached", arguments: [true, false])
    func denialBehindEngine(isEngines: Bool) throws {
        var bench = Bench()
        var first = Bench.upstream(1, publicly: false)
        first.isEngines = isEngines
        let question = try Bench.question(
            UpstreamGroup(id: 1, upstreams: [first, Bench.upstream(2)]),
            "db"
        )
        bench.ask(question)
        bench.handle(.unreachable(attempt: bench.sent[0].number))
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.denial))
        let isCached = bench.cached(question)?.isStale == false
        #expect(isCached != isEngines)
    }

    @Test("a query that comes back to us ends as a loop")
    func looped() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(1)))
        bench.handle(.looped(attempt: bench.sent[0].number))
        #expect(bench.failures[client] == .loop)
    }

    @Test("at the limit only the sandbox with the most exchanges loses one")
    func fairness() throws {
        var bench = Bench(exchanges: 8)
        let group = Bench.group(1)
        for number in 0..<9 {
            bench.ask(try Bench.question(group, "f\(number).example", sandbox: 1))
        }
        #expect(bench.sent.count == 8)
        for number in 0..<5 {
            bench.ask(try Bench.question(group, "n\(number).example", sandbox: 2))
        }
        // Each sandbox now has half of the exchanges, and neither gets more.
        #expect(bench.sent.dropFirst(8).map(\.question.sandbox) == [2, 2, 2, 2])
        #expect(bench.closed == bench.sent[4..<8].reversed().map(\.number))
        #expect(bench.forwarder.inFlight == 8 && bench.failures.isEmpty)
    }

    @Test("the replies of an engine's resolver are not cached", arguments: [true, false])
    func engine(isEngines: Bool) throws {
        var bench = Bench()
        var upstream = Bench.upstream(1)
        upstream.isEngines = isEngines
        let question = try Bench.question(UpstreamGroup(id: 1, upstreams: [upstream]))
        bench.ask(question)
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.answer(ttl: 86_400)))
        let isCached = bench.cached(question) != nil
        #expect(isCached != isEngines)
    }

    @Test("a burst waits for its answers, and delays no other sandbox")
    func burst() throws {
        var bench = Bench(exchanges: 100)
        let group = Bench.group(1)
        for number in 0..<800 {
            bench.ask(try Bench.question(group, "f\(number).example", sandbox: 1))
        }
        var answered = 0
        for round in 0..<9 {
            let other = bench.ask(try Bench.question(group, "n\(round).example", sandbox: 2))
            let open = bench.sent[answered...]
            answered = open.endIndex
            bench.advance(milliseconds: 300)
            for attempt in open { bench.handle(.reply(attempt: attempt.number, Bench.answer())) }
            #expect(bench.answers[other] != nil && bench.forwarder.inFlight <= 100)
        }
        #expect(bench.answers.count == 809 && bench.failures.isEmpty)
    }

    @Test("the queue is bounded, and no query in it waits for more than four seconds")
    func queue() throws {
        var bench = Bench(exchanges: 2)
        let group = Bench.group(1)
        let clients = try (0..<40).map {
            bench.ask(try Bench.question(group, "f\($0).example", sandbox: 1))
        }
        #expect(bench.failures.keys.sorted() == clients.suffix(6))
        bench.advance(milliseconds: 4_000)
        #expect(bench.failures.count == 40 && bench.forwarder.nextWake == nil)
    }

    @Test("a stale answer is sent after 1.8 s, then at once for 30 s while a refresh continues")
    func stale() throws {
        var bench = Bench()
        let question = try Bench.question(Bench.group(1))
        bench.ask(question)
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.answer(ttl: 10)))
        bench.advance(milliseconds: 20_000)
        let client = bench.ask(question)
        bench.advance(milliseconds: 1799)
        #expect(bench.answers[client] == nil)
        bench.advance(milliseconds: 2)
        #expect(bench.stale.contains(client))
        #expect(bench.forwarder.inFlight == 1)
        bench.advance(milliseconds: 3000)
        #expect(bench.forwarder.inFlight == 0)
        let cached = bench.cached(question)
        #expect(cached?.isStale == true && cached?.isPostponed == true)
        bench.advance(milliseconds: 31_000)
        let later = bench.cached(question)
        #expect(later?.isPostponed == false)
    }

    @Test("a failure is cached for a second, then longer")
    func failure() throws {
        var bench = Bench()
        let question = try Bench.question(Bench.group(1))
        bench.ask(question)
        bench.handle(.unreachable(attempt: bench.sent[0].number))
        let cached = bench.cached(question)
        #expect(cached?.isFailure == true)
        bench.advance(milliseconds: 1001)
        let later = bench.cached(question)
        #expect(later == nil)
    }

    @Test("attempts, useful replies and failures are counted per upstream")
    func totals() throws {
        var bench = Bench()
        bench.ask(try Bench.question(Bench.group(2)))
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.code(2)))
        bench.handle(.reply(attempt: bench.sent[1].number, Bench.answer()))
        bench.ask(try Bench.question(Bench.group(2), "other.example"))
        bench.handle(.unreachable(attempt: bench.sent[2].number))
        bench.handle(.looped(attempt: bench.sent[3].number))
        let reports = bench.forwarder.reports
        #expect(reports.map { $0.upstream } == [Bench.upstream(1), Bench.upstream(2)])
        #expect(reports.map { $0.askedCount } == [2, 2])
        #expect(reports.map { $0.replyCount } == [0, 1])
        #expect(reports.map { $0.failureCount } == [2, 1])
        #expect(reports.map { $0.isDown } == [false, true])
    }

    @Test("above the limit the least recently used upstreams are forgotten")
    func manyUpstreams() throws {
        var bench = Bench()
        let count = UInt64(Forwarder.upstreamsMax) + 40
        for number in 0..<count {
            let address = IPv4Address(UInt32(0x0a00_0000) + UInt32(number))
            let upstream = Upstream(
                SocketEndpoint(address: .v4(address), port: 53),
                from: .sandbox("s\(number)")
            )
            bench.ask(try Bench.question(UpstreamGroup(id: number, upstreams: [upstream])))
            let last = try #require(bench.sent.last)
            bench.handle(.reply(attempt: last.number, Bench.answer()))
            bench.advance(milliseconds: 1)
        }
        let cached = Set(bench.forwarder.reports.map { $0.upstream.source })
        #expect(cached.count == Forwarder.upstreamsMax)
        #expect(cached.contains(.sandbox("s\(count - 1)")) && !cached.contains(.sandbox("s39")))
    }

    @Test(
        "whatever upstreams do, every client gets exactly one answer within 4.5 s",
        arguments: Seeds.of(UInt64(1)...40)
    )
    func everyClient(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var bench = Bench(exchanges: 16, cacheEntries: 20)
        var askedAt: [UInt64: Moment] = [:]
        var received: Set<UInt64> = []
        var handled = 0
        for _ in 0..<600 {
            let name = "n\(generator.below(12)).example"
            let group = Bench.group(UInt8(1 + generator.below(3)), id: UInt64(generator.below(2)))
            let sandbox = Int(generator.below(3))
            if generator.below(3) > 0 {
                let client = bench.ask(try Bench.question(group, name, sandbox: sandbox))
                askedAt[client] = bench.now
            }
            while handled < bench.sent.count, generator.below(4) > 0 {
                let attempt = bench.sent[handled].number
                handled += 1
                switch generator.below(9) {
                case 0: bench.handle(.unreachable(attempt: attempt))
                case 1: bench.handle(.strange(attempt: attempt))
                case 2: bench.handle(.otherLetters(attempt: attempt))
                case 3: bench.handle(.reply(attempt: attempt, Bench.code(2)))
                case 4: bench.handle(.reply(attempt: attempt, Bench.denial))
                case 5:
                    var short = Bench.answer()
                    short.isTruncated = true
                    bench.handle(.reply(attempt: attempt, short))
                case 6: bench.handle(.looped(attempt: attempt))
                case 7: break
                default: bench.handle(.reply(attempt: attempt, Bench.answer(ttl: 2)))
                }
            }
            bench.advance(milliseconds: UInt64(generator.below(400)))
            for client in Array(bench.answers.keys) + Array(bench.failures.keys)
            where received.insert(client).inserted {
                let asked = try #require(askedAt[client])
                #expect(bench.now.milliseconds(since: asked) <= 4500)
            }
        }
        // A probe outlasts its exchange by up to 1.5 s.
        bench.advance(milliseconds: 5500)
        #expect(bench.answers.count + bench.failures.count == askedAt.count)
        #expect(bench.forwarder.inFlight == 0)
        #expect(bench.closed.sorted() == bench.sent.map { $0.number }.sorted())
    }
}
