import Gossip
import Seeds
import Simulation
import Testing

@Suite("Simulation: distant and lossy gossip")
struct DistanceTests {
    private static let seeds: [UInt64] = Seeds.of(1...40, atLeast: 8)

    private func run(_ seed: UInt64, nodes: Int, _ preset: Preset = .waggle) -> Observations {
        let report = RunReport(.distance, .init(nodes: nodes), seed: seed, presets: [preset])
        #expect(report.isGood)
        return report.results[0].seen
    }

    @Test(
        "no healthy member is suspected in ten minutes, and a crash is found within 30 s",
        arguments: seeds,
        [2, 3, 4, 12]
    )
    func members(seed: UInt64, nodes: Int) {
        let seen = run(seed, nodes: nodes)
        #expect(seen.wronglyDegraded == 0 && seen.falseDeaths == 0)
        #expect(seen.falseSuspicions == 0 && seen.reportedAsBlocked == 0)
        #expect(seen.crashesMissed == 0 && seen.firstDead.count == 1)
        #expect(seen.firstDead.largest + seen.deadEverywhere.largest < 30_000_000)
    }

    @Test("with fixed times for probes, healthy members are suspected")
    func fixedTimes() throws {
        let preset = try #require(Preset.named("without-patient-probes"))
        #expect((1...8).contains { run($0, nodes: 4, preset).falseSuspicions > 0 })
    }

    @Test("no record of a running node is lost while others come and go", arguments: seeds)
    func tables(seed: UInt64) {
        var sizes = TableScenario.Sizes()
        (sizes.nodes, sizes.records, sizes.seconds) = (8, 80, 60)
        let report = TableReport(.distance, sizes, seed: seed, presets: [.waggle])
        #expect(report.invariants.filter { $0.violations > 0 } == [])
        let seen = report.results[0].seen
        #expect(seen.falseDeaths == 0 && seen.hiddenNanoseconds == 0)
        #expect(seen.settled.largest < 30_000)
    }

    @Test("a node that is only starved blames no firewall", arguments: 1...4 as ClosedRange<UInt64>)
    func starved(seed: UInt64) {
        let report = RunReport(
            .starvation,
            .init(nodes: 4, cases: 2),
            seed: seed,
            presets: [.waggle]
        )
        #expect(report.results[0].seen.reportedAsBlocked == 0)
    }
}
