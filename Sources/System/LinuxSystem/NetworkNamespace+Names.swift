import Glibc

/// Namespaces with a name, as `ip netns` makes them: each is mounted on an empty file.
extension NetworkNamespace {
    /// Makes an empty namespace; throws EEXIST if the folder has that name.
    package static func add(_ name: String, in folder: String) throws(SystemError) {
        try share(folder)
        let path = "\(folder)/\(name)"
        _ = try DurableFile.open(path, O_RDONLY | O_CREAT | O_EXCL)
        do throws(SystemError) {
            let failure = try insideNew { () -> SystemError? in
                let code = unsafe mount(
                    "/proc/thread-self/ns/net",
                    path,
                    "none",
                    UInt(MS_BIND),
                    nil
                )
                return code == 0 ? nil : .last("mount \(path)")
            }
            if let failure { throw failure }
        } catch {
            unsafe unlink(path)
            throw error
        }
    }

    /// Removes a name, also one that leads nowhere; the namespace ends with its last user.
    package static func remove(_ name: String, in folder: String) throws(SystemError) {
        let path = "\(folder)/\(name)"
        unsafe umount2(path, Int32(MNT_DETACH))
        if unsafe unlink(path) != 0, errno != ENOENT { throw .last("unlink \(path)") }
    }

    /// Makes the folder a shared mount, so that a name also goes in other mount namespaces.
    private static func share(_ folder: String) throws(SystemError) {
        func isShared() -> Bool {
            unsafe mount("", folder, "none", UInt(MS_SHARED | MS_REC), nil) == 0
        }
        if isShared() { return }
        if unsafe mkdir(folder, 0o755) != 0, errno != EEXIST { throw .last("mkdir \(folder)") }
        // `ip` takes the same lock, or both could mount the folder.
        let lock = try DurableFile.open(folder, O_RDONLY | O_DIRECTORY)
        if flock(lock.raw, LOCK_EX) != 0 { throw .last("flock \(folder)") }
        defer { flock(lock.raw, LOCK_UN) }
        if isShared() { return }
        guard unsafe mount(folder, folder, "none", UInt(MS_BIND | MS_REC), nil) == 0, isShared()
        else {
            throw .last("mount \(folder)")
        }
    }
}
