import Journal
import JournalWire
import LinuxSystem

/// The bytes of a backup in order, decrypted if the file is encrypted.
final class BackupSource {
    private let disk: DirectoryDisk
    private let file: DiskFile
    private var offset = 0
    private var cipher: BackupCipher?
    /// Decrypted bytes that were not taken yet, from `taken` on.
    private var waiting: [UInt8] = []
    private var taken = 0

    /// `key`: the content of the key file; nil for a backup in clear.
    init(_ disk: consuming DirectoryDisk, _ name: String, key: [UInt8]?) throws {
        file = try disk.open(name)
        self.disk = disk
        let head = try read(SealedBackup.headBytes)
        let salt = try Self.salt(in: head)
        switch (salt, key) {
        case (let salt?, let key?):
            guard
                let cipher = Self.forms(of: key).lazy.compactMap({
                    BackupCipher(key: $0, salt: salt, head: head)
                }).first
            else {
                throw BackupKeyFault.otherKey
            }
            self.cipher = cipher
        case (.some, nil): throw BackupKeyFault.needed
        case (nil, .some): throw BackupKeyFault.needless
        case (nil, nil): offset = 0
        }
    }

    deinit { disk.close(file) }

    /// Whether a file that begins with these bytes needs a key.
    static func isEncrypted(_ bytes: [UInt8]) -> Bool {
        (try? salt(in: Array(bytes.prefix(SealedBackup.headBytes)))) != nil
    }

    /// Returns the next `count` bytes, or fewer at the end.
    func next(_ count: Int) throws -> [UInt8] {
        guard cipher != nil else { return try read(count) }
        while waiting.count - taken < count, let more = try frame() {
            waiting = waiting[taken...] + more
            taken = 0
        }
        let end = min(taken + count, waiting.count)
        defer { taken = end }
        return Array(waiting[taken..<end])
    }

    /// The content of the next frame; nil at the end.
    private func frame() throws -> [UInt8]? {
        let start = offset
        let front = try read(4)
        if front.isEmpty { return nil }
        let sealed = try read(try Self.length(in: front, at: start))
        guard let content = cipher?.open(sealed) else {
            throw BackupFile.Fault.record(offset: start)
        }
        return content
    }

    private func read(_ count: Int) throws(SystemError) -> [UInt8] {
        var bytes: [UInt8] = []
        let done = try disk.read(file, at: offset, count: count, into: &bytes)
        offset += done
        return Array(bytes.prefix(done))
    }

    /// The key as it is, and as it may have been before an editor or a password manager saved it.
    private static func forms(of key: [UInt8]) -> [[UInt8]] {
        let text = key.starts(with: [0xef, 0xbb, 0xbf]) ? Array(key.dropFirst(3)) : key
        let lines = text.split { $0 == 0x0a || $0 == 0x0d }.map { line in
            line.dropLast(line.reversed().prefix { $0 == 0x20 }.count)
        }
        let forms = [[0x0a], [0x0d, 0x0a]].flatMap { (end: [UInt8]) -> [[UInt8]] in
            let joined = Array(lines.joined(separator: end))
            return [joined + end, joined]
        }
        return ([key] + forms).filter { $0.count >= SealedBackup.keyFileBytesMin }
    }

    private static func salt(in head: [UInt8]) throws(BackupFile.Fault) -> [UInt8]? {
        try SealedBackup.salt(in: head.span)
    }

    private static func length(
        in front: [UInt8],
        at offset: Int
    ) throws(BackupFile.Fault) -> Int {
        try SealedBackup.length(in: front.span, at: offset)
    }
}

/// Why a key file and a backup do not fit.
enum BackupKeyFault: Error {
    /// The backup is encrypted, and there is no key.
    case needed
    /// The backup is not encrypted.
    case needless
    case otherKey
    /// The key file has this many bytes.
    case size(Int)
}
