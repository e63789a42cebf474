import Base
import Glibc

/// A log file that survives `kill -9` and power loss.
///
/// A record is durable when `append` returns, and an incomplete last record is detected and cut off
/// at the next start.
///
/// Each record is one line: CRC-32C in eight hex digits, a space, the payload, a newline. A lock
/// in the directory excludes other processes. The payload is opaque.
package struct LineLog: ~Copyable {
    /// A line longer than this is refused.
    package static let recordBytesMax = 256 << 20

    private let directory: String
    private let name: String
    private var file: Descriptor
    private let lock: FileLock
    /// Size of the valid records.
    package private(set) var size: Int
    /// Number of bytes cut off when the file was opened: a record that a crash left incomplete.
    package let tornBytes: Int

    /// Opens or creates `directory/name` and passes each valid record to `each`.
    ///
    /// Throws EWOULDBLOCK when another process has locked the directory, EILSEQ when a record
    /// before the last one is damaged (nothing is changed then), and errors of the file system.
    package init(
        directory: String,
        name: String,
        each: ([UInt8]) -> Void
    ) throws(SystemError) {
        try DurableFile.makeDirectories(directory)
        let lock = try FileLock(
            try DurableFile.open("\(directory)/lock", O_RDWR | O_CREAT),
            path: "\(directory)/lock"
        )
        let path = "\(directory)/\(name)"
        unsafe unlink("\(path).new")
        let file = try DurableFile.open(path, O_RDWR | O_CREAT)
        let bytes = try TextFile.bytes(path: path, bytesMax: .max)
        let scan = Self.scan(bytes[...], each: each)
        if scan.isDamagedInside { throw SystemError("read \(path)", code: EILSEQ) }
        let torn = bytes.count - scan.goodBytes
        if torn > 0, ftruncate(file.raw, scan.goodBytes) != 0 { throw .last("ftruncate \(path)") }
        if fsync(file.raw) != 0 { throw .last("fsync \(path)") }
        try DurableFile.syncDirectory(directory)
        self.directory = directory
        self.name = name
        self.lock = lock
        self.file = file
        size = scan.goodBytes
        tornBytes = torn
    }

    /// Writes a record and waits until it is durable.
    ///
    /// If it fails, the file is unchanged.
    package mutating func append(_ payload: [UInt8]) throws(SystemError) {
        try append(all: [payload])
    }

    /// Writes records and waits once until all are durable.
    ///
    /// If it fails, the file is unchanged; after a crash only the first few records may exist.
    package mutating func append(all payloads: [[UInt8]]) throws(SystemError) {
        let lines = payloads.flatMap { Self.line($0) }
        do throws(SystemError) {
            try DurableFile.write(lines, to: file.raw, at: size)
            if fdatasync(file.raw) != 0 { throw .last("fdatasync \(directory)/\(name)") }
        } catch {
            ftruncate(file.raw, size)
            throw error
        }
        size += lines.count
    }

    /// A new file that replaces the log when it is complete.
    ///
    /// It contains the state of the log's records at its start. It may be written in steps while
    /// the log gets further records.
    package struct Replacement: ~Copyable {
        fileprivate let file: Descriptor
        fileprivate var size = 0
        /// Size of the log when the replacement was started.
        fileprivate let logSize: Int
    }

    package func beginReplacement() throws(SystemError) -> Replacement {
        let file = try DurableFile.open("\(directory)/\(name).new", O_RDWR | O_CREAT | O_TRUNC)
        return Replacement(file: file, logSize: size)
    }

    /// Adds records to a replacement and waits until they are durable, so that little is left to
    /// sync when it replaces the log.
    package func append(
        _ payloads: some Sequence<[UInt8]>,
        to replacement: inout Replacement
    ) throws(SystemError) {
        let lines = payloads.flatMap { Self.line($0) }
        try DurableFile.write(lines, to: replacement.file.raw, at: replacement.size)
        replacement.size += lines.count
        if fdatasync(replacement.file.raw) != 0 {
            throw .last("fdatasync \(directory)/\(name).new")
        }
    }

    /// Replaces the log, and copies the records that were appended meanwhile.
    ///
    /// Atomic; if it fails, the log is unchanged.
    package mutating func adopt(_ replacement: consuming Replacement) throws(SystemError) {
        let path = "\(directory)/\(name)"
        let meanwhile = try DurableFile.read(replacement.logSize..<size, of: file.raw)
        try DurableFile.write(meanwhile, to: replacement.file.raw, at: replacement.size)
        if fsync(replacement.file.raw) != 0 { throw .last("fsync \(path).new") }
        if unsafe rename("\(path).new", path) != 0 { throw .last("rename \(path)") }
        size = replacement.size + meanwhile.count
        file = replacement.file
        try DurableFile.syncDirectory(directory)
    }

    /// Deletes an unfinished replacement.
    package func discardReplacement() {
        unsafe unlink("\(directory)/\(name).new")
    }

    private static func line(_ payload: [UInt8]) -> [UInt8] {
        Array(CRC32.of(payload.span).hexadecimal(digits: 8).utf8) + [0x20] + payload + [0x0a]
    }

    private struct Scan {
        var goodBytes = 0
        var isDamagedInside = false
    }

    /// Counts valid records from the start.
    ///
    /// An invalid one is an incomplete end only if no valid record follows.
    private static func scan(_ bytes: ArraySlice<UInt8>, each: ([UInt8]) -> Void) -> Scan {
        var scan = Scan()
        var at = bytes.startIndex
        var sawBad = false
        while at < bytes.endIndex {
            guard let end = bytes[at...].firstIndex(of: 0x0a) else { break }
            let line = bytes[at..<end]
            let good =
                line.count >= 9 && line[line.startIndex + 8] == 0x20
                && UInt32(String(decoding: line.prefix(8), as: UTF8.self), radix: 16)
                    == CRC32.of(line.span.extracting(9...))
            if good && sawBad {
                scan.isDamagedInside = true
                return scan
            }
            if good {
                each(Array(line.dropFirst(9)))
                scan.goodBytes = end + 1
            } else {
                sawBad = true
            }
            at = end + 1
        }
        return scan
    }
}
