package import SwarmCore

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
