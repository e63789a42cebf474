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
    private var callers: [OverlayID: Callers] = [:]
    package let ports: [NodePort: [IPv4Address]]
    package let limits: [NodePort: [CIDR]]
    /// The addresses of the tasks that have left the tables since `old`.
    package let gone: [OverlayID: Set<IPv4Address>]
    var peers: [OverlayID: [OverlayPeer]] = [:]
    var spared: Set<IPAddress> = []
    /// The nodes whose endpoints stay as a last resort while they are silent.
    package internal(set) var trusted: Set<IPAddress> = []

    /// Without peers.
    package init(_ assignment: Assignment, _ backends: Backends, after old: Backends) {
        // Tasks on other nodes have not ended just because one here is preferred.
        gone = Self.dead(from: old, to: backends)
        let backends = assignment.preferringLocal(backends)
        (ports, limits) = (assignment.meshPorts(backends), assignment.meshLimits)
        // Unordered: the result is a dictionary.
        for (network, new) in backends {
            guard let id = OverlayID(network) else { continue }
            services[id] = new.services
            if !new.callers.isEmpty { callers[id] = new.callers }
            if new.basis == .unknown { unknown.insert(id) }
        }
    }

    /// Replaces the peers and backends of the tables.
    package func write(to tables: inout OverlayTables) {
        (tables.peers, tables.cautions.spared) = (peers, spared)
        (tables.services, tables.unknownServices) = (services, unknown)
        (tables.ports, tables.limits) = (ports, limits)
        tables.cautions.callers = callers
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

extension Assignment {
    /// Leaves each service with `waggle.balance=local` its backends on this node, if it has any.
    fileprivate func preferringLocal(_ backends: Backends) -> Backends {
        var chosen = backends
        // Unordered: each service has its own addresses.
        for (id, service) in services where service.prefersLocal {
            let places = allTasks.filter { $0.service == id && $0.isLive }.flatMap(\.attachments)
            for virtual in service.virtualIPs {
                guard case .v4(let address) = virtual.address.address,
                    let known = backends["\(virtual.network)"]
                else { continue }
                let own = Set(
                    places.filter { $0.network == virtual.network }.flatMap(\.addresses).map(
                        \.address
                    )
                )
                let local = (known.services[address] ?? []).filter {
                    own.contains(.v4($0)) && !known.draining.contains($0)
                }
                if !local.isEmpty { chosen["\(virtual.network)"]?.services[address] = local }
            }
        }
        return chosen
    }
}
