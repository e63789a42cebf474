import Foundation
import Harness
import Testing

/// A daemon beside a container engine of its own, and the `docker` command that drives it.
struct SwarmSession: Sendable {
    let engine: LocalEngine
    let node: Node

    /// Runs `body` with a session, and removes everything in every case.
    ///
    /// `words`: a command before the daemon's, which restricts or observes it. `prepare`: sets up
    /// the namespace before the daemon starts. `engineHasNetworks`: for an engine that was in a
    /// swarm of its own.
    static func run(
        name: String = "one",
        by kind: LocalEngine.Kind = .dockerd,
        engineHasNetworks: Bool = false,
        engineFlags: [String] = [],
        as words: [String] = [],
        environment: [String: String] = [:],
        stateDirectory: String? = nil,
        prepare: (LocalEngine) async throws -> Void = { _ in },
        _ body: (SwarmSession) async throws -> Void
    ) async throws {
        try await LocalEngine.run(kind, hasNetworks: engineHasNetworks, flags: engineFlags) {
            engine in
            try await prepare(engine)
            let memory = "/dev/shm/\(engine.space)"
            defer { try? FileManager.default.removeItem(atPath: memory) }
            // The engine's namespace, so that the machine's own networks stay as they are.
            let start = Node.Start(
                configuration: "{}",
                flags: ["--name", name],
                environment: [
                    "WAGGLE_ENGINE_SOCKET": engine.socketPath,
                    // The engine sees no file system that the daemon mounts after its start.
                    "RUNTIME_DIRECTORY": memory,
                ].merging(environment) { $1 },
                prefix: ["nsenter", "--net=/run/netns/\(engine.space)"] + words,
                stateDirectory: stateDirectory
            )
            try await withNode(start) { node in
                let session = SwarmSession(engine: engine, node: node)
                let result: Result<Void, any Error>
                do {
                    result = .success(try await body(session))
                } catch {
                    result = .failure(error)
                }
                // Networks have namespaces, which outlive their daemon.
                _ = try? await session.docker("swarm leave --force")
                try result.get()
            }
        }
    }

    func docker(_ words: [String]) async throws -> Outcome {
        try await Harness.run(["docker", "-H", "unix://\(node.socket)"] + words)
    }

    func docker(_ line: String) async throws -> Outcome { try await docker(words(line)) }

    /// Runs a command that must succeed, and returns its output.
    @discardableResult
    func done(_ line: String) async throws -> String { try await done(words(line)) }

    @discardableResult
    func done(_ words: [String]) async throws -> String {
        let outcome = try await docker(words)
        guard outcome.status == 0 else { throw HarnessError("docker \(words): \(outcome)") }
        return outcome.text
    }

    /// Changes a service, again if its version has changed since the command read it: the leader
    /// also writes to it.
    func change(_ line: String) async throws {
        var outcome = try await docker(line)
        for _ in 0..<10 where outcome.error.contains("update out of sequence") {
            outcome = try await docker(line)
        }
        guard outcome.status == 0 else { throw HarnessError("docker \(line): \(outcome)") }
    }

    func create(
        _ name: String,
        _ flags: [String],
        _ script: String,
        image: String = "box:1"
    ) async throws {
        let settled = ["--update-monitor", "200ms", "--update-parallelism", "0"]
        try await done(
            ["service", "create", "-d", "--no-resolve-image", "--name", name] + settled + flags
                + [image, "sh", "-c", script]
        )
    }

    /// Waits until so many tasks of a service run, all with an image that begins so.
    func runs(_ service: String, _ count: Int, image: String) async -> Bool {
        let command =
            ["service", "ps", service, "--no-trunc", "--filter", "desired-state=running"]
            + ["--format", "{{.Image}} {{.CurrentState}}"]
        return await eventually {
            let lines = (try? await done(command))?.split(separator: "\n") ?? []
            return lines.count == count
                && lines.allSatisfy { $0.hasPrefix(image) && $0.contains(" Running") }
        }
    }

    /// Waits until a task's error begins so.
    func shows(_ service: String, _ error: String) async -> Bool {
        let command = ["service", "ps", service, "--no-trunc", "--format", "{{.Error}}"]
        return await eventually { (try? await done(command))?.contains(error) == true }
    }

    /// One of the running containers whose names begin so.
    func anyContainer(_ name: String) async throws -> String {
        let found = try await done("ps -q --no-trunc --filter name=^\(name)")
        guard let first = found.split(separator: "\n").first else {
            throw HarnessError("no container \(name)")
        }
        return String(first)
    }

    /// The only running container whose name begins so.
    func container(_ name: String) async throws -> String {
        let found = try await done("ps -q --no-trunc --filter name=^\(name)")
        guard found.count == 64 else { throw HarnessError("containers \(name): \(found)") }
        return found
    }

    /// Whether a web server answers in the end inside a container of this node.
    func fetches(_ name: String, from container: String) async -> Bool {
        await eventually {
            let outcome = try? await docker(
                "exec \(container) busybox timeout 2 busybox wget -q -O - http://\(name)/"
            )
            return outcome?.status == 0
        }
    }

    /// Checks that another container takes a killed one's place, and that all outlive the daemon's
    /// end.
    ///
    /// Returns their ids.
    func replaces(
        _ container: String,
        of service: String,
        _ count: Int,
        image: String
    ) async throws -> [Substring] {
        let victim = try await self.container(container)
        try await done("kill \(victim)")
        let isReplaced = await eventually {
            let now = try? await self.container(container)
            return now != nil && now != victim
        }
        #expect(isReplaced)
        #expect(await runs(service, count, image: image))
        let containers = try await done("ps -q --no-trunc").split(separator: "\n").sorted()
        try await node.restart(SIGKILL)
        #expect(await runs(service, count, image: image))
        let later = try await done("ps -q --no-trunc").split(separator: "\n").sorted()
        #expect(later == containers)
        return containers
    }

    /// The addresses that a name has inside a container.
    func addresses(of name: String, in container: String) async throws -> Set<String> {
        let answer = try await docker("exec \(container) nslookup -type=a \(name)")
        let lines = answer.text.split(separator: "\n").drop { !$0.hasPrefix("Name:") }
        return Set(lines.filter { $0.hasPrefix("Address: ") }.map { String($0.dropFirst(9)) })
    }

    /// Checks that the swarm's networks, interfaces, names and state are gone.
    ///
    /// `identity` is the node's id in the swarm.
    func leavesNothing(of identity: String) async throws {
        let spaces = try await Harness.run(["ip", "netns", "list"])
        #expect(!spaces.text.contains("waggle-\(identity.prefix(8))."))
        let links = try await Harness.run(["ip", "-n", engine.space, "-brief", "link"])
        let names = links.text.split(separator: "\n").map { $0.prefix { !"@ ".contains($0) } }
        #expect(Set(names).subtracting(["lo", "eth0"]).isEmpty, "\(links.text)")
        #expect(try await node.sandboxes().isEmpty)
        #expect(try await node.endpoints().isEmpty)
        #expect(!FileManager.default.fileExists(atPath: node.stateDirectory + "/cluster"))
    }
}
