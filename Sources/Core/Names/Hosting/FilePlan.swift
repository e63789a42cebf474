package import Base

/// The sandboxes, endpoints and networks that the configuration file names.
package struct FileObjects: Sendable {
    package var sandboxes: [Sandbox] = []
    package var endpoints: [Endpoint] = []
    package var networks: [(name: DomainName, subnets: [CIDR])] = []
    /// The addresses that its other keys make the daemon listen at, by those keys.
    package var listeners: [(key: String, address: SocketEndpoint)] = []

    package init() {}
}

/// The changes that make the registry's objects of the configuration file those that it names now.
///
/// An object of a command that clashes with the file is displaced. Endpoints that only share a name do not clash.
package struct FilePlan: Sendable {
    /// An object that clashes with another one of the file; then nothing may be changed.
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
    /// The objects of commands that `changes` remove.
    private(set) var displaced = DisplacedObjects()
    private let claims: FileClaims

    /// Throws: `Clash` for an object that clashes with another one of the file.
    package init(_ objects: FileObjects, registry: borrowing Registry) throws(Clash) {
        claims = FileClaims(objects)
        displaced = claims.displaced(in: registry)
        let sandboxes = try Self.sandboxes(objects.sandboxes, registry)
        let endpoints = try Self.endpoints(objects.endpoints, sandboxes, displaced, registry)
        changes += displaced.endpointsByID.keys.sorted().map { .removeEndpoint($0) }
        changes += (displaced.sandboxesByName.keys.sorted() + sandboxes.removed).map {
            .removeSandbox($0)
        }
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

    /// Why the file leaves no room for a command's sandbox; nil if it does.
    func clash(with sandbox: Sandbox) -> String? { claims.clash(with: sandbox) }

    /// The same for an endpoint.
    func clash(with endpoint: Endpoint) -> String? { claims.clash(with: endpoint) }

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
            let old = registry.sandboxes[sandbox.name].flatMap { $0.origin == .file ? $0 : nil }
            let isAnyPort = !sandbox.place.clashes(with: sandbox.place)
            if !isAnyPort, !places.insert(sandbox.place).inserted {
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
        _ displaced: DisplacedObjects,
        _ registry: borrowing Registry
    ) throws(Clash) -> (removed: [String], added: [Endpoint]) {
        var named = Set<String>(minimumCapacity: endpoints.count)
        var (added, changed) = ([Endpoint](), Set<String>())
        // Endpoints of a removed sandbox go with it, even if another sandbox gets its name.
        func isLost(_ endpoint: Endpoint?) -> Bool {
            guard case .sandbox(let name)? = endpoint?.tie else { return false }
            return sandboxes.removed.contains(name) || displaced.sandboxesByName[name] != nil
        }
        for (index, var endpoint) in endpoints.enumerated() {
            var key: String { "endpoints[\(index)]" }
            if !named.insert(endpoint.id).inserted { throw Clash(key, endpoint.id, "named twice") }
            let old = registry.endpoints[endpoint.id].flatMap { $0.origin == .file ? $0 : nil }
            if let old {
                // The file does not define age and draining, so these stay.
                endpoint.addedAt = old.addedAt
                endpoint.drained = old.drained
                if endpoint.addresses == old.addresses, endpoint.check == old.check {
                    endpoint.health = old.health
                }
                if case .timeToLive = old.tie { endpoint.tie = old.tie }
            }
            if old != nil, old != endpoint { changed.insert(endpoint.id) }
            if case .sandbox(let name) = endpoint.tie {
                let isKept = registry.sandboxes[name] != nil && !isLost(endpoint)
                guard isKept || sandboxes.added.contains(where: { $0.name == name }) else {
                    throw Clash(
                        "\(key).sandbox: there is no sandbox \(name); use one that the file defines"
                    )
                }
            }
            if old != endpoint || isLost(old) { added.append(endpoint) }
        }
        try checkServices(endpoints)
        let removed = registry.endpointsOfFile.subtracting(named).union(changed).sorted().filter {
            !isLost(registry.endpoints[$0])
        }
        return (removed, added)
    }

    /// Checks that the file's endpoints of a service have the same VIPs.
    private static func checkServices(_ listed: [Endpoint]) throws(Clash) {
        var modes: [Registry.ServiceKey: [IPAddress]] = [:]
        for endpoint in listed {
            guard let service = endpoint.service else { continue }
            let key = Registry.ServiceKey(network: endpoint.network, name: service.name)
            if let known = modes[key], known != service.virtualAddresses {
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
