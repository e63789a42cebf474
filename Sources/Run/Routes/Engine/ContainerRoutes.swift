import NodeRuntime
import Tasks
import Transfers
import Agent
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire
import LinuxSystem
import Manager
import SwarmCore
import Synchronization

/// The engine's routes that concern containers, with what only this node knows of them.
final class ContainerRoutes: Sendable {
    /// More images than a node has; the cache starts anew beyond that.
    private static let imagesMax = 1_024

    private let swarm: NodeRuntime
    /// The ports that images expose, by their ids; lists of containers lack them.
    private let exposed = Mutex<[String: [String]]>([:])

    init(_ swarm: NodeRuntime) {
        self.swarm = swarm
    }

    /// Answers any request for the engine.
    func answer(
        _ original: ClientRequest,
        _ input: APIInput,
        _ proxy: EngineProxy
    ) async throws(DockerFault) -> APIAnswer {
        let request = try await adjusted(original, proxy)
        let older = try OlderEngineRequest(request.docker, engine: proxy.versions.upperBound)
        var reply: DockerReply?
        do {
            if case .container(let name, .stats) = request.route,
                let answer = try await stats(name, request, proxy)
            {
                return answer
            }
            reply = try await self.reply(request, proxy)
        } catch {
            throw (error as? DockerFault ?? DockerFault(500, "\(error)"))
                .advising(ofNetworks: ComposeRoutes(swarm: swarm, request: request).project)
        }
        if reply == nil, let older { reply = await proxy.reply(to: older, of: request) }
        let warnings = Self.creation(request).map(swarm.settings.tasks.socket.warnings) ?? []
        if reply == nil, !warnings.isEmpty { reply = await proxy.send(request) }
        guard var reply else { return await proxy.pass(request, input) }
        if var created = reply.json, reply.status == 201, !warnings.isEmpty {
            created["Warnings"] = .strings(created["Warnings"].texts + warnings)
            reply.body = .json(created)
        }
        return .whole(APIResponse(reply, common: swarm.headers))
    }

    /// The body of a request that creates a container.
    private static func creation(_ request: ClientRequest) -> JSONValue? {
        request.route == .createContainer ? request.json : nil
    }

    /// The request with the names that the engine has for containers, and with Waggle's socket.
    private func adjusted(
        _ request: ClientRequest,
        _ proxy: EngineProxy
    ) async throws(DockerFault) -> ClientRequest {
        var request = request
        let replicas = ReplicaRoutes(swarm: swarm, proxy: proxy)
        if let body = Self.creation(request) {
            var new = swarm.settings.tasks.socket.rewrite(
                try await replicas.resolving(in: body)
            )
            for entry in (new["HostConfig"]?["VolumesFrom"]).texts {
                guard let other = await proxy.inspect(String(entry.prefix { $0 != ":" })),
                    let label = GateLabel(of: other)
                else { continue }
                new["HostConfig"] = label.sharing(other, as: entry, with: new["HostConfig"] ?? [:])
            }
            if new != body { request.body = new.bytes }
        } else if request.route == .commit,
            let name = request.query.first(where: { $0.name == "container" }),
            let container = await proxy.inspect(name.value), let label = GateLabel(of: container)
        {
            request.query =
                label.commitChanges(of: container).map { ("changes", $0) } + request.query
        } else if case .container(let name, _) = request.route {
            return try await replicas.resolving(request, for: name)
        }
        return request
    }

    /// Returns nil for a request that the engine answers alone.
    private func reply(
        _ request: ClientRequest,
        _ proxy: EngineProxy
    ) async throws -> DockerReply? {
        let standalone = (swarm.parts?.node.containers.standalone).map {
            StandaloneRoutes(containers: $0, proxy: proxy, state: swarm.manager?.state)
        }
        switch request.route {
        case .listContainers: return try await list(request, proxy)
        case .container(_, .inspect): return await inspect(request, proxy)
        case .diskUsage: return await usage(request, proxy)
        case .pruneVolumes: return try await swarm.pruneVolumes(request)
        case .removeVolume(let name):
            return try await VolumeGuard(swarm: swarm, proxy: proxy).remove(name, by: request)
        case .image(.prune): return try await swarm.pruneImages(request, proxy)
        case .createContainer:
            guard let body = Self.creation(request) else { return nil }
            if swarm.member != nil,
                body["Labels"]?[ContainerLabel.task]?.stringValue?.isEmpty == false
            {
                throw DockerFault(
                    403,
                    "a copy of a task's container would run beside the task; change its service with 'waggle deploy' or 'docker service update'"
                )
            }
            try await VolumeGuard(swarm: swarm, proxy: proxy).checkCreation(body)
            return try await standalone?.create(body, request)
        case .container(let name, .start), .container(let name, .restart):
            guard let container = await proxy.inspect(name) else { return nil }
            if let reply = try await standalone?.start(container, request) { return reply }
            return try await start(container, request, proxy)
        case .container(let name, .stop), .container(let name, .remove):
            await noteStop(of: name, by: ContainerSignal("TERM"), proxy)
            return await standalone?.change(name, request, isRenaming: false)
        case .container(let id, .kill):
            try await ReplicaRoutes(swarm: swarm, proxy: proxy).checkSignal(request, for: id)
            await noteStop(of: id, by: ContainerSignal(of: request.docker), proxy)
            return nil
        case .container(let name, .rename):
            return await standalone?.change(name, request, isRenaming: true)
        case .connect(let name, let isConnecting):
            guard var body = request.json else { return nil }
            body = try await ReplicaRoutes(swarm: swarm, proxy: proxy).resolving(in: body)
            return try await standalone?.connect(name, body, isConnecting: isConnecting)
        default: return nil
        }
    }

    /// Tells the agent of a stop; podman's events do not.
    private func noteStop(of name: String, by signal: ContainerSignal, _ proxy: EngineProxy) async {
        guard let agent = swarm.parts?.agent, agent.engine?.isPodman == true,
            let container = await proxy.inspect(name),
            let task = swarm.containers.task(of: container),
            signal.isStop || signal.isStopSignal(of: container)
        else { return }
        agent.noteStop(of: task.id, .stopped)
    }

    /// `docker start` and `docker restart` of a task, or of a container whose swarm network is gone.
    private func start(
        _ container: JSONValue,
        _ request: ClientRequest,
        _ proxy: EngineProxy
    ) async throws(DockerFault) -> DockerReply? {
        let isRunning = container["State"]?["Running"] == true
        if isRunning, case .container(_, .start) = request.route { return nil }
        guard let task = swarm.containers.task(of: container) else {
            guard let network = GateLabel(of: container)?.network else { return nil }
            throw DockerFault(
                404,
                "network \(network.isEmpty ? "of the task" : network) not found: this node is locked, "
                    + "or has left the swarm in which the container was created"
            )
        }
        guard isRunning else {
            throw DockerFault(
                409,
                "a task is started only once; use \"docker service update --force\""
            )
        }
        swarm.parts?.agent?.noteStop(of: task.id, .interrupted)
        // Its service replaces the task.
        return await proxy.send(request.with(action: "stop"))
    }

    // MARK: Descriptions

    func list(
        _ request: ClientRequest,
        _ proxy: EngineProxy
    ) async throws(DockerFault) -> DockerReply {
        var list = try ContainerList(request.docker)
        list.findContainers(of: swarm.containers.assignment)
        let replicas = ReplicaRoutes(swarm: swarm, proxy: proxy)
        let slots = list.asksForReplicas ? replicas.slots : nil
        if list.asksForReplicas { list.include(replicas.local(among: slots?.all)) }
        var request = request
        request.query = list.query
        let reply = await proxy.send(request)
        guard let listed = reply.json?.arrayValue else { return reply }
        let containers = swarm.containers
        var ports: [String: [String]] = [:]
        for image in Set(listed.filter(containers.knows).compactMap { $0["ImageID"]?.stringValue })
        {
            ports[image] = await exposedPorts(of: image, proxy)
        }
        let own = list.reply(listed, containers, exposed: ports)
        return .json(slots.map { list.adding($0.all, in: $0.state, to: own, at: .now) } ?? own)
    }

    private func exposedPorts(of image: String, _ proxy: EngineProxy) async -> [String] {
        if let known = exposed.withLock({ $0[image] }) { return known }
        let reply = await proxy.call("GET", ["images", image, "json"])
        guard reply.status == 200 else { return [] }
        let ports = (reply.json?["Config"]?["ExposedPorts"]).keys
        exposed.withLock { exposed in
            if exposed.count >= Self.imagesMax { exposed = [:] }
            exposed[image] = ports
        }
        return ports
    }

    private func inspect(_ request: ClientRequest, _ proxy: EngineProxy) async -> DockerReply {
        let reply = await proxy.send(request)
        guard let container = reply.json, reply.status == 200 else { return reply }
        return .json(swarm.containers.describe(inspected: container))
    }

    /// `docker system df`.
    private func usage(_ request: ClientRequest, _ proxy: EngineProxy) async -> DockerReply {
        let reply = await proxy.send(request)
        guard let usage = reply.json, reply.status == 200 else { return reply }
        return .json(LocalContainers.describe(usage: usage))
    }

    /// `docker stats`, with the traffic of the interfaces that the engine does not know.
    private func stats(
        _ name: String,
        _ request: ClientRequest,
        _ proxy: EngineProxy
    ) async throws -> APIAnswer? {
        guard swarm.parts != nil, let container = await proxy.inspect(name),
            swarm.containers.knows(container), let id = container["Id"]?.stringValue
        else { return nil }
        let call = try await proxy.begin(request)
        let head = try await call.head()
        let response = APIResponse(status: head.status, contentType: "application/json", body: [])
        return .stream(response) { output in
            defer { call.close() }
            var (lines, pid) = (JSONLines(call), container["State"]?["Pid"]?.intValue)
            func traffic() -> JSONValue? {
                let table = try? TextFile.read(path: "/proc/\(pid ?? 0)/net/dev", bytesMax: 1 << 16)
                return table.map(LocalContainers.traffic)
            }
            while var line = try await lines.next() {
                // The container may have started again.
                if traffic() == nil { pid = await proxy.inspect(id)?["State"]?["Pid"]?.intValue }
                if let networks = traffic() { line["networks"] = networks }
                try await output.write(line.bytes + [0x0a])
            }
        }
    }
}
