import Base
import InProcess
import LDNS
import NameServer
import Names
import Testing

/// Aliases to outside names, and the SOA records of negative answers.
@Suite("Aliases and negative answers", .ownThread)
struct AliasTests {
    private func asked(_ fixture: Fixture, _ query: Query) throws -> DecodedMessage {
        try DecodedMessage(try #require(try fixture.datagram(query.bytes)))
    }

    private static func name(_ text: String) -> [UInt8] { Query.labels(text) + [0] }

    /// The answers of a reply as `OWNER TYPE DATA`.
    private static func lines(_ reply: DecodedMessage) -> [String] {
        reply.answer.map { "\($0.owner.lowercased()) \($0.type) \($0.dataText)" }
    }

    @Test("an alias to an outside name is followed over UDP and TCP, and its target is cached")
    func outside() throws {
        let upstream = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(80), Reply.address(81)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        let query = Query("Ext.svc.internal", .a, id: 0x4242)
        let bytes = try #require(try fixture.datagram(query.bytes))
        #expect(Array(bytes[12..<12 + query.question.count]) == query.question)
        let replies = [bytes] + (try fixture.stream(framed(query.bytes), messages: 1))
        #expect(replies.count == 2)
        for bytes in replies {
            let reply = try DecodedMessage(bytes)
            #expect(reply.id == 0x4242 && reply.rcode == 0 && !reply.isTruncated)
            #expect(
                Self.lines(reply) == [
                    "ext.svc.internal. CNAME www.example.net.", "www.example.net. A 192.0.2.80",
                    "www.example.net. A 192.0.2.81",
                ]
            )
        }
        #expect(upstream.queries.count == 1, "the second is answered from what is kept")
        #expect(
            try DecodedMessage(upstream.queries[0]).question.first?.name.lowercased()
                == "www.example.net."
        )
    }

    @Test("a target with a long chain of aliases fits a client without EDNS")
    func longChain() throws {
        let upstream = try ScriptedUpstream { query, _ in
            var (owner, at, answers) = (12, 12 + Reply.question(query).count, [[UInt8]]())
            for link in 0..<4 {
                let record = Reply.record(
                    .cname,
                    Self.name("\(String(repeating: "x", count: 40))\(link).example.org")
                )
                answers.append(Query.word(0xc000 | UInt16(owner)) + record.dropFirst(2))
                (owner, at) = (at + 12, at + record.count)
            }
            return [
                Reply.to(
                    query,
                    answers: answers + [
                        Query.word(0xc000 | UInt16(owner)) + Reply.address(7).dropFirst(2)
                    ]
                )
            ]
        }
        let reply = try asked(
            try Fixture(upstreams: [upstream.endpoint]),
            Query("ext.svc.internal", .a)
        )
        #expect(!reply.isTruncated && reply.answer.count == 6)
        #expect(Self.lines(reply).last?.hasSuffix("x3.example.org. A 192.0.2.7") == true)
    }

    @Test("the target of an alias is forwarded to the upstreams of its own domain")
    func domains() throws {
        let other = try ScriptedUpstream { query, _ in [Reply.to(query, flags: 0x8183)] }
        let own = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(7)])]
        }
        let fixture = try Fixture(
            upstreams: [other.endpoint],
            domains: ["example.net": [own.endpoint]]
        )
        let reply = try asked(fixture, Query("ext", .a))
        #expect(reply.answer.last?.dataText == "192.0.2.7")
        #expect(other.queries.isEmpty)
    }

    @Test("a negative answer for the target follows the alias and has its SOA record")
    func denied() throws {
        let soa = Self.name("ns") + Self.name("h") + [UInt8](repeating: 0, count: 19) + [9]
        let upstream = try ScriptedUpstream { query, _ in
            [Reply.to(query, flags: 0x8183, authorities: [Reply.record(.soa, soa)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        let reply = try asked(fixture, Query("ext.svc.internal", .aaaa))
        #expect(reply.rcode == 3)
        #expect(reply.answer.map(\.type) == [.cname])
        #expect(reply.authority.map { "\($0.owner) \($0.ttl)" } == ["www.example.net. 9"])
    }

    @Test("without RD the answer is the alias alone, and no upstream is asked")
    func alone() throws {
        let upstream = try ScriptedUpstream { _, _ in [] }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        let reply = try asked(fixture, Query("ext.svc.internal", .a).with(flags: 0))
        #expect(reply.rcode == 0 && reply.answer.map(\.type) == [.cname])
        #expect(upstream.queries.isEmpty)
    }

    @Test("an alias that an authoritative server leaves open is followed, even back to local names")
    func open() throws {
        let authority = try ScriptedUpstream { query, _ in
            let target = query[13] == UInt8(ascii: "a") ? "cdn.example.net" : "web.svc.internal"
            return [
                Reply.to(query, flags: 0x8400, answers: [Reply.record(.cname, Self.name(target))])
            ]
        }
        let upstream = try ScriptedUpstream { query, _ in
            [Reply.to(query, answers: [Reply.address(5)])]
        }
        let fixture = try Fixture(
            upstreams: [upstream.endpoint],
            domains: ["corp.example": [authority.endpoint]]
        )
        for _ in 0..<2 {
            #expect(
                Self.lines(try asked(fixture, Query("a.corp.example", .a))) == [
                    "a.corp.example. CNAME cdn.example.net.", "cdn.example.net. A 192.0.2.5",
                ]
            )
        }
        #expect(authority.queries.count == 1 && upstream.queries.count == 1)
        let local = try asked(fixture, Query("b.corp.example", .a))
        #expect(local.answer.map(\.type) == [.cname, .a, .a, .a])
        #expect(local.answer.last?.owner == "web.svc.internal.")
        // A query for the CNAME type gets the alias itself.
        let alias = try asked(fixture, Query("a.corp.example", .cname))
        #expect(alias.answer.map(\.type) == [.cname])
    }

    @Test("an alias loop through an upstream ends")
    func circle() throws {
        let upstream = try ScriptedUpstream { query, _ in
            let target = Self.name("ext.svc.internal")
            return [Reply.to(query, flags: 0x8400, answers: [Reply.record(.cname, target)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        #expect(try asked(fixture, Query("ext.svc.internal", .a)).rcode == 2)
        #expect(upstream.queries.count <= 8)
    }

    @Test(
        "the zone of a negative answer owns its SOA record and determines its TTL",
        arguments: [
            ("nope.zone.example", RecordType.a, "zone.example", UInt32(60)),
            ("www.zone.example", .mx, "zone.example", 60),
            ("zone.example", .mx, "zone.example", 60),
            ("old.zone.example", .a, "zone.example", 60),
            ("x.child.zone.example", .a, "child.zone.example", 30),
            ("nope.svc.internal", .a, "svc.internal", 5),
            ("web.svc.internal", .aaaa, "svc.internal", 5),
            // A relative name belongs to no zone of its own.
            ("web", .aaaa, "web", 5),
        ]
    )
    func authority(name: String, type: RecordType, owner: String, ttl: UInt32) throws {
        let reply = try asked(try Fixture(), Query(name, type))
        #expect(reply.authority.map(\.type) == [.soa])
        #expect(reply.authority.first?.owner == owner + ".")
        #expect(reply.authority.first?.ttl == ttl)
    }

    @Test("a cached negative answer has a TTL of at most its MINIMUM field")
    func minimum() throws {
        let soa = Self.name("ns") + Self.name("h") + [UInt8](repeating: 0, count: 19) + [30]
        let upstream = try ScriptedUpstream { query, _ in
            [Reply.to(query, flags: 0x8183, authorities: [Reply.record(.soa, soa)])]
        }
        let fixture = try Fixture(upstreams: [upstream.endpoint])
        for _ in 0..<2 {
            let reply = try asked(fixture, Query("nope.example.net", .a))
            #expect(reply.authority.first.map { $0.ttl <= 30 } == true)
        }
    }
}
