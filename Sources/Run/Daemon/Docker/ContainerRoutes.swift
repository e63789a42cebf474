import Agent
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire
import LinuxSystem
import SwarmCore
import Synchronization

/// The engine's routes that concern containers, with what only this node knows of them.
final class ContainerRoutes: Sendable {
    /// More images than a node has; the cache starts anew beyond that.
    private static let imagesMax = 1_024

    private let swarm: SwarmService
    /// Of every response.
    private let headers: [DockerReply.Header]
    /// The ports that images expose, by their ids; lists of containers lack them.
    private let exposed = Mutex<[String: [String]]>([:])

    init(_ swarm: SwarmService, headers: [DockerReply.Header]) {
        self.swarm = swarm
        self.headers = headers
    }

    /// Answers any request for the engine.
    func answer(
        _ original: APIRequest,
        _ input: APIInput,
        _ proxy: EngineProxy
    ) async throws(DockerFault) -> APIAnswer {
        let request = try await adjusted(original, proxy)
        let docker = try DockerRequest(request)
        let older = try OlderEngineRequest(docker, engine: proxy.versions.upperBound)
        var reply: DockerReply?
        do {
            if docker.method == "GET", docker.path.first == "containers", docker.path.count == 3,
                docker.path[2] == "stats", let answer = try await stats(request, docker, proxy)
            {
                return answer
            }
            reply = try await self.reply(request, docker, proxy)
        } catch {
            throw error as? DockerFault ?? DockerFault(500, "\(error)")
        }
        if reply == nil, let older { reply = await proxy.reply(to: older, of: request) }
        let warnings = Self.creation(docker).map(swarm.host.around.socket.warnings) ?? []
        if reply == nil, !warnings.isEmpty { reply = await proxy.send(request) }
        guard var reply else { return await proxy.pass(request, docker, input) }
        if var created = reply.json, reply.status == 201, !warnings.isEmpty {
            created["Warnings"] = .strings(created["Warnings"].texts + warnings)
            reply.body = .json(created)
        }
        return .whole(APIResponse(reply, common: headers))
    }

    /// The body of a request that creates a container.
    private static func creation(_ docker: DockerRequest) -> JSONValue? {
        guard docker.method == "POST", docker.path == ["containers", "create"] else { return nil }
        return try? JSONValue(parsing: docker.body, limits: .request)
    }

    /// The request with the names that the engine has for containers, and with Waggle's socket.
    private func adjusted(
        _ request: APIRequest,
        _ proxy: EngineProxy
    ) async throws(DockerFault) -> APIRequest {
        let docker = try DockerRequest(request)
        var request = request
        if let body = Self.creation(docker) {
            var new = swarm.host.around.socket.rewrite(swarm.containers.resolving(in: body))
            for entry in (new["HostConfig"]?["VolumesFrom"]).texts {
                guard let other = await proxy.inspect(String(entry.prefix { $0 != ":" })),
                    let label = GateLabel(of: other)
                else { continue }
                new["HostConfig"] = label.sharing(other, as: entry, with: new["HostConfig"] ?? [:])
            }
            if new != body { request.body = new.bytes }
        } else if docker.path == ["commit"],
            let name = request.query.first(where: { $0.name == "container" }),
            let container = await proxy.inspect(name.value), let label = GateLabel(of: container)
        {
            request.query =
                label.commitChanges(of: container).map { .init("changes", $0) } + request.query
            request.sentTarget = nil
        } else if docker.path.first == "containers", docker.path.count > 1 {
            switch swarm.containers.resolve(docker.path[1]) {
            case .unchanged: break
            case .hidden: throw DockerFault(404, "No such container: \(docker.path[1])")
            case .container(let id):
                request.path[docker.namesVersion ? 2 : 1] = id
                request.sentTarget = nil
            }
        }
        return request
    }

    /// Returns nil for a request that the engine answers alone.
    private func reply(
        _ request: APIRequest,
        _ docker: DockerRequest,
        _ proxy: EngineProxy
    ) async throws -> DockerReply? {
        let standalone = swarm.networks.map {
            StandaloneRoutes(containers: $0.standalone, proxy: proxy, state: swarm.manager?.state)
        }
        let name = docker.path.dropFirst().first ?? ""
        switch (docker.method, docker.path.first, docker.path.count, docker.path.last ?? "") {
        case ("GET", "containers", 2, "json"): return try await list(request, docker, proxy)
        case ("GET", "containers", 3, "json"): return await inspect(name, request, proxy)
        case ("GET", "system", 2, "df"): return await usage(request, proxy)
        case ("POST", "containers", 2, "prune"): return try await proxy.prune(docker)
        case ("POST", "containers", 2, "create"):
            guard let body = Self.creation(docker) else { return nil }
            return try await standalone?.create(body, request)
        case ("POST", "containers", 3, "start"), ("POST", "containers", 3, "restart"):
            guard let container = await proxy.inspect(name) else { return nil }
            if let reply = try await standalone?.start(container, request) { return reply }
            return try await start(container, request, proxy)
        case ("POST", "containers", 3, "stop"), ("DELETE", "containers", 2, _):
            return await standalone?.change(name, request, isRenaming: false)
        case ("POST", "containers", 3, "rename"):
            return await standalone?.change(name, request, isRenaming: true)
        case ("POST", "networks", 3, let action) where ["connect", "disconnect"].contains(action):
            guard var body = try? JSONValue(parsing: docker.body, limits: .request) else {
                return nil
            }
            if case .container(let id) = swarm.containers.resolve(
                body["Container"]?.stringValue ?? ""
            ) {
                body["Container"] = .string(id)
            }
            return try await standalone?.connect(name, body, isConnecting: action == "connect")
        default: return nil
        }
    }

    /// `docker start` and `docker restart` of a task, or of a container whose swarm network is gone.
    private func start(
        _ container: JSONValue,
        _ request: APIRequest,
        _ proxy: EngineProxy
    ) async throws(DockerFault) -> DockerReply? {
        let isRunning = container["State"]?["Running"] == true
        if isRunning, request.path.last == "start" { return nil }
        guard swarm.containers.isTask(container) else {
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
        // Its service replaces the task.
        var request = request
        (request.path, request.sentTarget) = (request.path.dropLast() + ["stop"], nil)
        return await proxy.send(request)
    }

    // MARK: Descriptions

    private func list(
        _ request: APIRequest,
        _ docker: DockerRequest,
        _ proxy: EngineProxy
    ) async throws -> DockerReply {
        let list = try ContainerList(docker)
        var request = request
        request.sentTarget = nil
        request.query = list.query.map { APIRequest.Parameter($0.name, $0.value) }
        let reply = await proxy.send(request)
        guard let listed = reply.json?.arrayValue else { return reply }
        let containers = swarm.containers
        var pauses: [JSONValue] = []
        if listed.contains(where: { containers.pause(of: $0) != nil }) {
            pauses = await proxy.pauses()
        }
        var ports: [String: [String]] = [:]
        for image in Set(listed.filter(containers.knows).compactMap { $0["ImageID"]?.stringValue })
        {
            ports[image] = await exposedPorts(of: image, proxy)
        }
        return .json(list.reply(listed, containers, pauses: pauses, exposed: ports))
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

    private func inspect(
        _ name: String,
        _ request: APIRequest,
        _ proxy: EngineProxy
    ) async -> DockerReply {
        let reply = await proxy.send(request)
        guard let container = reply.json, reply.status == 200 else { return reply }
        if LocalContainers.isPause(container) {
            return .failure(DockerFault(404, "No such container: \(name)"))
        }
        let containers = swarm.containers
        var pause: JSONValue?
        if let id = containers.pause(of: container) { pause = await proxy.inspect(id) }
        return .json(containers.describe(inspected: container, pause: pause))
    }

    /// `docker system df`.
    private func usage(_ request: APIRequest, _ proxy: EngineProxy) async -> DockerReply {
        let reply = await proxy.send(request)
        guard var usage = reply.json, let all = usage["Containers"]?.arrayValue else {
            return reply
        }
        usage["Containers"] = .array(all.compactMap(LocalContainers.describe(used:)))
        return .json(usage)
    }

    /// `docker stats`, with the traffic of the interfaces that the engine does not know.
    private func stats(
        _ request: APIRequest,
        _ docker: DockerRequest,
        _ proxy: EngineProxy
    ) async throws -> APIAnswer? {
        guard swarm.networks != nil, let container = await proxy.inspect(docker.path[1]),
            swarm.containers.knows(container), let id = container["Id"]?.stringValue
        else { return nil }
        let call = try await proxy.begin(request, docker)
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
