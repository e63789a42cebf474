import Agent
import DockerWire
import HTTPAPI
import HTTPClient
import JSONWire

/// Passes requests on to the container engine, within its range of API versions.
struct EngineProxy: Sendable {
    /// Time for an engine that is starting to answer; its own clients wait for that too.
    static let startMilliseconds: Int64 = 120_000
    /// Headers that describe one connection and are not passed on (RFC 9110 §7.6.1).
    private static let ownHeaders: Set<String> = [
        "connection", "content-length", "date", "expect", "host", "keep-alive", "te", "trailer",
        "transfer-encoding", "upgrade",
    ]
    /// Headers of `/_ping` by which clients choose how to use the engine.
    private static let featureHeaders = [
        "Builder-Version", "Docker-Experimental", "Libpod-Api-Version", "Libpod-Buildah-Version",
    ]

    let http: HTTPClient
    /// The API versions that the engine serves.
    let versions: ClosedRange<DockerVersion>
    let features: [DockerReply.Header]

    /// Asks the engine what it serves.
    init(_ http: HTTPClient) async throws(EngineProblem) {
        func get(_ path: String) async throws(EngineProblem) -> HTTPReply {
            do throws(HTTPClientError) {
                let request = HTTPRequest("GET", path)
                return try await http.send(request, timeoutMilliseconds: Self.startMilliseconds)
            } catch {
                throw .unreachable(.lost(error))
            }
        }
        let ping = try await get("/_ping").head
        if ping.header("Server")?.hasPrefix("Waggle/") == true { throw .ourselves }
        let document = try? JSONValue(parsing: try await get("/version").body)
        func version(_ key: String) -> DockerVersion? {
            document?[key]?.stringValue.flatMap { DockerVersion($0) }
        }
        guard let newest = version("ApiVersion") else { throw .foreign(path: http.socketPath) }
        self.http = http
        versions = min(version("MinAPIVersion") ?? .oldest, newest)...newest
        features = Self.featureHeaders.compactMap { name in
            ping.header(name).map { DockerReply.Header(name, $0) }
        }
    }

    /// How the body of a request to Docker's routes has to be read.
    static func bodyMode(of request: APIRequest) -> APIBodyMode {
        let isVersioned = request.path.first.flatMap { DockerVersion($0.dropFirst()) } != nil
        let path = request.path.dropFirst(isVersioned ? 1 : 0)
        let hasUpgrade = request.header("Upgrade") != nil
        if DockerAPI.concernsSwarm(path) { return .collected }
        // `docker save`: an image is sent faster if its chunks are not parsed and written again.
        if request.method == "GET", path.first == "images", path.last == "get" { return .raw }
        switch (path.first, path.dropFirst(2).first) {
        // The engine takes over these connections also without an upgrade.
        case ("containers", "attach"), ("exec", "start"): return .raw
        case ("containers", "archive"): return .streamed
        case ("containers", _): return .collected
        default: return hasUpgrade ? .raw : .streamed
        }
    }

    // MARK: Streams

    /// Passes a request and its reply on as they arrive.
    func pass(
        _ request: APIRequest,
        _ docker: DockerRequest,
        _ input: APIInput
    ) async -> APIAnswer {
        do throws(HTTPClientError) {
            var sent = outgoing(request, docker)
            switch Self.bodyMode(of: request) {
            case .raw: return try await tunnel(request, to: sent.target, input)
            case .streamed where request.header("Transfer-Encoding") != nil:
                sent.body = .streamed(length: nil)
            case .streamed:
                let length = request.header("Content-Length").flatMap { Int($0) } ?? 0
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
        _ request: APIRequest,
        _ docker: DockerRequest
    ) async throws(HTTPClientError) -> HTTPCall {
        try await http.begin(outgoing(request, docker))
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
        _ request: APIRequest,
        to target: String,
        _ input: APIInput
    ) async throws(HTTPClientError) -> APIAnswer {
        // If the engine refuses, `close` keeps the client's next request from going around the swarm.
        // It has a line of its own, since podman compares the client's with `Upgrade`.
        let lines =
            ["\(request.isHead ? "HEAD" : request.method) \(target) HTTP/1.1"]
            + (request.header("Host") == nil ? ["Host: waggle"] : [])
            + request.headers.map { "\($0.name): \($0.value)" } + ["Connection: close", "", ""]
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
        to request: APIRequest,
        _ docker: DockerRequest,
        within limit: Duration
    ) async -> DockerReply? {
        let milliseconds = Int64(limit / .milliseconds(1))
        guard
            let reply = try? await http.send(
                outgoing(request, docker),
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

    // MARK: Requests and heads

    private func outgoing(_ request: APIRequest, _ docker: DockerRequest) -> HTTPRequest {
        HTTPRequest(
            request.isHead ? "HEAD" : request.method,
            target(request, docker),
            headers: request.headers
                .filter { !Self.ownHeaders.contains($0.name.lowercased()) }
                .map { HTTPHeader($0.name, $0.value) },
            body: .whole(request.body)
        )
    }

    /// The client's own text where nothing was changed, with a version that the engine serves.
    private func target(_ request: APIRequest, _ docker: DockerRequest) -> String {
        let prefix = docker.prefix(for: versions)
        let path = request.path.dropFirst(docker.namesVersion ? 1 : 0)
        guard let sent = request.sentTarget, sent.hasPrefix("/"), path.elementsEqual(docker.path)
        else {
            var changed = request
            changed.path = docker.path
            return prefix + changed.target
        }
        return prefix + (docker.namesVersion ? sent.dropFirst().drop { $0 != "/" } : sent[...])
    }

    private static func response(_ head: HTTPReplyHead) -> APIResponse {
        APIResponse(
            status: head.status,
            contentType: head.header("Content-Type") ?? "",
            headers: head.headers
                .filter {
                    let name = $0.name.lowercased()
                    return !ownHeaders.contains(name) && name != "content-type"
                }
                .map { APIHeader($0.name, $0.value) },
            body: []
        )
    }
}
