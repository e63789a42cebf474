import Base

/// The names of one service on one network.
package struct ServiceNames: Hashable, Sendable {
    package var id: ServiceID
    /// Empty if the service has left the network.
    package var name = ""
    package var aliases: [String] = []
    /// Empty outside of stacks.
    package var stack = ""
    /// Empty in DNSRR mode.
    package var virtualIPs: [InterfaceAddress] = []
    /// Whether it has one replica.
    package var isSingle = false
    /// The reverse name of its virtual IP and of its task; empty for the usual ones.
    package var reverseName = ""
    /// The alias that means only the first of a project's several replicas; empty without one.
    package var firstReplica = ""

    package init(id: ServiceID) { self.id = id }
}

/// Services of a network, for the nodes that have a task on it.
package struct NetworkNames: Hashable, Sendable {
    package var network: NetworkID
    /// Whether the network has no other services than these.
    package var isComplete = false
    /// In the order of their ids.
    package var services: [ServiceNames] = []

    package init(network: NetworkID) { self.network = network }

    mutating func apply(_ change: NetworkNames) {
        if change.isComplete { services = [] }
        let changed = Set(change.services.map(\.id))
        services.removeAll { changed.contains($0.id) }
        services += change.services.filter { $0.name != "" }
        services.sort { $0.id < $1.id }
        isComplete = true
    }
}

extension Annotations {
    /// The stack that `docker stack deploy` has created the object for; empty for none.
    package var stack: String { labels["com.docker.stack.namespace"] ?? "" }
}

extension Service {
    /// Its names on each of its networks; none once it is being removed.
    var names: [NetworkID: ServiceNames] {
        var all: [NetworkID: ServiceNames] = [:]
        for attachment in spec.attachments where !isPendingDelete {
            guard let network = attachment.network else { continue }
            var names = ServiceNames(id: id)
            (names.name, names.aliases) = (name, attachment.aliases)
            names.stack = spec.annotations.stack
            names.isSingle = spec.mode == .replicated(replicas: 1)
            if names.isSingle, template.value.hasOwnInterfaces {
                names.reverseName =
                    attachment.aliases.first { $0 == spec.annotations.containerName(1) }
                    ?? attachment.aliases.first { $0 == spec.annotations.composeName } ?? name
            }
            if case .replicated(2...)? = spec.mode, spec.annotations.isProject,
                spec.annotations.labels[ServiceLabel.projectContainer] == nil
            {
                let first = spec.annotations.containerName(1)
                if attachment.aliases.contains(first) { names.firstReplica = first }
            }
            names.virtualIPs = (endpoint?.virtualIPs ?? []).filter { $0.network == network }
                .map(\.address)
            all[network] = names
        }
        return all
    }
}

/// What nodes have to learn of the names on their networks, between two states.
///
/// A node gets all names of a network with its first live task there, and then each change.
struct NameNews {
    private let state: ClusterState
    /// The changes for each node.
    private(set) var byNode: [NodeID: [NetworkNames]] = [:]
    private var wholeNetworks: [NetworkID: NetworkNames] = [:]

    /// `renamed`: the services whose names may differ.
    init(from old: ClusterState, to state: ClusterState, renamed: Set<ServiceID>) {
        self.state = state
        var byNetwork: SortedMap<NetworkID, NetworkNames> = SortedMap()
        for id in renamed.sorted() {
            let (before, after) = (old.find(id)?.value.names ?? [:], state.find(id)?.value.names)
            for network in Set(before.keys).union((after ?? [:]).keys).sorted()
            where before[network] != after?[network] {
                if byNetwork[network] == nil { byNetwork[network] = NetworkNames(network: network) }
                byNetwork.modify(network) {
                    $0.services.append(after?[network] ?? ServiceNames(id: id))
                }
            }
        }
        for (network, names) in byNetwork {
            let placed = state.sharedTasks(on: network).filter { $0.value.observed >= .assigned }
            for node in Set(placed.compactMap { $0.value.node }).sorted() {
                byNode[node, default: []].append(names)
            }
        }
    }

    /// All names of the networks on which a node has its first live task.
    mutating func names(for new: Assignment, after old: [Shared<SwarmTask>]) -> [NetworkNames] {
        var networks = new.liveNetworks
        for task in old
        where !networks.isEmpty && task.value.observed >= .assigned && task.value.isLive {
            networks.subtract(task.value.attachments.map { $0.network })
        }
        return networks.sorted().map { network in
            if let known = wholeNetworks[network] { return known }
            var names = NetworkNames(network: network)
            names.isComplete = true
            names.services = state.services(on: network).compactMap { $0.names[network] }
            wholeNetworks[network] = names
            return names
        }
    }
}

extension Assignment {
    /// The networks of the tasks that have not ended, without the ingress network.
    package var liveNetworks: Set<NetworkID> {
        var ids: Set<NetworkID> = []
        for (_, task) in tasks where task.isLive {
            for place in task.attachments where networks[place.network]?.spec.isIngress == false {
                ids.insert(place.network)
            }
        }
        return ids
    }
}
