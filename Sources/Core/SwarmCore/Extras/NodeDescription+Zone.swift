package import Base

/// What managers need of a node for the zone for clients outside.
extension NodeDescription {
    /// The node's addresses at which published ports answer, without loopback.
    package var publishedAddresses: [IPAddress] {
        get {
            self[.publishedAddresses]?.split(separator: " ").compactMap { IPAddress($0) }
                ?? []
        }
        set {
            self[.publishedAddresses] =
                newValue.isEmpty ? nil : newValue.prefix(16).map { "\($0)" }.joined(separator: " ")
        }
    }

    /// The zone that the node serves while it is a manager, and its port.
    package var zone: (name: String, port: UInt16)? {
        get {
            let words = self[.zone]?.split(separator: " ") ?? []
            return words.count == 2 ? UInt16(words[1]).map { (String(words[0]), $0) } : nil
        }
        set { self[.zone] = newValue.map { "\($0.name) \($0.port)" } }
    }

    /// The address of `dns.external.listen`.
    package var zoneAddress: IPAddress? {
        get { self[.zoneAddress].flatMap { IPAddress($0) } }
        set { self[.zoneAddress] = newValue.map { "\($0)" } }
    }
}

extension ClusterState {
    /// Whether a node answers at the ports of the routing mesh, as far as the state shows.
    package func isInMesh(_ node: Node) -> Bool {
        guard let mesh = meshAddress(of: node.id), node.description?.networkProblem == nil else {
            return false
        }
        return network(mesh.network)?.spec.isEncrypted != true
            || node.description?.carriesEncrypted == true
    }
}
