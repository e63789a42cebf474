import Foundation
import Harness
import Testing

/// Checks the cost of a query by counts instead of times, because counts are the same on every
/// machine.
@Suite(
    "The hot path of a query",
    // A debug build allocates more than an optimised one.
    .enabled(
        if: ProcessInfo.processInfo.environment["WAGGLE_BIN"] != nil,
        "WAGGLE_BIN names no release executable; use make test-release"
    ),
)
struct HotPathTests {
    private static let asked: [(name: String, type: UInt16, edns: Bool)] = [
        ("web.hot", 1, false), ("web", 1, true), ("WEB.hot", 28, true), ("tasks.web", 1, false),
        ("web.2.hot", 1, false), ("_http._tcp.web.hot", 33, true),
        ("2.0.8.10.in-addr.arpa", 12, false), ("web.hot", 15, true), ("nope.hot", 1, true),
    ]

    @Test(
        "a query for a local name allocates nothing, with and without sampling",
        arguments: [false, true]
    )
    func allocations(watched: Bool) async throws {
        try await Probe.with(watchesEveryQuestion: watched) { probe in
            // Exclude allocations that happen only on first use.
            for asked in Self.asked { try probe.ask(Self.message(asked), times: 200) }
            for asked in Self.asked {
                let before = try probe.allocations()
                try probe.ask(Self.message(asked), times: 500)
                let made = try probe.allocations() - before
                #expect(made == 0, "500 questions for \(asked.name) of type \(asked.type)")
            }
        }
    }

    @Test(
        "the zone for clients outside allocates nothing, also above its rate limit",
        Requirement.namespaces
    )
    func zone() async throws {
        // An address, name servers with their addresses, the SOA, a denial and a refusal.
        let asked: [(String, UInt16, Bool)] = [
            ("n1.node.hot", 1, false), ("hot", 2, true), ("hot", 6, true),
            ("_80._tcp.web.hot", 33, true), ("other", 1, false),
        ]
        try await withNamespace { space in
            try await Probe.with(zoneIn: space) { probe in
                for one in asked { try probe.ask(Self.message(one), times: 50) }
                let before = try probe.allocations()
                // The first round stays below the limit of 1,000 replies per second.
                for count in [100, 500] {
                    for one in asked { try probe.ask(Self.message(one), times: count) }
                }
                #expect(try probe.allocations() == before)
            }
        }
    }

    @Test("an allocation would be detected: an alias causes one for each query")
    func planted() async throws {
        try await Probe.with { probe in
            let alias = Self.message(("near.hot", 1, false))
            try probe.ask(alias, times: 200)
            let before = try probe.allocations()
            try probe.ask(alias, times: 500)
            let made = try probe.allocations() - before
            #expect(made >= 500)
        }
    }

    @Test("a cached reply is sent without allocating")
    func kept() async throws {
        let upstream = try Upstream()
        try await Probe.with(upstream: upstream.port) { probe in
            for edns in [false, true] {
                let question = Self.message(("kept.up", 1, edns))
                try probe.ask(question, times: 200)
                let before = try probe.allocations()
                try probe.ask(question, times: 500)
                let made = try probe.allocations() - before
                #expect(made == 0, "500 questions, EDNS: \(edns)")
            }
        }
        #expect(upstream.replyCount < 10, "nearly all are answered from what is kept")
    }

    @Test("a forwarded query stays within a fixed number of allocations")
    func forwarded() async throws {
        let upstream = try Upstream()
        try await Probe.with(upstream: upstream.port) { probe in
            for number in 0..<500 {
                try probe.ask(Self.message(("a\(number).up", 1, true)), times: 1)
            }
            let before = try probe.allocations()
            for number in 0..<500 {
                try probe.ask(Self.message(("b\(number).up", 1, true)), times: 1)
            }
            let each = Double(try probe.allocations() - before) / 500
            #expect(each <= Self.forwardedAllocationsMax, "allocations for each question")
        }
        #expect(upstream.replyCount >= 1000)
    }

    /// Its name and its reply, which the cache keeps; the cache itself grows a few times.
    private static let forwardedAllocationsMax = 2.02

    @Test("64 queries need one system call to receive and one to answer")
    func systemCalls() async throws {
        try await Probe.with { probe in
            let question = Self.message(("web.hot", 1, false))
            try probe.ask(question, times: 10)
            let before = try probe.systemCalls()
            try probe.askAtOnce(question, times: 64)
            let after = try probe.systemCalls()
            for (call, limit) in [("recvmmsg", 1), ("sendmmsg", 1), ("epoll_wait", 2)] {
                let made = (after[call] ?? 0) - (before[call] ?? 0)
                #expect((1...limit).contains(made), "\(made) \(call) for 64 questions")
            }
        }
    }

    private static func message(_ asked: (name: String, type: UInt16, edns: Bool)) -> [UInt8] {
        var bytes: [UInt8] = [0, 1, 1, 0, 0, 1, 0, 0, 0, 0, 0, asked.edns ? 1 : 0]
        for label in asked.name.split(separator: ".") {
            bytes.append(UInt8(label.utf8.count))
            bytes += Array(label.utf8)
        }
        bytes += [0, 0, UInt8(asked.type), 0, 1]
        if asked.edns { bytes += [0, 0, 41, 4, 208, 0, 0, 0, 0, 0, 0] }
        return bytes
    }
}
