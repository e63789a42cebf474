package import Base

/// Derives the records of one name from the endpoints of a network.
///
/// A pure function: equal endpoints give equal records on every node, whatever their order of
/// arrival.
///
/// A service with a VIP resolves to it; a service without one resolves to all its tasks.
/// `tasks.SERVICE` always resolves to the tasks. Drained endpoints are left out of a name's answer
/// while others remain, and are used when none does. Source: docs/internals/architecture.md.
package struct NetworkRecords {
    let network: DomainName
    let policy: NamePolicy
    let directory: ServiceDirectory
    /// By name; they say which Compose project an endpoint of this node belongs to.
    var sandboxes: [String: Sandbox] = [:]

    package init(
        network: DomainName,
        policy: NamePolicy,
        directory: ServiceDirectory = ServiceDirectory()
    ) {
        self.network = network
        self.policy = policy
        self.directory = directory
    }

    // MARK: Services

    /// Whether a declared service has the name.
    func declares(_ name: DomainName) -> Bool { !directory.services(with: name).isEmpty }

    /// Whether managers declare all of the network's services.
    var isOfSwarm: Bool { directory.isOfSwarm }

    /// Whether another service has taken over the name of the endpoint's.
    package func overrules(_ endpoint: Endpoint, _ settlement: ServiceSettlement) -> Bool {
        endpoint.service != nil && service(of: endpoint, settlement) == nil
    }

    /// The service of an endpoint as it is now; nil if another one has its name.
    private func service(
        of endpoint: Endpoint,
        _ settlement: ServiceSettlement
    ) -> ServiceMembership? {
        guard var service = endpoint.service else { return nil }
        guard let declared = directory.service(named: service.name) else {
            return settlement.overrules(endpoint) ? nil : service
        }
        guard service.id.map({ $0 == declared.id }) ?? (service.vip4 == declared.vip) else {
            return nil
        }
        service.vip4 = declared.vip
        return service
    }

    /// The virtual address of a service, and the tasks that its connections may go to.
    func balance(
        of name: DomainName,
        from endpoints: [Endpoint]
    ) -> (vip: IPv4Address?, backends: [IPv4Address]) {
        let settlement = ServiceSettlement(endpoints)
        var vip = directory.service(named: name)?.vip
        var candidates: [Candidate<IPv4Address>] = []
        for endpoint in endpoints where endpoint.service?.name == name {
            guard let service = service(of: endpoint, settlement) else { continue }
            vip = service.vip4
            guard let address = endpoint.ipv4, !endpoint.isStarting else { continue }
            candidates.append(Candidate(value: address, condition: endpoint.condition))
        }
        return (vip, Self.best(candidates))
    }

    // MARK: The records of a name

    /// Values collected for a name from its endpoints.
    private struct Gathered {
        var addresses: [Candidate<IPAddress>] = []
        var services: [Candidate<Offer>] = []
        /// The same for a query that ends in the network's name.
        var servicesUnderNetwork: [Candidate<Offer>] = []
        var pointers: [DomainName] = []
        var targets: [Candidate<DomainName>] = []
        var ttl: UInt32 = .max

        mutating func add(_ list: [IPAddress], _ condition: Endpoint.Condition, ttl: UInt32) {
            for address in list {
                addresses.append(Candidate(value: address, condition: condition))
            }
            self.ttl = min(self.ttl, ttl)
        }
    }

    private struct Candidate<Value: Hashable> {
        let value: Value
        let condition: Endpoint.Condition
    }

    fileprivate struct Offer: Hashable {
        let port: UInt16
        let target: DomainName
        let addresses: [IPAddress]
    }

    /// The parts of a name, parsed once for all endpoints.
    private struct Owner {
        let name: DomainName
        /// Set for `tasks.SERVICE`.
        let service: DomainName?
        /// Set for a reverse name.
        let address: IPAddress?
        /// Set for `_PORT._TRANSPORT.SERVICE`.
        let offer: (port: DomainName, transport: DomainName, service: DomainName)?

        init(_ name: DomainName) {
            self.name = name
            service = name.bytes.starts(with: SpecialNames.tasks.bytes) ? name.parent : nil
            address = ReverseName.address(of: name)
            if name.bytes.count > 1, name.bytes[1] == UInt8(ascii: "_"), let parent = name.parent,
                let service = parent.parent
            {
                offer = (name.firstLabel, parent.firstLabel, service)
            } else {
                offer = nil
            }
        }
    }

    /// The records of `name` that come from `endpoints`, which may be in any order.
    ///
    /// Endpoints without a record for the name have no effect.
    package func records(
        of name: DomainName,
        from endpoints: some Collection<Endpoint>
    ) -> NameRecords {
        guard endpoints.contains(where: \.yieldsToServices) else {
            return allRecords(of: name, from: endpoints)
        }
        let others = endpoints.filter { !$0.yieldsToServices }
        if declares(name) || others.contains(where: { $0.service != nil }) {
            return allRecords(of: name, from: others)
        }
        var records = allRecords(of: name, from: endpoints)
        // A service on another of the client's networks may have the name.
        if others.isEmpty {
            records.variants.append(.init(scope: NameScopes.yielding.service, sets: []))
        }
        return records
    }

    private func allRecords(
        of name: DomainName,
        from endpoints: some Collection<Endpoint>
    ) -> NameRecords {
        let owner = Owner(name)
        let settlement = ServiceSettlement(endpoints)
        let declared = directory.services(with: name)
        var gathered = Gathered()
        for service in declared { gather(service, for: owner, &gathered) }
        for endpoint in endpoints { gather(endpoint, for: owner, settlement, &gathered) }
        var records = finished(gathered)
        let offering = owner.offer.map { directory.services(with: $0.service) } ?? declared
        let alias = owner.offer?.service ?? owner.service ?? owner.name
        let aliased = offering.filter { $0.stack != "" && $0.aliases.contains(alias) }
        records.variants =
            peers(owner, aliased, endpoints, settlement)
            + stacks(owner, aliased, endpoints, settlement) + projects(owner, endpoints, settlement)
        return records
    }

    /// `tasks.SERVICE`, SRV records and their targets for each service with starting tasks: its own
    /// tasks see these too.
    ///
    /// `aliased`: the services of stacks that have the name as an alias.
    private func peers(
        _ owner: Owner,
        _ aliased: [DeclaredService],
        _ endpoints: some Collection<Endpoint>,
        _ settlement: ServiceSettlement
    ) -> [NameRecords.Variant] {
        let starting = endpoints.filter {
            $0.condition == .starting
                && (owner.service != nil || owner.offer != nil || Self.isTarget(owner.name, of: $0))
        }
        if starting.isEmpty { return [] }
        return Set(starting.compactMap { service(of: $0, settlement)?.id }).sorted().map { id in
            let stack = aliased.first { $0.id == id }?.stack
            let seen = aliased.filter { $0.stack == stack }.map { Optional($0.id) }
            var gathered = Gathered()
            for var endpoint in endpoints where stack == nil || seen.contains(endpoint.service?.id)
            {
                if endpoint.service?.id == id { endpoint.isStarting = false }
                gather(endpoint, for: owner, settlement, &gathered)
            }
            return NameRecords.Variant(scope: NameScopes.service(id), sets: finished(gathered).sets)
        }
    }

    private static func isTarget(_ name: DomainName, of endpoint: Endpoint) -> Bool {
        guard let slot = SlotNames(endpoint), slot.mayHave(name) else { return false }
        return slot.names(for: offerNames(endpoint)).contains(name)
    }

    /// An alias for the tasks of each stack that has it: only that stack's services count.
    private func stacks(
        _ owner: Owner,
        _ aliased: [DeclaredService],
        _ endpoints: some Collection<Endpoint>,
        _ settlement: ServiceSettlement
    ) -> [NameRecords.Variant] {
        if aliased.isEmpty { return [] }
        return Set(aliased.map(\.stack)).sorted().map { stack in
            var gathered = Gathered()
            for service in aliased where service.stack == stack {
                gather(service, for: owner, &gathered)
                for endpoint in endpoints where endpoint.service?.id == service.id {
                    gather(endpoint, for: owner, settlement, &gathered)
                }
            }
            return NameRecords.Variant(
                scope: NameScopes.stack(stack),
                sets: finished(gathered).sets
            )
        }
    }

    /// The same for the containers of each Compose project on this node.
    private func projects(
        _ owner: Owner,
        _ endpoints: some Collection<Endpoint>,
        _ settlement: ServiceSettlement
    ) -> [NameRecords.Variant] {
        var all: [String: Gathered] = [:]
        for endpoint in endpoints where endpoint.service == nil {
            guard case .sandbox(let name) = endpoint.tie,
                let project = sandboxes[name]?.owner?.stack,
                project.hasPrefix(Sandbox.Owner.projectPrefix)
            else { continue }
            gather(endpoint, for: owner, settlement, &all[project, default: Gathered()])
        }
        if all.isEmpty { return [] }
        return all.sorted { $0.key < $1.key }.map {
            NameRecords.Variant(scope: NameScopes.stack($0.key), sets: finished($0.value).sets)
        }.filter { !$0.sets.isEmpty }
    }

    private func gather(_ service: DeclaredService, for owner: Owner, _ gathered: inout Gathered) {
        guard let vip = service.vip, service.firstReplica != owner.name else { return }
        if service.name == owner.name || service.aliases.contains(owner.name) {
            gathered.add([.v4(vip)], .active, ttl: policy.vipTTL)
        } else if owner.address != nil,
            let target = try? DomainName(service.reverseName ?? service.name, under: network)
        {
            gathered.pointers.append(target)
        }
    }

    private func gather(
        _ endpoint: Endpoint,
        for owner: Owner,
        _ settlement: ServiceSettlement,
        _ gathered: inout Gathered
    ) {
        let name = owner.name
        let condition = endpoint.condition
        let aliases = endpoint.aliases
        if let target = endpoint.target {
            if names(of: endpoint).contains(name) {
                gathered.targets.append(Candidate(value: target, condition: condition))
            }
            return
        }
        let alias = owner.service ?? name
        if aliases.contains(alias), let service = declared(endpoint), service.firstReplica == alias
        {
            if service.replicaName(of: endpoint) == alias,
                owner.service == nil || !endpoint.isStarting
            {
                gathered.add(endpoint.addresses, condition, ttl: policy.taskTTL)
            }
            return
        }
        let current = service(of: endpoint, settlement)
        let hasOnlyOwnNames = endpoint.isStarting || (current == nil && endpoint.service != nil)
        if hasOnlyOwnNames {
            // It is not healthy yet, or another service has taken over the name.
        } else if let service = current {
            if service.name == name || aliases.contains(name) {
                let virtual = service.virtualAddresses
                if virtual.isEmpty {
                    gathered.add(endpoint.addresses, condition, ttl: policy.taskTTL)
                } else {
                    gathered.add(virtual, .active, ttl: policy.vipTTL)
                }
            }
            if owner.service.map({ service.name == $0 || aliases.contains($0) }) == true
                || Self.isTarget(name, of: endpoint)
            {
                gathered.add(endpoint.addresses, condition, ttl: policy.taskTTL)
            }
        } else if aliases.contains(name) {
            gathered.add(endpoint.addresses, condition, ttl: policy.taskTTL)
        }
        if endpoint.name == name || endpoint.taskAliases.contains(name)
            || Self.shortID(endpoint, is: name)
        {
            gathered.add(endpoint.addresses, condition, ttl: policy.taskTTL)
        }
        if let address = owner.address { point(address, endpoint, &gathered) }
        if owner.offer != nil, !hasOnlyOwnNames { offer(endpoint, owner, &gathered) }
    }

    private func declared(_ endpoint: Endpoint) -> DeclaredService? {
        endpoint.service.flatMap { directory.service(named: $0.name) }
    }

    /// Compares without creating a name from the id.
    private static func shortID(_ endpoint: Endpoint, is name: DomainName) -> Bool {
        guard let id = endpoint.containerID else { return false }
        let bytes = id.utf8.prefix(12)
        return name.bytes.count == bytes.count + 1 && Int(name.bytes[0]) == bytes.count
            && bytes.elementsEqual(name.bytes.dropFirst())
    }

    private func point(_ address: IPAddress, _ endpoint: Endpoint, _ gathered: inout Gathered) {
        func add(_ name: DomainName) {
            if let target = try? DomainName(name, under: network) {
                gathered.pointers.append(target)
            }
        }
        let known = declared(endpoint)
        let chosen = known?.reverseName
        if endpoint.addresses.contains(address) {
            add(chosen ?? known?.replicaName(of: endpoint) ?? endpoint.name)
        }
        if let service = endpoint.service, service.virtualAddresses.contains(address) {
            add(chosen ?? service.name)
        }
    }

    private func offer(_ endpoint: Endpoint, _ owner: Owner, _ gathered: inout Gathered) {
        guard let wanted = owner.offer, Self.offerNames(endpoint).contains(wanted.service),
            let own = try? DomainName(endpoint.name, under: network)
        else { return }
        let slot = SlotNames(endpoint)
        func candidate(_ port: ServicePort, isUnderNetwork: Bool) -> Candidate<Offer> {
            let target = slot?.target(for: wanted.service, isUnderNetwork: isUnderNetwork) ?? own
            let offer = Offer(port: port.port, target: target, addresses: endpoint.addresses)
            return Candidate(value: offer, condition: endpoint.condition)
        }
        for port in endpoint.ports
        where Self.label("_\(port.transport.rawValue)") == wanted.transport
            && [port.name, String(port.port)].contains(where: {
                Self.label("_\($0)") == wanted.port
            })
        {
            gathered.services.append(candidate(port, isUnderNetwork: false))
            gathered.servicesUnderNetwork.append(candidate(port, isUnderNetwork: true))
        }
    }

    private func finished(_ entry: Gathered) -> NameRecords {
        var sets: [RecordSet] = []
        let addresses = Self.best(entry.addresses)
        let ttl = entry.ttl == .max ? policy.taskTTL : entry.ttl
        let v4 = addresses.compactMap { address -> RecordData? in
            if case .v4(let v4) = address { .a(v4) } else { nil }
        }
        let v6 = addresses.compactMap { address -> RecordData? in
            if case .v6(let v6) = address { .aaaa(v6) } else { nil }
        }
        if !v4.isEmpty { sets.append(RecordSet(type: .a, ttl: ttl, data: v4)) }
        if !v6.isEmpty { sets.append(RecordSet(type: .aaaa, ttl: ttl, data: v6)) }
        if let pointer = entry.pointers.min() {
            sets.append(RecordSet(type: .ptr, ttl: policy.taskTTL, data: [.name(pointer)]))
        }
        let offers = Self.best(entry.services)
        if !offers.isEmpty { sets.append(serviceSet(offers)) }
        if case let longer = Self.best(entry.servicesUnderNetwork), longer != offers {
            sets.append(serviceSet(longer))
            sets[sets.count - 1].isUnderNetwork = true
        }
        // An alias has no other records (RFC 1034 §3.6.2).
        if sets.isEmpty, let target = Self.best(entry.targets).min(by: { $0.isLower(than: $1) }) {
            sets.append(RecordSet(type: .cname, ttl: ttl, data: [.name(target)]))
        }
        return NameRecords(sets: sets)
    }

    private func serviceSet(_ offers: [Offer]) -> RecordSet {
        var glue: [GlueRecord] = []
        var seen: Set<GlueRecord> = []
        for offer in offers {
            for address in offer.addresses {
                let record = GlueRecord(owner: offer.target, data: RecordData(address))
                if seen.insert(record).inserted { glue.append(record) }
            }
        }
        // A slot has two tasks during a start-first update.
        let distinct = offers.indices.filter {
            $0 == 0 || !isOfSwarm
                || (offers[$0].target, offers[$0].port) != (
                    offers[$0 - 1].target, offers[$0 - 1].port
                )
        }
        return RecordSet(
            type: .srv,
            ttl: policy.taskTTL,
            data: distinct.map { offers[$0] }.map {
                .srv(
                    priority: servicePriority,
                    weight: serviceWeight,
                    port: $0.port,
                    target: $0.target
                )
            },
            glue: glue
        )
    }

    /// The values in the best condition that any has; sorted, without duplicates.
    ///
    /// A drained task still runs, but a node that does not answer may be gone. A node that is cut
    /// off itself suspects all others, and still has answers.
    private static func best<Value: Hashable & Comparable>(
        _ candidates: [Candidate<Value>]
    ) -> [Value] {
        if candidates.count < 2 { return candidates.map(\.value) }
        var chosen: [Value] = []
        for condition in Endpoint.Condition.allCases where chosen.isEmpty {
            chosen = candidates.filter { $0.condition == condition }.map(\.value)
        }
        chosen.sort()
        var unique: [Value] = []
        unique.reserveCapacity(chosen.count)
        for value in chosen where unique.last != value { unique.append(value) }
        return unique
    }
}

extension NetworkRecords.Offer: Comparable {
    static func < (left: Self, right: Self) -> Bool {
        if (left.target, left.port) != (right.target, right.port) {
            return (left.target, left.port) < (right.target, right.port)
        }
        return left.addresses.lexicographicallyPrecedes(right.addresses)
    }
}

/// SRV priority of every task.
private let servicePriority: UInt16 = 10
/// SRV weight of every task; equal weights share the load equally (RFC 2782).
private let serviceWeight: UInt16 = 100
