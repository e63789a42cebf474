package import JSONWire

/// The specs of a swarm's networks, secrets, configs and services, as a file keeps them.
///
/// They are bodies of the Docker Engine API's requests that create these objects. References
/// between them are by name, because a new swarm gives other ids. Secrets have no values.
package struct SwarmSpecs: Sendable, Equatable {
    package enum Fault: Error, Hashable, CustomStringConvertible {
        case notSpecs(String)
        case version(Int)

        package var description: String {
            switch self {
            case .notSpecs(let why): "it has no specs of a swarm: \(why)"
            case .version(let version): "it has version \(version), and this build reads version 1"
            }
        }
    }

    /// The objects of one kind, in the order in which they are created.
    package enum Kind: String, CaseIterable, Sendable {
        case networks, secrets, configs, services

        /// One object of the kind, such as `network`.
        var noun: String { String(rawValue.dropLast()) }
    }

    private var specs: [Kind: [JSONValue]] = [:]

    package internal(set) subscript(kind: Kind) -> [JSONValue] {
        get { specs[kind] ?? [] }
        set { specs[kind] = newValue }
    }

    // MARK: From a swarm

    /// Reads the API's lists of all objects; `names`: those of further networks, by their ids.
    package init(_ lists: [Kind: JSONValue], _ names: [String: String] = [:]) {
        let objects = lists.mapValues { $0.arrayValue ?? [] }
        let networks = [Docker.Network](reading: lists[.networks]).filter { $0.scope == "swarm" }
        var names = names
        for network in networks { names[network.id] = network.name }
        // Every swarm has an ingress network.
        specs[.networks] = networks.filter { !$0.ingress }.map(Self.network)
        for kind in [Kind.secrets, .configs] {
            specs[kind] = (objects[kind] ?? []).compactMap { $0["Spec"] }
        }
        specs[.services] = (objects[.services] ?? []).compactMap { $0["Spec"] }.map { spec in
            Self.naming(names, in: spec)
        }
        // Docker lists networks in another order each time.
        specs[.networks]?.sort { Self.name(of: $0) ?? "" < Self.name(of: $1) ?? "" }
    }

    /// The body that creates a network like this one.
    static func network(_ network: Docker.Network) -> JSONValue {
        let shown = network.json
        var body: JSONValue = [:]
        for key in ["Name", "Driver", "Scope", "Internal", "Attachable", "EnableIPv6", "Labels"] {
            body[key] = shown[key]
        }
        // The engine adds the numbers that it chose for the network.
        let options = (shown["Options"]?.objectValue ?? [])
            .filter { $0.key != "com.docker.network.driver.overlay.vxlanid_list" }
        body["Options"] = .object(options)
        if network.ingress { body["Ingress"] = true }
        if network.configFrom.network == "" {
            body["IPAM"] = shown["IPAM"]
        } else {
            body["ConfigFrom"] = shown["ConfigFrom"]
        }
        return body
    }

    /// Replaces the ids of networks by their names.
    static func naming(_ names: [String: String], in spec: JSONValue) -> JSONValue {
        func named(_ networks: JSONValue?) -> JSONValue? {
            guard let networks = networks?.arrayValue else { return nil }
            return .array(
                networks.map { network in
                    var network = network
                    if let name = network["Target"]?.stringValue.flatMap({ names[$0] }) {
                        network["Target"] = .string(name)
                    }
                    return network
                }
            )
        }
        var spec = spec
        if let networks = named(spec["Networks"]) { spec["Networks"] = networks }
        if var task = spec["TaskTemplate"], let networks = named(task["Networks"]) {
            task["Networks"] = networks
            spec["TaskTemplate"] = task
        }
        return spec
    }

    // MARK: The file

    package var json: JSONValue {
        var file: JSONValue = ["version": 1]
        for kind in Kind.allCases { file[kind.rawValue] = .array(self[kind]) }
        return file
    }

    package init(file: JSONValue) throws(Fault) {
        guard let version = file["version"]?.intValue else { throw .notSpecs("no version") }
        guard version == 1 else { throw .version(version) }
        for kind in Kind.allCases {
            guard let list = file[kind.rawValue]?.arrayValue else {
                throw .notSpecs("\(kind.rawValue) is not a list")
            }
            for spec in list where Self.name(of: spec) == nil {
                throw .notSpecs("one of \(kind.rawValue) has no name")
            }
            specs[kind] = list
        }
    }

    package static func name(of spec: JSONValue) -> String? { spec["Name"]?.stringValue }

    // MARK: To another swarm

    /// A service's spec with the ids that its secrets and configs have in the new swarm.
    package static func service(
        _ spec: JSONValue,
        _ ids: [Kind: [String: String]]
    ) -> JSONValue {
        guard var task = spec["TaskTemplate"], var container = task["ContainerSpec"] else {
            return spec
        }
        for (kind, key, prefix) in [
            (Kind.secrets, "Secrets", "Secret"), (.configs, "Configs", "Config"),
        ] {
            guard let references = container[key]?.arrayValue else { continue }
            container[key] = .array(
                references.map { reference in
                    var reference = reference
                    let name = reference[prefix + "Name"]?.stringValue ?? ""
                    if let id = ids[kind]?[name] { reference[prefix + "ID"] = .string(id) }
                    return reference
                }
            )
        }
        task["ContainerSpec"] = container
        var spec = spec
        spec["TaskTemplate"] = task
        return spec
    }
}
