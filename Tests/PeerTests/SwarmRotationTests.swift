import Harness
import Testing

/// Three managers, each with a dockerd of its own.
@Suite(
    "A new root certificate for a swarm that works",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox"),
    .timeLimit(.minutes(5))
)
struct SwarmRotationTests {
    private static let loop = "trap 'exit 0' TERM; while :; do sleep 999 & wait; done"

    @Test("tasks run on, and managers agree as before")
    func rotation() async throws {
        try await SwarmCluster.run(count: 3) { cluster in
            let nodes = cluster.nodes
            try await cluster.join(as: "manager")
            try await nodes[0].create("web", ["--replicas", "3"], Self.loop)
            #expect(await nodes[0].runs("web", 3, image: "box:1"))
            let tasks = try await nodes[0].done("service ps -q --no-trunc web")
            let root = try await nodes[0].done("swarm ca")
            // From a manager that does not lead; the command ends once all nodes are ready.
            let other = (try await cluster.leader(on: 0) + 1) % 3
            try await nodes[other].done("swarm ca --rotate")
            #expect(try await nodes[0].done("swarm ca") != root)
            let status = try await nodes[0].done(["node", "ls", "--format", "{{.TLSStatus}}"])
            #expect(status.split(separator: "\n") == ["Ready", "Ready", "Ready"])
            #expect(try await nodes[0].done("service ps -q --no-trunc web") == tasks)

            // Each connects to the others anew.
            for node in nodes {
                _ = try await node.node.end()
                _ = try await node.node.up()
                let all = ["Leader", "Reachable", "Reachable"]
                #expect(await cluster.shows(managers: all, on: 0))
            }
            #expect(try await nodes[0].done("service ps -q --no-trunc web") == tasks)
            for node in nodes { try await node.done("swarm leave --force") }
        }
    }
}
