import Tasks
import Agent
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire
import Manager
import SwarmCore
import Waiting

/// The events of the swarm and of this node's container engine, as one stream.
struct SwarmEvents: Sendable {
    let sources: [any EventSource]
    /// What the node knows of its containers at the moment.
    let containers: @Sendable () -> LocalContainers
    let request: EventRequest
    let format: EventFormat
    /// Asks the engine for its own events; nil without one.
    let engine: (@Sendable () async throws -> HTTPCall)?

    var answer: APIAnswer {
        let head = APIResponse(status: 200, contentType: format.rawValue, body: [])
        return .stream(head) { output in
            try await withThrowingDiscardingTaskGroup { group in
                if let engine {
                    group.addTask {
                        try await copy(try await engine(), to: output)
                        try checkEnd()
                    }
                }
                for source in sources {
                    group.addTask {
                        try await write(source, to: output)
                        try checkEnd()
                    }
                }
            }
        }
    }

    /// Ends the reply with an error if one side ended by itself, so that the client asks again.
    ///
    /// The engine may have stopped, or this node is no manager any more.
    private func checkEnd() throws {
        if request.until == nil { throw EngineFault.unreadable("its event stream was closed") }
    }

    /// Copies whole lines, so that the swarm's events stand between them.
    private func copy(_ call: HTTPCall, to output: APIOutput) async throws {
        defer { call.close() }
        _ = try await call.head()
        var lines = JSONLines(call)
        while let event = try await lines.next() {
            guard let event = containers().describe(event: event) else { continue }
            try await output.write(format.separator + event.bytes + [0x0a])
        }
    }

    private func write(_ history: any EventSource, to output: APIOutput) async throws {
        let first = request.since == nil ? history.count.value : 0
        let next = try await write(history, after: first, to: output)
        let left = request.until.map { $0.nanoseconds - Timestamp.now.nanoseconds } ?? .max
        if left <= 0 { return }
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                var seen = next
                for await _ in history.count.values() {
                    seen = try await write(history, after: seen, to: output)
                }
            }
            // The client asked for the events until then.
            group.addTask { try await Task.sleep(for: .nanoseconds(left)) }
            try await group.next()
            group.cancelAll()
        }
    }

    /// Returns the number of events so far.
    private func write(
        _ history: any EventSource,
        after seen: Int,
        to output: APIOutput
    ) async throws -> Int {
        let (events, count) = history.events(after: seen)
        for event in events {
            if let line = request.line(for: event) {
                try await output.write(format.separator + line)
            }
        }
        return count
    }
}
