package import SwarmCore

/// A request of `docker exec`, `cp`, `logs`, `top` or `inspect` that a manager passes on to a node.
package enum RemoteRoute: Hashable, Sendable {
    /// The container's name as the user wrote it, and the last word of the path.
    case container(String, action: String)
    case exec(String, action: String)

    /// Returns nil for a request that is not passed on; nodes refuse it too.
    package init?(method: String, path: [String]) {
        guard path.count == 3 else { return nil }
        switch (method, path[0], path[2]) {
        case ("GET", "containers", "json"), ("GET", "containers", "logs"),
            ("GET", "containers", "top"),
            ("GET", "containers", "archive"), ("HEAD", "containers", "archive"),
            ("PUT", "containers", "archive"), ("POST", "containers", "exec"):
            self = .container(path[1], action: path[2])
        case ("POST", "exec", "start"), ("POST", "exec", "resize"), ("GET", "exec", "json"):
            guard path[1].allSatisfy(\.isHexDigit) else { return nil }
            self = .exec(path[1], action: path[2])
        default: return nil
        }
    }
}

extension ClusterState {
    /// The task with a container that a user means by `SERVICE.SLOT`, a task's name or a container's id.
    package func task(ofContainer text: String) -> SwarmTask? {
        let name = text.first == "/" ? String(text.dropFirst()) : text
        let found: [SwarmTask]
        if let dot = name.firstIndex(of: "."), let service = service(named: String(name[..<dot])) {
            found = tasks(of: service.id).filter {
                $0.displayName == name || $0.displayName.hasPrefix(name + ".")
            }
        } else if name.utf8.count >= 12, name.allSatisfy(\.isHexDigit) {
            found = allTasks.filter {
                !$0.isAttachment && $0.status.container?.id.hasPrefix(name) == true
            }
        } else {
            return nil
        }
        func rank(_ task: SwarmTask) -> (Int, Timestamp) {
            (task.observed == .running ? 1 : 0, task.meta.createdAt)
        }
        return found.filter { $0.status.container != nil }.max { rank($0) < rank($1) }
    }
}
