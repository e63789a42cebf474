import Base
import Gossip
import Names
import Node

/// Puts endpoints and sandboxes that commands add on the swarm's networks, with or without a task there.
enum HandmadeOverlays {
    private static func overlay(
        named name: DomainName,
        _ state: borrowing ControlState
    ) -> NamedOverlay? {
        state.upkeep.swarmState().flatMap { NamedOverlay(name, in: $0) }
    }

    /// Stores which of these names mean networks of the swarm, before anything is announced there.
    static func useOverlays(
        among networks: [DomainName],
        _ state: inout ControlState
    ) throws(ControlState.Failure) {
        var changes: [Change] = []
        for name in networks {
            // A worker knows only the networks of its tasks.
            let current = state.gossip.tables.swarm.names[name].map { "\($0)" }
            let stored = state.registry.discovery.overlays[name]
            guard let id = overlay(named: name, state)?.id ?? current, id != stored else {
                continue
            }
            if current == nil, stored == nil, state.registry.networks[name]?.isInUse == true {
                throw .refused(.otherNetwork(name))
            }
            changes.append(.setOverlay(name, id: id))
        }
        if changes.isEmpty { return }
        try state.save(changes)
        for case .setOverlay(let name, let id?) in changes {
            state.change { $0.names[name] = NetworkID(id) }
        }
    }

    /// The same for new endpoints, which may not take the name of a service.
    static func placeOnOverlays(
        _ endpoints: inout [Endpoint],
        _ state: inout ControlState
    ) throws(ControlState.Failure) {
        let networks = Set(endpoints.map(\.network)).sorted()
        try useOverlays(among: networks, &state)
        for network in networks where state.registry.discovery.overlays[network] != nil {
            let directory = state.registry.directory(of: network)
            let taken = overlay(named: network, state)?.serviceNames ?? directory.serviceNames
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

    /// Names the overlay that a user may have meant by the networks of these endpoints.
    static func notes(about ids: [String], _ state: borrowing ControlState) -> [String] {
        let networks = Set(ids.compactMap { state.registry.endpoints[$0]?.network }).filter {
            state.registry.discovery.overlays[$0] == nil
        }
        guard !networks.isEmpty, let swarm = state.upkeep.swarmState() else { return [] }
        return networks.sorted().prefix(10).compactMap { name in
            NamedOverlay.nearest(to: name, in: swarm).map {
                "\(name) is no network of the swarm, so no task resolves names on it; did you mean \($0)?"
            }
        }
    }

    /// Gives the stored ids to the swarm's gossip, before it announces anything.
    static func restoreOverlays(_ state: inout ControlState) {
        let stored = state.registry.discovery.overlays.mapValues { NetworkID($0) }
        state.change { $0.names.merge(stored) { ofTask, _ in ofTask } }
    }

    /// Follows a network that was created again under its name, and forgets one that nothing uses.
    static func reviewOverlay(_ name: DomainName, _ state: inout ControlState) {
        // The next review tries again if the disk is full.
        if state.registry.networks[name]?.isInUse == true {
            try? useOverlays(among: [name], &state)
        } else {
            try? state.save([.setOverlay(name, id: nil)], .eventual)
        }
    }
}
