import CLinux
import Glibc

/// The file of a program that other processes execute.
package enum ProgramFile {
    /// Writes the file, and replaces an old one in one step, since it may be running or mounted.
    ///
    /// `capabilities`: the permitted ones, one bit each. Without CAP_SETFCAP, or on a file system
    /// without such attributes, the file gets none. Throws EACCES on a file system with `noexec`.
    package static func install(
        _ bytes: [UInt8],
        at path: String,
        capabilities: UInt64
    ) throws(SystemError) {
        let (folder, fresh) = (
            String(path[..<(path.lastIndex(of: "/") ?? path.startIndex)]), path + ".new"
        )
        try DurableFile.makeDirectories(folder)
        // It is left only after a failure.
        defer { unsafe unlink(fresh) }
        try write(bytes, to: fresh, capabilities: capabilities)
        if unsafe access(fresh, X_OK) != 0 { throw .last("execute \(fresh)") }
        // A container engine creates a directory where the source of a mount is missing.
        unsafe rmdir(path)
        if unsafe rename(fresh, path) != 0 { throw .last("rename \(fresh)") }
        try DurableFile.syncDirectory(folder)
    }

    private static func write(
        _ bytes: [UInt8],
        to path: String,
        capabilities: UInt64
    ) throws(SystemError) {
        unsafe unlink(path)
        let file = try DurableFile.open(path, O_WRONLY | O_CREAT | O_EXCL)
        try DurableFile.write(bytes, to: file.raw, at: 0)
        if fchmod(file.raw, 0o555) != 0 { throw .last("fchmod \(path)") }
        if capabilities != 0 { _ = waggle_permit_capabilities(file.raw, capabilities) }
        try DurableFile.sync(file.raw, path)
    }
}
