import HTTPClient
import JSONWire
import Node
import SwarmCore
import Testing

@testable import NodeRuntime
@testable import Routes

@Suite(
    "A swarm with a connected node that is older than the previous release",
    .timeLimit(.minutes(3))
)
struct UpgradeHoldTests {
    @Test("changes get 409 with its name, the doctor fails, and a task is still restarted")
    func held() async throws {
        try await TestNode.pair { manager, _ in
            let task = try await manager.run("web", on: "one")[0]
            let swarm = try manager.swarm
            let old = try #require(manager.state.nodes(named: "two").first)
            var description = try #require(old.description)
            var spec = try #require(manager.state.cluster?.value.spec)
            spec.heartbeatPeriod = .seconds(3_600)
            let id = try #require(NodeID("outdated"))
            (description.hostname, description.level) = (
                "three", NodeLevel(NodeLevel.floor.number - 1)
            )
            var status = SwarmCore.Node.Status()
            status.state = .ready
            let cluster = try #require(manager.state.cluster?.value)
            _ = try await swarm.driver.apply([
                .updateCluster(cluster.id, cluster.meta.version, spec),
                .createNode(id, NodeSpec(), Certificate(), .worker), .describeNode(id, description),
                .setNodeStatus(id, status),
            ])

            for (method, target, body) in [
                ("POST", "/configs/create", ["Name": "held", "Data": "eA=="] as JSONValue),
                ("DELETE", "/services/web", .null),
            ] {
                let reply = try await manager.send(method, target, body.bytes)
                #expect(reply.status == 409 && reply.text.contains("upgrade Waggle on three"))
            }
            await #expect(throws: (any Error).self) {
                try await ServiceRoutes(swarm: swarm).rebalance("")
            }
            let report = await SwarmDoctor(swarm: swarm).report()
            #expect(
                report["findings"]?.arrayValue?.map { $0["fix"] } == ["upgrade Waggle on three"]
            )
            #expect(report["unchecked"]?.arrayValue?.contains { $0["node"] == "three" } == false)

            let container = try #require(
                task["Status"]?["ContainerStatus"]?["ContainerID"]?.stringValue
            )
            try await manager.json("POST", "/containers/\(container)/kill")
            try await eventually {
                manager.state.allTasks.map(\.observed).sorted() == [.running, .failed]
            }

            try await manager.json("DELETE", "/nodes/\(id)?force=1")
            try await manager.json("POST", "/configs/create", ["Name": "held", "Data": "eA=="])
        }
    }
}
