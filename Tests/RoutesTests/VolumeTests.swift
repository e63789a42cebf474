import Foundation
import JSONWire
import LinuxSystem
import Node
import Routes
import SimulatedEngine
import SwarmCore
import Testing

@testable import NodeRuntime
@testable import Transfers

@Suite("Volumes on two nodes", .timeLimit(.minutes(3)))
struct VolumeTests {
    /// Fills a volume on the worker, and starts a pinned service with it.
    private func begin(_ manager: TestNode, _ worker: TestNode) async throws {
        try await worker.json("POST", "/volumes/create", ["Name": "data"])
        try Data("row".utf8).write(to: worker.file("rows"))
        let container: JSONValue = [
            "Image": "box:1", "Mounts": [["Type": "volume", "Source": "data", "Target": "/data"]],
        ]
        try await eventually {
            manager.state.allNodes.allSatisfy { $0.description?.problem == nil }
        }
        try await manager.json(
            "POST",
            "/services/create",
            [
                "Name": "db", "Labels": ["waggle.volumes": "pinned"],
                "TaskTemplate": ["ContainerSpec": container],
            ]
        )
        try await eventually { worker.runningCount == 1 }
    }

    private func move(to node: String, by manager: TestNode) async throws -> Mover.Output? {
        let change = VolumeChange(
            .begin,
            ServiceSlot(service: "db", slot: 1),
            node: manager.state.nodes(named: node)[0].id,
            id: .random(in: 1 ... .max)
        )
        let mover = try Mover(change, replaces: false, in: manager.state, at: Clock.now())
        let running = try #require(try manager.swarm.manager)
        return await MoveDriver(running).start(mover).reduce(nil) { $1 }
    }

    @Test(
        "a move copies the files but not their holes, and the way back sets the outdated copy aside"
    )
    func moves() async throws {
        try await TestNode.pair { manager, worker in
            try await begin(manager, worker)
            try Data("start".utf8).write(to: worker.file("holes"))
            try FileHandle(forWritingTo: worker.file("holes")).truncate(atOffset: 1 << 40)
            #expect(try await move(to: "one", by: manager) == .done(error: nil))
            #expect((manager.runningCount, worker.runningCount) == (1, 0))
            #expect(try Data(contentsOf: manager.file("rows")) == Data("row".utf8))
            #expect(try FileHandle(forReadingFrom: manager.file("holes")).seekToEnd() == 1 << 40)
            try Data("later".utf8).write(to: manager.file("rows"))
            #expect(try await move(to: "two", by: manager) == .done(error: nil))
            #expect(try Data(contentsOf: worker.file("rows")) == Data("later".utf8))
        }
    }

    @Test(
        "a prune keeps the volume; after its removal the task waits until the operator accepts that"
    )
    func removal() async throws {
        try await TestNode.pair { manager, worker in
            try await begin(manager, worker)
            try await manager.update("db") { $0["Mode"] = ["Replicated": ["Replicas": 0]] }
            try await eventually { worker.engine.with { $0.containers.isEmpty } }
            try await worker.json("POST", "/volumes/create", ["Name": "other"])
            // This engine takes each volume for an anonymous one.
            #expect(try await worker.json("POST", "/v1.43/volumes/prune")["VolumesDeleted"] == [])
            let pruned = try await worker.json("POST", "/v1.41/volumes/prune")
            #expect(pruned["VolumesDeleted"] == ["other"] && pruned["VolumesKept"] == ["data"])
            try await worker.json("DELETE", "/volumes/data")
            try await worker.json("POST", "/volumes/create", ["Name": "data"])
            try await manager.update("db") { $0["Mode"] = ["Replicated": ["Replicas": 1]] }
            try await eventually {
                "\(try await manager.json("GET", "/tasks"))".contains("waggle volume accept db.1")
            }
            #expect(try await manager.swarm.problems().contains { $0.check == .volumes })
            #expect(worker.engine.with { $0.requests["POST containers start"] } == 1)
            _ = try await ServiceRoutes(swarm: try manager.swarm).acceptVolumes(of: "db")
            try await eventually { worker.runningCount == 1 }
            #expect(manager.state.volumeProblems == [])
        }
    }

    @Test("a node that joins again is found by its mark")
    func rejoin() async throws {
        try await TestNode.pair { manager, worker in
            try await begin(manager, worker)
            try await worker.json("POST", "/swarm/leave")
            #expect(worker.runningCount == 0)
            try await worker.join(manager)
            try await eventually { worker.runningCount == 1 }
        }
    }

    @Test("the mark of the first version is read")
    func format() throws {
        let file = URL(filePath: #filePath).deletingLastPathComponent().appending(
            path: "../../fixtures/state/18/waggle.json"
        )
        #expect(
            try VolumeMark(callBytes: Array(Data(contentsOf: file)))
                == VolumeMark(.outdated, data: 3_141_592_653_589_793, generation: 1)
        )
    }
}

extension TestNode {
    fileprivate func file(_ name: String) -> URL {
        URL(filePath: engine.with { $0.contents(ofVolume: "data") } + "/" + name)
    }
}
