package import Base
package import Names
package import Overlay
package import SwarmCore

/// Where a node's packets go: managers say which addresses and ports there are, gossip which tasks
/// are healthy and where they run.
package struct NodeBackends: Hashable, Sendable {
    private var services: [OverlayID: VirtualIPs] = [:]
    /// The networks on which the kernel keeps the backends that it has.
    private(set) var unknown: Set<OverlayID> = []
    package let ports: [NodePort: [IPv4Address]]
    package let limits: [NodePort: [CIDR]]
    /// The addresses of the tasks that have left the tables since `old`.
    package let gone: [OverlayID: Set<IPv4Address>]
    var peers: [OverlayID: [OverlayPeer]] = [:]
    var spared: Set<IPAddress> = []

    /// Without peers.
    package init(_ assignment: Assignment, _ backends: Backends, after old: Backends) {
        (ports, limits) = (assignment.meshPorts(backends), assignment.meshLimits)
        gone = Self.dead(from: old, to: backends)
        // Unordered: the result is a dictionary.
        for (network, new) in backends {
            guard let id = OverlayID(network) else { continue }
            services[id] = new.services
            if new.basis == .unknown { unknown.insert(id) }
        }
    }

    /// Replaces the peers and backends of the tables.
    package func write(to tables: inout OverlayTables) {
        (tables.peers, tables.cautions.spared) = (peers, spared)
        (tables.services, tables.unknownServices) = (services, unknown)
        (tables.ports, tables.limits) = (ports, limits)
    }

    /// The addresses whose tasks have ended, by their networks.
    package static func dead(from old: Backends, to new: Backends) -> [OverlayID: Set<IPv4Address>]
    {
        var dead: [OverlayID: Set<IPv4Address>] = [:]
        // Unordered: the result is a dictionary.
        for (network, before) in old {
            guard let id = OverlayID(network), before != new[network],
                new[network]?.basis != .unknown
            else { continue }
            let gone = before.taskAddresses.subtracting(new[network]?.taskAddresses ?? [])
            if !gone.isEmpty { dead[id] = gone }
        }
        return dead
    }
}
