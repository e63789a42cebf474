package import Base

/// A zone that is served to any client, with nothing else: no networks, and no upstreams.
package struct AuthoritativeZone: Sendable {
    package let view: View
    package let tables: NameTables

    /// `names` must have the apex with its SOA record; a name without sets exists too.
    ///
    /// Unless it `isComplete`, other names get SERVFAIL, and `names` may be empty. `seed` is that of the name server's tables.
    package init(
        apex: DomainName,
        names: [DomainName: [RecordSet]],
        isComplete: Bool = true,
        seed: UInt64,
        compiler: RecordCompiler
    ) {
        var all = names
        // Names between the apex and its records exist (RFC 8020).
        for name in names.keys.sorted() {
            var above = name.parent
            while let empty = above, empty.isAtOrBelow(apex), all[empty] == nil {
                (all[empty], above) = ([], empty.parent)
            }
        }
        var edits = TableEdits(seed: seed, image: compiler.image)
        for (name, sets) in all.sorted(by: { $0.key < $1.key }) {
            edits.set(
                name,
                to: NameBlock.Content(records: NameRecords(sets: sets), sources: [], childCount: 0)
            )
        }
        tables = NameTables(
            zone: NetworkTable(network: .root, seed: seed).following(edits, subnets: [], denial: [])
        )
        view = View(
            sandbox: "\(apex)",
            networks: [],
            zoneApexes: [apex],
            zoneKind: isComplete ? .only : .partial,
            policy: NamePolicy(),
            upstreams: UpstreamGroup(id: 0, upstreams: []),
            domains: [],
            isInternal: true,
            hasNdots: false,
            clients: nil,
            resolverAddress: .v4(IPv4Address(0)),
            scopes: NameScopes()
        )
    }
}
