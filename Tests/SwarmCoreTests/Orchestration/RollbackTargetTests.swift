import Testing

@testable import SwarmCore

@Suite("A rollback returns to a version that has worked")
struct RollbackTargetTests {
    @Test(
        "after broken releases and repeated deploys, also if it is asked for twice",
        arguments: [
            ["crash-2", "crash-3"], ["crash-2", "crash-2"], ["reject", "crash-30", "reject"],
            ["stuck", "crash-2"], ["2", "2"], ["2", "crash-20", "crash-20"],
        ],
        [false, true]
    )
    func releases(tags: [String], isProject: Bool) throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let app = try cluster.makeService("app") {
            $0.editContainer { $0.image = "app:1" }
            $0.annotations.labels[ServiceLabel.projectNode] = isProject ? "node-a" : nil
        }
        try cluster.pass(seconds: 70)
        for tag in tags {
            try cluster.update(app) { $0.editContainer { $0.image = "app:" + tag } }
            try cluster.pass(seconds: 70)
        }
        let worked = tags.count == 3 && tags[0] == "2" ? "app:2" : "app:1"
        for _ in 0..<(tags.last == "2" ? 1 : 2) {
            let version = try #require(cluster.state.service(app)).meta.version
            try cluster.apply(.rollBackService(app, version))
            let images = try cluster.runners(app).map(\.template.value.spec.container?.image)
            #expect(images == [worked])
        }
    }

    @Test("a version that has run for a minute stays a target after later crashes")
    func lateCrashes() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let app = try cluster.makeService("app") { $0.editContainer { $0.image = "app:1" } }
        try cluster.pass()
        try cluster.update(app) { $0.editContainer { $0.image = "app:2" } }
        try cluster.pass(seconds: 70)
        for _ in 0..<8 {
            try cluster.crash(app)
            try cluster.pass()
        }
        try cluster.update(app) { $0.editContainer { $0.image = "app:3" } }
        #expect(cluster.state.service(app)?.previousSpec?.task.container?.image == "app:2")
    }
}
