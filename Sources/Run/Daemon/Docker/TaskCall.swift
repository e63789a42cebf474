import Agent
import ClusterPort
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire
import Logging
import Node
import SwarmCore

/// Carries out a manager's request for the container of one of this node's tasks.
///
/// The node writes the request line itself, so a manager reaches no other container or route.
struct TaskCall: Sendable {
    /// The first message of a call; the bytes of the request's body follow, and then an empty one.
    struct Head: Codable {
        let manager: String
        let method: String
        let version: String
        let path: [String]
        /// With its question mark.
        let query: String
        let headers: [String]
        /// Whether the connection is the engine's from the head on.
        let isRaw: Bool
        let isChunked: Bool

        init(_ request: APIRequest, _ docker: DockerRequest, from manager: String) {
            let mode = EngineProxy.bodyMode(of: request)
            self.manager = manager
            (method, version, path) = (
                request.isHead ? "HEAD" : request.method, "\(docker.version)", docker.path
            )
            query = String(request.target.drop { $0 != "?" })
            (isRaw, isChunked) = (mode == .raw, mode == .streamed && request.method == "PUT")
            let framing =
                mode == .raw ? [] : ["content-length", "transfer-encoding", "expect", "connection"]
            let length =
                isChunked ? "Transfer-Encoding: chunked" : "Content-Length: \(request.body.count)"
            headers =
                request.headers.filter { !framing.contains($0.name.lowercased()) }.map {
                    "\($0.name): \($0.value)"
                }
                + (isRaw ? [] : [length]) + (request.header("Host") == nil ? ["Host: waggle"] : [])
        }

        var summary: String { "\(method) \(path.first ?? "") \(path.last ?? "")" }
        var createsExec: Bool { path.last == "exec" }
    }

    let around: SwarmHost.Surroundings
    /// Nil if the node has no such task.
    let task: SwarmTask?

    func serve(_ call: LogSender) async throws {
        guard let task, !task.isAttachment, let container = task.status.container?.id,
            container != "",
            let socket = around.socket.own.first
        else { throw NodeFault(.failed, "the node has no container of this task") }
        try await call.write(LogFrame(.system, []))
        let head = try Head(callBytes: try await call.next())
        // Through this daemon's socket, the container is described as it is here.
        let http = HTTPClient(socketPath: socket)
        let target = try await target(of: head, in: container, http)
        around.logger.info(
            "request of a manager for a task",
            metadata: [
                "task": "\(task.displayName)", "manager": "\(head.manager)",
                "request": "\(head.summary)",
            ]
        )
        let lines =
            ["\(head.method) \(target) HTTP/1.1"] + head.headers + ["Connection: close", "", ""]
        guard lines.allSatisfy({ !$0.contains(where: \.isNewline) }) else {
            throw NodeFault(.failed, "invalid request")
        }
        let local = try await http.connectRaw()
        defer { local.close() }
        try await local.write(Array(lines.joined(separator: "\r\n").utf8))
        try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask {
                // Once the manager has gone, nobody reads the reply.
                defer { local.close() }
                while true {
                    let bytes = try await call.next()
                    if bytes.isEmpty {
                        if head.isRaw { try? await local.finish() }
                        continue
                    }
                    // The engine may answer before the end of a body.
                    try? await local.write(bytes)
                    try await call.write(LogFrame(.system, []))
                }
            }
            while let part = try await local.next() {
                for start in stride(from: 0, to: part.count, by: 512 << 10) {
                    try await call.write(LogFrame(.output, Array(part[start...].prefix(512 << 10))))
                }
            }
            group.cancelAll()
        }
    }

    private func target(
        of head: Head,
        in container: String,
        _ http: HTTPClient
    ) async throws -> String {
        let refusal = NodeFault(.failed, "a manager may not ask this of a node")
        guard let version = DockerVersion(head.version), !head.query.contains(" "),
            head.query.first ?? "?" == "?"
        else { throw refusal }
        switch RemoteRoute(method: head.method, path: head.path) {
        case .container(_, let action):
            return "/v\(version)/containers/\(container)/\(action)\(head.query)"
        case .exec(let id, let action):
            let reply = try await http.send(
                HTTPRequest("GET", "/exec/\(id)/json"),
                timeoutMilliseconds: 10_000
            )
            guard
                reply.status == 404
                    || (try? JSONValue(parsing: reply.body))?["ContainerID"]?.stringValue
                        == container
            else { throw refusal }
            return "/v\(version)/exec/\(id)/\(action)\(head.query)"
        case nil: throw refusal
        }
    }
}
