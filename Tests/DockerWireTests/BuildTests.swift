import Base
import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("Local builds")
struct BuildTests {
    private static let stack = [JSONMember("Labels", ["com.docker.stack.namespace": "shop"])]
    private let web = serviceBody("web", image: "myapp:latest", container: stack)

    private func builds(_ swarm: borrowing ModelSwarm) -> Set<ImageBuild?> {
        Set(swarm.live("web").map { $0.template.value.spec.container?.build })
    }

    /// Changes the spec that the API shows, as `docker service update` and `scale` do.
    private func edit(
        _ swarm: inout ModelSwarm,
        isUpdate: Bool = true,
        _ change: (inout JSONValue) -> Void
    ) throws {
        var spec = try #require(swarm.send("GET", "/services/web").json?["Spec"])
        change(&spec)
        try swarm.deploy(spec, query: isUpdate ? "&registryAuthFrom=spec" : "")
        try swarm.run(seconds: 30)
    }

    private func deployed(_ body: JSONValue? = nil) throws -> ModelSwarm {
        var swarm = try testSwarm(nodes: ["a", "b", "c"])
        swarm.node.image = .local(try testBuild("1"))
        #expect(
            try swarm.deploy(body ?? web).contains("using the local build 111111111111 of myapp")
        )
        try swarm.run(seconds: 5)
        return swarm
    }

    @Test("a new build is an update, an equal one is none, and a rollback restores the earlier one")
    func deploys() throws {
        var swarm = try deployed()
        let first = swarm.live("web").map(\.id)
        try swarm.deploy(web)
        try swarm.run(seconds: 30)
        #expect(swarm.live("web").map(\.id) == first)
        swarm.node.image = .local(try testBuild("2"))
        try swarm.deploy(web)
        try swarm.run(seconds: 30)
        #expect(builds(swarm) == [try testBuild("2")])
        try swarm.deploy(web, query: "&rollback=previous")
        try swarm.run(seconds: 30)
        #expect(builds(swarm) == [try testBuild("1")])
    }

    @Test(
        "scaling and labels keep the build; a deploy with other replicas and --image take the new one"
    )
    func edits() throws {
        var swarm = try deployed()
        swarm.node.image = .local(try testBuild("2"))
        try edit(&swarm, isUpdate: false) { _ in }
        try edit(&swarm, isUpdate: false) { $0["Mode"]?["Replicated"]?["Replicas"] = 3 }
        try edit(&swarm) { $0["Mode"]?["Replicated"]?["Replicas"] = 4 }
        try edit(&swarm) { $0["Labels"] = ["team": "shop"] }
        #expect(builds(swarm) == [try testBuild("1")] && swarm.live("web").count == 4)
        try edit(&swarm) { _ in }
        #expect(builds(swarm) == [try testBuild("2")])
        swarm.node.image = .local(try testBuild("3"))
        try swarm.deploy(web)
        try swarm.run(seconds: 30)
        #expect(builds(swarm) == [try testBuild("3")])
    }

    @Test("outside a stack the labels stay the user's, and scaling keeps the build all the same")
    func plain() throws {
        var swarm = try deployed(serviceBody("web", image: "myapp:latest"))
        for path in ["/services", "/services/web", "/tasks"] {
            #expect(try !"\(swarm.send("GET", path).json ?? .null)".contains(ServiceLabel.build))
        }
        swarm.node.image = .local(try testBuild("2"))
        try edit(&swarm, isUpdate: false) { _ in }
        try edit(&swarm, isUpdate: false) { $0["Mode"]?["Replicated"]?["Replicas"] = 3 }
        try edit(&swarm, isUpdate: false) { $0["Labels"] = ["team": "shop"] }
        #expect(builds(swarm) == [try testBuild("1")] && swarm.live("web").count == 3)
        let before = swarm.state
        try edit(&swarm) { _ in }
        #expect(builds(swarm) == [try testBuild("2")])
        let plan = PlanReport(before: before, after: swarm.state, at: .zero).json(refused: [])
        #expect("\(plan["changed"] ?? .null)".contains(try testBuild("2").digest))
    }

    @Test("a service from before the upgrade switches at its next deploy, not when it is scaled")
    func existing() throws {
        var swarm = try testSwarm(nodes: ["a", "b", "c"])
        try swarm.deploy(web)
        swarm.node.image = .local(try testBuild("1"))
        try edit(&swarm, isUpdate: false) { $0["Mode"]?["Replicated"]?["Replicas"] = 3 }
        try edit(&swarm, isUpdate: false) { $0["Mode"]?["Replicated"]?["Replicas"] = 2 }
        #expect(builds(swarm) == [nil])
        try swarm.deploy(web)
        try swarm.run(seconds: 30)
        #expect(builds(swarm) == [try testBuild("1")])
    }

    @Test("a manager without the image keeps the build, also for a new service of that name")
    func lacking() throws {
        var swarm = try deployed()
        swarm.node.image = nil
        #expect(try swarm.deploy(web).contains("keeping its local build 111111111111"))
        #expect(
            try swarm.deploy(serviceBody("job", image: "docker.io/library/myapp")).contains(
                "keeping"
            )
        )
        #expect(try swarm.deploy(serviceBody("other", image: "myapp:2")) == "null")
        swarm.node.image = .pulled
        #expect(try swarm.deploy(web).contains("no longer local"))
        #expect(swarm.state.service(named: "web")?.spec.task.container?.build == nil)
    }

    @Test("a manager whose engine hangs has no new name pulled, and keeps no outdated build")
    func hanging() throws {
        var swarm = try deployed()
        swarm.node.image = .pulled
        let proxy = serviceBody("proxy", image: "nginx:1", container: Self.stack)
        try swarm.deploy(proxy)
        swarm.node.image = ManagerImage(.silent)
        #expect(try swarm.deploy(serviceBody("new", image: "other")).contains("try again"))
        #expect(swarm.state.service(named: "new") == nil)
        #expect(try swarm.deploy(web).contains("try again"))
        #expect(try swarm.deploy(proxy).contains("nodes go on pulling it"))
        try edit(&swarm, isUpdate: false) { $0["Mode"]?["Replicated"]?["Replicas"] = 3 }
        #expect(builds(swarm) == [try testBuild("1")] && swarm.live("web").count == 3)
    }

    @Test("the label decides against a digest and against the manager's image")
    func labels() throws {
        var swarm = try testSwarm(nodes: ["a", "b", "c"])
        func body(_ policy: String?) -> JSONValue {
            let labels = policy.map { [JSONMember("Labels", ["waggle.image": .string($0)])] } ?? []
            return serviceBody(
                "web",
                image: "myapp:1@sha256:" + String(repeating: "9", count: 64),
                others: labels
            )
        }
        #expect(try swarm.deploy(body("local")).contains("this manager has no image myapp:1"))
        #expect(try swarm.deploy(body("push")).contains("neither local nor pull"))
        swarm.node.image = ManagerImage(.unknown)
        #expect(try swarm.deploy(body(nil)).contains("another image than the registry's"))
        swarm.node.image = .local(try testBuild("1"))
        try swarm.deploy(body("local"))
        #expect(swarm.state.service(named: "web")?.spec.task.container?.image == "myapp:1")
        #expect(try swarm.deploy(body("pull")).contains("no longer local"))
        #expect(swarm.state.service(named: "web")?.spec.task.container?.build == nil)
    }

    @Test("an older node gets no task, and one of another architecture only with its own image")
    func placement() throws {
        var swarm = try testSwarm(nodes: ["a", "b", "c"])
        try swarm.describe("b") { $0.level = .labels }
        try swarm.describe("c") { $0.platform?.architecture = "aarch64" }
        swarm.node.image = .local(try testBuild("1"))
        try swarm.deploy(serviceBody("web", image: "myapp:latest", mode: ["Global": [:]]))
        try swarm.run(seconds: 5)
        #expect(
            swarm.live("web").filter { $0.observed == .running }.map(\.node) == [try swarm.id("a")]
        )
        #expect(
            swarm.live("web").contains {
                $0.problem.hasSuffix("it has no image myapp:latest of its own")
            }
        )
        try swarm.describe("c") { $0.ownImages = ["myapp:latest"] }
        try swarm.run(seconds: 5)
        #expect(swarm.live("web").count { $0.observed == .running } == 2)
    }

    @Test("a task gives up its host port only once its node has the new build")
    func room() throws {
        let ports: JSONValue = [
            "Ports": [["TargetPort": 80, "PublishedPort": 80, "PublishMode": "host"]]
        ]
        let body = serviceBody(
            "web",
            image: "myapp",
            mode: ["Global": [:]],
            container: Self.stack,
            others: [JSONMember("EndpointSpec", ports)]
        )
        var swarm = try deployed(body)
        let new = try testBuild("2")
        swarm.node.image = .local(new)
        try swarm.deploy(body)
        try swarm.run(seconds: 70)
        #expect(swarm.state.shortfalls(at: swarm.time) == [])
        for name in ["a", "b", "c"] {
            try swarm.describe(name) { $0[note: new] = .told("the disk is full") }
        }
        try swarm.run(seconds: 60)
        #expect(swarm.live("web").count { $0.observed == .running } == 3)
        #expect(try "\(swarm.send("GET", "/tasks").json ?? .null)".contains(": the disk is full"))
        #expect(
            swarm.state.shortfalls(at: swarm.time).map { $0.cause.hasSuffix(": the disk is full") }
                == [true]
        )
        for name in ["a", "b", "c"] { try swarm.describe(name) { $0[note: new] = .present } }
        try swarm.run(seconds: 60)
        #expect(builds(swarm) == [new])
    }

    @Test(
        "an edit takes a newer build, but none that is older or was rolled back",
        arguments: ["0", "2", "3"] as [Character]
    )
    func accidents(digit: Character) throws {
        var swarm = try deployed()
        swarm.node.image = .local(try testBuild("2"))
        try swarm.deploy(web)
        try swarm.deploy(web, query: "&rollback=previous")
        try edit(&swarm) { $0["Labels"] = ["team": "shop"] }
        swarm.node.image = .local(try testBuild(digit))
        var spec = try #require(swarm.send("GET", "/services/web").json?["Spec"])
        spec["TaskTemplate"]?["ForceUpdate"] = 1
        let answer = try swarm.deploy(spec, query: "&registryAuthFrom=spec")
        try swarm.run(seconds: 30)
        #expect(builds(swarm) == [try testBuild(digit == "3" ? "3" : "1")])
        #expect(answer.contains("docker service update --image myapp:latest web") == (digit != "3"))
        #expect(try swarm.deploy(web).contains("if you did not mean it") == (digit != "3"))
        try swarm.run(seconds: 30)
        #expect(builds(swarm) == [try testBuild(digit)])
    }

    @Test(
        "a deploy that could not ask the registry changes no pulled service",
        arguments: [ManagerImage.Origin.missing, .silent, .registry, .traced, .unknown]
    )
    func registryDown(origin: ManagerImage.Origin) throws {
        var swarm = try testSwarm(nodes: ["a", "b", "c"])
        try swarm.deploy(
            serviceBody(
                "web",
                image: "myapp:latest@sha256:" + String(repeating: "9", count: 64),
                container: Self.stack
            )
        )
        let before = swarm.state.service(named: "web")?.spec
        swarm.node.image = .local(try testBuild("1"), origin)
        #expect(try swarm.deploy(web).contains("keeps its digest"))
        #expect(swarm.state.service(named: "web")?.spec == before)
    }

    @Test(
        "the label of a build stands for no other name",
        arguments: ["other/nosuch:1", "myapp:typo"],
        ["web", "copy"]
    )
    func mistyped(image: String, service: String) throws {
        var swarm = try deployed()
        swarm.node.image = nil
        var spec = try #require(swarm.send("GET", "/services/web").json?["Spec"])
        #expect("\(spec)".contains(ServiceLabel.build))
        spec["Name"] = .string(service)
        spec["TaskTemplate"]?["ContainerSpec"]?["Image"] = .string(image)
        #expect(try !swarm.deploy(spec, query: "&registryAuthFrom=spec").contains("keeping"))
        let container = try #require(swarm.state.service(named: service)?.spec.task.container)
        #expect(container.image == image && container.builds == [])
    }

    @Test(
        "only a later build, the label or a rollback replaces a registry's digest",
        arguments: ["old", "undeployed", "sibling", "later", "label", "rollback"]
    )
    func digestStays(way: String) throws {
        var swarm = try deployed()
        let pulled = "myapp:latest@sha256:" + String(repeating: "9", count: 64)
        var body = web
        body["Labels"] = ["com.docker.stack.namespace": "shop"]
        body["TaskTemplate"]?["ContainerSpec"]?["Image"] = .string(pulled)
        try swarm.deploy(body)
        try swarm.run(seconds: 30)
        let since = try #require(swarm.state.service(named: "web")?.meta.updatedAt)
        if ["undeployed", "later"].contains(way) { swarm.node.image = .local(try testBuild("2")) }
        if way == "later" { swarm.node.image?.created = since.advanced(by: 1) }
        if way == "label" { body["Labels"]?[ServiceLabel.image] = "local" }
        if way == "sibling" { body["Name"] = "worker" }
        body["TaskTemplate"]?["ContainerSpec"]?["Image"] = "myapp:latest"
        let answer = try swarm.deploy(body, query: way == "rollback" ? "&rollback=previous" : "")
        let service = swarm.state.service(named: way == "sibling" ? "worker" : "web")
        let stays = ["old", "undeployed", "sibling"].contains(way)
        #expect(service?.spec.task.container?.image == (stays ? pulled : "myapp:latest"))
        #expect((service?.spec.task.container?.build == nil) == stays)
        #expect(
            answer.contains("\(ServiceLabel.image)=local") == stays
                && !answer.contains("rolled back")
        )
    }

    @Test(
        "a name stays local after its service is removed, also at a manager that has pulled it earlier",
        arguments: [false, true]
    )
    func removed(hasPulled: Bool) throws {
        var swarm = try deployed()
        _ = try swarm.send("DELETE", "/services/web")
        try swarm.run(seconds: 30)
        swarm.node.image = hasPulled ? .local(try testBuild("0"), .registry) : nil
        #expect(try swarm.deploy(web).contains("keeping its local build 111111111111"))
    }

    @Test("a build runs on each node that runs one of its architectures")
    func architectures() throws {
        var swarm = try testSwarm(nodes: ["a", "b", "c"])
        try swarm.describe("a") { $0.architectures = ["amd64", "386"] }
        try swarm.describe("b") { $0.platform?.architecture = "aarch64" }
        swarm.node.image = ManagerImage(
            .built,
            [try testBuild("1", architecture: "386"), try testBuild("2", architecture: "arm64")]
        )
        try swarm.deploy(serviceBody("web", mode: ["Global": [:]]))
        try swarm.run(seconds: 5)
        let nodes = swarm.live("web").filter { $0.observed == .running }.map(\.node)
        #expect(Set(nodes) == [try swarm.id("a"), try swarm.id("b")])
    }

    @Test("the plan of a rollback to a lost build says so, and stops no task")
    func lost() throws {
        var swarm = try deployed()
        swarm.node.image = .local(try testBuild("2"))
        try swarm.deploy(web)
        try swarm.run(seconds: 30)
        _ = try swarm.propose([.setLostBuilds([try testBuild("1").digest])])
        let (before, service) = (swarm.state, try #require(swarm.state.service(named: "web")))
        #expect(before.buildProblems.first?.text.hasPrefix("web cannot be rolled back") == true)
        var store = ClusterStore(before)
        _ = try store.apply(
            .rollBackService(service.id, service.meta.version),
            at: Stamp(version: Version(before.applied.raw + 1), time: service.meta.updatedAt)
        )
        let plan = PlanReport(before: before, after: store.state, at: service.meta.updatedAt).json(
            refused: [])
        #expect("\(plan["unplaced"] ?? .null)".contains("no reachable node has the build"))
        #expect(plan["restarted"] == [] && plan["stopped"] == [])
    }
}
