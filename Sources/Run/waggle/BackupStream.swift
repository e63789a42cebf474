import FoundationEssentials
import Journal
package import JournalWire
import LinuxSystem
import RaftNode

/// Reads and writes backup files.
package enum BackupStream {
    /// Writes a file that only its owner can read; it gets its final name once it is complete and
    /// on disk.
    ///
    /// `key`: the content of a key file, to encrypt the backup.
    @discardableResult
    package static func write<Value>(
        _ path: String,
        key: [UInt8]? = nil,
        _ work: (_ put: ([UInt8]) throws -> Void) throws -> Value
    ) throws -> Value {
        let unfinished = path + ".tmp"
        let name = URL(fileURLWithPath: unfinished).lastPathComponent
        let disk = try DirectoryDisk(sharing: folder(of: path))
        let file = try disk.create(name)
        let value: Value
        do {
            defer { disk.close(file) }
            var cipher = key.map { BackupCipher(key: $0) }
            var offset = 0
            func put(_ bytes: [UInt8]) throws {
                try disk.write(bytes, to: file, at: offset)
                offset += bytes.count
            }
            if let cipher { try put(cipher.head) }
            value = try work { bytes in try put(cipher?.seal(bytes) ?? bytes) }
            try disk.sync(file)
        } catch {
            try? disk.remove(name)
            throw error
        }
        try FileManager.default.moveItem(atPath: unfinished, toPath: path)
        try syncFolder(of: path)
        return value
    }

    /// Passes each record of a file to `each` after checking it.
    package static func read(
        _ path: String,
        key: [UInt8]? = nil,
        each: (BackupFile.Record) throws -> Void
    ) throws {
        try JournalBackup.read(next: try source(path, key: key).next, each: each)
    }

    /// The bytes of a file, decrypted.
    static func source(_ path: String, key: [UInt8]?) throws -> BackupSource {
        // The path may be a link to the newest backup.
        let file = URL(fileURLWithPath: path).resolvingSymlinksInPath()
        let disk = try DirectoryDisk(lookingAt: folder(of: file.path))
        return try BackupSource(disk, file.lastPathComponent, key: key)
    }

    /// The content of a key file.
    static func key(in path: String) throws -> [UInt8] {
        do {
            let limit = SealedBackup.keyFileBytesMax + 2
            return try path == "-"
                ? TextFile.standardInput(bytesMax: limit)
                : TextFile.bytes(path: path, bytesMax: limit)
        } catch {
            throw error.isTooLarge ? BackupKeyFault.size(SealedBackup.keyFileBytesMax + 1) : error
        }
    }

    private static func folder(of path: String) -> String {
        URL(fileURLWithPath: path).deletingLastPathComponent().path
    }

    /// Syncs the folder of a path, so that a new or renamed file in it is durable.
    package static func syncFolder(of path: String) throws {
        try DirectoryDisk(sharing: folder(of: path)).syncFolder("")
    }
}
