/// Scenarios in which sets of rules for tables are compared.
///
/// Each makes its episodes from a seed and a few sizes, and lists the events that must happen.
package enum TableScenario: String, Hashable, Sendable, CaseIterable {
    /// One node writes many records at once.
    case burst = "T1"
    /// Nodes keep updating their records.
    case sustained = "T2"
    /// Nothing happens.
    case idle = "T3"
    /// All nodes join through one node.
    case boot = "J1"
    /// Nodes attach to a network with many records.
    case attachStorm = "J2"
    /// The cluster is partitioned.
    case partition = "P1"
    /// Nodes restart one after the other.
    case rollingRestart = "R1"
    /// Nodes join, leave and crash.
    case churn = "C1"
    /// The steps of moby's own tests on a small cluster, one after the other.
    case perturbations = "A1"
    /// As `churn`, while nodes are far apart or lose datagrams.
    case distance = "W1"

    /// Options of a run.
    package struct Sizes: Hashable, Sendable {
        package var nodes: Int?
        package var records: Int?
        /// Percentage of datagrams that are lost.
        package var loss: UInt32 = 0
        /// Updates per 1,000 s.
        package var updates: Int?
        /// Seconds that a partition, idleness or the updates last.
        package var seconds: Int?
        /// The kind of partition or restart; see the scenario.
        package var kind: Int?

        package init() {}
    }

    package var summary: String {
        switch self {
        case .burst: "one node writes all records at once"
        case .sustained: "nodes update their records again and again"
        case .idle: "nothing happens"
        case .boot: "all nodes join through one and attach themselves"
        case .attachStorm: "a tenth of the nodes attach themselves to a network with records"
        case .partition: "the gossip cluster is cut, and both sides go on"
        case .rollingRestart: "one node after the other starts again"
        case .churn: "nodes join, leave and crash while others write"
        case .perturbations: "one thing happens to a small gossip cluster, then the next"
        case .distance: "the same as C1, while nodes are far apart or lose datagrams"
        }
    }

    /// The default number of nodes.
    ///
    /// A run of the usual presets takes some seconds with it.
    package var nodesUsual: Int {
        switch self {
        case .burst: 5
        case .sustained, .idle, .attachStorm, .boot: 100
        case .partition, .rollingRestart, .churn, .distance: 32
        case .perturbations: 25
        }
    }

    package var recordsUsual: Int {
        switch self {
        case .burst, .sustained: 200
        case .idle, .attachStorm: 1000
        case .partition, .rollingRestart, .churn, .distance: 320
        case .boot: 1
        case .perturbations: 100
        }
    }

    /// Events that must happen; without them the run proves nothing.
    package func expected(_ sizes: Sizes) -> [Happening] {
        let lost: [Happening] = sizes.loss > 0 ? [.drop] : []
        switch self {
        case .burst, .sustained: return [.write] + lost
        case .idle: return lost
        case .boot, .attachStorm: return [.attach] + lost
        case .partition:
            return [.partition, .walled, .writeInSplit, .deleteInSplit, .crossedTombstone] + lost
        case .rollingRestart:
            return [sizes.kind == 2 ? .terminate : .crash, .restart, .attach]
                + (sizes.kind == 1 ? [] : [.rewrite]) + lost
        case .churn, .distance: return [.crash, .leave, .write, .delete, .attach] + lost
        case .perturbations: return [.write, .delete, .attach, .detach, .leave] + lost
        }
    }

    package func episodes(_ sizes: Sizes, seed: UInt64) -> [TableEpisode] {
        var maker = TableEpisodeMaker(
            nodes: sizes.nodes ?? nodesUsual,
            records: sizes.records ?? recordsUsual,
            seed: seed,
            loss: sizes.loss
        )
        var episodes: [TableEpisode]
        switch self {
        case .burst: episodes = [maker.burst(kind: sizes.kind ?? 0, seconds: sizes.seconds)]
        case .sustained:
            episodes = [
                maker.sustained(updates: sizes.updates ?? 2000, seconds: sizes.seconds ?? 60)
            ]
        case .idle: episodes = [maker.idle(seconds: sizes.seconds ?? 120)]
        case .boot: episodes = [maker.boot()]
        case .attachStorm: episodes = [maker.attachStorm()]
        case .partition:
            let kinds = sizes.kind.map { [$0] } ?? [0, 1, 2, 3]
            episodes = kinds.map { maker.partition(kind: $0, seconds: sizes.seconds ?? 30) }
        case .rollingRestart: episodes = [maker.rollingRestart(kind: sizes.kind ?? 0)]
        case .churn: episodes = [maker.churn(seconds: sizes.seconds ?? 120)]
        case .distance:
            var episode = maker.churn(seconds: sizes.seconds ?? 120)
            episode.add(.links(Conditions(ofLinks: seed, nodes: episode.nodes)), at: 0)
            episodes = [episode]
        case .perturbations: episodes = maker.perturbations()
        }
        for index in episodes.indices { episodes[index].arrange() }
        return episodes
    }
}
