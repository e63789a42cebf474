import Base
import Names
import Testing

@Suite("The names of a swarm's silent node")
struct HeldNamesTests {
    private let world = SyncWorld(seed: 1, machines: 3)
    private var reader: SyncMachine { world.machines[0] }
    private var owner: SyncMachine { world.machines[2] }

    /// The only task of a service runs on a node that has been silent for 40 s.
    private func silence() throws -> SyncTask {
        for machine in world.machines {
            world.start(machine)
            world.advance(milliseconds: 1_000)
        }
        world.addTask(to: reader, network: 1, service: 1)
        let task = try #require(world.addTask(to: owner, network: 1, service: 0))
        world.expectRest(within: 3_000)
        trust(world.machines)
        owner.side = 1
        for _ in 0..<400 {
            world.advance(milliseconds: 100)
            try #require(condition(of: task) != nil)
        }
        #expect(condition(of: task) == .suspected)
        return task
    }

    private func trust(_ machines: [SyncMachine]) {
        guard let daemon = reader.daemon else { return }
        daemon.swarm.trustedNodes = Set(machines.map(\.address.address))
        daemon.handle(.swarm(daemon.swarm), at: world.now)
        world.runControl(of: reader)
    }

    private func condition(of task: SyncTask) -> Endpoint.Condition? {
        reader.daemon?.registry.allEndpoints(in: SyncWorld.names[1]).first { $0.id == task.id }?
            .condition
    }

    @Test("they stay as a last resort until the managers call the node down")
    func down() throws {
        let task = try silence()
        #expect(reader.backends["net1"]?[try #require(task.vip)] == [task.address])
        world.expectNoDrift()
        #expect(condition(of: task) == .suspected)
        trust([reader])
        #expect(condition(of: task) == nil)
    }

    @Test("they are as before once the node is back", arguments: [false, true])
    func back(restarts: Bool) throws {
        let task = try silence()
        if restarts { world.kill(owner) }
        owner.side = 0
        world.start(owner)
        for _ in 0..<600 {
            world.advance(milliseconds: 100)
            try #require(condition(of: task) != nil)
        }
        world.expectRest(within: 0)
    }

    @Test("a task that has ended meanwhile is never trusted again, and goes")
    func ended() throws {
        let task = try silence()
        world.remove(task, from: owner)
        owner.side = 0
        for _ in 0..<600 {
            world.advance(milliseconds: 100)
            try #require(condition(of: task) != .active)
        }
        world.expectRest(within: 0)
    }

    @Test("an address that another container gets leaves its old name")
    func taken() throws {
        let task = try silence()
        let other = try #require(world.machines[1].daemon)
        other.swarm.peers[SyncWorld.ids[1]] = [[1]: world.machines[1].peer(task.address)]
        other.handle(.swarm(other.swarm), at: world.now)
        world.runControl(of: world.machines[1])
        world.advance(milliseconds: 1_000)
        #expect(condition(of: task) == nil)
    }
}
