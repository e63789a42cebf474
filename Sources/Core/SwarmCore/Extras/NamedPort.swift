/// A port of a service's tasks with a name for SRV records, by `waggle.port.NAME=8080[/udp]`.
package struct NamedPort: Hashable, Sendable {
    /// The most ports that one task announces; all have to fit into one entry of gossip.
    package static let countMax = 64

    /// In lower case; empty for a port without one.
    package let name: String
    package let number: UInt16
    package let transport: PortConfig.Transport

    /// Reads `8080` or `8080/udp`; nil unless the name can be part of a DNS label.
    package init?(name: some StringProtocol, _ text: String) {
        let parts = text.split(separator: "/", omittingEmptySubsequences: false)
        let word = parts.count == 2 ? parts[1].lowercased() : "tcp"
        guard parts.count <= 2, parts[0].allSatisfy(\.isNumber), let number = UInt16(parts[0]),
            number > 0,
            let transport = PortConfig.Transport.allCases.first(where: { "\($0)" == word }),
            name.utf8.count <= 62, name.isEmpty || !name.allSatisfy(\.isNumber),
            name.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) })
        else { return nil }
        (self.name, self.number, self.transport) = (name.lowercased(), number, transport)
    }

    /// The target of a published port, with that port's name if it is valid.
    package init?(targetOf port: PortConfig) {
        let text = "\(port.target)/\(port.transport)"
        guard let own = NamedPort(name: port.name, text) ?? NamedPort(name: "", text) else {
            return nil
        }
        self = own
    }
}

extension Annotations {
    /// The ports of the valid labels.
    package var namedPorts: [NamedPort] {
        labels.entries.filter { $0.key.hasPrefix(ServiceLabel.portPrefix) }.compactMap {
            NamedPort(name: $0.key.dropFirst(ServiceLabel.portPrefix.count), $0.value)
        }
    }
}
