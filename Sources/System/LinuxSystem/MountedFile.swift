/// A file of this machine that an engine has mounted into a container.
package struct MountedFile: Sendable {
    /// Its path within its file system.
    package let innerPath: String
    /// Its path for this process, which outlasts the container; nil if it has none.
    package let path: String?

    /// Returns nil unless a file other than this machine's own is mounted at that path of a process.
    package init?(at point: String, in pid: Int32) {
        guard let mount = MountEntry.all(of: "\(pid)").last(where: { $0.point == point }),
            let identity = try? FileIdentity(path: "/proc/\(pid)/root\(point)"),
            identity != (try? FileIdentity(path: point))
        else { return nil }
        innerPath = mount.root
        path = MountEntry.all(of: "self").lazy.filter {
            $0.device == mount.device && mount.root.hasPrefix($0.root)
        }
        .map {
            ($0.point == "/" ? "" : $0.point)
                + mount.root.dropFirst($0.root == "/" ? 0 : $0.root.count)
        }
        .first { (try? FileIdentity(path: $0)) == identity }
    }
}
