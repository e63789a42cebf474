import Foundation
import JSONWire
import NodeStore
import SimulatedEngine
import SwarmCore
import Testing

@testable import NodeRuntime
@testable import Routes

@Suite("The words of problems", .timeLimit(.minutes(3)))
struct ProblemTextTests {
    @Test("the doctor and docker info describe a troubled swarm as recorded")
    func recorded() async throws {
        try await TestNode.pair { manager, worker in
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
                "Placement": ["Constraints": ["node.hostname==one"]],
            ]
            try await manager.json(
                "POST",
                "/services/create",
                ["Name": "crowd", "TaskTemplate": task, "Mode": ["Replicated": ["Replicas": 3]]]
            )
            try await eventually { manager.runningCount == 3 }
            try manager.swarm.settings.folder.hold(true)
            await worker.engine.kill(endsContainers: false)
            // The worker first reports that the events have ended, and the missing socket after its next attempt.
            try await eventually {
                let lists = manager.state.allNodes.map { $0.description?.problems?.entries ?? [] }
                return lists.allSatisfy { $0.count == 1 }
                    && lists.contains { $0[0].text.contains("no such file") }
            }
            let report = await SwarmDoctor(swarm: try manager.swarm).report()
            var lines = report["findings"]?.arrayValue ?? []
            for node in [manager, worker] {
                lines += try await node.json("GET", "/info")["Warnings"]?.arrayValue ?? []
            }
            let text = lines.map { String(decoding: $0.bytes, as: UTF8.self) + "\n" }.joined()
                .replacing(worker.engine.socketPath, with: "ENGINE")
            let file = URL(filePath: #filePath).deletingLastPathComponent()
                .appending(path: "../../fixtures/cluster/problems.txt")
            #expect(text == (try String(contentsOf: file, encoding: .utf8)), "\(text)")
        }
    }
}
