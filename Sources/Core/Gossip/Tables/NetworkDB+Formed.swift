package import Base

/// For drivers that start with a cluster that has already formed.
extension NetworkDB {
    /// Adds members, attachments and entries that every node already knows, without broadcasting
    /// them.
    ///
    /// Also drops this node's own pending broadcasts.
    ///
    /// `entries` include those of this node. Its networks are synced afterwards.
    package mutating func adopt(
        _ words: [Alive],
        attached: [Attachment],
        entries: [TableEvent],
        at now: Moment
    ) {
        for alive in words where alive.node != own {
            receive(.joined(alive.node), alive, at: now)
        }
        for attachment in attached where witnessNetworks(attachment.time) {
            if attachment.node == own { continue }
            let event = NetworkEvent(
                .join,
                attachment.node,
                attachment.network,
                at: attachment.time
            )
            _ = receive(event, at: now)
        }
        firstState = .merged
        for event in entries where tableClock.witness(event.time) {
            let path = event.owner == own ? Path.own : .sync
            store(TableEntry(event, until: nil, path: path, at: now), in: event.network, at: now)
        }
        for id in order {
            networks[id]?.isSynced = true
            networks[id]?.joining = nil
            networks[id]?.isAlone = false
        }
        clearBroadcasts()
    }

    private mutating func clearBroadcasts() {
        freshForAll = []
        again = []
        flushAt = nil
        waits = []
        while next() != nil {}
    }
}
