package import Base

/// A service on one network, as the swarm's managers know it.
package struct DeclaredService: Hashable, Sendable {
    package var id: String
    package var name: DomainName
    package var aliases: [DomainName] = []
    /// Nil in DNSRR mode.
    package var vip: IPv4Address?
    /// Empty outside of stacks.
    package var stack = ""
    /// Whether it has `waggle.balance=local`; a node without a task of it may not know that.
    package var prefersLocal = false
    /// Whether it has one replica.
    package var isSingle = false
    /// The target of the PTR records of its virtual IP and of its tasks; nil for their own names.
    package var reverseName: DomainName?
    /// The alias that leads only to the task in slot 1, such as `shop-web-1`; nil with one replica.
    ///
    /// Managers decide this, so that the name follows a change of scale without new tasks.
    package var firstReplica: DomainName?

    package init(id: String, name: DomainName) {
        self.id = id
        self.name = name
    }

    /// The name that has a task's slot in place of the 1 of `firstReplica`, if the task answers to it.
    func replicaName(of task: Endpoint) -> DomainName? {
        guard let firstReplica, task.name.bytes.starts(with: name.bytes) else { return nil }
        let rest = task.name.bytes.dropFirst(name.bytes.count)
        let slot = String(decoding: rest.dropFirst().prefix(Int(rest.first ?? 0)), as: UTF8.self)
        if slot == "1" { return firstReplica }
        return task.taskAliases.first { "\($0)" == "\(firstReplica)".dropLast() + slot }
    }

    /// Every name that exists because of the service.
    var names: [DomainName] {
        let own = [name] + aliases
        return own + own.compactMap(SpecialNames.tasks)
            + [vip].compactMap { $0.map { ReverseName.name(of: .v4($0)) } }
    }
}

/// The services of one network.
///
/// Gossip only tells of tasks. This gives a service its name before it has a task, and decides
/// between tasks of an old and a new service of the same name.
package struct ServiceDirectory: Sendable {
    /// In the order in which they were declared.
    let services: [DeclaredService]
    /// Whether managers have declared the services, also if there are none.
    let isOfSwarm: Bool
    let subnets: [CIDR]
    private var placesByName: [DomainName: [Int]] = [:]

    package init(_ declared: [DeclaredService]? = nil, subnets: [CIDR] = []) {
        (services, isOfSwarm, self.subnets) = (declared ?? [], declared != nil, subnets.sorted())
        for (place, service) in services.enumerated() {
            for name in service.names { placesByName[name, default: []].append(place) }
        }
    }

    /// The services that have a name, also as an alias, `tasks.SERVICE` or a reverse name.
    func services(with name: DomainName) -> [DeclaredService] {
        placesByName.isEmpty ? [] : placesByName[name]?.map { services[$0] } ?? []
    }

    /// Every name that exists because of a service.
    package var serviceNames: Set<DomainName> { Set(placesByName.keys) }

    /// Whether an endpoint joins one of the services on purpose, by its id or its virtual IP.
    package func hasService(of endpoint: Endpoint) -> Bool {
        guard let own = endpoint.service, let declared = service(named: own.name) else {
            return false
        }
        return own.id == declared.id || own.vip4 != nil && own.vip4 == declared.vip
    }

    func service(named name: DomainName) -> DeclaredService? {
        if placesByName.isEmpty { return nil }
        return placesByName[name]?.first { services[$0].name == name }.map { services[$0] }
    }
}

extension Registry {
    package func directory(of network: DomainName) -> ServiceDirectory {
        discovery.directories[network] ?? ServiceDirectory()
    }

    /// Replaces the services of all networks of the swarm; this attaches the node to none of them.
    package mutating func declare(
        _ all: [DomainName: [DeclaredService]],
        subnets: [DomainName: [CIDR]] = [:]
    ) -> Effect {
        var effect = Effect()
        for network in Set(all.keys).union(discovery.directories.keys).sorted() {
            let (old, new) = (directory(of: network).services, all[network] ?? [])
            let blocks = subnets[network]?.sorted() ?? []
            let isSameNetwork =
                discovery.directories[network]?.subnets == all[network].map { _ in blocks }
            if old == new, isSameNetwork { continue }
            discovery.directories[network] = all[network].map {
                ServiceDirectory($0, subnets: blocks)
            }
            guard let state = networks[network] else { continue }
            if !isSameNetwork {
                if state.explicit == nil { declare(blocks, of: network, &effect) }
                for task in allEndpoints(in: network) where !task.ports.isEmpty {
                    touch(task, &effect)
                }
                for name in state.emptyServices.keys.sorted() {
                    touch(ServiceKey(network: network, name: name), &effect)
                }
            }
            let (before, after) = (Set(old), Set(new))
            let changed = old.filter { !after.contains($0) } + new.filter { !before.contains($0) }
            for service in changed {
                touch(service.names, of: network, &effect)
                // Its tasks may have aliases that the service has no more.
                let tasks = sources(of: service.name, in: network)
                let hasReverseNames = service.reverseName ?? service.firstReplica != nil
                for task in tasks where !task.ports.isEmpty || hasReverseNames {
                    touch(task, &effect)
                }
                let names = tasks.flatMap(\.aliases)
                touch(names + names.compactMap(SpecialNames.tasks), of: network, &effect)
            }
        }
        flush()
        return effect
    }
}
