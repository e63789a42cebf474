package import Base
package import SwarmCore

extension NodeSpec {
    /// The label with the addresses at which clients outside reach a node, separated by a comma.
    package static let addressLabel = "waggle.address"

    /// Empty without the label; nil unless it has an IP address, or one of each family.
    package var publicAddresses: [IPAddress]? {
        guard let text = annotations.labels[Self.addressLabel] else { return [] }
        let words = text.split { $0 == "," || $0 == " " }
        let all = words.prefix(2).compactMap { IPAddress($0) }.filter {
            !$0.isLoopback && !$0.isUnspecified
        }
        return !all.isEmpty && Set(all.map(\.isV6)).count == words.count ? all : nil
    }
}

extension SwarmCore.Node {
    /// The addresses of the node's name in the zone; `listen`: where it serves the zone.
    func listedAddresses(listeningAt listen: IPAddress?) -> [IPAddress] {
        if let own = spec.publicAddresses, !own.isEmpty { return own }
        if let listen, !listen.isUnspecified, !listen.isLoopback { return [listen] }
        return [IPAddress(status.address)].compactMap { $0 }
    }
}
