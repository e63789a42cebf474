package import Base

/// The sandboxes, endpoints and networks that the configuration file names.
package struct FileObjects: Sendable {
    package var sandboxes: [Sandbox] = []
    package var endpoints: [Endpoint] = []
    package var networks: [(name: DomainName, subnets: [CIDR])] = []

    package init() {}
}

/// The changes that make the registry's objects of the configuration file those that it names now.
package struct FilePlan: Sendable {
    /// An object that clashes with another one; then nothing may be changed.
    package struct Clash: Error, CustomStringConvertible {
        /// With the object's key in the file and the advice.
        package let description: String

        fileprivate init(_ description: String) { self.description = description }

        fileprivate init(_ key: String, _ name: String, _ why: String) {
            description = "\(key): \(name) is \(why); rename it or remove the other one"
        }
    }

    /// To be applied in order, as one.
    package private(set) var changes: [Change] = []
    /// Networks that the file no longer names: each is to be detached if nothing else is on it.
    package private(set) var removedNetworks: [DomainName] = []

    /// Throws: `Clash` for an object that a command has added under the same name, or that clashes with
    /// another one of the file.
    package init(_ objects: FileObjects, registry: borrowing Registry) throws(Clash) {
        let sandboxes = try Self.sandboxes(objects.sandboxes, registry)
        let endpoints = try Self.endpoints(objects.endpoints, sandboxes, registry)
        changes += sandboxes.removed.map { .removeSandbox($0) }
        changes += objects.networks.map { .attach($0.name, subnets: $0.subnets, origin: .file) }
        changes += sandboxes.added.map { .addSandbox($0) }
        changes += sandboxes.replaced.map { .replaceSandbox($0) }
        changes += endpoints.removed.map { .removeEndpoint($0) }
        if !endpoints.added.isEmpty { changes.append(.addEndpoints(endpoints.added)) }
        let wanted = Set(objects.networks.map { $0.name })
        removedNetworks = registry.networks.keys.sorted().filter { name in
            registry.networks[name]?.explicit == .file && !wanted.contains(name)
        }
    }

    private struct SandboxChanges {
        var removed: [String] = []
        var added: [Sandbox] = []
        /// Those that stay where they are and get another view.
        var replaced: [Sandbox] = []
    }

    private static func sandboxes(
        _ sandboxes: [Sandbox],
        _ registry: borrowing Registry
    ) throws(Clash) -> SandboxChanges {
        var changes = SandboxChanges()
        var kept: Set<String> = []
        var names: Set<String> = []
        var places: Set<Sandbox.Place> = []
        for (index, sandbox) in sandboxes.enumerated() {
            let key = "sandboxes[\(index)]"
            if !names.insert(sandbox.name).inserted {
                throw Clash("\(key).name", sandbox.name, "named twice")
            }
            let old = registry.sandboxes[sandbox.name]
            if old?.origin == .command {
                throw Clash("\(key).name", sandbox.name, "already added by a command")
            }
            let other = registry.occupant(of: sandbox.place).flatMap { registry.sandboxes[$0] }
            let isAnyPort = !sandbox.place.clashes(with: sandbox.place)
            if other?.origin == .command || !isAnyPort && !places.insert(sandbox.place).inserted {
                throw Clash(key, sandbox.name, "at the address of another sandbox")
            }
            if let old, old.place == sandbox.place, old.redirect == sandbox.redirect {
                kept.insert(sandbox.name)
                if old != sandbox { changes.replaced.append(sandbox) }
            } else {
                changes.added.append(sandbox)
            }
        }
        changes.removed = registry.sandboxes.values.filter {
            $0.origin == .file && !kept.contains($0.name)
        }.map { $0.name }.sorted()
        return changes
    }

    private static func endpoints(
        _ endpoints: [Endpoint],
        _ sandboxes: SandboxChanges,
        _ registry: borrowing Registry
    ) throws(Clash) -> (removed: [String], added: [Endpoint]) {
        var wanted: [String: Endpoint] = [:]
        var added: [Endpoint] = []
        // Endpoints of a removed sandbox go with it, even if another sandbox gets its name.
        func isLost(_ endpoint: Endpoint?) -> Bool {
            guard case .sandbox(let name)? = endpoint?.tie else { return false }
            return sandboxes.removed.contains(name)
        }
        for (index, var endpoint) in endpoints.enumerated() {
            let key = "endpoints[\(index)]"
            if wanted[endpoint.id] != nil { throw Clash(key, endpoint.id, "named twice") }
            let old = registry.endpoints[endpoint.id]
            if old?.origin == .command {
                throw Clash(key, endpoint.id, "already added by a command")
            }
            if registry.hasName(of: endpoint, from: .command) {
                throw Clash("\(key).name", "\(endpoint.name)", "already added by a command")
            }
            if let old {
                // The file does not define age and draining, so these stay.
                endpoint.addedAt = old.addedAt
                endpoint.drained = old.drained
                if endpoint.addresses == old.addresses, endpoint.check == old.check {
                    endpoint.health = old.health
                }
                if case .timeToLive = old.tie { endpoint.tie = old.tie }
            }
            wanted[endpoint.id] = endpoint
            if case .sandbox(let name) = endpoint.tie {
                let isKept = registry.sandboxes[name] != nil && !sandboxes.removed.contains(name)
                guard isKept || sandboxes.added.contains(where: { $0.name == name }) else {
                    throw Clash(
                        "\(key).sandbox: there is no sandbox \(name); use one that the file defines"
                    )
                }
            }
            if old != endpoint || isLost(endpoint) { added.append(endpoint) }
        }
        try checkServices(wanted, registry)
        let removed = registry.endpointsOfFile.sorted().filter { id in
            let old = registry.endpoints[id]
            return wanted[id] != old && !isLost(old)
        }
        return (removed, added)
    }

    /// Checks that all endpoints of a service, from the file and from commands, have the same
    /// VIPs.
    private static func checkServices(
        _ wanted: [String: Endpoint],
        _ registry: borrowing Registry
    ) throws(Clash) {
        var modes: [Registry.ServiceKey: [IPAddress]] = [:]
        for endpoint in wanted.values.sorted(by: { $0.id < $1.id }) {
            guard let service = endpoint.service else { continue }
            let key = Registry.ServiceKey(network: endpoint.network, name: service.name)
            let ofCommands = registry.sources(of: service.name, in: endpoint.network).first {
                $0.origin == .command && $0.service?.name == service.name
            }
            let known = modes[key] ?? ofCommands?.service?.virtualAddresses
            if let known, known != service.virtualAddresses {
                let error = RegistryError.serviceClash(
                    service: service.name,
                    network: endpoint.network,
                    has: known,
                    wants: service.virtualAddresses
                )
                throw Clash("endpoints: \(error)")
            }
            modes[key] = service.virtualAddresses
        }
    }
}

extension Registry {
    /// Whether an endpoint of `origin` has the name of this one on its network.
    func hasName(of endpoint: Endpoint, from origin: Origin) -> Bool {
        sources(of: endpoint.name, in: endpoint.network).contains {
            $0.origin == origin && $0.name == endpoint.name
        }
    }
}
