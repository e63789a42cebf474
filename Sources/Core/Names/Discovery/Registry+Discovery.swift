package import Base
package import Gossip

/// Remote endpoints: the gossip cluster's tables add and remove them. They give names to the
/// networks that this node is attached to, in addition to this node's own endpoints.
///
/// Answers depend on the entries, on the drained owners and on this node's own endpoints, never on
/// the order of arrival. An own endpoint takes precedence over an entry with the same id. Entries
/// never attach this node to a network and are not written to disk. Source: docs/internals/architecture.md.
extension Registry {
    // MARK: Entries

    /// Applies table changes in order, as one change.
    package mutating func take(_ changes: [RemoteChange], at now: Moment) -> Effect {
        var effect = Effect()
        for change in changes { carryOut(change, at: now, &effect) }
        flush()
        return effect
    }

    private mutating func carryOut(
        _ change: RemoteChange,
        at now: Moment,
        _ effect: inout Effect
    ) {
        discovery.counts.changes += 1
        guard networks.keys.contains(change.network) else {
            discovery.counts.strange += 1
            return
        }
        if change.value == .held {
            let id = String(decoding: change.key, as: UTF8.self)
            guard let place = networks[change.network]?.remotePlaces[id] else { return }
            endpoints.change(at: place) { $0.gossip?.isHeld = true }
            if !endpoints[place].isSuspected { suspect(at: place, true, &effect) }
            return
        }
        let endpoint = endpoint(change)
        if endpoint == nil, change.value != .gone { discovery.counts.invalid += 1 }
        guard let id = endpoint?.id ?? String(validating: change.key, as: UTF8.self) else { return }
        put(endpoint, id, in: change.network, at: now, &effect)
    }

    /// The endpoint of an entry; nil when it gives none.
    private func endpoint(_ change: RemoteChange) -> Endpoint? {
        guard case .record(let record) = change.value,
            let id = String(validating: change.key, as: UTF8.self),
            var endpoint = Endpoint(record, id: id, network: change.network)
        else { return nil }
        endpoint.addedAt = change.since
        endpoint.gossip = RemoteOrigin(owner: change.owner, path: change.path)
        endpoint.isSuspected = discovery.degradedOwners.contains(change.owner)
        return endpoint
    }

    /// Adds, replaces or removes the endpoint of an entry.
    private mutating func put(
        _ endpoint: Endpoint?,
        _ id: String,
        in network: DomainName,
        at now: Moment,
        _ effect: inout Effect
    ) {
        let place = networks[network]?.remotePlaces[id]
        guard var endpoint else {
            if let place { removeRemote(at: place, now, &effect) }
            return
        }
        if isOwn(id, in: network) {
            let isCopy = isCopy(endpoint)
            if isCopy { effect.copiedEndpoints.append(OwnEndpoint(network: network, id: id)) }
            endpoint.gossip?.isShadowed = !isCopy
        }
        if let place {
            if isSame(endpoint, as: endpoints[place]),
                endpoint.gossip?.isShadowed == endpoints[place].gossip?.isShadowed
            {
                replaceRemote(at: place, by: endpoint, &effect)
                return
            }
            removeRemote(at: place, now, &effect)
        } else if endpoints.remoteCount >= Self.remoteEndpointsMax {
            discovery.counts.refusedBound += 1
            return
        }
        insertRemote(endpoint, &effect)
    }

    /// Whether a remote endpoint was also added on this node, with the same id and values.
    private func isCopy(_ remote: Endpoint) -> Bool {
        guard let own = endpoints[remote.id] else { return false }
        if case .sandbox = own.tie { return false }
        return own.hasSameRecords(as: remote)
    }

    private func isOwn(_ id: String, in network: DomainName) -> Bool {
        endpoints[id]?.network == network
    }

    /// Whether both have the same names and addresses; owner and age are ignored.
    private func isSame(_ endpoint: Endpoint, as known: Endpoint) -> Bool {
        var endpoint = endpoint
        endpoint.addedAt = known.addedAt
        endpoint.drained = known.drained
        endpoint.health = known.health
        endpoint.isSuspected = known.isSuspected
        endpoint.gossip = known.gossip
        return endpoint == known
    }

    private mutating func insertRemote(_ endpoint: Endpoint, _ effect: inout Effect) {
        guard let gossip = endpoint.gossip else { return }
        let place = endpoints.insert(endpoint)
        networks[endpoint.network]?.insert(remote: endpoint.id, at: place)
        discovery.add(place, of: gossip.owner)
        if !gossip.isShadowed { enlist(endpoint, at: place, &effect) }
    }

    private mutating func removeRemote(
        at place: UInt32,
        _ now: Moment,
        _ effect: inout Effect
    ) {
        let endpoint = endpoints[place]
        networks[endpoint.network]?.endpointPlaces.remove(place)
        networks[endpoint.network]?.remotePlaces[endpoint.id] = nil
        forgetRemote(at: place)
        if endpoint.gossip?.isShadowed == false { delist(endpoint, at: place, now, &effect) }
    }

    /// Replaces an endpoint when only its owner, age or condition differs; the names stay.
    private mutating func replaceRemote(
        at place: UInt32,
        by endpoint: Endpoint,
        _ effect: inout Effect
    ) {
        let known = endpoints[place]
        if let gossip = known.gossip { discovery.remove(place, of: gossip.owner) }
        if let gossip = endpoint.gossip { discovery.add(place, of: gossip.owner) }
        endpoints.change(at: place) { $0 = endpoint }
        if known.condition != endpoint.condition, endpoint.gossip?.isShadowed == false {
            touch(endpoint, &effect)
        }
    }

    /// Removes a remote endpoint from the store.
    mutating func forgetRemote(at place: UInt32) {
        guard let endpoint = endpoints.remove(at: place), let gossip = endpoint.gossip else {
            return
        }
        discovery.remove(place, of: gossip.owner)
    }

    /// Hides the entry with the id of an own endpoint when that endpoint is added, and restores
    /// the entry when the endpoint is removed.
    mutating func shadow(
        _ own: Endpoint,
        _ isShadowed: Bool,
        _ now: Moment,
        _ effect: inout Effect
    ) {
        guard let place = networks[own.network]?.remotePlaces[own.id] else { return }
        let endpoint = endpoints[place]
        guard endpoint.gossip?.isShadowed != isShadowed else { return }
        endpoints.change(at: place) { $0.gossip?.isShadowed = isShadowed }
        if isShadowed {
            delist(endpoint, at: place, now, &effect)
        } else {
            enlist(endpoint, at: place, &effect)
        }
    }

    // MARK: Owners

    /// Suspects the endpoints of degraded nodes, and trusts those of recovered nodes again.
    package mutating func degrade(_ owners: [(node: NodeName, isDegraded: Bool)]) -> Effect {
        var effect = Effect()
        for (owner, isDegraded) in owners {
            if isDegraded {
                guard discovery.degradedOwners.insert(owner).inserted else { continue }
            } else {
                guard discovery.degradedOwners.remove(owner) != nil else { continue }
            }
            for place in (discovery.placesByOwner[owner] ?? []).sorted()
            where endpoints[place].gossip?.isHeld == false {
                suspect(at: place, isDegraded, &effect)
            }
        }
        flush()
        return effect
    }

    private mutating func suspect(at place: UInt32, _ isSuspected: Bool, _ effect: inout Effect) {
        endpoints.change(at: place) { $0.isSuspected = isSuspected }
        guard endpoints[place].gossip?.isShadowed == false else { return }
        touch(contestedNames(of: endpoints[place]), of: endpoints[place].network, &effect)
    }

    /// Removes the held endpoints of an owner for which `isOver` holds.
    mutating func release(
        of owner: NodeName,
        at now: Moment,
        where isOver: (Endpoint) -> Bool
    ) -> Effect {
        var effect = Effect()
        for place in (discovery.placesByOwner[owner] ?? []).sorted()
        where endpoints[place].gossip?.isHeld == true && isOver(endpoints[place]) {
            removeRemote(at: place, now, &effect)
        }
        flush()
        return effect
    }

    /// The names whose records depend on whether an endpoint is suspected.
    ///
    /// A name that it has alone keeps its records. A node suspects others just when it is overloaded.
    private func contestedNames(of endpoint: Endpoint) -> [DomainName] {
        let records = derivation(of: endpoint.network)
        let names = records.names(of: endpoint)
        guard !endpoint.isStarting, let table = networks[endpoint.network]?.table else {
            return names
        }
        return names.filter {
            $0 == endpoint.service?.name || endpoint.aliases.contains($0) || records.declares($0)
                || tables[table].content(of: $0)?.sources.count != 1
        }
    }

    // MARK: Audits

    /// Makes the remote endpoints of a network match `entries`, the complete list of remote
    /// entries there; held endpoints stay.
    ///
    /// Returns the number of entries that differed.
    package mutating func settle(
        _ network: DomainName,
        _ entries: [RemoteChange],
        at now: Moment
    ) -> (effect: Effect, differences: Int) {
        var effect = Effect()
        guard networks[network] != nil else { return (effect, 0) }
        var wanted: [String: Endpoint] = [:]
        for entry in entries where entry.network == network {
            if let endpoint = endpoint(entry) { wanted[endpoint.id] = endpoint }
        }
        var differences = 0
        for id in (networks[network]?.remotePlaces.keys.sorted() ?? []) where wanted[id] == nil {
            let place = networks[network]?.remotePlaces[id]
            if place.flatMap({ endpoints[$0].gossip?.isHeld }) == true { continue }
            differences += 1
            put(nil, id, in: network, at: now, &effect)
        }
        for id in wanted.keys.sorted() {
            guard let endpoint = wanted[id] else { continue }
            let known = networks[network]?.remotePlaces[id].map { endpoints[$0] }
            if let known, isSame(endpoint, as: known),
                known.gossip?.owner == endpoint.gossip?.owner, known.gossip?.isHeld == false,
                known.drained == endpoint.drained, known.health == endpoint.health
            {
                continue
            }
            differences += 1
            put(endpoint, id, in: network, at: now, &effect)
        }
        flush()
        return (effect, differences)
    }

    /// Derives all names of a network from scratch and corrects those that differ.
    ///
    /// Returns the number of differences. Costs as much as adding all endpoints again.
    package mutating func audit(_ network: DomainName) -> (effect: Effect, differences: Int) {
        var effect = Effect()
        guard let state = networks[network] else { return (effect, 0) }
        discovery.counts.audits += 1
        var update = TableUpdate()
        let records = NetworkRecords(network: network, policy: policy)
        for place in state.endpointPlaces.sorted() {
            let endpoint = endpoints[place]
            if endpoint.gossip?.isShadowed == true { continue }
            for name in records.names(of: endpoint) { update.note(name, .gained(place)) }
        }
        for service in state.emptyServices.keys.sorted() {
            update.note(service, nil)
            if let tasks = SpecialNames.tasks(of: service) { update.note(tasks, nil) }
        }
        for name in zone.names(under: network) { update.note(name, nil) }
        for name in directory(of: network).services.flatMap(\.names) { update.note(name, nil) }
        let empty = NetworkTable(network: network, seed: seed)
        let fresh = empty.following(
            update.edits(to: empty, from: sources(network, state)),
            subnets: state.declaredSubnets,
            denial: compiler.denial(network, policy.negativeTTL)
        )
        let differences = tables[state.table].differences(from: fresh)
        if differences > 0 {
            tables.set(fresh, at: state.table)
            effect.touch(network)
        }
        return (effect, differences)
    }

    /// Adds the differences that an audit found to the counters.
    package mutating func note(drift: Int) { discovery.counts.drift += drift }
}

extension NetworkTable {
    /// The number of names that are missing in one table or have different records.
    fileprivate func differences(from other: NetworkTable) -> Int {
        let (mine, others) = (allNames, other.allNames)
        var (left, right, count) = (0, 0, 0)
        while left < mine.count || right < others.count {
            if right == others.count || left < mine.count && mine[left].name < others[right].name {
                (left, count) = (left + 1, count + 1)
            } else if left == mine.count || others[right].name < mine[left].name {
                (right, count) = (right + 1, count + 1)
            } else {
                let isSame = mine[left].sets.elementsEqual(others[right].sets) { $0 == $1 }
                (left, right, count) = (left + 1, right + 1, isSame ? count : count + 1)
            }
        }
        return count
    }
}
