import Base
import SwarmCore
import Testing

@Suite("A node's session with its managers")
struct NodeSessionTests {
    @Test("a node says what it is, and gets its tasks")
    func opening() {
        var node = SessionDriver()
        #expect(node.take() == ["isolated true", "connect one:2377"])
        var description = NodeDescription()
        description.hostname = "oak"
        node.say(.described(description))
        node.say(.reached)
        node.say(.opened)
        #expect(node.take() == ["hello oak"])
        node.say(.received(.welcome(Welcome())))
        node.say(.received(.assign(.nothing)))
        #expect(node.take() == ["welcome", "assign", "isolated false"])
        description.hostname = "elm"
        node.say(.described(description))
        node.say(.described(description))
        #expect(node.take() == ["describe elm"])
    }

    @Test("a node that loses its managers tries each in turn, four times a second")
    func unreachable() {
        var node = SessionDriver()
        node.open()
        var welcome = Welcome()
        welcome.managers = ["one:2377", "two:2377"].map { .init(node: .none, address: $0) }
        node.say(.received(.welcome(welcome)))
        node.say(.closed("cut"))
        node.wait(milliseconds: 60_000)
        let attempts = node.times.filter { $0.what.hasPrefix("connect") }.dropFirst()
        // The manager of the last session most likely still leads.
        #expect(attempts.prefix(2).map(\.what) == ["connect one:2377", "connect two:2377"])
        let gaps = zip(attempts.dropFirst(), attempts).map { $0.at - $1.at }
        #expect(gaps.allSatisfy { $0 == 250 })
    }

    @Test("a node that has waited in vain for a manager's answer tries again at once")
    func pausedManager() {
        var node = SessionDriver()
        for _ in 0..<20 {
            node.say(.reached)
            node.wait(milliseconds: 10_000)
            #expect(node.take().last == "connect one:2377")
        }
    }

    @Test("a manager that has no time is asked less and less often, up to every 8 s")
    func backOff() {
        var node = SessionDriver()
        for _ in 0..<20 {
            node.say(.reached)
            node.say(.opened)
            node.say(.received(.refused(SessionRefusal(.later, "busy"))))
            node.waitForConnection()
        }
        let attempts = node.times.filter { $0.what.hasPrefix("connect") }.map(\.at)
        let gaps = zip(attempts.dropFirst(), attempts).map { $0 - $1 }
        #expect(gaps[0] <= 100 && gaps[3] <= 800)
        #expect(gaps.suffix(10).allSatisfy { (4_000...8_000).contains($0) })
    }

    @Test("a node beats each period, and ends a connection that is silent for two")
    func beats() {
        var node = SessionDriver()
        node.open()
        _ = node.take()
        node.wait(milliseconds: 4_999)
        #expect(node.take() == [])
        node.wait(milliseconds: 1)
        #expect(node.take() == ["beat"])
        node.say(.received(.beat))
        node.wait(milliseconds: 5_000)
        #expect(node.take() == ["beat"])
        node.wait(milliseconds: 4_999)
        #expect(node.take() == [])
        node.wait(milliseconds: 1)
        #expect(node.take().prefix(2) == ["close", "trouble manager one:2377: it does not answer"])
    }

    @Test("a node is isolated 12 s after its last answered beat, until it is assigned again")
    func isolation() {
        var node = SessionDriver()
        node.open()
        node.say(.received(.assign(.nothing)))
        _ = node.take()
        node.wait(milliseconds: 5_000)
        // The answer takes long, and managers count from the beat on.
        node.wait(milliseconds: 3_000)
        node.say(.received(.beat))
        node.wait(milliseconds: 8_999)
        #expect(!node.take().contains("isolated true"))
        node.wait(milliseconds: 1)
        #expect(node.take().contains("isolated true"))
        node.waitForConnection()
        node.say(.reached)
        node.say(.opened)
        node.say(.received(.welcome(Welcome())))
        #expect(!node.take().contains("isolated false"))
        node.say(.received(.assign(.nothing)))
        #expect(node.take() == ["assign", "isolated false"])
    }

    @Test("a report is repeated on each connection until managers have it")
    func reports() {
        var node = SessionDriver()
        node.say(.report(1, []))
        node.open()
        #expect(node.take().contains("report 1"))
        node.say(.closed("cut"))
        node.waitForConnection()
        node.open()
        #expect(node.take().contains("report 1"))
        node.say(.received(.reported(1)))
        #expect(node.take() == ["settled 1"])
        node.say(.closed("cut"))
        node.waitForConnection()
        node.open()
        #expect(!node.take().contains("report 1"))
    }

    @Test("a certificate is renewed between half and four fifths of its validity")
    func renewal() {
        var shares: [UInt64] = []
        for seed in 1...30 as ClosedRange<UInt64> {
            var node = SessionDriver(seed: seed)
            node.open()
            node.say(.certified(age: .seconds(100), lifetime: .seconds(1_000)))
            while !node.take().contains("renew") {
                node.wait(milliseconds: 1_000)
                node.say(.received(.beat))
            }
            shares.append(100 + node.milliseconds / 1_000)
        }
        #expect(shares.allSatisfy { (500...801).contains($0) })
        #expect(Set(shares).count > 15)
    }

    @Test("a manager that issues its own expired certificate anew has its session at once")
    func ownRenewal() {
        var node = SessionDriver()
        node.say(.certified(age: .seconds(101), lifetime: .seconds(100)))
        node.say(.reached)
        _ = node.take()
        node.say(.certified(age: .zero, lifetime: .seconds(100)))
        node.wait(milliseconds: 1)
        #expect(node.take() == ["close", "connect one:2377"])
    }

    @Test("an expired certificate is renewed with its own key before the session")
    func expired() {
        var node = SessionDriver()
        node.say(.certified(age: .seconds(20), lifetime: .seconds(10)))
        node.say(.reached)
        node.say(.opened)
        #expect(node.take().dropFirst() == ["connect one:2377", "renew with the old key"])
        node.say(.requested([1]))
        #expect(node.take() == ["renew [1]"])
        node.say(.received(.renewed([2])))
        #expect(node.take() == ["renewed [2]", "close"])
        node.say(.certified(age: .zero, lifetime: .seconds(1_000)))
        node.wait(milliseconds: 0)
        node.say(.opened)
        #expect(node.take() == ["connect one:2377", "hello "])
    }

    @Test("a node with another role opens its session anew with the new certificate")
    func role() {
        var node = SessionDriver()
        node.open()
        _ = node.take()
        node.say(.received(.renewCertificate))
        #expect(node.take() == ["renew"])
        node.say(.requested([1]))
        node.say(.received(.renewed([2])))
        #expect(node.take() == ["renew [1]", "renewed [2]", "close"])
        node.say(.certified(age: .zero, lifetime: .seconds(1_000)))
        node.wait(milliseconds: 0)
        node.open()
        #expect(node.take() == ["connect one:2377", "hello ", "welcome"])
    }

    @Test("a renewal without another role keeps the session")
    func sameRole() {
        var node = SessionDriver()
        node.open()
        node.say(.certified(age: .seconds(900), lifetime: .seconds(1_000)))
        node.wait(milliseconds: 0)
        node.say(.requested([1]))
        _ = node.take()
        node.say(.received(.renewed([2])))
        #expect(node.take() == ["renewed [2]"])
    }

    @Test(
        "a renewal is repeated in the next session, unless it was refused",
        arguments: [false, true]
    )
    func lostRenewal(isRefused: Bool) {
        var node = SessionDriver()
        node.open()
        node.say(.received(.renewCertificate))
        node.say(.requested([1]))
        node.say(isRefused ? .received(.refused(SessionRefusal(.later, "no CA"))) : .closed("cut"))
        node.waitForConnection()
        node.open()
        _ = node.take()
        node.wait(milliseconds: 1_000)
        #expect(node.take() == (isRefused ? [] : ["renew [1]"]))
    }

    @Test("a node goes at once to the manager that leads, and reports no trouble")
    func sentOn() {
        var node = SessionDriver()
        node.open()
        _ = node.take()
        node.say(.received(.refused(SessionRefusal(.elsewhere, "moved", leader: "two:2377"))))
        node.wait(milliseconds: 0)
        #expect(node.take() == ["close", "connect two:2377"])
    }

    @Test("managers that each name the other are asked less and less often, at least each second")
    func circle() {
        var node = SessionDriver()
        for turn in 0..<60 {
            node.say(.reached)
            node.say(.opened)
            let other = turn % 2 == 0 ? "two:2377" : "one:2377"
            node.say(.received(.refused(SessionRefusal(.elsewhere, "moved", leader: other))))
            node.waitForConnection()
        }
        let attempts = node.times.filter { $0.what.hasPrefix("connect") }.map(\.at)
        let gaps = zip(attempts.dropFirst(), attempts).map { $0 - $1 }
        #expect(gaps.max() ?? 0 <= 1_000)
        #expect(gaps.suffix(30).reduce(0, +) >= 5_000)
    }

    @Test("a node does not go back to a dead manager that others still take for the leader")
    func dead() {
        var node = SessionDriver()
        node.open()
        var welcome = Welcome()
        welcome.managers = ["one:2377", "two:2377"].map { .init(node: .none, address: $0) }
        node.say(.received(.welcome(welcome)))
        node.say(.closed("reset"))
        node.waitForConnection()
        node.say(.closed("refused"))
        node.waitForConnection()
        node.say(.reached)
        node.say(.opened)
        _ = node.take()
        node.say(.received(.refused(SessionRefusal(.elsewhere, "moved", leader: "one:2377"))))
        node.wait(milliseconds: 0)
        #expect(node.take() == ["close", "trouble manager two:2377: moved"])
    }

    @Test("while no manager leads, a node asks at least each second")
    func leaderless() {
        var node = SessionDriver()
        for _ in 0..<20 {
            node.say(.reached)
            node.say(.opened)
            node.say(.received(.refused(SessionRefusal(.elsewhere, "none leads"))))
            node.waitForConnection()
        }
        let attempts = node.times.filter { $0.what.hasPrefix("connect") }.map(\.at)
        let gaps = zip(attempts.dropFirst(), attempts).map { $0 - $1 }
        #expect(gaps.suffix(10).allSatisfy { (500...1_000).contains($0) })
    }

    @Test("a wish for a log waits for the next session")
    func log() throws {
        let task = try #require(TaskID("task"))
        var node = SessionDriver()
        node.say(.requestCall(CallID(high: 1, low: 2), .log(task, LogOptions())))
        _ = node.take()
        node.open()
        #expect(node.take() == ["hello ", "welcome", "requestCall 1"])
        node.say(.requestCall(CallID(high: 2, low: 2), .log(task, LogOptions())))
        #expect(node.take() == ["requestCall 2"])
    }

    @Test("a removed node says so and tries no more")
    func removed() {
        var node = SessionDriver()
        node.open()
        _ = node.take()
        node.say(.received(.refused(SessionRefusal(.removed, "gone"))))
        #expect(node.take() == ["removed gone", "close"])
        node.wait(milliseconds: 60_000)
        #expect(node.take() == [])
    }

    @Test("a node that leaves tells its manager")
    func leaving() {
        var node = SessionDriver()
        node.open()
        _ = node.take()
        node.say(.leave)
        #expect(node.take() == ["leave", "close"])
    }
}

extension AssignmentChange {
    /// A node has no tasks.
    fileprivate static var nothing: AssignmentChange {
        var change = AssignmentChange()
        change.isComplete = true
        return change
    }
}
