package import Base

extension RecordData {
    /// Like `text`, and with the quoted strings of a TXT record.
    package func text(as type: RecordType) -> String {
        guard type == .txt, case .wire(let bytes) = self, !bytes.isEmpty else { return text }
        var rest = bytes[...]
        var strings: [String] = []
        while let length = rest.popFirst().map(Int.init) {
            guard length <= rest.count else { return text }
            strings.append("\"" + rest.prefix(length).map(Self.escaped).joined() + "\"")
            rest = rest.dropFirst(length)
        }
        return strings.joined(separator: " ")
    }

    /// One byte of a quoted string (RFC 1035 §5.1).
    private static func escaped(_ byte: UInt8) -> String {
        switch byte {
        case UInt8(ascii: "\""), UInt8(ascii: "\\"): "\\\(UnicodeScalar(byte))"
        case 0x20..<0x7f: "\(UnicodeScalar(byte))"
        default: "\\" + String(1000 + Int(byte)).dropFirst()
        }
    }

    /// The data in the format of zone files; other types in the format of RFC 3597 §5.
    package var text: String {
        switch self {
        case .a(let address): address.description
        case .aaaa(let address): address.description
        case .name(let name): "\(name)."
        case .srv(let priority, let weight, let port, let target):
            "\(priority) \(weight) \(port) \(target)."
        case .wire(let bytes):
            "\\# \(bytes.count) "
                + bytes.hexadecimal()
        }
    }
}

extension DomainName {
    /// Compares as people read names; `<` compares the labels' lengths first.
    func isLower(than other: DomainName) -> Bool { description < other.description }
}
