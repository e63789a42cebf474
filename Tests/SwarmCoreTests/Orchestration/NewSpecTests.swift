import SwarmCore
import Testing

@Suite("What a new spec does")
struct NewSpecTests {
    private func image(_ tag: String) -> (inout ServiceSpec) -> Void {
        { $0.editContainer { $0.image = "app:" + tag } }
    }

    /// The gap in seconds between the changes of the app and of its migration, and the app's new image.
    @Test(
        "an app that is changed first starts after its migration",
        arguments: [(0, "2"), (4, "2"), (12, "slow-20")],
        ["stop-first", "start-first", "crash"]
    )
    func order(change: (gap: Int, tag: String), kind: String) throws {
        var cluster = try LedCluster.withHomes()
        cluster.isForgetful = true
        let job = try cluster.makeService("migrate") {
            $0.mode = .replicatedJob(concurrentMax: 1, completions: 1); image("exit-1")(&$0)
        }
        let app = try cluster.makeService("app") { spec in
            (spec.annotations.labels[ServiceLabel.after], spec.mode, spec.update) = (
                "migrate", .replicated(replicas: 1), .init()
            )
            spec.update?.order = kind == "start-first" ? .startFirst : .stopFirst
        }
        let template = try #require(cluster.state.service(app)).template
        let old = try cluster.runners(app).map(\.id)
        try cluster.update(app, image(change.tag))
        try cluster.settle()
        try cluster.pass(seconds: change.gap)
        // Longer than an update may take otherwise.
        try cluster.update(job, image("exit-700"))
        if kind == "crash" { try cluster.crash(app) }
        try cluster.run(for: .seconds(680), step: .seconds(2))
        let held = try cluster.runners(app)
        #expect(held.map(\.template) == [template])
        #expect((held.map(\.id) == old) == (kind != "crash"))
        let new = try cluster.runners(app, after: 60).map(\.id)
        #expect(new.count == 1 && new != held.map(\.id))
        #expect(cluster.state.service(app)?.updateStatus?.state == .completed)
    }

    @Test("a stack's new service waits for a migration that the same deploy changes later")
    func newService() throws {
        var cluster = try LedCluster.withHomes()
        let stack = "com.docker.stack.namespace"
        let job = try cluster.makeDatabase("migrate") {
            $0.mode = .replicatedJob(concurrentMax: 1, completions: 1);
            $0.annotations.labels[stack] = "s";
            image("exit-1")(&$0)
        }
        try cluster.pass()
        let app = try cluster.makeDatabase("app") {
            $0.annotations.labels = [stack: "s", ServiceLabel.after: "/migrate"]
        }
        try cluster.pass(seconds: 3)
        try cluster.update(job, image("exit-20"))
        #expect(try cluster.nodes(app).count == 0)
        #expect(try cluster.nodes(app).count == 1)
    }

    @Test(
        "new credentials or constraints are a new attempt at once",
        arguments: [0, 1] as [UInt64],
        [false, true]
    )
    func attempt(attemptsMax: UInt64, isConstraint: Bool) throws {
        var cluster = try LedCluster.withHomes()
        let web = try cluster.makeDatabase { spec in
            spec.task.restart = RestartPolicy()
            spec.task.restart?.attemptsMax = attemptsMax
        }
        for _ in 0..<3 {
            try cluster.pass(seconds: 15)
            try cluster.crash(web)
        }
        #expect(try cluster.nodes(web, after: 1) == [])
        try cluster.update(web) { spec in
            if isConstraint {
                spec.constrain("node.role==worker")
            } else {
                spec.editContainer { $0.registryAuth = "new" }
            }
        }
        // The agents report one state in each step.
        try cluster.run(for: .seconds(1), step: .milliseconds(50))
        #expect(try cluster.nodes(web, after: 0).count == 1)
    }

    @Test("a health check's start period extends the limit of an update")
    func slowStart() throws {
        var cluster = try LedCluster.withHomes()
        let web = try cluster.makeDatabase()
        try cluster.pass()
        var health = HealthConfig()
        health.startPeriod = .seconds(1_800)
        try cluster.update(web) {
            $0.editContainer { ($0.image, $0.healthCheck) = ("app:late-900", health) }
        }
        try cluster.run(for: .seconds(930), step: .seconds(2))
        #expect(cluster.state.service(web)?.updateStatus?.state == .completed)
    }

    @Test(
        "a rollback keeps newer credentials, for the same registry only",
        arguments: [("a.example/app:2", "new"), ("b.example/app:2", "old"), ("app:2", "old")]
    )
    func credentials(image: String, kept: String) throws {
        var cluster = try LedCluster.withHomes()
        let web = try cluster.makeDatabase {
            $0.editContainer { ($0.image, $0.registryAuth) = ("a.example/app:1", "old") }
        }
        try cluster.update(web) {
            $0.editContainer { ($0.image, $0.registryAuth) = (image, "new") }
        }
        try cluster.apply(.rollBackService(web, cluster.state.service(web)?.meta.version ?? .zero))
        #expect(cluster.state.service(web)?.spec.task.container?.registryAuth == kept)
    }

    @Test("the task that an update replaces does not make its node look fuller")
    func discounted() throws {
        var cluster = try LedCluster.withHomes()
        let web = try cluster.makeDatabase(label: "anywhere")
        let nodes = try cluster.nodes(web)
        _ = try cluster.makeService("load") { $0.mode = .replicated(replicas: 2) }
        for _ in 0..<8 {
            try cluster.pass(seconds: 1)
            try cluster.update(web) { $0.task.forceUpdate += 1 }
            #expect(try cluster.nodes(web) == nodes)
        }
    }
}
