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
        do {
            let entry = Entry(directory: AT_FDCWD, name: root + [0], path: root + [0])
            return try entry.names(in: try entry.open(O_DIRECTORY), limit: 1).isEmpty
        } catch {
            return error.code == ENOENT
        }
    }

    /// Measures the tree, without reading contents.
    ///
    /// `isExact`: whether holes and attributes count, which the fingerprint does not need.
    package func measure(isExact: Bool = true) throws(SystemError) -> Size {
        var (size, hasher) = (Size(), Hasher())
        try walk { (entry: Entry, status: stat, first: [CChar]?) in
            hasher.combine(status.st_ino)
            hasher.combine(status.st_size)
            hasher.combine(status.st_ctim.tv_sec)
            hasher.combine(status.st_ctim.tv_nsec)
            guard isExact else { return true }
            let hasData = first == nil && status.st_mode & S_IFMT != S_IFDIR
            var (bytes, extents): (Int, Int) = (hasData ? status.st_size : 0, 0)
            // Only then does `tar` look for holes. A running task may have removed the file.
            if status.st_mode & S_IFMT == S_IFREG, status.st_blocks < bytes / 512,
                let file = try? entry.open()
            {
                var offset = 0
                bytes = 0
                while let extent = try? Self.extent(of: file.raw, from: offset) {
                    (bytes, extents, offset) = (
                        bytes + extent.count, extents + 1, extent.upperBound
                    )
                }
            }
            let attributes = ((try? Self.attributes(of: entry.path)) ?? []).reduce(0) {
                $0 + 3 * $1.count + 32
            }
            size.bytes &+= UInt64(bytes)
            let names: Int = 2 * entry.path.count + (first?.count ?? 0)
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
        try walk { entry, status, first throws(SystemError) in
            let kind = status.st_mode & S_IFMT
            let device = kind == S_IFCHR || kind == S_IFBLK ? status.st_rdev : 0
            var head = relative(entry.path) + relative(first ?? [])
            head +=
                "\(status.st_mode) \(status.st_uid) \(status.st_gid) \(device) \(status.st_mtim.tv_sec) \(status.st_mtim.tv_nsec) \(kind == S_IFREG ? status.st_size : 0)"
                .utf8
            guard take(head.span) else { return false }
            if kind == S_IFREG, first == nil {
                let file = try entry.open()
                return try Self.attributes(of: entry.path, opened: file.raw).allSatisfy {
                    take($0.span)
                }
                    ? try Self.describe(
                        file,
                        at: entry.path,
                        size: status.st_size,
                        &buffer,
                        to: take
                    ) : false
            }
            guard try Self.attributes(of: entry.path).allSatisfy({ take($0.span) }) else {
                return false
            }
            if kind != S_IFLNK { return true }
            let count = try entry.readLink(into: &buffer)
            return take(buffer.span.extracting(0..<count))
        }
    }

    /// Like `describe`, with only the names, kinds and contents, which any program's copy keeps.
    package func describeContents(to take: (Span<UInt8>) -> Bool) throws(SystemError) {
        var buffer = [UInt8](repeating: 0, count: Self.partBytes)
        try walk { entry, status, _ throws(SystemError) in
            let kind = status.st_mode & S_IFMT
            let size = kind == S_IFREG ? status.st_size : 0
            let count = kind == S_IFLNK ? try entry.readLink(into: &buffer) : 0
            var head = relative(entry.path)
            head += "\(kind) \(size) ".utf8
            head += buffer.prefix(count)
            guard take(head.span) else { return false }
            if size == 0 { return true }
            return try Self.describe(
                try entry.open(),
                at: entry.path,
                size: size,
                &buffer,
                to: take
            )
        }
    }

    private func relative(_ path: [CChar]) -> [UInt8] {
        path.dropFirst(root.count).map { UInt8(truncatingIfNeeded: $0) }
    }

    /// File systems differ in where they put holes, so blocks of zeros are left out like holes.
    private static func describe(
        _ file: borrowing Descriptor,
        at path: [CChar],
        size: Int,
        _ buffer: inout [UInt8],
        to take: (Span<UInt8>) -> Bool
    ) throws(SystemError) -> Bool {
        // One part is read at once, whatever holes it has.
        var (offset, end) = (0, size <= partBytes ? size : 0)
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
    ///
    /// `opened`: the file's descriptor, which saves the search for the many files without any.
    private static func attributes(
        of path: [CChar],
        opened: Int32? = nil
    ) throws(SystemError) -> [[UInt8]] {
        let size =
            if let opened { flistxattr(opened, nil, 0) } else {
                unsafe llistxattr(path, nil, 0)
            }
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

    private typealias Visit = (Entry, stat, _ first: [CChar]?) throws(SystemError) -> Bool

    /// For a further hard link, `visit` gets the path of the first one.
    private func walk(_ visit: Visit) throws(SystemError) {
        var linked: [ino_t: [CChar]] = [:]
        _ = try walk(Entry(directory: AT_FDCWD, name: root + [0], path: root + [0]), &linked, visit)
    }

    private func walk(
        _ entry: Entry,
        _ linked: inout [ino_t: [CChar]],
        _ visit: Visit
    ) throws(SystemError) -> Bool {
        // This also limits the depth.
        if entry.path.count > PATH_MAX {
            errno = ENAMETOOLONG
            throw Self.error("stat", entry.path)
        }
        var status = stat()
        if unsafe fstatat(entry.directory, entry.name, &status, AT_SYMLINK_NOFOLLOW) != 0 {
            // The size is read while a task still runs.
            if errno == ENOENT, entry.directory != AT_FDCWD { return true }
            throw Self.error("stat", entry.path)
        }
        let (kind, first) = (
            status.st_mode & S_IFMT, status.st_nlink > 1 ? linked[status.st_ino] : nil
        )
        if kind == S_IFSOCK { return true }
        if kind == S_IFREG, status.st_nlink > 1, first == nil { linked[status.st_ino] = entry.path }
        guard try visit(entry, status, first) else { return false }
        if kind != S_IFDIR { return true }
        let directory = try entry.open(O_DIRECTORY)
        for name in try entry.names(in: directory).reversed() {
            guard try walk(entry.child(name, in: directory.raw), &linked, visit) else {
                return false
            }
        }
        return true
    }

    /// A name in an open directory, so that the kernel does not search its whole path for each call.
    private struct Entry {
        let directory: Int32
        /// Both end with a NUL.
        let name, path: [CChar]

        func child(_ name: [CChar], in directory: Int32) -> Entry {
            var whole = path
            whole[whole.count - 1] = 47
            return Entry(directory: directory, name: name, path: whole + name)
        }

        func open(_ flags: Int32 = 0) throws(SystemError) -> Descriptor {
            let raw = unsafe openat(
                directory,
                name,
                flags | O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC
            )
            if raw < 0 { throw error("open", path) }
            return Descriptor(owning: raw)
        }

        func readLink(into buffer: inout [UInt8]) throws(SystemError) -> Int {
            let count = unsafe readlinkat(directory, name, &buffer, buffer.count)
            if count < 0 { throw error("readlink", path) }
            return count
        }

        /// In the order of their bytes.
        func names(
            in opened: borrowing Descriptor,
            limit: Int = .max
        ) throws(SystemError) -> [[CChar]] {
            let copy = fcntl(opened.raw, F_DUPFD_CLOEXEC, 0)
            guard copy >= 0, let stream = unsafe fdopendir(copy) else {
                throw error("opendir", path)
            }
            defer { unsafe closedir(stream) }
            var names: [[CChar]] = []
            while names.count < limit {
                errno = 0
                guard let entry = unsafe readdir(stream) else { break }
                let name = unsafe withUnsafeBytes(of: &entry.pointee.d_name) { bytes in
                    let text = unsafe bytes.assumingMemoryBound(to: CChar.self)
                    return unsafe Array(text[...(text.firstIndex(of: 0) ?? 0)])
                }
                if name != [46, 0], name != [46, 46, 0] { names.append(name) }
            }
            if errno != 0 { throw error("readdir", path) }
            names.sort { unsafe strcmp($0, $1) < 0 }
            return names
        }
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
