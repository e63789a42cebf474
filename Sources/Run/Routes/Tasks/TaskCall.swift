import NodeRuntime
import Tasks
import Transfers
import Agent
import ClusterPort
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire
import Logging
import Node
import SwarmCore
import Synchronization

/// Carries out a manager's requests for the container of one of this node's tasks.
///
/// The node writes the request line itself, so a manager reaches no other container or route.
struct TaskCall: Sendable {
    /// A call takes no new request after this, so that a demoted manager cannot go on using it.
    private static let lifetime = Duration.seconds(30)

    /// The first message of a request; the bytes of its body follow, and then an empty one.
    struct Head: Codable {
        let manager: String
        let method: String
        /// At most 1.51, which every node serves.
        let version: String
        /// Missing from an older manager.
        let clientVersion: String?
        let path: [String]
        /// With its question mark.
        let query: String
        let headers: [String]
        /// Whether the connection is the engine's from the head on.
        let isRaw: Bool
        let isChunked: Bool
        /// Missing if the manager expects the call to end with the reply.
        var keepsCall: Bool? = true

        init(_ client: ClientRequest, from manager: String) {
            let (request, docker, mode) = (client.http, client.docker, client.bodyMode)
            self.manager = manager
            (method, version, path) = (
                client.method, "\(min(docker.version, .newest))", docker.path
            )
            clientVersion = "\(docker.version)"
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
        var route: DockerRoute { DockerRoute(method: method, path: path) }
        var createsExec: Bool { if case .container(_, .exec) = route { true } else { false } }

        /// Whether it is a signal that a manager has allowed for a project's replica.
        var isSignal: Bool {
            guard case .container(_, .kill) = route else { return false }
            return query.contains(ContainerSignal.guardParameter + "=")
        }

        /// Whether the reply is small and no stream.
        var isShort: Bool {
            switch route {
            case .container(_, .exec), .container(_, .inspect), .container(_, .kill),
                .exec(_, .inspect):
                true
            default: false
            }
        }
    }

    let swarm: NodeRuntime
    /// Nil if the node has no such task.
    let task: SwarmTask?

    func serve(_ call: IncomingCall) async throws {
        guard let task, !task.isAttachment, let container = task.status.container?.id,
            container != "",
            let socket = swarm.settings.tasks.socket.own.first
        else { throw NodeFault(.failed, "the node has no container of this task") }
        try await call.accept()
        // Through this daemon's socket, the container is described as it is here.
        let http = HTTPClient(socketPath: socket)
        let end = ContinuousClock.now + Self.lifetime
        var next: [UInt8]? = try await call.receive()
        while let bytes = next, ContinuousClock.now < end {
            let head = try Head(callBytes: bytes)
            let local = try await begin(head, for: task, in: container, http)
            next = try await Self.relay(head, between: call, and: local)
        }
    }

    /// Checks a request and sends its head to this node's socket.
    private func begin(
        _ head: Head,
        for task: SwarmTask,
        in container: String,
        _ http: HTTPClient
    ) async throws -> HTTPCall {
        let target = try await target(of: head, in: container, http)
        swarm.logger.info(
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
        do {
            try await local.write(Array(lines.joined(separator: "\r\n").utf8))
        } catch {
            local.close()
            throw error
        }
        return local
    }

    /// Passes on a request's body and its reply; returns the head of the next request, if any.
    private static func relay(
        _ head: Head,
        between call: IncomingCall,
        and local: HTTPCall
    ) async throws -> [UInt8]? {
        let isInputOver = Atomic(false)
        return try await withThrowingTaskGroup(of: [UInt8].self) { group in
            defer { group.cancelAll() }
            group.addTask { @Sendable in
                // The reply is useless once the manager has ended the call.
                defer { local.close() }
                while let bytes = try await call.read() {
                    // The engine may answer before the end of a body.
                    try? await local.write(bytes)
                }
                isInputOver.store(true, ordering: .releasing)
                if head.isRaw { try? await local.finish() }
                return try await call.receive()
            }
            while let part = try await local.next() { try await call.write(part) }
            // Input that is still on its way would be taken for the next request.
            guard head.keepsCall == true, isInputOver.load(ordering: .acquiring) else { return nil }
            try await call.finishReply()
            return try? await group.next()
        }
    }

    private func target(
        of head: Head,
        in container: String,
        _ http: HTTPClient
    ) async throws -> String {
        let refusal = NodeFault(.failed, "this request is not allowed for a task on another node")
        guard let wanted = DockerVersion(head.clientVersion ?? head.version),
            !head.query.contains(" "),
            head.query.first ?? "?" == "?", head.route.responder == .anyEngine || head.isSignal,
            let action = head.path.last
        else { throw refusal }
        // The manager's engine may serve other versions than this node's.
        let served = await swarm.engine.versions(for: wanted)
        let version = min(max(wanted, served.lowerBound), served.upperBound)
        switch head.route {
        case .container:
            return "/v\(version)/containers/\(container)/\(action)\(head.query)"
        case .exec(let id, _):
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
        default: throw refusal
        }
    }
}
