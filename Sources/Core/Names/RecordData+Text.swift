import Base

extension RecordData {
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
                + bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined()
        }
    }
}
