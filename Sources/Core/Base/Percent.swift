/// Percent-encoding (RFC 3986 §2.1).
///
/// `URLComponents` would leave `+`, which Go reads as a space.
package enum Percent {
    /// The text with all bytes escaped but those of unreserved characters (§2.3).
    package static func encode(_ text: String) -> String {
        var out: [UInt8] = []
        for byte in text.utf8 {
            switch byte {
            case 48...57, 65...90, 97...122, 45, 46, 95, 126: out.append(byte)
            default: out += "%\(byte.hexadecimal(digits: 2).uppercased())".utf8
            }
        }
        return String(decoding: out, as: UTF8.self)
    }
}
