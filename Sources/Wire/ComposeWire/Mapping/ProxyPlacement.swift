import JSONWire
import SwarmCore

/// Runs new services beside a proxy of another project that looks for them at Docker's socket.
struct ProxyPlacement {
    let services: [ServiceMapping]
    let project: ProjectMapping

    private var around: Surroundings { project.around }

    func apply() {
        for service in services where !isRoutedAsService(service) {
            guard let (proxy, node) = proxy(of: service), let host = around.hostnames[node]
            else { continue }
            let constraint = JSONValue.string("node.id==\(node)")
            let named = constraints(of: service).map { $0.text.filter { $0 != " " } }
            if named.contains("node.hostname==\(host)") || named.contains("node.id==\(node)")
                || service.summary.tie != nil && node == around.node
            {
                continue
            }
            let group = service.sharers(among: services)
            if group.allSatisfy({ mayFollow($0, constraint, to: host) }) {
                for member in group {
                    member.json.add(constraint, to: ["deploy", "placement", "constraints"])
                }
                if service.old != nil { continue }
                service.keys.tell(
                    .note,
                    "networks",
                    "it runs on \(host), where \(proxy) finds it at Docker's socket"
                )
            } else if around.hostnames.count > 1 {
                service.keys.tell(
                    .note,
                    "networks",
                    "\(proxy) finds it at Docker's socket only while it runs on \(host); "
                        + advice(for: service, host)
                )
            }
        }
    }

    private func advice(for service: ServiceMapping, _ host: String) -> String {
        if service.summary.tie ?? service.label(ServiceLabel.projectNear) != nil {
            return "deploy both projects on one node"
        }
        let move =
            ", deploy with --detach, and run 'waggle volume move \(service.fullName).1 \(host)'"
        return "set deploy: placement: constraints to [node.hostname==\(host)]"
            + (hasData(service, outside: host) ? move : "")
    }

    /// What is on one of the service's networks, and belongs to a project that mounts the socket.
    ///
    /// The proxy itself may reach that socket through another service.
    private func proxy(of service: ServiceMapping) -> (name: String, node: String)? {
        let names = service.json["networks"].members.map {
            (project.stack["networks"]?[$0.key]?["name"]).text
        }
        let ids = around.networks.filter { names.contains($0["Name"].text) }.map { $0["Id"].text }
        let others = around.services.filter { $0.stack != project.project.name }
        for watcher in others {
            guard let node = watcher.socketNode,
                let proxy = ([watcher] + others).first(where: {
                    $0.stack == watcher.stack && $0.networkIDs.contains(where: ids.contains)
                })
            else { continue }
            return (proxy.name, node)
        }
        return composeProxy(on: names).map { ($0, around.node) }
    }

    /// The same among this node's containers of `docker compose up`.
    private func composeProxy(on networks: [String]) -> String? {
        func name(ofProject container: JSONValue) -> String {
            (container["Labels"]?[ComposeLabel.project]).text
        }
        let plain = around.containers.filter {
            $0["Labels"]?[ComposeLabel.oneOff] == "False"
                && $0["Labels"]?["com.docker.swarm.task.id"] == .none
        }
        let watching = plain.filter(\.mountsSocket).map(name)
        return plain.first { container in
            watching.contains(name(ofProject: container))
                && (container["NetworkSettings"]?["Networks"]).members.contains {
                    networks.contains($0.key)
                }
        }.map { String($0["Names"].texts.first?.dropFirst() ?? "") }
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

    private func mayFollow(
        _ service: ServiceMapping,
        _ constraint: JSONValue,
        to host: String
    ) -> Bool {
        service.summary.tie == nil && service.json["deploy"]?["placement"] == .none
            && (service.label(ServiceLabel.projectNear) == nil
                || around.hostnames[around.node] == host)
            && !service.isGlobal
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

extension JSONValue {
    /// For a container in a list.
    var mountsSocket: Bool { self["Mounts"].elements.contains { $0["Source"].text.isEngineSocket } }
}
