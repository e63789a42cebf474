package import Base
package import Gossip

/// A node's gossip from one start to its end.
package struct GossipRun: Hashable, Sendable {
    /// Who can take part.
    package enum Keys: Hashable, Sendable {
        /// Nobody: the driver takes a random key, and neither stores nor shows it.
        case closed
        /// Whoever has one of these; anyone if there are none.
        case shared(KeyRing)

        /// The keys that `waggle keys` lists.
        package var ring: KeyRing {
            if case .shared(let ring) = self { ring } else { KeyRing() }
        }
    }

    package let bind: SocketEndpoint
    /// The address announced to other nodes; nil to derive it from `bind`.
    package let advertise: SocketEndpoint?
    package internal(set) var keys: Keys
    package internal(set) var seeds: [SeedAddress] = []
    /// Where the members were before; they may be gone.
    package internal(set) var earlierMembers: [SeedAddress] = []
    package internal(set) var isOfSwarm = false
    /// Whether the node was in this swarm before the run.
    package internal(set) var isReturning = false
}
