package import Base

/// Encodes record sets for answers.
///
/// The tables store its output as opaque bytes. The name server, which copies them into replies,
/// defines the format. Its functions are pure.
package struct RecordCompiler: Sendable {
    /// Encodes a record set.
    package let image: @Sendable (RecordSet) -> [UInt8]
    /// Encodes the authority section for denials of a network's names, with a TTL in seconds; the
    /// root stands for the zone files.
    package let denial: @Sendable (DomainName, UInt32) -> [UInt8]

    /// Adds or removes one record in an image of `count` records; nil if other records would change too.
    package typealias Splice =
        @Sendable (_ image: [UInt8], _ count: Int, RecordSet, _ isAdding: Bool) -> [UInt8]?
    package var splice: Splice?

    package init(
        image: @escaping @Sendable (RecordSet) -> [UInt8],
        denial: @escaping @Sendable (DomainName, UInt32) -> [UInt8],
        splice: Splice? = nil
    ) {
        self.splice = splice
        self.image = image
        self.denial = denial
    }
}

/// Applies changes to the tables.
extension Registry {
    /// Number of changed names after which part of a large change is written to the tables.
    ///
    /// Limits the memory that the change itself takes.
    private static let pendingMax = 262_144

    mutating func gained(_ endpoint: Endpoint, at place: UInt32, _ effect: inout Effect) {
        note(endpoint, .gained(place), &effect)
    }

    mutating func lost(_ endpoint: Endpoint, at place: UInt32, _ effect: inout Effect) {
        pending[endpoint.network, default: TableUpdate()].lost = (place, endpoint)
        note(endpoint, .lost(place), &effect)
    }

    mutating func touch(_ endpoint: Endpoint, _ effect: inout Effect) {
        note(endpoint, nil, &effect)
    }

    mutating func touch(_ service: ServiceKey, _ effect: inout Effect) {
        let names = [service.name, SpecialNames.tasks(of: service.name)].compactMap { $0 }
        touch(names, of: service.network, &effect)
    }

    mutating func touch(_ names: [DomainName], of network: DomainName, _ effect: inout Effect) {
        effect.touch(network)
        for name in names { pending[network, default: TableUpdate()].note(name, nil) }
        if names.isEmpty { pending[network] = pending[network] ?? TableUpdate() }
    }

    private mutating func note(
        _ endpoint: Endpoint,
        _ step: TableUpdate.Step?,
        _ effect: inout Effect
    ) {
        let network = endpoint.network
        effect.touch(network)
        let names = NetworkRecords.names(of: endpoint)
        pending[network, default: TableUpdate()].note(names, step)
        pendingCount += names.count
        if pendingCount > Self.pendingMax { flush() }
    }

    /// Derives the records of every changed name again.
    mutating func flush() {
        for network in pending.keys.sorted() {
            guard let state = networks[network], let update = pending[network] else { continue }
            let edits = update.edits(to: tables[state.table], from: sources(network, state))
            let table = tables[state.table].following(
                edits,
                subnets: state.declaredSubnets,
                denial: compiler.denial(network, policy.negativeTTL)
            )
            tables.set(table, at: state.table)
        }
        pending = [:]
        pendingCount = 0
    }

    /// Notes the networks in which other nodes may have names that this one has not learned yet.
    ///
    /// `isBrief`: their tables are on the way, so part of a service's addresses is not worth an answer.
    mutating func note(missing: Set<DomainName>, isBrief: Bool) -> Effect {
        var effect = Effect()
        let places = missing.compactMap { networks[$0]?.table }.sorted()
        var partial: [Int: [DomainName]] = [:]
        for network in isBrief ? missing.sorted() : [] {
            guard let place = networks[network]?.table else { continue }
            let names = directory(of: network).services.filter { $0.vip == nil && !$0.isSingle }
                .flatMap { [$0.name] + $0.aliases }
            partial[place] = names + names.compactMap { try? DomainName($0, under: network) }
        }
        if places == tables.missing, partial == tables.partial { return effect }
        let changed = Set(places + tables.missing)
        (tables.missing, tables.partial) = (places, partial)
        // Unordered: the result is a set.
        effect.networks = Set(networks.filter { changed.contains($0.value.table) }.keys)
        return effect
    }

    /// How the records of a network follow from its endpoints.
    package func derivation(of network: DomainName) -> NetworkRecords {
        var records = NetworkRecords(
            network: network,
            policy: policy,
            directory: directory(of: network)
        )
        records.sandboxes = sandboxes
        return records
    }

    func sources(_ network: DomainName, _ state: NetworkState) -> NameSources {
        NameSources(
            network: network,
            records: derivation(of: network),
            endpoints: endpoints,
            emptyServices: state.emptyServices,
            zone: zone,
            compiler: compiler
        )
    }

    /// Replaces the records of all zone files, and the policy if one is given.
    ///
    /// Derives only the names that differ.
    package mutating func replace(zone: StaticZone, policy: NamePolicy? = nil) -> Effect {
        replace(CompiledZone(zone, seed: seed, compiler: compiler), policy: policy)
    }

    /// The same with a table that is ready; nil keeps the records.
    package mutating func replace(_ compiled: CompiledZone?, policy: NamePolicy? = nil) -> Effect {
        var effect = Effect()
        let old = zone
        zone = compiled?.zone ?? old
        if let policy, policy != self.policy {
            self.policy = policy
            for network in networks.keys.sorted() {
                for endpoint in allEndpoints(in: network) { touch(endpoint, &effect) }
                touch([], of: network, &effect)
            }
        }
        for network in compiled == nil ? [] : networks.keys.sorted() {
            let names = old.differences(to: zone, under: network)
            if !names.isEmpty { touch(names, of: network, &effect) }
        }
        flush()
        tables.zone = denying(compiled?.table ?? tables.zone)
        effect.everyView = true
        return effect
    }

    /// A table of full names with the policy's denial.
    func denying(_ table: NetworkTable) -> NetworkTable {
        table.following(
            TableEdits(seed: seed, image: compiler.image),
            subnets: [],
            denial: compiler.denial(.root, policy.negativeTTL)
        )
    }

    private func ownNames(
        of sandbox: Sandbox,
        _ found: FoundSettings,
        _ routes: UpstreamRoutes
    ) -> View.OwnNames {
        var own = View.OwnNames()
        let search = (sandbox.owner?.search ?? []) + found.search
        // Under a network's name, the service itself answers.
        own.search = Set(search.isEmpty ? routes.search : search).subtracting(sandbox.networks)
            .sorted()
        if policy.profile == .docker { own.search = [] }
        own.project = sandbox.owner?.projectNames ?? []
        own.hosts = sandbox.owner?.hosts ?? found.hosts
        if policy.profile != .docker, case let all = own.hosts.names, !all.isEmpty {
            let list = all.map { ($0, own.hosts.records(of: $0, ttl: policy.taskTTL)) }
            own.table = denying(.make(of: list, seed: seed, compiler: compiler))
        }
        return own
    }

    /// The endpoints that a name's records come from, in order of id.
    package func sources(of name: DomainName, in network: DomainName) -> [Endpoint] {
        unsortedSources(of: name, in: network).sorted { Self.precedes($0, $1) }
    }

    /// The current records of a name in a network; nil when the name does not exist.
    package func records(of name: DomainName, in network: DomainName) -> NameRecords? {
        guard let state = networks[network],
            let content = tables[state.table].content(of: name)
        else { return nil }
        return sources(network, state).records(of: name, content.sources, content.childCount)
    }

    /// Creates the view of a sandbox for the name server.
    ///
    /// `found`: the settings in the container's own resolv.conf. `directory`: assigns one group to
    /// equal lists of upstreams. `machine`: this machine's addresses, which every listener answers.
    package func view(
        of sandbox: Sandbox,
        routes: UpstreamRoutes,
        found: FoundSettings = FoundSettings(),
        machine: [IPAddress] = [],
        directory: inout UpstreamDirectory
    ) -> View {
        var clients: [CIDR]?
        var resolver = IPAddress.v4(IPv4Address(127, 0, 0, 11))
        var hasNamespace = true
        if case .address(let endpoint) = sandbox.place {
            resolver = endpoint.address
            let own = endpoint.address.isLoopback ? [] : machine
            clients =
                sandbox.allow.sorted()
                + own.compactMap { CIDR(around: $0, prefixBits: $0.isV6 ? 128 : 32) }
            hasNamespace = false
        }
        let subnets = sandbox.networks.map { networks[$0]?.subnets ?? [] }
        // An address on a network of the sandbox may be reachable only from there.
        func isNear(_ choice: UpstreamChoice) -> Bool {
            choice.fromSandbox && hasNamespace && choice.address.address.isLoopback
                || subnets.contains { $0.contains { $0.contains(choice.address.address) } }
        }
        let routers = sandbox.networks.flatMap { networks[$0]?.declaredSubnets ?? [] }.compactMap {
            subnet -> IPAddress? in
            if case .v4(let network) = subnet.network {
                .v4(IPv4Address(network.value &+ 1))
            } else {
                nil
            }
        }
        // No query goes where the container could not send it, unless its user has named the server for it.
        func fromInside(_ choice: UpstreamChoice) -> [Upstream] {
            let isHosts = choice.address.address.isLoopback || choice.scope != nil
            let behind = choice.address == ResolvConf.systemdStub ? routes.behindStub : []
            return (behind.isEmpty ? [choice] : behind).map { server in
                var upstream = Upstream(
                    server.address,
                    scope: server.scope,
                    from: .sandbox(sandbox.name),
                    isStreamOnly: choice.isStreamOnly
                )
                if isHosts {
                    upstream.stub = .init(
                        address: choice.address,
                        scope: choice.scope,
                        routers: routers
                    )
                }
                return upstream
            }
        }
        func group(_ choices: [UpstreamChoice], areOwn: Bool = false) -> UpstreamGroup {
            let asked = sandbox.isInternal ? choices.filter(isNear) : choices
            return directory.group(
                asked.flatMap { choice in
                    // A sandbox at a plain address has no namespace other than the daemon's.
                    let isInside = (choice.fromSandbox || sandbox.isInternal) && hasNamespace
                    if !isInside, !areOwn, sandbox.hasOwnRoutes { return fromInside(choice) }
                    var upstream = Upstream(
                        choice.address,
                        scope: choice.scope,
                        from: isInside ? .sandbox(sandbox.name) : .host,
                        isStreamOnly: choice.isStreamOnly
                    )
                    // An engine has written it into the container's resolv.conf, and the host does not use it.
                    upstream.isEngines =
                        choice.fromSandbox && choice.address.address.isPrivate
                        && found.upstreams.contains(choice)
                    return [upstream]
                }
            )
        }
        var upstreams = sandbox.upstreams
        for index in upstreams.indices where isNear(upstreams[index]) {
            upstreams[index].fromSandbox = true
        }
        if upstreams.isEmpty { upstreams = found.upstreams }
        // An internal sandbox must not use the default upstreams.
        if upstreams.isEmpty, !sandbox.isInternal { upstreams = routes.defaults }
        return View(
            sandbox: sandbox.name,
            networks: sandbox.networks.compactMap { name in
                networks[name].map { View.Network(name: name, table: $0.table) }
            },
            zoneApexes: zone.apexes,
            zoneKind: zone.speaksForOthers ? .beside : .none,
            policy: policy,
            upstreams: group(upstreams, areOwn: !sandbox.upstreams.isEmpty),
            domains: routes.adding(zone.delegations).map {
                DomainRoute(domain: $0.name, upstreams: group($0.upstreams))
            }.filter { !$0.upstreams.upstreams.isEmpty },
            isInternal: sandbox.isInternal,
            hasNdots: found.hasNdots,
            clients: clients,
            resolverAddress: resolver,
            scopes: NameScopes(sandbox.owner),
            own: ownNames(of: sandbox, found, routes)
        )
    }
}
