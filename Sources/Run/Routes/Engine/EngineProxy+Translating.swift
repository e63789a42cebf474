import NodeRuntime
import DockerWire
import HTTPAPI
import JSONWire

/// Requests of users that take several requests to the engine.
extension EngineProxy {
    /// Creating a container may copy its image, and a list with sizes reads every container's files.
    static let timeout = Duration.seconds(600)

    /// Sends a request that was rewritten for an older engine, in place of the client's.
    func reply(to older: OlderEngineRequest, of original: ClientRequest) async -> DockerReply {
        var request = original
        request.query = older.request.query
        request.body = older.request.body
        let created = await send(request)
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

    /// A container by its name or id; nil if there is none.
    func inspect(_ name: String) async -> JSONValue? {
        let reply = await call("GET", ["containers", name, "json"])
        return reply.status == 200 ? reply.json : nil
    }

    /// Passes on a user's request and returns the whole reply.
    func send(_ request: ClientRequest, within limit: Duration = timeout) async -> DockerReply {
        await reply(to: request, within: limit) ?? .noAnswer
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
        guard let request = try? ClientRequest(request) else { return .noAnswer }
        return await send(request, within: limit)
    }
}
