package import Base
package import SwarmCore

/// A network of the swarm that a command for an endpoint or a sandbox names, as a manager knows it.
package struct NamedOverlay: Sendable {
    package let id: String
    private let state: ClusterState

    /// Returns nil unless an overlay network for services has the name.
    package init?(_ name: DomainName, in state: ClusterState) {
        let text = "\(name)"
        guard
            let network = state.network(named: text)
                ?? state.allNetworks.first(where: { $0.name.lowercased() == text }),
            network.spec.isOverlay, !network.spec.isIngress
        else { return nil }
        id = "\(network.id)"
        self.state = state
    }

    /// The name of the overlay network that a user may have misspelt.
    package static func nearest(to name: DomainName, in state: ClusterState) -> String? {
        Spelling.nearest(
            to: "\(name)",
            among: state.allNetworks.filter { $0.spec.isOverlay && !$0.spec.isIngress }.map(\.name)
        )
    }

    /// The names and aliases of its services.
    package var serviceNames: Set<DomainName> {
        let texts = state.allServices.flatMap { service in
            service.spec.attachments.filter { $0.target == id }.flatMap {
                [service.name] + $0.aliases
            }
        }
        return Set(texts.compactMap { try? DomainName($0) })
    }
}
