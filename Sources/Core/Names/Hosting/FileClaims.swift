import Base

/// What the configuration file takes for itself: names of sandboxes, addresses, ids and virtual IPs.
struct FileClaims: Sendable {
    private let sandboxNames: Set<String>
    /// What listens at each place that is no address.
    private var places: [Sandbox.Place: String] = [:]
    /// What listens at each port.
    private var ports: [UInt16: [(address: IPAddress, owner: String)]] = [:]
    private let ids: Set<String>
    private var services: [Registry.ServiceKey: [IPAddress]] = [:]

    init(_ objects: FileObjects) {
        sandboxNames = Set(objects.sandboxes.map(\.name))
        ids = Set(objects.endpoints.map(\.id))
        let listeners =
            objects.sandboxes.map { ($0.place, "the sandbox \($0.name)") }
            + objects.listeners.map { (Sandbox.Place.address($0.address), $0.key) }
        for (place, owner) in listeners {
            if case .address(let endpoint) = place {
                ports[endpoint.port, default: []].append((endpoint.address, owner))
            } else {
                places[place] = owner
            }
        }
        // The kernel chooses a free port for each of these.
        ports[0] = nil
        for endpoint in objects.endpoints {
            guard let service = endpoint.service else { continue }
            services[Registry.ServiceKey(network: endpoint.network, name: service.name)] =
                service.virtualAddresses
        }
    }

    func clash(with sandbox: Sandbox) -> String? {
        if sandboxNames.contains(sandbox.name) {
            return "the configuration file has a sandbox of that name"
        }
        var owner = places[sandbox.place]
        if case .address(let own) = sandbox.place {
            owner =
                ports[own.port]?.first { other, _ in
                    other == own.address
                        || other.isV6 == own.address.isV6
                            && (other.isUnspecified || own.address.isUnspecified)
                }?.owner
        }
        return owner.map { "\($0) of the configuration file has its address" }
    }

    func clash(with endpoint: Endpoint) -> String? {
        if ids.contains(endpoint.id) {
            return "the configuration file has an endpoint with that id"
        }
        guard let service = endpoint.service,
            let wanted = services[
                Registry.ServiceKey(network: endpoint.network, name: service.name)
            ],
            wanted != service.virtualAddresses
        else { return nil }
        return
            "the configuration file gives its service \(service.name) \(wanted.isEmpty ? "no" : "another") virtual IP"
    }

    /// The objects of commands that have to make room for those of the file.
    func displaced(in registry: borrowing Registry) -> DisplacedObjects {
        var displaced = DisplacedObjects()
        var room = Registry.sandboxesMax - sandboxNames.count
        for (_, sandbox) in registry.sandboxes.sorted(by: { $0.key < $1.key })
        where sandbox.origin == .command {
            let isFull =
                room <= 0 ? "\(RegistryError.tooManySandboxes(limit: Registry.sandboxesMax))" : nil
            guard let reason = clash(with: sandbox) ?? isFull else {
                room -= 1
                continue
            }
            displaced.add(sandbox, because: reason)
            for endpoint in registry.endpoints(ofSandbox: sandbox.name)
            where endpoint.origin == .command {
                displaced.add(endpoint, because: reason)
            }
        }
        let others = registry.endpoints.count - registry.endpointsOfFile.count
        if others == 0 { return displaced }
        var rivals = ids.subtracting(registry.endpointsOfFile).sorted().compactMap {
            registry.endpoints[$0]
        }
        for key in services.keys.sorted() {
            rivals += registry.sources(of: key.name, in: key.network)
        }
        for endpoint in rivals where endpoint.origin == .command && endpoint.gossip == nil {
            if let reason = clash(with: endpoint) { displaced.add(endpoint, because: reason) }
        }
        if case let surplus = others + ids.count - Registry.endpointsMax, surplus > 0 {
            for endpoint in registry.endpoints().filter({ $0.origin == .command }).suffix(surplus) {
                displaced.add(
                    endpoint,
                    because: "\(RegistryError.tooManyEndpoints(limit: Registry.endpointsMax))"
                )
            }
        }
        return displaced
    }
}
