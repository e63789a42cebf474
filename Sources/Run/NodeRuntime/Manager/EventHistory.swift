package import DockerWire
import Manager
package import SwarmCore
import Synchronization
package import Tasks

/// The latest changes of the swarm's objects, for `docker events` and the page.
package final class EventHistory: Sendable {
    private static let pageCountMax = 256

    private struct Content: Sendable {
        var seen = Version.zero
        /// With failed tasks and moved volumes.
        var pageEvents: [PageEvent] = []
    }

    /// The events for `docker events`.
    package let log = EventLog()
    /// Those of projects' slots, for clients that ask by Compose's label.
    package let slots = EventLog()
    private let content = Mutex(Content())

    package init() {}

    /// Call it after each applied entry.
    package func note(_ store: ClusterStore) {
        content.withLock { content in
            defer { content.seen = store.state.applied }
            // A manager that was far behind gets a snapshot in place of the changes.
            guard case .changes(let changes, _) = store.changes(after: content.seen) else {
                slots.addGap()
                return log.addGap()
            }
            content.pageEvents += changes.compactMap { change in
                change.hasEvent || change.logLine(in: store.state) != nil
                    ? PageEvent(change, in: store.state, at: .now) : nil
            }
            if content.pageEvents.count > 2 * Self.pageCountMax {
                content.pageEvents.removeFirst(content.pageEvents.count - Self.pageCountMax)
            }
            let (calendar, now) = (store.state.calendar, Timestamp.now)
            log.add(changes.compactMap { SwarmEvent($0, by: calendar, at: now) })
            slots.add(changes.flatMap { SwarmEvent.ofSlots($0, in: store.state, at: now) })
        }
    }

    package var pageEvents: [PageEvent] { content.withLock { $0.pageEvents } }
}

extension Change {
    fileprivate var hasEvent: Bool {
        switch content {
        case .cluster, .task, .home, .volume: false
        case .config, .network, .node, .secret, .service: true
        }
    }
}
