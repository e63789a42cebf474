import Base
import Seeds
import Testing

@testable import SwarmCore

@Suite("A project's tasks on a node with faults")
struct ProjectTaskTests {
    private func task() -> SwarmTask {
        var task = SwarmTask.fake(1)
        task.service = ServiceID("web")
        task.template = task.template.changed {
            $0.serviceAnnotations.labels[ServiceLabel.projectNode] = "a"
        }
        return task
    }

    @Test(
        "an unhealthy single replica ends only if another one follows",
        arguments: Seeds.of(1...100 as ClosedRange<UInt64>, atLeast: 8)
    )
    func unhealthy(seed: UInt64) throws {
        // Four faults in a row would fail the start, before the task could turn unhealthy.
        var world = WorkWorld(seed: seed, faults: .none)
        var (task, early) = (task(), EarlyStart())
        early.restartsMax = UInt32(seed % 3)
        task.restarts = UInt32(seed % 2)
        world.feed(.earlyStarts([try #require(task.service): early]))
        world.add(task)
        world.run(milliseconds: 600_000)
        try #require(world.tasks[task.id]?.observed == .running)
        world.faults = .many
        world.setHealth(task.id, .unhealthy(output: "no db"))
        world.run(milliseconds: 600_000)
        let isKept = task.restarts >= early.restartsMax
        #expect(world.tasks[task.id]?.isKeptUnhealthy == isKept)
        #expect(world.announced == (isKept ? [task.id] : []))
        world.setHealth(task.id, .healthy)
        world.run(milliseconds: 600_000)
        #expect(world.tasks[task.id]?.observed == (isKept ? .running : .failed))
        #expect(world.tasks[task.id]?.isKeptUnhealthy == false)
        #expect(world.broken == [])
    }

    @Test("a paused task leaves the names, and returns")
    func paused() {
        var world = WorkWorld(seed: 1, faults: .many)
        let task = task()
        world.add(task)
        for health in [ContainerSight.Health.unchecked, .paused, .unchecked] {
            world.setHealth(task.id, health)
            world.run(milliseconds: 600_000)
            #expect(world.announced == (health == .paused ? [] : [task.id]))
            #expect(
                world.tasks[task.id]?.observed == .running
                    && world.tasks[task.id]?.status.error
                        == (health == .paused ? SwarmTask.paused : "")
            )
        }
    }

    @Test(
        "an exit with 0 is a failure only after a restart",
        arguments: [nil, OutsideStop.stopped, .interrupted],
        [100, 60_000] as [UInt64]
    )
    func exit(signal: OutsideStop?, delay: UInt64) {
        var world = WorkWorld(seed: delay, faults: .none)
        let task = task()
        world.add(task)
        world.run(milliseconds: 1_000)
        if let signal { world.feed(.stopping(task.id, signal)) }
        world.run(milliseconds: delay)
        world.exit(task.id, code: 0)
        world.run(milliseconds: 10_000)
        let cause = delay < 10_000 ? signal : nil
        #expect(world.tasks[task.id]?.outsideStop == cause)
        #expect(world.tasks[task.id]?.observed == (cause == .interrupted ? .failed : .complete))
    }
}
