import Base
import Gossip
import Names
import Node

/// Puts endpoints and sandboxes that commands add on the swarm's networks, with or without a task there.
extension ControlState {
    private func overlay(named name: DomainName) -> NamedOverlay? {
        upkeep.swarmState().flatMap { NamedOverlay(name, in: $0) }
    }

    /// Stores which of these names mean networks of the swarm, before anything is announced there.
    mutating func useOverlays(among networks: [DomainName]) throws(Failure) {
        var changes: [Change] = []
        for name in networks {
            // A worker knows only the networks of its tasks.
            let current = gossip.tables.swarm.names[name].map { "\($0)" }
            let stored = registry.discovery.overlays[name]
            guard let id = overlay(named: name)?.id ?? current, id != stored else { continue }
            if current == nil, stored == nil, registry.networks[name]?.isInUse == true {
                throw .refused(.otherNetwork(name))
            }
            changes.append(.setOverlay(name, id: id))
        }
        if changes.isEmpty { return }
        try save(changes)
        for case .setOverlay(let name, let id?) in changes {
            change { $0.names[name] = NetworkID(id) }
        }
    }

    /// The same for new endpoints, which may not take the name of a service.
    mutating func placeOnOverlays(_ endpoints: inout [Endpoint]) throws(Failure) {
        let networks = Set(endpoints.map(\.network)).sorted()
        try useOverlays(among: networks)
        for network in networks where registry.discovery.overlays[network] != nil {
            let directory = registry.directory(of: network)
            let taken = overlay(named: network)?.serviceNames ?? directory.serviceNames
            for (index, endpoint) in endpoints.enumerated()
            where endpoint.network == network && !directory.hasService(of: endpoint) {
                let names =
                    [endpoint.name, endpoint.service?.name].compactMap(\.self) + endpoint.aliases
                    + endpoint.taskAliases
                if let name = names.first(where: taken.contains) {
                    throw .refused(.nameOfService(name, network: network))
                }
                endpoints[index].yieldsToServices = true
            }
        }
    }

    /// Gives the stored ids to the swarm's gossip, before it announces anything.
    mutating func restoreOverlays() {
        let stored = registry.discovery.overlays.mapValues { NetworkID($0) }
        change { $0.names.merge(stored) { ofTask, _ in ofTask } }
    }

    /// Follows a network that was created again under its name, and forgets one that nothing uses.
    mutating func reviewOverlay(_ name: DomainName) {
        // The next review tries again if the disk is full.
        if registry.networks[name]?.isInUse == true {
            try? useOverlays(among: [name])
        } else {
            try? save([.setOverlay(name, id: nil)], .eventual)
        }
    }
}
