import NodeRuntime
import Tasks
import Agent
import Base
import DockerWire
import HTTPAPI
import JSONWire
import LinuxSystem
import Node
import SwarmCore

/// The requests that create, start and connect containers on networks of the swarm.
///
/// Each returns nil for a request that the engine answers alone.
struct StandaloneRoutes: Sendable {
    let containers: StandaloneContainers
    let proxy: EngineProxy
    /// Nil on a worker.
    let state: ClusterState?

    // MARK: Creating

    func create(_ body: JSONValue, _ request: ClientRequest) async throws -> DockerReply? {
        let project = body["Labels"]?[ComposeLabel.project]?.stringValue ?? ""
        let isOneOff =
            body["Labels"]?[ComposeLabel.oneOff] == "True" && state?.isDeployed(project) == true
        let body = isOneOff ? Self.withoutLinks(body) : body
        guard let wanted = StandaloneRequest(body) else { return nil }
        var (local, connections): ([JSONMember], [StandaloneContainer.Connection]) = ([], [])
        for network in wanted.networks {
            if await isLocal(network.key) {
                local.append(network)
            } else {
                connections.append(try connection(network))
            }
        }
        let overlays = wanted.networks.filter { network in !local.contains { $0.key == network.key }
        }
        var isModeLocal =
            ["", "default"].contains(wanted.mode) || local.contains { $0.key == wanted.mode }
        // Watchtower names any one network of the old container, and connects the others afterwards.
        if !isModeLocal, !overlays.contains(where: { $0.key == wanted.mode }) {
            isModeLocal = await isLocal(wanted.mode)
        }
        if connections.isEmpty, isModeLocal { return nil }
        let engine = try await containers.engine()
        var hasGate = true
        do {
            try wanted.check()
            if engine.isPodman, !local.isEmpty { throw Self.podmanRefusal }
        } catch {
            // `inspect` shows this for a container of the engine that was connected to the swarm later.
            guard isModeLocal, overlays.allSatisfy({ $0.value["NetworkID"] ?? "" != "" }) else {
                throw error
            }
            hasGate = false
        }
        let id = Self.newID()
        var (request, user): (ClientRequest, String?) = (request, nil)
        do {
            var body = body
            if hasGate {
                body["MacAddress"] = nil
                body = try await containers.gates.add(to: body, of: id, isTask: false, engine)
            } else {
                body["NetworkingConfig"] = ["EndpointsConfig": .object(local)]
            }
            request.body = body.bytes
            var reply = try await proxy.send(request).checked()
            user = reply.json?["Id"]?.stringValue
            var record = StandaloneContainer(id: id, container: user ?? "")
            (record.hasGate, record.mode, record.connections) = (hasGate, wanted.mode, connections)
            if isOneOff { record.oneOffProject = project }
            for network in local where hasGate { try await join(network, record) }
            _ = try await containers.add(record)
            let warnings =
                connections.flatMap(\.aliases).compactMap(TaskPlan.warning)
                + wanted.warnings(on: overlays)
            if var created = reply.json, !warnings.isEmpty {
                created["Warnings"] = .strings(created["Warnings"].texts + warnings.prefix(20))
                reply.body = .json(created)
            }
            return reply
        } catch {
            // The client never learns of this container.
            if let user { _ = await proxy.call("DELETE", ["containers", user], [.init("v", "1")]) }
            try? containers.gates.names.remove(id)
            // `docker run` pulls the image after this answer.
            guard (error as? EngineFault)?.status == 404 else { throw error }
            throw DockerFault(404, "No such image: \(body["Image"]?.stringValue ?? "")")
        }
    }

    /// The deploy has made a project's links aliases.
    private static func withoutLinks(_ body: JSONValue) -> JSONValue {
        var body = body
        body["HostConfig"]?["Links"] = nil
        for name in (body["NetworkingConfig"]?["EndpointsConfig"]).keys {
            body["NetworkingConfig"]?["EndpointsConfig"]?[name]?["Links"] = nil
        }
        return body
    }

    // MARK: Starting and stopping

    /// Passes on a request that starts an inspected container, and answers once its program runs.
    func start(_ container: JSONValue, _ request: ClientRequest) async throws -> DockerReply? {
        guard let record = container["Id"]?.stringValue.flatMap({ containers.byContainer[$0] })
        else { return nil }
        var reply: DockerReply?
        do {
            _ = try await containers.engine()
            try await containers.starting(record.id) {
                reply = await proxy.send(request)
                return reply?.status == 204
            }
        } catch {
            let path = ["containers", record.container]
            if reply != nil {
                // That also keeps its restart policy from starting it.
                if record.hasGate {
                    _ = await proxy.call("POST", path + ["stop"], [.init("t", "0")])
                }
            } else if container["HostConfig"]?["AutoRemove"] == true,
                container["State"]?["Running"] != true
            {
                // The engine removes it after a failed start of its own; `docker run --rm` waits for it.
                _ = await proxy.call("DELETE", path, [.init("v", "1")])
            }
            throw error
        }
        return reply
    }

    /// Passes on a request that stops, renames or removes a container, and lets its networks follow.
    func change(_ name: String, _ request: ClientRequest, isRenaming: Bool) async -> DockerReply? {
        guard !containers.byContainer.isEmpty, let container = await proxy.inspect(name),
            let record = container["Id"]?.stringValue.flatMap({ containers.byContainer[$0] })
        else { return nil }
        let reply = await proxy.send(request)
        // The next command may need its ports or its name. A problem does not undo this one.
        try? await containers.change(record.id, rewires: isRenaming)
        return reply
    }

    // MARK: Connecting

    /// `docker network connect` and `docker network disconnect`.
    func connect(
        _ network: String,
        _ body: JSONValue,
        isConnecting: Bool
    ) async throws -> DockerReply? {
        let name = body["Container"]?.stringValue ?? ""
        guard let container = await proxy.inspect(name), let id = container["Id"]?.stringValue
        else { return nil }
        let record = containers.byContainer[id]
        let wanted = JSONMember(network, body["EndpointConfig"] ?? [:])
        let known = record?.connections.first {
            $0.isNamed(network) || $0.network == find(network)?.name
        }
        if known == nil, await isLocal(network) {
            guard let record else {
                if container["Config"]?["NetworkDisabled"] == true, GateLabel(of: container) != nil
                {
                    throw Self.taskRefusal
                }
                return nil
            }
            try await connectLocal(wanted, record, isConnecting: isConnecting)
        } else if let record, let known, !isConnecting {
            try await disconnect(known.task, of: record.id)
            if record.setup.resolvConf != nil { try await keepResolver(of: container) }
        } else if known == nil, isConnecting {
            try await connect(try connection(wanted), record ?? Self.record(of: container))
        } else if isConnecting {
            let name = container["Name"]?.stringValue?.dropFirst() ?? ""
            throw DockerFault(
                403,
                "endpoint with name \(name) already exists in network \(network)"
            )
        } else {
            throw DockerFault(500, "container \(id) is not connected to network \(network)")
        }
        return DockerReply()
    }

    /// The record of a container that joins its first network of the swarm.
    private static func record(of container: JSONValue) throws(DockerFault) -> StandaloneContainer {
        let mode = container["HostConfig"]?["NetworkMode"]?.stringValue ?? ""
        if container["Config"]?["Labels"]?[ContainerLabel.task] != nil,
            GateLabel(of: container) != nil || mode.hasPrefix("container:")
        {
            throw taskRefusal
        }
        if mode == "host" || mode.hasPrefix("container:") {
            throw DockerFault(
                400,
                "container sharing network namespace with another container or host cannot be "
                    + "connected to any other network"
            )
        }
        var record = StandaloneContainer(id: newID(), container: container["Id"]?.stringValue ?? "")
        // It was created in a swarm that this node has left.
        if let label = GateLabel(of: container) {
            (record.hasGate, record.mode) = (true, label.network)
        }
        return record
    }

    private func connect(
        _ new: StandaloneContainer.Connection,
        _ record: StandaloneContainer
    ) async throws {
        if state != nil, find(new.network) == nil {
            throw DockerFault(404, "network \(new.network) not found")
        }
        _ = try await containers.engine()
        let id = try await containers.add(record)
        do {
            try await containers.change(id, rewires: true) { $0.record.connections.append(new) }
        } catch {
            try? await disconnect(new.task, of: id)
            throw error
        }
    }

    private func disconnect(_ connection: TaskID, of id: TaskID) async throws {
        try await containers.change(id, rewires: true) { entry in
            entry.record.connections.removeAll { $0.task == connection }
            entry.isLeaving = entry.record.connections.isEmpty && !entry.record.hasGate
        }
    }

    /// Leaves a container its resolver after its last overlay if its own edit of resolv.conf still names that.
    private func keepResolver(of container: JSONValue) async throws {
        guard containers.byContainer[container["Id"]?.stringValue ?? ""] == nil,
            container["State"]?["Running"] == true,
            EngineResolvConf(of: container, by: try await containers.engine())?.namesResolver
                == true
        else { return }
        try await containers.change(
            try await containers.add(Self.record(of: container)),
            rewires: true
        )
    }

    /// The engine gets the default route, the published ports and the names `ethN` before it
    /// connects one of its own networks, and gives them back with its last one.
    private func connectLocal(
        _ network: JSONMember,
        _ record: StandaloneContainer,
        isConnecting: Bool
    ) async throws {
        guard isConnecting else {
            let body: JSONValue = ["Container": .string(record.container)]
            let reply = await proxy.call(
                "POST",
                ["networks", network.key, "disconnect"],
                body: body
            )
            _ = try reply.checked()
            return try await containers.change(record.id, rewires: true)
        }
        if try await containers.engine().isPodman { throw Self.podmanRefusal }
        do {
            try await containers.change(record.id, rewires: true) { $0.joins += 1 }
            let engine = try await containers.engine()
            let file = await proxy.inspect(record.container).flatMap {
                $0["State"]?["Running"] == true ? EngineResolvConf(of: $0, by: engine) : nil
            }
            if let file {
                try await file.whileHidden { try await join(network, record) }
            } else {
                try await join(network, record)
            }
        } catch {
            try? await containers.change(record.id, rewires: true) { $0.joins -= 1 }
            throw error
        }
        try await containers.change(record.id, rewires: true) { $0.joins -= 1 }
    }

    /// Connects the container to a network of the engine.
    private func join(_ network: JSONMember, _ record: StandaloneContainer) async throws {
        let owner = JSONValue.string(record.container)
        if record.hasGate {
            // This fails from the second network on, when it has left `none` already.
            _ = await proxy.call(
                "POST",
                ["networks", "none", "disconnect"],
                body: ["Container": owner]
            )
        }
        let body: JSONValue = ["Container": owner, "EndpointConfig": network.value]
        let reply = await proxy.call("POST", ["networks", network.key, "connect"], body: body)
        _ = try reply.checked()
    }

    // MARK: Networks

    private static let taskRefusal = DockerFault(
        403,
        "it is a task; use \"docker service update --network-add\""
    )

    private static let podmanRefusal = DockerFault(
        501,
        "not supported with podman: a container on networks of both the swarm and podman; "
            + "use overlay networks only"
    )

    private static func newID() -> TaskID {
        var ids = IDGenerator(seed: KernelRandom.uint64())
        return ids.next()
    }

    /// Whether the engine has a network of its own with that name or id.
    private func isLocal(_ name: String) async -> Bool {
        if name == "bridge" { return true }
        return await proxy.call("GET", ["networks", name]).status != 404
    }

    private func find(_ name: String) -> Network? { state?.allNetworks.first { $0.isNamed(name) } }

    private func connection(
        _ wanted: JSONMember
    ) throws(DockerFault) -> StandaloneContainer.Connection {
        var connection = try StandaloneContainer.Connection(wanted, task: Self.newID())
        if let network = find(wanted.key) {
            (connection.network, connection.networkID) = (network.name, "\(network.id)")
        }
        return connection
    }
}

extension DockerReply {
    /// Throws: the engine's error.
    fileprivate func checked() throws(DockerFault) -> DockerReply {
        if status < 400 { return self }
        throw DockerFault(
            status,
            json?["message"]?.stringValue ?? String(decoding: bytes, as: UTF8.self)
        )
    }
}
