import Base
import Raft
import SwarmCore
import Testing

@Suite("Calls to a node that is ready and has no session")
struct WaitingCallTests {
    /// A leader, another manager with a session, and the node with its task.
    private struct Swarm: ~Copyable {
        var leader: Reception
        let node: NodeID
        let task: TaskID
        let reader: Dispatch.LinkID

        init() throws {
            var leader = try Reception()
            let other = try leader.cluster.makeManager("reader", raftID: 7)
            let node = try leader.cluster.makeNode("a")
            let task = try leader.makeTask("web", on: node)
            try leader.mark(node, as: .ready)
            let reader = try leader.begin(other, as: .manager)
            (self.node, self.task, self.reader) = (node, task, reader)
            self.leader = leader
        }

        mutating func call(_ number: UInt64, onLeader: Bool = true) throws {
            let id = CallID(high: number, low: 0)
            leader.dispatch.handle(
                onLeader
                    ? .requestCall(id, .log(task, LogOptions()))
                    : .received(reader, .requestCall(id, .log(task, LogOptions()))),
                at: leader.now
            )
            try leader.settle()
        }

        /// Opens the node's session, and returns the calls that follow its tasks.
        mutating func connect() throws -> [String] {
            let link = try leader.begin(node)
            return (leader.sent[link] ?? []).drop { $0.assignment == nil }.compactMap {
                if case .answerCall(let id, _, let to) = $0 { "\(id.high) \(to)" } else { nil }
            }
        }
    }

    @Test("the node gets each call that still has a reader, once", arguments: 0..<UInt64(30))
    func delivered(seed: UInt64) throws {
        var swarm = try Swarm()
        var dice = SeededGenerator(seed: seed)
        var wanted: [(text: String, limit: Moment)] = []
        for number in 0..<UInt64(12) {
            let onLeader = dice.below(2) == 0
            try swarm.call(number, onLeader: onLeader)
            let now = swarm.leader.now
            if onLeader, dice.below(3) == 0 {
                swarm.leader.dispatch.handle(.dropCall(CallID(high: number, low: 0)), at: now)
            } else {
                wanted.append(
                    (
                        "\(number) \(onLeader ? "" : "reader:2377")",
                        now.advanced(milliseconds: 20_000)
                    )
                )
            }
            try swarm.leader.say(.beat, on: swarm.reader)
            try swarm.leader.wait(milliseconds: UInt64(dice.below(3_000)))
        }
        let now = swarm.leader.now
        let (first, second) = (try swarm.connect(), try swarm.connect())
        #expect(first == wanted.filter { now < $0.limit }.map(\.text))
        #expect(second == [])
    }

    @Test(
        "a call ends once the node is known to be away",
        arguments: [Node.State.disconnected, .down]
    )
    func away(state: Node.State) throws {
        var swarm = try Swarm()
        try swarm.call(1)
        let before = swarm.leader.logLines
        try swarm.leader.mark(swarm.node, as: state)
        try swarm.call(2)
        let (after, sent) = (swarm.leader.logLines, try swarm.connect())
        #expect(before == [] && sent == [])
        #expect(after == ["end: it is not connected", "end: it is not connected"])
    }

    @Test("a call ends after twenty seconds")
    func limit() throws {
        var swarm = try Swarm()
        try swarm.call(1)
        try swarm.leader.wait(milliseconds: 20_000)
        let lines = swarm.leader.logLines
        #expect(lines == ["end: it did not answer"])
    }

    @Test("a manager that leads no more asks the next leader")
    func deposed() throws {
        var swarm = try Swarm()
        try swarm.call(1)
        try swarm.call(2, onLeader: false)
        swarm.leader.isLeading = false
        _ = try swarm.leader.cluster.makeNode("b")
        try swarm.leader.settle()
        let asked = swarm.leader.orders.compactMap { order -> UInt64? in
            if case .requestCall(let id, _) = order { id.high } else { nil }
        }
        #expect(asked == [1])
    }

    @Test("at most a thousand calls wait for one node")
    func bounded() throws {
        var swarm = try Swarm()
        for number in 0..<UInt64(1_010) { try swarm.call(number, onLeader: false) }
        let sent = try swarm.connect()
        #expect(sent.count == 1_000)
    }
}
