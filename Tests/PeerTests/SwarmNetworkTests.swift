import Harness
import Testing

/// `waggle network show` on a node of a swarm.
@Suite(
    "A swarm's networks",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(5))
)
struct SwarmNetworkTests {
    private static func dataPath(_ number: Int) -> String { "198.51.100.\(number + 1)" }

    /// Creates a swarm of two nodes, between which the containers have a network to themselves.
    private static func join(_ cluster: SwarmCluster) async throws {
        for (number, node) in cluster.nodes.enumerated() {
            let address = "\(dataPath(number))/24 dev eth0"
            _ = try await Harness.require("ip -n \(node.engine.space) address add \(address)")
        }
        let (manager, address) = (cluster.nodes[0], SwarmCluster.address(0))
        let other = "--data-path-addr"
        try await manager.done("swarm init --advertise-addr \(address) \(other) \(dataPath(0))")
        let token = try await manager.done("swarm join-token -q worker")
        let second = cluster.nodes[1]
        try await second.done("swarm join --token \(token) \(other) \(dataPath(1)) \(address):2377")
    }

    @Test("network show tells what the kernel has: other nodes' containers, backends and drops")
    func show() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            try await cluster.withUser { user in
                let (manager, worker) = (cluster.nodes[0], cluster.nodes[1].node)
                try await Self.join(cluster)
                try await manager.done("network create -d overlay app")
                try await manager.create(
                    "web",
                    ["--network", "app", "--publish", "8080:80", "--mode", "global"],
                    "trap 'exit 0' TERM; busybox httpd -p 80; while :; do sleep 999 & wait; done"
                )
                #expect(await manager.runs("web", 2, image: "box:1"))
                let isComplete = try await eventually {
                    let app = try await worker.json("network show app")
                    let service = app["services"].list.first
                    let balance = app["kernel"]["balance"].list.first
                    return app["kernel"]["peers"].list.map { $0["node"].text }
                        == [Self.dataPath(0)]
                        && balance?["target"].text == service?["vip"].text
                        && balance?["backends"].texts.count == 2
                }
                let app = try await worker.require("network show app")
                #expect(isComplete, "\(app)")
                let ports = try await worker.json("network show ingress")["kernel"]["balance"].list
                let port = ports.first { $0["target"].text == "8080/tcp" }
                #expect(port?["backends"].texts.count == 2)
                // Half of them cross the tunnel.
                let answers = try await user.asks(SwarmCluster.address(1), 20)
                #expect(!answers.description.contains("curl:"), "\(answers)")

                // No node has the label, so the port is left without a backend.
                try await manager.change("service update -d --constraint-add node.labels.a==b web")
                #expect(await user.isRefused(SwarmCluster.address(1)))
                // The last task may have refused that one.
                let isCounted = try await eventually {
                    _ = try await user.asks(SwarmCluster.address(1), 1)
                    let text = try await worker.require("network show ingress")
                    return text.contains(/dropped +\d+ packets: connections without a backend/)
                }
                #expect(isCounted)
            }
        }
    }
}
