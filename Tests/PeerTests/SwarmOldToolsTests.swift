import Foundation
import Harness
import Testing

/// The other suites use current versions where they are unpacked; this one Debian 12's own.
@Suite(
    "A swarm with the machine's own dockerd and nft",
    Requirement.namespaces,
    Requirement.currentTools("docker", "docker-compose"),
    Requirement.tools("/usr/sbin/dockerd", "/usr/bin/docker", "busybox", "curl"),
    .timeLimit(.minutes(5))
)
struct SwarmOldToolsTests {
    @Test("a service answers and is updated, and a current client's requests are translated")
    func session() async throws {
        try await Tool.$usesInstalled.withValue(true) {
            try await SwarmSession.run(engineHasNetworks: true) { session in
                let old = ["/usr/bin/docker", "-H", "unix://\(session.node.socket)"]
                try await require(
                    old.joined(separator: " ") + " swarm init --advertise-addr 127.0.0.1"
                )
                try await session.done("network create -d overlay shop")
                try await session.create(
                    "web",
                    words("--network shop -p 8080:80"),
                    SwarmSession.server
                )
                #expect(await session.answers("127.0.0.1:8080"))
                #expect(await session.fetches("web", from: try await session.container("web")))
                #expect(try await session.firstRequest(on: "shop", to: "web") == "hello")
                let both = BothSockets(session: session)
                func current(_ script: String) async throws -> String {
                    try await both.run(script, at: session.node.socket)
                }
                let lines = try await current("docker service update -q --force web").split(
                    separator: "\n"
                )
                #expect(
                    lines.count == 2 && lines[0].hasPrefix("using the local build")
                        && lines[1] == "web"
                )
                #expect(await session.answers("127.0.0.1:8080"))
                try await both.compare(BothSockets.compose, shows: "front\nback")
                let twice = try await current("docker network create a; docker network create a")
                #expect(twice.contains("already exists"), "\(twice)")
                let volumes =
                    "docker volume create data; docker volume prune -f; docker volume ls -q"
                #expect(try await current(volumes).hasSuffix("0B\ndata"))
                #expect(try await current("docker volume prune -af").contains("data"))
            }
        }
    }
}
