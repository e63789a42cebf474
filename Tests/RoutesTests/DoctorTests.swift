import SimulatedNetworks
import Base
import InProcess
import JSONWire
import Names
import Node
import SimulatedEngine
import SwarmCore
import Testing
import Waiting

@testable import NodeRuntime
@testable import Routes

@Suite("The doctor on two nodes", .timeLimit(.minutes(3)))
struct DoctorTests {
    private func report(_ list: String = "findings", on node: TestNode) async throws -> [JSONValue]
    {
        await SwarmDoctor(swarm: try node.swarm).report()[list]?.arrayValue ?? []
    }

    @Test("it has the other node's own problems, and blames no port of nodes that are starting")
    func problems() async throws {
        try await TestNode.pair { manager, worker in
            #expect(
                try await report("unchecked", on: manager).map { $0.text("why") } == [
                    "it is still starting", "it is still starting",
                ]
            )
            let dead = UpstreamRoutes.Domain(
                name: try DomainName("corp"),
                upstreams: [UpstreamChoice(Loopback.own(port: 5_354))]
            )
            worker.machine.routes.publish(UpstreamRoutes(defaults: [], domains: [dead]))
            worker.machine.listed.publish([Problem(.port, "port 80/tcp: in use; stop it")])
            await worker.engine.kill(endsContainers: false)
            try await eventually {
                try await report(on: manager).map { "\($0.text("node")):\($0.text("check"))" } == [
                    "two:mesh", "two:engine", "two:upstreams",
                ]
            }
        }
    }

    @Test(
        "a node that has left lists its own problems, and its old record goes with the printed fix"
    )
    func rejoined() async throws {
        try await TestNode.pair { manager, worker in
            try await worker.json("POST", "/swarm/leave")
            worker.machine.listed.publish([Problem(.gossip, "gossip: no other member answers")])
            #expect(try await report(on: worker).map { $0.text("check") } == ["gossip"])
            worker.machine.listed.publish([])
            try await eventually { manager.state.allNodes.contains { $0.status.state == .down } }
            try await worker.join(manager)
            let fixes = try await report(on: manager).map { $0.text("fix") }
            try #require(fixes.count == 1 && fixes[0].hasPrefix("on one: docker node rm --force "))
            try await manager.json("DELETE", "/nodes/\(fixes[0].suffix(25))?force=1")
            #expect(try await report(on: manager) == [])
        }
    }

    @Test("a network without free addresses is named")
    func addresses() async throws {
        try await TestNode.pair { manager, _ in
            try await manager.json(
                "POST",
                "/networks/create",
                [
                    "Name": "tiny", "Driver": "overlay",
                    "IPAM": ["Config": [["Subnet": "10.6.0.0/29"]]],
                ]
            )
            let task: JSONValue = [
                "ContainerSpec": ["Image": "box:1"], "Networks": [["Target": "tiny"]],
            ]
            try await manager.json(
                "POST",
                "/services/create",
                ["Name": "crowd", "TaskTemplate": task, "Mode": ["Replicated": ["Replicas": 6]]]
            )
            var findings: [JSONValue] = []
            let isNamed = try await Patience.wait {
                findings = try await report(on: manager)
                return findings.contains { $0.text("problem").hasPrefix("tasks of crowd wait") }
            }
            #expect(findings.map { $0.text("check") } == ["addresses"])
            #expect(isNamed, "\(findings)")
        }
    }
}
