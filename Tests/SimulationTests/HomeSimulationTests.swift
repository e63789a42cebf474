import Seeds
import SwarmCore
import Testing

@testable import Simulation

@Suite("Homes in a simulated swarm")
struct HomeSimulationTests {
    @Test("tasks keep to their data while nodes fail, leaders change and moves are abandoned")
    func seeds() {
        var kinds: Set<Home.Place.Kind> = []
        for seed: UInt64 in Seeds.of(1...100, atLeast: 15) {
            var plan = ClusterPlan()
            (plan.seed, plan.nodes, plan.tasks, plan.isWild, plan.hasVolumes) = (
                seed, 5, 20, true, true
            )
            let world = ClusterWorld(plan)
            world.run()
            #expect(world.checks.violation?.text == nil, "seed \(seed)")
            let homes = world.store.state.homes.all
            #expect(!homes.contains { $0.move != nil })
            kinds.formUnion(homes.flatMap(\.others).map(\.kind))
        }
        #expect(kinds == [.earlier, .outdated, .unfinished])
    }
}
