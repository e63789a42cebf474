import Base
import Names
import Seeds
import Testing

@Suite("One endpoint on two nodes")
struct CopiedEndpointTests {
    @Test(
        "it outlasts either node and its removal there, also if both add it at once",
        arguments: [0, 2_000],
        [0, 1]
    )
    func outlasts(pause: Int, first: Int) throws {
        for seed in Seeds.of(UInt64(1)...20) {
            for isKilled in [false, true] {
                let world = SyncWorld(seed: seed, machines: 3)
                world.machines[2].tasks = [SyncTask(number: 2, network: 1, service: nil)]
                for machine in world.machines {
                    world.start(machine)
                    world.advance(milliseconds: 400)
                }
                world.advance(milliseconds: 5_000)
                let endpoint = SyncTask(number: 1, network: 1, service: nil).endpoint
                func apply(_ change: Change, on index: Int, pause: Int) {
                    world.machines[index].daemon?.apply([change], at: world.now)
                    world.runControl(of: world.machines[index])
                    world.advance(milliseconds: pause)
                }
                func count() -> Int {
                    world.machines[2].daemon?.registry.records(
                        of: endpoint.name,
                        in: endpoint.network
                    )?.sets.first?.data.count ?? 0
                }
                apply(.addEndpoints([endpoint]), on: 0, pause: pause)
                apply(.addEndpoints([endpoint]), on: 1, pause: 2_000)
                if isKilled {
                    world.kill(world.machines[first])
                } else {
                    apply(.removeEndpoint(endpoint.id), on: first, pause: 0)
                }
                for step in 0..<60 {
                    try #require(count() == 1, "seed \(seed), step \(step), killed: \(isKilled)")
                    world.advance(milliseconds: 500)
                }
                apply(.removeEndpoint(endpoint.id), on: 1 - first, pause: 2_000)
                #expect(count() == 0, "seed \(seed)")
            }
        }
    }
}
