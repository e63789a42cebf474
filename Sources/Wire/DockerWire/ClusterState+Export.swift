package import JSONWire
package import SwarmCore

extension ClusterState {
    /// What `waggle import save` needs beyond Docker's API; `tag`: the name that a build has on its nodes.
    package func export(withSecrets: Bool, tag: (ImageBuild, String) -> String) -> JSONValue {
        var (services, auths, secrets, formers): (JSONValue, JSONValue, JSONValue, JSONValue) = (
            [:], [:], [:], [:]
        )
        for service in allServices where service.isShown {
            var more: JSONValue = [:]
            let live = Set(tasks(of: service.id).map(\.slot))
            let uses = volumes.slots(of: service.name).map(\.key).filter {
                live.contains($0) || $0 == 1 && live.isEmpty
            }
            .flatMap { currentUses(of: ServiceSlot(service: service.name, slot: $0)) }
            let homes = uses.filter { $0.data != 0 }.map {
                hostname(of: $0.isWriter ? $0.awayOn ?? $0.node : $0.node)
            }
            if !homes.isEmpty { more["Homes"] = .strings(Set(homes).sorted()) }
            if let container = service.spec.task.container, let build = container.build {
                let holders = tasks(of: service.id).filter {
                    $0.status.container != nil && $0.template.value.spec.container?.build == build
                }
                more["Image"] = .string(tag(build, container.image))
                more["ImageNodes"] = .strings(
                    Set(holders.compactMap(\.node).map(hostname)).sorted()
                )
            }
            services[service.name] = more
            auths[service.name] = service.spec.task.container?.registryAuth.map { .string($0) }
        }
        for node in allNodes { formers["\(node.id)"] = node.formerID.map { .string("\($0)") } }
        var json: JSONValue = ["services": services, "formerIDs": formers]
        guard withSecrets else { return json }
        for file in files(.secret) where !file.isRevision {
            secrets[file.annotations.name] = .base64(current(file).content.data)
        }
        json["credentials"] = [
            "Secrets": secrets, "RegistryAuths": auths, "UnlockKey": .string(unlockKeyText),
        ]
        return json
    }

    /// As `docker swarm unlock-key` prints it; empty without autolock.
    package var unlockKeyText: String {
        cluster?.value.unlockKey ?? ""
    }
}
