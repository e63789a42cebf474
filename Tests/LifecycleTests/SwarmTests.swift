import Seeds
import Testing

@Suite("Simulated swarms")
struct SwarmTests {
    private func world(
        _ seed: UInt64,
        _ change: (inout SwarmPlan) -> Void = { _ in }
    ) -> SwarmWorld {
        var plan = SwarmPlan()
        plan.seed = seed
        change(&plan)
        return SwarmWorld(plan)
    }

    /// Runs seeds and returns how often things happened in all of them.
    private func run(
        _ seeds: [UInt64],
        _ change: (inout SwarmPlan) -> Void = { _ in }
    ) -> [String: Int] {
        SwarmWorld.run(seeds.map { world($0, change) })
    }

    @Test("a swarm keeps its promises under frequent faults")
    func frequent() {
        // The first ones found a bug once.
        let figures = run([61, 251, 354, 880, 1000, 1, 2, 3])
        for fault in SwarmPlan.faults(managers: 1) { #expect(figures[fault.rawValue] ?? 0 > 0) }
        for name in ["joined", "left", "reports", "down", "returned"] {
            #expect(figures[name] ?? 0 > 0, "\(name)")
        }
    }

    @Test("the tasks of a lost node run elsewhere within 20 s")
    func takeover() {
        let figures = run(Seeds.of([17, 31, 154, 199])) {
            $0.faultMilliseconds = 40_000
            $0.seconds = 600
        }
        #expect(figures["takeovers"] ?? 0 > 0)
    }

    @Test("a node that was cut off for half a minute stops its replaced tasks within a second")
    func cut() {
        // Without further faults in this time.
        let world = world(1) { $0.faultMilliseconds = 1 << 40 }
        world.begin()
        // A leader gives nodes more time at first.
        world.advance(milliseconds: 60_000)
        world.strike(.cut, 0, for: 30_000)
        world.advance(milliseconds: 32_000)
        world.expectSound()
        #expect(world.figures["takeovers"] == 1 && world.figures["returned"] == 1)
        world.recover()
        world.expectSound()
    }

    @Test("a daemon that starts again goes on with its containers")
    func restart() {
        let world = world(1)
        world.begin()
        let before = world.containerCount
        world.strike(.kill, 0, for: 5_000)
        world.advance(milliseconds: 10_000)
        world.expectSound()
        #expect(world.containerCount == before)
        #expect(world.figures["down"] == nil)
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
