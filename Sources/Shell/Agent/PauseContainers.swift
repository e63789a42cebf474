package import SwarmCore
import Synchronization

/// The ids of the `PauseContainer` of each of this node's tasks, so that replies can hide them.
///
/// Removed ones stay: `docker events --since` tells of them.
package final class PauseContainers: Sendable {
    private let content = Mutex<[String: TaskID]>([:])

    /// The tasks by the ids of their pause containers.
    package var tasks: [String: TaskID] { content.withLock { $0 } }

    func note(_ containers: [Work.ListedContainer]) {
        content.withLock { tasks in
            for pause in containers where pause.role == .pause { tasks[pause.id] = pause.task }
        }
    }
}

extension EngineClient {
    /// Ends a pause container and removes it.
    ///
    /// podman keeps it as long as another container has used it; then it goes with that one.
    func removePause(_ id: String) async throws(EngineFault) {
        do {
            return try await remove(id)
        } catch {
            guard isPodman, "\(error)".contains("dependent containers") else { throw error }
        }
        do {
            _ = try await post("/containers/\(id)/kill")
        } catch {
            // It has ended already.
            if error.status == nil { throw error }
        }
    }

    /// Removes the pause container that podman has kept for a task's container.
    func removeKeptPause(of task: TaskID) async throws(EngineFault) {
        if isPodman { try await remove(PauseContainer.name(of: task)) }
    }

    /// Whether its restart policy could not start a container, because its pause container is stopped.
    ///
    /// After its own restart, the engine starts such a container, but no pause container.
    static func lacksPause(policy: String?, error: String) -> Bool {
        ["always", "unless-stopped"].contains(policy)
            && ["non running container", "non-running container"].contains(where: error.contains)
    }
}
