import FoundationEssentials
import Testing

/// `WAGGLE_SEEDS=FIRST-LAST` runs other seeds.
@Suite("Simulated swarms with an operator")
struct OperatorTests {
    private static var seeds: [UInt64] {
        let given = ProcessInfo.processInfo.environment["WAGGLE_SEEDS"] ?? ""
        let ends = given.split(separator: "-").compactMap { UInt64($0) }
        return Array(ends.count == 2 && ends[0] <= ends[1] ? ends[0]...ends[1] : 1...12)
    }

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
        for seed in Self.seeds { figures.merge(SwarmWorld.run([world(seed)])) { $0 + $1 } }
        let commands = ["create", "join", "leave", "unlock", "recover", "restore", "reconnect"]
        for name in commands.map({ "\($0) done" }) + ["role", "backups", "new roots", "minorities"]
        {
            #expect(figures[name] ?? 0 > 0, "\(name)")
        }
    }

    @Test(
        "seeds find the mistakes of earlier builds",
        arguments: [
            (SwarmDefect.staleIdentity, "has another state"),
            (SwarmDefect.joinAfterLeave, "is a member all the same"),
        ]
    )
    func defects(_ defect: SwarmDefect, _ text: String) {
        let seed = (1...24).first { seed in
            let world = world(UInt64(seed), defect: defect)
            world.run()
            return world.violation?.contains(text) == true
        }
        #expect(seed != nil)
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
