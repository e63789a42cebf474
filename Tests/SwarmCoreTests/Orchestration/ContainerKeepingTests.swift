import Base
import Testing

@testable import SwarmCore

@Suite("Which tasks start an earlier task's container")
final class ContainerKeepingTests {
    private var cluster: LedCluster

    init() throws {
        cluster = try .withLevel(.current)
        cluster.agents.hasContainers = true
    }

    private func makeProject(_ change: (inout ServiceSpec) -> Void = { _ in }) throws -> ServiceID {
        try cluster.makeService("shop_app") {
            $0.mode = .replicated(replicas: 1)
            $0.annotations.labels[ServiceLabel.stack] = "shop"
            $0.annotations.labels[ServiceLabel.projectNode] = "node-a"
            change(&$0)
        }
    }

    private func runner(_ id: ServiceID, after seconds: Int = 15) throws -> SwarmTask {
        try #require(try cluster.runners(id, after: seconds).first)
    }

    @Test("crashes keep it, on its node, whatever the history keeps", arguments: [0, 5] as [Int64])
    func crashes(historyMax: Int64) throws {
        let settings = try #require(cluster.state.cluster?.value)
        var spec = settings.spec
        spec.taskHistoryMax = historyMax
        try cluster.apply(.updateCluster(settings.id, settings.meta.version, spec))
        let app = try makeProject()
        let first = try runner(app)
        for _ in 0..<6 {
            try cluster.crash(app)
            let next = try runner(app)
            #expect(next.origin == first.id && next.node == first.node)
        }
    }

    @Test("the first restart waits 100 ms")
    func delay() throws {
        let app = try makeProject()
        _ = try runner(app)
        try cluster.crash(app)
        try cluster.run(for: .milliseconds(120), step: .milliseconds(10))
        #expect(cluster.state.tasks(of: app).contains { $0.isLive && $0.desired == .running })
    }

    @Test(
        "what Compose recreates gets a new one",
        arguments: ["image", "force", "label", "policy"]
    )
    func updates(of part: String) throws {
        let app = try makeProject()
        let first = try runner(app)
        try cluster.update(app) { spec in
            switch part {
            case "image": spec.editContainer { $0.image = "app:2" }
            case "force": spec.task.forceUpdate += 1
            case "label": spec.editContainer { $0.labels[ServiceLabel.projectDependencies] = "2" }
            default:
                spec.task.restart = RestartPolicy()
                spec.task.restart?.condition = .none
            }
        }
        let next = try runner(app)
        #expect((next.containerTask == first.id) == ["label", "policy"].contains(part))
        #expect((next.id == first.id) == (part == "policy"))
    }

    @Test("a stack's task keeps it only with a volume that has no name", arguments: [false, true])
    func stack(hasOwnVolumes: Bool) throws {
        let app = try cluster.makeService("app") { $0.mode = .replicated(replicas: 1) }
        let first = try runner(app)
        var status = TaskStatus(state: .failed)
        status.container = ContainerStatus()
        status.container?.hasOwnVolumes = hasOwnVolumes
        try cluster.apply(.report(first.id, first.node ?? .none, status))
        #expect(try (runner(app).origin == first.id) == hasOwnVolumes)
    }

    @Test("a node of 0.4.0 gets a new container")
    func earlierNode() throws {
        cluster = try .withLevel(.resets)
        cluster.agents.hasContainers = true
        let app = try makeProject()
        _ = try runner(app)
        try cluster.crash(app)
        #expect(try runner(app).origin == nil)
    }

    @Test(
        "only a single replica waits, five minutes, and only for a node that has shut down in order",
        arguments: [(1, true), (1, false), (2, true)] as [(UInt64, Bool)]
    )
    func reboot(replicas: UInt64, isOrderly: Bool) throws {
        let app = try makeProject { $0.mode = .replicated(replicas: replicas) }
        let home = try #require(try runner(app).node)
        if isOrderly { try cluster.describe(home, problem: "no engine answers") }
        cluster.disconnect(home)
        let waits = replicas == 1 && isOrderly
        #expect(try cluster.nodes(app, after: 280).count == (waits ? 0 : Int(replicas)))
        let moved = try cluster.runners(app, after: 40)
        #expect(moved.count == Int(replicas) && moved.allSatisfy { $0.origin == nil })
        // It never goes back to the old container.
        try cluster.describe(home)
        cluster.agents.away = []
        try cluster.pass()
        try cluster.crash(app)
        #expect(try cluster.runners(app).map(\.origin) == moved.map(\.id))
    }

    @Test("a drain moves it at once, and a pause does not", arguments: [false, true])
    func availability(drains: Bool) throws {
        let app = try makeProject()
        let first = try runner(app)
        try cluster.update(first.node ?? .none) { $0.availability = drains ? .drain : .pause }
        if !drains { try cluster.crash(app) }
        let next = try runner(app)
        #expect((next.node != first.node) == drains && (next.origin == nil) == drains)
    }

    @Test(
        "a command without restart is not repeated after its node's loss",
        arguments: [false, true]
    )
    func lostCommand(isRemoved: Bool) throws {
        let app = try makeProject {
            $0.task.restart = RestartPolicy()
            $0.task.restart?.condition = .none
        }
        let first = try runner(app)
        let home = try #require(first.node)
        cluster.disconnect(home)
        try cluster.pass(seconds: 60)
        if isRemoved { try cluster.apply(.removeNode(home, isForced: true, blacklistUntil: .zero)) }
        #expect(try cluster.nodes(app, after: 400) == [])
        #expect(cluster.state.tasks(of: app).map(\.id) == [first.id])
    }
}
