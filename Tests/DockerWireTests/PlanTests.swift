import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("What a plan reports")
struct PlanTests {
    /// Applies a request to a copy of the state, without a leader.
    private func plan(
        _ swarm: borrowing ModelSwarm,
        _ method: String,
        _ target: String,
        _ body: JSONValue = [:]
    ) throws -> JSONValue {
        var store = ClusterStore(swarm.state)
        let time = try #require(swarm.state.allTasks.map(\.meta.updatedAt).max())
        let seed = DockerSeed(id: "aaaaaaaaaaaaaaaaaaaaaaaab", time: time)
        let answer = DockerAPI.answer(
            try .init(method, target, body.bytes),
            state: swarm.state,
            node: swarm.node,
            seed: seed
        )
        if case .propose(let commands, _) = answer {
            _ = try store.apply(
                commands,
                at: Stamp(version: Version(swarm.state.applied.raw + 1), time: time)
            )
        }
        return PlanReport(before: swarm.state, after: store.state, at: time).json(refused: [])
    }

    private func update(_ swarm: borrowing ModelSwarm, _ body: JSONValue) throws -> JSONValue {
        let old = try #require(swarm.state.service(named: "web"))
        return try plan(swarm, "POST", "/services/web/update?version=\(old.meta.version.raw)", body)
    }

    private func running(_ body: JSONValue) throws -> ModelSwarm {
        var swarm = try testSwarm()
        try swarm.deploy(body)
        try swarm.run(seconds: 5)
        return swarm
    }

    @Test("an equal spec is no change, and a label restarts nothing")
    func quiet() throws {
        let swarm = try running(serviceBody("web"))
        #expect(try update(swarm, serviceBody("web"))["changes"] == false)
        let report = try update(
            swarm,
            serviceBody("web", others: [JSONMember("Labels", ["a": "b"])])
        )
        #expect(report["restarted"] == [] && report["changes"] == true)
        #expect(
            report["changed"]?.arrayValue?.first?["fields"] == [
                ["field": "Labels.a", "old": nil, "new": "(hidden)"]
            ]
        )
    }

    @Test("a slow update of many tasks is followed to its end")
    func slow() throws {
        let mode: JSONValue = ["Replicated": ["Replicas": 40]]
        let swarm = try running(serviceBody("web", mode: mode))
        let config = JSONMember("UpdateConfig", ["Parallelism": 1, "Delay": 600_000_000_000])
        let report = try update(
            swarm,
            serviceBody("web", image: "bb:2", mode: mode, others: [config])
        )
        #expect(report["restarted"]?.arrayValue?.count == 40 && report["complete"] == true)
    }

    @Test("values of variables and options stay hidden, also within other fields")
    func hidden() throws {
        let swarm = try running(serviceBody("web"))
        let container = [
            JSONMember("Env", ["KEY=open-sesame"]), JSONMember("Args", ["--key=open-sesame"]),
        ]
        let driver = JSONMember(
            "LogDriver",
            ["Name": "splunk", "Options": ["splunk-token": "abracadabra"]]
        )
        let text = try
            "\(update(swarm, serviceBody("web", container: container, template: [driver])))"
        #expect(
            text.contains("Env.KEY") && text.contains("Args")
                && text.contains("splunk-token")
        )
        #expect(!text.contains("sesame") && !text.contains("abracadabra"))
    }

    @Test("a removal stops the tasks, and a new job starts its own")
    func objects() throws {
        let swarm = try running(serviceBody("web"))
        let removal = try plan(swarm, "DELETE", "/services/web")
        #expect(
            removal["removed"] == [["kind": "service", "name": "web"]]
                && removal["stopped"] == ["web.1", "web.2"]
        )
        let job = serviceBody(
            "job",
            mode: ["ReplicatedJob": ["MaxConcurrent": 1, "TotalCompletions": 3]]
        )
        #expect(try plan(swarm, "POST", "/services/create", job)["started"]?.arrayValue?.count == 3)
    }

    @Test("a drain restarts the tasks of its node")
    func drain() throws {
        let swarm = try running(serviceBody("web"))
        let node = try #require(swarm.state.nodes(named: "node-b").first)
        let own = try #require(swarm.state.tasks(on: node.id).first)
        let target = "/nodes/\(node.id)/update?version=\(node.meta.version.raw)"
        let report = try plan(swarm, "POST", target, ["Role": "worker", "Availability": "drain"])
        #expect(report["restarted"] == [.string(own.shortName)])
    }
}
