import Foundation
import Harness
import Testing

/// The scenarios of `make test-stacks` that need no other image than busybox.
///
/// Where a scenario has two variants, `make test-stacks` runs the default one and this suite the other.
@Suite(
    "Scenarios on several nodes",
    Requirement.namespaces,
    Requirement.tools(
        "dockerd",
        "docker",
        "busybox",
        "curl",
        "jq",
        "dig",
        "wg",
        "wireguard-go",
        "socat",
        "ethtool"
    ),
    .timeLimit(.minutes(15))
)
struct SwarmScenarioTests {
    private func run(_ scenario: String, environment: [String: String] = [:]) async throws {
        let script = Repository.root.appending(path: "Tests/Scripts/stacks/run").path
        let outcome = try await Harness.run(
            [script, Executable.path, scenario],
            environment: environment,
            seconds: 850
        )
        // A command outside a check ends the scenario too, and only its error says why.
        let failure = outcome.output.firstRange(of: "FAILED: ").map {
            outcome.output[$0.lowerBound...]
        }
        #expect(
            outcome.status == 0,
            "\(failure ?? "FAILED: \(outcome.error.suffix(500))\n\(outcome.output.suffix(500))")"
        )
        for line in outcome.output.split(separator: "\n") where line.hasPrefix("figure: ") {
            figure(String(line.dropFirst(8)))
        }
    }

    @Test("what resolves in a container of Docker's swarm resolves in ours")
    func names() async throws { try await run("names") }

    @Test("a firewall closes the same ports as for Docker")
    func firewall() async throws {
        try await run("firewall", environment: ["IPTABLES": "legacy"])
    }

    @Test("a container that changes its networks has the names that it has in Docker")
    func connecting() async throws { try await run("connecting") }

    @Test("connections and UDP senders outlast restarts, silence, redeploys and a task's own rules")
    func flows() async throws {
        let script = Repository.root.appending(path: "Tests/Scripts/healing/flows.py").path
        let outcome = try await Harness.run(
            ["env", "--default-signal", script, Executable.path],
            seconds: 850
        )
        #expect(outcome.status == 0, "\(outcome)")
    }

    @Test("the mesh and the tutorial work in a user namespace, as in LXC")
    func userNamespace() async throws { try await run("user-namespace") }

    @Test("a volume moves whole, or not at all")
    func volumes() async throws { try await run("volumes") }

    @Test("three managers move from Docker's swarm with their secrets and data, and back")
    func moving() async throws {
        try await run("moving", environment: ["DOCKERD": "system", "ROLE": "manager"])
    }

    @Test("the engine's settings hold, and a node with an old nft runs what it can")
    func machines() async throws { try await run("machines") }

    @Test(
        "local builds reach every node, whatever its image store",
        Requirement.tools("podman", "docker-registry", "tc")
    )
    func builds() async throws { try await run("builds") }

    @Test("a container that is created from what inspect has shown behaves as before")
    func recreating() async throws { try await run("recreating") }

    @Test(
        "a Compose project moves to the swarm with its data",
        Requirement.tools("docker-registry")
    )
    func deploy() async throws { try await run("deploy") }

    @Test("nodes with only IPv6 form a swarm, and give containers a way out")
    func ipv6() async throws { try await run("ipv6") }

    @Test("the nearest task and the own project's names come first")
    func nearest() async throws { try await run("nearest") }

    @Test("the README's first example and its figures are true")
    func readme() async throws { try await run("readme") }

    @Test("a plan says what the deploy then does")
    func plan() async throws { try await run("plan") }

    @Test("SRV records, queries from other nodes, and the zone for clients outside")
    func discovery() async throws { try await run("discovery") }

    @Test("doctor names each planted fault and no other")
    func doctor() async throws { try await run("doctor") }

    @Test("a stack uses everything that Waggle adds to Docker")
    func beyond() async throws { try await run("beyond") }
}
