package import Base

/// Finds sandboxes and endpoints.
extension Registry {
    package func table(of network: DomainName) -> NetworkTable? {
        networks[network].map { tables[$0.table] }
    }

    package func sandbox(_ name: String) throws(RegistryError) -> Sandbox {
        guard let sandbox = sandboxes[name] else { throw .noSandbox(name) }
        return sandbox
    }

    /// The sandbox at a place that only one sandbox can have.
    package func occupant(of place: Sandbox.Place) -> String? { occupants[place] }

    package func endpoint(_ id: String) throws(RegistryError) -> Endpoint {
        guard let endpoint = endpoints[id] else { throw .noEndpoint(id) }
        return endpoint
    }

    /// The own endpoints of a network, or of all networks, in order of id.
    package func endpoints(in network: DomainName? = nil) -> [Endpoint] {
        guard let network else { return endpoints.ids.compactMap { endpoints[$0] } }
        return allEndpoints(in: network).filter { $0.gossip == nil }
    }

    /// All endpoints that give names to a network, remote ones included, in order of id.
    package func allEndpoints(in network: DomainName) -> [Endpoint] {
        let list = (networks[network]?.endpointPlaces.sorted() ?? []).map { endpoints[$0] }
        return list.filter { $0.gossip?.isShadowed != true }.sorted { Self.precedes($0, $1) }
    }

    /// Orders by id, own endpoints first.
    static func precedes(_ left: Endpoint, _ right: Endpoint) -> Bool {
        if left.id != right.id { return left.id < right.id }
        return left.gossip == nil && right.gossip != nil
    }

    /// The endpoints tied to a sandbox.
    package func endpoints(ofSandbox name: String) -> [Endpoint] {
        tied.places(ofSandbox: name).map { endpoints[$0] }.sorted { $0.id < $1.id }
    }

    /// The endpoints tied to a process.
    package func endpoints(ofProcess pid: Int32) -> [Endpoint] {
        tied.places(ofProcess: pid).map { endpoints[$0] }.sorted { $0.id < $1.id }
    }

    /// The endpoints that give a name its records, in no particular order.
    func unsortedSources(of name: DomainName, in network: DomainName) -> [Endpoint] {
        table(of: network)?.content(of: name)?.sources.map { endpoints[$0] } ?? []
    }

    /// The containers of this node whose address a container of another node has too.
    package var addressClashes: [(own: Endpoint, other: Endpoint, address: IPAddress)] {
        var clashes: [(own: Endpoint, other: Endpoint, address: IPAddress)] = []
        for own in endpoints.containerIDs.sorted().compactMap({ endpoints[$0] }) {
            for address in own.addresses {
                let other = sources(of: ReverseName.name(of: address), in: own.network).first {
                    $0.gossip != nil && !$0.isSuspected && $0.isContainer
                }
                if let other { clashes.append((own, other, address)) }
            }
        }
        return clashes
    }
}
