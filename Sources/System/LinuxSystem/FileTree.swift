import Glibc

/// Reads all that is below a directory, in an order that is the same on every file system.
///
/// It follows no link, and leaves out sockets, which no archive holds.
package struct FileTree: Sendable {
    private static let partBytes = 256 << 10

    private let root: [CChar]

    package init(_ path: String) { root = (path + "/.").utf8.map { CChar(truncatingIfNeeded: $0) } }

    /// The bytes that its files take, without their holes.
    package func size() throws(SystemError) -> UInt64 {
        var bytes: UInt64 = 0
        try walk { _, status, first in
            if first == nil {
                bytes &+= UInt64(clamping: min(status.st_size, status.st_blocks &* 512))
            }
            return true
        }
        return bytes
    }

    /// Passes on what a copy has to keep: names, types, modes, owners, links and contents.
    ///
    /// Equal trees give equal parts. `take` returns whether to go on.
    package func describe(to take: (Span<UInt8>) -> Bool) throws(SystemError) {
        var buffer = [UInt8](repeating: 0, count: Self.partBytes)
        try walk { path, status, first throws(SystemError) in
            let kind = status.st_mode & S_IFMT
            let device = kind == S_IFCHR || kind == S_IFBLK ? status.st_rdev : 0
            let names = (path.dropFirst(root.count) + (first ?? []).dropFirst(root.count)).map {
                UInt8(truncatingIfNeeded: $0)
            }
            let head = names + "\(status.st_mode) \(status.st_uid) \(status.st_gid) \(device)".utf8
            guard take(head.span) else { return false }
            if kind == S_IFLNK {
                let count = unsafe readlink(path, &buffer, Self.partBytes)
                if count < 0 { throw Self.error("readlink", path) }
                return take(buffer.span.extracting(0..<count))
            }
            guard kind == S_IFREG, first == nil else { return true }
            let raw = unsafe open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
            if raw < 0 { throw Self.error("open", path) }
            defer { close(raw) }
            while case let count = unsafe read(raw, &buffer, Self.partBytes), count != 0 {
                if count < 0 { throw Self.error("read", path) }
                guard take(buffer.span.extracting(0..<count)) else { return false }
            }
            return true
        }
    }

    /// Gives a directory the place of an empty or missing one, durably.
    package static func move(_ path: String, to place: String) throws(SystemError) {
        if unsafe rename(path, place) != 0 { throw .last("rename \(path)") }
        try DurableFile.syncDirectory(place + "/..")
    }

    /// `visit` gets a path with its NUL, and for a further hard link the path of the first one.
    private func walk(
        _ visit: ([CChar], stat, [CChar]?) throws(SystemError) -> Bool
    ) throws(SystemError) {
        var (waiting, linked) = ([root + [0]], [ino_t: [CChar]]())
        while let path = waiting.popLast() {
            var status = stat()
            if unsafe lstat(path, &status) != 0 {
                // The size is read while a task still runs.
                if errno == ENOENT, path.count > root.count + 1 { continue }
                throw Self.error("stat", path)
            }
            let (kind, first) = (
                status.st_mode & S_IFMT, status.st_nlink > 1 ? linked[status.st_ino] : nil
            )
            if kind == S_IFSOCK { continue }
            if kind == S_IFREG, status.st_nlink > 1, first == nil { linked[status.st_ino] = path }
            guard try visit(path, status, first) else { return }
            if kind == S_IFDIR {
                waiting += try Self.names(in: path).map {
                    path.dropLast() + [47] + $0.map { CChar(truncatingIfNeeded: $0) } + [0]
                }
            }
        }
    }

    private static func names(in path: [CChar]) throws(SystemError) -> [[UInt8]] {
        guard let directory = unsafe opendir(path) else { throw error("opendir", path) }
        defer { unsafe closedir(directory) }
        var names: [[UInt8]] = []
        while true {
            errno = 0
            guard let entry = unsafe readdir(directory) else { break }
            let name = unsafe withUnsafeBytes(of: &entry.pointee.d_name) {
                unsafe Array($0.prefix { $0 != 0 })
            }
            if name != [46], name != [46, 46] { names.append(name) }
        }
        if errno != 0 { throw error("readdir", path) }
        return names.sorted { $0.lexicographicallyPrecedes($1) }
    }

    private static func error(_ call: String, _ path: [CChar]) -> SystemError {
        let code = errno
        return SystemError(
            "\(call) "
                + String(
                    decoding: path.dropLast().map { UInt8(truncatingIfNeeded: $0) },
                    as: UTF8.self
                ),
            code: code
        )
    }
}
