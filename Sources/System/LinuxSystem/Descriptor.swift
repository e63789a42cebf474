import Glibc

/// A file descriptor with one owner, closed with its owner.
package struct Descriptor: ~Copyable, Sendable {
    package let raw: Int32

    package init(owning raw: Int32) {
        precondition(raw >= 0, "a descriptor is never negative")
        self.raw = raw
    }

    deinit {
        close(raw)
    }

    /// Gives up ownership: the caller closes the descriptor.
    package consuming func release() -> Int32 {
        let descriptor = raw
        discard self
        return descriptor
    }

    /// A descriptor that only reserves a number, to be closed when another descriptor is needed.
    package static func spare() throws(SystemError) -> Descriptor {
        try open(path: "/dev/null")
    }

    /// Opens a path read-only, for namespaces and watches.
    package static func open(path: String) throws(SystemError) -> Descriptor {
        let raw = unsafe Glibc.open(path, O_RDONLY | O_CLOEXEC)
        if raw < 0 { throw .last("open \(path)") }
        return Descriptor(owning: raw)
    }
}

/// The identity of a file behind its name: two paths with equal identities are the same file.
package struct FileIdentity: Hashable, Sendable {
    package let device: UInt64
    package let inode: UInt64

    package init(path: String) throws(SystemError) {
        var status = stat()
        if unsafe stat(path, &status) != 0 { throw .last("stat \(path)") }
        device = UInt64(status.st_dev)
        inode = UInt64(status.st_ino)
    }
}

/// The owner and permissions of the file that a path leads to.
package struct FileAccess: Hashable, Sendable {
    package let user: UInt32
    package let group: UInt32
    /// Such as `0o660`.
    package let mode: UInt32
    package let isSocket: Bool

    package init(path: String) throws(SystemError) {
        var status = stat()
        if unsafe stat(path, &status) != 0 { throw .last("stat \(path)") }
        user = status.st_uid
        group = status.st_gid
        mode = status.st_mode & 0o777
        isSocket = status.st_mode & S_IFMT == S_IFSOCK
    }
}

extension FileAccess {
    /// Takes the rights of other users from a file with a key; one that cannot be changed stays as it is.
    package static func makePrivate(_ path: String) {
        var status = stat()
        guard unsafe stat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG,
            status.st_mode & 0o077 != 0
        else { return }
        _ = unsafe chmod(path, status.st_mode & 0o700)
    }
}
