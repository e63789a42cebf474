import JSONWire
import SwarmCore

/// Networks of the swarm that each node's engine provides, such as a macvlan.
///
/// As with dockerd, a node has one only while it has a task on it.
extension EngineClient {
    /// Creates the network, unless it is there.
    func provide(_ network: Network) async throws {
        if network.spec.isPredefined { return }
        let path = "/networks/\(Self.escape(network.name))"
        var known: JSONValue?
        do {
            known = try await get(path)
        } catch {
            if error.status != 404 { throw error }
        }
        // The engine also finds a network by the start of its id.
        if let known, known["Name"]?.stringValue == network.name {
            guard let owner = known["Labels"]?[ContainerLabel.swarmNetwork]?.stringValue else {
                let reason = "this node has a local network \(network.name); remove or rename it"
                throw ContainerBody.Refusal(description: reason)
            }
            if owner == "\(network.id)" { return }
            // It is left from an earlier network with this name.
            try await delete(path)
        }
        var body = Self.body(of: network)
        if let source = network.spec.configFrom {
            // The engine refuses a label together with `ConfigFrom`, so the settings are copied.
            let settings = try await get("/networks/\(Self.escape(source))")
            for key in ["IPAM", "Options", "Internal", "EnableIPv6"] { body[key] = settings[key] }
        }
        _ = try await post("/networks/create", body)
    }

    private static func body(of network: Network) -> JSONValue {
        let spec = network.spec
        var body: JSONValue = [
            "Name": .string(network.name), "CheckDuplicate": true,
            "Driver": .string(spec.driverName), "Internal": .bool(spec.isInternal),
            "Labels": [ContainerLabel.swarmNetwork: .string("\(network.id)")],
        ]
        body["Options"] = ContainerBody.object(spec.driver?.options ?? Labels())
        let subnets = (spec.ipam?.configs ?? []).map { config -> JSONValue in
            [
                "Subnet": .string(config.subnet), "IPRange": .string(config.range),
                "Gateway": .string(config.gateway),
                "AuxiliaryAddresses": ContainerBody.object(config.reserved),
            ]
        }
        body["IPAM"] = ["Config": .array(subnets)]
        return body
    }

    /// Connects a pause container that has not started; the engine's resolver knows the aliases.
    func connect(
        _ container: String,
        of task: SwarmTask,
        to network: Network
    ) async throws(EngineFault) {
        let body: JSONValue = [
            "Container": .string(container), "EndpointConfig": task.endpoint(on: network),
        ]
        do {
            _ = try await post("/networks/\(Self.escape(network.name))/connect", body)
        } catch {
            if !"\(error)".contains("already") { throw error }
        }
    }

    /// Removes those of these networks that no container uses; the engine refuses it for the others.
    func removeUnusedNetworks() async {
        let filters: JSONValue = ["label": [.string(ContainerLabel.swarmNetwork)]]
        let networks = try? await get("/networks?filters=" + Self.escape(filters.description))
        for network in networks?.arrayValue ?? [] {
            if let id = network["Id"]?.stringValue { try? await delete("/networks/\(id)") }
        }
    }

    /// The host ports of a task with the numbers that the engine has published for it.
    func publishedPorts(of task: SwarmTask) async throws(EngineFault) -> [PortConfig] {
        let pause = try await get("/containers/\(Work.networkContainerName(of: task.id))/json")
        return task.template.value.endpoint.ports.filter { $0.mode == .host }.compactMap { port in
            let bindings = pause["NetworkSettings"]?["Ports"]?[port.engineKey]?.arrayValue ?? []
            let numbers = bindings.compactMap { $0["HostPort"]?.stringValue.flatMap { UInt32($0) } }
            var port = port
            if port.published == 0 { port.published = numbers.first ?? 0 }
            return numbers.contains(port.published) ? port : nil
        }
    }
}

extension ContainerBody {
    /// The pause container on networks of the engine, which then publishes its host ports too.
    func networkContainer(on networks: [Network]) -> JSONValue {
        var body = networkContainer()
        guard let first = networks.first else { return body }
        body["HostConfig"]?["NetworkMode"] = .string(first.name)
        // The engine's resolver would forward to itself; the node rewrites resolv.conf instead.
        body["HostConfig"]?["Dns"] = .strings(spec.dns?.nameservers ?? [])
        body["NetworkingConfig"] = ["EndpointsConfig": [first.name: task.endpoint(on: first)]]
        var (exposed, bindings): (JSONValue, JSONValue) = ([:], [:])
        for port in task.template.value.endpoint.ports where port.mode == .host {
            let binding: JSONValue = [
                "HostPort": .string(port.published == 0 ? "" : "\(port.published)")
            ]
            exposed[port.engineKey] = [:]
            bindings[port.engineKey] = .array(
                (bindings[port.engineKey]?.arrayValue ?? []) + [binding]
            )
        }
        body["ExposedPorts"] = exposed
        body["HostConfig"]?["PortBindings"] = bindings
        return body
    }
}

extension PortConfig {
    fileprivate var engineKey: String { "\(target)/\(transport == .udp ? "udp" : "tcp")" }
}

extension SwarmTask {
    fileprivate func endpoint(on network: Network) -> JSONValue {
        let config = template.value.networks.first { $0.target == "\(network.id)" }
        var endpoint: JSONValue = ["DriverOpts": ContainerBody.object(config?.options ?? Labels())]
        if network.spec.isPredefined { return endpoint }
        let names = [displayName, template.value.serviceAnnotations.name] + (config?.aliases ?? [])
        endpoint["Aliases"] = .strings(names)
        return endpoint
    }
}
