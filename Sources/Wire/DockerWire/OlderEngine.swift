package import JSONWire

/// A request rewritten for a container engine whose API is older than the client's.
///
/// Clients follow the version that this node announces. An older engine ignores what it does not
/// know, so each difference is translated here, or refused if ignoring it would do harm.
package struct OlderEngineRequest: Sendable {
    /// An option that engines ignore before a minor version of the API.
    private struct Option {
        let name: String
        let minor: UInt32
        let isUsed: Bool
    }

    package private(set) var request: DockerRequest
    /// Networks to connect a new container to once it is created, with their settings.
    package private(set) var connections: [JSONMember] = []

    /// Returns nil if the engine understands the request as it is.
    ///
    /// Throws: `DockerFault` for an option that the engine does not have.
    package init?(_ request: DockerRequest, engine: DockerVersion) throws(DockerFault) {
        if request.version <= engine { return nil }
        func isNew(_ minor: UInt32) -> Bool {
            let version = DockerVersion(major: 1, minor: minor)
            return engine < version && version <= request.version
        }
        let body = (try? JSONValue(parsing: request.body, limits: .request)) ?? .null
        for option in Self.options(request, body) where option.isUsed && isNew(option.minor) {
            throw DockerFault(
                400,
                "\(option.name) requires API version 1.\(option.minor), but the container engine "
                    + "has version \(engine); upgrade the engine"
            )
        }
        self.request = request
        switch request.route {
        case .createContainer where isNew(44): if !splitNetworks(body) { return nil }
        case .createNetwork where isNew(44) && body.objectValue != nil:
            var body = body
            body["CheckDuplicate"] = true
            self.request.body = body.bytes
        case .pruneVolumes where isNew(42): try keepNamedVolumes()
        default: return nil
        }
    }

    private static func options(_ request: DockerRequest, _ body: JSONValue) -> [Option] {
        if case .image(let action) = request.route {
            let isUsed = action != .pull && request.parameter("platform") ?? "" != ""
            let minor: UInt32 = [.push: 46, .inspect: 49][action] ?? 48
            return [
                Option(name: "--platform", minor: minor, isUsed: isUsed),
                Option(name: "--platform", minor: 50, isUsed: request.flag("platforms")),
            ]
        }
        if case .container(_, let action) = request.route, action == .stop || action == .restart {
            return [Option(name: "--signal", minor: 42, isUsed: request.flag("signal"))]
        }
        guard request.route == .createContainer else { return [] }
        let host = body["HostConfig"]
        let mounts = host?["Mounts"]?.arrayValue ?? []
        func mount(_ name: String, _ minor: UInt32, _ kind: String, _ key: String) -> Option {
            Option(name: name, minor: minor, isUsed: mounts.contains { ($0[kind]?[key]).isSet })
        }
        let interval = body["Healthcheck"]?["StartInterval"]
        return [
            Option(name: "--annotation", minor: 43, isUsed: (host?["Annotations"]).isSet),
            Option(name: "--health-start-interval", minor: 44, isUsed: interval.isSet),
            Option(
                name: "a MAC address on a second network",
                minor: 44,
                isUsed: endpoints(body).dropFirst().contains { $0.value["MacAddress"].isSet }
            ),
            mount("bind-recursive=readonly", 44, "BindOptions", "ReadOnlyForceRecursive"),
            mount("volume-subpath", 45, "VolumeOptions", "Subpath"),
            mount("an option of a tmpfs mount", 46, "TmpfsOptions", "Options"),
        ]
    }

    /// A new container's networks, the one of its `NetworkMode` first.
    private static func endpoints(_ body: JSONValue) -> [JSONMember] {
        let all = body["NetworkingConfig"]?["EndpointsConfig"]?.objectValue ?? []
        let mode = body["HostConfig"]?["NetworkMode"]?.stringValue
        return all.filter { $0.key == mode } + all.filter { $0.key != mode }
    }

    /// Before 1.44 a container is created with one network, and has one MAC address for it.
    ///
    /// Returns whether that changes the request.
    private mutating func splitNetworks(_ body: JSONValue) -> Bool {
        let endpoints = Self.endpoints(body)
        guard let first = endpoints.first else { return false }
        let hasAddress = first.value["MacAddress"].isSet
        var body = body
        if hasAddress { body["MacAddress"] = first.value["MacAddress"] }
        body["NetworkingConfig"]?["EndpointsConfig"] = .object([first])
        request.body = body.bytes
        connections = Array(endpoints.dropFirst())
        return hasAddress || !connections.isEmpty
    }

    /// Before 1.42 a prune removes named volumes too, and has no filter `all`.
    private mutating func keepNamedVolumes() throws(DockerFault) {
        let filters = try Filters(request, allowed: ["all", "label", "label!"])
        let isAll = filters.values("all").contains { ["true", "1"].contains($0) }
        let labels = filters.values("label") + (isAll ? [] : ["com.docker.volume.anonymous"])
        let lists = [("label", labels), ("label!", filters.values("label!"))]
        let text = JSONValue.object(
            lists.filter { !$0.1.isEmpty }.map { key, values in
                JSONMember(key, .object(values.map { JSONMember($0, true) }))
            }
        )
        request.query = [("filters", "\(text)")]
    }
}
