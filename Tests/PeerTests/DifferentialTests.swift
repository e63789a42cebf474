import Foundation
import Harness
import Testing

/// The same stacks and commands on Waggle and on dockerd's own swarm.
@Suite(
    "Waggle beside dockerd's swarm",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(10))
)
struct DifferentialTests {
    /// What `fixtures/differential/observe` prints, by key.
    private static func observe(
        _ socket: String,
        in engine: LocalEngine
    ) async throws -> [String: String] {
        for words in [
            "link add eth0 type veth peer name other", "address add 192.0.2.1/24 dev eth0",
            "link set eth0 up", "link set other up",
        ] {
            _ = try await Harness.require("ip -n \(engine.space) \(words)")
        }
        let script = Repository.root.appending(path: "fixtures/differential/observe").path
        let outcome = try await Harness.run(
            ["nsenter", "--net=/run/netns/\(engine.space)", script, "192.0.2.1"],
            environment: ["DOCKER_HOST": "unix://\(socket)", "PATH": Tool.searchPath],
            seconds: 500
        )
        let lines = outcome.output.split(separator: "\n").map { $0.components(separatedBy: ": ") }
        guard outcome.status == 0, lines.count > 100 else { throw HarnessError("\(outcome)") }
        return Dictionary(lines.map { ($0[0], $0.dropFirst().joined(separator: ": ")) }) { $1 }
    }

    /// The first column of the table of observed differences.
    private func allowed() throws -> Set<String> {
        let url = Repository.root.appending(path: "docs/reference/compatibility.md")
        let rows = try String(contentsOf: url, encoding: .utf8).split(separator: "\n")
            .drop { $0 != "## What containers and clients see" }.dropFirst()
            .prefix { !$0.hasPrefix("## ") }.filter { $0.hasPrefix("| ") }.dropFirst()
        return Set(rows.map { $0.split(separator: "|")[0].trimmingCharacters(in: .whitespaces) })
    }

    @Test("containers and clients see the same, but for what the manual lists")
    func differences() async throws {
        async let reference = LocalEngine.run(hasNetworks: true) { engine in
            try await Self.observe(engine.socketPath, in: engine)
        }
        var waggle: [String: String] = [:]
        try await SwarmSession.run(engineHasNetworks: true) { session in
            waggle = try await Self.observe(session.node.socket, in: session.engine)
        }
        let (docker, allowed) = (try await reference, try allowed())
        #expect(allowed.isSubset(of: docker.keys))
        for key in Set(docker.keys).union(waggle.keys).sorted() {
            let (ours, theirs) = (waggle[key] ?? "nothing", docker[key] ?? "nothing")
            #expect((ours != theirs) == allowed.contains(key), "\(key): \(ours), Docker: \(theirs)")
        }
    }
}
