import JSONWire
import SwarmCore

/// Who else may have the project's name or data.
extension ProjectMapping {
    func checkOwner() {
        if around.options.takesOver { return }
        func isOwn(_ service: DeployedService) -> Bool {
            service.label(DeployedService.nodeLabel) == around.node
                && service.label(DeployedService.folderLabel) == around.folder
        }
        let all = around.services.filter { $0.stack == project.name }
        // After a take-over, orphans and the services of other profiles still name the earlier owner.
        let main = project.serviceNames.filter { project.profiles(of: $0).isEmpty }.map(
            project.swarmName
        )
        let counted =
            all.contains { isOwn($0) && main.contains($0.name) }
            ? main
            : all.contains(where: isOwn)
                ? project.serviceNames.map(project.swarmName) : all.map(\.name)
        guard let other = all.first(where: { !isOwn($0) && counted.contains($0.name) }) else {
            return
        }
        let way = "choose another name with -p, or add --take-over if this project is to replace it"
        guard let node = other.label(DeployedService.nodeLabel),
            let folder = other.label(DeployedService.folderLabel)
        else {
            return keys.tell(.obstacle, "name", "a stack of 'docker stack deploy' has it; \(way)")
        }
        keys.tell(
            .obstacle,
            "name",
            "it was deployed from \(folder) on \(around.hostnames[node] ?? "a node that has left"); deploy from there, \(way)"
        )
    }

    /// Images that Compose has built pass the project's label on, so that alone says nothing.
    ///
    /// A one-off container is in the way only while Compose's own networks are.
    var composeContainers: [JSONValue] {
        let hasOwnNetwork = around.networks.contains {
            $0["Scope"] != "swarm" && $0["Labels"]?[ComposeLabel.project] == .string(project.name)
        }
        return around.containers.filter {
            (hasOwnNetwork || $0["Labels"]?[ComposeLabel.oneOff] != "True")
                && $0["Labels"]?["com.docker.compose.project"] == .string(project.name)
                && $0["Labels"]?["com.docker.compose.oneoff"] != .none
                && $0["Labels"]?["com.docker.swarm.task.id"] == .none
        }
        .sorted { $0["Names"].texts.lexicographicallyPrecedes($1["Names"].texts) }
    }

    func checkContainers() {
        let names = composeContainers.map {
            $0["Names"].texts.min { $0.count < $1.count }?.dropFirst() ?? ""
        }
        if names.isEmpty { return }
        let text =
            "Compose still has the containers \(names.joined(separator: ", ")); remove them with "
            + "'docker compose -p \(project.name) down --remove-orphans', and do not add --volumes"
        keys.tell(.obstacle, "", ([text] + linesForAnonymousVolumes).joined(separator: "\n"))
    }

    private var linesForAnonymousVolumes: [String] {
        var (services, volumes, others, seen) = ([String](), [String](), [String](), Set<String>())
        for container in composeContainers {
            let service = (container["Labels"]?["com.docker.compose.service"]).text
            let mounts = container["Mounts"].elements.filter {
                $0["Name"].text.count == 64 && $0["Name"].text.allSatisfy(\.isHexDigit)
                    && !project.externalVolumes.contains($0["Name"].text)
            }
            if mounts.isEmpty { continue }
            guard container["Labels"]?["com.docker.compose.oneoff"] != "True",
                seen.insert(service).inserted
            else {
                others += mounts.map {
                    "  Another container of \(service) has \($0["Destination"].text) in the volume \($0["Name"].text)."
                }
                continue
            }
            services += ["      \(service):", "        volumes:"]
            for mount in mounts {
                let key = "\(service)-\(mount["Name"].text.prefix(8))"
                services.append(
                    "          - \(JSONValue.string("\(key):\(mount["Destination"].text)"))"
                )
                volumes.append("      \(key): {external: true, name: \"\(mount["Name"].text)\"}")
            }
        }
        if volumes.isEmpty { return others }
        let head = [
            "  They have data in anonymous volumes. To keep it, first add these lines to the Compose file:",
            "    services:",
        ]
        return head + services + ["    volumes:"] + volumes + others
    }
}
