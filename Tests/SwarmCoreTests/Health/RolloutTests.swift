import Base
import SwarmCore
import Testing

@Suite("The progress of a deploy")
final class RolloutTests {
    private var cluster: LedCluster

    init() throws { cluster = try LedCluster.withMarks() }

    private func create(
        _ name: String,
        _ image: String,
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> ServiceID {
        try cluster.makeService(name) { spec in
            (spec.mode, spec.task.restart) = (.replicated(replicas: 2), RestartPolicy())
            spec.task.restart?.condition = .onFailure
            spec.editContainer { $0.image = image }
            change(&spec)
        }
    }

    /// The first phase of `web` at which a deploy would end.
    private func end() throws -> (phase: Rollout.Phase, seconds: Int) {
        for second in 0..<300 {
            let all = cluster.state.rollouts(ofStack: "", at: cluster.time)
            let phase = try #require(all.first { $0.service.name == "web" }).rollout.phase
            if phase != .waiting { return (phase, second) }
            try cluster.pass(seconds: 1)
        }
        return (.waiting, 300)
    }

    @Test("it waits 5 s only for a task without a health check", arguments: [false, true])
    func waiting(hasCheck: Bool) throws {
        let id = try create("web", "app:1") { spec in
            spec.editContainer {
                $0.healthCheck = HealthConfig()
                $0.healthCheck?.test = [hasCheck ? "CMD" : "NONE"]
            }
        }
        for _ in 0..<30
        where cluster.state.tasks(of: id).count(where: { $0.observed == .running }) < 2 {
            try cluster.pass(seconds: 1)
        }
        let started = cluster.state.rollouts(ofStack: "", isStartEnough: true, at: cluster.time)
        #expect(started.map(\.rollout.phase) == [.running])
        let (phase, seconds) = try end()
        #expect(phase == .running && (hasCheck ? seconds == 0 : seconds >= 4))
    }

    @Test("a port that cannot open fails a deploy on that node, and on no other")
    func closedPort() throws {
        _ = try create("web", "app:1")
        #expect(try end().phase == .running)
        let node = try #require(cluster.state.allTasks.first?.node)
        var description = try #require(cluster.state.node(node)?.description)
        description.problems = ProblemList([Problem(.port, "port 80 is in use")])
        try cluster.apply(.describeNode(node, description))
        let here = cluster.state.rollouts(ofStack: "", on: node, at: cluster.time).map(\.rollout)
        #expect(here.map(\.phase) == [.failed] && here.map(\.detail) == ["port 80 is in use"])
        #expect(try end().phase == .running)
    }

    private static let ends: [String: Rollout.Phase] = [
        "app:1": .running, "app:late-90": .running, "app:slow-90": .running,
        "app:exit-1": .completed,
        "app:crash-0": .failed, "app:crash-3": .failed, "app:reject": .failed,
    ]

    @Test(
        "it ends by the new tasks, whatever the old ones did",
        arguments: ends.keys.sorted(),
        ["app:2", "app:crash-1", "app:exit-2"]
    )
    func updates(image: String, earlier: String) throws {
        let id = try create("web", earlier) { spec in
            spec.update = UpdateConfig()
            spec.update?.failureAction = .proceed
        }
        try cluster.pass(seconds: 100)
        try cluster.update(id) { $0.editContainer { $0.image = image } }
        let phase = try end().phase
        #expect(
            phase == Self.ends[image],
            "\(cluster.state.tasks(of: id).map { ($0.slot, $0.desired, $0.observed) })"
        )
    }

    @Test(
        "a service that waits for a start follows one that exits or fails",
        arguments: ["app:exit-0", "app:crash-0", "app:slow-40"]
    )
    func order(image: String) throws {
        _ = try create("db", image)
        _ = try create("web", "app:1") { $0.annotations.labels[ServiceLabel.after] = "db:started" }
        let end = try end()
        #expect(end.phase == .running && (end.seconds > 40) == (image == "app:slow-40"))
    }
}
