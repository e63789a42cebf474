import Base
package import SwarmCore

/// Why a name does not resolve for a container, or leads nowhere, as far as a node knows its swarm.
package struct NameHints: Sendable {
    private struct Known {
        let service: ServiceID
        let serviceName: String
        let network: String
        let names: [String]
        let stack: String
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
                        names: [$0.name] + $0.aliases,
                        stack: $0.stack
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
                        names: [service.name] + aliases,
                        stack: service.spec.annotations.stack
                    )
                )
            }
        }
    }

    /// The likely reasons why a container cannot resolve a name.
    ///
    /// `networks`: those of the container. `others`: further names that it resolves. `stack`: its own.
    package func hints(
        for text: String,
        on networks: [String],
        isMissing: Bool,
        others: [String],
        stack: String = ""
    ) -> [String] {
        var name = Self.service(in: text, on: networks)
        // `db.1` is a task of `db`, and `db.back` may be `db` on a network of others.
        if let dot = name.firstIndex(of: "."), case let rest = name[dot...].dropFirst(),
            rest.first?.isNumber == true
                || known.contains(where: { $0.network.lowercased() == rest }),
            known.contains(where: { $0.names.contains { $0.lowercased() == name[..<dot] } })
        {
            name = String(name[..<dot])
        }
        func isShared(_ one: Known) -> Bool {
            networks.contains { $0.lowercased() == one.network.lowercased() }
        }
        let matches = known.filter { $0.names.contains { $0.lowercased() == name } }
        let own = matches.filter { stack != "" && $0.stack == stack }
        if let near = (own + matches).first(where: isShared) { return tasks(of: near) }
        guard isMissing, !others.contains(name) else { return [] }
        if name == AskedName.host {
            return ["only Docker Desktop defines this name; \(AskedName.hostAdvice(service: nil))"]
        }
        var seen: Set<ServiceID> = []
        let far = (own.isEmpty ? matches : own).filter { seen.insert($0.service).inserted }
        if !far.isEmpty {
            return far.prefix(5).map { one in
                let places = matches.filter { $0.service == one.service && $0.network != "" }.map(
                    \.network
                )
                let place =
                    places.isEmpty ? "no network" : "the network \(places.joined(separator: ", "))"
                return "the service \(one.serviceName) is on \(place), and this container is on "
                    // Unordered: not these; it is an array.
                    + "\(networks.joined(separator: ", ")); connect both to one network"
            }
        }
        let similar = Spelling.nearest(
            to: name,
            among: known.filter(isShared).flatMap(\.names) + others
        )
        return (similar.map { ["a similar name exists: \($0)"] } ?? [])
            + (state == nil && !known.isEmpty && !name.contains(".")
                ? ["a worker only knows the networks of its tasks; a manager can tell more"] : [])
    }

    /// The name of the service in `tasks.NAME`, `_80._tcp.NAME` or `NAME.NETWORK`.
    package static func service(in text: String, on networks: [String]) -> String {
        var labels = text.lowercased().split(separator: ".")[...]
        if labels.count > 1, labels.first == "tasks" { labels.removeFirst() }
        while labels.count > 1, labels.first?.first == "_" { labels.removeFirst() }
        let name = labels.joined(separator: ".")
        // Unordered: not these; it is an array.
        let suffix = networks.map { "." + $0.lowercased() }.first(where: name.hasSuffix)
        return String(name.dropLast(suffix?.count ?? 0))
    }

    /// Where a service has SRV records; `found` are their names, `others` all that resolve.
    package static func portHints(
        _ found: [String],
        for text: String,
        on networks: [String],
        others: [String]
    ) -> [String] {
        let name = service(in: text, on: networks)
        if !found.isEmpty {
            return ["the SRV records of \(name) are at \(found.prefix(10).joined(separator: ", "))"]
        }
        return others.contains(name)
            ? ["\(name) has no SRV records; add a label such as waggle.port.http=80"] : []
    }

    /// Why a service has no healthy task, or which of its tasks are paused or unhealthy.
    private func tasks(of known: Known) -> [String] {
        guard let state, let service = state.service(known.service) else { return [] }
        let slots = ServiceStatus(service, in: state).slots
        let hasHealthy = state.tasks(of: service.id).contains {
            SlotStatus($0, in: state) == .healthy
        }
        let why = slots.lazy.compactMap { slot in
            Self.words(for: slot, of: service, hasHealthy: hasHealthy).map { "\(slot.name) \($0)" }
        }.first
        let start = hasHealthy ? nil : "the service \(service.name) has no healthy task"
        let line = [start, why].compactMap(\.self).joined(separator: "; ")
        return line == "" ? [] : [line]
    }

    private static func words(
        for slot: ServiceStatus.Slot,
        of service: Service,
        hasHealthy: Bool
    ) -> String? {
        let detail = slot.lastProblem == "" ? "" : ": \(slot.lastProblem)"
        switch slot.status {
        case .healthy: return nil
        case .paused: return "is paused"
        case .unhealthy: return "fails its health check"
        case _ where hasHealthy: return nil
        case .starting:
            return SlotStatus.slowStart(hasHealthCheck: service.spec.task.container?.hasHealthCheck)
                + " yet"
        case .waiting: return "is pending" + detail
        case .restarting: return "is restarting" + detail
        case .stopping: return "is stopping"
        case .lost: return "is on a node that is down"
        case .completed: return "has completed"
        case .failed: return "has failed" + detail
        case .stopped: return "was stopped"
        }
    }
}
