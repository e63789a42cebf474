/// A node that can take part in encrypted networks.
package struct EncryptionPeer: Hashable, Sendable {
    /// Its data path address.
    package var address: String
    /// Its public WireGuard key; empty if no node has the address any more.
    package var key: String

    package init(address: String, key: String) {
        self.address = address
        self.key = key
    }
}

extension ClusterState {
    /// The nodes' keys by their addresses; empty while no network is encrypted.
    ///
    /// A node that has left stays in the state, and another one may have its address by now.
    var encryptionKeys: [String: String] {
        guard networks.contains(where: { $0.value.value.spec.isEncrypted }) else { return [:] }
        var best: [String: (rank: (Int, Timestamp), key: String)] = [:]
        for (_, node) in nodes {
            guard let (key, address) = node.value.description?.wireGuard else { continue }
            let rank = (node.value.status.state == .down ? 0 : 1, node.value.meta.createdAt)
            if best[address].map({ $0.rank < rank }) ?? true { best[address] = (rank, key) }
        }
        return best.mapValues(\.key)
    }

    /// The keys that differ from the known ones.
    func encryptionPeers(after known: [String: String]) -> [EncryptionPeer] {
        let keys = encryptionKeys
        return Set(known.keys).union(keys.keys).sorted().filter { known[$0] != keys[$0] }
            .map { EncryptionPeer(address: $0, key: keys[$0] ?? "") }
    }
}
