package import HTTPClient
package import JSONWire
package import SwarmCore

/// Why the engine did not do what was asked.
package enum EngineFault: Error, Hashable, Sendable, CustomStringConvertible {
    /// The engine's status and message.
    case refused(status: Int, message: String)
    case lost(HTTPClientError)
    /// The answer is not what the Engine API has there.
    case unreadable(String)

    package var description: String {
        switch self {
        case .refused(_, let message): message
        case .lost(let error): "the container engine: \(error)"
        case .unreadable(let cause): "the container engine gave an unreadable answer: \(cause)"
        }
    }

    /// The status of a refusal.
    package var status: Int? { if case .refused(let status, _) = self { status } else { nil } }
}

/// Requests of the Docker Engine API, at the engine's newest version that this client knows.
package struct EngineClient: Sendable {
    /// The newest API version whose answers this client has been tried with.
    static let newest = APIVersion(1, 51)
    private static let timeoutMilliseconds: Int64 = 120_000
    /// A container's inspection has some 10 KB; a list of 10,000 containers some 20 MB.
    private static let json = JSONLimits(bytesMax: 64 << 20)

    package let http: HTTPClient
    package internal(set) var version: APIVersion
    /// What managers learn of the node: its processors, memory, platform and plugins.
    package internal(set) var description = NodeDescription()
    /// Whether `Podman` tells what this engine does differently.
    package internal(set) var isPodman = false
    /// What else decides how a container is created.
    package internal(set) var settings = EngineSettings()
    /// Nanoseconds since 1970; no container that started before this still runs.
    var startTime: Int64 = 0
    var starts = ProgramStarts()
    /// The ports that its tasks' images expose.
    package internal(set) var exposedPorts = ExposedPorts()
    let networkTurns = NetworkTurns()

    package func get(
        _ path: String,
        timeoutMilliseconds: Int64 = timeoutMilliseconds
    ) async throws(EngineFault) -> JSONValue {
        try await send("GET", path: prefix + path, timeoutMilliseconds: timeoutMilliseconds)
    }

    /// Sends a request and returns the answer's JSON document; null without one.
    ///
    /// Throws: `.refused` for every status from 400 on.
    package func post(
        _ path: String,
        _ body: JSONValue? = nil,
        timeoutMilliseconds: Int64 = timeoutMilliseconds
    ) async throws(EngineFault) -> JSONValue {
        try await send(
            "POST",
            path: prefix + path,
            body: body,
            timeoutMilliseconds: timeoutMilliseconds
        )
    }

    package func delete(_ path: String) async throws(EngineFault) {
        _ = try await send("DELETE", path: prefix + path)
    }

    /// Sends a request whose answer arrives in parts.
    ///
    /// Throws: `.refused` for every status from 400 on.
    package func open(
        _ method: String,
        _ path: String,
        headers: [HTTPHeader] = [],
        body: [UInt8] = [],
        timeoutMilliseconds: Int64 = timeoutMilliseconds
    ) async throws(EngineFault) -> (head: HTTPReplyHead, call: HTTPCall) {
        let request = HTTPRequest(method, prefix + path, headers: headers, body: .whole(body))
        do {
            let (head, call) = try await http.open(
                request,
                timeoutMilliseconds: timeoutMilliseconds
            )
            if head.status < 400 { return (head, call) }
            var bytes: [UInt8] = []
            while bytes.count < 64 << 10, let part = try await call.next() { bytes += part }
            throw EngineFault.refused(status: head.status, message: Self.message(bytes))
        } catch let fault as EngineFault {
            throw fault
        } catch {
            throw .lost(error as? HTTPClientError ?? .broken(cause: "\(error)"))
        }
    }

    /// Begins a user's request, whose answer is passed on as it is, also an error or an upgrade.
    ///
    /// The request's target has no version; it gets the engine's.
    package func pass(_ request: HTTPRequest) async throws(HTTPClientError) -> HTTPCall {
        var request = request
        request.target = prefix + request.target
        return try await http.begin(request)
    }

    /// The repositories that an image was pulled from; empty unless the engine has API 1.53.
    package func pullSources(of id: String) async -> [String] {
        let image = try? await send("GET", path: "/v1.53/images/\(Self.escapePath(id))/json")
        return (image?["Identity"]?["Pull"]?.arrayValue ?? []).compactMap {
            $0["Repository"]?.stringValue
        }
    }

    private var prefix: String { "/v\(version)" }

    func send(
        _ method: String,
        path: String,
        body: JSONValue? = nil,
        timeoutMilliseconds: Int64 = timeoutMilliseconds
    ) async throws(EngineFault) -> JSONValue {
        let request = HTTPRequest(
            method,
            path,
            headers: body == nil ? [] : [HTTPHeader("Content-Type", "application/json")],
            body: .whole(body?.bytes ?? [])
        )
        let reply: HTTPReply
        do {
            reply = try await http.send(request, timeoutMilliseconds: timeoutMilliseconds)
        } catch {
            throw .lost(error)
        }
        if reply.status >= 400 {
            throw .refused(status: reply.status, message: Self.message(reply.body))
        }
        if reply.body.isEmpty { return .null }
        do {
            return try JSONValue(parsing: reply.body, limits: Self.json)
        } catch {
            throw .unreadable("\(error)")
        }
    }

    private static func message(_ body: [UInt8]) -> String {
        let value = try? JSONValue(parsing: body, limits: json)
        return value?["message"]?.stringValue
            ?? String(decoding: body.prefix(1_000), as: UTF8.self)
    }
}

/// A version of the Engine API, such as 1.41.
package struct APIVersion: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let major: Int
    package let minor: Int

    package init(_ major: Int, _ minor: Int) {
        self.major = major
        self.minor = minor
    }

    package init?(_ text: String) {
        let parts = text.split(separator: ".", omittingEmptySubsequences: false).map { Int($0) }
        guard parts.count == 2, let major = parts[0], let minor = parts[1], major > 0, minor >= 0
        else { return nil }
        self.init(major, minor)
    }

    package var description: String { "\(major).\(minor)" }

    package static func < (left: Self, right: Self) -> Bool {
        (left.major, left.minor) < (right.major, right.minor)
    }
}
