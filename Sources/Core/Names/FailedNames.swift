package import Base

/// The A queries that got no address, in memory of fixed size.
package struct FailedNames: ~Copyable {
    /// What has failed between two calls of `take`.
    package struct Report: Sendable {
        /// Only for the names that are watched.
        package var queries: [(sandbox: String, name: String)] = []
        /// Whether any query has got SERVFAIL.
        package var hasServerFailure = false

        /// A report without failures.
        package init() {}
    }

    private struct Query: Hashable {
        let sandbox: String
        let name: UInt64
    }

    /// Between two calls of `take`; a flood beyond it costs no more than before.
    private static let countedMax = 1_000
    private static let queriesMax = 4_096

    private var key: NameKey
    private var watched: [UInt64: DomainName] = [:]
    private var queries: Set<Query> = []
    private var busy = BusyNames()
    private var counted = 0
    private var hasServerFailure = false

    /// `seed`: a secret, since clients choose the names.
    package init(seed: UInt64) { key = NameKey(seed: seed) }

    /// The most frequent of all names.
    package var busiest: [BusyNames.Entry] { busy.entries }

    /// Replaces the names whose every failure counts, however many others there are.
    package mutating func watch(_ wanted: [DomainName]) {
        watched = [:]
        for name in wanted where !name.isRoot {
            key.load(name)
            watched[key.prefixHash(key.labelCount)] = name
        }
    }

    /// Allocates only for a watched name.
    package mutating func note(_ labels: Span<UInt8>, from sandbox: String, isServerFailure: Bool) {
        if isServerFailure { hasServerFailure = true }
        if watched.isEmpty, counted >= Self.countedMax { return }
        key.load(labels)
        if counted < Self.countedMax {
            counted += 1
            busy.note(key)
        }
        guard key.labelCount > 0, case let hash = key.prefixHash(key.labelCount),
            let name = watched[hash], queries.count < Self.queriesMax,
            name.bytes.count == key.byteCount, key.prefix(key.byteCount, equals: name.bytes, at: 0)
        else { return }
        queries.insert(Query(sandbox: sandbox, name: hash))
    }

    /// Adds its failures to a report, and begins anew.
    package mutating func take(into report: inout Report) {
        for query in queries.sorted(by: { ($0.sandbox, $0.name) < ($1.sandbox, $1.name) }) {
            if let name = watched[query.name] { report.queries.append((query.sandbox, "\(name)")) }
        }
        report.hasServerFailure = report.hasServerFailure || hasServerFailure
        queries.removeAll(keepingCapacity: true)
        (counted, hasServerFailure) = (0, false)
    }
}
