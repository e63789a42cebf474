import SwarmCore
import Testing

@Suite("Tasks at the gate")
struct GateTests {
    private let task = SwarmTask.fake(1)

    private func waiting() -> WorkWorld {
        var world = WorkWorld(seed: 1, faults: .none)
        world.faults.isUnready = true
        world.add(task)
        world.run(milliseconds: 60_000)
        return world
    }

    @Test("a container waits until its network is there, says why, and outlasts the daemon")
    func waits() {
        var world = waiting()
        #expect(world.status(task) == "starting starting: no gateway yet")
        #expect(world.retries == ["task \(task.displayName): its container waits for its networks"])
        world.faults.isUnready = false
        world.restartDaemon()
        world.run(milliseconds: 1_000)
        #expect(world.status(task) == "running started")
        #expect(world.containers.values.map(\.isAtGate) == [false])
        #expect(world.retries == [] && world.broken == [])
    }

    @Test("a gate that the container's profile refuses fails the task with that cause")
    func refused() {
        var world = waiting()
        world.exit(task.id, code: 125)
        world.run(milliseconds: 1_000)
        #expect(
            world.status(task).contains(
                "cannot wait for its networks (exit code 125); allow Unix sockets"
            )
        )
    }

    @Test(
        "a short program ends with its exit code, however late the engine tells it",
        arguments: [0, 3] as [Int32],
        [false, true]
    )
    func lateExit(code: Int32, restartsDaemon: Bool) {
        var world = WorkWorld(seed: 1, faults: .none)
        world.add(task)
        for _ in 0..<1_000 {
            if world.containers.values.contains(where: { $0.isRunning && !$0.isAtGate }) { break }
            world.run(milliseconds: 1)
        }
        world.exitUnnoticed(task.id)
        if restartsDaemon { world.restartDaemon() }
        world.run(milliseconds: 60_000)
        #expect(world.status(task) == "starting starting")
        #expect(world.retries.count == 1 && world.retries[0].hasSuffix("container's exit code"))
        world.exit(task.id, code: code)
        world.run(milliseconds: 1_000)
        let end = code == 0 ? "complete finished" : "failed started: task: non-zero exit (3)"
        #expect(world.status(task) == end)
        #expect(world.retries == [] && world.broken == [])
    }

    @Test("a task whose process cannot be found before its program has begun fails with that cause")
    func unreachable() {
        var world = waiting()
        world.exitUnnoticed(task.id)
        world.faults.isUnready = false
        world.run(milliseconds: 5_000)
        #expect(world.status(task).hasSuffix("networks failed: \(WorkWorld.noNamespace)"))
    }

    @Test(
        "a restart at the engine ends the task, and its program does not run again",
        arguments: ["events", "lost events", "no daemon"]
    )
    func restarted(way: String) {
        var world = WorkWorld(seed: 1, faults: .none)
        world.add(task)
        world.run(milliseconds: 1_000)
        if way == "lost events" { world.faults.lostEvents = 100 }
        world.restart(task.displayName)
        if way == "no daemon" { world.restartDaemon() }
        world.run(milliseconds: way == "lost events" ? 30_000 : 2_000)
        #expect(world.tasks[task.id]?.observed == .failed)
        #expect(world.containers.values.map(\.isRunning) == [false])
        #expect(world.announced == [] && world.broken == [])
    }

    @Test(
        "a task with a pause container ends, so that managers replace it",
        arguments: [false, true]
    )
    func replaced(isRunning: Bool) {
        var world = WorkWorld(seed: 1, faults: .none)
        world.adopt(task, isRunning: isRunning)
        world.run(milliseconds: 5_000)
        #expect(world.tasks[task.id]?.observed == (isRunning ? .failed : .rejected))
        #expect(!world.containers.values.contains(where: \.isRunning) && world.broken == [])
    }

    @Test("a job's task with a pause container runs on")
    func kept() {
        var world = WorkWorld(seed: 1, faults: .none)
        var task = task
        task.jobIteration = Version(1)
        world.adopt(task, isRunning: true)
        world.run(milliseconds: 5_000)
        #expect(world.status(task).hasPrefix("running") && world.announced == [task.id])
    }
}
