import Seeds
import Testing

@Suite("Simulated swarms with local builds")
struct BuildTests {
    private func world(_ seed: UInt64, defect: SwarmDefect? = nil) -> SwarmWorld {
        var plan = SwarmPlan()
        (plan.seed, plan.managers, plan.hasBuilds, plan.defect) = (seed, 3, true, defect)
        (plan.replicas, plan.faultMilliseconds) = (1, 12_000)
        return SwarmWorld(plan)
    }

    @Test("a service runs the build that was deployed, and that build stays")
    func seeds() {
        let figures = SwarmWorld.run(Seeds.of(1...30, atLeast: 12).map { world($0) })
        for name in [
            "copies", "older builds", "lost builds", "labels sent back", "builds before a digest",
            "builds after a digest",
        ] {
            #expect(figures[name] ?? 0 > 0, "\(name)")
        }
    }

    @Test(
        "seeds find a planted mistake",
        arguments: [
            (SwarmDefect.unheldBuild, "no machine has", 1), (.editAsDeploy, "by accident", 6),
            (.unrecordedOrigin, "failed question", 4),
        ]
    )
    func planted(defect: SwarmDefect, text: String, seed: Int) {
        #expect(SwarmWorld.finds(text, first: seed) { world($0, defect: defect).afterRun() })
    }
}
