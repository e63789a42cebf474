import Glibc

/// The mounts that a process sees, read at one moment.
package struct MountTable: Sendable {
    /// Where a path leads.
    package struct Place: Sendable {
        /// Without links.
        package let path: String
        /// The type of its file system.
        package let type: String
        /// Whether it is a socket, a device or a pipe.
        package let isSpecial: Bool
    }

    /// The kernel's limit for one path.
    private static let linksMax = 40

    private let root: String
    /// By mount point; a later mount hides an earlier one.
    private let types: [String: String]

    init(of pid: Int32) {
        root = "/proc/\(pid)/root"
        types = Dictionary(MountEntry.all(of: "\(pid)").map { ($0.point, String($0.type)) }) { $1 }
    }

    /// Follows a path's links, without touching a file system of a type that `avoids` names.
    ///
    /// Returns nil if the path does not exist, or the process has ended.
    package func place(of path: String, avoids: (String) -> Bool) -> Place? {
        var (walked, rest) = ([Substring](), Array(path.split(separator: "/").reversed()))
        var (links, isSpecial) = (0, false)
        while let part = rest.popLast() {
            if part == ".." { _ = walked.popLast() }
            if part == "." || part == ".." { continue }
            walked.append(part)
            guard let type = type(of: walked) else { return nil }
            if avoids(type) { continue }
            let file = root + "/" + walked.joined(separator: "/")
            var status = stat()
            guard unsafe lstat(file, &status) == 0 else { return nil }
            let kind = status.st_mode & S_IFMT
            isSpecial = ![S_IFREG, S_IFDIR, S_IFLNK].contains(kind)
            guard kind == S_IFLNK else { continue }
            links += 1
            var bytes = [UInt8](repeating: 0, count: Int(PATH_MAX))
            let count = unsafe readlink(file, &bytes, bytes.count)
            guard links <= Self.linksMax, count > 0 else { return nil }
            let target = String(decoding: bytes[..<count], as: UTF8.self)
            walked.removeLast(target.hasPrefix("/") ? walked.count : 1)
            rest += target.split(separator: "/").reversed()
        }
        return type(of: walked).map {
            Place(path: "/" + walked.joined(separator: "/"), type: $0, isSpecial: isSpecial)
        }
    }

    private func type(of parts: [Substring]) -> String? {
        (0...parts.count).reversed().lazy.compactMap {
            types["/" + parts.prefix($0).joined(separator: "/")]
        }.first
    }
}
