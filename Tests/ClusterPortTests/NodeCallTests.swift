import InProcess
import LinuxSystem
import SwarmCore
import Testing

@testable import ClusterPort

@Suite("Calls to other nodes", .ownThread)
struct NodeCallTests {
    /// Runs a node with a task whose log is asked for.
    private func run(
        _ body: (NodeCall, IncomingCall, (PortSwarm, LinkedNode, NodeID)) async throws -> Void
    ) async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            let task = try swarm.makeTask("web", on: joined.node)
            try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                try await node.wait("the task") { $0.assignment.tasks[task] != nil }
                var query = LogOptions()
                query.tail = "5"
                let log = swarm.port.call(.log(task, query))
                try await node.wait("the request") { !$0.logs.isEmpty }
                let wanted = node.notes.logs[0]
                #expect(wanted.request == .log(task, query))
                try await body(log, try await node.openCall(wanted.id), (swarm, node, joined.node))
            }
        }
    }

    @Test("a log arrives as it was sent, and ends")
    func whole() async throws {
        try await run { log, sender, _ in
            let frames = (0..<100).map { CallFrame($0 % 2 == 0 ? .output : .errors, [UInt8($0)]) }
            try await sender.write(lines: frames)
            sender.end()
            var seen: [CallFrame] = []
            while let lines = try await log.readLines() { seen += lines }
            #expect(seen == frames)
        }
    }

    @Test("a log that fails on the node says why")
    func fails() async throws {
        try await run { log, sender, _ in
            sender.end("the container is gone")
            await #expect(throws: CallFailure.refused("the container is gone")) {
                try await log.read()
            }
        }
    }

    @Test("a slow reader stops the node, and loses nothing")
    func slow() async throws {
        try await run { log, sender, _ in
            let count = 400
            let written = Shelf(0)
            let line = [UInt8](repeating: 7, count: 100_000)
            async let writing: Void = {
                for _ in 0..<count {
                    try await sender.write(line)
                    written.with { $0 += 1 }
                }
                sender.end()
            }()
            // The buffers on the way hold a part, and the writer does not go on. A slow machine only ends
            // this wait early.
            var last = -1
            while last != written.with({ $0 }) {
                last = written.with { $0 }
                try await Task.sleep(for: .milliseconds(300))
            }
            #expect(last < count)
            var seen = 0
            while let part = try await log.read() { seen += part == line ? 1 : 0 }
            #expect(seen == count)
            try await writing
        }
    }

    @Test("a call that is stalled in both directions loses nothing, and the session goes on")
    func stalled() async throws {
        try await run { call, incoming, others in
            let (swarm, node, id) = others
            try await incoming.accept()
            try await call.waitUntilAccepted()
            let large = [UInt8](repeating: 7, count: 40 << 20)
            let isDone = Shelf(false)
            async let request: Void = {
                try await call.write(large)
                isDone.with { $0 = true }
                call.finishBody()
            }()
            async let reply: Void = {
                try await incoming.write(large)
                isDone.with { $0 = true }
                try await incoming.finishReply()
            }()
            let task = try swarm.makeTask("db", on: id)
            try await node.wait("a new task") { $0.assignment.tasks[task] != nil }
            node.post(.report(1, [TaskStatusReport(task: task, status: TaskStatus())]))
            try await node.wait("the answer to a report") { $0.settled == 1 }
            #expect(!isDone.with { $0 })
            var counts = [0, 0]
            while let part = try await call.read() { counts[0] += part.count }
            while let part = try await incoming.read() { counts[1] += part.count }
            _ = try await (request, reply)
            #expect(counts == [large.count, large.count] && call.isOpen)
        }
    }

    @Test("a reader that goes away ends the log on the node")
    func dropped() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            let task = try swarm.makeTask("web", on: joined.node)
            try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                try await node.wait("the task") { $0.assignment.tasks[task] != nil }
                var log: NodeCall? = swarm.port.call(.log(task, LogOptions()))
                try await node.wait("the request") { !$0.logs.isEmpty }
                let sender = try await node.openCall(node.notes.logs[0].id)
                try await sender.write([1])
                #expect(try await log?.read() == [1])
                log = nil
                #expect(
                    try await Patience.wait {
                        do {
                            try await sender.write([2])
                            return false
                        } catch { return true }
                    }
                )
            }
        }
    }

    @Test("a reader that is cancelled does not wait on")
    func cancelled() async throws {
        try await run { log, _, _ in
            let reading = Task { try await log.read() }
            reading.cancel()
            await #expect(throws: CancellationError.self) { try await reading.value }
        }
    }
}
