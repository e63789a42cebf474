import DockerWire
import HTTPAPI
import JSONWire
import Manager
import SwarmCore

/// Requests of users that take several requests to the engine.
extension EngineProxy {
    /// Creating a container may copy its image, and a list with sizes reads every container's files.
    private static let timeout = Duration.seconds(600)

    /// Sends a request that was rewritten for an older engine, in place of the client's.
    func reply(to older: OlderEngineRequest, of original: APIRequest) async -> DockerReply {
        var request = original
        request.sentTarget = nil
        request.query = older.request.query.map { APIRequest.Parameter($0.name, $0.value) }
        request.body = older.request.body
        let created = await reply(to: request, older.request, within: Self.timeout) ?? .noAnswer
        guard created.status == 201, let id = created.json?["Id"]?.stringValue else {
            return created
        }
        for network in older.connections {
            let body: JSONValue = ["Container": .string(id), "EndpointConfig": network.value]
            let connected = await call("POST", ["networks", network.key, "connect"], body: body)
            if connected.status < 400 { continue }
            // The client never learns of this container.
            _ = await call("DELETE", ["containers", id], [.init("v", "1")])
            return connected
        }
        return created
    }

    /// Answers `docker container prune` if the engine would remove a pause container; nil if not.
    ///
    /// A stopped container on a swarm's network cannot start again without its pause container, and
    /// the engine's filters cannot exclude one more label.
    func prune(_ request: DockerRequest) async throws(DockerFault) -> DockerReply? {
        let stopped: JSONValue = ["status": ["created", "exited"]]
        var hidden = stopped
        hidden["label"] = [.string(ContainerLabel.network)]
        func list(_ filters: JSONValue, _ more: [APIRequest.Parameter]) async -> DockerReply {
            let query = [.init("all", "1"), .init("filters", "\(filters)")] + more
            return await call("GET", ["containers", "json"], query)
        }
        if await list(hidden, []).json == [] { return nil }
        let filter = try PruneFilter(request, at: .now)
        let listed = await list(stopped, [.init("size", "1")])
        guard let containers = listed.json?.arrayValue else { return listed }
        var (removed, bytes): ([String], Int) = ([], 0)
        for container in containers where filter.admits(container: container) {
            guard container["Labels"]?[ContainerLabel.network] == nil,
                let id = container["Id"]?.stringValue,
                await call("DELETE", ["containers", id]).status < 400
            else { continue }
            removed.append(id)
            bytes &+= container["SizeRw"]?.intValue ?? 0
        }
        return .json([
            "ContainersDeleted": removed.isEmpty ? .null : .strings(removed),
            "SpaceReclaimed": .integer(bytes),
        ])
    }

    /// The subnets of the engine's own networks; empty if it does not answer.
    func subnets() async -> [String] {
        let networks = await call("GET", ["networks"], within: .seconds(10)).json?.arrayValue ?? []
        return networks.flatMap { $0["IPAM"]?["Config"]?.arrayValue ?? [] }
            .compactMap { $0["Subnet"]?.stringValue }
    }

    /// A container by its name or id; nil if there is none.
    func inspect(_ name: String) async -> JSONValue? {
        let reply = await call("GET", ["containers", name, "json"])
        return reply.status == 200 ? reply.json : nil
    }

    /// All containers with a label; empty if the engine does not answer in time.
    func containers(labelled label: String, within limit: Duration = timeout) async -> [JSONValue] {
        let filters: JSONValue = ["label": [.string(label)]]
        let query: [APIRequest.Parameter] = [.init("all", "1"), .init("filters", "\(filters)")]
        return await call("GET", ["containers", "json"], query, within: limit).json?.arrayValue
            ?? []
    }

    /// Passes on a user's request and returns the whole reply.
    func send(_ request: APIRequest, within limit: Duration = timeout) async -> DockerReply {
        guard let docker = try? DockerRequest(request) else { return .noAnswer }
        return await reply(to: request, docker, within: limit) ?? .noAnswer
    }

    func call(
        _ method: String,
        _ path: [String],
        _ query: [APIRequest.Parameter] = [],
        body: JSONValue? = nil,
        within limit: Duration = timeout
    ) async -> DockerReply {
        var request = APIRequest(method: method, path: path, query: query, body: body?.bytes ?? [])
        if body != nil { request.headers = [APIHeader("Content-Type", "application/json")] }
        return await send(request, within: limit)
    }
}
