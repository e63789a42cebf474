import Node
import Seeds
import SwarmCore
import Testing

@Suite("Simulated swarms with wrong clocks and a new root")
struct ClockTests {
    private func run(_ seed: UInt64, defect: SwarmDefect? = nil) -> SwarmWorld {
        var plan = SwarmPlan()
        (plan.seed, plan.managers, plan.hasWrongClocks, plan.defect) = (seed, 3, true, defect)
        plan.services = 1
        let world = SwarmWorld(plan)
        world.runWithWrongClocks()
        return world
    }

    @Test("a minute after the clocks are right, nodes are ready and schedules follow the calendar")
    func seeds() {
        var count = 0
        for seed: UInt64 in Seeds.of(1...24, atLeast: 3) {
            let world = run(seed)
            world.expectSound()
            count += world.figures["own certificates", default: 0]
        }
        #expect(count > 0)
    }

    @Test(
        "seeds find the mistakes of earlier builds",
        arguments: [
            (SwarmDefect.jumpingTime, "has passed faster", 2), (.noNegativeAge, "is not ready", 3),
        ]
    )
    func defects(_ defect: SwarmDefect, _ text: String, seed: Int) {
        #expect(SwarmWorld.finds(text, first: seed) { run($0, defect: defect) })
    }

    @Test(
        "a node that crashes before it has stored a certificate of the new root returns",
        arguments: [nil, SwarmDefect.unconfirmedRoot]
    )
    func rotation(defect: SwarmDefect?) throws {
        var plan = SwarmPlan()
        (plan.managers, plan.defect) = (3, defect)
        let world = SwarmWorld(plan)
        world.begin()
        let (machine, root) = (world.machines[4], world.state.cluster?.value.rootCA.certificate)
        machine.disk.isFull = true
        world.perform(.root, on: 0)
        world.advance(milliseconds: 5_000)
        world.strike(.crash, 4, for: 1_000)
        machine.disk.isFull = false
        world.advance(milliseconds: 10_000)
        #expect(world.state.cluster?.value.rootCA.certificate != root)
        #expect(machine.isIsolated == (defect != nil))
    }
}
