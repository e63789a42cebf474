import Base
import Gossip

/// From this node's networks, endpoints and containers' addresses to the tables.
extension TableSync {
    mutating func announceAll(of registry: borrowing Registry) {
        let networks = registry.networks.keys.sorted()
        for network in networks { announce(network, isOn: true) }
        for network in networks { announceEndpoints(in: network, registry) }
        for id in swarm.peers.keys.sorted() {
            attach(id)
            announcePeers(in: id, after: [:])
        }
    }

    /// Announces the effect of a change of the registry.
    mutating func follow(_ effect: Effect, _ registry: borrowing Registry) {
        turn.backends.formUnion(effect.networks)
        for endpoint in effect.ownEndpoints where !shown.kept.isEmpty {
            guard let id = swarm.names[endpoint.network], shown.kept.contains(id) else { continue }
            shown.outdated.insert(id)
        }
        guard run != nil else { return }
        for network in effect.networks.sorted() {
            announce(
                network,
                isOn: registry.networks[network] != nil,
                hasLostNames: effect.detachedNetworks.contains(network)
            )
        }
        announce(effect.ownEndpoints, registry)
    }

    /// Announces what has changed in the swarm.
    mutating func follow(_ new: SwarmTables, _ registry: borrowing Registry) {
        let old = swarm
        let all: [DomainName] = Set(old.names.keys).union(new.names.keys).sorted()
        let renamed: [DomainName] = all.filter {
            old.names[$0] != new.names[$0] && registry.networks[$0] != nil
        }
        for network in renamed { withdraw(network, registry) }
        swarm = new
        if !renamed.isEmpty { turn.hasAllBackends = true }
        if old.tunnel != new.tunnel { turn.peers.formUnion(tables.keys) }
        guard run != nil else { return }
        for network in renamed {
            if let id = old.id(of: network) { detachIfUnused(id) }
            announce(network, isOn: true)
        }
        for id in Set(old.peers.keys).union(new.peers.keys).sorted()
        where old.peers[id] != new.peers[id] {
            if new.peers[id] == nil { detachIfUnused(id) } else { attach(id) }
            announcePeers(in: id, after: old.peers[id] ?? [:])
        }
        for network in renamed { announceEndpoints(in: network, registry) }
    }

    /// Disables the endpoints of a node that is cut off from a leader, which may replace its tasks.
    ///
    /// Without any leader, no task is replaced. Members notice its loss some seconds apart. A daemon
    /// that was away for a moment needs some time for its first session too.
    mutating func reviewIsolation(_ registry: borrowing Registry, at now: Moment) {
        let was = shown.isDisabled
        if run != nil, swarm.isIsolated, members.mayHaveLeader(at: now) {
            let due = shown.disabledAt ?? now.advanced(milliseconds: rules.leaderPatience)
            let isUrgent =
                now < shown.startingUntil ? run?.wasJustHere != true : !members.hasCompany
            shown.isDisabled = was || isUrgent || due <= now
            shown.disabledAt = shown.isDisabled ? nil : due
        } else {
            (shown.isDisabled, shown.disabledAt) = (false, nil)
        }
        guard was != shown.isDisabled, run != nil else { return }
        for network in swarm.names.keys.sorted() { announceEndpoints(in: network, registry) }
    }

    // MARK: Networks

    /// `hasLostNames`: whether the registry has left the network for a moment.
    private mutating func announce(_ network: DomainName, isOn: Bool, hasLostNames: Bool = false) {
        guard let id = swarm.id(of: network) else {
            if !isOn {
                faults.unspeakable.remove(network)
            } else if faults.unspeakable.insert(network).inserted {
                let text = "a network is not announced to other nodes: its name has a '/'"
                put(.warning(text, details: ["network": "\(network)"]))
            }
            return
        }
        guard isOn else {
            tables[id]?.name = nil
            return detachIfUnused(id)
        }
        // A container's address may have attached the node before the network had names here.
        if let table = tables[id], table.name == nil || hasLostNames { read(id) }
        attach(id)
        tables[id]?.name = network
    }

    private mutating func attach(_ id: NetworkID) {
        guard tables[id] == nil else { return }
        tables[id] = Table()
        turn.inputs.append(.attach(id))
        read(id)
    }

    /// The node stays attached to a network while it has names or containers there.
    private mutating func detachIfUnused(_ id: NetworkID) {
        guard let table = tables[id], table.name == nil, swarm.peers[id] == nil else { return }
        tables[id] = nil
        turn.inputs.append(.detach(id))
        turn.peers.insert(id)
    }

    /// Takes back a network's endpoints before it gets another id.
    private mutating func withdraw(_ network: DomainName, _ registry: borrowing Registry) {
        guard let id = swarm.id(of: network), tables[id] != nil else { return }
        let changes = registry.endpoints(in: network).compactMap {
            change(OwnEndpoint(network: network, id: $0.id), nil)
        }
        turn.inputs.append(.change(changes))
        tables[id]?.name = nil
    }

    // MARK: Entries

    private mutating func announceEndpoints(in network: DomainName, _ registry: borrowing Registry)
    {
        let own = registry.endpoints(in: network).map { OwnEndpoint(network: network, id: $0.id) }
        announce(own, registry)
    }

    /// Announces endpoints under another key once another node has taken theirs for the same endpoint.
    ///
    /// An entry has one owner, and the endpoint has to outlast either node.
    mutating func announceCopies(_ registry: borrowing Registry) {
        for own in turn.effect.copiedEndpoints {
            guard let id = swarm.id(of: own.network),
                tables[id]?.copies.insert(own.id).inserted == true
            else { continue }
            faults.contested.remove(own)
            announce([own], registry)
        }
    }

    private mutating func announce(_ endpoints: [OwnEndpoint], _ registry: borrowing Registry) {
        var changes: [NetworkDB.OwnChange] = []
        var seen: Set<OwnEndpoint> = []
        for endpoint in endpoints where seen.insert(endpoint).inserted {
            let known = registry.endpoints[endpoint.id]
            let isHere = known?.network == endpoint.network
            if let change = change(endpoint, isHere ? known : nil) { changes.append(change) }
            audit?.comparison.touch(endpoint)
            if known == nil { faults.contested.remove(endpoint) }
            if !isHere, let id = swarm.id(of: endpoint.network) {
                tables[id]?.copies.remove(endpoint.id)
            }
            if isHere, case (let key, isID: false) = Endpoint.entryKey(endpoint.id) {
                let text = "an endpoint's id cannot be a key; others know it by another one"
                let key = String(decoding: key, as: UTF8.self)
                put(.warning(text, details: ["id": endpoint.id, "key": key]))
            }
        }
        if !changes.isEmpty { turn.inputs.append(.change(changes)) }
    }

    /// The entry of an own endpoint, or its deletion; nil if the node is not on the network.
    func change(_ subject: OwnEndpoint, _ endpoint: Endpoint?) -> NetworkDB.OwnChange? {
        guard let id = swarm.id(of: subject.network), tables[id] != nil else { return nil }
        var record = endpoint.flatMap { $0.leadsSomewhere ? EndpointRecord($0) : nil }
        if shown.isDisabled, swarm.names[subject.network] != nil { record?.isDisabled = true }
        var name = subject.id
        if tables[id]?.copies.contains(name) == true, let run { name += "@\(run.own)" }
        let key = EntryKey(.endpoints, Endpoint.entryKey(name).key)
        return NetworkDB.OwnChange(id, key, record.map(codec.endpoint))
    }

    /// Announces how the own addresses in a network differ from `old`.
    mutating func announcePeers(in id: NetworkID, after old: [[UInt8]: PeerRecord]) {
        guard tables[id] != nil else { return }
        let new = swarm.peers[id] ?? [:]
        let changes = Set(old.keys).union(new.keys).filter { old[$0] != new[$0] }
            .sorted { $0.lexicographicallyPrecedes($1) }
            .map { NetworkDB.OwnChange(id, EntryKey(.peers, $0), new[$0].map(codec.peer)) }
        if !changes.isEmpty { turn.inputs.append(.change(changes)) }
    }
}
