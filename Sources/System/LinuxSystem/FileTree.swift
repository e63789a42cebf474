import CLinux
import Glibc

/// Reads all that is below a directory, in an order that is the same on every file system.
///
/// It follows no link, and leaves out sockets, which no archive holds.
package struct FileTree: Sendable {
    private static let partBytes = 256 << 10
    private static let zeros = [UInt8](repeating: 0, count: partBytes)
    /// Attributes that belong to the machine or its file system.
    private static let ownAttributes = ["security.selinux", "btrfs.", "trusted.SGI_"]

    private let root: [CChar]

    package init(_ path: String) { root = (path + "/.").utf8.map { CChar(truncatingIfNeeded: $0) } }

    /// A tree of one file, which is no link.
    package init(file path: String) { root = path.utf8.map { CChar(truncatingIfNeeded: $0) } }

    /// The size of a tree.
    package struct Size: Sendable {
        /// What its files take, without their holes.
        package var bytes: UInt64 = 0
        /// An upper limit for its archive, which `tar` fills up to a whole record.
        package var archiveBytes: UInt64 = 1 << 19
        /// Changes with each write; only one process can compare it.
        package var fingerprint = 0
    }

    /// Whether the directory is missing or has no entry.
    package var isEmpty: Bool {
        do { return try Self.names(in: root + [0], limit: 1).isEmpty } catch {
            return error.code == ENOENT
        }
    }

    /// Measures the tree, without reading contents.
    package func measure() throws(SystemError) -> Size {
        var (size, hasher) = (Size(), Hasher())
        try walk { (path: [CChar], status: stat, first: [CChar]?) in
            for part: Int in [
                Int(truncatingIfNeeded: status.st_ino), status.st_size, status.st_ctim.tv_sec,
                status.st_ctim.tv_nsec,
            ] { hasher.combine(part) }
            let hasData = first == nil && status.st_mode & S_IFMT != S_IFDIR
            var (bytes, extents): (Int, Int) = (hasData ? status.st_size : 0, 0)
            // Only then does `tar` look for holes. A running task may have removed the file.
            if status.st_mode & S_IFMT == S_IFREG, status.st_blocks < bytes / 512,
                let file = try? Self.open(path)
            {
                var offset = 0
                bytes = 0
                while let extent = try? Self.extent(of: file.raw, from: offset) {
                    (bytes, extents, offset) = (
                        bytes + extent.count, extents + 1, extent.upperBound
                    )
                }
            }
            let attributes = ((try? Self.attributes(of: path)) ?? []).reduce(0) {
                $0 + 3 * $1.count + 32
            }
            size.bytes &+= UInt64(bytes)
            let names: Int = 2 * path.count + (first?.count ?? 0)
            let headers: Int = 3_072 + names + attributes + 64 * extents
            size.archiveBytes &+= UInt64(bytes) &+ UInt64(headers)
            return true
        }
        size.fingerprint = hasher.finalize()
        return size
    }

    /// Passes on what a copy has to keep, with times of modification, attributes and ACLs.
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
            let facts =
                "\(status.st_mode) \(status.st_uid) \(status.st_gid) \(device) \(status.st_mtim.tv_sec) \(status.st_mtim.tv_nsec)"
            let head = names + facts.utf8 + " \(kind == S_IFREG ? status.st_size : 0)".utf8
            for part in [head] + (try Self.attributes(of: path)) {
                guard take(part.span) else { return false }
            }
            if kind == S_IFLNK {
                let count = unsafe readlink(path, &buffer, Self.partBytes)
                if count < 0 { throw Self.error("readlink", path) }
                return take(buffer.span.extracting(0..<count))
            }
            guard kind == S_IFREG, first == nil else { return true }
            return try Self.describe(contentsOf: path, size: status.st_size, &buffer, to: take)
        }
    }

    /// Like `describe`, with only the names, kinds and contents, which any program's copy keeps.
    package func describeContents(to take: (Span<UInt8>) -> Bool) throws(SystemError) {
        var buffer = [UInt8](repeating: 0, count: Self.partBytes)
        try walk { path, status, _ throws(SystemError) in
            let kind = status.st_mode & S_IFMT
            let size = kind == S_IFREG ? status.st_size : 0
            let count = kind == S_IFLNK ? unsafe readlink(path, &buffer, Self.partBytes) : 0
            if count < 0 { throw Self.error("readlink", path) }
            var head = path.dropFirst(root.count).map { UInt8(truncatingIfNeeded: $0) }
            head += "\(kind) \(size) ".utf8
            head += buffer.prefix(count)
            guard take(head.span) else { return false }
            if size == 0 { return true }
            return try Self.describe(contentsOf: path, size: size, &buffer, to: take)
        }
    }

    /// File systems differ in where they put holes, so blocks of zeros are left out like holes.
    private static func describe(
        contentsOf path: [CChar],
        size: Int,
        _ buffer: inout [UInt8],
        to take: (Span<UInt8>) -> Bool
    ) throws(SystemError) -> Bool {
        let file = try open(path)
        var (offset, end) = (0, 0)
        while offset < size {
            if offset >= end {
                guard let extent = try extent(of: file.raw, from: offset) else { break }
                (offset, end) = (
                    extent.lowerBound - extent.lowerBound % partBytes, extent.upperBound
                )
            }
            let count = unsafe pread(file.raw, &buffer, partBytes, offset)
            if count < 0 { throw error("read", path) }
            if count == 0 { break }
            let place = Array("\(offset)".utf8)
            offset += count
            if unsafe memcmp(buffer, zeros, count) == 0 { continue }
            guard take(place.span), take(buffer.span.extracting(0..<count)) else { return false }
        }
        return true
    }

    private static func open(_ path: [CChar]) throws(SystemError) -> Descriptor {
        let raw = unsafe Glibc.open(path, O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)
        if raw < 0 { throw error("open", path) }
        return Descriptor(owning: raw)
    }

    /// The next part of a file that is no hole; nil if there is none.
    private static func extent(of file: Int32, from offset: Int) throws(SystemError) -> Range<Int>?
    {
        let (seekData, seekHole): (Int32, Int32) = (3, 4)
        let start = lseek(file, offset, seekData)
        if start < 0, errno == ENXIO { return nil }
        let end = start < 0 ? start : lseek(file, start, seekHole)
        if end <= start { throw .last("lseek") }
        return start..<end
    }

    /// Each extended attribute as its name, a NUL and its value; ACLs are among them.
    private static func attributes(of path: [CChar]) throws(SystemError) -> [[UInt8]] {
        let size = unsafe llistxattr(path, nil, 0)
        if size == 0 || size < 0 && errno == EOPNOTSUPP { return [] }
        var list = [CChar](repeating: 0, count: max(size, 1))
        let count = unsafe llistxattr(path, &list, list.count)
        if count < 0 { throw error("listxattr", path) }
        var (all, value) = ([[UInt8]](), [UInt8](repeating: 0, count: 1 << 16))
        for name in list.prefix(count).split(separator: 0) {
            let bytes = name.map { UInt8(truncatingIfNeeded: $0) }
            if ownAttributes.contains(where: { bytes.starts(with: $0.utf8) }) { continue }
            let length = unsafe lgetxattr(path, Array(name) + [0], &value, value.count)
            if length < 0 { throw error("getxattr", path) }
            all.append(bytes + [0] + value.prefix(length))
        }
        return all.sorted { $0.lexicographicallyPrecedes($1) }
    }

    /// Does nothing if the first directory is missing or has no label.
    package static func copySELinuxLabel(of path: String, to other: String) throws(SystemError) {
        var label = [UInt8](repeating: 0, count: 4_096)
        let count = unsafe lgetxattr(path, "security.selinux", &label, label.count)
        if count < 0, [ENODATA, EOPNOTSUPP, ENOENT].contains(errno) { return }
        if count < 0 { throw .last("getxattr \(path)") }
        // A mount may fix all labels. SELinux itself refuses by EACCES, so EPERM means that it is off.
        if unsafe lsetxattr(other, "security.selinux", label, count, 0) != 0,
            ![EOPNOTSUPP, EPERM].contains(errno)
        {
            throw .last("setxattr \(other)")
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
                    Array(path.dropLast()) + [47] + $0.map { CChar(truncatingIfNeeded: $0) } + [0]
                }
            }
        }
    }

    private static func names(in path: [CChar], limit: Int = .max) throws(SystemError) -> [[UInt8]]
    {
        guard let directory = unsafe opendir(path) else { throw error("opendir", path) }
        defer { unsafe closedir(directory) }
        var names: [[UInt8]] = []
        while names.count < limit {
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
