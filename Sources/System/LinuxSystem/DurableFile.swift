import Glibc

/// Durable file operations.
package enum DurableFile {
    /// Replaces a file atomically; only the owner may read it.
    ///
    /// After a crash, either the old or the new content is complete.
    ///
    /// If it fails, the old file remains.
    package static func replace(_ path: String, with bytes: [UInt8]) throws(SystemError) {
        let fresh = path + ".new"
        let file = try open(fresh, O_WRONLY | O_CREAT | O_TRUNC)
        // After a failure it would take space on a disk that is full.
        var isKept = false
        defer { if !isKept { unsafe unlink(fresh) } }
        try write(bytes, to: file.raw, at: 0)
        try sync(file.raw, fresh)
        if unsafe rename(fresh, path) != 0 { throw .last("rename \(fresh)") }
        isKept = true
        let folder = path.lastIndex(of: "/").map { String(path[..<$0]) } ?? "."
        try syncDirectory(folder.isEmpty ? "/" : folder)
    }

    /// Opens a file that only the owner may read.
    static func open(_ path: String, _ flags: Int32) throws(SystemError) -> Descriptor {
        let raw = unsafe Glibc.open(path, flags | O_CLOEXEC, 0o600)
        if raw < 0 { throw .last("open \(path)") }
        return Descriptor(owning: raw)
    }

    /// Writes all bytes at an offset.
    static func write(
        _ bytes: [UInt8],
        to file: Int32,
        at offset: Int
    ) throws(SystemError) {
        var done = 0
        while done < bytes.count {
            let count = unsafe bytes.withUnsafeBytes { rawBytes in
                unsafe pwrite(
                    file,
                    rawBytes.baseAddress?.advanced(by: done),
                    rawBytes.count - done,
                    offset + done
                )
            }
            if count < 0 {
                if errno == EINTR { continue }
                throw .last("write")
            }
            done += count
        }
    }

    /// Reads the bytes in `range`, as far as the file has them.
    static func read(_ range: Range<Int>, of file: Int32) throws(SystemError) -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: range.count)
        var done = 0
        while done < bytes.count {
            let count = unsafe bytes.withUnsafeMutableBytes { rawBytes in
                unsafe pread(
                    file,
                    rawBytes.baseAddress?.advanced(by: done),
                    rawBytes.count - done,
                    range.lowerBound + done
                )
            }
            if count < 0 && errno == EINTR { continue }
            if count < 0 { throw .last("pread") }
            if count == 0 { throw SystemError("pread", code: EIO) }
            done += count
        }
        return bytes
    }

    static func sync(_ file: Int32, _ path: String) throws(SystemError) {
        if fsync(file) != 0 { throw .last("fsync \(path)") }
    }

    /// Makes creations, renames and removals in a directory durable.
    static func syncDirectory(_ path: String) throws(SystemError) {
        let directory = try Descriptor.open(path: path)
        try sync(directory.raw, path)
    }

    /// Creates a directory, and those above it.
    package static func makeDirectories(_ path: String, mode: UInt32 = 0o700) throws(SystemError) {
        var made = path.hasPrefix("/") ? "/" : ""
        for part in path.split(separator: "/") {
            made += made.isEmpty || made.hasSuffix("/") ? part : "/" + part
            if unsafe mkdir(made, mode) != 0, errno != EEXIST { throw .last("mkdir \(made)") }
        }
    }
}

extension DurableFile {
    /// Gives a file another name in its directory, in place of any file with that name.
    package static func changeName(
        _ old: String,
        to new: String,
        in directory: String
    ) throws(SystemError) {
        let path = "\(directory)/\(old)"
        if unsafe rename(path, "\(directory)/\(new)") != 0 { throw .last("rename \(path)") }
        try syncDirectory(directory)
    }
}
