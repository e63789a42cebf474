import Foundation

/// Parses hexadecimal digits and ignores whitespace.
func hex(_ text: some StringProtocol) -> [UInt8] {
    var bytes: [UInt8] = []
    var high: UInt8?
    for byte in String(text).utf8 {
        guard let value = Character(Unicode.Scalar(byte)).hexDigitValue else { continue }
        if let first = high {
            bytes.append(first * 16 + UInt8(value))
            high = nil
        } else {
            high = UInt8(value)
        }
    }
    return bytes
}

func digits(_ bytes: some Sequence<UInt8>) -> String {
    bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
}

/// Recorded traffic of other implementations, from `fixtures/gossip`.
struct Recording: Sendable, CustomStringConvertible {
    let name: String
    let key: [UInt8]?
    let datagrams: [[UInt8]]
    /// Data of streams from the connecting and from the accepting side.
    let asks: [[UInt8]]
    let answers: [[UInt8]]

    var description: String { name }
    var isSerf: Bool { name.hasPrefix("serf") }

    init(_ name: String, key: [UInt8]? = nil) {
        self.name = name
        self.key = key
        let folder = URL(filePath: #filePath).deletingLastPathComponent()
            .deletingLastPathComponent().deletingLastPathComponent()
        let file = folder.appending(path: "fixtures/gossip/\(name).txt")
        let lines = ((try? String(contentsOf: file, encoding: .utf8)) ?? "").split(separator: "\n")
        func bytes(_ kind: String) -> [[UInt8]] {
            lines.filter { $0.hasPrefix(kind + " ") }.map { hex($0.dropFirst(kind.count + 1)) }
        }
        datagrams = bytes("datagram")
        asks = bytes("ask")
        answers = bytes("answer")
    }

    private static let key: [UInt8] = Array(0..<16)

    static let all = [
        Recording("memberlist-plain"),
        Recording("memberlist-uncompressed"),
        Recording("memberlist-aes128", key: key),
        Recording("memberlist-aes192-uncompressed", key: key + key[..<8]),
        Recording("memberlist-aes256-padded", key: key + key),
        Recording("serf-plain"),
        Recording("serf-aes128", key: key),
    ]
}
