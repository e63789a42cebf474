import Foundation
import Harness
import Testing

/// `waggle import` with a real swarm of dockerd.
@Suite(
    "Taking over a swarm of dockerd",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox"),
    .timeLimit(.minutes(2))
)
struct SwarmImportTests {
    private static let loop = "trap 'exit 0' TERM; while :; do sleep 999 & wait; done"
    /// What must stay as it is while the specs are saved.
    private static let specs = [
        "service inspect web agent", "network inspect shop", "secret inspect password",
        "config inspect web.conf",
    ]

    @Test("saving changes nothing there, and its services run here with their files")
    func takeover() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let file = folder.file("old.json")
        let secret = try folder.write("password", "correct horse")
        try await SwarmSession.run(
            engineHasNetworks: true,
            prepare: { engine in
                try await found(on: engine, secret, try folder.write("conf", "port: 80"))
                let before = try await shown(on: engine)
                let outcome = try await Harness.run([
                    Executable.path, "import", "save", file, "--from", engine.socketPath,
                ])
                let summary = "networks 1, secrets 1, configs 1, services 2"
                #expect(outcome.text.hasSuffix(summary), "\(outcome)")
                #expect(try await shown(on: engine) == before)
                #expect(!Folder.text(file).contains("correct horse"))
                _ = try await engine.docker("swarm", "leave", "--force")
            }
        ) { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            let create = ["import", "create", file, "--secrets", folder.path]
            let first = try await session.node.waggle(create)
            // Docker's ingress network is not encrypted, and stays so.
            #expect(first.lines.count == 6, "\(first)")
            #expect(first.lines.allSatisfy { $0.hasSuffix(": created") }, "\(first)")
            #expect(await session.runs("web", 2, image: "box:1"))
            #expect(await session.runs("agent", 1, image: "box:1"))
            let container = try await session.container("web.1.")
            let files = try await session.done("exec \(container) cat /run/secrets/key /web.conf")
            #expect(files == "correct horseport: 80")
            let limit = "service inspect web --format {{.Spec.TaskTemplate.Resources.Limits}}"
            #expect(try await session.done(limit).contains("67108864"))
            #expect(try await session.done("network inspect shop").contains("10.77.0.0/24"))
            let again = try await session.node.waggle(create)
            #expect(again.lines.allSatisfy { $0.hasSuffix(": exists") }, "\(again)")
        }
    }

    @Test("a file with a key brings the secrets and the encrypted ingress; doubts are named")
    func withKey() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let (file, key) = (
            folder.file("old"), try folder.write("key", String(repeating: "k", count: 32))
        )
        let secret = try folder.write("value", "correct horse")
        try await SwarmSession.run(
            engineHasNetworks: true,
            prepare: { engine in
                let docker = "docker -H unix://\(engine.socketPath)"
                let script = """
                    set -e
                    \(docker) swarm init --advertise-addr 127.0.0.1 --autolock
                    \(docker) secret create password \(secret)
                    echo y | \(docker) network rm ingress
                    for _ in $(seq 100); do \(docker) network inspect ingress || break; sleep 0.1; done
                    \(docker) network create -d overlay --ingress --opt encrypted --subnet 10.88.0.0/24 mesh
                    create="\(docker) service create -d --no-resolve-image --stop-signal KILL"
                    $create --name web --secret password --mount target=/cache box:1 sleep 999
                    $create --name odd --replicas 0 -p 99:99/sctp box:1
                    """
                try #require(try await Harness.run(["bash", "-c", script]).status == 0)
                let save = [
                    Executable.path, "import", "save", "--from", engine.socketPath, "--key-file",
                    key,
                ]
                let saved = try await Harness.run(save + [file])
                #expect(saved.status == 0 && !"\(saved)".contains("not found"), "\(saved)")
                for note in [
                    "service odd: refused", "anonymous volume at /cache",
                    "network mesh: Waggle encrypts",
                ] {
                    #expect("\(saved)".contains(note), "\(saved)")
                }
                let root = try await Harness.require("\(docker) info -f {{.DockerRootDir}}").text
                _ = try await Harness.require(
                    "mv \(root)/swarm/raft/wal-v3-encrypted \(root)/swarm/gone"
                )
                let doubtful = try await Harness.run(save + [file + "2"])
                #expect(
                    "\(doubtful)".contains("secret password: its value was not found"),
                    "\(doubtful)"
                )
                _ = try await engine.docker("swarm", "leave", "--force")
            }
        ) { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            let closed = try await session.node.waggle(["import", "create", file])
            #expect("\(closed)".contains("is encrypted"), "\(closed)")
            let made = try await session.node.waggle(["import", "create", file, "--key-file", key])
            #expect(
                made.status == 1 && "\(made)".contains("1 of them could not be created"),
                "\(made)"
            )
            #expect(await session.runs("web", 1, image: "box:1"))
            let container = try await session.container("web.1.")
            #expect(
                try await session.done("exec \(container) cat /run/secrets/password")
                    == "correct horse"
            )
            let mesh = try await session.done("network inspect mesh")
            #expect(mesh.contains("10.88.0.0/24") && mesh.contains("encrypted"), "\(mesh)")
            #expect(try await session.done("swarm unlock-key -q").hasPrefix("SWMKEY-1-"))
        }
    }

    private func shown(on engine: LocalEngine) async throws -> [String] {
        var shown: [String] = []
        for line in Self.specs {
            let outcome = try await Harness.require("docker -H unix://\(engine.socketPath) \(line)")
            shown.append(outcome.text)
        }
        return shown
    }

    /// Creates the old swarm with two services that run.
    private func found(
        on engine: LocalEngine,
        _ secret: String,
        _ config: String
    ) async throws {
        let create = "service create --quiet --no-resolve-image --update-monitor 100ms"
        for line in [
            "swarm init --advertise-addr 127.0.0.1", "secret create password \(secret)",
            "config create web.conf \(config)",
            "network create -d overlay --attachable --subnet 10.77.0.0/24 shop",
            "\(create) --name web --replicas 2 --network shop --publish 8080:80 "
                + "--secret source=password,target=key,mode=0400 "
                + "--config source=web.conf,target=/web.conf --limit-memory 64M",
            "\(create) --name agent --mode global --constraint node.role==manager",
        ] {
            let task = line.hasPrefix("service") ? ["box:1", "sh", "-c", Self.loop] : []
            let words = ["docker", "-H", "unix://\(engine.socketPath)"] + words(line) + task
            let outcome = try await Harness.run(words)
            guard outcome.status == 0 else { throw HarnessError("\(line): \(outcome)") }
        }
    }
}
