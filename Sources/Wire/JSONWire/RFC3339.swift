import FoundationEssentials

/// Calendar times as text (RFC 3339), with nanoseconds.
///
/// Times are nanoseconds since 1970 in UTC, as in the cluster's state. The library gets only the
/// whole seconds, since a `Date` of today has steps of 119 ns.
package enum RFC3339 {
    private static let style = Date.ISO8601FormatStyle(timeZoneSeparator: .colon)
    private static let billion: Int64 = 1_000_000_000
    /// The length of `2026-01-02T03:04:05`.
    private static let wholeBytes = 19

    /// The time in UTC, such as `2026-01-02T03:04:05.06Z`.
    ///
    /// `isFixed` keeps the zeros at the end of the fraction, so that all times have the same
    /// length.
    package static func text(nanoseconds: Int64, isFixed: Bool = false) -> String {
        let fraction = (nanoseconds % billion + billion) % billion
        let seconds = nanoseconds / billion - (nanoseconds % billion < 0 ? 1 : 0)
        let whole = style.format(Date(timeIntervalSince1970: Double(seconds)))
        guard isFixed || fraction > 0 else { return whole }
        var out = Array(whole.utf8.dropLast())
        out += String(billion + fraction).utf8
        out[wholeBytes] = UInt8(ascii: ".")
        while !isFixed, out.last == UInt8(ascii: "0") { out.removeLast() }
        out.append(UInt8(ascii: "Z"))
        return String(decoding: out, as: UTF8.self)
    }

    /// The nanoseconds since 1970; nil if the text is no time between 1678 and 2262.
    package static func nanoseconds(_ text: String) -> Int64? {
        let bytes = Array(text.uppercased().utf8)
        var zone = bytes.dropFirst(wholeBytes)
        var fraction: Int64 = 0
        if zone.first == UInt8(ascii: ".") {
            let digits = zone.dropFirst().prefix { (48...57).contains($0) }
            if digits.isEmpty { return nil }
            fraction = (digits + repeatElement(48, count: 9)).prefix(9).reduce(0) {
                $0 * 10 + Int64($1) - 48
            }
            zone = zone.dropFirst(1 + digits.count)
        }
        // The library would ignore what follows the zone, and accept the hour 24.
        guard zone.count == (zone.first == UInt8(ascii: "Z") ? 1 : 6),
            !bytes.dropFirst(10).starts(with: "T24".utf8),
            let date = try? style.parse(
                String(decoding: bytes.prefix(wholeBytes) + zone, as: UTF8.self)
            )
        else { return nil }
        return Int64(
            exactly: Int128(date.timeIntervalSince1970) * Int128(billion) + Int128(fraction)
        )
    }
}

extension JSONValue {
    /// A calendar time in RFC 3339 with up to nine decimal places.
    package static func time(nanoseconds: Int64) -> JSONValue {
        .string(RFC3339.text(nanoseconds: nanoseconds))
    }

    /// Bytes in base64.
    package static func base64(_ bytes: [UInt8]) -> JSONValue { .string(Base64.encode(bytes)) }
}
