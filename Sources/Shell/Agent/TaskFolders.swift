import FoundationEssentials
import LinuxSystem
package import SwarmCore

/// The secrets and configs of this node's containers, in memory.
///
/// Each task has a folder, whose files the engine mounts into the task's container. The container
/// itself would keep them on the disk.
package struct TaskFolders: Sendable {
    package let path: String

    /// `runtimeDirectory`: other nodes on this machine may use the same.
    package init(of node: NodeID, in runtimeDirectory: String) {
        path = "\(runtimeDirectory)/\(node)"
    }

    private func folder(_ task: TaskID) -> String { "\(path)/\(task)" }

    /// Writes the files of a container that does not run.
    package func write(_ files: [ContainerFile], for task: TaskID) throws -> [Mount] {
        if files.isEmpty { return [] }
        try FileManager.default.createDirectory(
            atPath: String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]),
            withIntermediateDirectories: true
        )
        try MemoryFolder.make(path)
        // An earlier attempt may have left some.
        try remove(task)
        try MemoryFolder.make(folder(task))
        return try files.enumerated().map { place, file in
            var mount = Mount()
            mount.kind = .bind
            mount.source = "\(folder(task))/\(place)"
            mount.target = file.path
            mount.isReadOnly = true
            try MemoryFolder.write(
                file.bytes,
                to: mount.source,
                user: file.user,
                group: file.group,
                mode: file.mode
            )
            return mount
        }
    }

    /// Gives a task's files the owners that its container's users have on the node.
    package func remap(_ task: SwarmTask, by owners: OwnerMap) throws {
        guard let spec = task.template.value.spec.container else { return }
        let files = spec.secrets.map(\.file) + spec.configs.filter { !$0.isForRuntime }.map(\.file)
        for (place, file) in files.compactMap({ $0 }).enumerated() {
            let (user, group) = owners.onNode(
                user: UInt32(file.user) ?? 0,
                group: UInt32(file.group) ?? 0
            )
            try MemoryFolder.give(
                "\(folder(task.containerTask))/\(place)",
                user: user,
                group: group
            )
        }
    }

    /// Deletes what the files hold, but not the files: `docker cp` needs those of an ended container.
    package func empty(_ task: TaskID) throws {
        for name in names(in: folder(task)) { try MemoryFolder.empty("\(folder(task))/\(name)") }
    }

    package func remove(_ task: TaskID) throws {
        if FileManager.default.fileExists(atPath: folder(task)) {
            try FileManager.default.removeItem(atPath: folder(task))
        }
    }

    /// Removes the folders of tasks that managers have deleted while the daemon was away.
    package func removeAll(but tasks: [TaskID]) throws {
        let known = Set(tasks.map { "\($0)" })
        for name in names(in: path) where !known.contains(name) {
            try FileManager.default.removeItem(atPath: "\(path)/\(name)")
        }
    }

    /// Removes everything, for a node that leaves its swarm.
    package func removeAll() throws {
        if !FileManager.default.fileExists(atPath: path) { return }
        try MemoryFolder.unmount(path)
        try FileManager.default.removeItem(atPath: path)
    }

    private func names(in folder: String) -> [String] {
        (try? FileManager.default.contentsOfDirectory(atPath: folder)) ?? []
    }
}
