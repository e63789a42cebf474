import DockerWire
import JSONWire
import Testing

@testable import SwarmCore

@Suite("One status for all readers")
final class ServiceStatusTests {
    private var cluster: LedCluster
    private let node: NodeID

    init() throws {
        cluster = try LedCluster.withMarks()
        cluster.agents.hasContainers = true
        node = try #require(NodeID("node-a"))
    }

    @discardableResult
    private func create(
        _ name: String,
        _ image: String,
        after: String? = nil,
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> ServiceID {
        let node = node
        return try cluster.makeService("shop_" + name) { spec in
            spec.mode = .replicated(replicas: 1)
            spec.annotations.labels[ServiceLabel.stack] = "shop"
            spec.annotations.labels[ServiceLabel.projectNode] = "\(node)"
            spec.annotations.labels[ServiceLabel.after] = after
            spec.editContainer { $0.image = image }
            spec.constrain("node.id==\(node)")
            spec.task.restart = RestartPolicy()
            change(&spec)
        }
    }

    private func report(
        _ id: ServiceID,
        _ state: TaskState,
        message: String = "",
        error: String = ""
    ) throws {
        for task in cluster.state.tasks(of: id) where task.isLive && task.hasStarted {
            var status = TaskStatus(state: state, message: message, error: error)
            status.container = task.status.container
            try cluster.apply(.report(task.id, node, status))
        }
    }

    // MARK: The table

    private static let table = """
        waiting    | waiting   | unplaced  | listed | created    | holds
        starting   | waiting   | -         | -      | running    | holds
        healthy    | running   | -         | -      | running    | releases
        unhealthy  | failed    | unhealthy | listed | running    | holds
        paused     | failed    | paused    | listed | paused     | holds
        restarting | waiting   | crashing  | listed | restarting | holds
        stopping   | failed    | -         | rests  | running    | holds
        lost       | waiting   | node      | listed | restarting | holds
        completed  | completed | -         | rests  | exited     | holds
        failed     | failed    | stopped   | listed | exited     | holds
        stopped    | failed    | stopped   | listed | exited     | holds
        """

    /// Brings the one slot of `shop_db` into a status.
    private func arrange(_ word: String) throws -> ServiceID {
        let images = [
            "starting": "late-900", "restarting": "crash-1", "stopping": "stubborn-900",
            "completed": "exit-1", "failed": "crash-1",
        ]
        let id = try create("db", "db:" + (images[word] ?? "1")) { spec in
            spec.editContainer { $0.stopGracePeriod = .seconds(900) }
            spec.task.restart?.condition = word == "restarting" ? .any : .none
            spec.task.restart?.delay = .seconds(900)
            if word == "lost" { spec.mode = .global }
            if word == "waiting" {
                spec.task.resources = ResourceRequirements()
                spec.task.resources?.reservations = Resources()
                spec.task.resources?.reservations?.memoryBytes = 1 << 40
            }
        }
        try cluster.pass(seconds: 12)
        switch word {
        case "unhealthy": try report(id, .running, error: SwarmTask.unhealthy)
        case "paused": try report(id, .running, error: SwarmTask.paused)
        case "stopped": try report(id, .complete, message: OutsideStop.stopped.rawValue)
        case "stopping": try cluster.apply(.setStopped(id, true))
        case "lost":
            cluster.disconnect(node)
            try cluster.pass(seconds: 25)
        default: break
        }
        try cluster.pass(seconds: 1)
        return id
    }

    @Test(
        "a status has its answer in the deploy, then in the doctor, on the page, in Compose and in the start order",
        arguments: table.split(separator: "\n")
    )
    func readers(row: Substring) throws {
        let expected = row.split { $0 == " " || $0 == "|" }.map(String.init)
        let id = try arrange(expected[0])
        let deploy = try #require(cluster.state.rollouts(ofStack: "shop", at: cluster.time).first)
        let web = try create("web", "web:1", after: "db") { $0.constrain(nil) }
        try cluster.pass(seconds: 70)
        let state = cluster.state
        let slot = try #require(ServiceStatus(deploy.service, in: state).slots.first)
        let listed = state.shortfalls(at: cluster.time)
        var manager = DockerNode()
        manager.managers = [
            DockerNode.Manager(id: node, address: "", isLeader: true, isReachable: true)
        ]
        let page = SwarmOverview(state, manager, shortfalls: listed).json(events: [])["services"]?
            .arrayValue?.first
        let found = [
            String("\(slot.status)".prefix { $0 != "(" }),
            deploy.rollout.phase.rawValue,
            listed.first { $0.service == "shop_db" }.map { "\($0.kind)" } ?? "-",
            page?["faultCount"] != 0 ? "listed" : page?["atRest"] == true ? "rests" : "-",
            state.slots(ofProject: "shop").first { $0.service.id == id }?.condition.rawValue ?? "",
            state.tasks(of: web).contains(where: \.hasStarted) ? "releases" : "holds",
        ]
        #expect(found == expected)
    }

    @Test("each container of Compose is found by its id, and by the short one")
    func ids() throws {
        let modes: [ServiceSpec.Mode] = [
            .replicated(replicas: 0), .replicated(replicas: 12), .global,
            .replicatedJob(concurrentMax: 3, completions: 3),
        ]
        for (number, mode) in modes.enumerated() {
            try create("s\(number)", "web:1") { $0.mode = mode }
        }
        try cluster.pass(seconds: 20)
        let ids = cluster.state.slots(ofProject: "shop").map(\.id)
        #expect(ids.count == 17)
        for id in ids {
            for text in [id, String(id.prefix(12))] {
                #expect(cluster.state.slots(named: text).map(\.id) == [id])
            }
        }
    }

    @Test("a new version waits beside a paused or unhealthy dependency", arguments: [true, false])
    func update(isPaused: Bool) throws {
        let db = try create("db", "db:1")
        let web = try create("web", "web:1", after: "db")
        try cluster.pass(seconds: 20)
        try report(db, .running, error: isPaused ? SwarmTask.paused : SwarmTask.unhealthy)
        try cluster.update(web) { $0.editContainer { $0.image = "web:2" } }
        func image() throws -> [String?] {
            try cluster.runners(web, after: 30).map(\.template.value.spec.container?.image)
        }
        #expect(try image() == ["web:1"])
        try report(db, .running)
        #expect(try image() == ["web:2"])
    }

    @Test("a deploy fails within seconds if no node fits, and says what to do")
    func decision() throws {
        try cluster.describe(try #require(NodeID("manager")))
        try create("db", "db:1") { $0.constrain("node.labels.disk==ssd") }
        try cluster.pass(seconds: 8)
        let rollout = cluster.state.rollouts(ofStack: "shop", at: cluster.time).first?.rollout
        #expect(rollout?.phase == .failed)
        #expect(rollout?.detail.contains("docker node update --label-add") == true)
    }

    // MARK: Reboots

    /// Reboots the node of a chain of three, and returns after how many seconds each has a container again.
    private func reboot(
        db image: String,
        isProject: Bool = true,
        before: (ServiceID) throws -> Void = { _ in }
    ) throws -> [Int] {
        let ids = try [("db", image, nil), ("api", "api:late-20", "db"), ("web", "web:1", "api")]
            .map { name, image, after in
                try create(name, image, after: after) { spec in
                    spec.task.restart?.condition = .any
                    spec.task.restart?.delay = .seconds(1)
                    if !isProject { spec.annotations.labels[ServiceLabel.projectNode] = nil }
                }
            }
        try cluster.pass(seconds: 300)
        try before(ids[0])
        for id in ids.reversed() {
            try report(id, .failed, message: OutsideStop.interrupted.rawValue)
            try cluster.settle()
        }
        var seconds = [0, 0, 0]
        for second in 1...200 {
            try cluster.pass(seconds: 1)
            for (index, id) in ids.enumerated() where seconds[index] == 0 {
                if cluster.state.tasks(of: id).contains(where: { $0.isLive && $0.hasStarted }) {
                    seconds[index] = second
                }
            }
        }
        return seconds
    }

    @Test("after a reboot, a chain of three starts in order")
    func chain() throws {
        let seconds = try reboot(db: "db:late-30")
        #expect((30..<34).contains(seconds[1] - seconds[0]), "\(seconds)")
        #expect((20..<24).contains(seconds[2] - seconds[1]), "\(seconds)")
    }

    @Test("a replacement waits for two minutes at most")
    func limit() throws {
        let seconds = try reboot(db: "db:late-190")
        #expect(seconds.dropFirst().allSatisfy { $0 >= 120 && $0 < 126 }, "\(seconds)")
    }

    @Test("a stack's replacements do not wait")
    func stack() throws {
        let seconds = try reboot(db: "db:late-30", isProject: false)
        #expect(seconds.allSatisfy { $0 > 0 && $0 < 6 }, "\(seconds)")
    }

    @Test(
        "nothing waits for a service that is stopped, crashing or without a node",
        arguments: ["stopped", "crashing", "unplaced"]
    )
    func hopeless(state: String) throws {
        let seconds = try reboot(db: "db:1") { db in
            switch state {
            case "stopped": try cluster.apply(.setStopped(db, true))
            case "crashing":
                try cluster.update(db) { spec in
                    spec.editContainer { $0.image = "db:crash-0" }
                    spec.update = UpdateConfig()
                    spec.update?.failureAction = .proceed
                }
            default: try cluster.update(db) { $0.constrain("node.labels.disk==ssd") }
            }
            try cluster.pass(seconds: 30)
        }
        #expect((1..<8).contains(seconds[1]), "\(seconds)")
    }

    @Test(
        "a worker that ends after some work is no problem between any two entries",
        arguments: [true, false],
        [0, 1, 5]
    )
    func worker(isProject: Bool, delay: Int) throws {
        try create("worker", "worker:exit-20") { spec in
            spec.task.restart?.delay = .seconds(delay)
            if !isProject { spec.annotations.labels[ServiceLabel.projectNode] = nil }
        }
        var listed: Set<String> = []
        cluster.afterEntry = { listed.formUnion($0.shortfalls(at: $1).map(\.cause)) }
        try cluster.pass(seconds: 200)
        #expect(listed == [])
    }
}
