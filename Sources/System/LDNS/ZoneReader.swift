import Base
import CLDNS

/// The state of a zone file's parser between records.
struct ZoneReader {
    /// The state that is restored at the end of an `$INCLUDE` file.
    struct Scope {
        /// Nil until it is set.
        var origin: DomainName?
        var previousOwner: DomainName?
    }

    private(set) var records: [ZoneRecord] = []
    /// A probable mistake in the last entry, which is valid all the same.
    private(set) var doubt: ZoneTextFault?
    var scope: Scope
    private let zone: DomainName?
    /// The value of `$TTL` (RFC 2308 §4).
    private var directedTTL: UInt32?
    /// The last TTL stated by a record (RFC 1035 §5.1).
    private var statedTTL: UInt32?
    private let defaultTTL: UInt32
    private var seen: Set<Content> = []
    /// The types so far, by their words.
    private var types: [String: RecordType] = [:]
    /// The first line of each owner with a CNAME, and of each owner with other records.
    private var aliasLines: [DomainName: Int] = [:]
    private var otherLines: [DomainName: Int] = [:]
    private var authorityLines: [DomainName: Int] = [:]

    private struct Content: Hashable {
        let owner: DomainName
        let type: RecordType
        let data: [UInt8]
    }

    init(origin: DomainName?, zone: DomainName?, defaultTTL: UInt32) {
        scope = Scope(origin: origin)
        self.zone = zone
        self.defaultTTL = defaultTTL
    }

    /// Processes a record or directive.
    ///
    /// Returns the path of a file to include, after setting its origin.
    mutating func take(_ entry: ZoneEntry) throws(ZoneTextFault) -> String? {
        doubt = nil
        if let first = entry.words.first, first.bytes.first == UInt8(ascii: "$"),
            !entry.ownerOmitted
        {
            return try takeDirective(first.text, entry)
        }
        try takeRecord(entry)
        return nil
    }

    private mutating func takeRecord(_ entry: ZoneEntry) throws(ZoneTextFault) {
        var words = entry.words[...]
        if records.count == ZoneText.recordsMax { throw .records(limit: ZoneText.recordsMax) }
        let owner = try takeOwner(entry, &words)
        let statedTTL = try takeTTLAndClass(&words)
        let type = try takeType(&words)
        if let zone, !owner.isAtOrBelow(zone) { throw .outside(owner: owner, zone: zone) }
        if owner.isRoot && type == .soa || owner == Self.anyName { throw .root(type) }
        let data = try RecordData(type, origin: scope.origin).bytes(words)
        let own = entry.ownerOmitted ? [] : entry.words.prefix(1)
        doubt = doubt ?? doubled(own) ?? (Self.pointing.contains(type) ? doubled(words) : nil)
        let ttl = ttl(stated: statedTTL, type, data)
        let content = Content(owner: owner, type: type, data: data)
        if !seen.insert(content).inserted { return }
        try checkAlias(owner, type, line: entry.line)
        if type == .soa, let zone, owner != zone { throw .authorityBelow(owner: owner, zone: zone) }
        if type == .soa, let other = authorityLines.updateValue(entry.line, forKey: owner) {
            throw .authorityTwice(owner: owner, otherLine: other)
        }
        records.append(
            ZoneRecord(owner: owner, type: type, ttl: ttl, data: data, line: entry.line)
        )
    }

    /// Types whose data contains names that clients look up next.
    private static let pointing: Set<RecordType> = [.ns, .cname, .soa, .ptr, .mx, .srv, .dname]

    /// A warning for the first relative name that ends in the origin and would contain it twice.
    private func doubled(_ words: ArraySlice<ZoneWord>) -> ZoneTextFault? {
        guard let origin = scope.origin, origin.labelCount > 1 else { return nil }
        for word in words
        where word.bytes.count >= origin.bytes.count - 1 && word.quoting == .none
            && !word.isAbsolute
        {
            if let name = try? DomainName(word.text), name.isAtOrBelow(origin) {
                return .dotMissing(word.text, origin: origin)
            }
        }
        return nil
    }

    /// `*`: a wildcard at the root.
    private static let anyName = try? DomainName("*")

    /// The record's own TTL, else that of `$TTL`, else the last one stated.
    ///
    /// If none of them is set, a SOA record provides its MINIMUM, as in other name servers.
    private mutating func ttl(stated: UInt32?, _ type: RecordType, _ data: [UInt8]) -> UInt32 {
        if let stated {
            statedTTL = stated
            return stated
        }
        if let known = directedTTL ?? statedTTL { return known }
        guard type == .soa, data.count >= 4 else { return defaultTTL }
        let minimum = data.suffix(4).reduce(UInt32(0)) { $0 << 8 | UInt32($1) }
        directedTTL = min(minimum, UInt32(Int32.max))
        return directedTTL ?? defaultTTL
    }

    private mutating func takeDirective(
        _ directive: String,
        _ entry: ZoneEntry
    ) throws(ZoneTextFault) -> String? {
        let name = directive.uppercased()
        let values = entry.words.dropFirst()
        switch name {
        case "$ORIGIN", "$TTL":
            guard let value = values.first, values.count == 1 else { throw .directiveValue(name) }
            if name == "$ORIGIN" {
                scope.origin = try newOrigin(value)
            } else if let duration = seconds(value.bytes) {
                directedTTL = duration
            } else {
                throw .ttl(value.text)
            }
        case "$INCLUDE":
            guard let path = values.first, values.count <= 2 else { throw .directiveValue(name) }
            if let origin = values.dropFirst().first { scope.origin = try newOrigin(origin) }
            return path.plainText
        case "$GENERATE":
            for generated in try ZoneSeries(entry) { try takeRecord(generated) }
        default:
            throw .directive(directive)
        }
        return nil
    }

    /// The first origin of a text is absolute, with or without a trailing dot.
    private func newOrigin(_ word: ZoneWord) throws(ZoneTextFault) -> DomainName {
        if scope.origin != nil || word.bytes == [UInt8(ascii: "@")] { return try completed(word) }
        return try name(word)
    }

    private mutating func takeOwner(
        _ entry: ZoneEntry,
        _ words: inout ArraySlice<ZoneWord>
    ) throws(ZoneTextFault) -> DomainName {
        if !entry.ownerOmitted, let word = words.popFirst() {
            scope.previousOwner = try completed(word)
        }
        guard let owner = scope.previousOwner else { throw .ownerMissing }
        return owner
    }

    /// Completes a name outside of record data with the origin.
    private func completed(_ word: ZoneWord) throws(ZoneTextFault) -> DomainName {
        let name = word.bytes == [UInt8(ascii: "@")] ? .root : try name(word)
        if word.isAbsolute { return name }
        guard let origin = scope.origin else { throw .originMissing(word.text) }
        do {
            return try DomainName(name, under: origin)
        } catch {
            throw .owner(text: word.text, error)
        }
    }

    private func name(_ word: ZoneWord) throws(ZoneTextFault) -> DomainName {
        if word.quoting != .none { throw .quotedWord(word.text) }
        do {
            return try DomainName(word.text)
        } catch {
            throw .owner(text: word.text, error)
        }
    }

    /// TTL and class may come in any order, and both are optional.
    private func takeTTLAndClass(
        _ words: inout ArraySlice<ZoneWord>
    ) throws(ZoneTextFault) -> UInt32? {
        var found: UInt32?
        var hasClass = false
        while let word = words.first, let byte = word.bytes.first, types[word.text] == nil {
            let text = byte.isDigit ? "" : word.text.uppercased()
            // Windows adds the time of the host's last update: `www [AGE:3616283] 1200 A
            // 10.0.0.4`.
            if text.hasPrefix("[AGE:"), text.hasSuffix("]") {
                words.removeFirst()
                continue
            }
            if found == nil && byte.isDigit {
                guard let duration = seconds(word.bytes) else { throw .ttl(word.text) }
                found = duration
            } else if !hasClass && (text == "IN" || text == "CLASS1") {
                hasClass = true
            } else if ["CH", "CHAOS", "CS", "HS", "NONE", "ANY"].contains(text)
                || text.hasPrefix("CLASS")
            {
                throw .recordClass(word.text)
            } else {
                break
            }
            words.removeFirst()
        }
        return found
    }

    private mutating func takeType(
        _ words: inout ArraySlice<ZoneWord>
    ) throws(ZoneTextFault) -> RecordType {
        guard let word = words.popFirst() else { throw .typeMissing }
        if let known = types[word.text] { return known }
        guard let type = RecordType(word.text) ?? Self.libraryType(word.text) else {
            throw .typeUnknown(word.text)
        }
        // RFC 6895 §3.1: 0 is reserved, 128 ... 255 are question and meta types.
        if type.code == 0 || type == .opt || (128...255).contains(type.code) {
            throw .typeMeta(type)
        }
        types[word.text] = type
        return type
    }

    /// Looks up mnemonics that only libldns knows.
    ///
    /// libldns would parse `TYPE1x` as type 1.
    private static func libraryType(_ text: String) -> RecordType? {
        if text.uppercased().hasPrefix("TYPE") { return nil }
        let code = unsafe ldns_get_rr_type_by_name(text).rawValue
        return code == 0 ? nil : UInt16(exactly: code).map { RecordType($0) }
    }

    private static let besideAlias: [RecordType] = [
        .sig, RecordType(25), RecordType(46), RecordType(47),
    ]

    /// RFC 1034 §3.6.2, RFC 2181 §10.1; signatures and denials may exist beside a CNAME.
    private mutating func checkAlias(
        _ owner: DomainName,
        _ type: RecordType,
        line: Int
    ) throws(ZoneTextFault) {
        if Self.besideAlias.contains(type) { return }
        let clash = type == .cname ? aliasLines[owner] ?? otherLines[owner] : aliasLines[owner]
        if let clash { throw .aliasClash(owner: owner, otherLine: clash) }
        if type == .cname {
            aliasLines[owner] = line
        } else if otherLines[owner] == nil {
            otherLines[owner] = line
        }
    }
}
