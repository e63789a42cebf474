import JSONWire
import SwarmCore

/// From Waggle's swarm to one of Docker's.
extension SavedSwarm {
    /// Adds the answer to `GET swarm/export`.
    mutating func take(export: JSONValue) {
        credentials = export["credentials"]
        for service in export["services"]?.objectValue ?? [] {
            for member in service.value.objectValue ?? [] {
                history?[service.key]?[member.key] = member.value
            }
        }
        for (place, node) in members.enumerated() {
            nodes[place]["FormerID"] = export["formerIDs"]?[node.id]
        }
    }

    /// Only what Docker's API takes and can run safely; `notes` has the rest.
    package func forDocker() -> SavedSwarm {
        var new = SavedSwarm(specs: specs)
        (new.credentials, new.ingress) = (credentials, ingress)
        var notes: [String] = []
        new.specs[.services] = services.compactMap { service in
            var own: [String] = []
            defer { notes += own.map { "service \(service.name): \($0)" } }
            if let why = obstacle(to: service) {
                own = ["left out, since \(why)"]
                return nil
            }
            return placed(withoutLabels(service, &own).fields(), &own)
        }
        for network in networks where network.isEncrypted {
            notes.append(
                "network \(network.name): Docker encrypts by IPsec; allow ESP between the nodes"
            )
        }
        if keys.unlockKey != "" {
            notes.append("swarm: lock it with 'docker swarm update --autolock'")
        }
        new.notes = notes
        return new
    }

    private func obstacle(to service: Docker.ServiceSpec) -> String? {
        let history = past(of: service.name)
        if service.labels[ServiceLabel.schedule] != nil {
            return "Docker has no schedules, and would run it now"
        }
        if service.mode.replicatedJob != nil || service.mode.globalJob != nil
            || history.running == nil && history.tasks.contains(where: { $0.state == "complete" })
        {
            return "Docker would run it again"
        }
        let nodes = dataNodes(of: service)
        guard nodes.count > 1,
            service.mounts.contains(where: {
                $0.source?.contains(".Task.Slot") == true
            })
        else { return nil }
        return
            "Docker cannot keep each slot at its volume on \(nodes.joined(separator: ", ")); move them to one node first"
    }

    private func withoutLabels(_ service: Docker.ServiceSpec, _ notes: inout [String]) -> JSONValue
    {
        var spec = service.json
        for label in service.labels.keys.sorted()
        where label.hasPrefix("waggle.") && !label.hasPrefix(ServiceLabel.projectPrefix)
            && ![ServiceLabel.volumes, ServiceLabel.image].contains(label)
        {
            guard label.hasPrefix(ServiceLabel.publishPrefix),
                let port = Int(
                    label.dropFirst(ServiceLabel.publishPrefix.count).prefix(while: \.isNumber)
                )
            else {
                notes.append("Docker ignores \(label)")
                continue
            }
            let others = spec.fields(Docker.ServiceSpec.self).endpointSpec.ports.filter {
                $0.publishedPort != port
            }.map(\.json)
            spec["EndpointSpec"]?["Ports"] = .array(others)
            spec["Labels"]?[label] = nil
            notes.append("port \(port) is left out, since Docker would open it on all addresses")
        }
        spec["TaskTemplate"]?["ContainerSpec"]?["Labels"]?[ServiceLabel.build] = nil
        return spec
    }

    /// With constraints that keep its tasks at their data and their build.
    private func placed(_ service: Docker.ServiceSpec, _ notes: inout [String]) -> JSONValue {
        var spec = service.json
        let (hostnames, history) = (
            members.compactMap(\.hostname),
            past(of: service.name)
        )
        if case let constraints = service.taskTemplate.placement.constraints, !constraints.isEmpty {
            spec["TaskTemplate"]?["Placement"]?["Constraints"] = .strings(
                constraints.map(namingHost)
            )
        }
        var allowed = dataNodes(of: service)
        if let image = history.image {
            spec["TaskTemplate"]?["ContainerSpec"]?["Image"] = .string(image)
            if allowed.isEmpty { allowed = history.imageNodes }
            notes.append(
                "Docker copies no images, so it runs \(image) where that is; push it to a registry for other nodes"
            )
        }
        if allowed.isEmpty { return spec }
        let own = spec
        spec.constrain(to: allowed, among: hostnames, isForData: allowed == dataNodes(of: service))
        if let added = AddedPlacement(from: own.fields(), to: spec.fields()) {
            notes.append(
                "constrained to \(allowed.joined(separator: ", ")); to undo that: \(added.undoing(for: service.name))"
            )
        }
        return spec
    }

    /// The nodes get new ids.
    private func namingHost(_ constraint: String) -> String {
        let text = constraint.filter { !$0.isWhitespace }
        guard text.lowercased().hasPrefix("node.id"),
            case let id = String(text.dropFirst(9)),
            let hostname = members.first(where: { $0.id == id || $0.formerID == id })?.hostname
        else { return constraint }
        return "node.hostname" + text.dropFirst(7).prefix(2) + hostname
    }
}
