import Glibc

/// The size of a file system and its free space, in bytes.
package struct DiskSpace: Sendable {
    package let total: UInt64
    package let free: UInt64

    package init(of path: String) throws(SystemError) {
        var status = statvfs()
        if unsafe statvfs(path, &status) != 0 { throw .last("statvfs \(path)") }
        total = UInt64(status.f_blocks) * UInt64(status.f_frsize)
        free = UInt64(status.f_bavail) * UInt64(status.f_frsize)
    }
}
