import Base

/// What all nodes know of one of them.
package struct NodePeer: Hashable, Sendable {
    /// Whether the managers have given up on a node; a leader of an earlier version does not say.
    package enum Presence: UInt8, Sendable { case unknown, up, down }

    /// Its data path address.
    package var address: String
    /// Its hostname; empty if no node has the address any more.
    package var name = ""
    /// Its public WireGuard key; empty without one, and while no network is encrypted.
    package var key = ""
    /// The address on the ingress network at which it answers probes; empty for none.
    package var meshAddress = ""
    package var presence = Presence.unknown

    package init(address: String) { self.address = address }
}

extension ClusterState {
    /// The nodes by their data path addresses.
    ///
    /// A node that has left stays in the state, and another one may have its address by now.
    package var peers: [String: NodePeer] {
        let isEncrypting = networks.contains { $0.value.value.spec.isEncrypted }
        var best: [String: (rank: (Int, Timestamp), peer: NodePeer)] = [:]
        for (id, shared) in nodes {
            let node = shared.value
            guard let address = node.description?.dataPathAddress else { continue }
            let rank = (node.status.state == .down ? 0 : 1, node.meta.createdAt)
            guard best[address].map({ $0.rank < rank }) ?? true else { continue }
            var peer = NodePeer(address: address)
            peer.name = node.hostname == "" ? "\(id)" : node.hostname
            peer.presence = node.status.state == .down ? .down : .up
            if isEncrypting { peer.key = node.description?.wireGuard?.key ?? "" }
            if node.level >= .probes, let own = meshAddress(of: id)?.addresses.first {
                peer.meshAddress = "\(own.address)"
            }
            best[address] = (rank, peer)
        }
        return best.mapValues(\.peer)
    }

    /// The nodes that differ from the known ones.
    func peers(after known: [String: NodePeer]) -> [NodePeer] {
        let peers = peers
        return Set(known.keys).union(peers.keys).sorted().filter { known[$0] != peers[$0] }
            .map { peers[$0] ?? NodePeer(address: $0) }
    }
}
