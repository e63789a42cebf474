import Glibc

/// A line of `/proc/PID/mountinfo` (proc_pid_mountinfo(5)).
struct MountEntry {
    /// Enough for 100,000 mounts, the kernel's limit for one namespace.
    private static let tableBytesMax = 1 << 25

    let device: Substring
    /// The mounted file's path within its file system.
    let root: String
    let point: String
    let isReadOnly: Bool
    /// Such as `ext4` or `fuse.glusterfs`.
    let type: Substring

    private init?(_ line: Substring) {
        let fields = line.split(separator: " ")
        guard fields.count > 5 else { return nil }
        device = fields[2]
        root = Self.unescaped(fields[3])
        point = Self.unescaped(fields[4])
        isReadOnly = fields[5].split(separator: ",").contains("ro")
        type = fields.dropFirst(6).drop { $0 != "-" }.dropFirst().first ?? ""
    }

    private static func unescaped(_ text: Substring) -> String {
        if !text.utf8.contains(UInt8(ascii: "\\")) { return String(text) }
        return [("\\040", " "), ("\\011", "\t"), ("\\012", "\n"), ("\\134", "\\")]
            .reduce(String(text)) { $0.replacing($1.0, with: $1.1) }
    }

    /// The mounts of a process; none if it has ended.
    static func all(of process: String) -> [MountEntry] {
        let table = try? TextFile.read(path: "/proc/\(process)/mountinfo", bytesMax: tableBytesMax)
        return (table ?? "").split(separator: "\n").compactMap { MountEntry($0) }
    }

    /// A file's path without links, its file system, and its path within that.
    static func place(of path: String) -> (resolved: String, device: Substring, inner: String)? {
        guard let pointer = unsafe realpath(path, nil) else { return nil }
        let resolved = unsafe String(cString: pointer)
        unsafe free(pointer)
        // Of the mounts above the file, the last one with the longest path hides the others.
        let above = all(of: "self").filter { $0.point == "/" || resolved.hasPrefix($0.point + "/") }
        guard let own = above.reversed().max(by: { $0.point.count < $1.point.count }) else {
            return nil
        }
        let rest = resolved.dropFirst(own.point == "/" ? 0 : own.point.count)
        return (resolved, own.device, (own.root == "/" ? "" : own.root) + rest)
    }
}
