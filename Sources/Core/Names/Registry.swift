package import Base

/// The sandboxes, endpoints and networks of this node, and the name tables derived from them.
///
/// A change updates only the names that it affects. The registry checks changes and computes their
/// effects; it does no I/O and never blocks. The daemon writes a change to disk, applies it here
/// and publishes the views. A change is applied or refused as a whole.
package struct Registry: ~Copyable {
    /// Maximum number of own endpoints.
    ///
    /// Limits memory; the design allows more.
    package static let endpointsMax = 2_000_000
    package static let sandboxesMax = 65_536
    /// Maximum number of remote endpoints.
    package static let remoteEndpointsMax = 1_000_000
    /// How long a service without tasks keeps its name (docs/internals/architecture.md).
    package static let emptyServiceMilliseconds: UInt64 = 30 * 60 * 1000

    package internal(set) var sandboxes: [String: Sandbox] = [:]
    package internal(set) var endpoints = EndpointStore()
    package internal(set) var networks: [DomainName: NetworkState] = [:]
    package internal(set) var zone = StaticZone()
    package internal(set) var policy: NamePolicy
    /// The published tables of all networks and of the zone files.
    package internal(set) var tables: NameTables
    package let seed: UInt64
    let compiler: RecordCompiler
    var pending: [DomainName: TableUpdate] = [:]
    var pendingCount = 0
    var tied = TiedEndpoints()
    /// State of the endpoints received by gossip.
    package internal(set) var discovery = Discovery()
    /// The sandbox at each place; places with port 0 are not listed.
    var occupants: [Sandbox.Place: String] = [:]
    /// Ids of the endpoints in the configuration file.
    package private(set) var endpointsOfFile: Set<String> = []
    private var endpointDeadlines = Deadlines<String>()
    private var serviceDeadlines = Deadlines<ServiceKey>()

    /// A network that this node is attached to.
    package struct NetworkState: Sendable {
        /// Set when a command or the file attached it, not only a sandbox or endpoint.
        package var explicit: Origin?
        package private(set) var declaredSubnets: [CIDR] = []
        /// Number of own endpoints.
        package var endpointCount: Int { endpointPlaces.count - remotePlaces.count }
        /// Number of remote endpoints.
        package var remoteCount: Int { remotePlaces.count }
        package var sandboxCount = 0
        /// Whether this node's swarm needs it here, whatever names this node has there.
        var isOfSwarm = false
        /// Whether a command, the file, a sandbox or an own endpoint attached it.
        package var isInUse: Bool {
            explicit != nil || sandboxCount > 0 || endpointCount > 0
        }
        /// Services without tasks, and when they are forgotten.
        package var emptyServices: [DomainName: Moment] = [:]
        /// Services with tasks.
        var served: [DomainName: ServiceState] = [:]
        /// Places of all its endpoints.
        var endpointPlaces: Set<UInt32> = []
        /// Places of its remote endpoints, by their keys in NetworkDB's table.
        var remotePlaces: [String: UInt32] = [:]
        /// Without declared subnets, the blocks around its addresses, with the number of addresses in each.
        private var blocks: [CIDR: Int] = [:]
        /// The place of its table in `NameTables`.
        let table: Int

        /// The declared subnets or else those blocks, ascending.
        ///
        /// A guess may only pick among a container's addresses and servers; it admits no client and claims no name.
        package private(set) var subnets: [CIDR] = []

        mutating func insert(remote id: String, at place: UInt32) {
            endpointPlaces.insert(place)
            remotePlaces[id] = place
        }

        mutating func count(_ endpoint: Endpoint, by difference: Int) {
            guard declaredSubnets.isEmpty else { return }
            if let address = endpoint.ipv4 { count(.v4(address), by: difference) }
            if endpoint.isPlain { return }
            if let address = endpoint.ipv6 { count(.v6(address), by: difference) }
            for address in endpoint.service?.virtualAddresses ?? [] {
                count(address, by: difference)
            }
        }

        private mutating func count(_ address: IPAddress, by difference: Int) {
            guard let block = CIDR(around: address, prefixBits: address.isV6 ? 64 : 24) else {
                return
            }
            let before = blocks[block] ?? 0
            let after = before + difference
            blocks[block] = after == 0 ? nil : after
            if before == 0 { insert(block) }
            if after == 0 { subnets.removeAll { $0 == block } }
        }

        mutating func declare(_ subnets: [CIDR], _ endpoints: some Sequence<Endpoint>) {
            declaredSubnets = subnets
            self.subnets = subnets
            blocks = [:]
            for endpoint in endpoints { count(endpoint, by: 1) }
        }

        private mutating func insert(_ block: CIDR) {
            subnets.insert(block, at: subnets.partitioningIndex { $0 >= block })
        }

        init(table: Int) {
            self.table = table
        }
    }

    /// The common state of all tasks of a service on a network.
    struct ServiceState: Sendable {
        /// From this node's tasks.
        var virtualAddresses: [IPAddress] = []
        /// Number of tasks on this node.
        var ownCount = 0
        var taskCount = 0
    }

    /// Creates an empty registry.
    ///
    /// `seed`: for the hashes of names; any number that clients do not know. `compiler`: encodes
    /// record sets for answers.
    package init(policy: NamePolicy, seed: UInt64, compiler: RecordCompiler) {
        self.policy = policy
        self.seed = seed
        self.compiler = compiler
        tables = NameTables(zone: NetworkTable(network: .root, seed: seed))
        tables.zone = denying(tables.zone)
    }

    // MARK: Changes

    /// Checks whether a change would be accepted now, without applying it.
    ///
    /// A change is checked before it is written to disk.
    package func check(_ change: Change) throws(RegistryError) {
        switch change {
        case .addSandbox(let sandbox): try check(sandbox)
        case .replaceSandbox(let sandbox): try check(replacement: sandbox)
        case .removeSandbox(let name): _ = try sandbox(name)
        case .addEndpoints(let list): try check(list)
        case .removeEndpoint(let id), .drainEndpoint(let id), .undrainEndpoint(let id),
            .setHealth(let id, _),
            .renewEndpoint(let id, _):
            let endpoint = try self.endpoint(id)
            if case .renewEndpoint = change {
                guard case .timeToLive = endpoint.tie else { throw .notRenewable(id) }
            }
        case .attach, .setOverlay: break
        case .detach(let network): try checkDetach(network)
        }
    }

    /// Applies a change; returns what to open, close and publish.
    package mutating func apply(_ change: Change, at now: Moment) throws(RegistryError) -> Effect {
        try apply(together: [change], at: now)
    }

    /// Applies changes that `check` accepts, as one.
    package mutating func apply(checked changes: [Change], at now: Moment) -> Effect {
        var effect = Effect()
        for change in changes { carryOut(change, at: now, &effect) }
        flush()
        return effect
    }

    /// Applies changes as one, each to the result of the previous ones.
    ///
    /// No published table shows an intermediate state.
    ///
    /// Throws: for the first refused change; the changes before it stay applied.
    package mutating func apply(
        together changes: [Change],
        at now: Moment
    ) throws(RegistryError) -> Effect {
        var effect = Effect()
        defer { flush() }
        for change in changes {
            try check(change)
            carryOut(change, at: now, &effect)
        }
        return effect
    }

    private mutating func carryOut(_ change: Change, at now: Moment, _ effect: inout Effect) {
        switch change {
        case .addSandbox(let sandbox):
            insert(sandbox, &effect)
        case .replaceSandbox(let sandbox):
            let old = sandboxes[sandbox.name]
            insert(sandbox, &effect)
            if let old { leave(old.networks, &effect) }
        case .removeSandbox(let name):
            remove(sandbox: name, at: now, &effect)
        case .addEndpoints(let list):
            for endpoint in list { insert(endpoint, at: now, &effect) }
        case .removeEndpoint(let id):
            remove(endpoint: id, at: now, &effect)
        case .drainEndpoint(let id): mark(id, &effect) { $0.drained = true }
        case .undrainEndpoint(let id): mark(id, &effect) { $0.drained = false }
        case .setHealth(let id, let result): mark(id, &effect) { $0.health = result }
        case .renewEndpoint(let id, let until):
            if case .timeToLive(let seconds, _)? = endpoints[id]?.tie {
                endpoints.change(id) { $0.tie = .timeToLive(seconds: seconds, until: until) }
                endpointDeadlines.set(id, at: until)
            }
        case .setOverlay(let network, let id): discovery.overlays[network] = id
        case .attach(let network, let subnets, let origin):
            attach(network, &effect)
            networks[network]?.explicit = origin
            if !subnets.isEmpty { declare(subnets.sorted(), of: network, &effect) }
        case .detach(let network):
            networks[network]?.explicit = nil
            if detachIfUnused(network, &effect) { return }
            declare(directory(of: network).subnets, of: network, &effect)
        }
    }

    /// Changes the condition of an own endpoint, whose names stay the same.
    private mutating func mark(
        _ id: String,
        _ effect: inout Effect,
        _ edit: (inout Endpoint) -> Void
    ) {
        endpoints.change(id, edit)
        guard let endpoint = endpoints[id] else { return }
        touch(endpoint, &effect)
        effect.ownEndpoints.append(OwnEndpoint(network: endpoint.network, id: id))
    }

    /// A service of a network.
    package struct ServiceKey: Hashable, Comparable, Sendable {
        package let network: DomainName
        package let name: DomainName

        package init(network: DomainName, name: DomainName) {
            self.network = network
            self.name = name
        }

        package static func < (left: ServiceKey, right: ServiceKey) -> Bool {
            (left.network, left.name) < (right.network, right.name)
        }
    }

    /// Restores services that had no tasks before a restart; services that have tasks now are
    /// unchanged.
    package mutating func remember(_ empty: [ServiceKey], at now: Moment) -> Effect {
        let until = now.advanced(milliseconds: Self.emptyServiceMilliseconds)
        var effect = Effect()
        // Skip networks without an attachment: they have no clients.
        for service in empty {
            guard let state = networks[service.network], state.served[service.name] == nil
            else { continue }
            keepEmpty(service, until: until, &effect)
        }
        flush()
        return effect
    }

    // MARK: Time

    /// When the next endpoint or service without tasks expires.
    package mutating func nextWake() -> Moment? {
        switch (endpointDeadlines.earliest(), serviceDeadlines.earliest()) {
        case (let endpoint?, let service?): min(endpoint, service)
        case (let either, nil), (nil, let either): either
        }
    }

    /// Returns the endpoints whose time to live has expired, each once.
    ///
    /// The caller removes them by changes.
    package mutating func expiredEndpoints(at now: Moment) -> [String] {
        endpointDeadlines.takeDue(at: now)
    }

    /// Removes services that have been without tasks for long enough.
    package mutating func forgetEmptyServices(at now: Moment) -> Effect {
        var effect = Effect()
        for service in serviceDeadlines.takeDue(at: now) {
            networks[service.network]?.emptyServices[service.name] = nil
            touch(service, &effect)
            detachIfUnused(service.network, &effect)
        }
        flush()
        return effect
    }

    mutating func keepEmpty(
        _ service: ServiceKey,
        until: Moment,
        _ effect: inout Effect
    ) {
        networks[service.network]?.emptyServices[service.name] = until
        serviceDeadlines.set(service, at: until)
        touch(service, &effect)
    }

    // MARK: Sandboxes, endpoints and networks

    private mutating func insert(_ sandbox: Sandbox, _ effect: inout Effect) {
        sandboxes[sandbox.name] = sandbox
        if sandbox.place.clashes(with: sandbox.place) { occupants[sandbox.place] = sandbox.name }
        for network in sandbox.networks {
            attach(network, &effect)
            networks[network]?.sandboxCount += 1
        }
        effect.openedSandboxes.append(sandbox)
    }

    private mutating func remove(sandbox name: String, at now: Moment, _ effect: inout Effect) {
        guard let sandbox = sandboxes.removeValue(forKey: name) else { return }
        if occupants[sandbox.place] == name { occupants[sandbox.place] = nil }
        effect.closedSandboxes.append(name)
        let ids = tied.places(ofSandbox: name).map { endpoints[$0].id }.sorted()
        for id in ids { remove(endpoint: id, at: now, &effect) }
        leave(sandbox.networks, &effect)
    }

    private mutating func leave(_ left: [DomainName], _ effect: inout Effect) {
        for network in left {
            networks[network]?.sandboxCount -= 1
            detachIfUnused(network, &effect)
        }
    }

    private mutating func attach(_ network: DomainName, _ effect: inout Effect) {
        if networks[network] != nil { return }
        let table = NetworkTable(network: network, seed: seed)
        networks[network] = NetworkState(table: tables.insert(table))
        declare(directory(of: network).subnets, of: network, &effect)
        // Its records in zone files become names of the network at once.
        touch(zone.names(under: network), of: network, &effect)
        touch(directory(of: network).services.flatMap(\.names), of: network, &effect)
    }

    /// Detaches from a network that nothing needs; returns whether it did.
    @discardableResult
    private mutating func detachIfUnused(
        _ network: DomainName,
        _ effect: inout Effect
    ) -> Bool {
        guard let state = networks[network], !state.isInUse, !state.isOfSwarm else { return false }
        for place in state.remotePlaces.values.sorted() { forgetRemote(at: place) }
        networks[network] = nil
        // Pending names belong to the removed table.
        pending[network] = nil
        effect.detachedNetworks.insert(network)
        tables.remove(at: state.table)
        effect.touch(network)
        return true
    }

    /// Attaches the node to networks of its swarm, and no longer to earlier ones.
    ///
    /// Nothing of that is stored, and a command cannot end it.
    package mutating func follow(swarm wanted: Set<DomainName>) -> Effect {
        var effect = Effect()
        for network in wanted.sorted() {
            attach(network, &effect)
            networks[network]?.isOfSwarm = true
        }
        let left = networks.filter { $0.value.isOfSwarm && !wanted.contains($0.key) }
        for network in left.keys.sorted() {
            networks[network]?.isOfSwarm = false
            detachIfUnused(network, &effect)
        }
        flush()
        return effect
    }

    mutating func declare(
        _ subnets: [CIDR],
        of network: DomainName,
        _ effect: inout Effect
    ) {
        guard let places = networks[network]?.endpointPlaces else { return }
        networks[network]?.declare(
            subnets,
            places.sorted().lazy.map { [endpoints] in endpoints[$0] }
                .filter { $0.gossip?.isShadowed != true }
        )
        touch([], of: network, &effect)
    }

    private mutating func insert(
        _ endpoint: Endpoint,
        at now: Moment,
        _ effect: inout Effect
    ) {
        let network = endpoint.network
        attach(network, &effect)
        let place = endpoints.insert(endpoint)
        tied.insert(endpoint.tie, place)
        if endpoint.origin == .file { endpointsOfFile.insert(endpoint.id) }
        if case .timeToLive(_, let until) = endpoint.tie {
            endpointDeadlines.set(endpoint.id, at: until)
        }
        if case .process(let pid, _) = endpoint.tie { effect.watchedProcesses.append(pid) }
        effect.ownEndpoints.append(OwnEndpoint(network: network, id: endpoint.id))
        networks[network]?.endpointPlaces.insert(place)
        enlist(endpoint, at: place, &effect)
        shadow(endpoint, true, now, &effect)
    }

    /// Adds the names of an endpoint.
    mutating func enlist(_ endpoint: Endpoint, at place: UInt32, _ effect: inout Effect) {
        let network = endpoint.network
        networks[network]?.count(endpoint, by: 1)
        if let service = endpoint.service {
            let key = ServiceKey(network: network, name: service.name)
            var state = networks[network]?.served[key.name] ?? ServiceState()
            state.taskCount += 1
            if endpoint.gossip == nil {
                state.ownCount += 1
                state.virtualAddresses = service.virtualAddresses
            }
            networks[network]?.served[key.name] = state
            if networks[network]?.emptyServices.removeValue(forKey: key.name) != nil {
                serviceDeadlines.clear(key)
                touch(key, &effect)
            }
        }
        gained(endpoint, at: place, &effect)
    }

    private mutating func remove(endpoint id: String, at now: Moment, _ effect: inout Effect) {
        guard let (place, endpoint) = endpoints.remove(id) else { return }
        let network = endpoint.network
        networks[network]?.endpointPlaces.remove(place)
        tied.remove(endpoint.tie, place)
        endpointsOfFile.remove(id)
        effect.removedEndpoints.append(id)
        effect.ownEndpoints.append(OwnEndpoint(network: network, id: id))
        if case .process(let pid, _) = endpoint.tie { effect.releasedProcesses.append(pid) }
        endpointDeadlines.clear(id)
        shadow(endpoint, false, now, &effect)
        delist(endpoint, at: place, now, &effect)
        detachIfUnused(network, &effect)
    }

    /// Removes the names of an endpoint.
    mutating func delist(
        _ endpoint: Endpoint,
        at place: UInt32,
        _ now: Moment,
        _ effect: inout Effect
    ) {
        let network = endpoint.network
        networks[network]?.count(endpoint, by: -1)
        lost(endpoint, at: place, &effect)
        guard let service = endpoint.service,
            var state = networks[network]?.served[service.name]
        else { return }
        state.taskCount -= 1
        if endpoint.gossip == nil { state.ownCount -= 1 }
        networks[network]?.served[service.name] = state.taskCount == 0 ? nil : state
        if state.taskCount > 0 { return }
        keepEmpty(
            ServiceKey(network: network, name: service.name),
            until: now.advanced(milliseconds: Self.emptyServiceMilliseconds),
            &effect
        )
    }
}
