import Base
import JSONWire
import SwarmCore

/// Networks of the swarm that each node's engine provides, such as a macvlan.
///
/// As with dockerd, a node has one only while it has a task on it.
extension EngineClient {
    /// Runs `body` while the networks are there; they stay for a container that it has created.
    func with<Value: Sendable>(
        _ networks: [Network],
        _ body: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        if networks.isEmpty { return try await body() }
        // Otherwise two tasks would both create a network, or one would remove it under the other.
        return try await networkTurns.take {
            await networkTurns.note(hasNetworks: true)
            for network in networks { try await provide(network) }
            return try await body()
        }
    }

    /// Creates the network, unless it is there.
    private func provide(_ network: Network) async throws {
        if network.spec.isPredefined { return }
        let path = "/networks/\(Percent.encode(network.name))"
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
            let settings = try await get("/networks/\(Percent.encode(source))")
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

    /// Connects a container that has not started; the engine's resolver knows the aliases.
    func connect(
        _ container: String,
        of task: SwarmTask,
        to network: Network
    ) async throws(EngineFault) {
        let body: JSONValue = [
            "Container": .string(container), "EndpointConfig": task.endpoint(on: network),
        ]
        do {
            _ = try await post("/networks/\(Percent.encode(network.name))/connect", body)
        } catch {
            if !"\(error)".contains("already") { throw error }
        }
    }

    /// Takes a stopped container off a network, if it is on it.
    func disconnect(_ container: String, from network: Network) async throws(EngineFault) {
        let body: JSONValue = ["Container": .string(container), "Force": true]
        do {
            _ = try await post("/networks/\(Percent.encode(network.name))/disconnect", body)
        } catch {
            if !"\(error)".contains("not connected") { throw error }
        }
    }

    /// Removes those of these networks that no container uses; the engine refuses it for the others.
    func removeUnusedNetworks() async {
        guard !isPodman, await networkTurns.mayHaveNetworks else { return }
        // The end of the next task tries again.
        try? await networkTurns.take {
            let networks = try await list(
                "/networks?",
                ["label": [.string(ContainerLabel.swarmNetwork)]]
            )
            await networkTurns.note(hasNetworks: !networks.isEmpty)
            for network in networks {
                guard let id = network["Id"]?.stringValue, let name = network["Name"] else {
                    continue
                }
                // The engine would remove it under a task that is ready.
                let ready = try await list(
                    "/containers/json?all=1&",
                    ["network": [name], "status": ["created"]]
                )
                if ready.isEmpty { try? await delete("/networks/\(id)") }
            }
        }
    }

    private func list(_ path: String, _ filters: JSONValue) async throws(EngineFault) -> [JSONValue]
    {
        try await get(path + "filters=" + Percent.encode(filters.description)).arrayValue ?? []
    }

    /// The host ports of a task with the numbers that the engine has published for it.
    func publishedPorts(of task: SwarmTask) async throws(EngineFault) -> [PortConfig] {
        let name = task.status.container?.id ?? task.engineName
        let container = try await get("/containers/\(Percent.encode(name))/json")
        return task.template.value.endpoint.ports.filter { $0.mode == .host }.compactMap { port in
            let bindings = container["NetworkSettings"]?["Ports"]?[port.engineKey]?.arrayValue ?? []
            let numbers = bindings.compactMap { $0["HostPort"]?.stringValue.flatMap { UInt32($0) } }
            var port = port
            if port.published == 0 { port.published = numbers.first ?? 0 }
            return numbers.contains(port.published) ? port : nil
        }
    }
}

extension ContainerBody {
    /// The body on a network of the engine, which then publishes the task's host ports too.
    func placing(_ body: JSONValue, on first: Network) -> JSONValue {
        var body = body
        body["HostConfig"]?["NetworkMode"] = .string(first.name)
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

/// Lets changes of the engine's networks run one after another.
actor NetworkTurns {
    /// False once the engine is known to have no network of the swarm.
    private(set) var mayHaveNetworks = true
    private var last: Task<Void, Never>?

    func note(hasNetworks: Bool) { mayHaveNetworks = hasNetworks }

    func take<Value: Sendable>(
        _ work: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let task = Task { [last] in
            await last?.value
            return try await work()
        }
        last = Task { _ = await task.result }
        return try await task.value
    }
}
