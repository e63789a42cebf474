import Seeds
import Testing

@Suite("Simulated swarms with an operator")
struct OperatorTests {
    private func world(_ seed: UInt64, defect: SwarmDefect? = nil) -> SwarmWorld {
        var plan = SwarmPlan()
        plan.seed = seed
        (plan.managers, plan.nodes) = seed % 4 == 0 ? (5, 7) : (3, 5)
        plan.faultMilliseconds = 10_000
        plan.hasOperators = true
        plan.defect = defect
        return SwarmWorld(plan)
    }

    @Test("whatever commands overlap and crash, the manual's procedures end in a healthy swarm")
    func operations() {
        var figures: [String: Int] = [:]
        for seed: UInt64 in Seeds.of(1...12, atLeast: 6) {
            figures.merge(SwarmWorld.run([world(seed)])) { $0 + $1 }
        }
        let commands = ["create", "join", "leave", "unlock", "recover", "restore", "reconnect"]
        for name in commands.map({ "\($0) done" }) + ["role", "backups", "new roots", "minorities"]
        {
            #expect(figures[name] ?? 0 > 0, "\(name)")
        }
    }

    @Test(
        "seeds find the mistakes of earlier builds",
        arguments: [
            (SwarmDefect.staleIdentity, "has another state", 1),
            (SwarmDefect.joinAfterLeave, "is a member all the same", 1),
        ]
    )
    func defects(_ defect: SwarmDefect, _ text: String, seed: Int) {
        #expect(SwarmWorld.finds(text, first: seed) { world($0, defect: defect).afterRun() })
    }

    @Test("the same seed gives the same run")
    func deterministic() {
        let transcripts = ([3, 3, 4] as [UInt64]).map { seed in
            let world = world(seed)
            world.run()
            return world.transcript
        }
        #expect(transcripts[0] == transcripts[1])
        #expect(transcripts[0] != transcripts[2])
    }
}
