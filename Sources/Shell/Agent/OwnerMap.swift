package import LinuxSystem

/// The ids that a container's users and groups have on the node; others with `userns-remap`.
package struct OwnerMap: Sendable {
    /// The lines of `uid_map` and `gid_map`: the first id inside, the first outside, and a count.
    private var users: [[UInt32]] = []
    private var groups: [[UInt32]] = []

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
    package init(of pid: Int32) throws(SystemError) {
        self.init(
            users: try TextFile.read(path: "/proc/\(pid)/uid_map", bytesMax: 1 << 16),
            groups: try TextFile.read(path: "/proc/\(pid)/gid_map", bytesMax: 1 << 16)
        )
    }

    /// Whether any id is another one on the node.
    package var isRemapped: Bool { (users + groups).contains { $0[0] != $0[1] } }

    /// The owners that a file needs on the node, so that it has these in the container.
    package func onNode(user: UInt32, group: UInt32) -> (user: UInt32, group: UInt32) {
        (Self.outside(user, users), Self.outside(group, groups))
    }

    private static func outside(_ id: UInt32, _ ranges: [[UInt32]]) -> UInt32 {
        ranges.first { id >= $0[0] && id - $0[0] < $0[2] }.map { $0[1] &+ (id - $0[0]) } ?? id
    }
}
