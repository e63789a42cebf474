import JSONWire
import SwarmCore

/// Builds one service of a stack.
final class ServiceMapping {
    let name: String
    let keys: Keys
    let deploy: Keys
    let shared: ProjectMapping
    let old: DeployedService?
    let replicas: Int
    var json: JSONValue
    var summary: Stack.Service
    /// The named volumes that are on one node.
    var localVolumes: [String] = []
    var hasDockerSocket = false
    /// It changes when the container does.
    private(set) var fingerprint = ""

    var around: Surroundings { shared.around }
    var fullName: String { shared.project.swarmName(of: name) }

    init(_ name: String, _ keys: Keys, in shared: ProjectMapping) {
        (self.name, self.keys, self.shared) = (name, keys, shared)
        (deploy, summary) = (keys.object("deploy"), Stack.Service(name: name))
        old = shared.around.services.first { $0.name == shared.project.swarmName(of: name) }
        replicas = [keys["scale"], deploy["replicas"]].compactMap { $0?.intValue }.first ?? 1
        json = keys.copy(
            "command",
            "entrypoint",
            "user",
            "working_dir",
            "labels",
            "init",
            "read_only",
            "tty",
            "stdin_open",
            "stop_signal",
            "stop_grace_period",
            "cap_add",
            "cap_drop",
            "sysctls",
            "dns",
            "dns_search"
        )
        json["environment"] = keys["environment"]?.mappingTexts(\.asTemplate)
        if keys["logging"].isSet { mapLogging() }
        json["deploy"] = deploy.copy("labels", "endpoint_mode")
        for profile in keys["profiles"].texts {
            extend(label: ServiceLabel.projectProfiles, by: profile)
        }
        if keys["profiles"].texts.isEmpty, !keys["ports"].elements.isEmpty {
            set(label: ServiceLabel.projectProfiles, to: "")
        }
        keys.skip("attach", "develop", "env_file", "label_file")
        for port in keys["expose"].texts { extend(label: ServiceLabel.projectExpose, by: port) }
        if let fault = fullName.nameFault { keys.tell(.refusal, "", fault) }
        if let old, old.stack != shared.project.name {
            keys.tell(
                .obstacle,
                "",
                "\(fullName) is a service outside this project; remove it, or choose another name with -p"
            )
        }
        mapImage()
        mapMounts()
        mapNetworks()
        mapPorts()
        mapHealthCheck()
        mapLimits()
        mapSecurity()
        refuseSharedNamespaces()
        mapLifetime()
        mapPlatform()
        var container = json
        container["deploy"] = json["deploy"]?["resources"]
        // The id of a build may change although nothing in it has.
        container["image"] =
            label(DeployedService.imageLabel).map { .string($0) } ?? image?["RootFS"]
        fingerprint = "\(container)".fingerprint
        set(label: DeployedService.nodeLabel, to: around.node)
        set(label: DeployedService.folderLabel, to: around.folder)
        set(
            label: ServiceLabel.projectImageDate,
            to: image?["Created"]?.stringValue ?? old?.label(ServiceLabel.projectImageDate)
        )
        for path in around.options.files { extend(label: ServiceLabel.projectFiles, by: path) }
        let defaults = ProjectDefaults.labels.filter { label($0.key) == nil }
        for (key, value, _) in defaults {
            set(label: key, to: value)
            extend(label: ProjectDefaults.marker, by: key)
        }
    }

    /// A task's log options count only together with a driver.
    private func mapLogging() {
        var logging = keys.object("logging").copy("driver", "options")
        logging["driver"] = logging["driver"] ?? .string(around.engine.logDriver)
        json["logging"] = logging
    }

    var isGlobal: Bool { deploy.json["mode"].text.hasPrefix("global") }

    /// The service, and those that have to run on its node because of their volumes.
    func sharers(among all: [ServiceMapping]) -> [ServiceMapping] {
        var group = [self]
        while let next = all.first(where: { other in
            !group.contains { $0 === other }
                && group.flatMap(\.localVolumes).contains(where: other.localVolumes.contains)
        }) { group.append(next) }
        return group
    }

    /// Keeps the service on this node; the first reason is shown.
    func tie(_ reason: String) { summary.tie = summary.tie ?? reason }

    func label(_ key: String) -> String? { json["deploy"]?["labels"]?[key]?.stringValue }

    func set(label key: String, to value: String?) {
        json.set(["deploy", "labels", key], to: value.map { .string($0) })
    }

    /// Adds to a list that the user's own label may have begun.
    func extend(label key: String, by value: String) {
        set(label: key, to: label(key).map { "\($0),\(value)" } ?? value)
    }
}
