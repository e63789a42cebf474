import Foundation
import Harness
import Testing

/// `docker stack`, `docker secret` and `docker config` with the compose files of `fixtures/compose`.
@Suite(
    "Stacks, secrets and configs by the docker command",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(5))
)
struct SwarmStackTests {
    private static let stacks = ["shop", "monitoring", "proxy"]

    /// Deploys a stack; `variables` are those of its compose file.
    private func deploy(
        _ stack: String,
        _ session: SwarmSession,
        _ variables: String...
    ) async throws {
        let file = Repository.root.appending(path: "fixtures/compose/\(stack)/stack.yml").path
        let outcome = try await Harness.run(
            ["env"] + variables + ["docker", "-H", "unix://\(session.node.socket)"]
                + ["stack", "deploy", "--resolve-image", "never", "--detach=true"]
                + ["-c", file, stack]
        )
        guard outcome.status == 0 else { throw HarnessError("deploying \(stack): \(outcome)") }
    }

    /// Waits until a page of the node is this.
    private func shows(_ url: String, _ page: String, _ session: SwarmSession) async -> Bool {
        await eventually {
            let words = ["curl", "-sS", "-m", "2", "http://127.0.0.1:\(url)"]
            return (try? await session.inSpace(words))?.text == page
        }
    }

    /// The ids of a stack's running containers, by service.
    private func containers(_ stack: String, _ session: SwarmSession) async throws -> Set<String> {
        Set(try await session.containers("\(stack)_"))
    }

    @Test("three stacks run, change only where their files change, and leave nothing behind")
    func life() async throws {
        try await SwarmSession.run { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.done("network create -d overlay public")
            let certificate = try session.node.folder.write("certificate", "signed")
            try await session.done("secret create shop-certificate \(certificate)")
            for stack in Self.stacks { try await deploy(stack, session) }
            #expect(await shows("8080/", "shop_web green large", session))
            #expect(await shows("8000/blog/", "blog", session))
            #expect(await shows("8000/wiki/", "wiki", session))
            #expect(await shows("9100/", "one", session))
            #expect(await session.runs("shop_web", 2, image: "box:1"))
            #expect(await session.runs("shop_worker", 1, image: "box:1"))
            let stacks = try await session.done("stack ls --format {{.Name}}:{{.Services}}")
            #expect(stacks.split(separator: "\n") == ["monitoring:3", "proxy:3", "shop:4"])
            try await files(session)

            let before = try await containers("shop", session)
            try await deploy("shop", session)
            try await deploy("shop", session, "COLOR=red")
            #expect(await shows("8080/", "shop_web red large", session))
            // The new tasks of the web service start before the old ones stop.
            let isChanged = await eventually {
                guard let now = try? await containers("shop", session) else { return false }
                return now.count == before.count && now.intersection(before).count == 2
            }
            #expect(isChanged)
            try await end(session)
        }
    }

    @Test("a secret reaches the worker whose task needs it, and no other node")
    func worker() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            let (manager, worker) = (cluster.nodes[0], cluster.nodes[1])
            try await cluster.join()
            let file = try manager.node.folder.write("secret", "correct horse")
            try await manager.done("secret create key \(file)")
            let flags = ["--secret", "key", "--constraint", "node.hostname==two"]
            try await manager.create(
                "web",
                flags,
                "trap 'exit 0' TERM; while :; do sleep 999 & wait; done"
            )
            #expect(await manager.runs("web", 1, image: "box:1"))
            let container = try await worker.container("web.1")
            let password = try await worker.done("exec \(container) cat /run/secrets/key")
            #expect(password == "correct horse")
            let folders = cluster.nodes.map { "/dev/shm/\($0.engine.space)" }
            #expect(folders.map { FileManager.default.fileExists(atPath: $0) } == [false, true])
            let found = try await Harness.run([
                "grep", "-rlF", password, worker.node.stateDirectory,
            ])
            #expect(found.text == "", "\(found)")
        }
    }

    private func files(_ session: SwarmSession) async throws {
        let database = try await session.container("shop_database.1")
        let list = try await session.done([
            "exec", database, "busybox", "ls", "-ln", "/run/secrets",
        ])
        #expect(list.contains("-r--------    1 999      998"), "\(list)")
        let password = "\(database) cat /run/secrets/db_password"
        #expect(try await session.done("exec \(password)") == "correct horse")
        let collector = try await session.container("monitoring_collector.1")
        #expect(try await session.done("exec \(collector) cat /etc/collector.yml") == "node: one")
        let job = try await session.done("service logs --raw shop_prepare")
        #expect(job == "signedsigned")
        let refused = try await session.docker("secret rm shop_password")
        let users = "is in use by the following services: shop_"
        #expect(refused.error.contains(users), "\(refused)")
        // Neither the daemon nor the engine has written it to a disk.
        let folder = URL(filePath: session.engine.socketPath).deletingLastPathComponent().path
        for path in [session.node.folder.path, folder] {
            let found = try await Harness.run(["grep", "-rlF", "correct horse", path])
            #expect(found.text == "", "\(found)")
        }
    }

    /// Removes the stacks, while the daemon is killed once.
    private func end(_ session: SwarmSession) async throws {
        let identity = try await session.done("info --format {{.Swarm.NodeID}}")
        let folder = "/dev/shm/\(session.engine.space)/\(identity)"
        #expect(try FileManager.default.contentsOfDirectory(atPath: folder).count > 3)
        try await session.done("stack rm shop")
        try await session.node.restart(SIGKILL)
        try await session.done("stack rm --detach=false monitoring proxy")
        let isGone = await eventually {
            (try? await session.done("ps -aq")) == ""
                && (try? FileManager.default.contentsOfDirectory(atPath: folder)) == []
        }
        #expect(isGone)
        #expect(try await session.done("service ls -q") == "")
        #expect(try await session.done("config ls -q") == "")
        #expect(try await session.done("secret ls --format {{.Name}}") == "shop-certificate")
        let networks = try await session.done(
            "network ls --filter driver=overlay --format {{.Name}}"
        )
        #expect(networks.split(separator: "\n").sorted() == ["ingress", "public"])
        try await session.done("swarm leave --force")
        #expect(!FileManager.default.fileExists(atPath: folder))
        try await session.leavesNothing(of: identity)
    }
}
