import InProcess
import LinuxSystem
import SwarmCore
import Testing

@testable import ClusterPort

@Suite("Logs of other nodes", .ownThread)
struct PortLogTests {
    /// Runs a node with a task whose log is asked for.
    private func run(
        _ body: (PortLog, LogSender, PortSwarm) async throws -> Void
    ) async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            let task = try swarm.makeTask("web", on: joined.node)
            try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                try await node.wait("the task") { $0.assignment.tasks[task] != nil }
                var query = LogQuery()
                query.tail = "5"
                let log = swarm.port.log(of: task, query)
                try await node.wait("the request") { !$0.logs.isEmpty }
                let wanted = node.notes.logs[0]
                #expect(wanted.task == task && wanted.query == query)
                try await body(log, try await node.openLog(wanted.id), swarm)
            }
        }
    }

    @Test("a log arrives as it was sent, and ends")
    func whole() async throws {
        try await run { log, sender, _ in
            let frames = (0..<100).map { LogFrame($0 % 2 == 0 ? .output : .errors, [UInt8($0)]) }
            for frame in frames { try await sender.write(frame) }
            sender.end()
            var seen: [LogFrame] = []
            while let frame = try await log.next() { seen.append(frame) }
            #expect(seen == frames)
        }
    }

    @Test("a log that fails on the node says why")
    func fails() async throws {
        try await run { log, sender, _ in
            sender.end("the container is gone")
            await #expect(throws: PortLog.Failure.self) { try await log.next() }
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
                    try await sender.write(LogFrame(.output, line))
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
            while let frame = try await log.next() { seen += frame.text == line ? 1 : 0 }
            #expect(seen == count)
            try await writing
        }
    }

    @Test("a reader that goes away ends the log on the node")
    func dropped() async throws {
        try await PortSwarm.run { swarm in
            let joined = try await swarm.join()
            let task = try swarm.makeTask("web", on: joined.node)
            try await LinkedNode.run(joined.identity, [swarm.address]) { node in
                try await node.wait("the task") { $0.assignment.tasks[task] != nil }
                var log: PortLog? = swarm.port.log(of: task, LogQuery())
                try await node.wait("the request") { !$0.logs.isEmpty }
                let sender = try await node.openLog(node.notes.logs[0].id)
                try await sender.write(LogFrame(.output, [1]))
                #expect(try await log?.next() == LogFrame(.output, [1]))
                log = nil
                #expect(
                    try await Patience.wait {
                        do {
                            try await sender.write(LogFrame(.output, [2]))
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
            let reading = Task { try await log.next() }
            reading.cancel()
            await #expect(throws: CancellationError.self) { try await reading.value }
        }
    }
}
