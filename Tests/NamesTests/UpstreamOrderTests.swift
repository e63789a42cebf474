import Base
import Names
import Seeds
import Testing

/// Servers that know different names, against glibc, which gives each one five seconds in turn.
@Suite("Upstreams count in their order")
struct UpstreamOrderTests {
    private enum Manner: Equatable {
        case answers(after: UInt64), denies(after: UInt64), refuses, fails, hangs
    }

    /// Scripted servers, whose replies carry their numbers.
    private struct World: ~Copyable {
        var bench = Bench()
        let group: UpstreamGroup
        var manners: [String: [Manner]] = [:]
        /// Until then a server drops everything, as while it restarts.
        var deadUntil: [Moment]
        private var replies: [(at: Moment, attempt: UInt64, reply: UpstreamReply)] = []
        private var taken = 0

        init(servers: UInt8) {
            group = Bench.group(servers)
            deadUntil = Array(repeating: .zero, count: Int(servers))
        }

        mutating func pass(milliseconds: UInt64) {
            for _ in 0..<milliseconds / 5 {
                while taken < bench.sent.count { receive() }
                bench.advance(milliseconds: 5)
                let now = bench.now
                for due in replies where due.at <= now {
                    bench.handle(.reply(attempt: due.attempt, due.reply))
                }
                replies.removeAll { $0.at <= now }
            }
        }

        private mutating func receive() {
            let attempt = bench.sent[taken]
            taken += 1
            guard let server = group.upstreams.firstIndex(of: attempt.upstream),
                deadUntil[server] <= bench.now
            else { return }
            let label = "\(attempt.question.name)".prefix { $0 != "." }
            var (reply, delay) = (Bench.denial, UInt64(0))
            switch manners[String(label)]?[server] ?? .denies(after: 0) {
            case .answers(let after): (reply, delay) = (Bench.answer(ttl: 3600), after)
            case .denies(let after): delay = after
            case .refuses: reply = Bench.code(5)
            case .fails: reply = Bench.code(2)
            case .hangs: return
            }
            reply.body = [UInt8(server)]
            replies.append((bench.now.advanced(milliseconds: delay), attempt.number, reply))
        }

        mutating func lookUp(
            _ name: String,
            _ script: [Manner]
        ) throws -> (reply: UpstreamReply?, milliseconds: UInt64) {
            manners[name] = script
            let (start, client) = (bench.now, bench.ask(try Bench.question(group, name)))
            while bench.answers[client] == nil, bench.failures[client] == nil {
                pass(milliseconds: 5)
            }
            return (bench.answers[client], bench.now.milliseconds(since: start))
        }
    }

    @Test(
        "the answer is glibc's, and one in place of a silent or failing server lasts five seconds",
        // 17, 88 and 2948 restart the first server, in 44 a probe of the third overtakes the second, and 737 needs a late probe.
        arguments: Set(Seeds.of(UInt64(1)...1_000, atLeast: 10) + [17, 44, 88, 737, 2948]).sorted()
    )
    func generated(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        var world = World(servers: UInt8(2 + dice.below(2)))
        for number in 0..<40 {
            let script = world.group.upstreams.indices.map { server -> Manner in
                // Only the first one has the whole time of a look-up for itself.
                let delays: [UInt64] = [0, 0, 0, 0, 45, 300, server == 0 ? 2_500 : 600]
                let delay = delays[Int(dice.below(7))]
                let all: [Manner] = [
                    .answers(after: delay), .answers(after: delay), .denies(after: delay), .refuses,
                    .fails, .hangs,
                ]
                return all[Int(dice.below(6))]
            }
            if dice.below(8) == 0, script[0] == .answers(after: 0) {
                world.deadUntil[0] = world.bench.now.advanced(milliseconds: 300)
            }
            let expected = script.firstIndex { ![.refuses, .fails, .hangs].contains($0) }
            let found = try world.lookUp("n\(number)", script)
            let story = Comment(rawValue: "step \(number): \(script), \(found)")
            #expect(found.reply?.body.first.map(Int.init) == expected, story)
            #expect(found.milliseconds <= 4_000, story)
            world.pass(milliseconds: dice.below(3) == 0 ? 5_005 : 0)
            guard let expected, let reply = found.reply else { continue }
            let isSubstitute = script[..<expected].contains { $0 != .refuses }
            #expect(reply.ttlMax == (isSubstitute ? 5 : UInt32.max), story)
            let left = world.bench.cached(try Bench.question(world.group, "n\(number)"))
            #expect(isSubstitute == (left?.millisecondsLeft ?? 0 <= 5_000), story)
            #expect(left?.isStale != true, story)
        }
    }

    @Test("a dead first server costs a second, then nothing, and comes first again when it is back")
    func dead() throws {
        var world = World(servers: 2)
        let script: [Manner] = [.answers(after: 0), .answers(after: 0)]
        for number in 0..<20 { _ = try world.lookUp("warm\(number)", script) }
        world.deadUntil[0] = world.bench.now.advanced(milliseconds: 20_000)
        var times: [UInt64] = []
        for number in 0..<20 {
            times.append(try world.lookUp("dead\(number)", script).milliseconds)
            world.pass(milliseconds: 1_000)
        }
        #expect(times[0] <= 1_100 && times.dropFirst(2).allSatisfy { $0 <= 5 }, "\(times)")
        // Only a name that hangs there is asked meanwhile.
        for number in 0..<70 {
            _ = try world.lookUp("hang\(number)", [.hangs, .denies(after: 0)])
            world.pass(milliseconds: 1_000)
        }
        #expect(try world.lookUp("back", script).reply?.body == [0])
    }

    @Test("a prefetch that only a later server answers leaves the earlier one's answer")
    func prefetch() throws {
        var world = World(servers: 2)
        _ = try world.lookUp("git", [.answers(after: 0), .denies(after: 0)])
        world.manners["git"] = [.fails, .denies(after: 0)]
        let question = try Bench.question(world.group, "git")
        world.bench.forwarder.refresh(question, at: world.bench.now)
        world.bench.execute()
        world.pass(milliseconds: 100)
        let place = try #require(world.bench.cached(question)?.place)
        #expect(world.bench.forwarder.cache[place].body == [0])
    }
}
