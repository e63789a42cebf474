import JSONWire

/// One request as the simulated engine sees it.
struct EngineRequest {
    let method: String
    /// Without the version.
    let path: [String]
    let query: [String: String]
    /// Such as `v1.41`; empty if the path has none.
    private(set) var version = ""
    /// Registry credentials.
    let auth: String?
    let body: [UInt8]

    init(method: String, target: String, auth: String?, body: [UInt8]) {
        let halves = target.split(separator: "?", maxSplits: 1)
        var path = (halves.first ?? "").split(separator: "/").map { Self.decode($0) }
        if let first = path.first, first.hasPrefix("v"), first.dropFirst().first?.isNumber == true {
            version = path.removeFirst()
        }
        var query: [String: String] = [:]
        for pair in halves.dropFirst().first?.split(separator: "&") ?? [] {
            let parts = pair.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
            query[Self.decode(parts[0])] = parts.count == 2 ? Self.decode(parts[1]) : ""
        }
        self.method = method
        self.path = path
        self.query = query
        self.auth = auth
        self.body = body
    }

    private static func decode(_ text: Substring) -> String {
        var bytes: [UInt8] = []
        var rest = Array(text.utf8)[...]
        while let byte = rest.popFirst() {
            let digits = String(decoding: rest.prefix(2), as: UTF8.self)
            if byte == 0x25, let value = UInt8(digits, radix: 16) {
                bytes.append(value)
                rest = rest.dropFirst(2)
            } else {
                bytes.append(byte)
            }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    /// The values of one filter, as a list or as the keys of an object.
    func filter(_ key: String) -> [String] {
        guard let text = query["filters"], let filters = try? JSONValue(parsing: text) else {
            return []
        }
        return filters[key]?.arrayValue?.compactMap(\.stringValue)
            ?? filters[key]?.objectValue?.map(\.key) ?? []
    }

    /// The method and path in one text, such as `POST /containers/x/start`.
    var text: String { "\(method) /" + path.joined(separator: "/") }
}

/// What the simulated engine answers.
enum EngineAnswer {
    case json(Int, JSONValue)
    case empty(Int)
    /// Bytes that are no JSON document.
    case bytes([UInt8])
    /// Events follow until the connection ends.
    case events(labels: [String])
    /// New lines of this container follow until it ends.
    case log([UInt8], of: String)
    /// The connection belongs to an `ExecEcho` from now on.
    case exec(greeting: String)
    /// The connection closes.
    case nothing

    static func failure(_ status: Int, _ message: String) -> EngineAnswer {
        .json(status, ["message": .string(message)])
    }
}

extension EngineState {
    mutating func answer(_ request: EngineRequest) -> EngineAnswer {
        count("\(request.method) \(request.path.first ?? "") \(request.path.last ?? "")")
        count(request.version)
        switch (request.method, request.path.first, request.path.count) {
        case (_, "_ping", 1): return .bytes(Array("OK".utf8))
        case ("GET", "version", 1):
            return .json(
                200,
                [
                    "Version": .string(podman ?? "20.10.24"), "ApiVersion": .string(apiVersion),
                    "MinAPIVersion": "1.12",
                    "Components": [
                        ["Name": podman == nil ? "Engine" : "Podman Engine"],
                        ["Name": "docker-init"],
                    ],
                ]
            )
        case ("GET", "info", 1):
            return .json(
                200,
                [
                    "Swarm": ["LocalNodeState": .string(swarm)], "NCPU": 2,
                    "MemTotal": 1_073_741_824,
                    "GenericResources": [
                        ["NamedResourceSpec": ["Kind": "gpu", "Value": "a"]],
                        ["DiscreteResourceSpec": ["Kind": "ssd", "Value": 3]],
                    ],
                    "Architecture": "x86_64", "OSType": "linux", "ServerVersion": "20.10.24",
                    "Labels": ["disk=ssd"],
                    "Plugins": ["Log": ["json-file"], "Network": ["bridge"], "Volume": ["local"]],
                ]
            )
        case ("GET", "plugins", 1): return .json(200, .array(plugins))
        case ("GET", "events", 1): return .events(labels: request.filter("label"))
        case (_, "exec", 3): return exec(request)
        case (_, "volumes", _): return volume(request)
        case (_, "images", _): return builds.answer(request) ?? image(request)
        case ("GET", "containers", 2) where request.path[1] == "json": return list(request)
        case ("POST", "containers", 2) where request.path[1] == "create": return create(request)
        case (_, "containers", 2...): return container(request)
        default: return .failure(404, "page not found")
        }
    }

    private func list(_ request: EngineRequest) -> EngineAnswer {
        let labels = request.filter("label")
        let isAll = request.query["all"] == "1"
        let found = containers.values.filter {
            (isAll || $0.isRunning) && $0.has(labels)
                && request.filter("volume").allSatisfy($0.volumes.contains)
        }
        .sorted { $0.id > $1.id }
        return .json(
            200,
            .array(
                found.map {
                    [
                        "Id": .string($0.id), "Names": [.string("/\($0.name)")],
                        "Image": .string($0.image), "Labels": $0.labels,
                        "State": .string($0.status),
                    ]
                }
            )
        )
    }

    private mutating func create(_ request: EngineRequest) -> EngineAnswer {
        guard let body = try? JSONValue(parsing: request.body) else {
            return .failure(400, "invalid JSON")
        }
        let image = body["Image"]?.stringValue ?? ""
        guard has(image) else { return .failure(404, "No such image: \(image)") }
        let name = request.query["name"] ?? ""
        if let other = find(name) {
            return .failure(
                podman == nil ? 409 : 500,
                "Conflict. The container name \"/\(name)\" is already in use by container "
                    + "\"\(other.id)\". You have to remove (or rename) that container to be able "
                    + "to reuse that name."
            )
        }
        return .json(201, ["Id": .string(create(name, body)), "Warnings": []])
    }

    private mutating func container(_ request: EngineRequest) -> EngineAnswer {
        let name = request.path[1]
        guard let container = find(name) else {
            return .failure(404, "No such container: \(name)")
        }
        let id = container.id
        switch (request.method, request.path.count > 2 ? request.path[2] : "") {
        case ("GET", "json"): return .json(200, container.inspection)
        case ("POST", "start"):
            if container.isRunning { return .empty(304) }
            start(id)
            return .empty(204)
        case ("POST", "stop"):
            if !container.isRunning { return .empty(304) }
            end(id, code: 143)
            return .empty(204)
        case ("POST", "kill"):
            if !container.isRunning { return .failure(500, "can only kill running containers") }
            end(id, code: 137)
            return .empty(204)
        case ("GET", "logs"):
            if podman != nil, request.query["since"] == "" {
                return .failure(400, "failed to parse query parameter 'since'")
            }
            return container.log(for: request)
        case ("POST", "exec"): return createExec(in: container)
        case ("GET", "archive"): return .bytes(container.archive)
        case ("PUT", "archive"):
            store(request.body, in: id)
            return .empty(200)
        case ("DELETE", ""):
            if container.isRunning, request.query["force"] != "1" {
                return .failure(409, "You cannot remove a running container \(id)")
            }
            if podman != nil, containers.values.contains(where: { $0.joins(id) }) {
                return .failure(500, "container \(id) has dependent containers")
            }
            remove(id)
            return .empty(204)
        default: return .failure(404, "page not found")
        }
    }

    /// The engine completes a name without a tag.
    private func has(_ image: String) -> Bool {
        images.contains(image) || images.contains(image + ":latest")
            || builds.place(of: image) != nil
    }

    private mutating func image(_ request: EngineRequest) -> EngineAnswer {
        if request.method == "GET", request.path.last == "json" {
            let name = request.path[1..<request.path.count - 1].joined(separator: "/")
            return has(name)
                ? .json(200, ["Id": "sha256:0"]) : .failure(404, "No such image: \(name)")
        }
        guard request.method == "POST", request.path.last == "create" else {
            return .failure(404, "page not found")
        }
        let tag = request.query["tag"] ?? "latest"
        if let auth = request.auth { credentials.append(auth) }
        let name = request.query["fromImage"] ?? ""
        let image = name + (tag.hasPrefix("sha256:") ? "@" : ":") + tag
        guard let registry else {
            return .failure(
                500,
                "Get \"https://registry.example/v2/\": dial tcp: connection refused"
            )
        }
        guard registry.contains(image) else {
            return .failure(404, "manifest for \(image) not found: manifest unknown")
        }
        images.insert(image)
        return .json(200, ["status": .string("Status: Downloaded newer image for \(image)")])
    }
}

extension EngineState.Container {
    fileprivate var status: String {
        switch state {
        case .created: "created"
        case .running: "running"
        case .exited: "exited"
        }
    }

    /// Whether it uses the network namespace of the container with this id.
    fileprivate func joins(_ id: String) -> Bool {
        body["HostConfig"]?["NetworkMode"]?.stringValue == "container:\(id)"
    }

    fileprivate var inspection: JSONValue {
        var shown: JSONValue = ["Status": .string(status), "Running": .bool(isRunning), "Pid": 0]
        shown["ExitCode"] = 0
        shown["Error"] = ""
        shown["OOMKilled"] = false
        if case .running(let pid) = state { shown["Pid"] = .integer(pid) }
        if case .exited(let code) = state { shown["ExitCode"] = .integer(code) }
        if let health { shown["Health"] = ["Status": .string(health), "Log": .array(checks)] }
        return [
            "Id": .string(id), "Name": .string("/\(name)"), "State": shown,
            "Config": [
                "Labels": labels, "Image": .string(image),
                "Healthcheck": body["Healthcheck"] ?? .null,
            ],
            "HostConfig": body["HostConfig"] ?? .object([]),
        ]
    }
}
