import LinuxSystem

/// The ids that a container's users and groups have on the node; others with `userns-remap`.
package struct OwnerMap: Sendable {
    /// The lines of `uid_map` and `gid_map`: the first id inside, the first outside, and a count.
    private var users: [[UInt32]] = []
    private var groups: [[UInt32]] = []

    /// Every id stands for itself.
    package init() {}

    /// Reads the texts of `uid_map` and `gid_map` (user_namespaces(7)).
    package init(users: String, groups: String) {
        func ranges(_ text: String) -> [[UInt32]] {
            text.split(separator: "\n").map { $0.split(separator: " ").compactMap { UInt32($0) } }
                .filter { $0.count == 3 }
        }
        self.users = ranges(users)
        self.groups = ranges(groups)
    }

    /// The map of a process in the container's user namespace.
    init(of pid: Int32) throws(SystemError) {
        self.init(
            users: try TextFile.read(path: "/proc/\(pid)/uid_map", bytesMax: 1 << 16),
            groups: try TextFile.read(path: "/proc/\(pid)/gid_map", bytesMax: 1 << 16)
        )
    }

    /// The file with the owners that it needs on the node.
    package func onNode(_ file: ContainerFile) -> ContainerFile {
        var file = file
        file.user = Self.outside(file.user, users)
        file.group = Self.outside(file.group, groups)
        return file
    }

    private static func outside(_ id: UInt32, _ ranges: [[UInt32]]) -> UInt32 {
        ranges.first { id >= $0[0] && id - $0[0] < $0[2] }.map { $0[1] &+ (id - $0[0]) } ?? id
    }
}
