import Base
import FoundationEssentials
import HTTPClient
package import JSONWire

/// Sends the requests of `fixtures/docker/requests.json` with boundary values in each of their parts.
///
/// A request there has a `group`, a `method` and a `path`, and may have a `query` and a `body`. It has
/// to succeed as it stands, unless it names a `status`; 0 is any. `undo` follows each success, with
/// the members of the reply. `$NAME` stands for an id, and `$version` for the version at `versionOf`.
package struct BoundaryClient {
    /// A request got no reply, or one that is written in the file has failed.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private static let timeoutMilliseconds: Int64 = 60_000

    private let http: HTTPClient
    private var ids: [String: String] = [:]
    /// The requests with boundary values so far.
    package private(set) var count = 0

    /// Talks to the daemon at this socket.
    package init(socketPath: String) { http = HTTPClient(socketPath: socketPath) }

    /// The requests of one group.
    package static func samples(of group: String) throws -> [JSONValue] {
        let file = URL(filePath: #filePath).appending(
            path: "../../../../fixtures/docker/requests.json"
        )
        return try JSONValue(parsing: [UInt8](Data(contentsOf: file.standardized))).arrayValue?
            .filter { $0["group"]?.stringValue == group } ?? []
    }

    /// Creates a network, a secret, a config and a service, all with the name `kept`.
    package mutating func createObjects() async throws {
        let objects: [(String, JSONValue)] = [
            ("network", ["Name": "kept", "Driver": "overlay", "Attachable": true]),
            ("secret", ["Name": "kept", "Data": "eA=="]),
            ("config", ["Name": "kept", "Data": "eA=="]),
            ("service", ["Name": "kept", "TaskTemplate": ["ContainerSpec": ["Image": "box:1"]]]),
        ]
        for (kind, body) in objects {
            ids[kind] = try await send("POST", "/\(kind)s/create", body).json["ID"]?.stringValue
        }
        ids["node"] = try await send("GET", "/info").json["Swarm"]?["NodeID"]?.stringValue
    }

    /// Sends one in `step` of a request's variants, and at last the request itself.
    ///
    /// `settle` gets each successful reply before it is undone.
    package mutating func vary(
        _ sample: JSONValue,
        seed: UInt64,
        step: Int = 1,
        settle: (JSONValue) async throws -> Void = { _ in }
    ) async throws {
        if sample["path"]?.stringValue?.contains("$task") == true {
            let tasks = try await send("GET", "/tasks").json.arrayValue
            ids["task"] = tasks?.last { $0["DesiredState"] == "running" }?["ID"]?.stringValue
        }
        var parts: JSONValue = ["query": sample["query"] ?? .null, "body": sample["body"] ?? .null]
        // A request that changes something keeps its object.
        if sample["method"] == "GET" {
            parts["last"] = .optional(
                sample["path"]?.stringValue?.split(separator: "/").last.map(String.init)
            )
        }
        var values = BoundaryValues(seed: seed)
        let variants = values.variants(of: parts).enumerated()
            .filter { ($0.offset + Int(seed % 64)) % step == 0 }.map(\.element)
        for (path, variant) in variants + [("", parts)] {
            count += 1
            let name = "\(sample["method"] ?? "") \(sample["path"] ?? "") \(path), seed \(seed)"
            do {
                let reply = try await send(sample, variant)
                let wanted = sample["status"]?.intValue
                if path == "", wanted != 0,
                    wanted.map({ $0 != reply.status }) ?? (reply.status >= 300)
                {
                    throw Failure(description: "\(reply)")
                }
                guard (200..<300).contains(reply.status) else { continue }
                try await settle(reply.json)
                try await undo(sample, after: reply.json)
            } catch {
                throw Failure(description: "\(name): \("\(error)".prefix(500))")
            }
        }
    }

    private func undo(_ sample: JSONValue, after reply: JSONValue) async throws {
        guard let words = sample["undo"]?.stringValue?.split(separator: " ") else { return }
        let target = (reply.objectValue ?? []).reduce(String(words[1])) {
            $0.replacing("$\($1.key)", with: Self.escaped($1.value.stringValue ?? ""))
        }
        _ = try await send(String(words[0]), target)
    }

    private mutating func send(
        _ sample: JSONValue,
        _ variant: JSONValue
    ) async throws -> (status: Int, json: JSONValue) {
        if let path = sample["versionOf"]?.stringValue {
            ids["version"] =
                "\(try await send("GET", resolved(path)).json["Version"]?["Index"] ?? 0)"
        }
        var path = resolved(sample["path"]?.stringValue ?? "")
        if let last = variant["last"]?.stringValue, let slash = path.lastIndex(of: "/") {
            path = path[...slash] + Self.escaped(resolved(last))
        }
        let query = (variant["query"]?.objectValue ?? []).map {
            "\($0.key)=" + Self.escaped(resolved($0.value.stringValue ?? "\($0.value)"))
        }
        let target = path + (query.isEmpty ? "" : "?" + query.joined(separator: "&"))
        if sample["stream"] == true { return (try await listen(to: target), .null) }
        let body = sample["body"].map { _ in resolved(variant["body"] ?? .null) }
        let reply = try await send(sample["method"]?.stringValue ?? "", target, body)
        // As in Docker, the leader may write to an object between the two requests.
        let isStale = reply.json["message"]?.stringValue?.contains("out of sequence") == true
        guard isStale, variant["query"]?["version"] == "$version" else { return reply }
        return try await send(sample, variant)
    }

    /// Reads a reply that may have no end; only a closed socket is a failure.
    private func listen(to target: String) async throws -> Int {
        let call = try await http.begin(HTTPRequest("GET", target))
        defer { call.close() }
        let timer = call.limit(milliseconds: 30)
        defer { timer.cancel() }
        let status = (try? await call.head().status) ?? 200
        while (try? await call.next()) != nil {}
        _ = try await send("GET", "/_ping")
        return status
    }

    private func send(
        _ method: String,
        _ target: String,
        _ body: JSONValue? = nil
    ) async throws -> (status: Int, json: JSONValue) {
        let headers = [HTTPHeader("Content-Type", "application/json")]
        let request = HTTPRequest(method, target, headers: headers, body: .whole(body?.bytes ?? []))
        let reply = try await http.send(request, timeoutMilliseconds: Self.timeoutMilliseconds)
        let limits = JSONLimits(bytesMax: reply.body.count, depthMax: 64, valueCountMax: .max)
        return (reply.status, (try? JSONValue(parsing: reply.body, limits: limits)) ?? .null)
    }

    private func resolved(_ text: String) -> String {
        guard text.utf8.count < 200, text.contains("$") else { return text }
        return ids.reduce(text) { $0.replacing("$\($1.key)", with: $1.value) }
    }

    private func resolved(_ value: JSONValue) -> JSONValue {
        switch value {
        case "$count": .integer(count)
        case .string(let text): .string(resolved(text))
        case .array(let elements): .array(elements.map(resolved))
        case .object(let members): .object(members.map { JSONMember($0.key, resolved($0.value)) })
        default: value
        }
    }

    /// A request's head has room for the start of a huge text.
    private static func escaped(_ text: String) -> String {
        text.utf8.prefix(4_000).map { "%" + $0.hexadecimal(digits: 2) }.joined()
    }
}
