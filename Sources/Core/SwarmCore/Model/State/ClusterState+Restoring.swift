import Base

/// Restores a state from its objects; indexes and IPAM state follow from them.
///
/// Objects come in the order of their dependencies: cluster, networks, secrets and configs,
/// services, nodes, tasks. The allocation memory comes last.
extension ClusterState {
    package init(applied: Version, rules: RulesVersion) {
        self.init()
        self.applied = applied
        rulesVersion = rules
    }

    /// Takes the applied index of `other`, for comparisons that ignore the position in the log.
    package mutating func forgetApplied(_ other: ClusterState) { applied = other.applied }

    package mutating func restore(_ cluster: Cluster) {
        self.cluster = Shared(cluster)
    }

    package mutating func restore(_ network: Network) {
        if let subnets = network.subnets, !subnets.isEmpty {
            ipamState.take(
                subnets,
                for: network.id,
                reserved: network.spec.reservedAddresses,
                pools: []
            )
        }
        write(network, over: nil, Self.stampOfRestoring)
        changes.removeAll()
    }

    package mutating func restore(_ secret: Secret) {
        write(secret, over: nil, Self.stampOfRestoring)
        changes.removeAll()
    }

    package mutating func restore(_ config: Config) {
        write(config, over: nil, Self.stampOfRestoring)
        changes.removeAll()
    }

    package mutating func restore(_ service: Service) {
        ipamState.take(service.endpoint?.ports ?? [], for: service.id)
        for address in service.endpoint?.virtualIPs ?? [] {
            _ = ipamState.take(address.address.address, in: address.network)
        }
        write(service, over: nil, Self.stampOfRestoring)
        changes.removeAll()
    }

    package mutating func restore(_ node: Node) {
        for place in node.attachments {
            for address in place.addresses {
                _ = ipamState.take(address.address, in: place.network)
            }
        }
        write(node, over: nil, Self.stampOfRestoring)
        changes.removeAll()
    }

    /// Restores all tasks, in the order of their ids.
    ///
    /// Each index is filled in its own order, so that consecutive entries are close in memory.
    package mutating func restore(_ all: [Shared<SwarmTask>]) {
        for task in all {
            tasks.updateValue(task)
            moveOnNetworks(nil, task, Self.stampOfRestoring)
        }
        let places = all.map { task in
            Pair(Pair(task.value.service ?? .none, task.value.slot), task.id)
        }
        for place in places.sorted() {
            list(place.second, of: place.first.first, slot: place.first.second)
        }
        let homes = all.compactMap { task in task.value.node.map { Pair($0, task.id) } }
        for home in homes.sorted() { change(home.first) { $0.tasks.insert(home.second) } }
    }

    package mutating func restore(_ memory: AllocationMemory) {
        ipamState.restore(memory)
    }

    /// Requests come in the order of their versions.
    package mutating func restore(_ request: RecentRequests.Entry) {
        requests.remember(request)
    }

    /// A placeholder: restored objects keep their own versions, and nothing is released during a
    /// restore.
    private static var stampOfRestoring: Stamp { Stamp(version: .zero, time: .zero) }

    /// Returns tasks after `id`, in order, without copies.
    package func tasks(after id: TaskID, max: Int) -> [Shared<SwarmTask>] {
        var found: [Shared<SwarmTask>] = []
        found.reserveCapacity(max)
        for (key, task) in tasks.from(id) where key != id {
            found.append(task)
            if found.count == max { break }
        }
        return found
    }
}
