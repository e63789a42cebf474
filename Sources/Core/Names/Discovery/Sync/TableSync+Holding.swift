import Base
import Gossip

/// Keeps the endpoints of a swarm's silent nodes as a last resort.
///
/// Gossip gives up on a node after some seconds, while its containers may still run. A name without
/// other addresses keeps theirs until the managers call the node down. Held endpoints also end when
/// their node has left or is back, and when another container gets their address.
extension TableSync {
    /// A run of a node whose endpoints are held.
    struct Hold {
        /// The node's data path address.
        let node: IPAddress
        /// Set once the node is back: by then its entries have replaced those that still hold.
        var until: Moment?
    }

    /// Begins to hold the endpoints of an owner that is lost, while its peers still name its node.
    mutating func hold(_ owner: NodeName, at now: Moment) {
        // Unordered: all peers of an owner are at one address.
        guard let node = tables.values.lazy.compactMap({ $0.peers.node(of: owner) }).first,
            swarm.trustedNodes.contains(node)
        else { return }
        // An earlier run may be given up after the next one has joined.
        let name = LostNames.node(of: owner)
        let isBack = members.others.subtracting(members.absent).contains {
            LostNames.node(of: $0) == name
        }
        shown.holds[owner] = Hold(node: node, until: isBack ? returnLimit(at: now) : nil)
    }

    /// Notes that a member is back or has left.
    mutating func followHolds(after event: MembershipEvent, at now: Moment) {
        guard !shown.holds.isEmpty, let name = event.node.map(LostNames.node) else { return }
        let limit = returnLimit(at: now)
        for owner in shown.holds.keys.sorted() where LostNames.node(of: owner) == name {
            switch event {
            case .joined: shown.holds[owner]?.until = limit
            case .left: shown.holds[owner]?.until = now
            default: break
            }
        }
    }

    /// Removes the held endpoints that have no reason to stay.
    mutating func reviewHolds(_ registry: inout Registry, at now: Moment) {
        for (owner, hold) in shown.holds.sorted(by: { $0.key < $1.key }) {
            let isOver =
                run == nil || !swarm.trustedNodes.contains(hold.node)
                || hold.until ?? .distantFuture <= now
            if isOver { shown.holds[owner] = nil }
            guard isOver || !turn.peers.isEmpty || turn.hasOwnPeers else { continue }
            var taken: [DomainName: Set<IPv4Address>] = [:]
            let effect = registry.release(of: owner, at: now) { endpoint in
                guard !isOver, let address = endpoint.ipv4 else { return isOver }
                let network = endpoint.network
                if taken[network] == nil { taken[network] = addresses(in: network, besides: hold) }
                return taken[network]?.contains(address) == true
            }
            turn.effect.merge(effect)
        }
    }

    private func returnLimit(at now: Moment) -> Moment {
        now.advanced(milliseconds: rules.patience)
    }

    /// The addresses of the containers on all other nodes, and on this one.
    private func addresses(in network: DomainName, besides hold: Hold) -> Set<IPv4Address> {
        guard let id = swarm.id(of: network) else { return [] }
        let others = tables[id]?.peers.list(besides: hold.node, absent: []) ?? []
        // Unordered: the result is a set.
        return Set(others.map(\.address)).union((swarm.peers[id] ?? [:]).values.map(\.address))
    }
}
