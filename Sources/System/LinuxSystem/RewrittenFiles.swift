import Base
import Glibc

/// Files of other programs that were rewritten in place, with their original content.
///
/// A record with the old and the new content is durable before a file is changed, and is deleted
/// after the file is restored. After a crash each file is therefore old or new, and the next
/// process can finish or undo the change. Only the content shows who wrote it: a file that is
/// neither old nor new, nor a mixture that a crash left, was edited by another program or person
/// and is left unchanged.
///
///     (none) -- rewrite --> recorded -> written -- restore --> put back -> (none)
package struct RewrittenFiles: ~Copyable {
    package typealias Place = ForeignFile.Place

    /// The result for one file.
    package enum Outcome: Hashable, Sendable {
        /// The file has the requested content.
        case done
        /// The file was edited meanwhile and is left unchanged.
        case edited
    }

    private struct Record {
        let place: Place
        /// Nil when the file did not exist.
        let original: [UInt8]?
        let written: [UInt8]
        /// The name of the record's own file.
        let number: Int
    }

    private let directory: String
    private let before: ForeignFile.BeforeCall
    private var records: [String: Record] = [:]
    private var nextNumber = 1
    /// Names of invalid records, which are left unchanged.
    package private(set) var damaged: [String] = []

    /// Reads the records in a directory, which is created when needed.
    package init(
        directory: String,
        before: @escaping ForeignFile.BeforeCall = { _ throws(SystemError) in }
    ) throws(SystemError) {
        self.directory = directory
        self.before = before
        for name in try Self.names(in: directory) {
            guard let number = Int(name) else {
                // An incomplete record; its file was not changed.
                if name.hasSuffix(Self.unfinished) { unsafe unlink("\(directory)/\(name)") }
                continue
            }
            nextNumber = max(nextNumber, number + 1)
            let bytes = try TextFile.bytes(path: "\(directory)/\(name)", bytesMax: 4 << 20)
            if let record = Self.record(bytes, number: number) {
                records[record.place.path] = record
            } else {
                damaged.append(name)
            }
        }
    }

    /// The files with a record, sorted by path.
    package var places: [Place] { records.values.map { $0.place }.sorted { $0.path < $1.path } }

    /// The content of a file before it was rewritten; nil when it did not exist or has no record.
    package func original(of path: String) -> [UInt8]? { records[path]?.original }

    /// The content that was last written to a file; nil without a record.
    package func written(to path: String) -> [UInt8]? { records[path]?.written }

    /// Replaces what another program has made of a rewritten file; its original stays the same.
    package mutating func replaceEdit(_ place: Place, by written: [UInt8]) throws(SystemError) {
        guard let known = records[place.path],
            let file = try ForeignFile.open(place, before: before)
        else { return }
        try keep(place, original: known.original, written: written)
        try file.overwrite(try file.bytes(), with: written)
    }

    /// Whether a file has a record.
    package func has(_ path: String) -> Bool { records[path] != nil }

    /// Replaces a file's content with `text(original)`.
    ///
    /// A repeated call has no further effect.
    ///
    /// If it fails, the file is unchanged, or its record remains so that `restore` can undo the
    /// change.
    package mutating func rewrite(
        _ place: Place,
        _ text: (_ original: [UInt8]?) -> [UInt8]
    ) throws(SystemError) -> Outcome {
        let file = try ForeignFile.open(place, before: before)
        let bytes = try file?.bytes()
        guard let known = records[place.path] else {
            let written = text(bytes)
            if written == bytes { return .done }
            try keep(place, original: bytes, written: written)
            do throws(SystemError) {
                try Self.write(written, to: file, at: place, holding: bytes, before)
            } catch {
                _ = try? putBack(place)
                throw error
            }
            return .done
        }
        switch Self.condition(bytes, known) {
        case .written: return .done
        case .edited: return .edited
        case .unfinished: break
        case .original:
            // The new content may differ from that of the last call.
            let written = text(bytes)
            if written != known.written { try keep(place, original: bytes, written: written) }
        }
        guard let record = records[place.path] else { return .done }
        try Self.write(record.written, to: file, at: place, holding: bytes, before)
        return .done
    }

    /// Restores the original content of a file and deletes its record.
    ///
    /// Does nothing without a record. If it fails, the record remains.
    package mutating func restore(_ path: String) throws(SystemError) -> Outcome {
        guard let record = records[path] else { return .done }
        return try putBack(record.place)
    }

    private mutating func putBack(_ place: Place) throws(SystemError) -> Outcome {
        guard let record = records[place.path] else { return .done }
        let file = try ForeignFile.open(place, before: before)
        let bytes = try file?.bytes()
        let condition = Self.condition(bytes, record)
        // If the file was deleted, there is nothing to restore.
        if let file, condition == .written || condition == .unfinished {
            if let original = record.original {
                try file.overwrite(bytes ?? [], with: original)
            } else {
                try file.remove()
            }
        }
        try forget(record)
        return condition == .edited && bytes != nil ? .edited : .done
    }

    private static func write(
        _ fresh: [UInt8],
        to file: consuming ForeignFile?,
        at place: Place,
        holding bytes: [UInt8]?,
        _ before: @escaping ForeignFile.BeforeCall
    ) throws(SystemError) {
        if let file {
            try file.overwrite(bytes ?? [], with: fresh)
        } else {
            let file = try ForeignFile.create(place, before: before)
            try file.overwrite([], with: fresh)
        }
    }

    // MARK: Detecting edits

    private enum Condition {
        case original, written
        /// A mixture of both, left by a crash.
        case unfinished
        case edited
    }

    private static func condition(_ bytes: [UInt8]?, _ record: Record) -> Condition {
        guard let bytes else { return record.original == nil ? .original : .edited }
        if bytes == record.written { return .written }
        if bytes == record.original { return .original }
        let original = record.original ?? []
        let shortest = min(original.count, record.written.count)
        let longest = max(original.count, record.written.count)
        guard (shortest...longest).contains(bytes.count) else { return .edited }
        // Each byte comes from either text, or is a newline after the end of one, or a zero where
        // the file had grown but no data was written.
        for (index, byte) in bytes.enumerated() {
            let old = index < original.count ? original[index] : 0x0a
            let new = index < record.written.count ? record.written[index] : 0x0a
            let isHole = byte == 0 && index >= original.count
            if byte != old, byte != new, !isHole { return .edited }
        }
        return .unfinished
    }

    // MARK: Records on disk

    private static let unfinished = ".new"

    /// Writes a record, or replaces that of the file: a new file, synced, renamed.
    private mutating func keep(
        _ place: Place,
        original: [UInt8]?,
        written: [UInt8]
    ) throws(SystemError) {
        let number = records[place.path]?.number ?? nextNumber
        let record = Record(place: place, original: original, written: written, number: number)
        try before("mkdir")
        try DurableFile.makeDirectories(directory)
        let path = "\(directory)/\(number)"
        try before("open")
        let file = try DurableFile.open(path + Self.unfinished, O_RDWR | O_CREAT | O_TRUNC)
        try before("write")
        try DurableFile.write(Self.bytes(of: record), to: file.raw, at: 0)
        try before("fsync")
        try DurableFile.sync(file.raw, path)
        try before("rename")
        if unsafe rename(path + Self.unfinished, path) != 0 { throw .last("rename \(path)") }
        // From here on the next process may find the record, synced or not.
        records[place.path] = record
        nextNumber = max(nextNumber, number + 1)
        try before("fsync")
        try DurableFile.syncDirectory(directory)
    }

    private mutating func forget(_ record: Record) throws(SystemError) {
        let path = "\(directory)/\(record.number)"
        try before("unlink")
        if unsafe unlink(path) != 0, errno != ENOENT { throw .last("unlink \(path)") }
        records[record.place.path] = nil
        try before("fsync")
        try DurableFile.syncDirectory(directory)
    }

    /// One line with the lengths, followed by path, root, old text and new text, so that an
    /// operator can restore a file manually.
    private static func bytes(of record: Record) -> [UInt8] {
        let parts = [
            Array(record.place.path.utf8), record.place.root.map { Array($0.utf8) },
            record.original, record.written,
        ]
        let body = parts.flatMap { $0 ?? [] }
        let lengths = parts.map { $0.map { String($0.count) } ?? "-" }.joined(separator: " ")
        return Array("waggle-file 1 \(CRC32.of(body.span)) \(lengths)\n".utf8) + body
    }

    private static func record(_ bytes: [UInt8], number: Int) -> Record? {
        guard let end = bytes.firstIndex(of: 0x0a) else { return nil }
        let words = String(decoding: bytes[..<end], as: UTF8.self).split(separator: " ")
        guard words.count == 7, words[0] == "waggle-file", words[1] == "1",
            UInt32(words[2]) == CRC32.of(bytes.span.extracting((end + 1)...))
        else { return nil }
        var at = end + 1
        var parts: [[UInt8]?] = []
        for word in words[3...] {
            guard word != "-" else {
                parts.append(nil)
                continue
            }
            guard let length = Int(word), length >= 0, length <= bytes.count - at else {
                return nil
            }
            parts.append(Array(bytes[at..<(at + length)]))
            at += length
        }
        guard at == bytes.count, let path = parts[0], let written = parts[3] else { return nil }
        let root = parts[1].map { String(decoding: $0, as: UTF8.self) }
        return Record(
            place: Place(path: String(decoding: path, as: UTF8.self), root: root),
            original: parts[2],
            written: written,
            number: number
        )
    }

    private static func names(in directory: String) throws(SystemError) -> [String] {
        guard let folder = unsafe opendir(directory) else {
            if errno == ENOENT { return [] }
            throw .last("opendir \(directory)")
        }
        defer { unsafe closedir(folder) }
        var names: [String] = []
        while let entry = unsafe readdir(folder) {
            names.append(
                unsafe withUnsafePointer(to: &entry.pointee.d_name) { name in
                    unsafe name.withMemoryRebound(to: CChar.self, capacity: 256) {
                        unsafe String(cString: $0)
                    }
                }
            )
        }
        return names.sorted()
    }
}
