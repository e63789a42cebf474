import Agent
import ClusterPort
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire
import Manager
import SwarmCore
import Waiting

/// The output of a service's or a task's containers on all nodes, as one stream.
///
/// While a client follows a service, its new tasks join the stream.
struct SwarmLogs: Sendable {
    let manager: any LocalManager
    /// Runs this node's tasks; nil without a container engine.
    let agent: Agent?
    let request: LogRequest

    var answer: APIAnswer {
        let head = APIResponse(status: 200, contentType: request.contentType, body: [])
        return .stream(head) { output in
            let outbox = LogOutbox()
            try await withThrowingDiscardingTaskGroup { group in
                group.addTask {
                    await copyAll(to: outbox)
                    outbox.end()
                }
                group.addTask { try await outbox.write(to: output) }
            }
        }
    }

    /// Returns when all logs have ended.
    ///
    /// While a client follows, the server cancels this task when the client disconnects.
    private func copyAll(to outbox: LogOutbox) async {
        await withDiscardingTaskGroup { copies in
            var known: Set<TaskID> = []
            for await state in manager.states() {
                for task in tasks(in: state) where known.insert(task.id).inserted {
                    copies.addTask { await copy(task, to: outbox) }
                }
                if !request.follows { return }
            }
        }
    }

    /// The tasks that have a container.
    private func tasks(in state: ClusterState) -> [SwarmTask] {
        let tasks =
            switch request.source {
            case .service(let id): state.tasks(of: id)
            case .task(let id): state.task(id).map { [$0] } ?? []
            }
        return tasks.filter { $0.node != nil && $0.status.container != nil }
    }

    private func copy(_ task: SwarmTask, to outbox: LogOutbox) async {
        var origin: LogLine.Origin?
        if let node = task.node, let service = task.service {
            origin = LogLine.Origin(node: node, service: service, task: task.id)
        }
        do {
            if task.node == manager.node, let agent {
                var log = try await agent.log(of: task, query)
                while let frame = try await log.next() { await outbox.add(bytes(frame, origin)) }
            } else {
                let call = manager.port.call(about: task.id, query)
                while let lines = try await call.readLines() {
                    await outbox.add(lines.flatMap { bytes($0, origin) })
                }
            }
        } catch EngineFault.refused(status: 404, _) {
            // The container may have been removed meanwhile.
        } catch {
            // `docker` would end at a message of the daemon, and the other tasks' logs go on.
            let text = "Error grabbing logs: no log from node \(task.node ?? .none): \(error)\n"
            let line = LogLine(.errors, Array(text.utf8), time: .now, origin: origin)
            await outbox.add(line.bytes(for: request))
        }
    }

    /// Answers a manager's call for the log of one of this node's tasks.
    static func send(
        _ task: SwarmTask?,
        _ query: LogQuery,
        from agent: Agent?,
        to call: IncomingCall
    ) async throws {
        guard let task, let agent else {
            throw CallFailure.refused("the node does not have this task")
        }
        do {
            var log = try await agent.log(of: task, query)
            while let line = try await log.next() { try await call.write(lines: [line]) }
        } catch EngineFault.refused(status: 404, _) {
            // The container may have been removed meanwhile.
        }
    }

    private var query: LogQuery {
        var query = LogQuery()
        query.follows = request.follows
        query.hasOutput = request.hasOutput
        query.hasErrors = request.hasErrors
        query.hasTimes = request.hasTimestamps
        if let since = request.since {
            let (seconds, rest) = since.nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
            let fraction = String(rest)
            query.since =
                "\(seconds)." + String(repeating: "0", count: 9 - fraction.count) + fraction
        }
        query.tail = request.tail.map { "\($0)" } ?? "all"
        return query
    }

    /// The frame as the client gets it; the text of a terminal stays as it is.
    private func bytes(_ frame: LogFrame, _ origin: LogLine.Origin?) -> [UInt8] {
        if request.hasTerminal { return frame.text }
        let (time, text) = request.hasTimestamps ? frame.timed : (nil, frame.text)
        let stream = frame.stream == .errors ? LogLine.Stream.errors : .output
        return LogLine(stream, text, time: time ?? .zero, origin: origin).bytes(for: request)
    }
}
