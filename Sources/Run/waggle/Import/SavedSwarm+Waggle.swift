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
        for place in nodes.indices {
            let id = nodes[place]["ID"]?.stringValue ?? ""
            nodes[place]["FormerID"] = export["formerIDs"]?[id]
        }
    }

    /// Only what Docker's API takes and can run safely; `notes` has the rest.
    package func forDocker() -> SavedSwarm {
        var new = SavedSwarm(specs: specs)
        (new.credentials, new.ingress) = (credentials, ingress)
        var notes: [String] = []
        new.specs[.services] = specs[.services].compactMap { service in
            var own: [String] = []
            defer { notes += own.map { "service \(SwarmSpecs.name(of: service) ?? ""): \($0)" } }
            if let why = obstacle(to: service) {
                own = ["left out, since \(why)"]
                return nil
            }
            return placed(withoutLabels(service, &own), &own)
        }
        for network in specs[.networks] where network["Options"]?["encrypted"] != nil {
            notes.append(
                "network \(SwarmSpecs.name(of: network) ?? ""): Docker encrypts by IPsec; allow ESP between the nodes"
            )
        }
        if credentials?["UnlockKey"] ?? "" != "" {
            notes.append("swarm: lock it with 'docker swarm update --autolock'")
        }
        new.notes = notes
        return new
    }

    private func obstacle(to service: JSONValue) -> String? {
        let history = history?[SwarmSpecs.name(of: service) ?? ""]
        if service["Labels"]?[ServiceLabel.schedule] != nil {
            return "Docker has no schedules, and would run it now"
        }
        let tasks = (history?["Tasks"]).list
        if service["Mode"]?["ReplicatedJob"] ?? service["Mode"]?["GlobalJob"] != nil
            || history?["Running"] == nil && tasks.contains(where: { $0["State"] == "complete" })
        {
            return "Docker would run it again"
        }
        let nodes = dataNodes(of: service)
        guard nodes.count > 1,
            service.mounts.contains(where: {
                $0["Source"]?.stringValue?.contains(".Task.Slot") == true
            })
        else { return nil }
        return
            "Docker cannot keep each slot at its volume on \(nodes.joined(separator: ", ")); move them to one node first"
    }

    private func withoutLabels(_ service: JSONValue, _ notes: inout [String]) -> JSONValue {
        var spec = service
        for label in (service["Labels"]?.objectValue ?? []).map(\.key)
        where label.hasPrefix("waggle.")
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
            let others = (spec["EndpointSpec"]?["Ports"]).list.filter {
                $0["PublishedPort"]?.intValue != port
            }
            spec["EndpointSpec"]?["Ports"] = .array(others)
            spec["Labels"]?[label] = nil
            notes.append("port \(port) is left out, since Docker would open it on all addresses")
        }
        spec["TaskTemplate"]?["ContainerSpec"]?["Labels"]?[ServiceLabel.build] = nil
        return spec
    }

    /// With constraints that keep its tasks at their data and their build.
    private func placed(_ service: JSONValue, _ notes: inout [String]) -> JSONValue {
        var spec = service
        let (hostnames, history) = (
            nodes.compactMap { $0["Hostname"]?.stringValue },
            history?[SwarmSpecs.name(of: service) ?? ""]
        )
        if let constraints = spec["TaskTemplate"]?["Placement"]?["Constraints"] {
            spec["TaskTemplate"]?["Placement"]?["Constraints"] = .strings(
                constraints.list.compactMap(\.stringValue).map(namingHost)
            )
        }
        var allowed = dataNodes(of: service)
        if let image = history?["Image"]?.stringValue {
            spec["TaskTemplate"]?["ContainerSpec"]?["Image"] = .string(image)
            if allowed.isEmpty { allowed = (history?["ImageNodes"]).list.compactMap(\.stringValue) }
            notes.append(
                "Docker copies no images, so it runs \(image) where that is; push it to a registry for other nodes"
            )
        }
        if allowed.isEmpty { return spec }
        let own = spec
        spec.constrain(to: allowed, among: hostnames, isForData: allowed == dataNodes(of: service))
        if let added = AddedPlacement(from: own, to: spec) {
            notes.append(
                "constrained to \(allowed.joined(separator: ", ")); to undo that: \(added.undoing(for: SwarmSpecs.name(of: service) ?? ""))"
            )
        }
        return spec
    }

    /// The nodes get new ids.
    private func namingHost(_ constraint: String) -> String {
        let text = constraint.filter { !$0.isWhitespace }
        guard text.lowercased().hasPrefix("node.id"),
            case let id = JSONValue.string(String(text.dropFirst(9))),
            let hostname = nodes.first(where: { $0["ID"] == id || $0["FormerID"] == id })?[
                "Hostname"
            ]?.stringValue
        else { return constraint }
        return "node.hostname" + text.dropFirst(7).prefix(2) + hostname
    }
}
