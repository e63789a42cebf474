package import JSONWire
package import SwarmCore

/// A request to create a container outside of services, on a network of the swarm.
///
/// The container engine does not know the network. So a second container, the holder, has the
/// network namespace and all that belongs to it, and the user's container joins that one.
package struct PlainContainer: Sendable {
    /// What is needed at each start; the holder has it as a label.
    package struct Place: Hashable, Sendable {
        /// The network's name or id, as the user wrote it.
        package var network: String
        /// The address that the user chose; empty for any.
        package var address = ""
        /// Further names on the network.
        package var aliases: [String] = []
        /// Name servers for names outside of the swarm.
        package var servers: [String] = []
        /// Ports of the node that lead to it.
        package var ports: [PortConfig] = []
        /// The names of the sysctls that the user has set.
        package var sysctls: [String] = []

        /// Returns nil for a text that no holder has.
        package init?(label: String) {
            guard let value = try? JSONValue(parsing: Array(label.utf8)),
                let network = value["network"]?.stringValue
            else { return nil }
            self.network = network
            address = value["address"]?.stringValue ?? ""
            aliases = value["aliases"]?.texts ?? []
            servers = value["servers"]?.texts ?? []
            ports = (value["ports"]?.texts ?? []).compactMap { PortConfig(argument: $0) }
            sysctls = value["sysctls"]?.texts ?? []
        }

        fileprivate init(network: String) { self.network = network }

        package var label: String {
            let value: JSONValue = [
                "network": .string(network), "address": .string(address),
                "aliases": .strings(aliases), "servers": .strings(servers),
                "ports": .strings(ports.map(\.argument)), "sysctls": .strings(sysctls),
            ]
            return "\(value)"
        }

        /// The engine's description of the user's container, with its network and ports in place of
        /// the holder's namespace.
        ///
        /// `attachment`: nil while the container does not run. docker-compose moves a container
        /// that is not known by the beginning of its id.
        package func describe(_ container: JSONValue, _ attachment: TaskAttachment?) -> JSONValue {
            let id = container["Id"]?.stringValue ?? ""
            let address = attachment?.addresses.first
            var host = container["HostConfig"] ?? [:]
            host["NetworkMode"] = .string(network)
            host["PortBindings"] = PortConfig.bindings(ports)
            var settings = container["NetworkSettings"] ?? [:]
            if attachment != nil { settings["Ports"] = PortConfig.bindings(ports) }
            settings["Networks"] = [
                network: [
                    "Aliases": .strings(aliases + [String(id.prefix(12))]),
                    "NetworkID": .string(attachment.map { "\($0.network)" } ?? ""),
                    "IPAddress": .string(address.map { "\($0.address)" } ?? ""),
                    "IPPrefixLen": .integer(Int(address?.prefixBits ?? 0)),
                ]
            ]
            var container = container
            container["HostConfig"] = host
            container["NetworkSettings"] = settings
            return container
        }
    }

    /// Networks that every engine has of its own.
    private static let modes: Set<String> = ["", "default", "bridge", "host", "none", "nat"]

    /// The caller chooses the published ports that are 0.
    package var place: Place
    private let body: JSONValue
    private let host: JSONValue
    /// The networks in the request with their options.
    private let ends: [JSONMember]

    /// Returns nil if the container is to be on a network that every engine has, or on none.
    package init?(_ request: DockerRequest) {
        guard let body = try? JSONValue(parsing: request.body, limits: .request),
            let host = body["HostConfig"], let mode = host["NetworkMode"]?.stringValue,
            !Self.modes.contains(mode), !mode.hasPrefix("container:")
        else { return nil }
        ends = body["NetworkingConfig"]?["EndpointsConfig"]?.objectValue ?? []
        let end = ends.first { $0.key == mode }?.value ?? .null
        self.body = body
        self.host = host
        var place = Place(network: mode)
        place.address = end["IPAMConfig"]?["IPv4Address"]?.stringValue ?? ""
        place.aliases = end["Aliases"]?.texts ?? []
        if let hostname = body["Hostname"]?.stringValue, hostname != "" {
            place.aliases.append(hostname)
        }
        place.servers = host["Dns"]?.texts ?? []
        place.ports = Self.ports(in: host)
        place.sysctls = host["Sysctls"]?.objectValue?.map(\.key) ?? []
        self.place = place
    }

    /// Throws: `DockerFault` for an option that a container on a swarm's network cannot have.
    package func check() throws(DockerFault) {
        for (flag, isAsked, advice) in refusals where isAsked {
            throw DockerFault(
                400,
                "\(flag) does not work with the swarm's network \(place.network): \(advice)"
            )
        }
    }

    private var refusals: [(flag: String, isAsked: Bool, advice: String)] {
        let end = ends.first { $0.key == place.network }?.value ?? .null
        let hardware = "leave it out; the hardware address follows from --ip"
        return Self.portRefusals(in: host) + [
            ("--link", host["Links"].isSet || end["Links"].isSet, "use the other container's name"),
            ("--mac-address", body["MacAddress"].isSet || end["MacAddress"].isSet, hardware),
            ("--ip6", (end["IPAMConfig"]?["IPv6Address"]).isSet, "choose an address with --ip"),
            ("--link-local-ip", (end["IPAMConfig"]?["LinkLocalIPs"]).isSet, "leave it out"),
            ("--network driver-opt", end["DriverOpts"].isSet, "leave it out"),
            ("a second --network", ends.contains { $0.key != place.network }, "choose one"),
        ]
    }

    /// The body that creates the holder; its program only waits.
    ///
    /// Its command line has the published ports, for a daemon that starts again without the engine.
    package func holder(image: String, program: String, labels: [JSONMember]) -> JSONValue {
        var own: JSONValue = [
            "NetworkMode": "none", "RestartPolicy": ["Name": "no"], "LogConfig": ["Type": "none"],
            "Dns": ["127.0.0.11"],
        ]
        own["DnsSearch"] = host["DnsSearch"]
        own["DnsOptions"] = host["DnsOptions"].isSet ? host["DnsOptions"] : ["ndots:0"]
        own["ExtraHosts"] = host["ExtraHosts"]
        own["Sysctls"] = sysctls { $0.hasPrefix("net.") }
        var holder: JSONValue = [
            "Image": .string(image),
            "Entrypoint": .strings([program] + place.ports.map(\.argument)),
            "Labels": .object(labels),
            "HostConfig": own,
        ]
        for key in ["Hostname", "Domainname"] { holder[key] = body[key] }
        return holder
    }

    /// The body that creates the user's container, which joins its holder.
    package func container(in holder: String) -> JSONValue {
        var host = host
        host["NetworkMode"] = .string("container:\(holder)")
        // The engine refuses these for a container that joins another one's namespace.
        for key in ["Dns", "DnsSearch", "DnsOptions", "ExtraHosts", "PortBindings"] {
            host[key] = nil
        }
        host["Sysctls"] = sysctls { !$0.hasPrefix("net.") }
        var body = body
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

extension JSONValue {
    fileprivate var texts: [String] { (arrayValue ?? []).compactMap(\.stringValue) }
}

extension JSONValue? {
    /// Whether a client has given the member a value.
    fileprivate var isSet: Bool {
        switch self {
        case .string(let text): text != ""
        case .array(let elements): !elements.isEmpty
        case .object(let members): !members.isEmpty
        default: false
        }
    }
}
