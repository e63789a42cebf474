import Base

/// The free IPv4 addresses of a network.
///
/// The tasks of a lost node keep their addresses, so their successors need as many more.
package struct NetworkRoom: Hashable, Sendable {
    /// The network's name.
    package let name: String
    package let free: Int
    /// That the network is filling up, and what to do; it comes while a failover still fits.
    package private(set) var warning: Problem?

    /// Those of all networks that have addresses, by name.
    package static func all(in state: ClusterState) -> [NetworkRoom] {
        state.allNetworks.compactMap { NetworkRoom($0, state) }.sorted { $0.name < $1.name }
    }

    private init?(_ network: Network, _ state: ClusterState) {
        let pools = (state.ipamState.pools.map[network.id]?.pools ?? [])
            .filter { !$0.subnet.block.network.isV6 }
        if pools.isEmpty { return nil }
        let (size, used) = (pools.map(\.capacity).reduce(0, +), pools.map(\.used).reduce(0, +))
        (name, free) = (network.name, size - used)
        // A tenth of the network, and at least one more service with a task.
        let reserve = max(2, size / 10)
        guard free < used + reserve else { return }
        var counts: [NodeID?: Int] = [:]
        for task in state.tasks(on: network.id) where task.slot > 0 && task.desired <= .running {
            if task.node != nil { counts[task.node, default: 0] += 1 }
        }
        let needed = state.allNodes.count > 1 ? counts.values.max() ?? 0 : 0
        guard free < needed + reserve else { return }
        let failover = needed == 0 ? "" : ", and the loss of a node needs \(needed)"
        let fix =
            network.spec.isIngress
            ? "publish some ports with mode=host, or create it again with a larger --subnet"
            : "create a network with a larger --subnet, and move services there"
        warning =
            Problem(
                .fullNetwork,
                "network \(name) is filling up: \(free) of \(size) addresses are free\(failover)",
                fix: fix
            )
    }
}

extension SwarmTask {
    /// Whether the task's state is unknown, because it was running when its node went down.
    package func isLost(in state: borrowing ClusterState) -> Bool {
        guard observed == .running, let node else { return false }
        return state.find(node)?.value.status.state == .down
    }
}
