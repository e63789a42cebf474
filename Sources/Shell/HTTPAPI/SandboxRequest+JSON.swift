package import Base
package import JSONWire
package import Names

/// An upstream in the configuration and in commands: `192.0.2.53`, `[2001:db8::53]:5353`, or
/// `{"address": "10.1.1.1", "from": "sandbox"}`.
extension UpstreamChoice {
    static let wanted = "an address, ADDRESS:PORT or [ADDRESS6]:PORT"

    /// Throws: `FieldError` unless the value has one of these forms.
    package init(_ value: JSONValue, path: String) throws(FieldError) {
        if case .string(let text) = value {
            guard let server = Self.server(text) else {
                throw FieldError(path: path, .wrong(found: value.shown, allowed: Self.wanted))
            }
            self.init(server.endpoint, scope: server.scope)
            return
        }
        var reader = try ObjectReader(value, path: path)
        let server = try reader.parsed("address", as: Self.wanted) { Self.server($0) }
        let from = try reader.choice("from", of: ["daemon", "sandbox"])
        try reader.finish()
        guard let server else { throw reader.missing("address", allowed: Self.wanted) }
        self.init(server.endpoint, scope: server.scope, fromSandbox: from == "sandbox")
    }

    /// The short form if it is sufficient.
    package var json: JSONValue {
        guard fromSandbox else { return .string(text) }
        return ["address": .string(text), "from": "sandbox"]
    }

    private static func server(
        _ text: String
    ) -> (endpoint: SocketEndpoint, scope: InterfaceScope?)? {
        guard let server = SocketEndpoint.server(text, defaultPort: 53),
            server.endpoint.port > 0, !server.endpoint.address.isUnspecified
        else { return nil }
        return server
    }
}

extension ObjectReader {
    /// Reads the list of upstreams under `key` or `plural`; nil if it is missing.
    ///
    /// A single upstream counts as a list of one.
    ///
    /// Throws: `FieldError` for an invalid element.
    package mutating func upstreams(
        _ key: String,
        plural: String
    ) throws(FieldError) -> [UpstreamChoice]? {
        var key = key
        if value(plural) != nil {
            if value(key) != nil {
                throw FieldError(path: path(of: plural), .conflict(with: path(of: key)))
            }
            key = plural
        }
        guard let value = value(key) else { return nil }
        guard case .array(let elements) = value else {
            return [try UpstreamChoice(value, path: path(of: key))]
        }
        guard elements.count <= Self.listCountMax else {
            throw FieldError(
                path: path(of: key),
                .wrong(
                    found: "\(elements.count) elements",
                    allowed: "a list of at most \(Self.listCountMax)"
                )
            )
        }
        var upstreams: [UpstreamChoice] = []
        for (index, element) in elements.enumerated() {
            upstreams.append(try UpstreamChoice(element, path: "\(path(of: key))[\(index)]"))
        }
        return upstreams
    }
}

extension SandboxRequest {
    /// Throws: `FieldError` for an unknown or missing key, a wrong type or an invalid value.
    package init(_ value: JSONValue, path: String = "", isStored: Bool = false) throws(FieldError) {
        var reader = try ObjectReader(value, path: path)
        reader.isStored = isStored
        let name = try reader.requiredName("name")
        let place = try Self.place(&reader)
        let networks = try reader.list(
            "network",
            plural: "networks",
            as: NameRule.nameWanted
        ) { NameRule.typed($0) }
        self.init(name: name, place: place, networks: networks)
        upstreams = try reader.upstreams("upstream", plural: "upstreams") ?? []
        allow = try reader.list("allow", as: "an address or a subnet with zero host bits") {
            CIDR($0)
        }
        isInternal = try reader.bool("internal") ?? false
        redirect = try reader.bool("redirect") ?? false
        files = try Sandbox.ContainerFiles(&reader)
        try reader.finish()
        guard !networks.isEmpty else {
            throw reader.missing("network", allowed: "a list of one network or more")
        }
        if redirect, case .listen = place {
            throw FieldError(
                path: reader.path(of: "redirect"),
                .conflict(with: reader.path(of: "listen"))
            )
        }
    }

    private static func place(_ reader: inout ObjectReader) throws(FieldError) -> Place {
        let netns = try reader.absolutePath("netns")
        let pid = try reader.int("pid", in: 1...pidMax)
        let listen = try reader.parsed("listen", as: "ADDRESS:PORT or [ADDRESS6]:PORT") {
            SocketEndpoint($0)
        }
        var places: [(key: String, place: Place)] = []
        if let netns { places.append(("netns", .netns(netns))) }
        if let pid { places.append(("pid", .pid(pid))) }
        if let listen { places.append(("listen", .listen(listen))) }
        guard let first = places.first else {
            throw reader.missing("netns", allowed: "exactly one of netns, pid and listen")
        }
        if places.count > 1 {
            throw FieldError(
                path: reader.path(of: places[1].key),
                .conflict(with: reader.path(of: first.key))
            )
        }
        return first.place
    }

    /// The body that `init(_:path:)` reads, without defaults.
    package var json: JSONValue {
        var json: JSONValue = ["name": .string(name)]
        switch place {
        case .netns(let path): json["netns"] = .string(path)
        case .pid(let pid): json["pid"] = .integer(pid)
        case .listen(let address): json["listen"] = .string(address.description)
        }
        json["network"] = .strings(networks)
        if !upstreams.isEmpty { json["upstream"] = .array(upstreams.map { $0.json }) }
        if !allow.isEmpty { json["allow"] = .strings(allow.map { $0.description }) }
        if isInternal { json["internal"] = true }
        if redirect { json["redirect"] = true }
        files.write(to: &json)
        return json
    }
}

/// The body of `POST networks`: attach this node to a network.
package struct NetworkAttach: Hashable, Sendable {
    package var name: String
    /// Subnets of the network; may be empty.
    package var subnets: [CIDR]

    package init(name: String, subnets: [CIDR] = []) {
        self.name = name
        self.subnets = subnets
    }

    /// Throws: `FieldError` for an unknown or missing key, a wrong type or an invalid value.
    package init(_ value: JSONValue, path: String = "") throws(FieldError) {
        var reader = try ObjectReader(value, path: path)
        name = try reader.requiredName("name")
        subnets = try reader.list(
            "subnet",
            plural: "subnets",
            as: "a subnet such as 10.0.1.0/24 with zero host bits"
        ) { $0.contains("/") ? CIDR($0) : nil }
        try reader.finish()
    }

    /// The body that `init(_:path:)` reads.
    package var json: JSONValue {
        var json: JSONValue = ["name": .string(name)]
        if !subnets.isEmpty { json["subnet"] = .strings(subnets.map { $0.description }) }
        return json
    }
}
