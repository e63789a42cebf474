/// How a cluster is simulated: with the production engine in every node, or by its rules without
/// its tables.
package enum Model: String, Hashable, Sendable, CaseIterable {
    case full
    case compact

    /// The default number of crashes in clusters that are too large for the full model.
    private static let crashesUsual = 16
    /// Virtual milliseconds of a run with crashes in such a cluster.
    private static let millisecondsLarge: UInt64 = 120_000

    /// The numbers of nodes that the model supports.
    package var nodes: ClosedRange<Int> {
        switch self {
        case .full: 2...2000
        // With fewer nodes the engine has special cases that the compact model lacks.
        case .compact: 32...SimulatedName.nodesMax
        }
    }

    /// The default model for a number of nodes.
    package static func usual(nodes: Int) -> Model {
        nodes > Model.full.nodes.upperBound ? .compact : .full
    }

    package func plays(_ scenario: Scenario) -> Bool {
        switch self {
        case .full: true
        case .compact: scenario == .crash || scenario == .broadcast
        }
    }

    /// The scenario's episodes.
    ///
    /// In clusters too large for the full model they are longer, with fewer crashes.
    func episodes(_ scenario: Scenario, _ sizes: Scenario.Sizes, seed: UInt64) -> [Episode] {
        var sizes = sizes
        let isLarge = (sizes.nodes ?? 0) > Model.full.nodes.upperBound
        if isLarge, scenario == .crash { sizes.cases = sizes.cases ?? Self.crashesUsual }
        var episodes = scenario.episodes(sizes, seed: seed)
        if isLarge, scenario == .crash {
            for index in episodes.indices {
                episodes[index].milliseconds = Self.millisecondsLarge
            }
        }
        return episodes
    }

    /// Runs an episode with one set of rules.
    ///
    /// Returns the measurements and the faults that happened.
    package func run(
        _ episode: Episode,
        by preset: Preset
    ) -> (seen: Observations, faults: FaultCounts) {
        switch self {
        case .full: episode.run(by: preset)
        case .compact: CompactWorld(episode, preset).run()
        }
    }
}
