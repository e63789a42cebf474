/// The files as another process sees them; their paths differ if this one runs in a container.
package struct ProcessRoot: Hashable, Sendable {
    private let pid: Int32

    /// The view of the process with this id.
    package init(of pid: Int32) { self.pid = pid }

    private var root: String { "/proc/\(pid)/root" }

    /// Its mounts at this moment.
    package var mounts: MountTable { MountTable(of: pid) }

    /// Its path for a file of this process; the same one if no other is found.
    package func path(ofOwn path: String) -> String {
        guard let place = MountEntry.place(of: path), let file = try? FileIdentity(path: path)
        else { return path }
        func isSame(_ other: String) -> Bool { (try? FileIdentity(path: root + other)) == file }
        if isSame(place.resolved) { return place.resolved }
        for mount in MountEntry.all(of: "\(pid)") where mount.device == place.device {
            let mounted = mount.root == "/" ? "" : mount.root
            guard place.inner.hasPrefix(mounted + "/") else { continue }
            let other =
                (mount.point == "/" ? "" : mount.point) + place.inner.dropFirst(mounted.count)
            if isSame(other) { return other }
        }
        return place.resolved
    }

    /// Creates one of its folders, with the parents, unless something has that path.
    package func createFolder(_ path: String) throws(SystemError) {
        if (try? FileIdentity(path: root + path)) != nil { return }
        try DurableFile.makeDirectories(root + path, mode: 0o755)
    }

    /// This process's path for one of its files.
    package func ownPath(of path: String) -> String {
        (try? FileIdentity(path: root + path)) == nil ? path : root + path
    }
}
