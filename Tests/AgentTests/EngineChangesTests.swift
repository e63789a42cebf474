import Agent
import JSONWire
import SimulatedEngine
import SwarmCore
import Testing

@Suite("What users change at the engine")
struct EngineChangesTests {
    @Test("a task starts after the pause image was pruned")
    func prune() async throws {
        try await withAgent { _, engine, managers in
            try await engine.wait { $0.images.contains(PauseImage.name) }
            engine.with { _ = $0.images.remove(PauseImage.name) }
            let task = SwarmTask.web()
            managers.add([task])
            try await managers.wait(task.id, .running)
        }
    }

    @Test("enabled managed plugins count as the node's log and volume drivers")
    func plugins() async throws {
        func plugin(_ name: String, _ type: String, isEnabled: Bool = true) -> JSONValue {
            [
                "Name": .string(name), "Enabled": .bool(isEnabled),
                "Config": ["Interface": ["Types": [.string(type)]]],
            ]
        }
        let plugins = [
            plugin("loki:latest", "docker.logdriver/1.0"),
            plugin("nfs:1", "docker.volumedriver/1.0"),
            plugin("off:1", "docker.volumedriver/1.0", isEnabled: false),
        ]
        try await withAgent({ $0.plugins = plugins }) { agent, engine, _ in
            try await engine.wait { _ in agent.status.description != nil }
            let names = agent.status.description?.engine?.plugins.map { "\($0.kind) \($0.name)" }
            #expect(names?.suffix(3) == ["Network macvlan", "Log loki:latest", "Volume nfs:1"])
        }
    }

    @Test("with remapped users, a file gets the owners that they have on the node")
    func owners() {
        let map = OwnerMap(users: "  0 100000 1000\n 1000 300000 10\n", groups: "0 200000 65536\n")
        let file = map.onNode(
            ContainerFile(path: "/a", bytes: [], user: 1001, group: 5, mode: 0o400)
        )
        #expect(file.user == 300_001 && file.group == 200_005)
    }
}
