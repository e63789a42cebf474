import Base
import Gossip

/// Compares the tables with everything that was derived from them, and corrects both.
extension TableSync {
    mutating func beginAudit(isComplete: Bool, at now: Moment) {
        guard run != nil else { return put(.audited(nil)) }
        // Whoever waits for an earlier audit gets the result of this one.
        let isComplete = isComplete || audit?.comparison.isComplete == true
        nextAudit = now.advanced(milliseconds: rules.auditPeriod)
        listings += 1
        audit = (listings, TableAudit(isComplete: isComplete, networks: Set(tables.keys)))
        faults.refused = []
        for id in tables.keys.sorted() { turn.inputs.append(.list(id, number: listings)) }
        if tables.isEmpty { endAudit(differences: 0) }
    }

    mutating func cancelAudit() { if audit.take() != nil { put(.audited(nil)) } }

    mutating func compare(_ listing: TableListing, _ registry: inout Registry, at now: Moment) {
        guard case (let number, var comparison)? = audit, let own = run?.own else { return }
        let id = listing.network
        // A table that is being read again is expected to differ.
        if let table = tables[id], table.awaited == nil {
            comparison.differences += replacePeers(by: listing)
            var reported: [[UInt8]: PeerRecord] = [:]
            for entry in listing.visible(in: .peers) where entry.owner == own {
                reported[entry.entry.key] = codec.readPeer(entry.value)
            }
            announcePeers(in: id, after: reported)
            if let network = table.name {
                let others = endpoints(ofOthersIn: listing, as: network)
                let entries = listing.visible(in: .endpoints)
                var contested = faults.contested
                let (effect, corrections) = comparison.compare(
                    .init(id: id, network: network, entries: entries, others: others),
                    with: &registry,
                    own: own,
                    contested: &contested,
                    at: now
                ) { change(OwnEndpoint(network: network, id: $0.id), $0) }
                faults.contested = contested
                turn.effect.merge(effect)
                if !corrections.isEmpty { turn.inputs.append(.change(corrections)) }
            }
        }
        comparison.skip(id)
        audit = (number, comparison)
        guard comparison.isDone else { return }
        registry.note(drift: comparison.differences)
        endAudit(differences: comparison.differences)
    }

    private mutating func endAudit(differences: Int) {
        audit = nil
        if differences > 0 {
            put(
                .warning("an audit repaired names or entries", details: ["count": "\(differences)"])
            )
        }
        put(.audited(differences))
    }
}
