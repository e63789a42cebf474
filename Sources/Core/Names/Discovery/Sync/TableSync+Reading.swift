import Base
import Gossip

/// From the tables to the registry and to the networks' peers.
extension TableSync {
    /// Asks for a network's whole table, which replaces what is known of it.
    mutating func read(_ id: NetworkID) {
        listings += 1
        tables[id]?.awaited = listings
        turn.inputs.append(.list(id, number: listings))
    }

    mutating func readAllAgain() {
        guard run != nil else { return }
        put(.warning("gossip: table changes were lost; reading all tables again", details: [:]))
        backlog = []
        cancelAudit()
        for id in tables.keys.sorted() { read(id) }
    }

    mutating func takeBacklog(_ registry: inout Registry, at now: Moment) {
        let news = backlog.prefix(rules.newsPerTurn)
        backlog.removeFirst(news.count)
        if backlog.isEmpty { backlog = [] }
        var changes: [RemoteChange] = []
        for item in news {
            switch item {
            case .change(let change):
                if change.isOwnerLost { lose(change.owner, at: now) }
                guard let remote = take(change, at: now) else { continue }
                changes.append(remote)
                if change.isOwnerLost,
                    let place = registry.networks[remote.network]?.remotePlaces[
                        String(decoding: remote.key, as: UTF8.self)
                    ]
                {
                    faults.lostNames.add(registry.endpoints[place], of: change.owner, at: now)
                }
            case .synced(let id, let progress):
                if tables[id]?.awaited == nil { advance(id, to: progress) }
            case .refused(let change, let refusal): note(change, refusal)
            case .listing(let listing):
                turn.effect.merge(registry.take(changes, at: now))
                changes = []
                take(listing, &registry, at: now)
            }
        }
        if !changes.isEmpty { turn.effect.merge(registry.take(changes, at: now)) }
    }

    /// Removes all peers of a node at once: while one is left, the others would count as ended.
    private mutating func lose(_ owner: NodeName, at now: Moment) {
        guard turn.lost.insert(owner).inserted else { return }
        hold(owner, at: now)
        for id in tables.keys.sorted() where tables[id]?.peers.remove(of: owner) == true {
            turn.peers.insert(id)
        }
    }

    private mutating func advance(_ id: NetworkID, to progress: TableProgress) {
        guard let table = tables[id] else { return }
        tables[id]?.progress = max(table.progress, progress)
        turn.peers.insert(id)
        if let name = table.name { turn.backends.insert(name) }
    }

    /// Returns the change for the registry, if it is one.
    private mutating func take(_ change: NetworkDB.Change, at now: Moment) -> RemoteChange? {
        let (id, key) = (change.network, change.entry.key)
        guard let (awaited, name) = tables[id].map({ ($0.awaited, $0.name) }), awaited == nil else {
            return nil
        }
        if change.entry.table == .peers { setPeer(key, in: id, change.value, of: change.owner) }
        guard change.entry.table == .endpoints, let network = name else { return nil }
        return RemoteChange(
            network: network,
            key: key,
            owner: change.owner,
            path: change.path,
            since: now,
            change.value.map { value($0) }
                ?? (change.isOwnerLost && shown.holds[change.owner] != nil ? .held : .gone)
        )
    }

    private mutating func setPeer(
        _ key: [UInt8],
        in id: NetworkID,
        _ value: [UInt8]?,
        of owner: NodeName
    ) {
        let record = value.flatMap(codec.readPeer)
        if tables[id]?.peers.set(key, record, of: owner) == true { turn.peers.insert(id) }
    }

    private func value(_ bytes: [UInt8]) -> RemoteChange.Value {
        codec.readEndpoint(bytes).map { .record($0) } ?? .unreadable
    }

    private mutating func note(_ change: NetworkDB.OwnChange, _ refusal: NetworkDB.Refusal) {
        let key = String(decoding: change.entry.key, as: UTF8.self)
        switch refusal {
        // The node has left the network meanwhile.
        case .notAttached: return
        case .tooLong:
            faults.refused.insert(
                Complaint(
                    "endpoint \(key) of network \(change.network): its record is too large to announce",
                    fix: "give it fewer aliases or ports"
                )
            )
        case .tooMany:
            faults.refused.insert(
                Complaint(
                    "network \(change.network): this node has more endpoints than it can announce, so other nodes lack some",
                    fix: "remove some, or add them on another node or network"
                )
            )
        }
    }

    // MARK: Listings

    private mutating func take(_ listing: TableListing, _ registry: inout Registry, at now: Moment)
    {
        let id = listing.network
        if listing.number == audit?.number { return compare(listing, &registry, at: now) }
        guard listing.number == tables[id]?.awaited else { return }
        tables[id]?.awaited = nil
        replacePeers(by: listing)
        if let network = tables[id]?.name {
            let others = endpoints(ofOthersIn: listing, as: network)
            turn.effect.merge(registry.settle(network, others, at: now).effect)
        }
        advance(id, to: listing.progress)
    }

    /// Returns the number of entries that differed.
    @discardableResult
    mutating func replacePeers(by listing: TableListing) -> Int {
        guard let own = run?.own, var peers = tables[listing.network]?.peers else { return 0 }
        let others = listing.visible(in: .peers).filter { $0.owner != own }
        let gone = peers.keys.subtracting(others.map(\.entry.key))
        // Unordered: all of them are removed.
        let removed = gone.count { peers.set($0, nil, of: own) }
        let changed = others.count {
            peers.set($0.entry.key, codec.readPeer($0.value), of: $0.owner)
        }
        tables[listing.network]?.peers = peers
        turn.peers.insert(listing.network)
        return removed + changed
    }

    func endpoints(ofOthersIn listing: TableListing, as network: DomainName) -> [RemoteChange] {
        listing.visible(in: .endpoints).filter { $0.owner != run?.own }.map { entry in
            RemoteChange(
                network: network,
                key: entry.entry.key,
                owner: entry.owner,
                path: entry.path,
                since: entry.since,
                value(entry.value)
            )
        }
    }
}

extension TableListing {
    /// The entries of a table that are neither deleted nor hidden.
    func visible(in table: TableName) -> [TableEntry] {
        entries.filter { $0.isVisible && $0.entry.table == table }
    }
}
