import Base
import Names
import Seeds
import Testing

@Suite("Checks of endpoints")
struct CheckTests {
    private func endpoint(_ number: Int, seconds: Int = 10) throws -> Endpoint {
        var endpoint = Endpoint(
            id: "\(number)",
            network: try DomainName("lab"),
            name: try DomainName("e\(number)")
        )
        endpoint.ipv4 = IPv4Address(0x0a00_0001 + UInt32(number))
        endpoint.service = ServiceMembership(name: try DomainName("api"))
        endpoint.check = EndpointCheck("tcp:80")
        endpoint.check?.intervalSeconds = seconds
        return endpoint
    }

    @Test(
        "a check can name no other host, and add nothing to its request",
        arguments: [
            "", "tcp", "tcp:", "tcp:0", "tcp:65536", "tcp:+80", "tcp:80/", "udp:53",
            "http://example.com/", "http:80/a b", "http:80/\r\nX:y", "http:80/ä",
        ]
    )
    func refused(text: String) { #expect(EndpointCheck(text) == nil) }

    @Test(
        "a response counts by its final status, however it is cut into parts",
        arguments: [
            ("HTTP/1.1 204 No Content\r\n", ProbeOutcome.passed("HTTP 204")),
            ("HTTP/1.0 302\n", .passed("HTTP 302")),
            ("HTTP/1.1 103 Hints\r\nLink: x\r\n\r\nHTTP/1.1 503 Down\r\n", .failed("HTTP 503")),
            ("SSH-2.0\r\n", .failed("the answer is not HTTP")),
        ]
    )
    func responses(text: String, outcome: ProbeOutcome) {
        let bytes = Array(text.utf8)
        #expect(ProbeOutcome(response: bytes) == outcome)
        #expect(bytes.indices.allSatisfy { ProbeOutcome(response: Array(bytes[..<$0])) == nil })
        #expect(ProbeOutcome(response: Array(repeating: 65, count: 4096)) != nil)
    }

    @Test("Host has the port unless it is the usual one, and long interim responses are skipped")
    func http() throws {
        let server = try #require(SocketEndpoint("10.0.0.1:1"))
        for (text, host) in [
            ("http:80", "a.test"), ("https:443", "a.test"), ("http:443", "a.test:443"),
        ] {
            var check = try #require(EndpointCheck(text))
            check.host = "a.test"
            #expect(
                String(decoding: check.request(to: server), as: UTF8.self).contains(
                    "Host: \(host)\r\n"
                )
            )
        }
        let hints = Array(
            "HTTP/1.1 103 Early Hints\r\nLink: \(String(repeating: "x", count: 9000))\r\n\r\n".utf8
        )
        #expect(ProbeOutcome(response: hints) == nil)
        #expect(ProbeOutcome(response: hints + "HTTP/1.1 200 OK\r\n".utf8) == .passed("HTTP 200"))
    }

    @Test(
        "a shared name has the best endpoints, after any probes and drains",
        arguments: Seeds.of(1...40)
    )
    func answers(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        var registry = Registry(policy: NamePolicy(), seed: seed)
        var schedule = CheckSchedule()
        let all = try (0..<3).map { try endpoint($0, seconds: 1 + 4 * $0) }
        _ = try registry.apply(.addEndpoints(all), at: .zero)
        for one in all { schedule.follow(one.id, one, at: .zero) }
        var failures = ["0": 1, "1": 1, "2": 1]
        var drained: Set<String> = []
        for _ in 0..<300 {
            let now = schedule.nextWake() ?? .distantFuture
            try #require(now != .distantFuture)
            schedule.wake(at: now)
            while let output = schedule.next() {
                switch (output, generator.below(4)) {
                case (.probe(let id, _, _), 0):
                    failures[id] = 0
                    schedule.finish(id, .passed("connected"))
                case (.probe(let id, _, _), 1):
                    failures[id, default: 0] += 1
                    schedule.finish(id, .failed("refused"))
                case (.probe(let id, _, _), 2): schedule.finish(id, .unknown("too many open files"))
                case (.probe, _): break
                case (.cancel(let id), _): failures[id, default: 0] += 1
                case (.result(let id, let result), _):
                    _ = try registry.apply(.setHealth(id, result), at: now)
                }
            }
            if generator.below(8) == 0, case let id = "\(generator.below(3))" {
                drained.formSymmetricDifference([id])
                _ = try registry.apply(
                    drained.contains(id) ? .drainEndpoint(id) : .undrainEndpoint(id),
                    at: now
                )
                schedule.follow(id, registry.endpoints[id], at: now)
            }
            let ranks = all.map {
                (failures[$0.id] ?? 0 >= 2 ? 2 : 0) + (drained.contains($0.id) ? 1 : 0)
            }
            let best = zip(all, ranks).filter { $1 == ranks.min() }.map { "\($0.0.addresses[0])" }
            let answered = registry.records(of: try DomainName("api"), in: all[0].network)?.sets
                .first?.data.map(\.text)
            try #require(answered == best)
        }
    }

    @Test("checks that wait long for their turn are reported")
    func behind() throws {
        var schedule = CheckSchedule(probesMax: 2)
        for one in try (0..<12).map({ try endpoint($0) }) {
            schedule.follow(one.id, one, at: .zero)
        }
        for seconds in stride(from: UInt64(0), through: 20, by: 5) {
            schedule.wake(at: Moment.zero.advanced(milliseconds: seconds * 1000))
            #expect(schedule.isBehind == (seconds > 10))
        }
    }

    @Test(
        "with more hanging endpoints than probes at a time, each gets its turn, and removed ones end"
    )
    func many() throws {
        var schedule = CheckSchedule()
        let all = try (0..<1200).map { try endpoint($0, seconds: 1) }
        for one in all { schedule.follow(one.id, one, at: .zero) }
        var running: Set<String> = []
        var failing: Set<String> = []
        for second in UInt64(0)...7 {
            if second == 7 { for one in all { schedule.follow(one.id, nil, at: .zero) } }
            schedule.wake(at: Moment.zero.advanced(milliseconds: second * 1000))
            while let output = schedule.next() {
                switch output {
                case .probe(let id, _, _): running.insert(id)
                case .cancel(let id): running.remove(id)
                case .result(let id, let result): if result.isFailing { failing.insert(id) }
                }
            }
            #expect(running.count == (second == 7 ? 0 : schedule.probesMax))
        }
        #expect(failing.count == all.count)
        #expect(schedule.nextWake() == nil)
    }
}
