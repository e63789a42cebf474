import CLinux
import Glibc

/// Folders whose files are in memory and on no disk.
package enum MemoryFolder {
    /// Makes a folder that only its owner may enter, unless it is there.
    ///
    /// It gets a file system of its own if those above it are on a disk.
    package static func make(_ path: String) throws(SystemError) {
        if unsafe mkdir(path, 0o700) != 0, errno != EEXIST { throw .last("mkdir \(path)") }
        let isInMemory = unsafe waggle_is_in_memory(path)
        if isInMemory < 0 { throw SystemError("statfs \(path)", code: -isInMemory) }
        if isInMemory == 1 { return }
        let flags = UInt(MS_NOEXEC) | UInt(MS_NOSUID) | UInt(MS_NODEV)
        if unsafe mount("waggle", path, "tmpfs", flags, "mode=0700") != 0 {
            throw .last("mount \(path)")
        }
    }

    /// Takes away the file system that `make` has mounted there, if any, with all files.
    package static func unmount(_ path: String) throws(SystemError) {
        // A process without the permission has mounted none.
        let isAbsent = [EINVAL, ENOENT, EPERM]
        if unsafe umount2(path, Int32(MNT_DETACH)) != 0, !isAbsent.contains(errno) {
            throw .last("umount \(path)")
        }
    }

    /// Writes a new file with these owners and permissions.
    package static func write(
        _ bytes: [UInt8],
        to path: String,
        user: UInt32,
        group: UInt32,
        mode: UInt32
    ) throws(SystemError) {
        let file = try DurableFile.open(path, O_WRONLY | O_CREAT | O_EXCL)
        try DurableFile.write(bytes, to: file.raw, at: 0)
        // Only the owner may change permissions.
        if fchmod(file.raw, mode) != 0 { throw .last("fchmod \(path)") }
        if fchown(file.raw, user, group) != 0 { throw .last("fchown \(path)") }
    }

    /// Gives a file other owners.
    package static func give(_ path: String, user: UInt32, group: UInt32) throws(SystemError) {
        if unsafe chown(path, user, group) != 0 { throw .last("chown \(path)") }
    }

    /// Takes away a file's bytes, also from those who have opened it.
    package static func empty(_ path: String) throws(SystemError) {
        if unsafe truncate(path, 0) != 0 { throw .last("truncate \(path)") }
    }
}
