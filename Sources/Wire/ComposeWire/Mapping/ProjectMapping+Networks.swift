import JSONWire
import SwarmCore

/// The project's networks become overlay networks.
extension ProjectMapping {
    func mapNetwork(_ key: String, _ keys: Keys) {
        let isExternal = keys["external"].isSet
        let name = isExternal ? keys["name"].text : keys["name"].text.asSwarmName
        let named = around.networks.filter { $0["Name"].text == name }
        let existing = named.first { $0["Scope"] == "swarm" }
        var network = settings(keys)
        if isExternal, existing == .none {
            let create = "'docker network create -d overlay --attachable \(name)'"
            keys.tell(
                .obstacle,
                "external",
                named.isEmpty
                    ? "the swarm has no network \(name); run \(create)"
                    : "\(name) is a network of this node alone; remove it, and run \(create)"
            )
        } else if let fault = name.nameFault {
            keys.tell(.refusal, "name", fault)
        } else if existing == .none, !named.isEmpty, composeContainers.isEmpty {
            keys.tell(
                .obstacle,
                "name",
                "this node has a network \(name) of its own; run 'docker network rm \(name)'"
            )
        }
        if stack["networks"].members.contains(where: { $0.value["name"].text == name }) {
            keys.tell(
                .refusal,
                "name",
                "another network of the project is named \(name) too; rename one"
            )
        }
        network.set(["labels", ServiceLabel.projectNetwork], to: .string(key))
        if let existing, !isExternal { compare(network, with: existing, keys) }
        if (existing?["Internal"] ?? network["internal"]).isSet { internalNetworks.insert(key) }
        // As in Compose, projects that name the same network share it.
        let isShared =
            existing.map { $0["Labels"]?[DeployedService.stackLabel] != .string(project.name) }
            ?? false
        if isExternal || isShared { network = ["external": true] }
        network["name"] = .string(name)
        stack.set(["networks", key], to: network)
    }

    private func settings(_ keys: Keys) -> JSONValue {
        var network = keys.copy("internal", "labels", "attachable")
        network["driver"] = "overlay"
        keys.accept("enable_ipv4", as: true)
        var ipv6Key = keys["enable_ipv6"].isSet ? "enable_ipv6" : nil
        switch keys["driver"].text {
        case "overlay": network["driver_opts"] = keys["driver_opts"]
        case "", "bridge":
            let (options, prefix) = (keys.object("driver_opts"), "com.docker.network.")
            options.accept(prefix + "bridge.enable_icc", as: "true")
            options.accept(prefix + "bridge.enable_ip_masquerade", as: "true")
            if options[prefix + "enable_ipv6"] == "true" { ipv6Key = ipv6Key ?? "driver_opts" }
            options.drop(
                prefix + "bridge.name",
                because: "an overlay network has no interface on the host"
            )
            options.drop(prefix + "driver.mtu", because: "the MTU follows the node's interface")
            if let value = options["encrypted"] { network["driver_opts"] = ["encrypted": value] }
        case let other:
            keys.skip("driver_opts")
            keys.tell(
                .refusal,
                "driver",
                "\(other) needs settings on each node; create the network with --scope swarm, and make it external"
            )
        }
        let ipam = keys.object("ipam")
        ipam.accept("driver", as: "default")
        for pool in ipam.list("config") {
            if pool["subnet"].text.contains(":") {
                pool.skip("gateway", "ip_range", "aux_addresses")
                ipv6Key = ipv6Key ?? "ipam"
                continue
            }
            pool.drop(
                "gateway",
                "ip_range",
                because: "the swarm chooses the addresses within the subnet"
            )
            network.add(pool.copy("subnet"), to: ["ipam", "config"])
        }
        if let ipv6Key {
            keys.tell(
                .note,
                ipv6Key,
                "containers reach each other by IPv4; overlay.outboundIPv6 in waggle.json gives them a way out by IPv6"
            )
        }
        return network
    }

    /// `docker stack deploy` leaves a network that exists as it is, and does not say so.
    private func compare(_ network: JSONValue, with existing: JSONValue, _ keys: Keys) {
        let subnets = (existing["IPAM"]?["Config"]).elements.map { $0["Subnet"] }
        let checks = [
            ("internal", network["internal"].isSet == existing["Internal"].isSet),
            (
                "ipam",
                (network["ipam"]?["config"]).elements.allSatisfy { subnets.contains($0["subnet"]) }
            ),
            (
                "driver_opts",
                network["driver_opts"].members.allSatisfy {
                    existing["Options"]?[$0.key] == $0.value
                        || $0.key == NetworkSpec.encryptedOption
                            && NetworkSpec.isClear(Optional($0.value).text)
                                == (existing["Options"]?[$0.key] == .none)
                }
            ),
        ]
        if network["attachable"].isSet, !existing["Attachable"].isSet {
            keys.tell(
                .note,
                "attachable",
                "\(existing["Name"].text) exists without it, and cannot change; run 'waggle project down -p \(project.name)', which keeps the volumes, and deploy again"
            )
        }
        for (key, isEqual) in checks where !isEqual {
            keys.tell(
                .obstacle,
                key,
                "\(existing["Name"].text) exists with another setting, and cannot change; rename it, or run 'waggle project down -p \(project.name)', which keeps the volumes"
            )
        }
    }
}
