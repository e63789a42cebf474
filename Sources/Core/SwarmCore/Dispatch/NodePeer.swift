package import Base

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
        let isEncrypting = isEncrypting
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
            if let own = meshAddress(of: id)?.addresses.first {
                peer.meshAddress = "\(own.address)"
            }
            best[address] = (rank, peer)
        }
        return best.mapValues(\.peer)
    }

    /// Why a node with a data path address of this family cannot join: a tunnel has one family.
    func refusal(ofFamily family: String) -> String? {
        let families = managers.compactMap { node in
            node.description?.dataPathAddress.flatMap { IPAddress($0)?.family }
        }
        guard let wanted = families.first, family != "", !families.contains(family) else {
            return nil
        }
        return
            "the swarm's overlay networks run over \(wanted), and this node's data path address is not \(wanted); join with --advertise-addr or --data-path-addr set to an \(wanted) address"
    }

    /// The nodes that differ from the known ones.
    func peers(after known: [String: NodePeer]) -> [NodePeer] {
        let peers = peers
        return Set(known.keys).union(peers.keys).sorted().filter { known[$0] != peers[$0] }
            .map { peers[$0] ?? NodePeer(address: $0) }
    }
}

extension Assignment {
    /// The nodes that an earlier version has let join with another family than that of this address.
    package func familyProblem(at own: IPAddress) -> Problem? {
        // Unordered: not these, which are in the order of their addresses.
        let others = peers.map(\.value).filter {
            $0.presence != .down && IPAddress($0.address)?.isV6 == !own.isV6
        }
        if others.isEmpty { return nil }
        return Problem(
            .path,
            "containers cannot reach those on \(others.prefix(10).map(\.name).joined(separator: ", ")): this node's data path address is \(own.family), and theirs is not",
            fix:
                "let the nodes of one family leave, and join again with a --data-path-addr of the other"
        )
    }
}
