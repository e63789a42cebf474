import Base
import FoundationEssentials

/// A route in the output of `ip -json route show`.
struct ShownRoute: Decodable {
    let dst: String?

    /// The destinations other than default, loopback and multicast; nil for text of another shape.
    static func destinations(in text: String) -> [CIDR]? {
        let all = try? JSONDecoder().decode([ShownRoute].self, from: Data(text.utf8))
        return all.map { all in
            Set(all.compactMap { $0.dst.flatMap { CIDR($0) } })
                .filter { $0.prefixBits > 0 && !$0.network.isLoopback && !$0.network.isMulticast }
                .sorted()
        }
    }
}

extension IPAddress {
    fileprivate var isMulticast: Bool {
        if case .v4(let address) = self { address.value >> 28 == 14 } else { false }
    }
}
