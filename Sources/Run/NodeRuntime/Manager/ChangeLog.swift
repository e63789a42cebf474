package import Logging
import Manager
package import SwarmCore
import Synchronization

/// Writes a line to the leader's log for each change of a service or a node's state, and each failed task.
package final class ChangeLog: Sendable {
    private let logger: Logger
    /// Nil while this manager does not lead: it may be reading old entries.
    private let seen = Mutex<Version?>(nil)

    package init(_ logger: Logger) { self.logger = logger }

    /// Call it after each applied entry.
    package func note(_ store: ClusterStore, isLeading: Bool) {
        let last = seen.withLock { seen in
            defer { seen = isLeading ? store.state.applied : nil }
            return seen
        }
        guard let last, case .changes(let changes, _) = store.changes(after: last) else { return }
        for change in changes {
            guard let line = change.logLine(in: store.state) ?? change.nodeLogLine else { continue }
            let metadata = line.details.mapValues { Logger.MetadataValue.string($0) }
            logger.log(level: line.isWarning ? .warning : .info, "\(line.text)", metadata: metadata)
        }
    }
}
