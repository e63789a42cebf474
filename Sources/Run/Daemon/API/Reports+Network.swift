import Base
import HTTPAPI
import Names

extension Reports {
    /// What the control thread knows of a network; nil if this node is not on it.
    static func network(_ name: DomainName, _ state: borrowing ControlState) -> NetworkDetails? {
        guard let network = state.registry.networks[name] else { return nil }
        var details = NetworkDetails(name: "\(name)")
        details.id = state.gossip.tables.swarm.names[name].map { "\($0)" }
        details.subnets = network.declaredSubnets.map { "\($0)" }
        details.sandboxes = state.registry.sandboxes.values
            .filter { $0.networks.contains(name) }.map(\.name).sorted()
        var services: [IPv4Address: DomainName] = [:]
        for endpoint in state.registry.allEndpoints(in: name) {
            if let service = endpoint.service, let address = service.vip4 {
                services[address] = service.name
            }
            details.endpoints.append(
                NetworkDetails.Endpoint(
                    id: endpoint.id,
                    name: "\(endpoint.name)",
                    addresses: endpoint.addresses.map { "\($0)" },
                    owner: owner(of: endpoint, state),
                    state: endpoint.condition.rawValue
                )
            )
        }
        let backends = state.registry.backends(in: name)
        details.services = backends.sorted { $0.key < $1.key }.map { address, tasks in
            NetworkDetails.Service(
                name: services[address].map { "\($0)" } ?? "",
                virtualAddress: "\(address)",
                backends: tasks.map { "\($0)" }
            )
        }
        return details
    }
}
