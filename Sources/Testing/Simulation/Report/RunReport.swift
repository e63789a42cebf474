import Gossip

/// Results of one scenario at one or more seeds, for all presets that ran.
package struct RunReport: Sendable {
    package let scenario: Scenario
    package let sizes: Scenario.Sizes
    package let seed: UInt64
    package let nodes: Int
    package private(set) var virtualSeconds: UInt64
    /// The number of seeds, from `seed` on.
    package private(set) var seeds = 1
    /// Summed over all presets.
    package private(set) var faults: FaultCounts
    package private(set) var results: [(preset: Preset, seen: Observations)]

    /// Runs every preset through the scenario's episodes.
    package init(
        _ scenario: Scenario,
        _ sizes: Scenario.Sizes,
        seed: UInt64,
        presets: [Preset]
    ) {
        self.scenario = scenario
        self.sizes = sizes
        self.seed = seed
        let episodes = scenario.episodes(sizes, seed: seed)
        nodes = sizes.nodes ?? scenario.nodesUsual
        virtualSeconds = episodes.reduce(0) { $0 + $1.milliseconds } / 1000
        var faults = FaultCounts()
        results = presets.map { preset in
            var total = Observations()
            for episode in episodes {
                let (seen, happened) = episode.run(by: preset)
                total.add(seen)
                faults.add(happened)
            }
            return (preset, total)
        }
        self.faults = faults
    }

    /// Adds the results of the next seeds, for the same presets.
    package mutating func add(_ next: RunReport) {
        precondition(next.results.map(\.preset) == results.map(\.preset), "other presets")
        seeds += next.seeds
        virtualSeconds += next.virtualSeconds
        faults.add(next.faults)
        for index in results.indices { results[index].seen.add(next.results[index].seen) }
    }

    // MARK: Invariants

    package struct Invariant: Hashable, Sendable {
        package let name: String
        package let checked: Int
        package let violations: Int
    }

    package var invariants: [Invariant] {
        let expected = scenario.expected(sizes)
        // Only rules that look for lost members can be expected to find them.
        let healing = results.filter { $0.preset.rules.extensions.contains(.rejoin) }
        let degrading = results.filter { $0.preset.rules.extensions.contains(.degrade) }
        func sum(
            _ name: String,
            of results: [(preset: Preset, seen: Observations)],
            _ checked: (Observations) -> Int,
            _ violations: (Observations) -> Int
        ) -> Invariant {
            Invariant(
                name: name,
                checked: results.reduce(0) { $0 + checked($1.seen) },
                violations: results.reduce(0) { $0 + violations($1.seen) }
            )
        }
        return [
            sum("ringHeals", of: healing, { $0.pairsChecked }, { $0.missingAtEnd }),
            sum(
                "incarnationsRise",
                of: results,
                { $0.incarnationsChecked },
                { $0.incarnationsBackwards }
            ),
            sum("memoryBounded", of: results, { $0.boundsChecked }, { $0.boundsBroken }),
            sum("encodingAgrees", of: results, { $0.codecChecked }, { $0.codecBroken }),
            sum(
                "drainedAtMostHalf",
                of: degrading,
                { $0.degradationsChecked },
                { $0.degradationBroken }
            ),
            Invariant(
                name: "faultsHappened",
                checked: expected.count,
                violations: expected.filter { faults[$0] == 0 }.count
            ),
        ]
    }

    package var isGood: Bool { invariants.allSatisfy { $0.violations == 0 } }

    // MARK: Report

    /// The report for `--json`.
    package var document: Figure {
        let happened = faults.happened.map { ($0.0.rawValue, Figure.number($0.1)) }
        let checks = invariants.map { invariant in
            (
                invariant.name,
                Figure.group([
                    ("checked", .number(UInt64(invariant.checked))),
                    ("violations", .number(UInt64(invariant.violations))),
                ])
            )
        }
        let several = seeds > 1 ? [("seeds", Figure.number(UInt64(seeds)))] : []
        return .group(
            [
                ("scenario", .text(scenario.rawValue)), ("model", .text("full")),
                ("seed", .number(seed)),
                ("nodes", .number(UInt64(nodes))), ("virtualSeconds", .number(virtualSeconds)),
                ("lossPercent", .number(UInt64(sizes.loss))), ("faults", .group(happened)),
                ("invariants", .group(checks)),
                ("figures", .group(results.map { ($0.preset.name, $0.seen.figures) })),
            ] + several
        )
    }
}
