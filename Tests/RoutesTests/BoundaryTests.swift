import Boundaries
import DockerWire
import HTTPClient
import InProcess
import JSONWire
import Seeds
import SimulatedEngine
import SwarmCore
import Testing

@Suite("Boundary values in services that run", .timeLimit(.minutes(10)))
struct BoundaryTests {
    @Test("the sample of a service has every field that takes a value")
    func complete() throws {
        let text = "\(try ["tasks", "manager"].map(BoundaryClient.samples))"
        let missing = SpecWarnings.serviceMembers.values.flatMap { $0.split(separator: " ") }
            .filter { !text.contains("\"\($0)\":") }
        // These are refused, or empty.
        let others =
            "Registry PluginSpec NetworkAttachmentSpec NamedResourceSpec Global GlobalJob"
        #expect(Set(missing) == Set(others.split(separator: " ")))
    }

    @Test("whatever is accepted runs or fails alone", arguments: Seeds.of(UInt64(1)...4))
    func services(seed: UInt64) async throws {
        try await TestNode.pair { manager, worker in
            var client = BoundaryClient(socketPath: manager.http.socketPath)
            try await client.createObjects()
            for (place, sample) in try BoundaryClient.samples(of: "tasks").enumerated() {
                try await client.vary(sample, seed: seed, step: place == 0 ? 4 : 2) { reply in
                    guard let id = ServiceID(reply.text("ID")) else { return }
                    let isSettled = try await Patience.wait {
                        Self.isSettled(id, in: manager.state)
                    }
                    try #require(
                        isSettled,
                        "\(manager.state.tasks(of: id).map { ($0.status, $0.reason) })"
                    )
                }
                try await manager.run("after\(place)")
            }
            #expect(client.count > 500)
            #expect(manager.state.allNodes.allSatisfy { $0.status.state == .ready })
        }
    }

    /// Whether its first task has started, has failed, or has a reason to wait.
    private static func isSettled(_ id: ServiceID, in state: ClusterState) -> Bool {
        guard let service = state.service(id) else { return false }
        let tasks = state.tasks(of: id)
        if service.spec.mode?.isJob == true || service.spec.mode == .replicated(replicas: 0) {
            return true
        }
        return tasks.contains { $0.observed >= .starting || $0.problem != "" }
    }

    @Test("a volume name or an error of a megabyte harms no other service")
    func hugeTexts() async throws {
        try await TestNode.pair { manager, worker in
            let huge = String(repeating: "a", count: 1_100_000)
            let mount: JSONValue = ["Type": "volume", "Source": .string(huge), "Target": "/a"]
            let specs: [JSONValue] = [
                [
                    "Name": "volume", "Mode": ["Replicated": ["Replicas": 0]],
                    "TaskTemplate": ["ContainerSpec": ["Image": "box:1", "Mounts": [mount]]],
                ],
                [
                    "Name": "error",
                    "TaskTemplate": [
                        "ContainerSpec": [
                            "Image": "box:1", "Secrets": [try await secret(manager, owner: huge)],
                        ],
                        "Placement": ["Constraints": ["node.hostname==two"]],
                    ],
                ],
                [
                    "Name": "waiting",
                    "TaskTemplate": [
                        "ContainerSpec": ["Image": "box:1"],
                        "Placement": [
                            "Constraints": [.string("node.labels.a==\(huge.prefix(100_000))")]
                        ],
                    ],
                ],
            ]
            for spec in specs { try await manager.json("POST", "/services/create", spec) }
            try await eventually {
                manager.state.allTasks.count { $0.problem.contains("aaaa") } >= 2
            }
            #expect(manager.state.allTasks.allSatisfy { $0.problem.utf8.count <= 1_000 })
            try await manager.run("other")
        }
    }

    private func secret(_ manager: TestNode, owner: String) async throws -> JSONValue {
        let id = try await manager.json("POST", "/secrets/create", ["Name": "s", "Data": "eA=="])[
            "ID"
        ]
        return [
            "SecretID": id ?? "", "SecretName": "s", "File": ["Name": "s", "UID": .string(owner)],
        ]
    }
}
