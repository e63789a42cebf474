import JSONWire
import SwarmCore

/// Builds a stack: first what services share, then each service, then what they need of each other.
final class ProjectMapping {
    let project: Project
    let around: Surroundings
    let keys: Keys
    var stack: JSONValue = ["services": [:]]
    var contents: [(path: String, text: String)] = []
    /// By their names in the project.
    var internalNetworks: Set<String> = []
    var volumes: [String: Volume] = [:]
    /// By section and name.
    var files: [[String]: File] = [:]
    /// The service of each port and protocol.
    var publishers: [String: String] = [:]

    init(_ project: Project, _ around: Surroundings) {
        (self.project, self.around) = (project, around)
        keys = Keys(project.json, of: "project \(project.name)")
        keys.skip("name", "version")
        for (name, network) in keys.named("networks", kind: "network") { mapNetwork(name, network) }
        for (name, volume) in keys.named("volumes", kind: "volume") { mapVolume(name, volume) }
        for kind in ["secret", "config"] {
            for (name, file) in keys.named(kind + "s", kind: kind) {
                mapFile(name, file, in: kind + "s")
            }
        }
    }

    func mapServices() -> [ServiceMapping] {
        let all = keys.named("services", kind: "service").map {
            ServiceMapping($0.name, $0.keys, in: self)
        }
        if all.isEmpty {
            keys.tell(
                .refusal,
                "services",
                "none is active; add one, or choose some with --profile"
            )
        }
        for service in all { service.mapLinks(among: all) }
        for service in all { service.mapDependencies(among: all) }
        spreadTies(among: all)
        NearServices(services: all, project: self).apply()
        ProxyPlacement(services: all, project: self).apply()
        for service in all {
            if let twin = all.first(where: {
                $0 !== service && $0.fullName.lowercased() == service.fullName.lowercased()
            }) {
                service.keys.tell(
                    .refusal,
                    "",
                    "in a swarm it has the same name as \(twin.name); rename one"
                )
            }
            service.pinVolumes(among: all)
            if service.summary.tie != nil {
                service.json.add(around.here, to: ["deploy", "placement", "constraints"])
            }
            stack.set(["services", service.name.asSwarmName], to: service.json)
        }
        return all
    }

    /// Leaves only these services in the stack, with their secrets and configs.
    func keep(_ chosen: [ServiceMapping]) {
        stack["services"] = .object(chosen.map { JSONMember($0.name.asSwarmName, $0.json) })
        for section in ["secrets", "configs"] where stack[section] != .none {
            let used = chosen.flatMap { $0.json[section].elements.map { $0["source"].text } }
            stack[section] = .object(stack[section].members.filter { used.contains($0.key) })
        }
    }

    /// Keeps the services on this node that have to be where another one is.
    private func spreadTies(among all: [ServiceMapping]) {
        if let watcher = all.first(where: \.hasDockerSocket) {
            for service in all {
                service.summary.tie =
                    "\(watcher.name) mounts Docker's socket, which shows only this node's tasks"
            }
        }
        var open = all.filter { $0.summary.tie != nil }.map { ($0.name, $0.localVolumes) }
        while let (name, mounted) = open.popLast() {
            for service in all where service.summary.tie == nil {
                guard let shared = service.localVolumes.first(where: mounted.contains) else {
                    continue
                }
                service.tie("it shares the volume \(shared) with \(name)")
                service.set(label: ServiceLabel.projectFollows, to: "true")
                open.append((service.name, service.localVolumes))
            }
        }
    }
}
