package import Base
package import Gossip

/// The configuration, the state directory and the machine, as far as they decide about gossip.
package struct GossipFacts: Sendable {
    /// The section `gossip` of the configuration.
    package struct Setup: Sendable {
        package var bind: SocketEndpoint
        /// Whether the user has chosen `bind`, or something that implies it.
        package var isExplicit = false
        package var advertise: SocketEndpoint?
        package var seeds: [SeedAddress] = []
        package var keys = KeyRing()
        package var isInsecure = false

        /// A section with nothing but that address.
        package init(bind: SocketEndpoint) { self.bind = bind }
    }

    /// What commands have stored.
    package struct Stored: Hashable, Sendable {
        package var join: StoredJoin?
        /// They win over those of the configuration.
        package var keys: KeyRing?
    }

    /// Nil for `gossip: null`.
    package var setup: Setup?
    package var stored = Stored()
    /// Why the stored join cannot be read; the next `join` replaces it.
    package var damagedJoin: Complaint?
    /// Why the stored keys cannot be read.
    package var damagedKeys: Complaint?
    /// Where members were when that was last stored.
    package var earlierMembers: [SocketEndpoint] = []
    /// The machine's addresses, each with whether it is neither temporary nor deprecated; nil if they cannot be listed.
    package var addresses: [(JoinedAddress, isLasting: Bool)]?
    /// Whether the machine has another address to advertise.
    package var hasOuterAddress = false
    /// Where the gossip that runs listens, and what it advertises.
    package var listener: (bound: SocketEndpoint, advertised: SocketEndpoint)?
    /// The other members.
    package var members: [(address: SocketEndpoint, isAlive: Bool)] = []

    /// A node without gossip.
    package init() {}

    func has(_ address: IPAddress) -> Bool {
        addresses?.contains { $0.0.address == address } == true
    }

    var hasLiveMembers: Bool { members.contains(where: \.isAlive) }

    var keys: GossipRun.Keys {
        let ring = stored.keys ?? setup?.keys ?? KeyRing()
        let isInsecure = setup?.isInsecure == true || stored.join?.isInsecure == true
        return ring.isEmpty && !isInsecure ? .closed : .shared(ring)
    }

    /// Where gossip outside of a swarm listens.
    func bind(_ setup: Setup) -> SocketEndpoint {
        guard let opened = stored.join?.opened, !setup.isExplicit else { return setup.bind }
        return SocketEndpoint(address: opened.address, port: SwarmGossip.port)
    }

    /// Whether this node itself listens at the address, or will after its start.
    func isOwn(_ peer: SocketEndpoint, _ setup: Setup) -> Bool {
        let planned = bind(setup)
        let bound = planned.port == 0 ? listener?.bound ?? planned : planned
        return peer == bound || peer == setup.advertise
            || peer.port == bound.port && has(peer.address)
                && (bound.address.isUnspecified || bound.address.isV6 != peer.address.isV6)
    }

    /// Follows a new address in the subnet of the opened one; returns why gossip has to wait instead.
    mutating func followAddress() -> Complaint? {
        // Addresses that cannot be listed now are not lost.
        guard let join = stored.join, let opened = join.opened, setup?.isExplicit == false,
            let addresses
        else { return nil }
        guard let current = opened.current(among: addresses) else { return join.lostAddress }
        stored.join = join.moved(to: current)
        return nil
    }
}
