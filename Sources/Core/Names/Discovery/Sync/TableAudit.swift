package import Base
package import Gossip

/// Compares the registry with the gossip cluster's tables, one network after the other, and corrects both.
///
/// The registry decides which networks and own endpoints there are; the tables decide which endpoints
/// other nodes have.
package struct TableAudit: Sendable {
    /// In a network with more endpoints than this, only a complete audit derives the names anew.
    package static let endpointsMax = 20_000

    /// The table of a network.
    package struct Table: Sendable {
        package let id: NetworkID
        package let network: DomainName
        /// Entries of endpoints that are neither deleted nor hidden.
        package let entries: [TableEntry]
        /// Those of other nodes.
        package let others: [RemoteChange]

        package init(
            id: NetworkID,
            network: DomainName,
            entries: [TableEntry],
            others: [RemoteChange]
        ) {
            self.id = id
            self.network = network
            self.entries = entries
            self.others = others
        }
    }

    let isComplete: Bool
    /// Networks whose tables have not arrived yet.
    private var pending: Set<NetworkID>
    /// Own endpoints that changed after the tables were asked for.
    private var touched: Set<OwnEndpoint> = []
    package internal(set) var differences = 0

    /// `isComplete`: names of large networks are derived anew too.
    package init(isComplete: Bool, networks: Set<NetworkID>) {
        self.isComplete = isComplete
        pending = networks
    }

    package var isDone: Bool { pending.isEmpty }

    /// Expects no table of a network any more.
    package mutating func skip(_ network: NetworkID) { pending.remove(network) }

    /// Notes a change of an own endpoint, of which a table may not know yet.
    package mutating func touch(_ endpoint: OwnEndpoint) { touched.insert(endpoint) }

    /// Makes the registry agree with a table; returns the changes that make the table agree with the
    /// registry.
    ///
    /// `own`: this node. `contested`: own endpoints whose entries another node claims for itself.
    /// `entry`: the entry of an own endpoint; nil where it can have none.
    package mutating func compare(
        _ table: Table,
        with registry: inout Registry,
        own: NodeName,
        contested: inout Set<OwnEndpoint>,
        at now: Moment,
        entry: (Endpoint) -> NetworkDB.OwnChange?
    ) -> (effect: Effect, corrections: [NetworkDB.OwnChange]) {
        var (effect, found) = registry.settle(table.network, table.others, at: now)
        let state = registry.networks[table.network]
        var corrections: [NetworkDB.OwnChange] = []
        if state?.endpointCount ?? 0 <= Self.endpointsMax {
            let endpoints = registry.endpoints(in: table.network)
            corrections = self.corrections(to: table, endpoints, own, &contested, entry)
        }
        found += corrections.count
        let count = state.map { $0.endpointCount + $0.remoteCount } ?? 0
        if isComplete || count <= Self.endpointsMax {
            let names = registry.audit(table.network)
            effect.merge(names.effect)
            found += names.differences
        }
        differences += found
        pending.remove(table.id)
        return (effect, corrections)
    }

    private func corrections(
        to table: Table,
        _ endpoints: [Endpoint],
        _ own: NodeName,
        _ contested: inout Set<OwnEndpoint>,
        _ ownEntry: (Endpoint) -> NetworkDB.OwnChange?
    ) -> [NetworkDB.OwnChange] {
        var reported: [[UInt8]: TableEntry] = [:]
        for entry in table.entries { reported[entry.entry.key] = entry }
        var corrections: [NetworkDB.OwnChange] = []
        var known: Set<[UInt8]> = []
        for endpoint in endpoints {
            guard let change = ownEntry(endpoint), change.value != nil else { continue }
            let subject = OwnEndpoint(network: table.network, id: endpoint.id)
            known.insert(change.entry.key)
            let entry = reported[change.entry.key]
            let isReported = entry?.owner == own && entry?.value == change.value
            if isReported { contested.remove(subject) }
            if isReported || touched.contains(subject) { continue }
            // Correct an entry of another node only once. After that, both nodes would overwrite
            // each other forever.
            if let entry, entry.owner != own, !contested.insert(subject).inserted { continue }
            corrections.append(change)
        }
        for entry in table.entries where entry.owner == own && !known.contains(entry.entry.key) {
            // The key of an endpoint that two nodes have is its id, `@` and the node.
            let id = String(
                decoding: entry.entry.key.prefix { $0 != UInt8(ascii: "@") },
                as: UTF8.self
            )
            if touched.contains(OwnEndpoint(network: table.network, id: id)) { continue }
            corrections.append(NetworkDB.OwnChange(table.id, entry.entry, nil))
        }
        return corrections
    }
}
