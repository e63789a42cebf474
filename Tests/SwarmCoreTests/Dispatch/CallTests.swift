import Base
import Raft
import SwarmCore
import Testing

@Suite("Calls of managers to nodes")
struct CallTests {
    @Test("a log comes on a connection that only the task's node may open")
    func logs() throws {
        var reception = try Reception()
        let (a, b) = (try reception.cluster.makeNode("a"), try reception.cluster.makeNode("b"))
        let task = try reception.makeTask("web", on: a)
        let link = try reception.begin(a)
        let id = CallID(high: 1, low: 2)
        reception.dispatch.handle(.requestCall(id, .log(task, LogOptions())), at: reception.now)
        try reception.settle()
        #expect(reception.sent[link]?.last == .answerCall(id, .log(task, LogOptions()), to: ""))
        let wrong = try reception.connect(b)
        #expect(try reception.say(.openCall(id), on: wrong).first?.refusal?.kind == .invalid)
        let right = try reception.connect(a)
        #expect(try reception.say(.openCall(id), on: right) == [])
        try reception.say(.callFrame(CallFrame(.output, [65])), on: right)
        // A log may be silent for as long as it likes.
        for _ in 0..<10 {
            try reception.wait(milliseconds: 5_000)
            try reception.say(.beat, on: link)
        }
        try reception.say(.endCall(""), on: right)
        #expect(reception.closed == [wrong, right])
        #expect(reception.logLines == ["A", "end: "])
    }

    @Test("a log that a node cannot send ends with the node's name")
    func missingLogs() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let task = try reception.makeTask("web", on: node)
        try reception.settle()
        let ids = (1...3).map { CallID(high: $0, low: 0) }
        reception.dispatch.handle(.requestCall(ids[0], .log(task, LogOptions())), at: reception.now)
        let link = try reception.begin(node)
        reception.dispatch.handle(.requestCall(ids[1], .log(task, LogOptions())), at: reception.now)
        reception.dispatch.handle(.requestCall(ids[2], .log(task, LogOptions())), at: reception.now)
        let log = try reception.connect(node)
        try reception.say(.openCall(ids[2]), on: log)
        reception.dispatch.handle(.closed(log), at: reception.now)
        try reception.say(.beat, on: link)
        try reception.wait(milliseconds: 20_000)
        #expect(
            reception.logLines == [
                "end: it is not connected",
                "end: the connection was closed",
                "end: it did not answer",
            ]
        )
    }

    @Test("a manager that does not lead has the leader ask for a log, and reads it itself")
    func onAnyManager() throws {
        var reader = try Reception(isLeading: false)
        var leader = try Reception()
        let id = CallID(high: 1, low: 2)
        for place in 0..<2 {
            var cluster = place == 0 ? reader.cluster : leader.cluster
            try cluster.makeManager("reader", raftID: 7)
            if place == 0 { reader.cluster = cluster } else { leader.cluster = cluster }
        }
        let node = try reader.cluster.makeNode("a")
        #expect(try leader.cluster.makeNode("a") == node)
        let task = try reader.makeTask("web", on: node)
        #expect(try leader.makeTask("web", on: node) == task)
        try reader.settle()
        reader.dispatch.handle(.requestCall(id, .log(task, LogOptions())), at: reader.now)
        try reader.settle()
        guard case .requestCall(id, let request)? = reader.orders.last else {
            Issue.record("\(reader.orders)")
            return
        }
        let session = try leader.begin(node)
        let asking = try leader.begin(try #require(NodeID("node-reader")), as: .manager)
        try leader.say(.requestCall(id, request), on: asking)
        #expect(leader.sent[session]?.last == .answerCall(id, request, to: "reader:2377"))
        let link = try reader.connect(node)
        try reader.say(.openCall(id), on: link)
        try reader.say(.callFrame(CallFrame(.output, [65])), on: link)
        try reader.say(.endCall(""), on: link)
        #expect(reader.logLines == ["A", "end: "])
    }

    @Test("a manager that does not lead asks for no log of a node that is down")
    func down() throws {
        var reception = try Reception(isLeading: false)
        let node = try reception.cluster.makeNode("a")
        let task = try reception.makeTask("web", on: node)
        try reception.mark(node, as: .down)
        let id = CallID(high: 1, low: 2)
        reception.dispatch.handle(.requestCall(id, .log(task, LogOptions())), at: reception.now)
        try reception.settle()
        #expect(reception.logLines == ["end: it is not connected"])
    }

    @Test("a log goes on when its manager leads no more")
    func deposed() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let task = try reception.makeTask("web", on: node)
        let session = try reception.begin(node)
        let id = CallID(high: 1, low: 2)
        reception.dispatch.handle(.requestCall(id, .log(task, LogOptions())), at: reception.now)
        let link = try reception.connect(node)
        try reception.say(.openCall(id), on: link)
        reception.isLeading = false
        _ = try reception.cluster.makeNode("b")
        try reception.settle()
        #expect(reception.closed == [session])
        try reception.say(.callFrame(CallFrame(.output, [65])), on: link)
        #expect(reception.logLines == ["A"])
    }

    @Test("a worker's wish for a log is refused")
    func worker() throws {
        var reception = try Reception()
        let node = try reception.cluster.makeNode("a")
        let task = try reception.makeTask("web", on: node)
        let link = try reception.begin(node)
        let id = CallID(high: 1, low: 2)
        let answer = try reception.say(.requestCall(id, .log(task, LogOptions())), on: link)
        #expect(answer.last?.refusal?.kind == .invalid)
    }
}
