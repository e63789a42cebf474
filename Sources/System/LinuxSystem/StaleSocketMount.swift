import CLinux
import Glibc
import Synchronization

/// A bind mount of a socket file that was deleted, in some process's mount namespace.
///
/// A mount keeps the file that it was made of. When a server binds its path again, containers that
/// have mounted it keep the old file, on which nothing listens.
package struct StaleSocketMount: Sendable {
    /// A process in the namespace.
    package let pid: Int32
    /// The mount's path for that process.
    package let target: String
    private let source: String
    private let isReadOnly: Bool

    /// Finds the mounts of earlier sockets at `path` in the namespaces of these processes.
    package static func all(of path: String, in processes: [Int32]) -> [StaleSocketMount] {
        guard let own = MountEntry.place(of: path) else { return [] }
        let deleted = own.inner + "//deleted"
        var seen: Set<FileIdentity> = []
        // The oldest process of a namespace is the least likely to end meanwhile.
        let ages = processes.compactMap { pid in
            (try? ProcessWatch.startTime(pid: pid)).map { ($0, pid) }
        }
        return ages.sorted { $0 < $1 }.flatMap { _, pid -> [StaleSocketMount] in
            guard let namespace = try? FileIdentity(path: "/proc/\(pid)/ns/mnt"),
                seen.insert(namespace).inserted
            else { return [] }
            return MountEntry.all(of: "\(pid)")
                .filter { $0.device == own.device && $0.root == deleted }
                .map {
                    StaleSocketMount(
                        pid: pid,
                        target: $0.point,
                        source: own.resolved,
                        isReadOnly: $0.isReadOnly
                    )
                }
        }
    }

    /// Mounts the current socket in place of the old one.
    ///
    /// Needs CAP_SYS_ADMIN and CAP_SYS_CHROOT.
    package func renew() throws(SystemError) {
        let namespace = try Descriptor.open(path: "/proc/\(pid)/ns/mnt")
        let root = try Descriptor.open(path: "/proc/\(pid)/root")
        let descriptors = (namespace.raw, root.raw)
        let result = Atomic<Int32>(0)
        // The thread stays in that namespace, so it is used for nothing else.
        let thread = try PinnedThread(name: "waggle-mount") {
            let code = unsafe waggle_replace_socket_mount(
                source,
                descriptors.0,
                descriptors.1,
                String(target.dropFirst()),
                isReadOnly ? 1 : 0
            )
            result.store(code, ordering: .releasing)
        }
        thread.join()
        // Keeps the descriptors open until the thread has ended.
        _ = (namespace.raw, root.raw)
        let code = result.load(ordering: .acquiring)
        if code != 0 { throw SystemError("mount \(target)", code: -code) }
    }
}
