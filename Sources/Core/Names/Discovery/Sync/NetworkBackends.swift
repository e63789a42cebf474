package import Base

/// The backends of virtual addresses, by the ids of the swarm's networks.
package typealias Backends = [String: NetworkBackends]

/// The backends of one network's virtual addresses.
package struct NetworkBackends: Hashable, Sendable {
    /// What the backends are based on.
    package enum Basis: Hashable, Sendable {
        /// Nothing yet; the kernel keeps those from before the daemon's start.
        case unknown
        /// This node's tasks, while the network's table is on its way.
        case own
        /// The network's table.
        case table
    }

    package var services: [IPv4Address: [IPv4Address]] = [:]
    /// Addresses of tasks that are being stopped or whose node is suspected; connections to them
    /// go on.
    ///
    /// An address that is neither here nor a backend any more is that of a task that has ended.
    package var draining: Set<IPv4Address> = []
    /// The virtual IP that stands for each task of a service with one replica.
    package var callers: [IPv4Address: IPv4Address] = [:]
    package var basis: Basis

    package init(basis: Basis = .table) { self.basis = basis }

    /// The backends of a network, also of services whose last endpoint has gone.
    ///
    /// Containers may still know such a service's address, and are refused at once: until the
    /// network has no service without endpoints any more, or an endpoint has the address.
    package init(
        in network: DomainName,
        of registry: borrowing Registry,
        after old: NetworkBackends?
    ) {
        self.init()
        services = registry.backends(in: network)
        draining = registry.drainedAddresses(in: network)
        callers = registry.callers(in: network)
        // Unordered: the result is a dictionary.
        let gone = (old?.services ?? [:]).keys.filter { [services] in services[$0] == nil }
        if gone.isEmpty || registry.networks[network]?.emptyServices.isEmpty != false { return }
        let taken = Set(registry.allEndpoints(in: network).compactMap(\.ipv4))
        for address in gone where !taken.contains(address) { services[address] = [] }
    }

    /// Whether a virtual address may prefer the task with this address.
    package func leads(to address: IPv4Address) -> Bool {
        if basis == .unknown { return true }
        // Unordered: any one will do.
        return !draining.contains(address) && services.values.contains { $0.contains(address) }
    }

    /// The addresses of all tasks that may have connections.
    package var taskAddresses: Set<IPv4Address> {
        // Unordered: the result is a set.
        draining.union(services.values.joined())
    }
}
