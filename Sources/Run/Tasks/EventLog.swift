import DequeModule
package import DockerWire
import Synchronization
package import Waiting

/// The events that a node keeps for `docker events`.
///
/// All readers share one list. A reader gets every event after its position, or an error.
package final class EventLog: Sendable {
    /// The reader has missed events, and has to ask again.
    package struct Gap: Error {}

    /// As many as Docker keeps for `--since`.
    private static let historyCount = 256
    /// How far a reader may fall behind; more than the changes of one entry of the Raft log.
    private static let backlogCount = 32_768
    private static let batchCount = 256

    private struct Content {
        var events: Deque<SwarmEvent> = []
        /// The position of the first one.
        var start = 0
        var readers = 0

        var end: Int { start + events.count }

        mutating func trim() {
            let excess = events.count - (readers > 0 ? backlogCount : historyCount)
            guard excess > 0 else { return }
            events.removeFirst(excess)
            start += excess
            // Frees the room of the backlog.
            if excess > historyCount, readers == 0 { events = Deque(Array(events)) }
        }
    }

    /// A client's position; the log keeps its backlog while there is one.
    package final class Reader: Sendable {
        private let log: EventLog
        private let position: Mutex<Int>

        /// `hasHistory`: whether the latest events come first.
        package init(_ log: EventLog, hasHistory: Bool) {
            self.log = log
            position = Mutex(
                log.content.withLock { content in
                    content.readers += 1
                    return content.end - (hasHistory ? min(content.events.count, historyCount) : 0)
                }
            )
        }

        deinit {
            log.content.withLock { content in
                content.readers -= 1
                content.trim()
            }
        }

        /// Changes with each new event, and is closed when the log ends.
        package var news: Watched<Int> { log.end }

        /// The next events; none if the reader has all.
        package func next() throws(Gap) -> [SwarmEvent] {
            let first = position.withLock { $0 }
            let events: [SwarmEvent]? = log.content.withLock { content in
                first < content.start
                    ? nil
                    : Array(content.events.dropFirst(first - content.start).prefix(batchCount))
            }
            guard let events else { throw Gap() }
            position.withLock { $0 += events.count }
            return events
        }
    }

    private let content = Mutex(Content())
    private let end = Watched(0)

    /// Begins without events.
    package init() {}

    /// Appends events in the order in which they have happened.
    package func add(_ events: [SwarmEvent]) {
        if !events.isEmpty { change { $0.events += events } }
    }

    /// Notes that an unknown number of events is missing.
    package func addGap() {
        change { ($0.start, $0.events) = ($0.end + 1, []) }
    }

    /// Ends the streams of all readers.
    package func close() { end.close() }

    private func change(_ body: (inout Content) -> Void) {
        let count = content.withLock { content in
            body(&content)
            content.trim()
            return content.end
        }
        end.publish(count)
    }
}
