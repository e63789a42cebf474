import Base

/// A short way for the usual stream: a present node sends many new entries of its own.
///
/// The checks of `receive` that concern the owner and the network are made once for all entries.
/// An entry for which more has to be decided takes the usual way.
extension NetworkDB {
    /// Handles the broadcasts of a stream in order; `passesOn`: whether other nodes may still need them.
    mutating func receive(broadcastsOf sync: BulkSync, _ path: Path, passesOn: Bool, at now: Moment)
    {
        let ownerEntriesMax = min(rules.ownerEntriesMax, rules.ownerKeptMax)
        var open: NetworkID?
        for broadcast in sync.broadcasts {
            if !passesOn, case .table(let event) = broadcast.content, event.kind == .create,
                event.owner == sync.node,
                event.value.count <= rules.valueBytesMax, Self.isName(event.entry)
            {
                if open != event.network {
                    open = takesPlainly(sync.node, in: event.network) ? event.network : nil
                }
                if open != nil, tableClock.witness(event.time),
                    storeIfNew(event, path, ownerEntriesMax, at: now)
                {
                    continue
                }
            }
            open = nil
            receive(broadcast, path, from: sync.node, passesOn: passesOn, at: now)
        }
    }

    /// Whether new entries of a node are shown at once, and need not be queued for nodes that only know NetworkDB.
    private func takesPlainly(_ owner: NodeName, in id: NetworkID) -> Bool {
        guard owner != own, rules.extensions.contains(.immediate), let network = networks[id],
            let node = nodes[owner]
        else { return false }
        return !network.isLeaving && network.legacyCount == 0 && node.presence == .active
            && node.isAttached(to: id)
    }

    private mutating func storeIfNew(
        _ event: TableEvent,
        _ path: Path,
        _ ownerEntriesMax: Int,
        at now: Moment
    ) -> Bool {
        let entry = TableEntry(event, path: path, at: now)
        let entriesMax = rules.entriesMax
        guard
            networks[event.network]?.storeIfNew(
                entry,
                entriesMax: entriesMax,
                ownerEntriesMax: ownerEntriesMax
            ) == true
        else { return false }
        counts.broadcasts += 1
        counts.applied += 1
        scheduleAck(at: now)
        put(
            .change(
                Change(
                    network: event.network,
                    entry: event.entry,
                    owner: event.owner,
                    previous: nil,
                    value: event.value,
                    path: path
                )
            )
        )
        return true
    }
}

extension AttachedNetwork {
    fileprivate mutating func storeIfNew(
        _ entry: TableEntry,
        entriesMax: Int,
        ownerEntriesMax: Int
    ) -> Bool {
        guard entries.storeIfNew(entry, entriesMax: entriesMax, ownerEntriesMax: ownerEntriesMax)
        else { return false }
        changedAt = entry.since
        return true
    }
}
