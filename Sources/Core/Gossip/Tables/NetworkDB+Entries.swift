import Base

/// Entries of this node and of others.
extension NetworkDB {
    // MARK: Own entries

    mutating func make(_ change: OwnChange, at now: Moment) {
        guard networks[change.network]?.isLeaving == false else {
            refuse(change, .notAttached)
            return
        }
        let known = networks[change.network]?.entries[change.entry]
        if let value = change.value {
            guard value.count <= rules.valueBytesMax, Self.isName(change.entry) else {
                refuse(change, .tooLong)
                return
            }
            let hasRoom = networks[change.network]?.entries.hasRoom(for: own, rules) ?? true
            guard known != nil || hasRoom else {
                refuse(change, .tooMany)
                return
            }
            if let known, known.owner == own, !known.isDeleted, known.value == value { return }
            let isNew = known.map { !$0.isVisible } ?? true
            write(isNew ? .create : .update, change.entry, in: change.network, value, at: now)
        } else if let known, !known.isDeleted {
            write(.delete, change.entry, in: change.network, known.value, at: now)
        }
    }

    private mutating func refuse(_ change: OwnChange, _ refusal: Refusal) {
        counts.ownRefused += 1
        put(.refused(change, refusal))
    }

    /// Writes an own event, with a time later than all that this node has seen.
    mutating func write(
        _ kind: TableEvent.Kind,
        _ entry: EntryKey,
        in network: NetworkID,
        _ value: [UInt8],
        at now: Moment
    ) {
        let event = TableEvent(
            kind,
            entry,
            in: network,
            owner: own,
            at: tableClock.tick(),
            value: value,
            residualSeconds: kind == .delete ? UInt32(rules.tombstoneKept / 1000) : 0
        )
        let until = kind == .delete ? now.advanced(milliseconds: rules.tombstoneKept) : nil
        // Readers see no own entries, so the one of another node or run is gone for them.
        if let known = networks[network]?.entries[entry], known.isVisible, known.owner != own {
            notifyReader(known, of: network, known.value, nil)
        }
        store(TableEntry(event, until: until, path: .own, at: now), in: network, at: now)
        queueBroadcast(event, at: now)
    }

    mutating func store(_ entry: TableEntry, in network: NetworkID, at now: Moment) {
        networks[network]?.entries.store(entry)
        networks[network]?.changedAt = now
        scheduleAck(at: now)
    }

    // MARK: Others' entries

    mutating func receive(
        _ event: TableEvent,
        _ broadcast: TableBroadcast,
        _ path: Path,
        from sender: NodeName?,
        passesOn: Bool,
        at now: Moment
    ) {
        if event.owner == own {
            correct(event, at: now)
            return
        }
        guard tableClock.witness(event.time) else {
            counts.hostileTimes += 1
            return
        }
        guard let kind = event.kind, networks[event.network]?.isLeaving == false else { return }
        guard event.value.count <= rules.valueBytesMax, Self.isName(event.entry) else {
            counts.refusedEntry += 1
            return
        }
        guard let owner = nodes[event.owner], owner.isAttached(to: event.network) else {
            counts.unattached += 1
            if rules.extensions.contains(.prerequisites) { park(broadcast, path, at: now) }
            return
        }
        let known = networks[event.network]?.entries[event.entry]
        // Also if the times are equal: otherwise each of the two nodes would keep its own entry.
        if let known, known.owner == own, !known.isDeleted, known.time <= event.time, isOver(owner)
        {
            reassert(known, in: event.network, at: now)
            return
        }
        if let known, owner.presence == .active, isOfUnknown(known) {
            // The entry of an owner that is not a member yet has to wait, whatever its time.
            let waiting = self.broadcast(of: known, in: event.network, at: now)
            park(waiting, known.path, at: now)
        } else if let known, isEarlier(event, than: known, owner) {
            counts.stale += 1
            return
        }
        if owner.presence == .unknown, let known, known.isVisible, known.owner != own,
            rules.extensions.contains(.prerequisites)
        {
            // The next run of a node may be heard of before it is a member. Until then the
            // previous run's entry counts, and stays visible.
            park(broadcast, path, at: now)
            return
        }
        if let known, isHeld(known, against: owner, event.owner) {
            counts.stale += 1
            return
        }
        guard known != nil || hasRoom(for: event) else {
            counts.refusedBound += 1
            return
        }
        apply(event, kind, over: known, owner.presence, path, at: now)
        passOn(
            Received(broadcast, event, kind, known, path),
            from: sender,
            isWanted: passesOn,
            at: now
        )
    }

    /// Whether a node's events against this node's entries are outdated: the node is not present,
    /// or it is an earlier run of this node, whose clock was ahead.
    private func isOver(_ node: TableNode) -> Bool {
        guard rules.extensions.contains(.authority) else { return false }
        return node.presence != .active || identity != nil && node.identity?.id == identity?.id
    }

    private func isOfUnknown(_ entry: TableEntry) -> Bool {
        rules.extensions.contains(.prerequisites) && entry.owner != own
            && nodes[entry.owner]?.presence == .unknown
    }

    /// Orders the events of two runs of one node by run, whatever their clocks; all others by
    /// time.
    private func isEarlier(_ event: TableEvent, than known: TableEntry, _ owner: TableNode) -> Bool
    {
        var isEarlier = known.time >= event.time
        // Two nodes can write one key at the same time, and all nodes have to choose the same entry.
        if known.time == event.time, known.isVisible, event.kind != .delete, owner.isCapable,
            rules.extensions.contains(.authority)
        {
            isEarlier = known.owner >= event.owner
        }
        guard known.owner != event.owner, known.owner != own,
            rules.extensions.contains(.previousRun),
            let run = owner.identity, let before = nodes[known.owner]?.identity,
            run.id == before.id, run.boot != before.boot
        else { return isEarlier }
        return run.boot < before.boot
    }

    /// Whether the entry of a present owner holds against the event of an absent node, such as an
    /// earlier run with a later clock: the owner would only write it again.
    private func isHeld(_ known: TableEntry, against node: TableNode, _ name: NodeName) -> Bool {
        guard rules.extensions.contains(.authority), node.presence != .active,
            node.presence != .unknown, known.isVisible, known.owner != own, known.owner != name,
            let holder = nodes[known.owner]
        else { return false }
        return holder.presence == .active && holder.isCapable
    }

    private mutating func reassert(_ entry: TableEntry, in network: NetworkID, at now: Moment) {
        counts.corrected += 1
        write(.update, entry.entry, in: network, entry.value, at: now)
    }

    /// An event that was new, and its effect.
    struct Received {
        let broadcast: TableBroadcast
        let event: TableEvent
        let isDeletion: Bool
        let wasKnown: Bool
        let path: Path

        init(
            _ broadcast: TableBroadcast,
            _ event: TableEvent,
            _ kind: TableEvent.Kind,
            _ known: TableEntry?,
            _ path: Path
        ) {
            self.broadcast = broadcast
            self.event = event
            isDeletion = kind == .delete
            wasKnown = known != nil
            self.path = path
        }
    }

    private func hasRoom(for event: TableEvent) -> Bool {
        guard let entries = networks[event.network]?.entries else { return false }
        return entries.count < rules.entriesMax && entries.hasRoom(for: event.owner, rules)
    }

    private mutating func apply(
        _ event: TableEvent,
        _ kind: TableEvent.Kind,
        over known: TableEntry?,
        _ presence: TableNode.Presence,
        _ path: Path,
        at now: Moment
    ) {
        counts.applied += 1
        let isHidden = kind != .delete && !presence.isShown
        var kept: UInt64?
        if kind == .delete || isHidden {
            kept = min(
                event.residualSeconds > 0
                    ? UInt64(event.residualSeconds) * 1000 : rules.tombstoneKept,
                rules.tombstoneKept
            )
        }
        var entry = TableEntry(
            event,
            until: kept.map { now.advanced(milliseconds: $0) },
            path: path,
            at: now
        )
        entry.isHidden = isHidden
        store(entry, in: event.network, at: now)
        let previous = known.flatMap { $0.isVisible && $0.owner != own ? $0.value : nil }
        let value = entry.isVisible ? event.value : nil
        if previous != nil || value != nil {
            notifyReader(entry, of: event.network, previous, value)
        }
    }

    private mutating func notifyReader(
        _ entry: TableEntry,
        of network: NetworkID,
        _ previous: [UInt8]?,
        _ value: [UInt8]?,
        isOwnerLost: Bool = false
    ) {
        put(
            .change(
                Change(
                    network: network,
                    entry: entry.entry,
                    owner: entry.owner,
                    previous: previous,
                    value: value,
                    path: entry.path,
                    isOwnerLost: isOwnerLost
                )
            )
        )
    }

    /// Corrects an entry in this node's name that it did not write, or has deleted.
    ///
    /// Plain NetworkDB nodes ignore events in their own name, so an entry whose deletion was
    /// forgotten returns and stays.
    private mutating func correct(_ event: TableEvent, at now: Moment) {
        guard rules.extensions.contains(.authority), event.kind != nil,
            networks[event.network]?.isLeaving == false, Self.isName(event.entry)
        else { return }
        let known = networks[event.network]?.entries[event.entry]
        if let known, known.time >= event.time { return }
        if known == nil, event.kind == .delete { return }
        guard tableClock.witness(event.time) else {
            counts.hostileTimes += 1
            return
        }
        counts.corrected += 1
        if let known, known.owner == own, !known.isDeleted {
            write(.update, event.entry, in: event.network, known.value, at: now)
        } else {
            write(.delete, event.entry, in: event.network, event.value, at: now)
        }
    }

    /// Deletes the entries that an earlier run of this node left in a network and this run did not
    /// write.
    ///
    /// Containers' addresses stay until the earlier run is forgotten: this run announces them only
    /// after asking the engine, which takes long on a busy machine.
    mutating func settleHandover(of network: NetworkID, at now: Moment) {
        guard let identity, let left = networks[network], !left.isLeaving else { return }
        for name in names where nodes[name]?.identity?.id == identity.id && name != own {
            for entry in left.entries.entries(of: name)
            where !entry.isDeleted && entry.entry.table != .peers {
                write(.delete, entry.entry, in: network, entry.value, at: now)
            }
        }
    }

    // MARK: Entries of absent nodes

    /// Hides the entries of a node that failed.
    mutating func hide(_ node: NodeName, in network: NetworkID, at now: Moment) {
        let until = now.advanced(milliseconds: rules.tombstoneKept)
        for entry in networks[network]?.entries.hide(node, until: until) ?? []
        where !entry.isHidden {
            notifyReader(entry, of: network, entry.value, nil, isOwnerLost: true)
        }
    }

    /// Shows the entries of a node that is back.
    mutating func show(_ node: NodeName, in network: NetworkID) {
        for entry in networks[network]?.entries.hide(node, until: nil) ?? [] where entry.isHidden {
            notifyReader(entry, of: network, nil, entry.value)
        }
    }

    /// Removes the entries of a node that left a network, without a broadcast for each.
    mutating func erase(_ node: NodeName, from network: NetworkID, at now: Moment) {
        guard let entries = networks[network]?.entries.entries(of: node), !entries.isEmpty else {
            return
        }
        for entry in entries {
            networks[network]?.entries.remove(entry.entry)
            if entry.isVisible { notifyReader(entry, of: network, entry.value, nil) }
        }
        networks[network]?.changedAt = now
        scheduleAck(at: now)
    }

    // MARK: Events that came too early

    private mutating func park(_ broadcast: TableBroadcast, _ path: Path, at now: Moment) {
        guard parked.count < rules.parkedMax else {
            counts.parkedDropped += 1
            return
        }
        counts.parked += 1
        parked.append((now.advanced(milliseconds: rules.parkedKept), broadcast, path))
    }

    mutating func replayParked(of node: NodeName, in network: NetworkID, at now: Moment) {
        if parked.isEmpty { return }
        var due: [(broadcast: TableBroadcast, path: Path)] = []
        parked.removeAll { item in
            guard case .table(let event) = item.broadcast.content, event.owner == node,
                event.network == network
            else { return false }
            due.append((item.broadcast, item.path))
            return true
        }
        counts.parkedReplayed += due.count
        for (broadcast, path) in due { receive(broadcast, path, from: nil, at: now) }
    }

    mutating func expireParked(at now: Moment) {
        let over = parked.prefix { $0.until <= now }.count
        parked.removeFirst(over)
        counts.parkedDropped += over
    }

    // MARK: Time

    mutating func reap(at now: Moment) {
        reapAt = now.advanced(milliseconds: rules.reapInterval)
        for id in order where networks[id]?.entries.hasCounted ?? false {
            let reaped = networks[id]?.entries.reap(at: now) ?? []
            if reaped.isEmpty { continue }
            counts.reaped += reaped.count
            if reaped.contains(where: { !$0.isDeleted }) {
                networks[id]?.changedAt = now
                scheduleAck(at: now)
            }
        }
        let over = order.filter { id in networks[id]?.until.map { $0 <= now } ?? false }
        for id in over { networks[id] = nil }
        if !over.isEmpty { order.removeAll { networks[$0] == nil } }
        forgetAttachments(at: now)
        forgetNodes(at: now)
    }

    static func isName(_ entry: EntryKey) -> Bool {
        !entry.key.isEmpty && entry.key.count <= EntryKey.bytesMax
            && !entry.key.contains(UInt8(ascii: "/")) && !entry.table.bytes.isEmpty
            && entry.table.bytes.count <= TableName.bytesMax
            && !entry.table.bytes.contains(UInt8(ascii: "/"))
    }
}
