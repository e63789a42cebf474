import Seeds
import SwarmCore
import Testing

@testable import Simulation

@Suite("Homes in a simulated swarm")
struct HomeSimulationTests {
    @Test("tasks keep to their data while nodes fail, leaders change and managers are upgraded")
    func seeds() {
        var kinds: Set<VolumeMark.Kind> = []
        for seed: UInt64 in Seeds.of(1...100, atLeast: 15) {
            var plan = ClusterPlan()
            (plan.seed, plan.nodes, plan.tasks, plan.isWild, plan.hasVolumes) = (
                seed, 5, 20, true, true
            )
            let world = ClusterWorld(plan)
            world.run()
            #expect(world.checks.violation?.text == nil, "seed \(seed)")
            kinds.formUnion(world.store.state.volumes.allRecords.map(\.mark.kind))
        }
        #expect(kinds.isSuperset(of: [.current, .diverged]))
    }
}
