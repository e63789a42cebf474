import JSONWire
import Overlay
package import SwarmCore

/// `/networks`: those of the swarm, joined with the container engine's.
extension DockerCall {
    /// Networks that every engine has of its own.
    static let localNetworks: Set<String> = ["bridge", "host", "none", "docker_gwbridge"]
    /// How long a list waits for the engine.
    private static let patience = Duration.seconds(10)
    /// The length of an id as `docker` prints it.
    ///
    /// Something shorter may be the name of an engine's own network, which is not seen here.
    fileprivate static let prefixLengthMin = 12

    func networks() throws(DockerFault) -> DockerAnswer {
        let isManager = node.membership == .manager
        let isMember = isManager || node.membership == .worker
        switch (request.method, rest.first, rest.count) {
        case ("GET", nil, _): return isMember ? try listNetworks() : .engine
        case ("POST", "create", 1): return try createNetwork()
        case ("POST", "prune", 1): return isManager ? try pruneNetworks() : .engine
        case ("GET", let name?, 1): return isMember ? try inspectNetwork(name) : .engine
        case ("DELETE", let name?, 1):
            guard isManager, let network = try removableNetwork(name) else { return .engine }
            try node.checkWriter()
            return .propose(state.commands(toRemove: network)) {
                Self.reply($0, or: DockerReply(status: 204))
            }
        default: return .engine
        }
    }

    /// Finds a network of the swarm; the engines' own ones count, as services may use them.
    func findNetwork(_ text: String) throws(DockerFault) -> Network {
        if node.membership == .worker {
            guard let network = knownNetworks.first(where: { $0.isNamed(text) }) else {
                throw .missing("network", text)
            }
            return network
        }
        return try find(
            "network",
            text,
            id: { NetworkID($0).flatMap { state.network($0) }.flatMap { $0.isShown ? $0 : nil } },
            named: { state.network(named: $0).flatMap { $0.isShown ? [$0] : nil } ?? [] },
            prefix: { text in
                guard text.utf8.count >= Self.prefixLengthMin, let prefix = NetworkID(text) else {
                    return []
                }
                return state.networks(prefix: prefix).filter(\.isShown)
            }
        )
    }

    /// All networks on a manager; on a worker, the ingress network and those of its live tasks.
    private var knownNetworks: [Network] {
        if node.membership == .manager { return state.allNetworks }
        let used = node.containers.assignment.liveNetworks
        return node.containers.assignment.allNetworks.filter {
            $0.spec.isIngress || used.contains($0.id)
        }
    }

    /// Returns nil if the engine may know the network.
    private func removableNetwork(_ name: String) throws(DockerFault) -> Network? {
        do throws(DockerFault) {
            let network = try findNetwork(name)
            return network.spec.isPredefined ? nil : network
        } catch {
            if error.status == 404 { return nil }
            throw error
        }
    }

    private func listNetworks() throws(DockerFault) -> DockerAnswer {
        let filters = try Filters(
            request,
            allowed: [
                "driver", "id", "label", "name", "scope", "type", "dangling", "idOrName",
            ]
        )
        let list = NetworkList(call: self, filters: filters)
        let networks = knownNetworks.filter { network in
            guard network.isListed,
                filters.admits("id", { network.id.description.hasPrefix($0) }),
                filters.admits("name", { network.name.contains($0) }),
                filters.admits("idOrName", { $0 == network.name || $0 == "\(network.id)" }),
                filters.admits("driver", { network.spec.driverName == $0 }),
                filters.admits("scope", { $0 == "swarm" }),
                filters.admits("type", { $0 == "custom" }),
                filters.admits(labels: list.withComposeLabels(network).spec.annotations.labels),
                filters.admits("dangling", { ["true", "1"].contains($0) == isUnused(network) })
            else { return false }
            return true
        }
        return .merge(list.merge(networks, patience: Self.patience))
    }

    private func inspectNetwork(_ name: String) throws(DockerFault) -> DockerAnswer {
        let scope = request.parameter("scope") ?? ""
        let isVerbose = try request.strictFlag("verbose")
        if scope == "local" { return engineNetwork }
        let found: Network
        do throws(DockerFault) {
            found = try findNetwork(name)
        } catch {
            if scope == "swarm" || error.status != 404 { throw error }
            return engineNetwork
        }
        // The engine shows its own network of that name, as far as the client does not insist.
        if found.spec.isPredefined, scope != "swarm" { return engineNetwork }
        let json = state.calendar.dated(found, \.meta).json(
            request.version,
            node.membership == .manager ? NetworkMembers(of: found, in: state) : nil,
            containers: node.containers.members(of: found.id),
            isVerbose: isVerbose
        )
        return .reply(.json(json))
    }

    private var engineNetwork: DockerAnswer {
        let containers = node.containers
        return .merge(
            EngineMerge(patience: .seconds(60), commands: []) { engine, _ in
                guard let network = engine?.json, engine?.status == 200 else {
                    return engine ?? .noAnswer
                }
                return .json(containers.describe(network: network))
            }
        )
    }

    private func createNetwork() throws(DockerFault) -> DockerAnswer {
        let fields = try request.object()
        let scope = try fields.text("Scope")
        guard try fields.text("Driver") == "overlay" || scope == "swarm",
            // Each node has its own settings for a network of the swarm.
            try !fields.flag("ConfigOnly") || scope == "swarm"
        else { return .engine }
        switch node.membership {
        case .manager: try node.checkWriter()
        case .worker:
            throw DockerFault(
                403,
                "Cannot create a multi-host network from a worker node. Please create the network "
                    + "from a manager node."
            )
        case .inactive: throw DockerFault(403, DockerNode.noManager.message)
        case .pending, .locked: try node.checkManager()
        }
        var spec = try NetworkSpec(fields)
        let name = spec.annotations.name
        if Self.localNetworks.contains(name) {
            throw DockerFault(403, "operation is not permitted on predefined \(name) network")
        }
        if state.network(named: name) != nil {
            throw DockerFault(409, "network with name \(name) already exists")
        }
        try Unsupported.check(spec, Unsupported.network)
        try review.checkOptions(spec)
        spec.settleEncryption(byDefault: node.encryption.isDefault)
        if spec.isEncrypted, let why = state.obstacleToFirstEncryption ?? node.encryption.closedPort
        {
            let clear =
                "for clear text instead, give the network the option encrypted=false, under driver_opts in a Compose file"
            throw DockerFault(409, "network \(name) cannot be encrypted: \(why); \(clear)")
        }
        guard let id = NetworkID(seed.id) else { preconditionFailure("\(seed.id) is no id") }
        let warning = (SpecWarnings.network(fields) + spec.ignoredOptions).joined(separator: "\n")
        // `inspect` shows it, but the swarm chooses the numbers.
        spec.driver?.options[Network.numbersOption] = nil
        if spec.isOverlay {
            let pools = state.cluster?.value.addressPools ?? []
            spec.routedSubnets = AddressPools.routes(node.routes, into: pools)
        }
        let created: JSONValue = ["Id": .string("\(id)"), "Warning": .string(warning)]
        return .propose([.createNetwork(id, spec)]) {
            Self.reply($0, or: .json(created, status: 201))
        }
    }

    private func pruneNetworks() throws(DockerFault) -> DockerAnswer {
        let filter = try PruneFilter(request, at: seed.time)
        // Without a leader, only the engine's networks are pruned, as in Docker.
        let networks = (node.hasLeader ? state.allNetworks : []).filter { network in
            network.isListed && !network.spec.isIngress && isUnused(network)
                && filter.admits(
                    network.spec.annotations.labels,
                    created: state.calendar.date(at: network.meta.createdAt)
                )
        }
        let names = networks.map(\.name)
        return .merge(
            EngineMerge(
                patience: .seconds(60),
                commands: networks.map { .removeNetwork($0.id) }
            ) { engine, outcomes in
                // A network may have been used in the meantime; it stays then.
                let removed = zip(names, outcomes).filter { $1.rejection == nil }.map(\.0)
                let others = engine?.json?["NetworksDeleted"]?.arrayValue ?? []
                let all = removed.map { JSONValue.string($0) } + others
                return .json(["NetworksDeleted": all.isEmpty ? .null : .array(all)])
            }
        )
    }

    private func isUnused(_ network: Network) -> Bool {
        node.membership == .manager && state.services(on: network.id).isEmpty
            && state.tasks(on: network.id).isEmpty
    }
}

extension Network {
    /// Whether a user means it by a name, an id or a short id.
    package func isNamed(_ text: String) -> Bool {
        name == text || (text.utf8.count >= DockerCall.prefixLengthMin && "\(id)".hasPrefix(text))
    }

    /// Whether the network is not being removed.
    var isShown: Bool { !isPendingDelete }
    /// Whether lists have the network; the engine lists those that it has of its own.
    var isListed: Bool { isShown && !spec.isPredefined }
}

extension NetworkSpec {
    /// Reads the body of a request that creates a network.
    init(_ fields: Fields) throws(DockerFault) {
        self.init(name: try fields.text("Name"))
        annotations.labels = try fields.labels("Labels")
        let driver = try fields.text("Driver")
        self.driver = Driver(
            name: driver == "" ? "overlay" : driver,
            options: try fields.labels("Options")
        )
        hasIPv6 = try fields.flag("EnableIPv6")
        if try fields.optionalFlag("EnableIPv4") == false {
            throw DockerFault(400, "IPv4 cannot be disabled in a Swarm scoped network")
        }
        isInternal = try fields.flag("Internal")
        isAttachable = try fields.flag("Attachable")
        isIngress = try fields.flag("Ingress")
        if try fields.flag("ConfigOnly") {
            throw DockerFault(400, "configuration-only networks belong to a node, not to a swarm")
        }
        let source = try fields.fields("ConfigFrom")?.text("Network") ?? ""
        if source != "" { configFrom = source }
        if let ipam = try fields.fields("IPAM") { self.ipam = try IPAMOptions(ipam) }
    }
}

extension IPAMOptions {
    init(_ fields: Fields) throws(DockerFault) {
        self.init()
        let name = try fields.text("Driver")
        driver = Driver(
            name: name == "" ? "default" : name,
            options: try fields.labels("Options")
        )
        for fields in try fields.list("Config") {
            let subnet = try fields.text("Subnet")
            if subnet != "", InterfaceAddress(subnet) == nil {
                throw DockerFault(400, "invalid subnet \(subnet) : invalid CIDR address: \(subnet)")
            }
            var config = IPAMConfig(
                subnet: subnet,
                range: try fields.text("IPRange"),
                gateway: try fields.text("Gateway")
            )
            config.reserved = try fields.labels("AuxiliaryAddresses")
            configs.append(config)
        }
    }
}
