package import Base
import CLDNS

/// One record of a zone.
package struct ZoneRecord: Sendable, Hashable {
    package let owner: DomainName
    package let type: RecordType
    /// Seconds, 0 to 2^31-1.
    package let ttl: UInt32
    /// The record data in wire form, names uncompressed and in their original case.
    package let data: [UInt8]
    /// The line of the record's first word, counted from 1.
    package let line: Int

    package init(owner: DomainName, type: RecordType, ttl: UInt32, data: [UInt8], line: Int) {
        self.owner = owner
        self.type = type
        self.ttl = ttl
        self.data = data
        self.line = line
    }
}

/// Parses zone text (RFC 1035 §5.1, RFC 2308 §4, RFC 3597 §5).
///
/// Supports `$ORIGIN`, `$TTL`, `$INCLUDE`, `$GENERATE`, `@`, comments, parentheses, quoted
/// strings, an omitted owner (the previous one), class IN and durations such as `1h30m`; refuses
/// other directives. libldns parses the words of each record's data.
///
/// The parser is strict where libldns guesses: the first error refuses the whole text. It is for
/// text from operators. Duplicate records count once. The caller handles TTLs that differ within a
/// record set.
package enum ZoneText {
    /// 8 MiB: about 200,000 lines of ordinary length.
    package static let fileBytesMax = 8 << 20
    package static let recordsMax = 100_000
    package static let lineBytesMax = 8_192
    /// Size of one record over all its lines; less than the 65,535 bytes of libldns's buffers.
    package static let recordBytesMax = 32_768
    /// Total number of included files, nested ones too.
    package static let includesMax = 100

    /// Reads the file at a path.
    package typealias ReadFile = (_ path: String) throws -> [UInt8]

    /// Receives warnings about probable mistakes in valid text.
    package typealias Doubt = (ZoneTextError) -> Void

    /// Parses all records of a text, in order.
    ///
    /// `text`: the whole text, at most `fileBytesMax` bytes, in any encoding that `SavedText`
    /// supports. `origin`: the origin of relative names until `$ORIGIN`; nil: a relative name is
    /// an error until then. `zone`: every owner must be at or below it; nil: any name is allowed.
    /// `defaultTTL`: seconds for records without a TTL when none was stated before. `file`: the
    /// name used in errors; relative paths of `$INCLUDE` start at its folder. `readFile`: reads
    /// the files of `$INCLUDE`. Throws: the first error, with its file and line.
    package static func records(
        in text: [UInt8],
        origin: DomainName?,
        zone: DomainName? = nil,
        defaultTTL: UInt32,
        file: String,
        readFile: ReadFile? = nil,
        doubt: Doubt = { _ in }
    ) throws(ZoneTextError) -> [ZoneRecord] {
        var reader = ZoneReader(origin: origin, zone: zone, defaultTTL: defaultTTL)
        var includesLeft = includesMax
        try read(text, file, into: &reader, readFile, doubt, &includesLeft)
        return reader.records
    }

    /// The same for a string.
    package static func records(
        in text: String,
        origin: DomainName?,
        defaultTTL: UInt32,
        file: String
    ) throws(ZoneTextError) -> [ZoneRecord] {
        try records(in: Array(text.utf8), origin: origin, defaultTTL: defaultTTL, file: file)
    }

    private static func read(
        _ text: [UInt8],
        _ file: String,
        into reader: inout ZoneReader,
        _ readFile: ReadFile?,
        _ doubt: Doubt,
        _ includesLeft: inout Int
    ) throws(ZoneTextError) {
        if text.count > fileBytesMax {
            let reason = ZoneTextFault.fileBytes(have: text.count, limit: fileBytesMax)
            throw ZoneTextError(file: file, line: 1, reason: reason)
        }
        var lexer: ZoneLexer
        do {
            lexer = ZoneLexer(try SavedText.utf8(text), file: file)
        } catch {
            throw ZoneTextError(file: file, line: 1, reason: .encoding(error))
        }
        while let entry = try lexer.next() {
            let included: (path: String, text: [UInt8])
            let outer = reader.scope
            do throws(ZoneTextFault) {
                let path = try reader.take(entry)
                if let reason = reader.doubt {
                    doubt(ZoneTextError(file: file, line: entry.line, reason: reason))
                }
                guard let path else { continue }
                let folder = path.hasPrefix("/") ? "" : file.prefix(through: "/")
                if includesLeft == 0 { throw .includes(limit: includesMax) }
                includesLeft -= 1
                included = (folder + path, try bytes(of: folder + path, readFile))
            } catch {
                throw ZoneTextError(file: file, line: entry.line, reason: error)
            }
            try read(included.text, included.path, into: &reader, readFile, doubt, &includesLeft)
            // RFC 1035 §5.1: restores origin and owner.
            reader.scope = outer
        }
    }

    private static func bytes(
        of path: String,
        _ readFile: ReadFile?
    ) throws(ZoneTextFault) -> [UInt8] {
        guard let readFile else { throw .directive("$INCLUDE") }
        do {
            return try readFile(path)
        } catch {
            throw .unreadable(path: path, why: "\(error)")
        }
    }

    /// Parses text with exactly one record, on any number of lines.
    ///
    /// Throws: as `records`, and `.recordCount` when there is not exactly one.
    package static func record(
        _ text: String,
        origin: DomainName = .root,
        defaultTTL: UInt32,
        file: String = "record"
    ) throws(ZoneTextError) -> ZoneRecord {
        let all = try records(in: text, origin: origin, defaultTTL: defaultTTL, file: file)
        guard let record = all.first, all.count == 1 else {
            throw ZoneTextError(file: file, line: 1, reason: .recordCount(all.count))
        }
        return record
    }
}

extension String {
    /// The text up to and including the last `mark`; empty without one.
    fileprivate func prefix(through mark: Character) -> String {
        lastIndex(of: mark).map { String(self[...$0]) } ?? ""
    }
}
