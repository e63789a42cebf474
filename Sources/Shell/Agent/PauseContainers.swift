package import SwarmCore
import Synchronization

/// The ids of this node's pause containers, so that replies and events can hide them.
///
/// Removed ones stay for a while: `docker events --since` tells of them.
package final class PauseContainers: Sendable {
    /// Far more than a node runs.
    private static let countMax = 8_192

    private let content = Mutex<(tasks: [String: TaskID], order: [String])>(([:], []))

    /// The tasks by the ids of their pause containers.
    package var tasks: [String: TaskID] { content.withLock { $0.tasks } }

    package func note(_ id: String, of task: TaskID) {
        content.withLock { content in
            if content.tasks.updateValue(task, forKey: id) == nil { content.order.append(id) }
            guard content.order.count > Self.countMax else { return }
            for old in content.order.prefix(Self.countMax / 2) { content.tasks[old] = nil }
            content.order.removeFirst(Self.countMax / 2)
        }
    }
}
