import Base
package import JSONWire
package import Node
package import SwarmCore

/// A request to create a container on networks of which some may be the swarm's.
///
/// The container engine does not know those. So a pause container has the network namespace and all
/// that belongs to it, and the user's container joins that one.
package struct StandaloneRequest: Sendable {
    /// The members of `HostConfig` that the engine refuses for a container in another's namespace.
    static let namespaceKeys = [
        "Dns", "DnsSearch", "DnsOptions", "ExtraHosts", "PortBindings", "PublishAllPorts",
    ]

    /// The names of its networks, with their settings.
    package let networks: [JSONMember]
    package let mode: String
    package let body: JSONValue
    package let host: JSONValue

    /// Returns nil if the container gets no network namespace of its own, or the default network.
    package init?(_ body: JSONValue) {
        host = body["HostConfig"] ?? [:]
        mode = host["NetworkMode"]?.stringValue ?? ""
        if ["host", "none"].contains(mode) || mode.hasPrefix("container:") { return nil }
        // As in dockerd, the mode only counts without endpoints.
        let endpoints = body["NetworkingConfig"]?["EndpointsConfig"]?.objectValue ?? []
        networks = (endpoints.isEmpty ? [JSONMember(mode, [:])] : endpoints).map {
            JSONMember(["", "default"].contains($0.key) ? "bridge" : $0.key, $0.value)
        }
        if networks.allSatisfy({ DockerCall.localNetworks.contains($0.key) }) { return nil }
        self.body = body
    }

    /// Throws: `DockerFault` for an option that a container on a swarm's network cannot have.
    package func check() throws(DockerFault) {
        _ = try PortBinding.all(in: host, exposed: [])
        try StandaloneContainer.Connection.check([
            "Links": host["Links"] ?? .null, "MacAddress": body["MacAddress"] ?? .null,
        ])
    }

    /// The body that creates the pause container, which is on no network yet.
    ///
    /// Its label keeps the user's settings. `exposed`: the ports of the user's image. Podman gets
    /// only what it takes for such a container.
    package func pause(
        image: String,
        program: String,
        exposed: [String],
        isPodman: Bool
    ) -> JSONValue {
        var settings: JSONValue = [:]
        for key in Self.namespaceKeys { settings[key] = host[key] }
        settings["Sysctls"] = sysctls { $0.hasPrefix("net.") }
        var own = isPodman ? ["Sysctls": settings["Sysctls"] ?? .null] : settings
        own["NetworkMode"] = "none"
        own["RestartPolicy"] = ["Name": "no"]
        own["LogConfig"] = ["Type": "none"]
        own["UsernsMode"] = host["UsernsMode"]
        var pause: JSONValue = [
            "Image": .string(image), "Entrypoint": [.string(program)], "HostConfig": own,
            "Labels": [
                ContainerLabel.network: "", ContainerLabel.standalone: .string("\(settings)"),
            ],
        ]
        for key in ["Hostname", "Domainname"] { pause[key] = body[key] }
        let names: [String] = Set(exposed).union(body["ExposedPorts"].keys).sorted()
        pause["ExposedPorts"] = .object(names.map { JSONMember($0, [:]) })
        return pause
    }

    /// The body that creates the user's container, which joins its pause container.
    package func container(in pause: String) -> JSONValue {
        var (body, host) = (body, host)
        host["NetworkMode"] = .string("container:\(pause)")
        for key in Self.namespaceKeys { host[key] = nil }
        host["Sysctls"] = sysctls { !$0.hasPrefix("net.") }
        for key in ["Hostname", "Domainname", "ExposedPorts", "NetworkingConfig"] {
            body[key] = nil
        }
        body["HostConfig"] = host
        return body
    }

    private func sysctls(_ isWanted: (String) -> Bool) -> JSONValue {
        .object((host["Sysctls"]?.objectValue ?? []).filter { isWanted($0.key) })
    }
}

extension StandaloneContainer.Connection {
    /// Reads the settings of one network in `docker run` or `docker network connect`.
    ///
    /// Throws: `DockerFault` for an option that does not work on a swarm's network.
    package init(_ network: JSONMember, task: TaskID) throws(DockerFault) {
        try Self.check(network.value)
        self.init(task: task, network: network.key)
        address = network.value["IPAMConfig"]?["IPv4Address"]?.stringValue ?? ""
        aliases = network.value["Aliases"].texts
    }

    fileprivate static func check(_ settings: JSONValue) throws(DockerFault) {
        let addresses = settings["IPAMConfig"]
        let refusals: [(flag: String, value: JSONValue?, advice: String)] = [
            ("--link", settings["Links"], "use the other container's name"),
            ("--mac-address", settings["MacAddress"], "leave it out; it follows from --ip"),
            ("--ip6", addresses?["IPv6Address"], "choose an address with --ip"),
            ("--link-local-ip", addresses?["LinkLocalIPs"], "leave it out"),
            ("--network driver-opt", settings["DriverOpts"], "leave it out"),
        ]
        for (flag, value, advice) in refusals where value.isSet {
            throw DockerFault(400, "\(flag) does not work with a swarm's network: \(advice)")
        }
    }
}

extension JSONValue? {
    /// The strings of a list.
    package var texts: [String] { (self?.arrayValue ?? []).compactMap(\.stringValue) }

    /// The names of an object's members.
    package var keys: [String] { (self?.objectValue ?? []).map(\.key) }

    /// Whether a client has given the member a value.
    var isSet: Bool {
        let empty: [JSONValue] = [.null, false, 0, "", [], [:]]
        return !empty.contains(self ?? .null)
    }
}
