package import Base

/// Where connections to the virtual addresses of services go.
extension Registry {
    /// The virtual addresses of a network's services, each with the tasks that a connection may go
    /// to.
    ///
    /// A service without a healthy task has none.
    package func backends(in network: DomainName) -> [IPv4Address: [IPv4Address]] {
        var backends: [IPv4Address: [IPv4Address]] = [:]
        let served = networks[network]?.served.keys.sorted() ?? []
        let directory = directory(of: network)
        // Declared ones come last: the address of a removed service may be theirs by now.
        let removed = served.filter { directory.service(named: $0) == nil }
        for name in removed + directory.services.filter({ $0.vip != nil }).map(\.name) {
            let (vip, tasks) = balance(of: name, in: network)
            if let vip { backends[vip] = tasks }
        }
        return backends
    }

    /// The virtual IP of each task whose service has one replica, by the task's address.
    func callers(in network: DomainName) -> [IPv4Address: IPv4Address] {
        var all: [IPv4Address: IPv4Address] = [:]
        for service in directory(of: network).services where service.isSingle {
            for place in table(of: network)?.content(of: service.name)?.sources ?? []
            where endpoints[place].service?.id == service.id {
                if let address = endpoints[place].ipv4 { all[address] = service.vip }
            }
        }
        return all
    }

    /// The tasks of a service that a connection to its virtual address may go to.
    package func backends(of service: DomainName, in network: DomainName) -> [IPv4Address] {
        balance(of: service, in: network).backends
    }

    private func balance(
        of service: DomainName,
        in network: DomainName
    ) -> (vip: IPv4Address?, backends: [IPv4Address]) {
        let places = table(of: network)?.content(of: service)?.sources ?? []
        return derivation(of: network).balance(of: service, from: places.map { endpoints[$0] })
    }

    /// All tasks of the service with a virtual address, in order of id.
    package func tasks(behind virtual: IPv4Address, in network: DomainName) -> [Endpoint] {
        sources(of: ReverseName.name(of: .v4(virtual)), in: network)
            .filter { $0.service?.vip4 == virtual }
    }

    /// The addresses of a network's tasks that start or stop, or whose node is suspected.
    package func drainedAddresses(in network: DomainName) -> Set<IPv4Address> {
        let drained = (networks[network]?.endpointPlaces ?? []).lazy.map { [endpoints] in
            endpoints[$0]
        }
        .filter { $0.condition != .active && $0.gossip?.isShadowed != true }
        return Set(drained.compactMap(\.ipv4))
    }
}

extension Registry {
    /// Whether managers have said that a service's tasks on this node come first.
    package func prefersLocal(_ service: DomainName, in network: DomainName) -> Bool {
        directory(of: network).service(named: service)?.prefersLocal ?? false
    }
}
