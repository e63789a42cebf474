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
    let sources: [EventLog.Reader]
    /// One of the engine's events as the client sees it; nil if it does not.
    let describe: @Sendable (JSONValue) -> JSONValue?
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
            guard let event = describe(event) else { continue }
            try await output.write(format.separator + event.bytes + [0x0a])
        }
    }

    /// Throws: `EventLog.Gap`, which closes the connection, if the client has fallen too far behind.
    private func write(_ reader: EventLog.Reader, to output: APIOutput) async throws {
        try await catchUp(reader, to: output)
        let left = request.until?.duration(since: .now) ?? .nanoseconds(Int64.max)
        if left <= .zero { return }
        try await withThrowingTaskGroup(of: Void.self) { group in
            let (ticks, tick) = AsyncStream.makeStream(
                of: Void.self,
                bufferingPolicy: .bufferingNewest(1)
            )
            group.addTask {
                for await _ in reader.news.values() { tick.yield() }
                tick.finish()
            }
            group.addTask {
                // The client asked for the events until then.
                try? await Task.sleep(for: left)
                tick.finish()
            }
            defer { group.cancelAll() }
            // The end interrupts no write, so a slow client gets all events up to it.
            for await _ in ticks { try await catchUp(reader, to: output) }
            try await catchUp(reader, to: output)
        }
    }

    private func catchUp(_ reader: EventLog.Reader, to output: APIOutput) async throws {
        while case let events = try reader.next(), !events.isEmpty {
            try await output.write(
                events.compactMap(request.line).flatMap { format.separator + $0 }
            )
        }
    }
}
