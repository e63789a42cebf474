import Base
import Seeds
import SwarmCore
import Testing

@Suite("Services that run short")
final class ShortfallTests {
    private var cluster: LedCluster

    init() throws { cluster = try LedCluster.withMarks() }

    private var listed: [Shortfall] { cluster.state.shortfalls(at: cluster.time) }

    private func create(
        _ name: String = "web",
        image: String = "app:1",
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> ServiceID {
        try cluster.makeService(name) { spec in
            spec.mode = .replicated(replicas: 2)
            spec.editContainer { $0.image = image }
            change(&spec)
        }
    }

    private func expectNone(
        for seconds: Int,
        sourceLocation: SourceLocation = #_sourceLocation
    ) throws {
        for second in 0..<seconds where listed.isEmpty || second == 0 {
            try cluster.pass(seconds: 1)
        }
        #expect(listed.map(\.text) == [], sourceLocation: sourceLocation)
    }

    /// What an operator can get wrong about a service, and the kind that has to be listed.
    private static let faults:
        [(kind: Shortfall.Kind, plant: @Sendable (inout ServiceSpec) -> Void)] = [
            (.crashing, { $0.editContainer { $0.image = "app:crash-0" } }),
            (.crashing, { $0.editContainer { $0.image = "app:crash-20" } }),
            (.crashing, { $0.editContainer { $0.image = "app:exit-2" } }),
            (.rejected, { $0.editContainer { $0.image = "app:reject" } }),
            (
                .unplaced,
                {
                    $0.task.resources = ResourceRequirements()
                    $0.task.resources?.reservations = Resources()
                    $0.task.resources?.reservations?.memoryBytes = 1 << 40
                }
            ),
            (.order, { $0.annotations.labels[ServiceLabel.after] = "nosuch" }),
            (
                .stopped,
                {
                    $0.editContainer { $0.image = "app:crash-1" };
                    $0.task.restart?.condition = .none
                }
            ),
        ]

    @Test(
        "what stays short is listed without a gap, and ends within a minute of its cause",
        arguments: Seeds.of(1...42 as ClosedRange<UInt64>, atLeast: 14)
    )
    func seeds(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        cluster.isForgetful = generator.next() % 3 == 0
        let current = try #require(cluster.state.cluster?.value)
        var settings = current.spec
        settings.taskHistoryMax = [2, 5, 5, 20][Int(generator.next() % 4)]
        try cluster.apply(.updateCluster(current.id, current.meta.version, settings))
        let fault = Self.faults[Int(seed) % Self.faults.count]
        var good = ServiceSpec()
        _ = try create("fine", image: "app:late-90")
        let id = try create { spec in
            if generator.next() % 3 == 0 { spec.mode = .global }
            (spec.task.restart, spec.update) = (RestartPolicy(), UpdateConfig())
            spec.task.restart?.delay = .seconds([0, 1, 5][Int(generator.next() % 3)])
            spec.update?.parallelism = 0
            good = spec
            fault.plant(&spec)
        }
        try expectNone(for: 55)
        // A loop shows at its first failure after the minute.
        try cluster.pass(seconds: 45)
        for _ in 0..<100 {
            try cluster.pass(seconds: 1)
            let listed = listed
            guard Set(listed.map(\.kind)) == [fault.kind],
                listed.allSatisfy({ $0.service == "web" })
            else {
                Issue.record("\(fault.kind): \(listed.map(\.text))")
                return
            }
        }
        try cluster.update(id) { $0 = good }
        try cluster.pass(seconds: 60)
        try expectNone(for: 10)
    }

    @Test(
        "work that takes its time is no problem",
        arguments: [
            "pull", "start", "stop", "after", "job", "done", "periodic", "zero", "drained", "once",
            "worker",
        ]
    )
    func patience(work: String) throws {
        let images = [
            "pull": "app:slow-200", "start": "app:late-200", "stop": "app:stubborn-150",
            "job": "app:exit-100",
            "done": "app:exit-1", "periodic": "app:exit-1", "once": "app:crash-90",
            "worker": "app:exit-50",
        ]
        if work == "after" { _ = try create("db", image: "app:late-200") }
        let id = try create(image: images[work] ?? "app:1") { spec in
            spec.task.restart = RestartPolicy()
            switch work {
            case "stop": spec.editContainer { $0.stopGracePeriod = .seconds(200) }
            case "after": spec.annotations.labels[ServiceLabel.after] = "db"
            case "job": spec.mode = .replicatedJob(concurrentMax: 1, completions: 2)
            case "done": spec.task.restart?.condition = .none
            case "periodic": spec.task.restart?.delay = .seconds(90)
            case "zero": spec.mode = .replicated(replicas: 0)
            case "drained": spec.mode = .global
            default: break
            }
        }
        try cluster.pass(seconds: 5)
        if work == "stop" { try cluster.update(id) { $0.task.forceUpdate += 1 } }
        if work == "drained", let node = try cluster.nodes(id).first {
            try cluster.update(node) { $0.availability = .drain }
            cluster.agents.away = [node]
        }
        try expectNone(for: 230)
    }

    @Test(
        "a copy of an image gets as much time as a pull, unless it has failed",
        arguments: [
            ("\(BuildStatus.copying(source: "a", bytes: 0))", 600),
            ("\(BuildStatus.unpacking)", 600),
            ("waiting for a copy of app from another node", 600),
            ("waiting for the last writer of its folder to stop", 600),
            ("\(BuildStatus.failed(source: "a", .stalled))", 60), ("cannot check the volume", 60),
        ]
    )
    func copy(error: String, seconds: Int) throws {
        let id = try create(image: "app:stuck")
        try cluster.pass(seconds: 5)
        for task in cluster.state.tasks(of: id) {
            try cluster.apply(
                .report(
                    task.id,
                    try #require(task.node),
                    TaskStatus(state: .preparing, error: error)
                )
            )
        }
        try expectNone(for: seconds - 5)
        try cluster.pass(seconds: 10)
        #expect(listed.map(\.cause) == ["web: 2 tasks do not run: \(error)"])
    }

    @Test(
        "one failure is no problem, whenever it comes",
        arguments: ["app:1", "app:slow-30", "app:slow-100"],
        [1, 28, 40, 56, 59, 61]
    )
    func singleFailure(image: String, age: Int) throws {
        let id = try create(image: image) {
            $0.mode = .replicated(replicas: 1)
            $0.task.restart = RestartPolicy()
        }
        var running: SwarmTask? { cluster.state.tasks(of: id).first { $0.observed == .running } }
        for _ in 0..<110 where running == nil { try cluster.pass(seconds: 1) }
        try expectNone(for: age)
        let task = try #require(running)
        try cluster.apply(
            .report(task.id, task.node ?? .none, TaskStatus(state: .failed, error: "exit 137"))
        )
        try expectNone(for: 170)
        #expect(running != nil)
    }

    @Test("a task that hangs has an unknown cause")
    func unknown() throws {
        _ = try create(image: "app:stuck")
        try expectNone(for: 590)
        try cluster.pass(seconds: 20)
        #expect(listed.map(\.cause) == ["web: 2 tasks do not run: cause unknown"])
    }

    @Test("a node that is down is listed with the services that wait for it")
    func down() throws {
        let db = try cluster.makeDatabase(label: "pinned")
        _ = (try create("agent") { $0.mode = .global }, try create())
        let home = try cluster.nodes(db)[0]
        cluster.agents.away = [home]
        try expectNone(for: 60)
        try cluster.pass(seconds: 40)
        #expect(listed.map(\.subject) == [.node("\(home)"), .service("agent"), .service("db")])
        #expect(
            listed.map(\.kind) == [.node, .node, .data]
                && listed[2].cause.contains("--no-copy db.1")
        )
    }

    @Test("a paused update is listed while the old tasks run")
    func paused() throws {
        let id = try create()
        try cluster.pass()
        try cluster.update(id) { $0.editContainer { $0.image = "app:reject" } }
        try cluster.pass(seconds: 70)
        #expect(listed.first?.kind == .update)
        try cluster.update(id) { $0.editContainer { $0.image = "app:2" } }
        try cluster.pass(seconds: 30)
        try expectNone(for: 5)
    }

    @Test("a move is no problem, unless its source fails at its end")
    func move() throws {
        let db = try cluster.makeDatabase(label: "pinned")
        let source = try cluster.nodes(db)[0]
        let target = cluster.otherNode(than: source)
        try cluster.change(.begin, to: target)
        for _ in 0..<20 {
            try expectNone(for: 5)
            try cluster.change(.renew, to: target)
        }
        for step in [VolumeChange.Step.install, .finish] { try cluster.change(step, to: target) }
        try expectNone(for: 55)
        try cluster.pass(seconds: 10)
        #expect(
            listed.count == 1 && listed.first?.cause.contains("has not marked its copy") == true
        )
        try cluster.mark(on: source)
        try expectNone(for: 20)
    }

    @Test("a stack's task whose data has left the swarm is listed within seconds")
    func removedHome() throws {
        let db = try cluster.makeDatabase(label: "pinned")
        let home = try cluster.nodes(db)[0]
        try expectNone(for: 70)
        cluster.agents.away.insert(home)
        try cluster.apply(.removeNode(home, isForced: true, blacklistUntil: .zero))
        try cluster.pass(seconds: 12)
        #expect(listed.map(\.kind) == [.data])
        #expect(listed.first?.cause.contains("move --no-copy db.1") == true)
        try cluster.change(.choose, to: cluster.otherNode(than: home))
        try expectNone(for: 70)
    }

    @Test("a drained node does not hide that another task's data has left", arguments: [0, 1])
    func removedBesideDrained(removed: Int) throws {
        let db = try cluster.makeDatabase(replicas: 2, label: "pinned")
        let homes = try cluster.nodes(db)
        try #require(Set(homes).count == 2)
        try cluster.update(homes[1 - removed]) { $0.availability = .drain }
        try expectNone(for: 12)
        cluster.agents.away.insert(homes[removed])
        try cluster.apply(.removeNode(homes[removed], isForced: true, blacklistUntil: .zero))
        try cluster.pass(seconds: 12)
        #expect(listed.map(\.kind) == [.data])
        #expect(listed.first?.cause.contains("has left the swarm") == true)
    }

    private func makeBackup(_ change: (inout ServiceSpec) -> Void = { _ in }) throws -> ServiceID {
        try cluster.makeDatabase("dump", label: "pinned") { spec in
            spec.mode = .replicatedJob(concurrentMax: 1, completions: 1)
            spec.annotations.labels[ServiceLabel.schedule] = "@yearly"
            spec.task.restart = RestartPolicy()
            spec.task.restart?.condition = .none
            spec.editContainer {
                ($0.image, $0.mounts) = ("dump:exit-1", $0.mounts + $0.mounts)
                ($0.mounts[0].isReadOnly, $0.mounts[1].source, $0.mounts[1].target) = (
                    true, "dumps", "/dumps"
                )
            }
            change(&spec)
        }
    }

    private func run(_ id: ServiceID) throws {
        let service = try #require(cluster.state.service(id))
        let job = try #require(ScheduledJob(service, in: cluster.state))
        try cluster.apply(.setJobStatus(id, job.status(ofRunDue: nil, at: cluster.time)))
    }

    @Test("a job is listed from a failed run until one succeeds")
    func failedRun() throws {
        let id = try makeBackup { $0.editContainer { $0.image = "dump:crash-1" } }
        try run(id)
        try cluster.pass(seconds: 5)
        #expect(listed.map(\.kind) == [.job])
        try run(id)
        #expect(listed.map(\.kind) == [.job])
        try cluster.update(id) { $0.editContainer { $0.image = "dump:exit-1" } }
        try run(id)
        #expect(listed.map(\.kind) == [.job])
        try cluster.pass(seconds: 5)
        try expectNone(for: 80)
    }

    @Test(
        "a run that blocks two others is listed, unless one has lasted half as long",
        arguments: [1, 100]
    )
    func hungRun(earlier: Int) throws {
        let id = try makeBackup { $0.editContainer { $0.image = "dump:exit-\(earlier)" } }
        try run(id)
        try expectNone(for: 110)
        try cluster.update(id) { spec in
            spec.annotations.labels[ServiceLabel.schedule] = "* * * * *"
            spec.editContainer { $0.image = "dump:1" }
        }
        try run(id)
        try expectNone(for: max(55, 2 * earlier - 5))
        try cluster.pass(seconds: 70)
        #expect(listed.map(\.cause) == ["dump: its run does not end, and has blocked the next two"])
        try cluster.update(id) { $0.task.forceUpdate += 1 }
        try expectNone(for: 50)
    }

    @Test(
        "three failures are listed until a stable run or an update, with any history and leader",
        arguments: Seeds.of(1...40 as ClosedRange<UInt64>, atLeast: 6)
    )
    func memory(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        cluster.isForgetful = seed % 2 == 0
        let current = try #require(cluster.state.cluster?.value)
        var settings = current.spec
        settings.taskHistoryMax = [0, 1, 5][Int(generator.below(3))]
        try cluster.apply(.updateCluster(current.id, current.meta.version, settings))
        let id = try create { $0.mode = .replicated(replicas: 1) }
        func fail(_ message: String = "started") throws {
            let task = try #require(cluster.state.tasks(of: id).first { $0.observed == .running })
            try cluster.apply(
                .report(
                    task.id,
                    task.node ?? .none,
                    TaskStatus(state: .failed, message: message, error: "exit 1")
                )
            )
        }
        for message in [OutsideStop.stopped.rawValue, OutsideStop.interrupted.rawValue, "started"] {
            try expectNone(for: 70)
            try fail(message)
        }
        let gaps = (0..<2).map { _ in 70 + Int(generator.below(40)) }
        for gap in gaps {
            try expectNone(for: gap)
            try fail()
        }
        for _ in 0..<(seed % 3 == 0 ? 1 : gaps.max() ?? 0) {
            #expect(listed.map(\.cause) == ["web: 1 task keeps ending: exit 1"])
            try cluster.pass(seconds: 3)
        }
        if seed % 3 == 0 {
            try cluster.update(id) { $0.task.forceUpdate += 1 }
        } else {
            try cluster.pass(seconds: 10)
        }
        try expectNone(for: 10)
    }

    private func end(_ id: ServiceID, by stop: OutsideStop?) throws {
        let task = try #require(cluster.state.tasks(of: id).first { $0.observed == .running })
        let status = TaskStatus(state: .failed, message: stop?.rawValue ?? "", error: "exit 1")
        try cluster.apply(.report(task.id, task.node ?? .none, status))
    }

    @Test(
        "reboots and stops from outside make no loop, not even together with one failure",
        arguments: Seeds.of(1...60 as ClosedRange<UInt64>, atLeast: 12)
    )
    func outsideStops(seed: UInt64) throws {
        var generator = SeededGenerator(seed: seed)
        let start = [0, 20, 70][Int(seed % 3)]
        let id = try create(image: "app:late-\(start)") { spec in
            spec.mode = .replicated(replicas: 1)
            if seed % 2 == 0 { spec.annotations.labels[ServiceLabel.projectNode] = "a" }
        }
        let failure = generator.below(8)
        for step in 0..<6 as Range<UInt64> {
            for _ in 0..<200
            where !cluster.state.tasks(of: id).contains(where: { $0.observed == .running }) {
                try expectNone(for: 1)
            }
            try expectNone(for: 1 + Int(generator.below(50)))
            try end(
                id,
                by: step == failure ? nil : generator.below(2) == 0 ? .stopped : .interrupted
            )
        }
        try expectNone(for: 200)
    }

    @Test("a loop that goes on after a reboot is listed again, with its own cause")
    func loopAfterReboot() throws {
        let id = try create(image: "app:crash-20") { $0.mode = .replicated(replicas: 1) }
        try cluster.pass(seconds: 10)
        try end(id, by: .interrupted)
        try cluster.pass(seconds: 100)
        #expect(listed.map(\.kind) == [.crashing])
    }

    @Test("a long restart delay after a reboot is not called a loop")
    func delayAfterReboot() throws {
        let id = try create { spec in
            spec.mode = .replicated(replicas: 1)
            spec.task.restart = RestartPolicy()
            spec.task.restart?.delay = .seconds(120)
        }
        try cluster.pass(seconds: 100)
        try end(id, by: .interrupted)
        try cluster.pass(seconds: 70)
        #expect(
            listed.map(\.cause) == [
                "web: 1 task does not run: it was interrupted by a restart, and waits for its restart delay"
            ]
        )
        try cluster.pass(seconds: 55)
        try expectNone(for: 70)
    }

    @Test(
        "what a deploy calls failed is listed at once",
        arguments: [("app:crash-1", 3), ("app:late-999", 135)]
    )
    func failedDeploy(image: String, seconds: Int) throws {
        _ = try create(image: image) { spec in
            spec.annotations.labels = [
                ServiceLabel.projectNode: "a", ServiceLabel.projectCheck: "10",
            ]
            spec.task.restart = RestartPolicy()
            spec.task.restart?.condition = .none
        }
        if seconds > 10 { try expectNone(for: seconds - 10) }
        try cluster.pass(seconds: 10)
        #expect(listed.map(\.kind) == [seconds > 10 ? .unhealthy : .stopped])
    }

    @Test(
        "a job that could not be placed is listed before it is due",
        arguments: ["constraint", "drained", "left behind"]
    )
    func nextRun(obstacle: String) throws {
        let home = try cluster.nodes(try cluster.makeDatabase(label: "pinned"))[0]
        let id = try makeBackup()
        try run(id)
        try expectNone(for: 70)
        switch obstacle {
        case "constraint": try cluster.update(id) { $0.constrain("node.labels.a==b") }
        case "drained": try cluster.update(home) { $0.availability = .drain }
        default:
            try cluster.apply(.removeNode(home, isForced: true, blacklistUntil: .zero))
            try cluster.change(.choose, to: cluster.otherNode(than: home))
        }
        try cluster.pass(seconds: 65)
        let cause = listed.first { $0.service == "dump" }?.cause ?? ""
        let texts = [
            "constraint": "not node.labels.a==b", "drained": "it is drained",
            "left behind": "move --no-copy dump.0",
        ]
        #expect(
            cause.hasPrefix("dump: its next run cannot start")
                && cause.contains(texts[obstacle] ?? "")
        )
    }

    @Test("a job is not listed while its node is drained or paused for less than a minute")
    func briefDrain() throws {
        let home = try cluster.nodes(try cluster.makeDatabase(label: "pinned"))[0]
        try run(try makeBackup())
        try expectNone(for: 70)
        try cluster.update(home) { $0.availability = .pause }
        try expectNone(for: 30)
        try cluster.update(home) { $0.availability = .active }
        try expectNone(for: 70)
        try cluster.update(home) { $0.availability = .drain }
        try expectNone(for: 50)
    }

    @Test("a node's problems leave the version alone that an update of it checks")
    func version() throws {
        let node = try #require(cluster.state.allNodes.first { $0.description != nil })
        var description = try #require(node.description)
        (description.problems, description.brokenPaths) = (
            ProblemList([Problem(.port, "port 80 is in use")]), ["10.0.0.2"]
        )
        description.problem = "no engine"
        try cluster.apply(.describeNode(node.id, description))
        #expect(cluster.state.node(node.id)?.description == description)
        try cluster.apply(.updateNode(node.id, node.meta.version, node.spec))
    }
}
