import Base
package import SwarmCore

/// Why a name does not resolve for a container, or leads nowhere, as far as a node knows its swarm.
package struct NameHints: Sendable {
    private struct Known {
        let service: ServiceID
        let serviceName: String
        let network: String
        let names: [String]
    }

    private var known: [Known] = []
    /// Nil on a worker.
    private let state: ClusterState?

    /// `state`: a manager's; a worker only knows the services on the networks of its tasks.
    package init(_ assignment: Assignment, _ state: ClusterState?) {
        self.state = state
        guard let state else {
            for (id, names) in assignment.names {
                let network = assignment.networks[id]?.name ?? "\(id)"
                // Unordered: not these; it is an array.
                known += names.services.map {
                    Known(
                        service: $0.id,
                        serviceName: $0.name,
                        network: network,
                        names: [$0.name] + $0.aliases
                    )
                }
            }
            return
        }
        for service in state.allServices {
            let places = service.spec.attachments.map { config in
                (NetworkID(config.target).flatMap { state.network($0) }?.name ?? "", config.aliases)
            }
            for (network, aliases) in places.isEmpty ? [("", [])] : places {
                known.append(
                    Known(
                        service: service.id,
                        serviceName: service.name,
                        network: network,
                        names: [service.name] + aliases
                    )
                )
            }
        }
    }

    /// The likely reasons why a container cannot resolve a name.
    ///
    /// `networks`: those of the container. `others`: further names that it resolves.
    package func hints(
        for text: String,
        on networks: [String],
        isMissing: Bool,
        others: [String]
    ) -> [String] {
        var name = text.lowercased()
        if name.hasSuffix(".") { name.removeLast() }
        if name.hasPrefix("tasks.") { name.removeFirst(6) }
        func isShared(_ one: Known) -> Bool {
            networks.contains { $0.lowercased() == one.network.lowercased() }
        }
        let matches = known.filter { $0.names.contains { $0.lowercased() == name } }
        if let near = matches.first(where: isShared) { return tasks(of: near) }
        guard isMissing else { return [] }
        if let far = matches.first {
            let own = matches.filter { $0.service == far.service && $0.network != "" }.map(
                \.network
            )
            let place = own.isEmpty ? "no network" : "the network \(own.joined(separator: ", "))"
            return [
                "the service \(far.serviceName) is on \(place), and this container is on "
                    // Unordered: not these; it is an array.
                    + "\(networks.joined(separator: ", ")); connect both to one network"
            ]
        }
        let similar = Spelling.nearest(
            to: name,
            among: known.filter(isShared).flatMap(\.names) + others
        )
        return (similar.map { ["a similar name exists: \($0)"] } ?? [])
            + (state == nil && !known.isEmpty && !name.contains(".")
                ? ["a worker only knows the networks of its tasks; a manager can tell more"] : [])
    }

    /// Why a service has no healthy task; empty if it has one.
    private func tasks(of service: Known) -> [String] {
        guard let all = state?.tasks(of: service.service),
            !all.contains(where: { $0.observed == .running })
        else { return [] }
        let start = "the service \(service.serviceName) has no healthy task"
        let newest = all.sorted { $0.meta.createdAt > $1.meta.createdAt }
        guard let task = newest.first(where: { $0.problem != "" }) ?? newest.first else {
            return [start]
        }
        let why =
            task.observed == .starting && task.problem == ""
            ? "has not passed its health check yet"
            : "is \(task.observed.name)" + (task.problem == "" ? "" : ": \(task.problem)")
        return ["\(start); \(service.serviceName).\(task.slot) \(why)"]
    }
}
