import Base
import Seeds
import SwarmCore
import Testing

@Suite("A node's tasks")
struct WorkTests {
    @Test("a task runs after all of its steps, and managers see Docker's messages")
    func life() {
        var world = WorkWorld(seed: 1, faults: .none)
        let task = SwarmTask.fake(1)
        world.add(task)
        world.run(milliseconds: 1_000)
        #expect(world.status(task) == "running started")
        #expect(world.tasks[task.id]?.status.container?.pid ?? 0 > 0)
        #expect(world.containers.values.map(\.isAtGate) == [false])
        #expect(world.announced == [task.id])
        world.want(task.id, .shutdown)
        world.run(milliseconds: 2_000)
        #expect(world.status(task) == "shutdown shutdown")
        #expect(world.wired.isEmpty && world.served.isEmpty && world.announced.isEmpty)
        // The container stays for its logs.
        #expect(world.containers.count == 1)
        world.reap()
        world.run(milliseconds: 1_000)
        #expect(world.containers.isEmpty)
        #expect(world.isOver == true)
        #expect(world.broken == [])
    }

    @Test(
        "a restored swarm learns of the end of a task that was stopped or deleted",
        arguments: [false, true]
    )
    func restored(isDeleted: Bool) {
        var world = WorkWorld(seed: 1, faults: .none)
        let task = SwarmTask.fake(1)
        world.add(task)
        world.run(milliseconds: 1_000)
        let backup = world.tasks[task.id] ?? task
        world.want(task.id, .shutdown)
        world.run(milliseconds: 2_000)
        if isDeleted { world.reap() }
        world.add(backup)
        world.run(milliseconds: 2_000)
        #expect(world.tasks[task.id]?.observed.isTerminal == true)
    }

    @Test("the exit code decides how a task ends")
    func exits() {
        var world = WorkWorld(seed: 2, faults: .none)
        let (good, bad) = (SwarmTask.fake(1), SwarmTask.fake(2))
        world.add(good)
        world.add(bad)
        world.run(milliseconds: 1_000)
        world.exit(good.id, code: 0)
        world.exit(bad.id, code: 1)
        world.run(milliseconds: 1_000)
        #expect(world.status(good) == "complete finished")
        #expect(world.status(bad) == "failed started: task: non-zero exit (1)")
        #expect(world.tasks[bad.id]?.status.container?.exitCode == 1)
        #expect(world.broken == [])
    }

    @Test(
        "a task whose end has no event is reported within 30 seconds",
        arguments: [
            ("exit", "failed started: task: non-zero exit (137)"),
            ("health", "failed started: unhealthy container: no db"),
            ("removal", "failed started: No such container: web.1.t1001"),
        ]
    )
    func lostEvent(cause: String, status: String) {
        var world = WorkWorld(seed: 2, faults: .none)
        let (task, other) = (SwarmTask.fake(1), SwarmTask.fake(2))
        world.add(task)
        world.add(other)
        world.run(milliseconds: 1_000)
        world.faults.lostEvents = 100
        switch cause {
        case "exit": world.exit(task.id, code: 137)
        case "health": world.setHealth(task.id, .unhealthy(output: "no db"))
        default: world.destroy(task.displayName)
        }
        world.run(milliseconds: 30_000)
        #expect(world.status(task) == status)
        #expect(world.status(other) == "running started")
        #expect(world.announced == [other.id] && world.broken == [])
    }

    @Test("the page and the log do not show what a health check has printed")
    func checkOutput() {
        var task = SwarmTask.fake(1)
        task.status.error = "unhealthy container: wrong password abc"
        #expect(task.problem == "unhealthy container")
    }

    @Test("a running task outlasts failures to connect it again, and shows their cause")
    func adoptedOnFullDisk() {
        var world = WorkWorld(seed: 2, faults: .none)
        let (old, new) = (SwarmTask.fake(1), SwarmTask.fake(2))
        world.add(old)
        world.run(milliseconds: 1_000)
        world.faults.isDiskFull = true
        world.restartDaemon()
        world.run(milliseconds: 1_000)
        world.add(new)
        world.run(milliseconds: 600_000)
        let cause = "starting the task's resolver failed: no space left"
        #expect(world.status(old) == "running started: \(cause)")
        #expect(world.status(new) == "failed starting: \(cause)")
        #expect(world.retries == ["task \(old.displayName): \(cause)"])
        world.faults.isDiskFull = false
        world.run(milliseconds: 31_000)
        #expect(world.retries == [])
        #expect(world.status(old) == "running started")
        #expect(world.containers[old.displayName]?.isRunning == true && world.broken == [])
    }

    @Test("a task's secrets are removed when its container is removed at the engine")
    func removedAtEngine() {
        var world = WorkWorld(seed: 2, faults: .none)
        let task = SwarmTask.fake(1)
        world.add(task)
        world.run(milliseconds: 1_000)
        #expect(world.folders == [task.id])
        world.destroy(task.displayName)
        world.run(milliseconds: 1_000)
        #expect(world.folders == [])
    }

    @Test("a task that is to be ready waits before its start")
    func ready() {
        var world = WorkWorld(seed: 3, faults: .none)
        let task = SwarmTask.fake(1, desired: .ready)
        world.add(task)
        world.run(milliseconds: 1_000)
        #expect(world.status(task) == "ready prepared")
        world.want(task.id, .running)
        world.run(milliseconds: 1_000)
        #expect(world.status(task) == "running started")
    }

    @Test("an image that is not there rejects every task that waits for it, after one pull")
    func noImage() {
        var work = Work()
        let tasks = (1...3).map { SwarmTask.fake($0) }
        work.handle(.assigned([]), at: .zero)
        work.handle(.connected, at: .zero)
        work.handle(.listed(1, []), at: .zero)
        work.handle(.changed(tasks, deleted: []), at: .zero)
        let pulls = work.steps().filter { $0.step == .pull }
        #expect(pulls.count == 1)
        let failure = Work.Failure(.final, "No such image: nosuchimage:v1")
        if let pull = pulls.first { work.handle(.ended(pull.id, .failed(failure)), at: .zero) }
        for task in tasks {
            #expect(work.status(of: task.id)?.state == .rejected)
            #expect(work.status(of: task.id)?.message == "preparing")
            #expect(work.status(of: task.id)?.error == "No such image: nosuchimage:v1")
        }
    }

    @Test("a problem of a running task is reported, and the task goes on")
    func problem() {
        var world = WorkWorld(seed: 4, faults: .none)
        let task = SwarmTask.fake(1)
        world.add(task)
        world.feed(.noted(task.id, problem: "port 8080/tcp: held by nginx"))
        world.run(milliseconds: 1_000)
        #expect(world.status(task) == "running started: port 8080/tcp: held by nginx")
        #expect(world.tasks[task.id]?.status.ports.map(\.published) == [30_000])
        world.feed(.noted(task.id, problem: ""))
        world.run(milliseconds: 1_000)
        #expect(world.status(task) == "running started")
        #expect(world.broken == [])
    }

    @Test("after a restart of the daemon, a problem does not hide a task's own ports")
    func ports() {
        var work = Work()
        var task = SwarmTask.fake(1)
        task.status.state = .running
        task.status.ports = [PortConfig(target: 80, published: 30_000)]
        work.handle(.assigned([task]), at: .zero)
        work.handle(.noted(task.id, problem: "port 8080/tcp: held by nginx"), at: .zero)
        #expect(work.status(of: task.id)?.error == "port 8080/tcp: held by nginx")
        #expect(work.status(of: task.id)?.ports == task.status.ports)
    }

    @Test("a task is stopped a second after its drain, and at once after the node was isolated")
    func drained() {
        for isIsolated in [false, true] {
            var world = WorkWorld(seed: 4, faults: .none)
            let task = SwarmTask.fake(1)
            world.add(task)
            world.run(milliseconds: 10_000)
            #expect(world.status(task) == "running started")
            for change in isIsolated ? [true, false] : [] { world.feed(.isolated(change)) }
            world.want(task.id, .shutdown)
            world.run(milliseconds: 900)
            let isRunning = world.containers.values.contains { $0.isRunning }
            #expect(isRunning != isIsolated)
            world.run(milliseconds: 10_000)
            #expect(world.tasks[task.id]?.observed == .shutdown)
            #expect(world.broken == [])
        }
    }

    @Test(
        "a task is stopped once its drain is confirmed, after a second with older nodes, or at the timeout",
        arguments: [(true, 400), (false, 1_000), (nil, 5_000)] as [(Bool?, UInt64)]
    )
    func confirmed(isConfirmed: Bool?, milliseconds: UInt64) {
        var world = WorkWorld(seed: 4, faults: .none, confirmsDrains: true)
        let task = SwarmTask.fake(1)
        world.add(task)
        world.run(milliseconds: 10_000)
        world.want(task.id, .shutdown)
        world.run(milliseconds: 300)
        if let isConfirmed { world.feed(.drained(task.id, isConfirmed: isConfirmed)) }
        world.run(milliseconds: milliseconds - 310)
        #expect(world.containers.values.contains { $0.isRunning })
        world.run(milliseconds: 400)
        #expect(!world.containers.values.contains { $0.isRunning })
        #expect(world.broken == [])
    }

    @Test(
        "a task serves for the time of its drain, unless managers end that",
        arguments: [false, true]
    )
    func longDrain(isEnded: Bool) {
        var world = WorkWorld(seed: 4, faults: .none)
        let task = SwarmTask.fake(1)
        world.add(task)
        world.run(milliseconds: 10_000)
        world.want(task.id, .shutdown)
        world.feed(.drains([TaskDrain(task: task.id, milliseconds: 18_000)]))
        world.run(milliseconds: isEnded ? 5_000 : 17_900)
        #expect(world.announced.isEmpty && world.containers.values.contains { $0.isRunning })
        if isEnded { world.feed(.drains([])) }
        world.run(milliseconds: 600)
        #expect(!world.containers.values.contains { $0.isRunning } && world.broken == [])
    }

    @Test(
        "a dnsrr task drains while its successor is created, and returns unless it is stopped",
        arguments: [false, true]
    )
    func earlyDrain(isStopped: Bool) {
        var world = WorkWorld(seed: 4, faults: .none)
        var template = SwarmTask.fake(1).template.value
        template.endpoint.mode = .dnsrr
        let tasks = [SwarmTask.fake(1), .fake(2, desired: .ready)].map { fake in
            var task = SwarmTask(id: fake.id, meta: Meta(), template: Shared(template), slot: 1)
            (task.desired, task.status) = (fake.desired, fake.status)
            return task
        }
        world.add(tasks[0])
        world.run(milliseconds: 10_000)
        world.add(tasks[1])
        world.run(milliseconds: 1_500)
        #expect(world.announced.isEmpty && world.status(tasks[0]) == "running started")
        if isStopped { world.want(tasks[0].id, .shutdown) }
        world.run(milliseconds: isStopped ? 500 : 5_000)
        #expect(world.containers.values.contains { $0.isRunning } != isStopped)
        #expect(world.announced == (isStopped ? [] : [tasks[0].id]) && world.broken == [])
    }

    @Test("a node that leaves its swarm takes no tasks any more")
    func leaving() {
        var world = WorkWorld(seed: 4, faults: .none)
        let task = SwarmTask.fake(1)
        world.add(task)
        world.run(milliseconds: 10_000)
        world.feed(.leave)
        world.run(milliseconds: 20_000)
        #expect(world.containers.isEmpty)
        world.feed(.assigned([task]))
        world.run(milliseconds: 10_000)
        #expect(world.containers.isEmpty && world.work.isEmpty)
    }

    @Test("a task that waits for the engine says so until the engine is back")
    func away() {
        var work = Work()
        let task = SwarmTask.fake(1)
        work.handle(.disconnected("nothing answers"), at: .zero)
        work.handle(.assigned([task]), at: .zero)
        #expect(work.status(of: task.id)?.state == .accepted)
        #expect(work.status(of: task.id)?.error == "nothing answers")
        work.handle(.connected, at: .zero)
        #expect(work.status(of: task.id)?.error == "")
    }

    @Test("only so many steps run at once, and each end begins another one")
    func stepLimit() {
        var rules = Work.Rules()
        rules.stepsMax = 3
        var work = Work(rules)
        work.handle(.assigned([]), at: .zero)
        work.handle(.connected, at: .zero)
        work.handle(.listed(1, []), at: .zero)
        work.handle(.changed((1...10).map { SwarmTask.fake($0) }, deleted: []), at: .zero)
        work.end(.done)
        let steps = work.steps()
        #expect(steps.map(\.step) == Array(repeating: .create, count: 3))
        let sight = ContainerSight(id: "c", state: .created)
        if let first = steps.first { work.handle(.ended(first.id, .container(sight)), at: .zero) }
        #expect(work.steps().count == 1)
    }

    @Test("a task with a health check runs once it is healthy, and ends when it is unhealthy")
    func health() {
        var work = Work()
        let task = SwarmTask.fake(1)
        work.begin(task)
        work.end(.done)
        work.end(.container(ContainerSight(id: "c", state: .created)))
        work.end(.gated(ContainerSight(id: "c", state: .running(pid: 2, .starting))))
        for _ in ["wire", "serve", "release"] { work.end(.done) }
        #expect(work.steps().isEmpty)
        #expect(work.status(of: task.id)?.state == .starting)
        let container = Work.ListedContainer(task: task.id, id: "c")
        work.handle(.seen(container, .running(pid: 2, .healthy)), at: .zero)
        #expect(work.steps().map(\.step) == [.announce])
    }

    @Test(
        "health checks that ran at the gate count for nothing",
        arguments: [ContainerSight.Health.healthy, .unhealthy(output: "")]
    )
    func earlyHealth(early: ContainerSight.Health) throws {
        var work = Work()
        let task = SwarmTask.fake(1)
        func sight(_ health: ContainerSight.Health) -> ContainerSight {
            ContainerSight(id: "c", state: .running(pid: 2, health))
        }
        work.begin(task)
        work.end(.done)
        work.end(.container(ContainerSight(id: "c", state: .created)))
        work.end(.gated(sight(early)))
        for _ in ["wire", "serve"] { work.end(.done) }
        work.end(.container(sight(.outdated)))
        #expect(work.steps().isEmpty)
        #expect(work.status(of: task.id)?.state == .starting)
        #expect(work.nextWake?.moment == Moment.zero.advanced(milliseconds: 1_000))
        let now = try #require(work.nextWake?.moment)
        work.wake(at: now)
        let look = try #require(work.steps().first)
        work.handle(.ended(look.id, .container(sight(.healthy))), at: now)
        #expect(work.steps().map(\.step) == [.announce])
    }

    @Test("a long step ends at its limit, and the engine is asked before the next attempt")
    func limit() throws {
        var rules = Work.Rules()
        rules.surveyMilliseconds = 2 * rules.engineMilliseconds
        var work = Work(rules)
        let task = SwarmTask.fake(1)
        work.begin(task)
        work.end(.done)
        #expect(work.steps().map(\.step) == [.create])
        work.wake(at: try #require(work.nextWake?.moment))
        #expect(work.steps().isEmpty)
        work.wake(at: try #require(work.nextWake?.moment))
        #expect(work.steps().map(\.step) == [.look(container: task.displayName)])
    }

    @Test(
        "with faults at every step, no promise breaks and nothing is left in the end",
        arguments: Seeds.of(0..<10)
    )
    func faults(group: Int) {
        for seed in (group * 10)..<(group * 10 + 10) {
            var world = WorkWorld(seed: UInt64(seed), faults: .many)
            world.faults.lateExits = 15
            world.live(turns: 60)
            world.faults = .none
            // Whatever is wanted runs in the end, or was replaced by the orchestrator.
            world.run(milliseconds: 400_000)
            let unsettled = world.tasks.values.filter {
                $0.desired == .running && !$0.observed.isTerminal && $0.observed != .running
            }
            #expect(unsettled.isEmpty, "seed \(seed)")
            let running = world.containers.values.filter { $0.isRunning }
            let shown = world.tasks.values.filter { $0.observed == .running }
            #expect(Set(shown.map(\.id)) == Set(running.map(\.task)), "seed \(seed)")
            for id in world.tasks.keys.sorted() { world.want(id, .shutdown) }
            world.run(milliseconds: 400_000)
            world.reap()
            world.run(milliseconds: 400_000)
            #expect(world.broken == [], "seed \(seed)")
            #expect(world.tasks.isEmpty, "seed \(seed)")
            #expect(world.containers.isEmpty, "seed \(seed)")
            #expect(world.isOver == true, "seed \(seed)")
            let ties = world.wired.union(world.served).union(world.announced)
            #expect(ties.isEmpty, "seed \(seed)")
        }
    }
}

extension WorkWorld {
    var isOver: Bool { work.isEmpty }

    func status(_ task: SwarmTask) -> String {
        guard let status = tasks[task.id]?.status else { return "deleted" }
        return "\(status.state.name) \(status.message)"
            + (status.error.isEmpty ? "" : ": \(status.error)")
    }

    /// Users, managers, processes and faults, at random.
    fileprivate mutating func live(turns: Int) {
        for turn in 1...turns {
            let ids = tasks.keys.sorted()
            let some = ids.isEmpty ? nil : ids[Int(generator.below(UInt32(ids.count)))]
            switch (generator.below(12), some) {
            case (0...4, _): add(.fake(turn, desired: chance(20) ? .ready : .running))
            case (5, let id?): want(id, .running)
            case (6, let id?): want(id, chance(50) ? .shutdown : .remove)
            case (7, let id?): exit(id, code: chance(50) ? 0 : 1)
            case (8, _): stopEngine(containersEnd: chance(50))
            case (9, _): restartDaemon()
            case (10, _):
                let names = containers.keys.sorted()
                if chance(30), let name = names.first { destroy(name) }
            case (11, let id?) where chance(30):
                if let name = tasks[id]?.displayName, containers[name]?.isRunning == true {
                    restart(name)
                }
            case (11, _) where chance(30): adopt(.fake(turn), isRunning: chance(70))
            case (11, _) where chance(30): faults.isDiskFull.toggle()
            default: reap()
            }
            run(milliseconds: UInt64(generator.below(400)))
        }
    }
}

extension Work {
    struct Begun {
        let id: StepID
        let step: Step
    }

    /// Takes all outputs, answers the reports and returns the steps.
    fileprivate mutating func steps() -> [Begun] {
        var steps: [Begun] = []
        while let output = next() {
            switch output {
            case .begin(let id, let step, _): steps.append(Begun(id: id, step: step))
            case .report(let number, _): handle(.reported(number), at: .zero)
            case .list, .survey, .cancel, .attach, .standalone, .drain: break
            }
        }
        return steps
    }

    fileprivate mutating func begin(_ task: SwarmTask) {
        handle(.assigned([task]), at: .zero)
        handle(.connected, at: .zero)
        handle(.listed(1, []), at: .zero)
    }

    /// Ends the only step that was begun.
    fileprivate mutating func end(_ end: StepEnd) {
        guard let step = steps().first else { return }
        handle(.ended(step.id, end), at: .zero)
    }
}

extension SwarmTask {
    /// A task of a service whose image is always the same.
    static func fake(_ number: Int, desired: TaskState = .running) -> SwarmTask {
        var template = TaskTemplate()
        var spec = ContainerSpec()
        spec.image = "box:1"
        template.spec.runtime = .container(spec)
        template.serviceAnnotations.name = "web"
        guard let id = TaskID("t\(1_000 + number)") else { preconditionFailure("no id") }
        var task = SwarmTask(id: id, meta: Meta(), template: Shared(template), slot: UInt64(number))
        task.desired = desired
        task.status = TaskStatus(state: .assigned, message: "scheduler assigned task to node")
        return task
    }
}
