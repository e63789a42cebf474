import Tasks
package import DockerWire
import Manager
package import SwarmCore
import Synchronization
package import Waiting

/// The latest changes of the swarm's objects, for `docker events`.
package final class EventHistory: EventSource {
    /// As many as Docker keeps.
    private static let countMax = 256

    private struct Content: Sendable {
        var seen = Version.zero
        var calendar = SwarmCalendar()
        /// The latest changes, with the times at which they were applied.
        var changes: [(Change, Timestamp)] = []
        /// The same for the page, with failed tasks and moved volumes.
        var pageEvents: [PageEvent] = []
        /// All changes so far.
        var count = 0
    }

    private let content = Mutex(Content())
    /// The number of changes so far.
    package let count = Watched(0)

    package init() {}

    /// Call it after each applied entry.
    ///
    /// Docker's events are made when a client reads them, so that the log does not wait for them.
    package func note(_ store: ClusterStore) {
        let count: Int? = content.withLock { content in
            defer { content.seen = store.state.applied }
            content.calendar = store.state.calendar
            guard case .changes(let changes, _) = store.changes(after: content.seen) else {
                return nil
            }
            content.pageEvents += changes.compactMap { change in
                change.hasEvent || change.logLine(in: store.state) != nil
                    ? PageEvent(change, in: store.state, at: .now) : nil
            }
            if content.pageEvents.count > 2 * Self.countMax {
                content.pageEvents.removeFirst(content.pageEvents.count - Self.countMax)
            }
            let news = changes.filter(\.hasEvent)
            if news.isEmpty { return nil }
            let now = Timestamp.now
            content.changes += news.suffix(Self.countMax).map { ($0, now) }
            content.changes.removeFirst(max(0, content.changes.count - Self.countMax))
            content.count += news.count
            return content.count
        }
        if let count { self.count.publish(count) }
    }

    var pageEvents: [PageEvent] { content.withLock { $0.pageEvents } }

    package func events(after seen: Int) -> ([SwarmEvent], count: Int) {
        let (changes, count, calendar) = content.withLock {
            ($0.changes.suffix(max(0, $0.count - seen)), $0.count, $0.calendar)
        }
        return (changes.compactMap { SwarmEvent($0.0, by: calendar, at: $0.1) }, count)
    }
}

extension Change {
    fileprivate var hasEvent: Bool {
        switch content {
        case .cluster, .task, .home, .volume: false
        case .config, .network, .node, .secret, .service: true
        }
    }
}
