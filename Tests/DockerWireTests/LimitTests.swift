import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("Limits of specs")
struct LimitTests {
    private func replicas(_ count: UInt64) -> JSONValue {
        ["Replicated": ["Replicas": .integer(count)]]
    }

    private func update(
        _ swarm: inout ModelSwarm,
        _ body: JSONValue,
        query: String = ""
    ) throws -> DockerReply {
        let version = try #require(swarm.state.service(named: "a")).meta.version.raw
        return try swarm.send("POST", "/services/a/update?version=\(version)\(query)", body)
    }

    @Test("a swarm has at most a million tasks, in all services and jobs together")
    func tasks() throws {
        var swarm = try testSwarm()
        let job: JSONValue = ["ReplicatedJob": ["TotalCompletions": 1_000_001]]
        for mode in [replicas(1_000_000_000), replicas(.max), job] {
            let reply = try swarm.send("POST", "/services/create", serviceBody("a", mode: mode))
            #expect(reply.status == 400)
            #expect(reply.json?["message"]?.stringValue?.hasSuffix("swarm is 1000000") == true)
        }
        for (name, count, status) in [("a", 999_999, 201), ("b", 2, 400), ("b", 1, 201)] {
            let body = serviceBody(name, mode: replicas(UInt64(count)))
            #expect(try swarm.send("POST", "/services/create", body).status == status)
        }
        #expect(try update(&swarm, serviceBody("a", mode: replicas(1_000_000))).status == 400)
    }

    @Test("a stored service above the limits can be changed and scaled down, but not up or back")
    func stored() throws {
        var swarm = try testSwarm()
        let words = (0...20_000).map { "\($0)" }
        var spec = ServiceSpec()
        spec.annotations.name = "a"
        spec.mode = .replicated(replicas: 1_000_000_000)
        var container = ContainerSpec()
        container.image = "bb:1"
        container.arguments = words
        spec.task.runtime = .container(container)
        _ = try swarm.propose([.createService(try #require(ServiceID("a")), spec)])
        func body(_ count: UInt64) -> JSONValue {
            serviceBody(
                "a",
                mode: replicas(count),
                container: [JSONMember("Args", .strings(words))]
            )
        }
        #expect(try update(&swarm, body(1_000_000_000)).status == 200)
        #expect(try update(&swarm, body(1_000_000_001)).status == 400)
        #expect(try update(&swarm, body(2_000_000)).status == 200)
        #expect(try update(&swarm, body(0)).status == 200)
        #expect(try update(&swarm, body(0), query: "&rollback=previous").status == 400)
    }

    @Test("a list that is too long is refused by its name")
    func lists() throws {
        var swarm = try testSwarm()
        let environment = JSONMember("Env", .strings((0...20_000).map { "A\($0)=1" }))
        let body = serviceBody("a", container: [environment])
        let reply = try swarm.send("POST", "/services/create", body)
        #expect(reply.json?["message"] == "Env has 20001 entries; the limit is 20000")
    }

    @Test("settings of the swarm have limits")
    func settings() throws {
        var swarm = try testSwarm()
        let version = try #require(swarm.state.cluster).value.meta.version.raw
        let body: JSONValue = ["Raft": ["KeepOldSnapshots": 10_001]]
        let reply = try swarm.send("POST", "/swarm/update?version=\(version)", body)
        #expect(reply.json?["message"] == "--max-snapshots is 10001; the limit is 10000")
    }
}
