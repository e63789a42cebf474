import CLinux
import Glibc

/// A small file that belongs to another program and may be mounted elsewhere.
///
/// It is read, overwritten in place and truncated, but never replaced by another file.
///
/// If it is opened inside a root, no link and no `..` can lead out of that root.
package struct ForeignFile: ~Copyable {
    /// The location of such a file.
    package struct Place: Hashable, Sendable {
        /// The absolute path from the caller's view.
        package let path: String
        /// The folder in which the path is resolved; it is a prefix of the path.
        ///
        /// Nil: the path is resolved normally.
        package let root: String?

        /// A root that is not a prefix of the path is ignored.
        package init(path: String, root: String? = nil) {
            var folder = root ?? ""
            while folder.hasSuffix("/") { folder.removeLast() }
            self.path = path
            self.root = !folder.isEmpty && path.hasPrefix(folder + "/") ? folder : nil
        }

        fileprivate var inside: (root: String, path: String)? {
            root.map { ($0, String(path.dropFirst($0.count))) }
        }
    }

    /// A hook before each system call that makes a change.
    ///
    /// An error that it throws counts as the call's failure.
    ///
    /// Tests use it to make each of the calls fail in turn.
    package typealias BeforeCall = @Sendable (_ call: String) throws(SystemError) -> Void

    /// A longer file is refused.
    package static let bytesMax = 1 << 20

    private let place: Place
    private let file: Descriptor
    private let before: BeforeCall

    /// Opens the file; nil when it does not exist.
    ///
    /// Throws EINVAL when it is not a regular file.
    static func open(
        _ place: Place,
        before: @escaping BeforeCall
    ) throws(SystemError) -> ForeignFile? {
        do throws(SystemError) {
            // Do not block on a FIFO or device.
            let flags = O_RDWR | O_NONBLOCK | O_NOCTTY
            return try ForeignFile(place, flags: flags, before: before)
        } catch  where error.isNoSuchFile || error.code == ENOTDIR {
            return nil
        }
    }

    /// Creates an empty file if it does not exist.
    static func create(
        _ place: Place,
        before: @escaping BeforeCall
    ) throws(SystemError) -> ForeignFile {
        try before("open")
        let flags = O_RDWR | O_CREAT | O_NOCTTY
        let file = try ForeignFile(place, flags: flags, before: before)
        // Processes in the container must be able to read it, whatever this process's umask is.
        if fchmod(file.file.raw, 0o644) != 0 { throw .last("fchmod \(place.path)") }
        return file
    }

    private init(
        _ place: Place,
        flags: Int32,
        before: @escaping BeforeCall
    ) throws(SystemError) {
        let file = try Self.descriptor(place, flags: flags)
        var status = stat()
        if unsafe fstat(file.raw, &status) != 0 { throw .last("fstat \(place.path)") }
        guard status.st_mode & S_IFMT == S_IFREG else {
            throw SystemError("open \(place.path), which is not a regular file", code: EINVAL)
        }
        self.place = place
        self.file = file
        self.before = before
    }

    private static func descriptor(
        _ place: Place,
        flags: Int32
    ) throws(SystemError) -> Descriptor {
        guard let inside = place.inside else {
            let raw = unsafe Glibc.open(place.path, flags | O_CLOEXEC, 0o644)
            if raw < 0 { throw .last("open \(place.path)") }
            return Descriptor(owning: raw)
        }
        let folder = unsafe Glibc.open(inside.root, O_RDONLY | O_DIRECTORY | O_CLOEXEC)
        if folder < 0 { throw .last("open \(inside.root)") }
        let root = Descriptor(owning: folder)
        let raw = unsafe waggle_open_in_root(root.raw, inside.path, flags | O_CLOEXEC, 0o644)
        if raw < 0 { throw SystemError("open \(place.path)", code: -raw) }
        return Descriptor(owning: raw)
    }

    /// The whole content.
    ///
    /// Throws EFBIG when the file is too long.
    func bytes() throws(SystemError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: 4_096)
        var filled = 0
        while filled <= Self.bytesMax {
            if filled == bytes.count { bytes += [UInt8](repeating: 0, count: filled) }
            let start = filled
            let count = unsafe bytes.withUnsafeMutableBytes { rawBytes in
                let rest = unsafe rawBytes[start...]
                return unsafe pread(
                    file.raw,
                    UnsafeMutableRawBufferPointer(rebasing: rest).baseAddress,
                    rest.count,
                    start
                )
            }
            if count < 0 {
                if errno == EINTR { continue }
                throw .last("read \(place.path)")
            }
            if count == 0 { break }
            filled += count
        }
        if filled > Self.bytesMax { throw SystemError("read \(place.path)", code: EFBIG) }
        bytes.removeLast(bytes.count - filled)
        return bytes
    }

    /// Replaces the content `old` by `fresh`: reserves space, writes once over both lengths, syncs
    /// and truncates.
    ///
    /// A process that reads in between finds the old text, or the new one followed by empty lines.
    func overwrite(_ old: [UInt8], with fresh: [UInt8]) throws(SystemError) {
        let padding = [UInt8](repeating: 0x0a, count: max(0, old.count - fresh.count))
        let bytes = fresh + padding
        try before("fallocate")
        let code = bytes.isEmpty ? 0 : waggle_reserve(file.raw, bytes.count)
        if code != 0 { throw SystemError("fallocate \(place.path)", code: -code) }
        try before("pwrite")
        try DurableFile.write(bytes, to: file.raw, at: 0)
        try before("fsync")
        try DurableFile.sync(file.raw, place.path)
        if padding.isEmpty { return }
        try before("ftruncate")
        if ftruncate(file.raw, fresh.count) != 0 { throw .last("ftruncate \(place.path)") }
    }

    /// Reads a file, also one that is mounted read-only.
    package static func read(_ place: Place) throws(SystemError) -> [UInt8] {
        try ForeignFile(place, flags: O_RDONLY | O_NONBLOCK | O_NOCTTY, before: { _ in }).bytes()
    }

    /// Changes the text of a file that its owner writes anew after a crash; a missing one stays so.
    package static func edit(_ place: Place, _ change: (String) -> String) throws(SystemError) {
        guard let file = try open(place, before: { _ in }) else { return }
        let old = try file.bytes()
        let fresh = Array(change(String(decoding: old, as: UTF8.self)).utf8)
        if fresh == old { return }
        try DurableFile.write(fresh, to: file.file.raw, at: 0)
        if ftruncate(file.file.raw, fresh.count) != 0 { throw .last("ftruncate \(place.path)") }
    }

    /// Like `edit` with a whole new text, and creates a missing file.
    package static func write(_ place: Place, _ text: String) throws(SystemError) {
        if (try? FileIdentity(path: place.path)) == nil { _ = try create(place, before: { _ in }) }
        guard let file = try open(place, before: { _ in }) else { return }
        try DurableFile.write(Array(text.utf8), to: file.file.raw, at: 0)
        if ftruncate(file.file.raw, text.utf8.count) != 0 { throw .last("ftruncate \(place.path)") }
    }

    /// Deletes the file made by `create`, or truncates it if its name now refers to another file.
    func remove() throws(SystemError) {
        try before("unlink")
        if (try? unlinkName()) == true { return }
        if ftruncate(file.raw, 0) != 0 { throw .last("ftruncate \(place.path)") }
    }

    /// Deletes the name; false when it does not refer to this file.
    private func unlinkName() throws(SystemError) -> Bool {
        let parts = place.path.split(separator: "/")
        guard let name = parts.last.map({ String($0) }) else { return false }
        let parent = Place(path: "/" + parts.dropLast().joined(separator: "/"), root: place.root)
        // If the parent is the root itself, it is opened by its full path.
        let folder = try Self.descriptor(parent, flags: O_RDONLY | O_DIRECTORY)
        var own = stat()
        var named = stat()
        guard unsafe fstat(file.raw, &own) == 0,
            unsafe fstatat(folder.raw, name, &named, AT_SYMLINK_NOFOLLOW) == 0,
            own.st_dev == named.st_dev, own.st_ino == named.st_ino
        else { return false }
        return unsafe unlinkat(folder.raw, name, 0) == 0
    }
}
