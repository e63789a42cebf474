import Base

/// The objects that commands had added before a restart, replayed from their changes.
package struct SavedObjects: Sendable {
    private var subnetsByNetwork: [DomainName: [CIDR]] = [:]
    private var overlays: [DomainName: String] = [:]
    private var sandboxesByName: [String: Sandbox] = [:]
    private var endpointsByID: [String: Endpoint] = [:]
    /// Services that were known and had no tasks.
    package private(set) var services: [Registry.ServiceKey] = []

    package init() {}

    /// The changes that add the networks and sandboxes again.
    var changes: [Change] {
        let named = overlays.sorted { $0.key < $1.key }.map {
            Change.setOverlay($0.key, id: $0.value)
        }
        return subnetsByNetwork.sorted { $0.key < $1.key }.map {
            .attach($0.key, subnets: $0.value, origin: .command)
        } + sandboxesByName.values.sorted { $0.name < $1.name }.map { Change.addSandbox($0) }
            + named
    }

    /// The endpoints, by id.
    var endpoints: [Endpoint] { endpointsByID.values.sorted { $0.id < $1.id } }

    /// Replays a change that was accepted.
    package mutating func take(_ change: Change) {
        switch change {
        case .addSandbox(let sandbox), .replaceSandbox(let sandbox):
            sandboxesByName[sandbox.name] = sandbox
        case .removeSandbox(let name):
            sandboxesByName[name] = nil
            for id in endpointsByID.filter({ $0.value.tie == .sandbox(name) }).keys.sorted() {
                remove(endpoint: id)
            }
        case .addEndpoints(let list):
            for endpoint in list { endpointsByID[endpoint.id] = endpoint }
        case .removeEndpoint(let id): remove(endpoint: id)
        case .drainEndpoint(let id): endpointsByID[id]?.drained = true
        case .undrainEndpoint(let id): endpointsByID[id]?.drained = false
        case .renewEndpoint, .setHealth: break
        case .attach(let name, let subnets, _): subnetsByNetwork[name] = subnets
        case .setOverlay(let name, let id): overlays[name] = id
        case .detach(let name): subnetsByNetwork[name] = nil
        }
    }

    /// Notes a service that was known and had no tasks.
    package mutating func remember(_ service: Registry.ServiceKey) { services.append(service) }

    private mutating func remove(endpoint id: String) {
        guard let endpoint = endpointsByID.removeValue(forKey: id), let service = endpoint.service
        else { return }
        let key = Registry.ServiceKey(network: endpoint.network, name: service.name)
        if !services.contains(key) { services.append(key) }
    }
}
