import JSONWire
import SwarmCore

/// A service's networks and names.
extension ServiceMapping {
    /// Empty for the project's networks.
    var networkMode: String {
        let mode = keys.json["network_mode"].text
        return mode == "default" ? "bridge" : mode
    }

    /// The names at which others reach it.
    var ownNames: [String] {
        [name] + json["networks"].members.flatMap { $0.value["aliases"].texts }
    }

    func mapNetworks() {
        keys.drop("domainname", because: "put the whole name into hostname")
        json["hostname"] = keys["hostname"]?.mappingTexts(\.asTemplate)
        let hosts = keys["extra_hosts"]
        for host in hosts.texts + hosts.members.map({ "\($0.key)=\(Optional($0.value).text)" }) {
            json.add(.string(host.replacingText("=", by: ":")), to: ["extra_hosts"])
            if host.hasSuffix("host-gateway") { tie("it reaches this machine by host-gateway") }
        }
        let container = keys["container_name"]?.stringValue
        set(label: ServiceLabel.projectContainer, to: container)
        set(label: ServiceLabel.projectService, to: name == name.asSwarmName ? nil : name)
        let numbered = Set(["-", shared.project.separator]).sorted().map {
            [shared.project.name, name, "1"].joined(separator: $0)
        }
        let aliases =
            (name == name.asSwarmName ? [] : [name])
            + (container.map { [$0] } ?? numbered.filter { $0.count < 64 })
        for (network, options) in keys.named("networks") {
            options.drop(
                "priority",
                "gw_priority",
                because: "tasks leave by their node's gateway bridge"
            )
            if let address = options.json["ipv4_address"]?.stringValue,
                shared.project.services.contains(where: { $0.value["dns"].texts.contains(address) })
            {
                options.tell(
                    .refusal,
                    "ipv4_address",
                    "a swarm does not support this; publish port 53 on this node's address, as \"ADDRESS:53:53/udp\" and \"ADDRESS:53:53\", and put that address under dns"
                )
            }
            json.set(["networks", network], to: [:])
            let full = (shared.stack["networks"]?[network]?["name"]).text
            if full != "\(shared.project.name)_\(network)" {
                extend(label: ServiceLabel.projectNetworks, by: "\(network)=\(full)")
            }
            for alias in options["aliases"].texts + aliases { add(alias: alias, on: network) }
        }
        mapNetworkMode()
    }

    private func add(alias: String, on network: String) {
        if alias != name.asSwarmName {
            json.add(.string(alias), to: ["networks", network, "aliases"])
        }
    }

    private func mapNetworkMode() {
        keys.skip("network_mode")
        var (key, network): (String, JSONValue) = (
            "engine-\(networkMode)", ["name": .string(networkMode), "external": true]
        )
        switch networkMode {
        case "": return
        case "host", "bridge": tie("it is on the network \(networkMode)")
        case "none":
            (key, network) = ("\(name.asSwarmName)-none", ["internal": true])
            shared.internalNetworks.insert(key)
            keys.tell(.note, "network_mode", "it gets an internal network of its own")
        default: return refuse("network_mode")
        }
        shared.stack.set(["networks", key], to: network)
        json["networks"] = [key: [:]]
    }

    func refuseSharedNamespaces() {
        if networkMode == "host" { keys.isOnHost = true }
        for key in ["pid", "ipc"] where !["", "private", "shareable"].contains(keys.json[key].text)
        {
            refuse(key)
        }
    }

    /// Without the key, a service would run, but outside its VPN or blind to what it should watch.
    private func refuse(_ key: String) {
        let value = keys[key].text
        let parts = value.split(separator: ":", maxSplits: 1)
        var advice = keys.ownProject
        if parts.count == 2, ["service", "container"].contains(parts[0]) {
            advice =
                "move \(name) and \(parts[1]) together into a project of their own for 'docker compose', where \(parts[1]) can join \(Keys.externalNetwork)"
        }
        keys.tell(.refusal, key, "a task cannot use \(value); \(advice)")
    }

    /// A link's name becomes an alias of the other service.
    func mapLinks(among all: [ServiceMapping]) {
        for link in keys["links"].texts {
            let names = link.split(separator: ":").map { String($0) }
            guard let alias = names.last, let target = all.first(where: { $0.name == names.first })
            else { continue }
            if networkMode != ""
                || all.contains(where: { $0 !== target && $0.ownNames.contains(alias) })
            {
                keys.tell(
                    .refusal,
                    "links",
                    "\(alias) cannot be a name of \(target.name) alone; put both on one network, and use the service's name"
                )
            }
            for network in json["networks"].members
            where target.json["networks"]?[network.key] != .none {
                target.add(alias: alias, on: network.key)
            }
        }
    }
}
