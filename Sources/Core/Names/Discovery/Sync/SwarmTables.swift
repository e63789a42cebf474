package import Base
package import Gossip

/// What a swarm adds to the gossip tables: ids of networks, and addresses of containers.
package struct SwarmTables: Hashable, Sendable {
    /// The ids of the swarm's networks, by the names under which containers find them.
    package var names: [DomainName: NetworkID] = [:]
    /// The addresses of this node's containers, by the keys of their endpoints.
    package var peers: [NetworkID: [[UInt8]: PeerRecord]] = [:]
    /// Where other nodes send the containers' traffic.
    package var tunnel: IPAddress?
    /// Whether this node has reached no leader for so long that one may have replaced its tasks.
    package var isIsolated = false
    /// The data path addresses of the nodes whose endpoints stay as a last resort if they fall silent.
    package var trustedNodes: Set<IPAddress> = []

    package init() {}

    /// The id of a network in the tables; nil if its name cannot be one.
    func id(of network: DomainName) -> NetworkID? { names[network] ?? NetworkID(network) }
}
