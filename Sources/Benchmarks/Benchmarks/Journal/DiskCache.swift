import Foundation

/// The kernel's page cache.
enum DiskCache {
    /// Evicts the files of a folder from the page cache, so that the next reader waits for the
    /// disk.
    static func forget(below folder: String) throws {
        for name in try FileManager.default.contentsOfDirectory(atPath: folder) {
            let handle = try FileHandle(forReadingFrom: URL(fileURLWithPath: "\(folder)/\(name)"))
            let file = handle.fileDescriptor
            if fdatasync(file) != 0 || posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED) != 0 {
                throw CocoaError(.fileReadUnknown)
            }
            try handle.close()
        }
    }
}
