import DockerWire
import JSONWire
import ModelSwarm
import Testing

@testable import SwarmCore

@Suite("The rules that managers derive from a project's services")
struct ProjectRuleTests {
    /// The nodes are too old to check volumes' marks, which no test here writes.
    private func swarm() throws -> ModelSwarm {
        var swarm = try testSwarm(nodes: ["a", "b", "c"])
        for name in ["a", "b", "c"] { try swarm.describe(name) { $0.level = .images } }
        return swarm
    }

    private func body(
        _ name: String,
        in swarm: borrowing ModelSwarm,
        image: String = "app:1",
        replicas: Int = 1,
        volume: String? = nil,
        labels: [String: String?] = [:]
    ) throws -> JSONValue {
        var body = serviceBody(
            "shop_\(name)",
            image: image,
            mode: ["Replicated": ["Replicas": .integer(replicas)]]
        )
        body["Labels"] = [
            "com.docker.stack.namespace": "shop",
            "waggle.project.node": .string("\(try swarm.id("b"))"), "waggle.volumes": "pinned",
        ]
        for (key, value) in labels { body["Labels"]?[key] = value.map { .string($0) } }
        body["TaskTemplate"]?["ContainerSpec"]?["Mounts"] = volume.map {
            [["Type": "volume", "Source": .string($0), "Target": "/data"]]
        }
        return body
    }

    private func hostnames(_ names: [String], in swarm: borrowing ModelSwarm) -> Set<String> {
        let state = swarm.state
        return Set(
            state.allTasks.filter {
                names.contains($0.serviceSlot.service) && $0.observed == .running
            }.compactMap(\.node).map(state.hostname)
        )
    }

    @Test(
        "only the writer of a project's common volume cannot be scaled",
        arguments: [
            ("data", [:], true), ("data.{{.Task.Slot}}", [:], false),
            ("data", ["waggle.volumes": "anywhere"], false),
            ("data", ["waggle.project.node": nil], false),
        ] as [(String, [String: String?], Bool)]
    )
    func scaling(volume: String, labels: [String: String?], isRefused: Bool) throws {
        var swarm = try swarm()
        try swarm.deploy(body("db", in: swarm, volume: volume, labels: labels))
        let answer = try swarm.deploy(
            body("db", in: swarm, replicas: 3, volume: volume, labels: labels)
        )
        try swarm.run(seconds: 4)
        #expect(answer.contains("'scale: 3'") == isRefused)
        #expect(hostnames(["shop_db"], in: swarm).count == (isRefused ? 1 : 3))
    }

    @Test(
        "the replicas of a split volume keep their copies, which are a problem until one is chosen"
    )
    func split() throws {
        var swarm = try swarm()
        try swarm.deploy(
            body(
                "web",
                in: swarm,
                replicas: 3,
                volume: "media",
                labels: ["waggle.project.node": nil]
            )
        )
        try swarm.run(seconds: 4)
        var old = try #require(swarm.state.service(named: "shop_web"))
        old.spec.annotations.labels[ServiceLabel.projectNode] = "\(try swarm.id("b"))"
        _ = try swarm.propose([.updateService(old.id, old.meta.version, old.spec)])
        for replicas in [3, 1] {
            try swarm.deploy(
                body("web", in: swarm, image: "app:2", replicas: replicas, volume: "media")
            )
            try swarm.run(seconds: 6)
            #expect(hostnames(["shop_web"], in: swarm).count == replicas)
            #expect(
                swarm.state.volumeProblems.map {
                    $0.text.contains("separate copies of the volume media, on a, b, c")
                } == [true]
            )
        }
        let chosen = try #require(
            swarm.state.volumes.use(of: "media", by: ServiceSlot(service: "shop_web", slot: 2))
        ).node
        _ = try swarm.propose([
            .changeVolumes(
                VolumeChange(
                    .choose,
                    ServiceSlot(service: "shop_web", slot: 1),
                    node: chosen,
                    id: 9
                )
            )
        ])
        try swarm.run(seconds: 4)
        #expect(swarm.live("shop_web").map(\.node) == [chosen])
        #expect(swarm.state.volumeProblems == [])
        #expect(swarm.state.projectVolumes.map(\.node) == [chosen])
    }

    @Test(
        "new volumes begin on the deploying node, unless the placement says otherwise",
        arguments: [
            ([:], ["b"]), (["Constraints": ["node.hostname!=b"]], ["a", "c"]),
            (
                ["Preferences": [["Spread": ["SpreadDescriptor": "node.labels.zone"]]]],
                ["a", "b", "c"]
            ),
        ] as [(JSONValue, Set<String>)]
    )
    func firstHome(placement: JSONValue, expected: Set<String>) throws {
        var swarm = try swarm()
        for name in ["x", "y", "z"] {
            var service = try body(name, in: swarm, volume: name + name)
            service["TaskTemplate"]?["Placement"] = placement
            try swarm.deploy(service)
        }
        try swarm.run(seconds: 4)
        #expect(hostnames(["shop_x", "shop_y", "shop_z"], in: swarm) == expected)
    }

    @Test(
        "only a deploy that has not said its end waits for a quiet stack",
        arguments: [true, false]
    )
    func finishing(isFinished: Bool) throws {
        var swarm = try swarm()
        for image in ["web:1", "web:2"] {
            try swarm.deploy(body("db", in: swarm, volume: "data"))
            try swarm.deploy(body("web", in: swarm, image: image, labels: ["waggle.after": "db"]))
            if isFinished {
                _ = try swarm.propose(
                    swarm.state.commands(
                        toFinish: DeployEnd(services: ["shop_db", "shop_web"], since: 0)
                    )
                )
            }
            for (seconds, isDue) in [(1, isFinished), (15, true)] as [(Int64, Bool)] {
                try swarm.run(seconds: seconds)
                let runs = swarm.live("shop_web").contains {
                    $0.observed == .running && $0.template.value.spec.container?.image == image
                }
                #expect(runs == isDue)
            }
        }
    }

    @Test(
        "a new version waits for the rest of its deploy also in a new slot, and scaling alone does not",
        arguments: ["web:1", "web:2"]
    )
    func newSlot(image: String) throws {
        var swarm = try swarm()
        try swarm.deploy(body("db", in: swarm))
        try swarm.deploy(
            body("web", in: swarm, image: "web:1", replicas: 0, labels: ["waggle.after": "db"])
        )
        try swarm.run(seconds: 61)
        try swarm.deploy(body("web", in: swarm, image: image, labels: ["waggle.after": "db"]))
        try swarm.run(seconds: 2)
        #expect(swarm.live("shop_web").map(\.observed) == [image == "web:1" ? .running : .pending])
    }

    @Test(
        "an unchanged deploy keeps the previous spec; a login stays until there is another one, or another registry"
    )
    func unchanged() throws {
        var swarm = try swarm()
        let logins = [#"{"password":"1"}"#, #"{"password":"2"}"#, #"{"serveraddress":"a.test"}"#]
            .map { Base64.encode(Array($0.utf8)) }
        try swarm.deploy(body("web", in: swarm))
        for (image, sent, stored, previous) in [
            ("a.test/web:1", logins[0], logins[0], "app:1"),
            ("a.test/web:1", logins[1], logins[1], "app:1"),
            ("a.test/web:2", logins[2], logins[1], "a.test/web:1"),
            ("b.test/web:2", nil, nil, "a.test/web:2"),
        ] as [(String, String?, String?, String)] {
            let version = try #require(swarm.state.service(named: "shop_web")).meta.version.raw
            _ = try swarm.send(
                "POST",
                "/services/shop_web/update?version=\(version)",
                body("web", in: swarm, image: image),
                auth: sent
            )
            let service = try #require(swarm.state.service(named: "shop_web"))
            #expect(service.spec.task.container?.registryAuth == stored)
            #expect(service.previousSpec?.task.container?.image == previous)
        }
    }

    @Test("after the old node's removal, a node that does not answer is not taken for an empty one")
    func restoring() throws {
        var swarm = try swarm()
        try swarm.deploy(body("db", in: swarm, volume: "data"))
        try swarm.run(seconds: 4)
        let own = try swarm.id("a")
        let moved = try body(
            "db",
            in: swarm,
            volume: "data",
            labels: ["waggle.project.node": "\(own)"]
        )
        _ = try swarm.propose([.removeNode(swarm.id("b"), isForced: true, blacklistUntil: .zero)])
        let before = swarm.state
        try swarm.deploy(moved)
        let check = DeployCheck(
            before: before,
            after: swarm.state,
            on: own,
            takesOver: true,
            acceptsDifference: false,
            at: .zero
        )
        #expect(check.findings([:]).refusals.map { $0.contains("has not said") } == [true])
        #expect(
            check.findings([own: .init()]).refusals.map { $0.contains("no data in it") } == [true]
        )
    }

    @Test("a service of an earlier release gets the default labels only with new tasks")
    func defaults() throws {
        var swarm = try swarm()
        for name in ["a", "b", "c"] { try swarm.describe(name) { $0.level = .current } }
        try swarm.deploy(body("web", in: swarm))
        try swarm.run(seconds: 4)
        let first = swarm.live("shop_web").map(\.id)
        let labels = [
            "waggle.interfaces": "own", "waggle.ready": "started",
            ProjectDefaults.marker: "waggle.interfaces,waggle.ready",
        ]
        for (image, isNew) in [("app:1", false), ("app:2", true)] {
            try swarm.deploy(body("web", in: swarm, image: image, labels: labels))
            try swarm.run(seconds: 8)
            #expect((swarm.live("shop_web").map(\.id) != first) == isNew)
            #expect(
                (swarm.state.service(named: "shop_web")?.spec.annotations.labels[
                    "waggle.interfaces"
                ] == "own") == isNew
            )
        }
    }

    @Test("a stopped service is no problem")
    func stopped() throws {
        var swarm = try swarm()
        try swarm.deploy(body("db", in: swarm, volume: "data"))
        try swarm.run(seconds: 4)
        var request = ProjectRequest(.stop, project: "shop")
        request.phase = .stop
        _ = try swarm.propose(
            ProjectControl(request, in: swarm.state, on: .none, at: .zero).commands
        )
        try swarm.run(seconds: 4)
        #expect(swarm.state.allTasks.map(\.observed) == [.shutdown])
        #expect(swarm.state.shortfalls(at: swarm.state.newestTime.advanced(by: 3_600)) == [])
        #expect(swarm.state.problems == [])
    }

    @Test(
        "down deletes only what the project owns, and nothing else uses",
        arguments: [
            "", "it is external", "it belongs to blog", "the service blog_db mounts it",
            "the container c on b mounts it", "it has a driver or options",
            "its data was set aside; to delete it, run 'docker volume rm data.replaced-1' there",
            "its owner is not known",
        ]
    )
    func sweep(reason: String) throws {
        var swarm = try swarm()
        let other = try body("db", in: swarm)
        func service(_ project: String, isOwn: Bool) -> JSONValue {
            var json = other
            let labels: JSONValue = isOwn ? [ServiceLabel.stack: .string(project)] : [:]
            json["Name"] = .string("\(project)_db")
            json["Labels"]?[ServiceLabel.stack] = .string(project)
            json["Labels"]?[ServiceLabel.volumes] = "shared"
            json["TaskTemplate"]?["ContainerSpec"]?["Mounts"] = [
                [
                    "Type": "volume", "Source": "data", "Target": "/data",
                    "VolumeOptions": ["Labels": labels],
                ]
            ]
            return json
        }
        var steps = [service("shop", isOwn: true)]
        if reason.contains("external") { steps.append(service("shop", isOwn: false)) }
        if reason.contains("belongs") { steps.insert(service("blog", isOwn: true), at: 0) }
        if reason.contains("blog_db") { steps.append(service("blog", isOwn: false)) }
        for step in steps {
            try swarm.deploy(step)
            try swarm.run(seconds: 8)
        }
        _ = try swarm.send("DELETE", "/services/shop_db")
        var copy = VolumeSweep.Copy(
            VolumeSighting(reason.contains("aside") ? "data.replaced-1" : "data")
        )
        copy.container = reason.contains("container") ? "c" : nil
        copy.isPlain = !reason.contains("driver")
        let status = VolumeSweep(ProjectRequest(.down, project: "shop"), in: swarm.state).status([
            try swarm.id(reason.contains("known") ? "a" : "b"): [copy]
        ])
        #expect(status.volumes.map(\.description) == (reason == "" ? ["data on b"] : []))
        #expect(status.notes.map { $0.hasSuffix(reason) } == (reason == "" ? [] : [true]))
    }

    @Test(
        "down deletes what Compose would, and the volumes in place of anonymous ones",
        arguments: [
            ("data", "own", true), ("data", "missing", false), ("data", "external", false),
            ("data", "inactive", false), ("data", "labelled", true), ("data", "unlabelled", false),
            ("shop_db-data-1a2b3c4d.1", "missing", true),
            ("shop_db-data-1a2b3c4d.1", "external", false),
            ("shop_db-20260101.1", "missing", false), ("shop_pg-data-20260101.1", "missing", false),
        ]
    )
    func sweepByFile(volume: String, kind: String, isDeleted: Bool) throws {
        var swarm = try swarm()
        var db = try body("db", in: swarm)
        db["TaskTemplate"]?["ContainerSpec"]?["Mounts"] = [
            [
                "Type": "volume", "Source": .string(volume), "Target": "/data",
                "VolumeOptions": ["Labels": ["com.docker.stack.namespace": "shop"]],
            ]
        ]
        try swarm.deploy(db)
        try swarm.run(seconds: 8)
        var request = ProjectRequest(.down, project: "shop")
        if !kind.hasSuffix("labelled") {
            request.file = ProjectRequest.File(
                services: kind == "inactive" ? [] : ["shop_db"],
                ownVolumes: ["own", "inactive"].contains(kind) ? [volume] : [],
                externalVolumes: kind == "external" ? [volume] : []
            )
        }
        var copy = VolumeSweep.Copy(VolumeSighting(volume))
        copy.isCreated = kind == "labelled"
        let sweep = VolumeSweep(request, in: swarm.state)
        let status = sweep.status([try swarm.id("b"): [copy]])
        #expect(
            status.volumes.count == (isDeleted ? 1 : 0) && status.notes.count == (isDeleted ? 0 : 1)
        )
        // A node that is away matters only for a volume that goes.
        #expect(request.file == nil || sweep.status([:]).obstacles.isEmpty != isDeleted)
    }

    @Test(
        "a command that has ended gets no task from a take-over, a start or a restart, and is no new problem",
        arguments: ["Replicated", "Global", "ReplicatedJob", "GlobalJob"],
        [TaskState.complete, .failed]
    )
    func ended(mode: String, end: TaskState) throws {
        var swarm = try swarm()
        for name in ["b", "c"] { try swarm.describe(name) { $0.level = .current } }
        let (old, new) = (try swarm.id("b"), try swarm.id("c"))
        var restore = try body("restore", in: swarm)
        restore["Mode"] = .object([JSONMember(mode, [:])])
        restore["TaskTemplate"]?["RestartPolicy"] = ["Condition": "none"]
        restore["TaskTemplate"]?["Placement"] = ["Constraints": [.string("node.id==\(old)")]]
        try swarm.deploy(restore)
        try swarm.run(seconds: 1)
        let first = try #require(swarm.state.allTasks.first)
        _ = try swarm.propose([.report(first.id, old, TaskStatus(state: end))])
        try swarm.run(seconds: 8)
        func listed() -> Int {
            swarm.state.shortfalls(at: swarm.state.newestTime.advanced(by: 3_600)).count
        }
        let before = listed()
        func command(_ phase: ProjectRequest.Phase, _ services: [String] = []) throws {
            var request = ProjectRequest(.restart, project: "shop")
            (request.phase, request.services) = (phase, services)
            _ = try swarm.propose(
                ProjectControl(request, in: swarm.state, on: .none, at: .zero).commands
            )
            try swarm.run(seconds: 8)
        }

        var takeOver = TakeOver()
        (takeOver.stack, takeOver.oldNode, takeOver.services) = ("shop", "\(old)", ["shop_restore"])
        _ = try swarm.propose(
            [takeOver.change(to: new, id: 1), VolumeChange(.finish, id: 1)].map {
                .changeVolumes($0)
            }
        )
        try swarm.run(seconds: 8)
        try command(.stop)
        try command(.start)
        #expect(swarm.state.allTasks.map(\.id) == [first.id])
        #expect(listed() <= before)

        try command(.start, ["restore"])
        #expect(swarm.state.allTasks.filter { $0.id != first.id }.map(\.node) == [new])
    }

    @Test("a removed database stops after its client, and its home stays known")
    func removal() throws {
        var swarm = try swarm()
        try swarm.deploy(body("db", in: swarm, volume: "data"))
        try swarm.deploy(body("web", in: swarm, labels: ["waggle.after": "db"]))
        try swarm.run(seconds: 8)
        #expect(Welcome(swarm.state).projectVolumes.map(\.isDeployed) == [true])
        for name in ["db", "web"] { _ = try swarm.send("DELETE", "/services/shop_\(name)") }
        #expect(swarm.state.allTasks.filter(\.isStanding).map(\.serviceSlot.service) == ["shop_db"])
        try swarm.run(seconds: 1)
        #expect(swarm.state.allServices == [])
        let homes = Welcome(swarm.state).projectVolumes
        #expect(homes.refusalToDelete(nil, on: try swarm.id("b")) == nil)
        #expect(
            homes.refusalToMount(nil, on: try swarm.id("a"), named: "a")?.contains(
                "'waggle volume move shop_db.1 a', after you have removed a service"
            ) == true
        )
        #expect(
            homes.refusalToMount(VolumeSighting("data"), on: try swarm.id("a"), named: "a") == nil
        )
    }

    @Test(
        "a container is a rival if it runs the same service or program, and has not shared the volume yet"
    )
    func rivals() throws {
        var swarm = try swarm()
        try swarm.deploy(body("db", in: swarm, image: "postgres:17", volume: "data"))
        let service = try #require(swarm.state.service(named: "shop_db"))
        let writer = try #require(VolumeWriter(service.template.value))
        func isRival(
            _ command: String,
            oneOff: String? = nil,
            started: Int64 = 500,
            lastEnd: Int64 = 0
        ) -> Bool {
            var container = WritingContainer()
            container.sources = ["data"]
            container.image = "docker.io/library/postgres:16"
            container.imageArguments = ["postgres"]
            container.command = [command]
            container.labels = [
                "com.docker.compose.project": "shop", "com.docker.compose.service": "db",
            ]
            container.labels["com.docker.compose.oneoff"] = oneOff
            container.started = .zero.advanced(by: started)
            container.lastEnd = .zero.advanced(by: lastEnd)
            return writer.rival(
                among: [container],
                taskRuns: [Timestamp.zero.advanced(by: 100)...Timestamp.zero.advanced(by: 200)]
            ) != nil
        }
        #expect(
            isRival("postgres") && isRival("sh", oneOff: "False")
                && isRival("postgres", oneOff: "True")
        )
        #expect(!isRival("pg_dump") && !isRival("pg_dump", oneOff: "True"))
        #expect(!isRival("postgres", started: 150) && !isRival("postgres", lastEnd: 201))
        #expect(isRival("postgres", lastEnd: 50) && isRival("postgres", lastEnd: 400))
    }
}
