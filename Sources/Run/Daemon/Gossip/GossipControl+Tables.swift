import Base
import Gossip
import Names

/// What a swarm adds to the gossip tables.
///
/// These throw `ControlLoop.Refusal` if the daemon has too much to do, or ends.
extension GossipControl {
    /// Gives networks of the registry the ids of the swarm's networks; they keep them until the node
    /// leaves the swarm.
    ///
    /// Has to precede their sandboxes and endpoints, which would be announced under the name.
    func name(_ networks: [String: String]) async throws {
        try await change { swarm in
            for (name, id) in networks {
                guard let name = try? DomainName(name) else { continue }
                swarm.names[name] = NetworkID(id)
            }
        }
    }

    /// Announces that a container of this node has an address on a network of the swarm.
    ///
    /// `endpoint`: the id of its endpoint there, which may be added later. `network`: the network's
    /// id.
    func setOwnPeer(_ endpoint: String, on network: String, _ peer: PeerRecord) async throws {
        let key = Endpoint.entryKey(endpoint).key
        try await change { $0.peers[NetworkID(network), default: [:]][key] = peer }
    }

    /// Takes a container's address back.
    func removeOwnPeer(_ endpoint: String, on network: String) async throws {
        let (id, key) = (NetworkID(network), Endpoint.entryKey(endpoint).key)
        try await change { swarm in
            swarm.peers[id]?[key] = nil
            if swarm.peers[id]?.isEmpty == true { swarm.peers[id] = nil }
        }
    }

    /// Takes back the addresses of all containers except these.
    func keepOwnPeers(of containers: [String]) async throws {
        try await change { swarm in
            for (id, peers) in swarm.peers {
                let keys = Set(containers.map { Endpoint.entryKey("\($0).\(id)").key })
                let kept = peers.filter { keys.contains($0.key) }
                swarm.peers[id] = kept.isEmpty ? nil : kept
            }
        }
    }

    /// Whether to announce the endpoints of the swarm's networks as disabled, because managers may
    /// have replaced their tasks; afterwards they are as before.
    func isolate(_ isIsolated: Bool) async throws {
        try await change { $0.isIsolated = isIsolated }
    }

    func change(_ edit: @escaping @Sendable (inout SwarmTables) -> Void) async throws {
        try await loop.perform { state in state.change(edit) }
    }
}
