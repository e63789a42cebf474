package import Base
package import Names
package import Overlay
package import SwarmCore

/// The tables of the node as a whole: managers say which addresses and ports there are, gossip
/// which tasks are healthy.
package struct NodePlan: Hashable, Sendable {
    /// Where virtual addresses and published ports lead.
    package struct Balance: Hashable, Sendable {
        package var services: [OverlayID: [IPv4Address: [IPv4Address]]] = [:]
        /// The networks on which the kernel keeps the backends that it has.
        package var unknown: Set<OverlayID> = []
        package var ports: [NodePort: [IPv4Address]] = [:]
        package var limits: [NodePort: [CIDR]] = [:]
        /// The addresses whose tasks have ended since the last plan.
        package var dead: [OverlayID: Set<IPv4Address>] = [:]
    }

    /// Nil until the backends are known; what the kernel has stays.
    package private(set) var balance: Balance?
    /// A change makes a new plan, for `Assignment.limitPorts`.
    private let hostLimits: [TaskPortLimit]
    package let mesh: RoutingMesh?
    package let wireGuardPeers: [IPv4Address: WireGuardKey]
    /// Each task's ports behind the published ones.
    package private(set) var taskPorts: [OverlayID: [NodePort: UInt16]] = [:]

    package init(_ assignment: Assignment, _ backends: Backends?, after old: Backends) {
        hostLimits = assignment.hostLimits
        mesh = assignment.routingMesh
        wireGuardPeers = assignment.wireGuardPeers
        for (id, task) in assignment.tasks {
            taskPorts[OverlayID(id)] = assignment.meshPorts(of: task)
        }
        guard let backends else { return }
        var balance = Balance(ports: assignment.meshPorts(backends))
        balance.limits = assignment.meshLimits
        balance.dead = Self.dead(from: old, to: backends)
        // Unordered: the result is a dictionary.
        for (network, new) in backends {
            guard let id = OverlayID(network) else { continue }
            balance.services[id] = new.services
            if new.basis == .unknown { balance.unknown.insert(id) }
        }
        self.balance = balance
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

extension OverlayID {
    /// The id of a task's container in the data plane.
    package init(_ task: TaskID) {
        guard let id = OverlayID("\(task)") else { preconditionFailure("\(task) is an id") }
        self = id
    }
}
