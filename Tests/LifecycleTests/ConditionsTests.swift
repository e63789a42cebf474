import Base
import Node
import Seeds
import SwarmCore
import Testing

@testable import Simulation

@Suite("Simulated swarms with distant nodes, loss and slow disks")
struct ConditionsTests {
    private static let seeds: [UInt64] = Seeds.of(1...36, atLeast: 9)

    /// Three managers and two workers with all their tasks, and a user who keeps writing.
    private func swarm(_ seed: UInt64) throws -> SwarmWorld {
        var plan = SwarmPlan()
        (plan.seed, plan.managers) = (seed, 3)
        let world = SwarmWorld(plan, under: Conditions(seed: seed, nodes: plan.nodes))
        for place in world.machines.indices { world.startDaemon(place) }
        world.advance(milliseconds: 100)
        world.command(.create(NewSwarm()), on: 0)
        try #require(world.wait(seconds: 60) { world.figures["create done"] == 1 })
        world.tend()
        world.schedule(.look, at: world.now)
        try #require(
            world.wait(seconds: 120) { world.figures["join done"] == 4 },
            "\(world.ending)"
        )
        #expect(world.figures["join refused"] == nil)
        world.createServices()
        try #require(world.wait(seconds: 120) { world.isWhole }, "\(world.ending)")
        world.checks.isBegun = true
        world.request()
        return world
    }

    @Test("all nodes join in their roles and stay ready, and no task is replaced", arguments: seeds)
    func steady(seed: UInt64) throws {
        let world = try swarm(seed)
        let containers = world.containerCount
        #expect(!world.wait(seconds: 120) { !world.isWhole }, "\(world.ending)")
        #expect(world.containerCount == containers)
        for name in ["down", "isolated", "unanswered"] {
            #expect(world.figures[name] == nil, "\(name)")
        }
        world.expectSound()
    }

    @Test(
        "across a restart of the leader, each change is answered and no node is down",
        arguments: seeds
    )
    func restart(seed: UInt64) throws {
        let world = try swarm(seed)
        let containers = world.containerCount
        world.strike(.kill, try #require(world.leadingPlace), for: 2_000)
        world.advance(milliseconds: 60_000)
        #expect(world.isWhole && world.containerCount == containers, "\(world.ending)")
        // Only the restarted node doubts its tasks, unless an election waits for slow disks.
        if world.conditions?.syncs.max() == 0 { #expect(world.figures["isolated"] == 1) }
        for name in ["down", "unanswered"] { #expect(world.figures[name] == nil, "\(name)") }
        world.expectSound()
    }

    @Test("a worker that needs 12 s to store its tasks stays ready", arguments: seeds)
    func slowOrders(seed: UInt64) throws {
        let world = try swarm(seed)
        world.advance(milliseconds: 30_000)
        world.machines[4].disk.orderSyncMilliseconds = 3_000
        world.strike(.kill, 4, for: 100)
        world.advance(milliseconds: 60_000)
        #expect(world.isWhole && world.figures["down"] == nil, "\(world.ending)")
        world.expectSound()
    }

    @Test("a worker whose disk hangs lists that and is down, until the write ends")
    func hangingOrders() throws {
        let world = try swarm(9)
        world.advance(milliseconds: 30_000)
        world.machines[4].disk.orderSyncMilliseconds = 15_000
        world.strike(.kill, 4, for: 100)
        #expect(world.wait(seconds: 32) { world.figures["down"] == 1 }, "\(world.ending)")
        let problems = try #require(world.machines[4].daemon).engine.problems.lasting
        #expect(problems.contains { $0.text.contains("more than 15 seconds") }, "\(problems)")
        world.machines[4].disk.orderSyncMilliseconds = nil
        #expect(world.wait(seconds: 120) { world.isWhole }, "\(world.ending)")
        world.expectSound()
    }

    @Test("within 30 s, a dead worker is down and a dead leader is replaced", arguments: seeds)
    func failures(seed: UInt64) throws {
        let world = try swarm(seed)
        // A new leader gives nodes more time.
        world.advance(milliseconds: 30_000)
        world.strike(.crash, 4, for: 600_000)
        #expect(world.wait(seconds: 30) { world.figures["down"] == 1 }, "\(world.ending)")
        let (old, leaders) = (try #require(world.leadingPlace), world.figures["leaders"])
        world.strike(.crash, old, for: 600_000)
        #expect(world.wait(seconds: 30) { world.figures["leaders"] != leaders }, "\(world.ending)")
        world.expectSound()
    }
}

extension SwarmWorld {
    fileprivate var isWhole: Bool {
        state.allServices.count >= plan.services && missing == nil
            && state.allNodes.count { $0.status.state == .ready } == plan.nodes
    }

    fileprivate var ending: String {
        "\(violation ?? missing ?? "")\n" + transcript.suffix(14).joined(separator: "\n")
    }

    /// Lets time pass until a condition holds; false if it does not.
    fileprivate func wait(seconds: Int, until holds: () -> Bool) -> Bool {
        for _ in 0..<seconds * 5 where violation == nil && !holds() { advance(milliseconds: 200) }
        return holds()
    }
}
