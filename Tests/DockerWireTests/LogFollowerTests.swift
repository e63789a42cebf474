import ModelSwarm
import SwarmCore
import Testing

@testable import DockerWire

@Suite("Resuming a log")
struct LogFollowerTests {
    private let now = Timestamp(nanoseconds: 50_000_000_007)

    private func follower(_ query: String, isNew: Bool = false) throws -> LogFollower {
        let task = SwarmTask(id: .none, meta: Meta(), template: Shared(TaskTemplate()))
        let request = try LogRequest(
            of: task,
            DockerRequest("GET", "/tasks/a/logs?stdout=1&stderr=1&follow=1&" + query)
        )
        return LogFollower(request, of: task, isNew: isNew, at: now)
    }

    /// Each word is a second and a letter; capitals go to standard error.
    private func take(_ words: String, _ follower: inout LogFollower) -> String {
        let frames = words.split(separator: " ").map { word in
            CallFrame(
                word.last?.isUppercase == true ? .errors : .output,
                Array("1970-01-01T00:00:\(word.prefix(2))Z \(word.suffix(1))".utf8)
            )
        }
        return String(decoding: follower.take(frames).filter { $0 > 64 }, as: UTF8.self)
    }

    @Test("streams that are out of order, a second outage and a clock that goes back lose no line")
    func order() throws {
        var follower = try follower("tail=3")
        #expect(take("10a 12b 12c", &follower) == "abc")
        _ = follower.end(.lost(""), on: "n", at: now)
        #expect(follower.query.since == "10.000000000" && follower.query.tail == "all")
        #expect(take("10a 12b", &follower) == "")
        #expect(follower.end(.notConnected, on: "n", at: now) == [])
        #expect(take("10a 12b 12c 11D 12e 05f", &follower) == "Def")
    }

    @Test("--tail counts from the request, not from a later attempt or task")
    func tail() throws {
        var (none, some) = (try follower("tail=0"), try follower("tail=5"))
        _ = (none.end(.notConnected, on: "n", at: now), some.end(.notConnected, on: "n", at: now))
        #expect(none.query.since == "50.000000007" && none.query.tail == "all")
        #expect(some.query.since == "" && some.query.tail == "5")
        #expect(try follower("tail=0", isNew: true).query.tail == "all")
    }
}
