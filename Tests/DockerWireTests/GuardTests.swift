import Base
import ClusterWire
import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("What users send harms nothing else")
struct GuardTests {
    @Test(
        "each update runs a job without a schedule again, and the plan says so",
        arguments: ["ReplicatedJob", "GlobalJob"]
    )
    func jobs(mode: String) throws {
        var swarm = try testSwarm(nodes: ["a"])
        let job = serviceBody("job", image: "bb:job", mode: .object([JSONMember(mode, [:])]))
        var nightly = job
        (nightly["Name"], nightly["Labels"]) = ("nightly", ["waggle.schedule": "0 0 29 2 *"])
        for count in 1...3 {
            for body in [job, nightly] { try swarm.deploy(body) }
            try swarm.run(seconds: 3)
            #expect(
                swarm.state.allTasks.map(\.observed) == Array(repeating: .complete, count: count)
            )
        }
        var store = ClusterStore(swarm.state)
        let service = try #require(swarm.state.service(named: "job"))
        let time = service.meta.updatedAt.advanced(by: 10)
        _ = try store.apply(
            [.updateService(service.id, service.meta.version, service.spec)],
            at: Stamp(version: Version(swarm.state.applied.raw + 1), time: time)
        )
        let plan = PlanReport(before: swarm.state, after: store.state, at: time).json(refused: [])
        #expect(plan["changes"] == true && plan["started"]?.arrayValue?.count == 1, "\(plan)")
    }

    @Test(
        "the page and the log hide variables in an engine's error",
        arguments: [
            ("=hunter2", "invalid environment variable: =hunter2"),
            ("A=b\u{0}hunter2", #"invalid environment variable "A=b\x00hunter2": contains nul"#),
            ("KEY=hunter2hunter2", "cannot run hunter2hunter2 here"),
            ("KEY=" + String(repeating: "hunter2", count: 9), "cannot run hunter2hunter2hun…"),
        ]
    )
    func variables(line: String, error: String) throws {
        var swarm = try testSwarm()
        try swarm.deploy(serviceBody("a", container: [JSONMember("Env", [.string(line)])]))
        let (task, before) = (try #require(swarm.live("a").first), swarm.state.applied)
        let status = TaskStatus(state: .rejected, error: error)
        _ = try swarm.propose([.report(task.id, try #require(task.node), status)])
        let changes = swarm.changes(after: before)
        let events = changes.compactMap { PageEvent($0, in: swarm.state, at: .zero) }
        let page = SwarmOverview(swarm.state, swarm.node).details(
            ofService: "a",
            events: events,
            at: .zero
        )
        for text in ["\(page)", "\(changes.compactMap { $0.logLine(in: swarm.state) })"] {
            #expect(text.contains("(hidden)") && !text.contains("hun"), "\(text)")
        }
    }

    @Test("the list of volumes fits its message, and still covers each volume")
    func volumes() throws {
        var swarm = try testSwarm()
        func name(_ number: Int) -> String { String(repeating: "v", count: 240) + "\(number)" }
        let mounts = (0..<5_000).map { number -> JSONValue in
            ["Type": "volume", "Source": .string(name(number)), "Target": .string("/\(number)")]
        }
        let none: JSONValue = ["Replicated": ["Replicas": 0]]
        #expect(
            try swarm.deploy(
                serviceBody("a", mode: none, container: [JSONMember("Mounts", .array(mounts))])
            ) == "null"
        )
        let welcome = Welcome(swarm.state)
        #expect(DispatchMessage.isSendable(DispatchMessage.welcome(welcome).frame))
        #expect(VolumeNames(welcome.volumes).contains(name(4_999)))
    }

    @Test("a node with huge engine labels still reaches its managers, and says what they lack")
    func description() throws {
        var description = NodeDescription()
        (description.engine, description.problems) = (.init(), ProblemList())
        description.engine?.labels = ["zone": "a", "huge": String(repeating: "a", count: 100_000)]
        var reader = FrameReader<NodeMessage>(isPeerKnown: true)
        reader.append(NodeMessage.describe(description).frame)
        guard case .describe(let read)? = try reader.next() else {
            throw DockerFault(0, "no description")
        }
        #expect(read.engine?.labels == ["zone": "a"])
        #expect(read.problems?.entries.first?.text.contains("such as huge") == true)
    }

    @Test("a spec that outgrows its messages is refused, unless it is stored already")
    func sizes() throws {
        var swarm = try testSwarm()
        let port: JSONValue = [
            "Name": .string(String(repeating: "a", count: 300_000)), "TargetPort": 80,
        ]
        let ports = serviceBody("a", others: [JSONMember("EndpointSpec", ["Ports": [port]])])
        #expect(try swarm.deploy(ports).contains("300000 bytes in the names of its ports"))
        let mount: JSONValue = [
            "Type": "volume", "Source": "v{{range 300000}}{{end}}", "Target": "/a",
        ]
        let slow = serviceBody("a", container: [JSONMember("Mounts", [mount])])
        #expect(try swarm.deploy(slow).contains("steps in the templates"))
        func volumes(_ count: Int) -> JSONValue {
            let mounts = (0..<count).map { place -> JSONValue in
                [
                    "Type": "volume", "Source": .string("v\(place)-{{.Task.Slot}}"),
                    "Target": .string("/\(place)"),
                ]
            }
            var body = serviceBody("many", container: [JSONMember("Mounts", .array(mounts))])
            body["Mode"] = ["Replicated": ["Replicas": 0]]
            return body
        }
        #expect(try swarm.deploy(volumes(400)).contains("times its mounts"))
        let reply = try swarm.deploy(volumes(200))
        #expect(swarm.state.service(named: "many") != nil, "\(reply)")

        try swarm.deploy(serviceBody("a"))
        let service = try #require(swarm.state.service(named: "a"))
        var (spec, stored) = (service.spec, PortConfig())
        (stored.name, stored.target) = (port["Name"]?.stringValue ?? "", 80)
        spec.endpoint = EndpointSpec()
        spec.endpoint?.ports = [stored]
        _ = try swarm.propose([.updateService(service.id, service.meta.version, spec)])
        var scaled = ports
        scaled["Mode"] = ["Replicated": ["Replicas": 3]]
        try swarm.deploy(scaled)
        try swarm.run(seconds: 3)
        #expect(swarm.live("a").map(\.observed) == [.running, .running, .running])
    }

    @Test("the leader tells nodes the period that it waits for")
    func heartbeat() throws {
        var swarm = try testSwarm()
        let version = try #require(swarm.state.cluster).value.meta.version.raw
        _ = try swarm.send(
            "POST",
            "/swarm/update?version=\(version)",
            ["Dispatcher": ["HeartbeatPeriod": 1]]
        )
        #expect(Welcome(swarm.state).period == .milliseconds(500))
    }
}
