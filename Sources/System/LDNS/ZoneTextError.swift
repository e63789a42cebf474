package import Base
import CLDNS

/// An error in zone text, with its position and reason.
///
/// No record of the text was accepted.
package struct ZoneTextError: Error, Hashable, Sendable, CustomStringConvertible {
    /// The name of the file as the caller gave it.
    package let file: String
    /// The line of the error, or the first line of the invalid record; counted from 1.
    package let line: Int
    package let reason: ZoneTextFault

    package init(file: String, line: Int, reason: ZoneTextFault) {
        self.file = file
        self.line = line
        self.reason = reason
    }

    /// Example: `static.zone:7: the class is CH; write IN or nothing`.
    package var description: String { "\(file):\(line): \(reason)" }
}

/// The reason why a line of zone text is invalid.
package enum ZoneTextFault: Error, Hashable, Sendable {
    /// The file is larger than `ZoneText.fileBytesMax`.
    case fileBytes(have: Int, limit: Int)
    case encoding(SavedText.Unmarked)
    case lineBytes(limit: Int)
    /// One record, without comments and line ends, exceeds the limit.
    case recordBytes(limit: Int)
    case records(limit: Int)
    /// A control character other than a tab or line end.
    case controlByte(UInt8)
    /// An unbalanced parenthesis.
    case parenthesis
    /// A quotation mark that is not closed in the same line.
    case quote
    /// Quotation marks around or inside a word that must not have them.
    case quotedWord(String)
    /// A backslash not followed by a printable character or by three digits up to 255.
    case escape
    /// A typographic quotation mark outside of a string.
    case curlyQuote
    /// A word starting with `$` that is not a supported directive.
    case directive(String)
    /// A directive with too few values or too many.
    case directiveValue(String)
    /// A file of `$INCLUDE` cannot be read.
    case unreadable(path: String, why: String)
    /// More files than `ZoneText.includesMax`, or a file that includes itself.
    case includes(limit: Int)
    /// `$GENERATE` with an invalid range or `${...}`.
    case series(String)
    /// A relative name, or `@`, without an origin.
    case originMissing(String)
    /// A SOA record or wildcard at the root, which would apply to all names.
    case root(RecordType)
    /// No records in the file of a zone.
    case empty(zone: DomainName)
    /// A record outside of the file's zone.
    case outside(owner: DomainName, zone: DomainName)
    /// A SOA record below the file's zone.
    case authorityBelow(owner: DomainName, zone: DomainName)
    /// A second SOA record at the same owner.
    case authorityTwice(owner: DomainName, otherLine: Int)
    /// A relative name that ends in the origin; a warning, not an error.
    case dotMissing(String, origin: DomainName)
    /// The first record of the text has no owner.
    case ownerMissing
    case owner(text: String, NameError)
    /// Not a number of seconds or a duration such as `1h30m`, or over 2^31-1 seconds.
    case ttl(String)
    case recordClass(String)
    case typeMissing
    case typeUnknown(String)
    /// A meta type, which a zone cannot contain.
    case typeMeta(RecordType)
    /// A type for which only `\# LENGTH HEX` is supported.
    case typeGenericOnly(RecordType)
    /// `\# LENGTH HEX` is malformed, too long or invalid for the type.
    case generic(RecordType)
    case name(text: String, NameError)
    /// A name in the record data whose first label is `@`, which libldns treats as the origin.
    case nameAt(text: String)
    /// A field that is not a plain decimal number from 0 to `max`.
    case number(text: String, max: UInt32)
    /// A hexadecimal field with an odd number of digits.
    case hexadecimal
    /// Too many character strings in one record.
    case strings(limit: Int)
    /// A character string of more than 255 bytes.
    case stringBytes
    /// libldns refuses the record data with this status number.
    case data(RecordType, status: UInt32)
    /// libldns accepts the record data, but the result is not a valid record of the type.
    case malformed(RecordType)
    /// A CNAME beside other records or another CNAME of the same owner.
    case aliasClash(owner: DomainName, otherLine: Int)
    /// The text does not contain exactly one record.
    case recordCount(Int)
}

extension ZoneTextFault: CustomStringConvertible {
    /// The error and its remedy in one line.
    package var description: String {
        switch self {
        case .fileBytes, .lineBytes, .recordBytes, .records, .strings, .includes: limitText
        case .encoding(let fault): "\(fault)"
        case .controlByte(let byte): "byte \(byte) is a control character; remove it"
        case .parenthesis: "unmatched parenthesis; close it or remove it"
        case .quote: "unmatched quotation mark; close it or write \\\""
        case .quotedWord(let text): "\(text) may not be quoted here; remove the quotation marks"
        case .escape: "a backslash is followed by no character; write \\X or \\DDD up to 255"
        case .curlyQuote: "a typographic quotation mark; write \""
        case .directive(let text):
            "\(text) is not read; only $ORIGIN, $TTL, $INCLUDE and $GENERATE are"
        case .directiveValue("$INCLUDE"): "$INCLUDE needs a file, and may have an origin"
        case .directiveValue("$GENERATE"): "$GENERATE needs FIRST-LAST OWNER TYPE DATA"
        case .directiveValue(let text): "\(text) needs exactly one value"
        case .unreadable(let path, let why): "\(path) cannot be included: \(why); correct the path"
        case .series(let text):
            "\(text) is not a valid $GENERATE range or modifier; write 1-9, 1-9/2, $ or ${0,3,d}"
        case .originMissing, .root, .empty, .outside, .authorityBelow, .authorityTwice: zoneText
        case .dotMissing(let text, let origin):
            "\(text) has no last dot and so means \(text).\(origin); write \(text)."
        case .ownerMissing: "no record before this one has an owner; write the owner or @"
        case .owner(let text, let error): "\(text) is not an owner: \(error); correct the name"
        case .ttl(let text): "\(text) is not a TTL; write seconds up to 2147483647 or 1h30m"
        case .recordClass(let text): "the class is \(text); write IN or nothing"
        case .typeMissing: "the type is missing; write OWNER [TTL] [IN] TYPE DATA"
        case .typeUnknown(let text):
            "\(text) is not a record type; remove the record or write TYPEn \\# LENGTH HEX"
        case .typeMeta(let type): "no zone can hold \(type); remove the record"
        case .typeGenericOnly(let type): "\(type) is read only as \\# LENGTH HEX"
        case .generic(let type): "\\# LENGTH HEX does not describe a record of type \(type)"
        case .name(let text, let error): "\(text) is not a name: \(error); correct it"
        case .nameAt(let text): "\(text) starts with the label @; write @ alone for the origin"
        case .number(let text, let max): "\(text) is not a number from 0 to \(max)"
        case .stringBytes:
            "a string has more than 255 bytes; split it into several, as in \"abc\" \"def\""
        case .hexadecimal: "an odd number of hexadecimal digits; write two per byte"
        case .data(let type, let status):
            "the data do not fit type \(type): \(libraryText(status)); correct them"
        case .malformed(let type): "the data make no whole record of type \(type); correct them"
        case .aliasClash(let owner, let line):
            "\(owner) has a CNAME and another record (line \(line)); keep one of them"
        case .recordCount(let count): "\(count) records where one is needed"
        }
    }

    private var zoneText: String {
        switch self {
        case .originMissing(let text):
            "\(text) is relative and the file names no origin; write $ORIGIN x.example. above it, or "
                + "{\"zone\": \"x.example\", \"file\": PATH} in dns.zoneFiles"
        case .root(let type):
            "\(type == .soa ? "a SOA record" : "a wildcard") of the root would speak for every name "
                + "there is; write the zone's own name"
        case .empty(let zone):
            "no record of the zone \(zone) is here; write the file again or leave it out"
        case .outside(let owner, let zone):
            "\(owner) is outside of the zone \(zone); remove the record or correct the name"
        case .authorityBelow(let owner, let zone):
            "\(owner) has a SOA record in the file of the zone \(zone); write @ or \(zone). as its owner"
        case .authorityTwice(let owner, let line):
            "\(owner) has another SOA record (line \(line)); keep one of them"
        default: preconditionFailure("not about a zone: \(self)")
        }
    }

    private var limitText: String {
        switch self {
        case .includes(let limit):
            "more than \(limit) files are included; see whether one includes itself"
        case .fileBytes(let have, let limit):
            "\(have) bytes, the limit is \(limit); split the file"
        case .lineBytes(let limit): "the line is longer than \(limit) bytes; split it with ( )"
        case .recordBytes(let limit): "the record is longer than \(limit) bytes; shorten it"
        case .records(let limit): "more than \(limit) records; split the file"
        case .strings(let limit): "more than \(limit) strings in one record; join some of them"
        default: preconditionFailure("not a limit: \(self)")
        }
    }
}

/// libldns's text for a status number.
func libraryText(_ status: UInt32) -> String {
    // The table is static and never freed; unknown numbers give a null pointer.
    guard let text = unsafe ldns_get_errorstr_by_id(ldns_status(status)) else {
        return "libldns status \(status)"
    }
    return unsafe String(cString: text)
}
