import Glibc

/// A new directory for temporary files that only this user can enter.
package struct PrivateFolder: Sendable {
    /// Short enough for the path of a socket, whatever `TMPDIR` is.
    package let path: String

    /// Creates the directory.
    package init() throws(SystemError) {
        path = P_tmpdir + "/waggle-" + String(KernelRandom.uint64(), radix: 36)
        guard unsafe mkdir(path, 0o700) == 0 else { throw .last("mkdir") }
    }

    /// Removes the directory if it is empty.
    package func remove() { unsafe rmdir(path) }
}
