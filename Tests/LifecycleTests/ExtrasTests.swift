import Node
import Seeds
import SwarmCore
import Testing

@Suite("Simulated swarms with today's versions and labels")
struct ExtrasTests {
    private func world(_ seed: UInt64, managers: Int) -> SwarmWorld {
        var plan = SwarmPlan()
        (plan.seed, plan.managers) = (seed, managers)
        return SwarmWorld(plan)
    }

    @Test("a swarm has the newest rules and nodes from its start", arguments: [1, 3])
    func versions(managers: Int) {
        let world = world(1, managers: managers)
        world.begin()
        #expect(world.state.rulesVersion == .newest)
        #expect(Set(world.state.allNodes.map(\.level)) == [.current])
    }

    @Test("a node keeps a status that managers do not have yet when they send its tasks again")
    func unreported() throws {
        let world = world(1, managers: 1)
        world.begin()
        let machine = world.machines[0]
        let task = try #require(machine.engine.running.min().flatMap(world.state.task))
        world.strike(.manager, 0, for: 3_000)
        machine.engine.complete(task)
        world.postEvents(of: 0)
        world.advance(milliseconds: 2_000)
        var stored: Set<TaskState?> = []
        for _ in 0..<5_000 {
            stored.insert(machine.folder.orders.assignment?.tasks[task.id]?.observed)
            world.advance(milliseconds: 1)
        }
        #expect(stored == [.complete])
        #expect(world.state.task(task.id)?.observed == .complete)
    }

    @Test("seeds choose schedules, start order, limited ports and versions", arguments: [1, 3])
    func seeds(managers: Int) {
        var figures: [String: Int] = [:]
        for seed: UInt64 in Seeds.of([158, 220] + Array(6...25), atLeast: 2) {
            figures.merge(SwarmWorld.run([world(seed, managers: managers)])) { $0 + $1 }
        }
        for name in ["runs", "ordered", "limited", "mixed"] {
            #expect(figures[name] ?? 0 > 0, "\(name)")
        }
    }
}
