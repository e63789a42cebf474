import Seeds
import Testing

@Suite("Simulated swarms with calls and problems")
struct CallAndProblemTests {
    private func world(_ seed: UInt64, defect: SwarmDefect? = nil) -> SwarmWorld {
        var plan = SwarmPlan()
        (plan.seed, plan.managers, plan.defect) = (seed, 3, defect)
        (plan.replicas, plan.seconds, plan.faultMilliseconds) = (1, 180, 20_000)
        let world = SwarmWorld(plan)
        world.nodeCalls.isOn = true
        return world
    }

    @Test(
        "every call ends, and every lasting problem reaches every manager and ends with its cause"
    )
    func seeds() {
        let figures = SwarmWorld.run(Seeds.of(1...30, atLeast: 3).map { world($0) })
        for name in [
            "direct calls", "forwarded calls", "early calls", "failed calls", "listed problems",
            "ended problems",
        ] {
            #expect(figures[name] ?? 0 > 0, "\(name)")
        }
    }

    @Test(
        "seeds find a planted mistake",
        arguments: [
            (SwarmDefect.droppedEarlyCall, "fails without a fault", 2),
            (.endlessProblem, "outlasts its cause", 1),
            (.problemsOnlyInHello, "is unknown to a manager", 2),
        ]
    )
    func planted(defect: SwarmDefect, text: String, seed: Int) {
        #expect(SwarmWorld.finds(text, first: seed) { world($0, defect: defect).afterRun() })
    }
}
