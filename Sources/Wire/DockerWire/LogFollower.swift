import JSONWire
package import SwarmCore

/// Turns one task's log into a client's stream, and resumes it without a gap or a repeated line.
///
/// Engines can only begin a log at a time. So a log that is followed always has times, is asked for
/// again from a little before its last line, and what the client has already is dropped.
package struct LogFollower: Sendable {
    /// The last line that the client has of one stream.
    private struct Position {
        var time: Int64
        /// The lines with that time.
        var count = 0
        /// How many of these are still to be dropped; nil once a new line has come.
        var repeats: Int?

        mutating func admits(_ new: Int64) -> Bool {
            if let left = repeats, new < time || new == time && left > 0 {
                if new == time { repeats = left - 1 }
                return false
            }
            self = Position(time: new, count: new == time ? count + 1 : 1)
            return true
        }
    }

    /// The engine reads the clock for each stream by itself, so their lines are not quite in order.
    private static let overlapNanoseconds: Int64 = 2_000_000_000
    /// dockerd cuts longer lines, and gives each part a time.
    private static let lineBytesMax = 16 << 10

    private let request: LogRequest
    private var origin: LogLine.Origin?
    /// Where the task's lines end, if a later task has written to the same log.
    private var end: Timestamp?
    private let began: Timestamp
    /// Where the log begins, until a line has come.
    private var start: (since: Timestamp?, tail: UInt64?)
    /// Of standard output and standard error; empty before the first line.
    private var positions: [Position] = []
    /// The beginning of a terminal's line.
    private var partial: [UInt8] = []
    /// Attempts in a row that have brought no line.
    private var attempts = 0
    private var hasComplained = false

    /// `isNew`: whether the task has started after the request, so that no line of it is old.
    package init(_ request: LogRequest, of task: SwarmTask, isNew: Bool, at now: Timestamp) {
        self.request = request
        origin = task.service.map { .init(node: task.node ?? .none, service: $0, task: task.id) }
        began = now
        start = (request.since, isNew ? nil : request.tail)
    }

    /// Leaves out the lines of other tasks in the same container.
    package mutating func cut(to run: ContainerRun) {
        guard let end = run.end else { return }
        self.end = end
        start.since = [start.since, run.start].compactMap(\.self).max()
    }

    /// Gives the next lines to a later task in the same container.
    package mutating func follow(_ task: SwarmTask) {
        origin = task.service.map { .init(node: task.node ?? .none, service: $0, task: task.id) }
    }

    /// What to ask the task's node for.
    package var query: LogOptions {
        var query = LogOptions()
        (query.hasOutput, query.hasErrors) = (request.hasOutput, request.hasErrors)
        (query.follows, query.hasTimes) = (request.follows, hasTimes)
        let resumed = positions.map(\.time).max().map { max($0, 0) - Self.overlapNanoseconds }
        if resumed == nil, let tail = start.tail { query.tail = "\(tail)" }
        if let since = resumed ?? start.since?.nanoseconds, since > 0 {
            query.since = Timestamp(nanoseconds: since).queryText
        }
        query.until = end?.queryText ?? ""
        return query
    }

    private var hasTimes: Bool { request.follows || request.hasTimestamps }

    // MARK: Lines

    /// The client's bytes for what has arrived.
    package mutating func take(_ frames: [CallFrame]) -> [UInt8] {
        var bytes: [UInt8] = []
        for frame in frames {
            if !request.hasTerminal {
                add(frame.text[...], of: frame.stream == .errors ? .errors : .output, to: &bytes)
            } else if request.follows {
                addTerminal(frame.text, to: &bytes)
            } else {
                bytes += frame.text
            }
        }
        if !bytes.isEmpty { (attempts, hasComplained) = (0, false) }
        return bytes
    }

    /// A terminal's log has no frames.
    private mutating func addTerminal(_ text: [UInt8], to bytes: inout [UInt8]) {
        var rest = (partial + text)[...]
        while true {
            let limit = Self.split(rest).text.startIndex + Self.lineBytesMax
            let end = min(rest.firstIndex(of: 10).map { $0 + 1 } ?? limit, limit)
            if end > rest.endIndex { break }
            add(rest[..<end], of: .output, to: &bytes)
            rest = rest[end...]
        }
        partial = Array(rest)
    }

    private mutating func add(
        _ line: ArraySlice<UInt8>,
        of stream: LogLine.Stream,
        to bytes: inout [UInt8]
    ) {
        let (time, text) = hasTimes ? Self.split(line) : (nil, line)
        if let time {
            if positions.isEmpty { positions = [Position(time: time), Position(time: time)] }
            guard positions[stream == .output ? 0 : 1].admits(time) else { return }
        }
        LogLine(
            stream,
            Array(text),
            time: Timestamp(nanoseconds: time ?? 0),
            origin: request.hasTerminal ? nil : origin
        ).write(for: request, to: &bytes)
    }

    private static func split(_ line: ArraySlice<UInt8>) -> (time: Int64?, text: ArraySlice<UInt8>)
    {
        guard let end = line.prefix(40).firstIndex(of: 0x20),
            let time = RFC3339.nanoseconds(String(decoding: line[..<end], as: UTF8.self))
        else { return (nil, line) }
        return (time, line[(end + 1)...])
    }

    // MARK: Attempts

    /// Notes the end of an attempt, and returns the client's bytes: one message for each outage.
    package mutating func end(
        _ failure: CallFailure?,
        on node: String,
        at now: Timestamp
    ) -> [UInt8] {
        var bytes: [UInt8] = []
        if failure == nil, !partial.isEmpty { add(partial[...], of: .output, to: &bytes) }
        if let failure, !hasComplained {
            // `docker` would end at a message of the daemon, and the other tasks' logs go on.
            let text = "Error grabbing logs: no log from node \(node): \(failure)\n"
            LogLine(.errors, Array(text.utf8), time: now, origin: origin).write(
                for: request,
                to: &bytes
            )
            hasComplained = true
        }
        let wasOpen = if case .lost? = failure { true } else { failure == nil }
        // By the next attempt, the last lines will be other ones.
        if start.tail == 0 || wasOpen && start.tail != nil {
            start = (max(began, start.since ?? began), nil)
        }
        for place in positions.indices { positions[place].repeats = positions[place].count }
        partial = []
        attempts += 1
        return bytes
    }

    /// How long to wait before the next attempt.
    package var pause: Duration { .milliseconds(125 << min(attempts, 5)) }

    /// Whether an attempt can bring lines now; nil if none ever will.
    package static func canResume(_ id: TaskID, in state: ClusterState) -> Bool? {
        guard let task = state.task(id), let node = task.node.flatMap({ state.node($0) }) else {
            return nil
        }
        return task.observed >= .starting && node.status.state != .down
    }
}

/// The part of a container's log that belongs to one of its tasks, by its node's clock.
package struct ContainerRun: Sendable {
    /// The end of the task before it; nil if managers know none.
    package let start: Timestamp?
    /// Nil for the newest task.
    package let end: Timestamp?
    /// The container's newest task that has started, or else this one.
    package let newest: SwarmTask

    /// Reads the tasks of its slot.
    package init(of task: SwarmTask, in state: ClusterState) {
        let started = state.tasks(sharingContainerWith: task).filter {
            $0.observed >= .starting && $0.status.container != nil
        }
        start = started.prefix { $0.id != task.id }.last?.status.time
        newest = started.last ?? task
        end = newest.id == task.id ? nil : task.status.time
    }
}

extension Timestamp {
    /// As the engine takes it for `since` and `until`.
    package var queryText: String {
        let (seconds, rest) = nanoseconds.quotientAndRemainder(dividingBy: 1_000_000_000)
        return "\(seconds).\(String(1_000_000_000 + rest).dropFirst())"
    }
}
