import Base
import InProcess
import Names
import NameServer
import Testing

@Suite("Statistics of a worker", .ownThread)
struct WatchTests {
    @Test("a full query log drops and counts entries, and every query is answered")
    func overflow() throws {
        let fixture = try Fixture(watch: WatchLimits(querySample: 1))
        let log = try #require(fixture.server.queryLog)
        let query = Query("web", .a).bytes
        let count = 2048 + 52
        #expect(try fixture.replies(to: query, times: count) == count)
        #expect(fixture.count(.queryLogDropped) == 52)
        #expect(fixture.count(.queriesLogged) == 2048)
        let (entries, lost) = log.take()
        #expect(entries.count == 2048 && lost == 52)
        #expect(
            Set(entries.map { "\($0.asker.sandbox) \($0.source) \($0.code) \($0.name)" }) == [
                "probe local NOERROR web"
            ]
        )
        #expect(try fixture.datagram(Query("nope.svc.internal", .txt).bytes) != nil)
        let entry = try #require(log.take().entries.first)
        #expect(
            "\(entry.name)" == "nope.svc.internal" && entry.type == .txt && entry.code == "NXDOMAIN"
        )
        #expect(
            entry.asker.client.address.isLoopback && entry.asker.client.port > 0
                && !entry.asker.isStream
        )
    }

    @Test("the query log contains the source of forwarded and cached answers, also over TCP")
    func sources() throws {
        let upstream = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(5)])]
        }
        let fixture = try Fixture(
            upstreams: [upstream.endpoint],
            watch: WatchLimits(querySample: 1)
        )
        let log = try #require(fixture.server.queryLog)
        let query = Query("www.example.net", .a).bytes
        #expect(try fixture.datagram(query) != nil)
        #expect(try fixture.datagram(query) != nil)
        let framed = [UInt8(query.count >> 8), UInt8(query.count & 255)] + query
        #expect(try fixture.stream(framed, messages: 1).count == 1)
        let entries = log.take().entries
        #expect(entries.map { $0.source } == [.upstream, .cache, .cache])
        #expect(entries.map { $0.asker.isStream } == [false, false, true])
        #expect(entries.allSatisfy { $0.microseconds > 0 && "\($0.addresses)".hasSuffix(".5]") })
        #expect(entries.allSatisfy { "\($0.name)" == "www.example.net" && $0.code == "NOERROR" })
    }

    @Test("each reader gets what its filter admits, and one that does not read delays nobody")
    func readers() throws {
        let fixture = try Fixture()
        func reader(
            from: String = "",
            _ name: String = ".",
            failed: Bool = false
        ) throws -> QueryReader {
            var filter = QueryFilter()
            (filter.from, filter.name, filter.isFailedOnly) = (from, try DomainName(name), failed)
            return QueryReader(of: fixture.server, filter)
        }
        let readers = try [
            reader(from: "probe"), reader(from: "pro"), reader("web"), reader("svc.internal"),
            reader(failed: true),
        ]
        _ = fixture.server.look()
        for name in ["WEB", "cobweb.svc.internal", "web.svc.internal"] {
            #expect(try fixture.datagram(Query(name, .a).bytes) != nil)
        }
        let names = readers.map {
            $0.take().entries.map { "\($0.name)".prefix(3) }.joined(separator: " ")
        }
        #expect(names == ["web cob web", "", "web web", "cob web", "cob"])
        #expect(try fixture.replies(to: Query("web", .a).bytes, times: 2100) == 2100)
        #expect(readers.map { $0.take().lost } == [52, 0, 52, 0, 0])
        #expect(fixture.count(.queryLogDropped) == 0)
    }

    @Test("a service's name covers the sandboxes of its tasks, and no others")
    func askers() {
        var filter = QueryFilter()
        let task = String(repeating: "a", count: 25)
        let all = ["web", "web.old", "web.1.\(task)", "web.10.\(task)", "web2.1.\(task)"]
        filter.from = "web"
        #expect(all.map(filter.covers) == [true, false, true, true, false])
        filter.from = "web.1"
        #expect(all.map(filter.covers) == [false, false, true, false, false])
    }

    @Test("one in N names is sampled, starting with the first query")
    func names() throws {
        let fixture = try Fixture(watch: WatchLimits(nameSample: 4))
        for _ in 0..<8 { #expect(try fixture.datagram(Query("web", .a).bytes) != nil) }
        for _ in 0..<4 { #expect(try fixture.datagram(Query("WEB", .a).bytes) != nil) }
        let stats = try #require(fixture.server.look().first)
        #expect(stats.names.map { "\($0.name)" } == ["web"])
        #expect(stats.names.map { $0.count } == [3])
        #expect(stats.upstreams.isEmpty && stats.cacheCount == 0)
    }

    @Test("slots above the limit are counted together")
    func slots() throws {
        let fixture = try Fixture()
        #expect(try fixture.datagram(Query("web", .a).bytes) != nil)
        #expect(try fixture.datagram(Query("nope.svc.internal", .a).bytes) != nil)
        let tally = try #require(fixture.server.tally(slot: 0))
        #expect(tally[.questions] == 2 && tally[.local] == 2 && tally[.nxDomain] == 1)
        #expect(fixture.server.tally(slot: SandboxCounters.slotsMax) == nil)
        #expect(fixture.server.otherTally == SandboxTally())
        fixture.server.close(slots: [0])
        #expect(fixture.server.tally(slot: 0) == SandboxTally())
    }
}
