import Foundation
import Harness
import Testing

/// `docker run --network NET` beside services, on a manager and on a worker.
@Suite(
    "Containers outside of services on a swarm's networks",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(5))
)
struct SwarmContainersTests {
    /// The first request needs the network, the resolver and the names to be there at once.
    private static let server =
        "busybox wget -q -O - http://web/ > /first || echo failed > /first; mkdir /www; "
        + "hostname > /www/index.html; trap 'exit 0' TERM; busybox httpd -p 80 -h /www; "
        + "while :; do sleep 999 & wait; done"

    private func run(
        _ node: SwarmSession,
        _ name: String,
        _ flags: [String] = []
    ) async throws {
        try await node.done(
            ["run", "-d", "--name", name, "--network", "shop"] + flags
                + ["box:1", "sh", "-c", Self.server]
        )
    }

    @Test("on each node they reach services and each other by name, and leave nothing")
    func life() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            let (manager, worker) = (cluster.nodes[0], cluster.nodes[1])
            try await cluster.join()
            try await manager.done("network create -d overlay --attachable shop")
            try await manager.create(
                "web",
                ["--network", "shop", "--constraint", "node.hostname==one"],
                "mkdir /www; echo web > /www/index.html; busybox httpd -f -p 80 -h /www"
            )
            #expect(await manager.runs("web", 1, image: "box:1"))
            try await run(manager, "till")
            let names = ["--hostname", "depot", "--network-alias", "stock"]
            try await run(worker, "store", names + ["--publish", "8080:80"])
            for (node, own, others) in [
                (manager, "till", ["web", "store", "stock", "till"]),
                (worker, "store", ["web", "till", "depot", "store"]),
            ] {
                for name in others {
                    #expect(await node.fetches(name, from: own), "\(name) from \(own)")
                }
                #expect(try await node.done("exec \(own) cat /first") == "web")
                #expect(try await node.done("ps -aq") == node.engine.docker("ps", "-aq"))
            }
            #expect(try await worker.done("exec store hostname") == "depot")
            let task = try await manager.anyContainer("web.")
            #expect(await manager.fetches("store", from: task))

            try await restarts(worker, seenBy: manager)
            try await refusals(manager)
            try await refusals(worker)

            try await worker.done("rm -f store")
            try await manager.done("rm -f till")
            for node in cluster.nodes {
                let isGone = await eventually {
                    (try? await node.engine.docker(
                        "ps",
                        "-aq",
                        "--filter",
                        "name=store|till"
                    ))
                        == ""
                }
                #expect(isGone)
            }
            #expect(
                await eventually { (try? await manager.addresses(of: "store", in: task)) == [] }
            )
            try await manager.done("service rm web")
            let isFree = await eventually {
                (try? await manager.docker("network rm shop"))?.status == 0
            }
            #expect(isFree)
            for node in cluster.nodes.reversed() {
                let identity = try await node.done("info --format {{.Swarm.NodeID}}")
                try await node.done("swarm leave --force")
                try await node.leavesNothing(of: identity)
            }
        }
    }

    /// Whether another node reaches the container's published port, which `docker ps` shows.
    private func isPublished(on node: SwarmSession, seenBy other: SwarmSession) async -> Bool {
        await eventually {
            let url = "http://\(SwarmCluster.address(1)):8080/"
            let answer = try? await other.inSpace(["curl", "-s", "-m", "1", url])
            let ports = try? await node.done("ps --filter name=store --format {{.Ports}}")
            return answer?.text == "depot" && ports == "0.0.0.0:8080->80/tcp"
        }
    }

    /// The container stops and starts, and outlives its daemon and its engine.
    private func restarts(_ node: SwarmSession, seenBy other: SwarmSession) async throws {
        #expect(await isPublished(on: node, seenBy: other))
        try await node.done("stop -t 1 store")
        #expect(await eventually { (try? await other.addresses(of: "store", in: "till")) == [] })
        try await node.done("start store")
        #expect(await other.fetches("store", from: "till"))
        try await node.done("restart -t 1 store")
        #expect(await other.fetches("stock", from: "till"))

        try await node.node.restart(SIGKILL)
        #expect(await isPublished(on: node, seenBy: other))
        #expect(await node.fetches("till", from: "store"))
        #expect(await other.fetches("store", from: "till"))

        try await node.done("update --restart always store")
        try await node.engine.tell("kill")
        try await node.engine.tell("start")
        #expect(await other.fetches("store", from: "till"))
        #expect(await node.fetches("web", from: "store"))
    }

    private func refusals(_ node: SwarmSession) async throws {
        let run = "run --rm --network"
        let published = try await node.docker("\(run) shop -p [fd00::1]:80:80 box:1 sh")
        #expect(published.error.contains("use an IPv4 address"), "\(published)")
        let missing = try await node.docker("\(run) nothing box:1 sh")
        #expect(missing.error.contains("network nothing not found"), "\(missing)")
        let address = try await node.docker("\(run) shop --ip 192.0.2.9 box:1 sh")
        #expect(address.status != 0 && address.error.contains("192.0.2.9"), "\(address)")
        let brief = try await node.docker("\(run) shop box:1 busybox wget -q -O - http://web/")
        #expect(brief.text == "web", "\(brief)")
    }

    @Test("a network that is not attachable refuses them in Docker's words")
    func closed() async throws {
        try await SwarmSession.run { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.done("network create -d overlay closed")
            let outcome = try await session.docker("run --network closed box:1 sh")
            let text =
                "Could not attach to network closed: rpc error: code = PermissionDenied desc = "
                + "network closed not manually attachable"
            #expect(outcome.error.contains(text), "\(outcome)")
            try await session.done("swarm leave --force")
        }
    }
}
