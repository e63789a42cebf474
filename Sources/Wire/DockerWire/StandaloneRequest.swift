import Base
package import JSONWire
package import Node
package import SwarmCore

/// A request to create a container on networks of which some may be the swarm's.
///
/// The container engine does not know those. So it creates the container without a network, and with
/// the gate.
package struct StandaloneRequest: Sendable {
    /// The names of its networks, with their settings.
    package let networks: [JSONMember]
    package let mode: String
    package let body: JSONValue
    private let host: JSONValue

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
        let names = networks.map(\.key) + [mode]
        if names.allSatisfy({
            ["", "default"].contains($0) || DockerCall.localNetworks.contains($0)
        }) {
            return nil
        }
        self.body = body
    }

    /// The warning if a user, and not `inspect`, has given one of these networks a hardware address.
    package func warnings(on overlays: [JSONMember]) -> [String] {
        let isChosen = overlays.contains {
            ($0.value["MacAddress"].isSet || body["MacAddress"].isSet)
                && !$0.value["NetworkID"].isSet
        }
        return isChosen
            ? ["--mac-address is ignored on a swarm's network; it follows from --ip"] : []
    }

    /// Throws: `DockerFault` for an option that a container on a swarm's network cannot have.
    package func check() throws(DockerFault) {
        _ = try PortBinding.all(in: host, exposed: [])
        try StandaloneContainer.Connection.check([
            "Links": host["Links"] ?? .null, "MacAddress": body["MacAddress"] ?? .null,
        ])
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
            (
                "--mac-address",
                settings["MacAddress"].isDerivedAddress ? nil : settings["MacAddress"],
                "leave it out; it follows from --ip"
            ),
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

    /// Whether it is a hardware address of the kind that `inspect` shows.
    fileprivate var isDerivedAddress: Bool { self?.stringValue?.hasPrefix("02:42:") == true }

    /// Whether a client has given the member a value.
    var isSet: Bool {
        let empty: [JSONValue] = [.null, false, 0, "", [], [:]]
        return !empty.contains(self ?? .null)
    }
}
