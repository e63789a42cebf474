import JSONWire
import LinuxSystem
import Terminal

/// The file of `waggle import`: JSON, encrypted like a backup if there is a key.
package struct ImportFile: Sendable {
    private static let bytesMax = 256 << 20
    /// A service has about a hundred.
    private static let valuesMax = 4_000_000
    private static let frameBytes = 1 << 20

    let path: String
    let keyFile: String?
    private let command: String
    private let key: [UInt8]?

    /// Reads the key, which may come from a pipe.
    package init(_ path: String, keyFile: String?, isNew: Bool = false, for command: String) throws
    {
        (self.path, self.keyFile, self.command) = (path, keyFile, command)
        key = try JournalCopies.run(as: command, path, keyFile: keyFile) {
            try JournalCopies.key(keyFile, isNew: isNew)
        }
    }

    package func read() throws -> SavedSwarm {
        let bytes = try content()
        do {
            let limits = JSONLimits(
                bytesMax: bytes.count,
                depthMax: 64,
                valueCountMax: Self.valuesMax
            )
            return try SavedSwarm(file: try JSONValue(file: bytes, limits: limits))
        } catch {
            throw CommandFailure(
                .usage,
                what: command,
                why: "\(path): \(error)",
                advice: "use a file written by 'waggle import save'"
            )
        }
    }

    private func content() throws -> [UInt8] {
        guard let key else {
            let bytes = try Console.read(path, bytesMax: Self.bytesMax)
            guard BackupSource.isEncrypted(bytes) else { return bytes }
            return try JournalCopies.run(as: command, path, keyFile: keyFile) {
                throw BackupKeyFault.needed
            }
        }
        return try JournalCopies.run(as: command, path, keyFile: keyFile) {
            let source = try BackupStream.source(path, key: key)
            var bytes: [UInt8] = []
            while case let part = try source.next(Self.frameBytes), !part.isEmpty {
                bytes += part
                if bytes.count <= Self.bytesMax { continue }
                throw CommandFailure(.usage, what: command, why: "\(path) is larger than 256 MiB")
            }
            return bytes
        }
    }

    /// Replaces the file as a whole; only its owner can read it.
    func write(_ saved: SavedSwarm) throws {
        precondition(key != nil || saved.credentials == nil, "secrets for a file without a key")
        var bytes = saved.json.bytes + [0x0a]
        if var cipher = key.map({ BackupCipher(key: $0) }) {
            let frames = stride(from: 0, to: bytes.count, by: Self.frameBytes).flatMap {
                cipher.seal(Array(bytes[$0...].prefix(Self.frameBytes)))
            }
            bytes = cipher.head + frames
        }
        try JournalCopies.run(as: command, path, keyFile: keyFile) {
            try DurableFile.replace(path, with: bytes)
        }
    }
}
