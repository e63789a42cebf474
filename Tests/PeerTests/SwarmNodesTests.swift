import Foundation
import Harness
import Testing

/// Nodes join a manager by the `docker` command, each with a dockerd of its own.
@Suite(
    "A swarm of several nodes",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox"),
    .timeLimit(.minutes(5))
)
struct SwarmNodesTests {
    /// Answers each request with the task's hostname.
    private static let server =
        "mkdir /www; hostname > /www/index.html; trap 'exit 0' TERM; echo hello; "
        + "busybox httpd -p 80 -h /www; while :; do sleep 999 & wait; done"

    @Test("nodes join, share tasks and networks, and the swarm outlives a drain, a cut and a kill")
    func life() async throws {
        try await SwarmCluster.run(count: 3) { cluster in
            let (manager, second, third) = (cluster.nodes[0], cluster.nodes[1], cluster.nodes[2])
            try await cluster.join()
            try await manager.done("network create -d overlay shop")
            try await manager.create(
                "web",
                ["--network", "shop", "--replicas", "3"],
                Self.server
            )
            #expect(await manager.runs("web", 3, image: "box:1"))
            for node in cluster.nodes {
                let container = try await node.anyContainer("web.")
                #expect(
                    await eventually {
                        (try? await node.addresses(of: "tasks.web", in: container).count) == 3
                    }
                )
                for slot in 1...3 {
                    #expect(await node.fetches("web.\(slot)", from: container), "slot \(slot)")
                }
            }
            try await balances(cluster)
            let logs = try await manager.done("service logs --raw web")
            #expect(logs.split(separator: "\n") == ["hello", "hello", "hello"])

            // A drained node gives its tasks away.
            try await manager.change("node update --availability drain two")
            #expect(await eventually { (try? await second.done("ps -q")) == "" })
            #expect(await manager.runs("web", 3, image: "box:1"))
            try await manager.change("node update --availability active two")

            // A node that is cut off is replaced, and stops its task when it returns.
            let before = try await third.done("ps -q --no-trunc")
            #expect(before != "")
            try await cluster.cut(third)
            #expect(await cluster.shows("three", "Down"))
            let isReplaced = await eventually {
                let wanted = "node ps three -q --filter desired-state=running"
                return (try? await manager.done(wanted)) == ""
            }
            #expect(isReplaced)
            #expect(await manager.runs("web", 3, image: "box:1"))
            #expect(try await third.done("ps -q --no-trunc") == before)
            try await cluster.mend(third)
            let isStopped = await eventually {
                let now = (try? await third.done("ps -q --no-trunc")) ?? before
                return before.split(separator: "\n").allSatisfy { !now.contains($0) }
            }
            #expect(isStopped)
            #expect(await cluster.shows("three", "Ready"))

            // Without a manager, nodes start again and containers reach each other.
            let running = try await second.done("ps -q --no-trunc")
            let container = try await second.anyContainer("web.")
            try await manager.node.end()
            try await second.node.restart(SIGKILL)
            #expect(try await second.done("ps -q --no-trunc") == running)
            #expect(await second.fetches("web", from: container))
            try await manager.node.up()
            #expect(await cluster.shows("two", "Ready"))
            #expect(await manager.runs("web", 3, image: "box:1"))
            #expect(try await second.done("ps -q --no-trunc") == running)

            // A removed node is told so, and a node may leave by itself.
            try await manager.done("node rm --force three")
            let isTold = await eventually {
                (try? await third.done("info --format {{.Swarm.Error}}"))?.contains("removed")
                    == true
            }
            #expect(isTold)
            #expect(await eventually { third.node.complaints.contains("stops all of its tasks") })
            for node in [third, second] {
                let identity = try await node.done("info --format {{.Swarm.NodeID}}")
                try await node.done("swarm leave --force")
                #expect(try await node.done("ps -aq") == "")
                try await node.leavesNothing(of: identity)
            }
            #expect(await cluster.shows("two", "Down"))
            #expect(await manager.runs("web", 3, image: "box:1"))
            try await manager.done("swarm leave --force")
        }
    }

    /// The service's name has one address, by which each node reaches all tasks.
    private func balances(_ cluster: SwarmCluster) async throws {
        for node in cluster.nodes {
            let container = try await node.anyContainer("web.")
            #expect(try await node.addresses(of: "web", in: container).count == 1)
            // That one of three is never drawn happens once in ten million runs.
            let script =
                "for i in 1 2 3 4; do for k in 0 1 2 3 4 5 6 7 8 9; do "
                + "busybox wget -q -O - http://web/; done; done"
            let answers = try await node.done(["exec", container, "sh", "-c", script])
            #expect(Set(answers.split(separator: "\n")).count == 3, "\(answers)")
        }
    }

    @Test("a node that may not join is told why, and keeps nothing")
    func refusals() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            let (manager, other) = (cluster.nodes[0], cluster.nodes[1])
            let token = try await cluster.found()
            let address = "\(SwarmCluster.address(0)):2377"
            let wrong = String(token.dropLast(4)) + "zzzz"
            let digit = token.index(token.startIndex, offsetBy: 20)
            let foreign = token.replacingCharacters(
                in: digit...digit,
                with: token[digit] == "1" ? "2" : "1"
            )
            let cases = [
                (foreign, address, "remote CA does not match fingerprint"),
                (String(token.dropLast()), address, "invalid join token"),
                (wrong, address, "join-token"),
                (token, "\(SwarmCluster.address(1)):2377", "no manager answers"),
            ]
            for (token, address, reason) in cases {
                let outcome = try await other.docker("swarm join --token \(token) \(address)")
                #expect(outcome.status != 0)
                #expect(outcome.error.contains(reason), "\(outcome.error)")
            }
            let alone = try await other.docker("swarm init --advertise-addr 1.2.3.4.5")
            #expect(alone.error.contains("must be a non-zero IP address or network interface"))
            try await manager.done("swarm join-token --rotate -q worker")
            let old = try await other.docker("swarm join --token \(token) \(address)")
            #expect(old.status != 0)
            #expect(try await other.done("info --format {{.Swarm.LocalNodeState}}") == "inactive")
            #expect(!FileManager.default.fileExists(atPath: other.node.stateDirectory + "/cluster"))
            try await manager.done("swarm leave --force")
        }
    }
}
