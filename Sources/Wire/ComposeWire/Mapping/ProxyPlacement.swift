import JSONWire

/// Runs new services beside a proxy of another project that looks for them at Docker's socket.
struct ProxyPlacement {
    let services: [ServiceMapping]
    let project: ProjectMapping

    private var around: Surroundings { project.around }

    func apply() {
        for service in services where !isRoutedAsService(service) {
            guard let proxy = proxy(of: service), let node = proxy.socketNode,
                let host = around.hostnames[node]
            else { continue }
            let constraint = JSONValue.string("node.id==\(node)")
            let named = constraints(of: service).map { $0.text.filter { $0 != " " } }
            if named.contains("node.hostname==\(host)") || named.contains("node.id==\(node)")
                || service.summary.tie != nil && node == around.node
            {
                continue
            }
            let group = sharers(of: service)
            if group.allSatisfy({ mayFollow($0, constraint, to: host) }) {
                for member in group {
                    member.json.add(constraint, to: ["deploy", "placement", "constraints"])
                }
                if service.old != nil { continue }
                service.keys.tell(
                    .note,
                    "networks",
                    "it runs on \(host), where \(proxy.name) finds it at Docker's socket"
                )
            } else if around.hostnames.count > 1 {
                service.keys.tell(
                    .note,
                    "networks",
                    "\(proxy.name) finds it at Docker's socket only while it runs on \(host); "
                        + advice(for: service, host)
                )
            }
        }
    }

    private func advice(for service: ServiceMapping, _ host: String) -> String {
        if service.summary.tie != nil { return "deploy both projects on one node" }
        let move =
            ", deploy with --detach, and run 'waggle volume move \(service.fullName).1 \(host)'"
        return "set deploy: placement: constraints to [node.hostname==\(host)]"
            + (hasData(service, outside: host) ? move : "")
    }

    private func proxy(of service: ServiceMapping) -> DeployedService? {
        let names = service.json["networks"].members.map {
            (project.stack["networks"]?[$0.key]?["name"]).text
        }
        let ids = around.networks.filter { names.contains($0["Name"].text) }.map { $0["Id"].text }
        return around.services.first {
            $0.stack != project.project.name && $0.socketNode != nil
                && $0.networkIDs.contains(where: ids.contains)
        }
    }

    /// A proxy that reads the labels of services finds their tasks on every node.
    private func isRoutedAsService(_ service: ServiceMapping) -> Bool {
        service.deploy.json["labels"].members.contains {
            $0.key.hasPrefix("traefik.") || $0.key.hasPrefix("caddy")
        }
    }

    private func constraints(of service: ServiceMapping) -> [JSONValue?] {
        (service.json["deploy"]?["placement"]?["constraints"]).elements
    }

    /// The service, and those that have to run on its node because of their volumes.
    private func sharers(of service: ServiceMapping) -> [ServiceMapping] {
        var group = [service]
        while let next = services.first(where: { other in
            !group.contains { $0 === other }
                && group.flatMap(\.localVolumes).contains(where: other.localVolumes.contains)
        }) { group.append(next) }
        return group
    }

    private func mayFollow(
        _ service: ServiceMapping,
        _ constraint: JSONValue,
        to host: String
    ) -> Bool {
        service.summary.tie == nil && service.json["deploy"]?["placement"] == .none
            && !service.deploy.json["mode"].text.hasPrefix("global")
            && service.old?.constraints.contains(constraint) != false
            && !hasData(service, outside: host)
    }

    private func hasData(_ service: ServiceMapping, outside host: String) -> Bool {
        let takesOver = around.options.takesOver && around.hostnames[around.node] != host
        return service.localVolumes.contains {
            takesOver || !around.homes[$0, default: []].isSubset(of: [host])
        }
    }
}

extension String {
    var isEngineSocket: Bool {
        ["/docker.sock", "/podman.sock", "/waggle.sock"].contains(where: hasSuffix)
    }
}
