import Agent
import JSONWire
import SimulatedEngine
import SwarmCore
import Testing

@Suite("What users change at the engine")
struct EngineChangesTests {
    @Test("dockerd's settings come from its flags and from daemon.json")
    func settings() {
        var settings = EngineSettings()
        settings.take(
            flags: ["dockerd", "--dns-search", "a.test", "--dns-opt=rotate"],
            file: ["init": true, "host-gateway-ip": "192.0.2.9", "dns-search": ["b.test"]]
        )
        #expect(settings.usesInit && settings.hostGateways == ["192.0.2.9"])
        #expect(settings.dnsSearch == ["a.test", "b.test"] && settings.dnsOptions == ["rotate"])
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
        #expect(map.isRemapped && map.onNode(user: 1001, group: 5) == (300_001, 200_005))
        #expect(!OwnerMap(users: "0 0 4294967295\n", groups: "0 0 4294967295\n").isRemapped)
    }
}
