import Base
import HTTPAPI
import JSONWire
import Names

/// Reads a configuration document key by key and applies defaults.
struct ConfigurationReader {
    /// Maximum path length of a unix socket on Linux, without the terminating zero (unix(7)).
    static let socketBytesMax = 107
    /// One day; longer TTLs would keep outdated answers in caches.
    static let ttlSecondsMax = 86_400
    static let cacheEntriesMax = 10_000_000
    static let threadsMax = 64
    static let nameSampleMax = 1_000_000
    static let querySampleMax = 1_000_000_000
    static let gossipPort: UInt16 = 7946
    static let clusterPort: UInt16 = 2377
    static let metricsPort: UInt16 = 9353

    private static let endpointWanted = "ADDRESS:PORT or [ADDRESS6]:PORT"

    let document: ConfigurationDocument
    let surroundings: Configuration.Surroundings

    /// Throws: `FieldError` for the first key that is unknown or has an invalid value.
    mutating func configuration() throws(FieldError) -> Configuration {
        var root = try ObjectReader(document.root)
        var node = try section("node", of: &root)
        let name = try node.name("name")
        try node.finish()
        let nodeName = if let name { name } else { try hostName() }
        let state = try root.absolutePath("stateDirectory")
        let stateDirectory = if let state { state } else { try defaultStateDirectory() }
        let engine = try engine(&root)
        var configuration = Configuration(
            nodeName: nodeName,
            stateDirectory: stateDirectory,
            runtimeDirectory: runtimeDirectory,
            api: try api(&root),
            dns: try dns(&root),
            gossip: try gossip(&root),
            cluster: try cluster(&root),
            engine: engine.socket,
            allowed: engine.allowed,
            overlay: try overlay(&root),
            metrics: try metrics(&root),
            log: try log(&root),
            sandboxes: try sandboxes(&root),
            endpoints: try endpoints(&root),
            networks: try networks(&root),
            warnings: []
        )
        try root.finish()
        Self.dropRivals(in: &configuration)
        return configuration
    }

    /// `web.NETWORK` is the service `web`, and so cannot have other virtual addresses.
    private static func dropRivals(in configuration: inout Configuration) {
        func key(_ endpoint: EndpointRequest) -> String? {
            endpoint.service.map { "\($0).\(endpoint.network) \(endpoint.network)".lowercased() }
        }
        let services = Dictionary(configuration.endpoints.map { (key($0), ($0.vip, $0.vip6)) }) {
            first,
            _ in first
        }
        var faults: [String] = []
        configuration.endpoints.removeAll { endpoint in
            guard let service = endpoint.service,
                let other = services["\(service) \(endpoint.network)".lowercased()],
                other != (endpoint.vip, endpoint.vip6)
            else { return false }
            faults.append(
                "endpoints: \(endpoint.name) is not in use, since \(service) is also a service without that suffix; give both the same vip"
            )
            return true
        }
        configuration.dns.faults += faults
    }

    private func hostName() throws(FieldError) -> String {
        guard NameRule.isName(surroundings.hostName) else {
            let found = "the host's name " + JSONValue.string(surroundings.hostName).shown
            throw FieldError(
                path: "node.name",
                .wrong(found: found, allowed: NameRule.nameWanted)
            )
        }
        return surroundings.hostName
    }

    /// The system's state folder for root, otherwise the user's.
    ///
    /// Source: XDG Base Directory Specification, which ignores relative paths.
    private func defaultStateDirectory() throws(FieldError) -> String {
        if surroundings.isRoot { return "/var/lib/waggle" }
        if let state = surroundings.environment["XDG_STATE_HOME"], state.hasPrefix("/") {
            return state + "/waggle"
        }
        if let home = surroundings.environment["HOME"], home.hasPrefix("/") {
            return home + "/.local/state/waggle"
        }
        let wanted = "an absolute path, or XDG_STATE_HOME or HOME in the environment"
        throw FieldError(path: "stateDirectory", .missing(allowed: wanted))
    }

    /// The folder that systemd has made for the daemon; otherwise the same one, or the user's.
    private var runtimeDirectory: String {
        if let made = surroundings.environment["RUNTIME_DIRECTORY"], made.hasPrefix("/") {
            return made
        }
        let own = surroundings.isRoot ? nil : surroundings.environment["XDG_RUNTIME_DIR"]
        return (own ?? "/run") + "/waggle"
    }

    private func api(_ root: inout ObjectReader) throws(FieldError) -> Configuration.API {
        var reader = try section("api", of: &root)
        let socketMax = Self.socketBytesMax
        let socket = try reader.parsed(
            "socket",
            as: "an absolute path of at most \(socketMax) bytes"
        ) {
            $0.hasPrefix("/") && $0.utf8.count <= socketMax && !$0.utf8.contains(0) ? $0 : nil
        }
        let isGiven = reader.value("group") != nil
        var group: String?
        if !reader.isNull("group") {
            group = try reader.parsed("group", as: "the name of a group, or null") { text in
                NameRule.isName(text) ? text : nil
            }
        }
        try reader.finish()
        let standard = APISocketPath.forDaemon(
            isRoot: surroundings.isRoot,
            runtimeDirectory: surroundings.environment["XDG_RUNTIME_DIR"]
        )
        return Configuration.API(
            socket: socket ?? standard,
            group: isGiven ? group : "docker",
            isGroupExplicit: group != nil
        )
    }

    private func sandboxes(_ root: inout ObjectReader) throws(FieldError) -> [SandboxRequest] {
        var sandboxes: [SandboxRequest] = []
        var names: Set<String> = []
        for (value, path) in try root.list("sandboxes") ?? [] {
            let sandbox = try SandboxRequest(value, path: path)
            try once(sandbox.name, &names, path: "\(path).name")
            sandboxes.append(sandbox)
        }
        return sandboxes
    }

    func endpoints(_ root: inout ObjectReader) throws(FieldError) -> [EndpointRequest] {
        var endpoints: [EndpointRequest] = []
        var ids: Set<String> = []
        for (value, path) in try root.list("endpoints") ?? [] {
            let endpoint = try EndpointRequest(value, path: path)
            if let id = endpoint.id { try once(id, &ids, path: "\(path).id") }
            if endpoint.findsAddress {
                let wanted = "false in a file, which names addresses"
                throw FieldError(
                    path: "\(path).findAddress",
                    .wrong(found: "true", allowed: wanted)
                )
            }
            endpoints.append(endpoint)
        }
        return endpoints
    }

    private func networks(_ root: inout ObjectReader) throws(FieldError) -> [NetworkAttach] {
        var networks: [NetworkAttach] = []
        var names: Set<String> = []
        for (value, path) in try root.list("networks") ?? [] {
            let network = try NetworkAttach(value, path: path)
            try once(network.name, &names, path: "\(path).name")
            networks.append(network)
        }
        return networks
    }

    /// Throws: `FieldError` for a duplicate `text`.
    private func once(
        _ text: String,
        _ seen: inout Set<String>,
        path: String
    ) throws(FieldError) {
        guard !seen.insert(text).inserted else { return }
        let found = JSONValue.string(text).shown + " again"
        throw FieldError(path: path, .wrong(found: found, allowed: "no duplicates"))
    }

    /// A reader for the object under `key`, or for an empty object if the key is missing.
    func section(
        _ key: String,
        of parent: inout ObjectReader
    ) throws(FieldError) -> ObjectReader {
        if let reader = try parent.object(key) { return reader }
        return try ObjectReader(.object([]), path: parent.path(of: key))
    }

    func choice<Choice: RawRepresentable<String> & CaseIterable>(
        _ key: String,
        of reader: inout ObjectReader
    ) throws(FieldError) -> Choice? {
        let text = try reader.choice(key, of: Choice.allCases.map(\.rawValue))
        return text.flatMap { Choice(rawValue: $0) }
    }

    /// An address to listen on; port 0 lets the kernel choose.
    func endpoint(
        _ key: String,
        of reader: inout ObjectReader,
        orNull: Bool = false
    ) throws(FieldError) -> SocketEndpoint? {
        let wanted = orNull ? Self.endpointWanted + ", or null" : Self.endpointWanted
        return try reader.parsed(key, as: wanted) { SocketEndpoint($0) }
    }

    /// The address for other nodes to reach this node; `port`, where the node listens, is the
    /// default.
    func advertised(
        _ reader: inout ObjectReader,
        port: UInt16
    ) throws(FieldError) -> SocketEndpoint? {
        let wanted = "ADDRESS, ADDRESS:PORT or [ADDRESS6]:PORT that other nodes can reach"
        return try reader.parsed("advertise", as: wanted) { text in
            SocketEndpoint(text, defaultPort: port).flatMap { endpoint in
                // A node bound to port 0 announces the port that the kernel chose.
                endpoint.port == 0 && IPAddress(text) != nil && !endpoint.address.isUnspecified
                    ? endpoint : Self.reachable(endpoint)
            }
        }
    }

    static func reachable(_ seed: SeedAddress) -> SeedAddress? {
        guard case .address(let endpoint) = seed else { return seed }
        return reachable(endpoint).map { .address($0) }
    }

    static func reachable(_ endpoint: SocketEndpoint) -> SocketEndpoint? {
        let isHere = endpoint.address.isV6 && endpoint.address.isLinkLocal
        return endpoint.port > 0 && !endpoint.address.isUnspecified && !isHere ? endpoint : nil
    }
}
