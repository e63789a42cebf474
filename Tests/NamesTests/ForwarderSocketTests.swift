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
}
