import Base
import Names
import Testing

@Suite("Forwarding when sockets run out")
struct ForwarderSocketTests {
    @Test("a query that gets no socket fails at once")
    func first() throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(2)))
        bench.handle(.noSocket(attempt: bench.sent[0].number))
        #expect(bench.failures[client] == .limit)
        #expect(bench.forwarder.inFlight == 0)
    }

    @Test("a slow reply counts although the retry got no socket", arguments: [1, 2] as [UInt8])
    func slow(upstreams: UInt8) throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(upstreams)))
        bench.advance(milliseconds: 401)
        bench.handle(.noSocket(attempt: bench.sent[1].number))
        bench.handle(.reply(attempt: bench.sent[0].number, Bench.answer()))
        #expect(bench.answers[client] != nil)
        #expect(bench.failures[client] == nil)
    }

    @Test(
        "an upstream whose attempt got no socket is asked again in time",
        arguments: [1, 2] as [UInt8]
    )
    func again(upstreams: UInt8) throws {
        var bench = Bench()
        let client = bench.ask(try Bench.question(Bench.group(upstreams)))
        bench.advance(milliseconds: 401)
        let lost = bench.sent[1]
        bench.handle(.noSocket(attempt: lost.number))
        bench.advance(milliseconds: 2000)
        let retry = try #require(bench.sent.dropFirst(2).first { $0.upstream == lost.upstream })
        bench.handle(.reply(attempt: retry.number, Bench.answer()))
        #expect(bench.answers[client] != nil)
    }

    @Test("a probe that ends without a result is sent again", arguments: [false, true])
    func probe(hasSocket: Bool) throws {
        var bench = Bench()
        for number in 0..<3 {
            bench.ask(try Bench.question(Bench.group(2), "h\(number).example"))
            bench.handle(.unreachable(attempt: bench.sent[2 * number].number))
            bench.handle(.reply(attempt: bench.sent[2 * number + 1].number, Bench.answer()))
        }
        bench.advance(milliseconds: 1001)
        bench.ask(try Bench.question(Bench.group(2), "probe.example"))
        let probe = bench.sent[7].number
        if hasSocket {
            for _ in 0..<Forwarder.strangeMax { bench.handle(.strange(attempt: probe)) }
        } else {
            bench.handle(.noSocket(attempt: probe))
        }
        bench.handle(.reply(attempt: bench.sent[6].number, Bench.answer()))
        let before = bench.sent.count
        bench.ask(try Bench.question(Bench.group(2), "again.example"))
        #expect(bench.sent[before...].map(\.upstream) == [Bench.upstream(2), Bench.upstream(1)])
    }
}
