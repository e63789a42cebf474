import DockerWire
import JSONWire
import ModelSwarm
import SwarmCore
import Testing

@Suite("Engine labels of a node")
struct EngineLabelTests {
    /// As nodes of e2a16454 send them.
    private static let keys = [
        "waggle.level", "waggle.wireguard", "waggle.wireguard.problem", "waggle.address",
        "waggle.broken-paths", "waggle.overlay.problem", "waggle.mesh.problem", "waggle.problem",
        "waggle.published", "waggle.zone", "waggle.images", "waggle.devices",
    ]

    @Test("the keys that travel between nodes stay")
    func keys() {
        #expect(Set(InternalLabel.allCases.map(\.rawValue)).isSuperset(of: Self.keys))
    }

    @Test("inspect and filters see only the engine's own labels")
    func hidden() throws {
        var swarm = try testSwarm(nodes: ["a"])
        let node = try #require(swarm.state.allNodes.first)
        var description = try #require(node.description)
        description.engine = .init()
        description.engine?.labels = ["disk": "ssd", "waggle.rack": "7"]
        for key in Self.keys + ["waggle.build.0123456789ab"] {
            description.engine?.labels[key] = "1"
        }
        _ = try swarm.propose([.describeNode(node.id, description)])
        let shown = try swarm.send("GET", "/v1.50/nodes/a").json?["Description"]?["Engine"]
        #expect(shown?["Labels"] == ["disk": "ssd", "waggle.rack": "7"])
        for (key, count) in [("disk", 1), ("waggle.published", 0)] {
            let list = try swarm.send("GET", #"/v1.50/nodes?filters={"label":["\#(key)"]}"#)
            #expect(list.json?.arrayValue?.count == count, "\(key)")
        }
    }
}
