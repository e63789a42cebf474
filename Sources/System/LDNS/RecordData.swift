import Base
import CLDNS

/// Converts the words of a record's data to wire form with libldns.
///
/// libldns parses numbers with `strtol` and drops what does not fit, completes names without a
/// length check, and treats a name with the first label `@` as the origin. Each word is therefore
/// checked against its field first, and only absolute names are passed on.
struct RecordData {
    /// Limit of `\# LENGTH HEX` for a type that libldns knows: it creates up to one field per byte
    /// and allocates LENGTH bytes for each.
    static let knownGenericBytesMax = 255
    /// Limit of `\# LENGTH HEX` for other types; over 32,767 a counter in libldns would overflow.
    static let genericBytesMax = 16_384
    /// Limit of character strings in one record; libldns counts fields in 8 bits in some places.
    static let stringsMax = 255

    /// Types whose text libldns parses with nonstandard fields (HIP), with the machine's service
    /// tables (WKS), with names that are never completed (IPSECKEY, AMTRELAY), or with old
    /// hand-written scanners (APL, NSAP, ATMA).
    static let genericOnly: Set<RecordType> = [
        RecordType(11), RecordType(22), RecordType(34), RecordType(42), RecordType(45),
        RecordType(55), RecordType(260),
    ]

    private let type: RecordType
    private let shape: RecordShape
    /// The origin of relative names; nil when they are not allowed.
    private let origin: DomainName?

    init(_ type: RecordType, origin: DomainName?) {
        self.type = type
        self.shape = RecordShape(type)
        self.origin = origin
    }

    /// Converts the data to wire form.
    ///
    /// Throws: the first error in the words.
    func bytes(_ words: ArraySlice<ZoneWord>) throws(ZoneTextFault) -> [UInt8] {
        if let first = words.first, first.isGenericMark { return try generic(words.dropFirst()) }
        if !shape.isKnown || Self.genericOnly.contains(type) { throw .typeGenericOnly(type) }
        var text = ". 0 IN TYPE\(type.code)"
        for (index, word) in words.enumerated() {
            text += " " + (try checked(word, field: shape.field(index)))
        }
        if shape.field(words.count - 1) == LDNS_RDF_TYPE_HEX { try checkHexadecimal(words) }
        if shape.isVariable && words.count > Self.stringsMax {
            throw .strings(limit: Self.stringsMax)
        }
        return try parsed(text)
    }

    private func parsed(_ text: String) throws(ZoneTextFault) -> [UInt8] {
        let record: RecordHandle
        do {
            record = try RecordHandle(text: text)
        } catch {
            throw .data(type, status: error.number)
        }
        // Generic data bypasses libldns's own check, and an A record without data passes it.
        if record.fieldCount < shape.fieldsMin {
            throw .data(type, status: LDNS_STATUS_SYNTAX_MISSING_VALUE_ERR.rawValue)
        }
        let data = record.data
        if !isWhole(data) { throw .malformed(type) }
        return data
    }

    /// Whether libldns's wire parser accepts the data: some of its text scanners, for example that
    /// of NSEC3, produce data that it refuses itself.
    private func isWhole(_ data: [UInt8]) -> Bool {
        guard let count = UInt16(exactly: data.count) else { return false }
        let wire = [UInt8](capacity: 11 + data.count) { out in
            out.append(0)
            for number in [type.code, 1, 0, 0, count] {
                out.append(UInt8(number >> 8))
                out.append(UInt8(truncatingIfNeeded: number))
            }
            for byte in data { out.append(byte) }
        }
        guard let again = try? RecordHandle(wire: wire) else { return false }
        // An empty base64 field at the end is missing when the data is parsed again.
        return again.data == data && again.fieldCount >= shape.fieldsMin
            && (type != .svcb && type != .https || hasOrderedKeys(data))
    }

    /// Whether parameter keys are strictly ascending (RFC 9460 §2.2).
    ///
    /// libldns sorts them but keeps some duplicates.
    private func hasOrderedKeys(_ data: [UInt8]) -> Bool {
        var rest = data.dropFirst(2)
        while let length = rest.popFirst(), length > 0 { rest = rest.dropFirst(Int(length)) }
        var previous = -1
        while rest.count >= 4 {
            let head = rest.prefix(4).map { Int($0) }
            let key = head[0] << 8 | head[1]
            if key <= previous { return false }
            previous = key
            rest = rest.dropFirst(4 + (head[2] << 8 | head[3]))
        }
        return rest.isEmpty
    }

    /// RFC 3597 §5.
    ///
    /// For a type that libldns knows, its output must equal the given bytes.
    private func generic(_ words: ArraySlice<ZoneWord>) throws(ZoneTextFault) -> [UInt8] {
        let known = shape.isKnown && !Self.genericOnly.contains(type)
        let limit = known ? Self.knownGenericBytesMax : Self.genericBytesMax
        guard let first = words.first, let count = decimal(first.bytes), count <= limit else {
            throw .generic(type)
        }
        var bytes: [UInt8] = []
        var high: UInt8?
        for digit in words.dropFirst().flatMap(\.bytes) {
            guard let value = Character(UnicodeScalar(digit)).hexDigitValue else {
                throw .generic(type)
            }
            if let upper = high {
                bytes.append(upper << 4 | UInt8(value))
                high = nil
            } else {
                high = UInt8(value)
            }
        }
        if high != nil || bytes.count != Int(count) { throw .generic(type) }
        if !known { return bytes }
        let digits = words.dropFirst().map(\.text).joined()
        let again = try parsed(". 0 IN TYPE\(type.code) \\# \(count) \(digits)")
        if again != bytes { throw .generic(type) }
        return bytes
    }

    /// Checks a word and returns it in the form in which libldns parses this field correctly.
    private func checked(
        _ word: ZoneWord,
        field: ldns_rdf_type
    ) throws(ZoneTextFault) -> String {
        let strings = field == LDNS_RDF_TYPE_STR || field == LDNS_RDF_TYPE_LONG_STR
        let parameters = field == LDNS_RDF_TYPE_SVCPARAMS
        if word.quoting == .whole && !strings || word.quoting == .inside && !parameters {
            throw .quotedWord(word.text)
        }
        switch field {
        case LDNS_RDF_TYPE_DNAME:
            return try absolute(word)
        case LDNS_RDF_TYPE_STR:
            if word.bytes.count > 255, word.plainBytes.count > 255 { throw .stringBytes }
        case LDNS_RDF_TYPE_LONG_STR where word.quoting == .none:
            return "\"\(word.text)\""
        case LDNS_RDF_TYPE_INT8:
            try checkNumber(word, max: 255)
        case LDNS_RDF_TYPE_INT16:
            try checkNumber(word, max: 65_535)
        case LDNS_RDF_TYPE_INT32:
            try checkNumber(word, max: .max)
        case LDNS_RDF_TYPE_PERIOD:
            if seconds(word.bytes) == nil { throw .ttl(word.text) }
        case LDNS_RDF_TYPE_NSEC3_NEXT_OWNER, LDNS_RDF_TYPE_B32_EXT:
            if !word.bytes.allSatisfy(\.isBase32) { throw .malformed(type) }
        case LDNS_RDF_TYPE_TIME:
            // Digits after the date, or a number over 32 bits, would give another time.
            let isDate = word.bytes.count == 14 && word.bytes.allSatisfy(\.isDigit)
            if !isDate { try checkNumber(word, max: .max) }
        case LDNS_RDF_TYPE_ALG, LDNS_RDF_TYPE_CERTIFICATE_USAGE, LDNS_RDF_TYPE_SELECTOR,
            LDNS_RDF_TYPE_MATCHING_TYPE:
            if !word.startsWithLetter { try checkNumber(word, max: 255) }
        case LDNS_RDF_TYPE_CERT_ALG:
            if !word.startsWithLetter { try checkNumber(word, max: 65_535) }
        default:
            break
        }
        // libldns treats `\#` as generic data at any position.
        return word.isGenericMark ? "\\035" : word.text
    }

    private func absolute(_ word: ZoneWord) throws(ZoneTextFault) -> String {
        if word.bytes == [UInt8(ascii: "@")] {
            guard let origin else { throw .originMissing(word.text) }
            return origin.absoluteText
        }
        do {
            let name = try DomainName(word.text)
            if name.bytes.starts(with: [1, UInt8(ascii: "@")]) {
                throw ZoneTextFault.nameAt(text: word.text)
            }
            if word.isAbsolute { return word.text }
            guard let origin else { throw ZoneTextFault.originMissing(word.text) }
            _ = try DomainName(name, under: origin)
            return origin.isRoot ? word.text + "." : word.text + "." + origin.absoluteText
        } catch let error as NameError {
            throw .name(text: word.text, error)
        } catch let fault as ZoneTextFault {
            throw fault
        } catch {
            throw .nameAt(text: word.text)
        }
    }

    private func checkNumber(_ word: ZoneWord, max: UInt32) throws(ZoneTextFault) {
        guard let value = decimal(word.bytes), value <= max else {
            throw .number(text: word.text, max: max)
        }
    }

    /// libldns pads an odd last digit; all words of the last field count together.
    private func checkHexadecimal(_ words: ArraySlice<ZoneWord>) throws(ZoneTextFault) {
        let digits = words.dropFirst(shape.fieldsMax - 1).reduce(0) { $0 + $1.bytes.count }
        if !digits.isMultiple(of: 2) { throw .hexadecimal }
    }
}

/// libldns's description of a type's data.
@safe
struct RecordShape {
    /// A row of the library's static table; never freed, never null.
    private let row: UnsafePointer<ldns_rr_descriptor>
    let isKnown: Bool

    init(_ type: RecordType) {
        guard let row = unsafe ldns_rr_descript(type.code) else {
            preconditionFailure("libldns describes every type, unknown ones by its row 0")
        }
        unsafe self.row = unsafe row
        let fields =
            unsafe row.pointee._maximum > 0
            || row.pointee._variable != LDNS_RDF_TYPE_NONE
        // An unknown type gets row 0, or a row whose only field has no text form.
        isKnown =
            unsafe fields && type.code != 0
            && row.pointee._type.rawValue == UInt32(type.code)
            && ldns_rr_descriptor_field_type(row, 0) != LDNS_RDF_TYPE_UNKNOWN
    }

    var fieldsMin: Int { unsafe Int(row.pointee._minimum) }
    /// Fields before the repeated one of a variable type.
    var fieldsMax: Int { unsafe Int(row.pointee._maximum) }
    /// Whether the last field may be repeated.
    var isVariable: Bool { unsafe row.pointee._variable != LDNS_RDF_TYPE_NONE }

    /// The field of word `index`; words after the last field belong to that field.
    func field(_ index: Int) -> ldns_rdf_type {
        let last = isVariable ? index : min(index, fieldsMax - 1)
        // The library asserts that the index is valid.
        return last < 0 ? LDNS_RDF_TYPE_NONE : unsafe ldns_rr_descriptor_field_type(row, last)
    }
}

extension ZoneWord {
    fileprivate var isGenericMark: Bool { quoting == .none && bytes.elementsEqual("\\#".utf8) }

    fileprivate var startsWithLetter: Bool {
        bytes.first.map { (97...122).contains($0.foldedLetter) } ?? false
    }

    /// Whether the last byte is an unescaped dot.
    var isAbsolute: Bool {
        guard bytes.last == UInt8(ascii: ".") else { return false }
        let slashes = bytes.dropLast().reversed().prefix { $0 == UInt8(ascii: "\\") }
        return slashes.count.isMultiple(of: 2)
    }
}

extension DomainName {
    /// Presentation text with its trailing dot.
    fileprivate var absoluteText: String { isRoot ? "." : description + "." }
}
