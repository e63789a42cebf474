package import Gossip

/// Rules of membership and tables to compare, under their name in reports.
package struct TablePreset: Hashable, Sendable {
    /// The rules of one node.
    package struct Part: Hashable, Sendable {
        package var membership: MembershipRules
        package var tables: NetworkDB.Rules
        package var versions: VersionVector
        /// Whether the node's metadata has its identity, its run and its capabilities.
        package var hasMeta: Bool
        /// Whether incarnations start at the clock's time instead of 1.
        package var startsHigh: Bool
        /// Whether the node contacts one failed member every second, as NetworkDB does above
        /// memberlist.
        package var reconnects: Bool

        static let networkDB = Part(
            membership: MembershipRules.lan.asMemberlist,
            tables: NetworkDB.Rules(extensions: .networkDB),
            versions: .networkDB,
            hasMeta: false,
            startsHigh: false,
            reconnects: true
        )

        static let waggle = Part(
            membership: .lan,
            tables: NetworkDB.Rules(),
            versions: .agreeing,
            hasMeta: true,
            startsHigh: true,
            reconnects: false
        )
    }

    package let name: String
    /// Rules of nodes that support no more than NetworkDB.
    package var legacy = Part.networkDB
    /// Rules of the other nodes.
    package var capable = Part.waggle
    /// Percentage of legacy nodes.
    package var legacyPercent: Int

    package init(_ name: String, legacyPercent: Int) {
        self.name = name
        self.legacyPercent = legacyPercent
    }

    /// Spreads the legacy nodes evenly.
    ///
    /// The first node of a mixed cluster is a capable one.
    package func isLegacy(_ node: Int) -> Bool {
        (node + 1) * legacyPercent / 100 > node * legacyPercent / 100
    }

    package func part(of node: Int) -> Part { isLegacy(node) ? legacy : capable }

    /// Whether every record must be correct at the end.
    ///
    /// This needs all of Waggle's extensions on all nodes.
    package var isSafe: Bool { legacyPercent == 0 && capable.tables.extensions == .waggle }

    package static let networkDB = TablePreset("networkdb", legacyPercent: 100)
    package static let waggle = TablePreset("waggle", legacyPercent: 0)

    /// Clusters of Docker's and Waggle's nodes.
    package static let mixed = [10, 50, 90].map { TablePreset("mixed-\($0)", legacyPercent: $0) }

    /// Extensions that can be turned off one at a time, by name.
    private static let extensions: [(String, NetworkDB.Extensions)] = [
        ("eager", .immediate), ("digests", .digests), ("delta-replies", .deltaReplies),
        ("prerequisites", .prerequisites), ("sole-source", .soleSource),
        ("member-digest", .memberDigest), ("authority", .authority),
        ("succession", .previousRun), ("welcome", .catchUp),
    ]

    /// Waggle's rules, each time without one extension.
    package static let ablations =
        extensions.map { name, option in
            var preset = TablePreset("without-\(name)", legacyPercent: 0)
            let extensions = NetworkDB.Extensions.waggle.subtracting(option)
            preset.capable.tables = NetworkDB.Rules(extensions: extensions)
            return preset
        }
        + memberExtensions.map { name, option in
            var preset = TablePreset("without-\(name)", legacyPercent: 0)
            preset.capable.membership.extensions.subtract(option)
            return preset
        }

    /// Membership extensions that affect how soon a cluster has its tables.
    private static let memberExtensions: [(String, MembershipRules.Extensions)] = [
        ("eager-sync", .immediateSync), ("parallel-sync", .parallelSync), ("referral", .referral),
    ]

    /// Presets that run by default.
    package static let usual = [networkDB, waggle]

    package static let all = usual + mixed + ablations

    package static func named(_ name: String) -> TablePreset? {
        all.first { $0.name == name }
    }
}
