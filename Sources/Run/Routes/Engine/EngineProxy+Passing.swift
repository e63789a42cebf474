import NodeRuntime
import Agent
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire

/// Passes requests on to the container engine, within its range of API versions.
extension EngineProxy {
    // MARK: Streams

    /// Passes a request and its reply on as they arrive.
    func pass(
        _ request: ClientRequest,
        _ input: APIInput
    ) async -> APIAnswer {
        do throws(HTTPClientError) {
            var sent = request.outgoing(for: versions)
            switch request.bodyMode {
            case .raw: return try await tunnel(request, to: sent.target, input)
            case .streamed where request.http.header("Transfer-Encoding") != nil:
                sent.body = .streamed(length: nil)
            case .streamed:
                let length = request.http.header("Content-Length").flatMap { Int($0) } ?? 0
                if length > 0 { sent.body = .streamed(length: length) }
            case .collected: break
            }
            let call = try await http.begin(sent)
            if case .streamed = sent.body { try await Self.send(input, to: call) }
            let head = try await call.head()
            return .stream(Self.response(head)) { output in
                defer { call.close() }
                try await output.write { try await call.forward(to: $0) }
            }
        } catch {
            return .whole(.failure(503, "the container engine: \(error)"))
        }
    }

    /// Sends a request without a body, and returns the call for its reply.
    func begin(
        _ request: ClientRequest
    ) async throws(HTTPClientError) -> HTTPCall {
        try await http.begin(request.outgoing(for: versions))
    }

    private static func send(
        _ input: APIInput,
        to call: HTTPCall
    ) async throws(HTTPClientError) {
        do throws(APIConnectionLost) {
            while let part = try await input.next() {
                // An engine that refuses a body may answer before its end.
                do throws(HTTPClientError) { try await call.write(part) } catch { return }
            }
        } catch {
            call.close()
            throw .cancelled
        }
        try? await call.finish()
    }

    /// Joins the client's connection to one with the engine, which answers in its own protocol.
    private func tunnel(
        _ request: ClientRequest,
        to target: String,
        _ input: APIInput
    ) async throws(HTTPClientError) -> APIAnswer {
        // If the engine refuses, `close` keeps the client's next request from going around the swarm.
        // It has a line of its own, since podman compares the client's with `Upgrade`.
        let lines =
            ["\(request.method) \(target) HTTP/1.1"]
            + (request.http.header("Host") == nil ? ["Host: waggle"] : [])
            + request.http.headers.map { "\($0.name): \($0.value)" } + [
                "Connection: close", "", "",
            ]
        let call = try await http.connectRaw(on: input.loop)
        try await call.write(Array(lines.joined(separator: "\r\n").utf8))
        return .raw { output in
            defer { call.close() }
            try await withThrowingTaskGroup(of: Void.self) { group in
                group.addTask {
                    while let part = try await input.next() { try await call.write(part) }
                    try await call.finish()
                }
                try await output.write { try await call.forward(to: $0) }
                group.cancelAll()
            }
        }
    }

    // MARK: Whole replies

    /// Sends a request and returns the engine's reply; nil if there is none in time.
    func reply(
        to request: ClientRequest,
        within limit: Duration
    ) async -> DockerReply? {
        let milliseconds = Int64(limit / .milliseconds(1))
        guard
            let reply = try? await http.send(
                request.outgoing(for: versions),
                timeoutMilliseconds: milliseconds
            )
        else { return nil }
        if reply.body.isEmpty { return DockerReply(status: reply.status) }
        let limits = JSONLimits(bytesMax: http.limits.bodyBytesMax)
        if let value = try? JSONValue(parsing: reply.body, limits: limits) {
            return DockerReply(status: reply.status, .json(value))
        }
        return DockerReply(
            status: reply.status,
            .text(String(decoding: reply.body, as: UTF8.self))
        )
    }

    private static func response(_ head: HTTPReplyHead) -> APIResponse {
        APIResponse(
            status: head.status,
            contentType: head.header("Content-Type") ?? "",
            headers: head.headers
                .filter {
                    let name = $0.name.lowercased()
                    return !ClientRequest.connectionHeaders.contains(name) && name != "content-type"
                }
                .map { APIHeader($0.name, $0.value) },
            body: []
        )
    }
}
