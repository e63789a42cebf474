import DockerWire
import JSONWire
import Routes
import SimulatedEngine
import Testing

@testable import NodeRuntime

@Suite("Scheduled jobs on request", .timeLimit(.minutes(3)))
struct JobRunTests {
    @Test("each request is one run, and a change of the job keeps its last result")
    func run() async throws {
        try await TestNode.pair { manager, worker in
            var spec: JSONValue = [
                "Name": "backup", "Labels": ["waggle.schedule": "0 0 29 2 *"],
                "Mode": ["ReplicatedJob": [:]],
                "TaskTemplate": ["ContainerSpec": ["Image": "box:1", "Args": ["exit", "0"]]],
            ]
            try await manager.json("POST", "/services/create", spec)
            let routes = ServiceRoutes(swarm: try manager.swarm)
            for count in 1...3 {
                try await routes.run(job: "backup")
                try await eventually {
                    try await routes.jobs().arrayValue?.first?["result"] == "complete"
                }
                #expect(
                    [manager, worker].reduce(0) {
                        $0 + $1.engine.with { $0.requests["POST containers start"] ?? 0 }
                    } == count
                )
                guard count == 2 else { continue }
                spec["TaskTemplate"]?["ForceUpdate"] = 1
                let version =
                    try await manager.json("GET", "/services/backup")["Version"]?["Index"] ?? 0
                #expect(
                    "\(try await manager.json("POST", "/services/backup/update?version=\(version)", spec))"
                        .contains("waggle jobs run backup")
                )
                #expect(try await routes.jobs().arrayValue?.first?["result"] == "complete")
            }
            await #expect(throws: DockerFault.self) { try await routes.run(job: "none") }
        }
    }
}
