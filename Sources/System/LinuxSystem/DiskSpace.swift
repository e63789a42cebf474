import Glibc

/// The size of a file system and its free space, in bytes.
package struct DiskSpace: Sendable {
    package let total: UInt64
    package let free: UInt64
    /// The free bytes that this process may use; 0 without a free inode.
    package let usable: UInt64
    /// Nil for a file system that counts none.
    package let freeInodes: UInt64?

    package init(of path: String) throws(SystemError) {
        var status = statvfs()
        if unsafe statvfs(path, &status) != 0 { throw .last("statvfs \(path)") }
        total = UInt64(status.f_blocks) * UInt64(status.f_frsize)
        free = UInt64(status.f_bavail) * UInt64(status.f_frsize)
        // Root may use the reserved blocks. Some file systems, such as btrfs, count no inodes.
        let blocks = geteuid() == 0 ? status.f_bfree : status.f_bavail
        freeInodes = status.f_files == 0 ? nil : UInt64(status.f_ffree)
        usable = freeInodes != 0 ? UInt64(blocks) * UInt64(status.f_frsize) : 0
    }
}
