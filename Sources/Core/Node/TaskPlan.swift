package import Base
package import Names
package import Overlay
package import SwarmCore

/// Everything that one task needs on its node: interfaces, a resolver and names.
///
/// The task's sandbox is named like its container, and its endpoints end with the sandbox.
package struct TaskPlan: Sendable {
    /// The network of tasks that are on none.
    private static let loneNetwork = "bridge"

    private let task: SwarmTask
    private let assignment: Assignment
    private let standalone: StandaloneContainer?
    package let hostname: String
    /// The lines of `/etc/hosts` for `extraHosts`; only the engine knows the address of `host-gateway`.
    package var hostsText = ""

    /// Returns nil for a task that uses the machine's own network.
    ///
    /// `hostname`: with its template expanded.
    package init?(_ task: SwarmTask, in assignment: Assignment, hostname: String) {
        if assignment.isOnHost(task) { return nil }
        self.task = task
        self.assignment = assignment
        self.hostname = hostname
        standalone = nil
    }

    /// The plan of a standalone container, with the addresses that it has been granted.
    package init(_ standalone: StandaloneContainer, in assignment: Assignment) {
        var task = SwarmTask(id: standalone.id, meta: Meta(), template: Shared(TaskTemplate()))
        task.attachments = standalone.connections.compactMap(assignment.attachment)
        self.task = task
        self.assignment = assignment
        self.standalone = standalone
        hostname = standalone.setup.hostname
    }

    /// The task of a sandbox that has its name from a plan.
    package static func task(ofSandbox name: String) -> TaskID? {
        name.lastIndex(of: ".").flatMap { TaskID(name[name.index(after: $0)...]) }
    }

    private var spec: TaskSpec { task.template.value.spec }
    private var name: String {
        guard let standalone else { return task.displayName }
        let name = standalone.setup.name
        return NameRule.isName(name) ? name : String(standalone.container.prefix(12))
    }
    /// Whether `waggle deploy` has created its service.
    private var isOfProject: Bool {
        task.template.value.serviceAnnotations.labels.entries.contains {
            $0.key.hasPrefix(ServiceLabel.projectPrefix)
        }
    }

    private var sandboxName: String { standalone == nil ? name : "\(name).\(task.id)" }

    /// The task's overlay networks in Docker's order: by name, the internal ones last.
    package var attachments: [(network: SwarmCore.Network, addresses: [InterfaceAddress])] {
        var all: [(network: SwarmCore.Network, addresses: [InterfaceAddress])] = []
        for place in task.attachments {
            if let network = assignment.networks[place.network], network.spec.isOverlay {
                all.append((network, place.addresses))
            }
        }
        all.sort { $0.network.name < $1.network.name }
        all = all.filter { !$0.network.spec.isInternal } + all.filter { $0.network.spec.isInternal }
        guard task.template.value.hasOwnInterfaces else { return all }
        // Its own first network is `eth0`, whatever its name.
        return all.filter { !$0.network.spec.isIngress } + all.filter(\.network.spec.isIngress)
    }

    private var engineNetworks: EngineNetworks {
        if let standalone { return standalone.setup.engineNetworks }
        let all = assignment.engineNetworks(of: task)
        return all.isEmpty ? .absent : all.allSatisfy(\.spec.isInternal) ? .closed : .routed
    }

    /// Whether all of its networks are internal.
    private var isClosed: Bool {
        namedNetworks.allSatisfy(\.spec.isInternal) && engineNetworks != .routed
            && !(namedNetworks.isEmpty && engineNetworks == .absent)
    }

    // MARK: Interfaces

    /// The ports that lead to this task alone; the node chooses a number for those without one.
    package var hostPorts: [PortConfig] {
        if isClosed || engineNetworks == .routed { return [] }
        // An earlier attempt may have told managers of its choice.
        // Unordered: only a plan's ports are; these are an array.
        let pairs = task.status.ports.map {
            (NodePort($0.onNode.transport, UInt16(clamping: $0.target)), $0)
        }
        let known = Dictionary(pairs) { first, _ in first }
        // Unordered: only a plan's ports are; these are an array.
        return task.template.value.endpoint.ports.filter { $0.mode == .host }.map { port in
            let target = NodePort(port.onNode.transport, UInt16(clamping: port.target))
            return port.published == 0 ? known[target] ?? port : port
        }
    }

    package var networks: [OverlayNetwork] { attachments.compactMap { OverlayNetwork($0.network) } }

    /// The user's sysctls of single interfaces, which the engine cannot set before these exist.
    package var interfaceSettings: [KernelSetting] {
        standalone?.setup.interfaceSettings
            ?? (spec.container?.sysctls.entries ?? []).compactMap {
                KernelSetting(interfaceSysctl: $0.key, $0.value)
            }
    }

    /// The task's claim to its host ports once it is healthy; a later task of its service wins.
    package func portClaim(after others: [AttachedContainer]) -> PortClaim? {
        task.service.map { service in
            let ranks = others.compactMap(\.portClaim).filter { $0.service == "\(service)" }
            return PortClaim(service: "\(service)", rank: (ranks.map(\.rank).max() ?? 0) + 1)
        }
    }

    /// The container in the namespace of a process; `ports`: a task's host ports with their numbers.
    package func container(pid: Int32, ports: [PortConfig] = []) -> AttachedContainer {
        let legs: [ContainerLeg] = attachments.flatMap { network, addresses -> [ContainerLeg] in
            guard let id = OverlayID("\(network.id)") else { return [] }
            let config = task.template.value.networks.first { $0.target == "\(network.id)" }
            return addresses.compactMap { InterfaceIP($0) }.map { address in
                var leg = ContainerLeg(network: id, address: address)
                leg.name = config?.interface
                leg.settings = (config?.sysctls ?? []).map { KernelSetting($0.path, $0.value) }
                return leg
            }
        }
        var container = AttachedContainer(
            id: OverlayID(task.id),
            namespace: NamespacePath(pid: pid),
            legs: legs
        )
        if task.template.value.hasOwnInterfaces { container.kind = .own }
        container.portLimits = assignment.portLimits(of: task.id)
        container.meshPorts = assignment.meshPorts(of: task)
        container.sysctls = spec.container?.sysctls.entries.map(\.key) ?? []
        container.portClaim = task.service.map {
            PortClaim(service: "\($0)", rank: task.observed == .running ? 1 : 0)
        }
        if let setup = standalone?.setup {
            (container.sysctls, container.hostPorts) = (
                setup.sysctls, isClosed ? [:] : setup.published
            )
        }
        (container.engineNetworks, container.interfaceSettings) = (
            engineNetworks, interfaceSettings
        )
        // Unordered: the result is a dictionary.
        for port in ports where port.mode == .host && !hostPorts.isEmpty {
            container.hostPorts[port.onNode] = UInt16(clamping: port.target)
        }
        return container
    }

    // MARK: Names

    /// The networks whose names the task resolves; published ports have no names.
    private var namedNetworks: [SwarmCore.Network] {
        attachments.map(\.network).filter { !$0.spec.isIngress }
    }

    /// The addresses of its hostname in `/etc/hosts`.
    package var ownAddresses: [IPAddress] {
        attachments.filter { !$0.network.spec.isIngress }.flatMap(\.addresses).map(\.address).filter
        { !$0.isV6 }
    }

    /// The names that the user has added, as `NAME:ADDRESS`.
    package var extraHosts: [String] {
        standalone?.setup.extraHosts ?? spec.container?.extraHosts ?? []
    }

    /// The ids of those networks in gossip, by their names.
    package var networkIDs: [String: String] {
        var ids: [String: String] = [:]
        for network in namedNetworks {
            if let name = network.domain { ids[name] = "\(network.id)" }
        }
        return ids
    }

    /// The resolver in the namespace of a process.
    package func sandbox(pid: Int32) -> SandboxRequest {
        let named = namedNetworks
        let domains = named.compactMap(\.domain)
        var request = SandboxRequest(
            name: sandboxName,
            place: .pid(Int(pid)),
            networks: domains.isEmpty ? [Self.loneNetwork] : domains
        )
        // The container's own programs may need port 53.
        request.redirect = true
        request.owner = Sandbox.Owner(
            service: "\(task.service ?? .none)",
            stack: task.template.value.serviceAnnotations.stack
        )
        request.owner?.hosts = ExtraHosts(hostsText)
        request.owner?.search = (spec.container?.dns?.search ?? []).compactMap {
            try? DomainName($0)
        }
        request.owner?.hasOwnRoutes =
            standalone != nil || spec.container?.administersNetwork == true
        if let project = standalone?.setup.project {
            request.owner?.stack = Sandbox.Owner.projectPrefix + project.name
            request.owner?.projectNames = project.names.compactMap { try? DomainName($0) }
        }
        request.isInternal = isClosed && engineNetworks == .absent
        request.upstreams = upstreams
        request.files.resolvConf = standalone?.setup.resolvConf
        return request
    }

    private var upstreams: [UpstreamChoice] {
        // dockerd has a resolver on all of its networks but `bridge`.
        if standalone?.setup.hasEngineResolver
            ?? assignment.engineNetworks(of: task).contains(where: { !$0.spec.isPredefined })
        {
            let engine = SocketEndpoint(address: ResolvConf.engineAddress, port: 53)
            return [UpstreamChoice(engine, fromSandbox: true)]
        }
        let servers = standalone?.setup.servers ?? spec.container?.dns?.nameservers ?? []
        // A loopback address means the container's own, where 127.0.0.11 is this resolver.
        var seen: Set = [ResolvConf.ownAddress]
        return servers.compactMap { IPAddress($0) }.filter { seen.insert($0).inserted }.map {
            UpstreamChoice(SocketEndpoint(address: $0, port: 53), fromSandbox: true)
        }
    }

    /// The task's names on each of its networks: its hostname, `web.1`, `web.1.TASK`, and its
    /// service's unless it `isStarting`.
    ///
    /// `exposed`: the ports of its image, such as `80/tcp`.
    package func endpoints(isStarting: Bool = false, exposed: [String] = []) -> [EndpointRequest] {
        attachments.compactMap { network, addresses in
            guard let domain = network.domain, !(isStarting && network.spec.isIngress) else {
                return nil
            }
            var endpoint = EndpointRequest(network: domain, name: name)
            endpoint.id = "\(task.id).\(network.id)"
            endpoint.tie = .sandbox(sandboxName)
            for case .v4(let own) in addresses.map(\.address) { endpoint.ip = own }
            let container = standalone?.container ?? task.status.container?.id ?? ""
            if NameRule.isContainerID(container) { endpoint.containerID = container }
            var aliases = [hostname].filter(NameRule.isName)
            if let standalone {
                let own = standalone.connections.filter {
                    assignment.attachment(of: $0)?.network == network.id
                }
                aliases += own.flatMap(\.aliases)
            } else {
                let service = task.template.value.serviceAnnotations.name
                if task.origin != nil { aliases.append(task.engineName) }
                if task.slot > 0 { aliases.insert("\(service).\(task.slot)", at: 0) }
                // The first replica's name is its service's alias; see `DeclaredService.firstReplica`.
                if task.slot > 1, !network.spec.isIngress, let own = task.containerName {
                    aliases.append(own)
                }
                addService(to: &endpoint, on: network.id)
                // Its hostname is its service's alias, and a proxy would keep this address beyond the task.
                if isOfProject, endpoint.vip != nil {
                    aliases.removeAll(where: endpoint.aliases.contains)
                }
                if !network.spec.isIngress { endpoint.ports = ports(exposed: exposed) }
            }
            endpoint.taskAliases = Self.valid(aliases, besides: name)
            return endpoint
        }
    }

    /// The aliases that are DNS names, each once.
    private static func valid(_ aliases: [String], besides name: String) -> [String] {
        var seen: Set = [name]
        return aliases.filter { NameRule.isAlias($0) && seen.insert($0).inserted }
    }

    /// The ports for SRV records, each once; those with names come first.
    private func ports(exposed: [String]) -> [ServicePort] {
        let template = task.template.value
        // Unordered: only a plan's ports are; these are an array.
        let targets = template.endpoint.ports.prefix(NamedPort.countMax).compactMap {
            NamedPort(targetOf: $0)
        }
        var all: [ServicePort] = []
        for port in template.serviceAnnotations.namedPorts + targets
            + exposed.compactMap({ NamedPort(name: "", $0) })
        {
            let own = ServicePort(
                transport: ServicePort.Transport(rawValue: "\(port.transport)") ?? .tcp,
                name: port.name == "" ? "\(port.number)" : port.name,
                port: port.number
            )
            let isKnown = all.contains {
                $0 == own || port.name == "" && ($0.transport, $0.port) == (own.transport, own.port)
            }
            if !isKnown, all.count < NamedPort.countMax { all.append(own) }
        }
        return all
    }

    private func addService(to endpoint: inout EndpointRequest, on network: SwarmCore.NetworkID) {
        let service = task.template.value.serviceAnnotations.name
        let aliases =
            task.template.value.networks.first { $0.target == "\(network)" }?.aliases ?? []
        endpoint.aliases = Self.valid(aliases, besides: service)
        guard NameRule.isName(service) else { return }
        endpoint.service = service
        endpoint.serviceID = task.service.map { "\($0)" }
        let virtual = task.service.flatMap { assignment.services[$0] }?.virtualIPs ?? []
        for own in virtual where own.network == network {
            if case .v4(let address) = own.address.address { endpoint.vip = address }
        }
    }
}

extension TaskPlan {
    /// The warning for an alias that gives a container no name; nil for a valid one.
    package static func warning(ofAlias alias: String) -> String? {
        if NameRule.isAlias(alias) { return nil }
        let isShort = alias.hasPrefix("*") && NameRule.isAlias(alias + ".a.b")
        guard isShort else { return "aliases has no effect: one of them is not a DNS name" }
        return
            "the alias \(alias) has no effect: a wildcard needs two labels after it, as in *.example.com"
    }
}

extension Assignment {
    /// The subnets of the node's networks, whose reverse names are local.
    package var declaredSubnets: [DomainName: [CIDR]] {
        var all: [DomainName: [CIDR]] = [:]
        for network in allNetworks {
            guard let name = try? DomainName(network.domain ?? "") else { continue }
            all[name] = network.subnets?.map(\.block)
        }
        return all
    }

    /// The services on the node's networks, for its resolvers.
    package var declaredServices: [DomainName: [DeclaredService]] {
        func domain(_ text: String?) -> DomainName? {
            text.flatMap { NameRule.isAlias($0) ? try? DomainName($0) : nil }
        }
        var all: [DomainName: [DeclaredService]] = [:]
        for (id, known) in names {
            guard let network = domain(networks[id]?.domain) else { continue }
            // Unordered: not these, which are in the order of their ids.
            all[network] = known.services.compactMap { service in
                guard let name = domain(service.name) else { return nil }
                var declared = DeclaredService(id: "\(service.id)", name: name)
                declared.aliases = service.aliases.compactMap(domain).filter { $0 != name }
                declared.stack = service.stack
                declared.isSingle = service.isSingle
                declared.reverseName = domain(service.reverseName)
                declared.firstReplica = domain(service.firstReplica)
                declared.prefersLocal = services[service.id]?.prefersLocal ?? false
                for case .v4(let vip) in service.virtualIPs.map(\.address) { declared.vip = vip }
                return declared
            }
        }
        return all
    }
}

extension SwarmCore.Network {
    /// The name under which containers find its services; its id if its name is no DNS name.
    var domain: String? { [name, "\(id)"].first { NameRule.isName($0) } }
}
