/// Reads a text file as its byte-order mark says; without one it is UTF-8.
///
/// Only files go through this. Requests and the engine's replies are UTF-8.
package enum SavedText {
    /// A file that begins with a zero byte, as UTF-16 without its mark does.
    package struct Unmarked: Error, Hashable, CustomStringConvertible {
        /// The cause, and what to do.
        package var description: String {
            "it has zero bytes, as UTF-16 without a byte-order mark has; save it as UTF-8"
        }
    }

    /// The byte-order mark in UTF-8.
    package static let mark: [UInt8] = [0xef, 0xbb, 0xbf]

    /// The text in UTF-8, without its mark.
    ///
    /// Bytes that are no UTF-8 stay as they are.
    package static func utf8(_ bytes: [UInt8]) throws(Unmarked) -> [UInt8] {
        if bytes.starts(with: mark) { return Array(bytes.dropFirst(mark.count)) }
        guard let high = [[0xfe, 0xff], [0xff, 0xfe]].firstIndex(of: Array(bytes.prefix(2))) else {
            if bytes.prefix(2).contains(0) { throw Unmarked() }
            return bytes
        }
        let units = stride(from: 2, to: bytes.count, by: 2).map { at in
            // Half a character at the end is damage; a replacement character shows it to the parser.
            at + 1 < bytes.count
                ? UInt16(bytes[at + high]) << 8 | UInt16(bytes[at + 1 - high]) : 0xfffd
        }
        return Array(String(decoding: units, as: UTF16.self).utf8)
    }

    /// The same as a string; invalid UTF-8 becomes replacement characters.
    package static func text(_ bytes: [UInt8]) throws(Unmarked) -> String {
        String(decoding: try utf8(bytes), as: UTF8.self)
    }
}
