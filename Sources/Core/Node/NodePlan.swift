package import Base
package import Overlay
package import SwarmCore

/// The backends of virtual addresses, by the ids of the swarm's networks.
package typealias Backends = [String: NetworkBackends]

/// The backends of one network's virtual addresses.
package struct NetworkBackends: Hashable, Sendable {
    package var services: [IPv4Address: [IPv4Address]] = [:]
    /// Addresses of tasks that are being stopped or whose node is suspected; connections to them
    /// go on.
    ///
    /// An address that is neither here nor a backend any more is that of a task that has ended.
    package var draining: Set<IPv4Address> = []

    package init() {}

    /// Whether a virtual address prefers the task with this address.
    func leads(to address: IPv4Address) -> Bool {
        // Unordered: any one will do.
        !draining.contains(address) && services.values.contains { $0.contains(address) }
    }

    /// The addresses of all tasks that may have connections.
    fileprivate var addresses: Set<IPv4Address> {
        // Unordered: the result is a set.
        draining.union(services.values.joined())
    }
}

/// The tables of the node as a whole: managers say which addresses and ports there are, gossip
/// which tasks are healthy.
package struct NodePlan: Hashable, Sendable {
    /// Where virtual addresses and published ports lead.
    package struct Balance: Hashable, Sendable {
        package var services: [OverlayID: [IPv4Address: [IPv4Address]]] = [:]
        package var ports: [NodePort: [IPv4Address]] = [:]
        package var limits: [UInt16: [CIDR]] = [:]
        /// The addresses whose tasks have ended since the last plan.
        package var dead: [OverlayID: Set<IPv4Address>] = [:]
    }

    /// Nil until the backends are known; what the kernel has stays.
    package private(set) var balance: Balance?
    package let mesh: RoutingMesh?
    package let wireGuardPeers: [IPv4Address: WireGuardKey]
    /// Each task's ports behind the published ones.
    package private(set) var taskPorts: [OverlayID: [NodePort: UInt16]] = [:]

    package init(_ assignment: Assignment, _ backends: Backends?, after old: Backends) {
        mesh = assignment.routingMesh
        wireGuardPeers = assignment.wireGuardPeers
        for (id, task) in assignment.tasks {
            taskPorts[OverlayID(id)] = assignment.meshPorts(of: task)
        }
        guard let backends else { return }
        var balance = Balance(ports: assignment.meshPorts(backends))
        balance.limits = assignment.portLimits
        balance.dead = Self.dead(from: old, to: backends)
        // Unordered: the result is a dictionary.
        for (network, new) in backends {
            if let id = OverlayID(network) { balance.services[id] = new.services }
        }
        self.balance = balance
    }

    /// The addresses whose tasks have ended, by their networks.
    package static func dead(from old: Backends, to new: Backends) -> [OverlayID: Set<IPv4Address>]
    {
        var dead: [OverlayID: Set<IPv4Address>] = [:]
        // Unordered: the result is a dictionary.
        for (network, before) in old {
            guard let id = OverlayID(network), before != new[network] else { continue }
            let gone = before.addresses.subtracting(new[network]?.addresses ?? [])
            if !gone.isEmpty { dead[id] = gone }
        }
        return dead
    }
}

extension OverlayID {
    /// The id of a task's container in the data plane.
    package init(_ task: TaskID) {
        guard let id = OverlayID("\(task)") else { preconditionFailure("\(task) is an id") }
        self = id
    }
}
