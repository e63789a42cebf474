import Foundation
import Harness
import Testing

/// Three nodes, each with a dockerd of its own, that are all managers.
@Suite(
    "A swarm of three managers",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox"),
    .timeLimit(.minutes(5))
)
struct SwarmManagersTests {
    private static let loop = "trap 'exit 0' TERM; echo hello; while :; do sleep 999 & wait; done"

    @Test("every manager takes commands, and one may die without a failed command or a new task")
    func life() async throws {
        try await SwarmCluster.run(count: 3) { cluster in
            let nodes = cluster.nodes
            try await cluster.join(as: "manager")
            for place in 0..<3 {
                let all = ["Leader", "Reachable", "Reachable"]
                #expect(await cluster.shows(managers: all, on: place))
            }
            try await nodes[1].done("network create -d overlay shop")
            try await nodes[2].create("web", ["--network", "shop", "--replicas", "3"], Self.loop)
            #expect(await nodes[0].runs("web", 3, image: "box:1"))
            for node in nodes {
                let logs = try await node.done("service logs --raw web")
                #expect(logs.split(separator: "\n") == ["hello", "hello", "hello"])
            }
            try await survivesDeaths(cluster)
            try await changesRoles(cluster)
            try await losesMajority(cluster)
            for node in nodes { try await node.done("swarm leave --force") }
        }
    }

    private func tasks(_ node: SwarmSession) async throws -> Set<String> {
        let list = try await node.done("service ps -q --no-trunc web")
        return Set(list.split(separator: "\n").map { String($0) })
    }

    /// Kills the leader twice while another manager scales the service.
    private func survivesDeaths(_ cluster: SwarmCluster) async throws {
        for count in 4...5 {
            let leader = try await cluster.leader(on: 0)
            let user = cluster.nodes[(leader + 1) % 3]
            let before = try await tasks(user)
            async let death = cluster.nodes[leader].node.end(SIGKILL)
            try await user.change("service scale -d web=\(count)")
            _ = try await death
            try await user.change("service update -d --label-add count=\(count) web")
            #expect(try await tasks(user).isSuperset(of: before))
            // The new task may be on this node, which counts as down if it stays away.
            _ = try await cluster.nodes[leader].node.up()
            let all = ["Leader", "Reachable", "Reachable"]
            #expect(await cluster.shows(managers: all, on: leader))
            #expect(await user.runs("web", count, image: "box:1"))
            let list = try await user.done("service ps web")
            #expect(try await tasks(user).count == count, "\(list)")
        }
    }

    /// The leader becomes a worker and a manager again; its tasks run on.
    private func changesRoles(_ cluster: SwarmCluster) async throws {
        let leader = try await cluster.leader(on: 0)
        let user = cluster.nodes[(leader + 1) % 3]
        let name = ["one", "two", "three"][leader]
        let containers = try await cluster.nodes[leader].done("ps -q --no-trunc")
        try await user.change("node demote \(name)")
        let place = (leader + 1) % 3
        #expect(await cluster.shows(managers: ["Leader", "Reachable"], on: place))
        let isWorker = await eventually {
            let outcome = try? await cluster.nodes[leader].docker("node ls")
            return outcome?.error.contains("This node is not a swarm manager") == true
        }
        #expect(isWorker)
        let log = cluster.nodes[leader].node.stateDirectory + "/cluster/log"
        #expect(await eventually { !FileManager.default.fileExists(atPath: log) })
        try await user.change("node promote \(name)")
        #expect(await cluster.shows(managers: ["Leader", "Reachable", "Reachable"], on: leader))
        #expect(try await cluster.nodes[leader].done("ps -q --no-trunc") == containers)
    }

    /// A manager that is alone refuses writes, shows what it knows, and runs its tasks.
    private func losesMajority(_ cluster: SwarmCluster) async throws {
        let (alone, other) = (cluster.nodes[2], cluster.nodes[0])
        let containers = try await alone.done("ps -q --no-trunc")
        try await cluster.cut(alone)
        let isRefused = await eventually {
            let outcome = try? await alone.docker("service scale -d web=1")
            return outcome?.error.contains("The swarm does not have a leader") == true
        }
        #expect(isRefused)
        #expect(try await alone.done("service ls -q") != "")
        // The engine's commands need no leader.
        #expect(try await alone.done("run --rm box:1 sh -c hostname") != "")
        try await alone.done("network prune -f")
        #expect(try await alone.done("ps -q --no-trunc") == containers)
        try await other.change("service update -d --label-add cut=1 web")
        try await cluster.mend(alone)
        #expect(await cluster.shows(managers: ["Leader", "Reachable", "Reachable"], on: 2))
        let label = "service inspect --format {{.Spec.Labels.cut}} web"
        #expect(try await alone.done(label) == "1")
    }
}
