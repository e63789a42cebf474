import Base
import Names
import Node

extension NetworkBackends {
    /// The backends of a network, also of services whose last endpoint has gone.
    ///
    /// Containers may still know such a service's address, and are refused at once: until the
    /// network has no service without endpoints any more, or an endpoint has the address.
    init(in network: DomainName, of registry: borrowing Registry, after old: NetworkBackends?) {
        self.init()
        services = registry.backends(in: network)
        draining = registry.drainedAddresses(in: network)
        let gone = (old?.services ?? [:]).keys.filter { [services] in services[$0] == nil }
        if gone.isEmpty || registry.networks[network]?.emptyServices.isEmpty != false { return }
        let taken = Set(registry.allEndpoints(in: network).compactMap(\.ipv4))
        for address in gone where !taken.contains(address) { services[address] = [] }
    }
}

/// Passes on which tasks the swarm's virtual addresses lead to.
extension ControlState {
    /// Keeps a board up to date; nil ends that.
    ///
    /// `isFresh`: whether no container of this node has any yet. Otherwise they keep theirs until the
    /// tables of other nodes have arrived.
    mutating func follow(backends board: Watched<Backends?>?, isFresh: Bool = true) {
        gossip.backends = board
        gossip.hasOwnChange = false
        if isFresh { board?.publish([:]) }
        balance(registry.networks.keys)
    }

    /// Derives the backends of some networks again.
    mutating func balance(_ networks: some Sequence<DomainName>) {
        guard let board = gossip.backends else { return }
        guard let known = board.value else {
            guard gossip.hasNewerBackends else { return }
            board.publish([:])
            return balance(registry.networks.keys)
        }
        var new = known
        for network in networks {
            guard let id = gossip.swarm.names[network] else { continue }
            new["\(id)"] =
                registry.networks[network] == nil
                ? nil : NetworkBackends(in: network, of: registry, after: known["\(id)"])
        }
        if new != known { board.publish(new) }
    }
}
