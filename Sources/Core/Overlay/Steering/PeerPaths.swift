import Base

/// The paths to the containers of other nodes: the rows of all tunnels, and the nodes whose frames
/// this one accepts.
struct PeerPaths: Sendable {
    private(set) var networks: [OverlayID: PeerRows] = [:]
    /// Nil while no rules keep frames out.
    private var senders: Set<IPAddress>?
    private var areSendersOutdated = true
    private var keyed: Set<IPAddress> = []
    /// The networks that `open` has changed, for `close`.
    private var touched: [OverlayID] = []

    /// Makes the paths that are wanted; returns the addresses that have lost their owners.
    mutating func open(
        _ tables: OverlayTables,
        _ news: SteeringNews,
        _ kernel: inout some SteeredKernel,
        _ report: inout Steering.Report
    ) -> [OverlayID: Set<IPv4Address>] {
        var lost: [OverlayID: Set<IPv4Address>] = [:]
        let (old, gates) = (networks, [senders, keyed])
        (networks, touched, keyed) = ([:], [], news.keyed ?? keyed)
        for source in Self.sources(in: tables) {
            let id = source.network.id
            var rows = old[id] ?? PeerRows(source)
            if news.changed.contains(.network(id)) || news.seen[id] ?? rows.shown != rows.shown {
                rows.isOutdated = true
            }
            if rows.isOutdated || rows.source != source {
                if rows.isOutdated { report.attempt(.network(id)) { try rows.read(&kernel) } }
                lost[id] = Set(rows.follow(source))
                touched.append(id)
            }
            networks[id] = rows
        }
        if news.changed.contains(.node) { areSendersOutdated = true }
        let isChecking = areSendersOutdated
        if isChecking || !touched.isEmpty {
            report.attempt(.node) { try writeSenders(removes: false, &kernel) }
        }
        if isChecking || gates != [senders, keyed] { touched = networks.keys.sorted() }
        for id in touched {
            report.attempt(.network(id)) { try networks[id]?.write(removes: false, &kernel) }
            if areSendersOutdated, senders == nil { continue }
            let keys = networks[id]?.source.network.isEncrypted == true ? keyed : nil
            networks[id]?.findReached { [senders] in
                senders?.contains($0) != false && keys?.contains($0) != false
            }
        }
        return lost
    }

    /// Removes the paths that are no longer wanted.
    mutating func close(
        isComplete: Bool,
        _ kernel: inout some SteeredKernel,
        _ report: inout Steering.Report
    ) {
        for id in touched {
            report.attempt(.network(id)) { try networks[id]?.write(removes: true, &kernel) }
        }
        // Unordered: any one will do.
        guard isComplete, !areSendersOutdated, !networks.values.contains(where: \.isOutdated)
        else { return }
        report.attempt(.node) { try writeSenders(removes: true, &kernel) }
    }

    private mutating func writeSenders(removes: Bool, _ kernel: inout some SteeredKernel) throws {
        if networks.isEmpty { return }
        if areSendersOutdated { (senders, areSendersOutdated) = (try kernel.senders(), false) }
        guard let old = senders else { return }
        // Unordered: the result is a set.
        let new = (removes ? [] : old).union(networks.values.flatMap(\.nodes))
        if new == old { return }
        areSendersOutdated = true
        try kernel.changeSenders(
            adding: new.subtracting(old).sorted(),
            removing: old.subtracting(new).sorted()
        )
        (senders, areSendersOutdated) = (new, false)
    }

    /// The networks of this node's containers that reach other nodes.
    private static func sources(in tables: OverlayTables) -> [PeerRows.Source] {
        guard let node = tables.tunnel?.address else { return [] }
        let legs = tables.currentContainers.flatMap { $0.isForeign ? [] : $0.legs }
        var own = Dictionary(grouping: legs, by: \.network)
        return tables.networks.filter { !$0.tunnels.isEmpty }.compactMap { network in
            own.removeValue(forKey: network.id).map {
                PeerRows.Source(
                    network: network,
                    node: node,
                    peers: tables.peers[network.id],
                    own: $0,
                    spared: tables.cautions.spared
                )
            }
        }
    }
}
