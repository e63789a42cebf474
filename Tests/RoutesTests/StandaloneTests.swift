import SimulatedNetworks
import Waiting
import HTTPClient
import JSONWire
import SimulatedEngine
import Testing

@Suite("Standalone containers on the swarm's networks", .timeLimit(.minutes(3)))
struct StandaloneTests {
    private func create(
        _ networks: String...,
        isAttachable: Bool = true,
        at manager: TestNode
    ) async throws {
        for name in networks {
            try await manager.json(
                "POST",
                "/networks/create",
                ["Name": .string(name), "Driver": "overlay", "Attachable": .bool(isAttachable)]
            )
        }
    }

    private func run(on network: String, at node: TestNode) async throws -> HTTPReply {
        try await node.json(
            "POST",
            "/containers/create?name=box",
            ["Image": "box:1", "Cmd": ["sleep"], "HostConfig": ["NetworkMode": .string(network)]]
        )
        return try await node.send("POST", "/containers/box/start")
    }

    @Test("run --network, network connect and disconnect have their effects when they return")
    func connect() async throws {
        try await TestNode.pair { manager, worker in
            var connected: [[String]] { worker.machine.connected.value.values.map { $0.sorted() } }
            try await create("back", "front", at: manager)
            #expect(try await run(on: "front", at: worker).text == "")
            #expect(connected == [["front"]])
            try await worker.json("POST", "/networks/back/connect", ["Container": "box"])
            #expect(connected == [["back", "front"]])
            try await worker.json("POST", "/networks/front/disconnect", ["Container": "box"])
            #expect(connected == [["back"]])
            try await worker.json("DELETE", "/containers/box?force=1")
            #expect(connected == [])
            try await eventually {
                try await manager.send("DELETE", "/networks/back").status == 204
            }
        }
    }

    @Test(
        "a container does not start on a network that it cannot join",
        arguments: [("closed", 403), ("missing", 404)]
    )
    func refused(network: String, status: Int) async throws {
        try await TestNode.pair { manager, worker in
            try await create("closed", isAttachable: false, at: manager)
            #expect(try await run(on: network, at: worker).status == status)
            #expect(worker.engine.with { $0.find("box")?.starts } == 0)
        }
    }
}
