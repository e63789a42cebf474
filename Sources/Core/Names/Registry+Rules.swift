import Base

/// Checks of changes.
extension Registry {
    func check(_ sandbox: Sandbox) throws(RegistryError) {
        if sandboxes[sandbox.name] != nil { throw .sandboxExists(sandbox.name) }
        if sandboxes.count >= Self.sandboxesMax {
            throw .tooManySandboxes(limit: Self.sandboxesMax)
        }
        try check(networks: sandbox)
        if let other = occupants[sandbox.place] { throw .placeTaken(by: other) }
    }

    func check(replacement sandbox: Sandbox) throws(RegistryError) {
        let old = try self.sandbox(sandbox.name)
        if old.place != sandbox.place || old.redirect != sandbox.redirect {
            throw .placeChanged(sandbox.name)
        }
        try check(networks: sandbox)
    }

    func check(networks sandbox: Sandbox) throws(RegistryError) {
        if sandbox.networks.isEmpty { throw .noNetworks(sandbox.name) }
        if Set(sandbox.networks).count != sandbox.networks.count {
            throw .repeatedNetwork(sandbox.name)
        }
    }

    /// `replaced`: the ids of own endpoints that are removed in the same step.
    func check(_ list: [Endpoint], replacing replaced: Set<String> = []) throws(RegistryError) {
        var leaving: [ServiceKey: Int] = [:]
        for endpoint in replaced.sorted().compactMap({ endpoints[$0] }) {
            guard let service = endpoint.service else { continue }
            leaving[ServiceKey(network: endpoint.network, name: service.name), default: 0] += 1
        }
        if endpoints.count + list.count - replaced.count > Self.endpointsMax {
            throw .tooManyEndpoints(limit: Self.endpointsMax)
        }
        var fresh: Set<String> = []
        var modes: [ServiceKey: [IPAddress]] = [:]
        for endpoint in list {
            let isUsed = endpoints.place(of: endpoint.id) != nil && !replaced.contains(endpoint.id)
            if isUsed || !fresh.insert(endpoint.id).inserted {
                throw .endpointExists(endpoint.id)
            }
            if !endpoint.leadsSomewhere, !endpoint.isContainer { throw .noAddress(endpoint.id) }
            // The swarm's managers decide between tasks that disagree.
            if case .sandbox(let name) = endpoint.tie, try sandbox(name).owner != nil { continue }
            guard let service = endpoint.service else { continue }
            let key = ServiceKey(network: endpoint.network, name: service.name)
            let known = modes[key] ?? virtualAddresses(of: key, without: leaving[key] ?? 0)
            if let known, known != service.virtualAddresses {
                throw .serviceClash(
                    service: service.name,
                    network: endpoint.network,
                    has: known,
                    wants: service.virtualAddresses
                )
            }
            modes[key] = service.virtualAddresses
        }
    }

    func checkDetach(_ network: DomainName) throws(RegistryError) {
        guard let state = networks[network], state.isInUse else { throw .noNetwork(network) }
        if state.sandboxCount > 0 || state.endpointCount > 0 {
            throw .networkInUse(
                network,
                sandboxes: state.sandboxCount,
                endpoints: state.endpointCount
            )
        }
    }

    /// The VIPs of a service on a network: [] for DNSRR, nil when it has no task on this node.
    ///
    /// Bindings from other nodes are not checked here; `ServiceSettlement` resolves conflicts with
    /// them.
    private func virtualAddresses(of key: ServiceKey, without leaving: Int) -> [IPAddress]? {
        guard let state = networks[key.network]?.served[key.name], state.ownCount > leaving else {
            return nil
        }
        return state.virtualAddresses
    }
}
