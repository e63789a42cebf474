import CLinux
import Glibc
import Synchronization

/// A bind mount of a socket file that was deleted, in some process's mount namespace.
///
/// A mount keeps the file that it was made of. When a server binds its path again, containers that
/// have mounted it keep the old file, on which nothing listens.
package struct StaleSocketMount: Sendable {
    /// A line of `/proc/PID/mountinfo` (proc_pid_mountinfo(5)).
    private struct Entry {
        let device: Substring
        /// The mounted file's path within its file system.
        let root: String
        let point: String
        let isReadOnly: Bool

        init?(_ line: Substring) {
            let fields = line.split(separator: " ")
            guard fields.count > 5 else { return nil }
            device = fields[2]
            root = Self.unescaped(fields[3])
            point = Self.unescaped(fields[4])
            isReadOnly = fields[5].split(separator: ",").contains("ro")
        }

        private static func unescaped(_ text: Substring) -> String {
            if !text.utf8.contains(UInt8(ascii: "\\")) { return String(text) }
            return [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")]
                .reduce(String(text)) { $0.replacing($1.0, with: $1.1) }
        }
    }

    /// Enough for 100,000 mounts, the kernel's limit for one namespace.
    private static let tableBytesMax = 1 << 25

    /// A process in the namespace.
    package let pid: Int32
    /// The mount's path for that process.
    package let target: String
    private let source: String
    private let isReadOnly: Bool

    /// Finds the mounts of earlier sockets at `path` in the namespaces of these processes.
    package static func all(of path: String, in processes: [Int32]) -> [StaleSocketMount] {
        guard let resolved = unsafe realpath(path, nil) else { return [] }
        let source = unsafe String(cString: resolved)
        unsafe free(resolved)
        // Of the mounts above the file, the last one with the longest path hides the others.
        let above = entries(table(of: "self")).filter {
            $0.point == "/" || source.hasPrefix($0.point + "/")
        }
        guard let own = above.reversed().max(by: { $0.point.count < $1.point.count }) else {
            return []
        }
        let rest = source.dropFirst(own.point == "/" ? 0 : own.point.count)
        let deleted = (own.root == "/" ? "" : own.root) + rest + "//deleted"
        var seen: Set<FileIdentity> = []
        return processes.flatMap { pid -> [StaleSocketMount] in
            guard let namespace = try? FileIdentity(path: "/proc/\(pid)/ns/mnt"),
                seen.insert(namespace).inserted
            else { return [] }
            return entries(table(of: "\(pid)"))
                .filter { $0.device == own.device && $0.root == deleted }
                .map {
                    StaleSocketMount(
                        pid: pid,
                        target: $0.point,
                        source: source,
                        isReadOnly: $0.isReadOnly
                    )
                }
        }
    }

    /// Empty for a process that has exited.
    private static func table(of process: String) -> String {
        (try? TextFile.read(path: "/proc/\(process)/mountinfo", bytesMax: tableBytesMax)) ?? ""
    }

    private static func entries(_ table: String) -> [Entry] {
        table.split(separator: "\n").compactMap { Entry($0) }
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
