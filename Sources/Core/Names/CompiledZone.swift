import Base

/// The records of zone files with their table, which any thread can make for a `Registry`.
package struct CompiledZone: Sendable {
    let zone: StaticZone
    let table: NetworkTable

    /// `seed` and `compiler` are those of the registry.
    package init(_ zone: StaticZone, seed: UInt64, compiler: RecordCompiler) {
        self.zone = zone
        table = .make(
            // Unordered: a table sorts its names.
            of: zone.names.lazy.map { ($0.key, $0.value) },
            seed: seed,
            compiler: compiler
        )
    }
}

extension NetworkTable {
    /// A table of full names, without a denial.
    static func make(
        of list: some Sequence<(DomainName, NameRecords)>,
        seed: UInt64,
        compiler: RecordCompiler
    ) -> NetworkTable {
        var edits = TableEdits(seed: seed, image: compiler.image)
        for (name, records) in list {
            edits.set(name, to: NameBlock.Content(records: records, sources: [], childCount: 0))
        }
        return NetworkTable(network: .root, seed: seed).following(edits, subnets: [], denial: [])
    }
}
