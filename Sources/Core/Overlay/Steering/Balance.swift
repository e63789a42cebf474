package import Base

/// The backends of virtual IPs, in the order of their numbers.
package typealias VirtualIPs = [IPv4Address: [IPv4Address]]

/// The virtual IPs under which tasks appear to those that they call, by their own addresses.
package typealias Callers = [IPv4Address: IPv4Address]

/// Where the packet filter of a container, or of the mesh, sends new connections.
///
/// One map leads from a service and a number to a backend, another one from a service to the
/// count of its backends.
package struct Balance: Hashable, Sendable {
    /// One for each network, whose containers share its storage; the first with an address counts.
    package var networks: [VirtualIPs]
    /// The same for published ports, which only the mesh balances.
    package var ports: [NodePort: [IPv4Address]]

    /// Without arguments, it has no service.
    package init(networks: [VirtualIPs] = [], ports: [NodePort: [IPv4Address]] = [:]) {
        (self.networks, self.ports) = (networks, ports)
    }

    /// The virtual IPs of all networks.
    package var services: VirtualIPs {
        networks.dropFirst().reduce(networks.first ?? [:]) { $0.merging($1) { first, _ in first } }
    }

    /// Leaves each service without backends those of these addresses that it has had; returns whether it did.
    ///
    /// Gossip's silence does not say that a task has ended, and without a backend every connection fails.
    mutating func keep(
        _ doubted: Set<IPv4Address>,
        of old: Balance,
        besides closed: [NodePort: [CIDR]?]
    ) -> Bool {
        if doubted.isEmpty { return false }
        func kept<Service>(
            _ old: [Service: [IPv4Address]],
            _ new: [Service: [IPv4Address]]
        ) -> [Service: [IPv4Address]] {
            old.mapValues { $0.filter(doubted.contains) }.filter {
                !$0.value.isEmpty && new[$0.key] == []
            }
        }
        let (ofServices, ofPorts) = (
            kept(old.services, services), kept(old.ports, ports).filter { closed[$0.key] == nil }
        )
        if ofServices.isEmpty, ofPorts.isEmpty { return false }
        networks.insert(ofServices, at: 0)
        ports.merge(ofPorts) { $1 }
        return true
    }

    /// Nil if the flow goes to no service.
    func backends(of flow: Flow) -> [IPv4Address]? {
        flow.port.flatMap { ports[$0] } ?? networks.lazy.compactMap { $0[flow.destination] }.first
    }
}
