import Base
import Seeds
import Testing

@Suite("Gossip's tables after a partition")
struct ReunionTests {
    /// Four machines at rest, each with a task on each network.
    private func swarm(_ seed: UInt64, networks: Int) -> SyncWorld {
        let world = SyncWorld(seed: seed, machines: 4)
        world.networkCount = networks
        for machine in world.machines {
            machine.tasks = (1..<world.networkCount).map {
                SyncTask(number: 1_000 + 300 * machine.place + $0, network: $0, service: 0)
            }
            world.start(machine)
            world.advance(milliseconds: 1_000)
        }
        world.expectRest(within: 6_000)
        world.advance(milliseconds: 20_000)
        return world
    }

    @Test(
        "a restarted daemon replaces its entries within 15 s, although its first events were lost"
    )
    func lostRestart() {
        for seed in Seeds.of(UInt64(1)...3) {
            let world = swarm(seed, networks: 80)
            world.stop(world.machines[0])
            world.advance(milliseconds: world.below(15_000))
            world.loss.datagrams = 90
            world.start(world.machines[0])
            world.advance(milliseconds: 500 + world.below(8_000))
            world.loss.datagrams = 0
            world.expectRest(within: 15_000)
        }
    }

    @Test("what changed on either side is known within 15 s, however many networks there are")
    func manyNetworks() {
        for seed in Seeds.of(UInt64(1)...6) {
            let world = swarm(seed, networks: [10, 80, 200][Int(seed % 3)])
            for machine in world.machines.suffix(1 + world.below(2)) { machine.side = 1 }
            let owner = world.machines[world.below(4)]
            let replaced = owner.tasks.shuffled(using: &world.generator).prefix(
                seed % 2 == 0 ? 2 : 60
            )
            for task in replaced { world.remove(task, from: owner) }
            world.advance(milliseconds: 1_000)
            for task in replaced { world.addTask(to: owner, network: task.network, service: 0) }
            world.advance(milliseconds: 2_000 + world.below(18_000))
            for machine in world.machines { machine.side = 0 }
            world.expectRest(within: 15_000)
        }
    }
}
