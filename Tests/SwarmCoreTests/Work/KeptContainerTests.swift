import Base
import Seeds
import Testing

@testable import SwarmCore

@Suite("A container that the tasks of a slot pass on")
struct KeptContainerTests {
    @Test(
        "through all faults, each task runs once and with its secrets, and the container lasts",
        arguments: Seeds.of(0...39 as ClosedRange<UInt64>, atLeast: 8)
    )
    func faults(group: UInt64) throws {
        for seed in (group * 10)..<(group * 10 + 10) {
            var world = WorkWorld(seed: seed, faults: .none)
            let first = SwarmTask.fake(100)
            world.add(first)
            world.run(milliseconds: 1_000)
            let container = try #require(world.containers.values.first?.id)
            world.faults = .many
            var last = world.passOn(first, turns: 50, destroys: seed % 5 == 0)
            world.faults = .none
            world.run(milliseconds: 400_000)
            last = world.follow(last)
            world.want(last.id, .running)
            world.run(milliseconds: 400_000)
            #expect(world.status(last) == "running started", "seed \(seed)")
            #expect(world.containers.values.map(\.user) == [last.id], "seed \(seed)")
            if seed % 5 != 0 {
                #expect(world.containers.values.map(\.id) == [container], "seed \(seed)")
            }
            world.want(last.id, .shutdown)
            world.run(milliseconds: 400_000)
            #expect(world.secrets.isEmpty, "seed \(seed)")
            world.reap()
            world.run(milliseconds: 400_000)
            #expect(world.broken == [], "seed \(seed)")
            #expect(world.containers.isEmpty && world.folders.isEmpty, "seed \(seed)")
            #expect(world.isOver == true, "seed \(seed)")
        }
    }
}

extension WorkWorld {
    /// Replaces a task, as the orchestrator does.
    fileprivate mutating func follow(_ old: SwarmTask) -> SwarmTask {
        // Ids have no order.
        let step = Int(old.restarts) + 1
        var new = SwarmTask.fake(100 + (step.isMultiple(of: 2) ? step : -step), desired: .ready)
        (new.slot, new.origin, new.restarts) = (old.slot, old.containerTask, old.restarts + 1)
        add(new)
        want(old.id, .shutdown)
        return new
    }

    /// Managers, the program and faults, at random; returns the slot's last task.
    fileprivate mutating func passOn(_ first: SwarmTask, turns: Int, destroys: Bool) -> SwarmTask {
        var last = first
        for _ in 0..<turns {
            let isRunning = containers[first.engineName]?.isRunning == true
            switch generator.below(12) {
            case 0, 1: last = follow(last)
            case 2...5: want(last.id, .running)
            case 6 where containers[first.engineName]?.isAtGate == false:
                exit(last.id, code: chance(50) ? 0 : 1)
            case 7: stopEngine(containersEnd: chance(50))
            case 8: restartDaemon()
            case 9 where destroys && chance(30): destroy(first.engineName)
            case 10 where isRunning && chance(30): restart(first.engineName)
            default: reap()
            }
            run(milliseconds: UInt64(generator.below(400)))
            if !destroys {
                #expect(!tasks.values.contains { $0.status.error.hasPrefix("No such container") })
            }
        }
        return last
    }
}
