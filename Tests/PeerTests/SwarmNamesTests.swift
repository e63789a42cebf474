import Foundation
import Harness
import Testing

/// What `DifferentialTests` cannot show on one node, or what Docker does otherwise.
@Suite(
    "Names, sockets and updates of stacks on two nodes",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(10))
)
struct SwarmNamesTests {
    private static let kill = ["--stop-signal", "KILL"]
    private static let server = "exec busybox httpd -f -h /etc"

    private func flags(on node: String, _ line: String = "") -> [String] {
        words("--network shop --constraint node.hostname==\(node) \(line)") + Self.kill
    }

    @Test("stacks find their names on every node")
    func names() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            let (manager, worker) = (cluster.nodes[0], cluster.nodes[1])
            try await cluster.join()
            try await manager.done("network create -d overlay shop")
            let stack = "--label com.docker.stack.namespace=zoo"
            try await manager.create("zoo_client", flags(on: "two", stack), Self.server)
            #expect(await manager.runs("zoo_client", 1, image: "box:1"))
            let client = try await worker.container("zoo_client.")
            try await describes(client, on: worker)
            try await beforeTasks(manager, worker, client)
            try await starting(manager, worker, client)
            try await takeover(manager, worker, client)
            // The worker has stored what it knows.
            try await cluster.cut(worker)
            try await worker.node.restart(SIGKILL)
            let own = try await vip("zoo_db", manager)
            #expect(
                await eventually { (try? await worker.addresses(of: "db", in: client)) == [own] }
            )
        }
    }

    private func vip(_ service: String, _ manager: SwarmSession) async throws -> String {
        let format = "{{range .Endpoint.VirtualIPs}}{{.Addr}}{{end}}"
        var address = ""
        _ = await eventually {
            address =
                (try? await manager.done(["service", "inspect", "-f", format, service])) ?? ""
            return address != ""
        }
        return String(address.prefix { $0 != "/" })
    }

    private func describes(_ client: String, on worker: SwarmSession) async throws {
        #expect(try await worker.done("ps --format {{.Networks}}") == "shop")
        let networks = try await worker.done("network ls -f driver=overlay --format {{.Name}}")
        #expect(networks.split(separator: "\n").sorted() == ["ingress", "shop"])
        #expect(try await worker.done("network inspect shop").contains(client))
        // `--until 0s` would round down to a whole second, and miss the newest events.
        let now = Date.now.timeIntervalSince1970
        let events = try await worker.done("events --since 10m --until \(now)")
        #expect(events.contains("name=shop"), "\(events)")
    }

    /// Services without a task have names, and the alias of the asker's stack wins.
    private func beforeTasks(
        _ manager: SwarmSession,
        _ worker: SwarmSession,
        _ client: String
    ) async throws {
        for stack in ["app", "zoo"] {
            let line =
                "--replicas 0 --network name=shop,alias=db --label com.docker.stack.namespace=\(stack)"
            try await manager.create("\(stack)_db", words(line), Self.server)
        }
        let own = try await vip("zoo_db", manager)
        #expect(await eventually { (try? await worker.addresses(of: "db", in: client)) == [own] })
        let isRefused = await eventually {
            let request = "exec \(client) busybox timeout 1 busybox wget -O - http://app_db/"
            return (try? await worker.docker(request))?.error.contains("refused") == true
        }
        #expect(isRefused)
        let pid = try await worker.done("inspect -f {{.State.Pid}} \(client)")
        let tracked = try String(contentsOfFile: "/proc/\(pid)/net/nf_conntrack", encoding: .utf8)
        #expect(!tracked.contains("127.0.0.11"), "\(tracked)")
    }

    /// Peers that are never healthy find each other; others find their hostnames alone.
    private func starting(
        _ manager: SwarmSession,
        _ worker: SwarmSession,
        _ client: String
    ) async throws {
        let line =
            "--network shop --mode global --hostname peer-{{.Node.Hostname}} --health-interval 1h"
        try await manager.create(
            "peer",
            words(line) + ["--health-cmd", "exit 1"] + Self.kill,
            Self.server
        )
        #expect(await worker.fetches("peer-one/hostname?", from: client))
        let peer = try await manager.container("peer.")
        #expect(
            await eventually {
                (try? await manager.addresses(of: "tasks.peer", in: peer))?.count == 2
            }
        )
        #expect(try await worker.addresses(of: "tasks.peer", in: client) == [])
        try await manager.done("service rm peer")
    }

    /// A service is created again while its old task ends, and then changes its endpoint mode.
    private func takeover(
        _ manager: SwarmSession,
        _ worker: SwarmSession,
        _ client: String
    ) async throws {
        let slow = words("--network shop --constraint node.hostname==one --stop-grace-period 1h")
        try await manager.create("web", slow, "trap '' TERM; " + Self.server)
        #expect(await manager.runs("web", 1, image: "box:1"))
        try await manager.done("service rm web")
        try await manager.create(
            "web",
            flags(on: "one", "--replicas 2 --hostname new"),
            Self.server
        )
        #expect(await manager.runs("web", 2, image: "box:1"))
        #expect(
            try await worker.addresses(of: "web", in: client) == [try await vip("web", manager)]
        )
        #expect(await worker.fetches("web/hostname?", from: client))
        #expect(try await worker.asks("http://web/hostname", 10, in: client).tasks == ["new"])
        try await manager.change(
            "service update -d --update-parallelism 1 --endpoint-mode dnsrr web"
        )
        let isComplete = await eventually {
            (try? await manager.done("service inspect -f {{.UpdateStatus.State}} web"))
                == "completed"
        }
        #expect(isComplete)
        #expect(
            await eventually { (try? await worker.addresses(of: "web", in: client))?.count == 2 }
        )
        #expect(try await manager.done("service ps --format {{.Error}} web") == "")
    }

    @Test("a mounted socket has the swarm, a host port is handed over, and a failed job returns")
    func node() async throws {
        try await SwarmSession.run { session in
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await sockets(session)
            try await handover(session)
            let job = try await session.docker(
                words(
                    "service create --no-resolve-image --mode replicated-job --restart-condition none"
                )
                    + ["box:1", "sh", "-c", "exit 3"]
            )
            #expect(job.status != 0 && "\(job)".contains("non-zero exit (3)"), "\(job)")
        }
    }

    private func sockets(_ session: SwarmSession) async throws {
        func hasSwarm(_ container: String) async -> Bool {
            let pid = (try? await session.done("inspect -f {{.State.Pid}} \(container)")) ?? ""
            let words = ["docker", "-H", "unix:///proc/\(pid)/root/d.sock", "service", "ls"]
            return (try? await Harness.run(words))?.status == 0
        }
        let link = session.node.folder.file("link.sock")
        try FileManager.default.createSymbolicLink(
            atPath: link,
            withDestinationPath: session.engine.socketPath
        )
        let mount = ["--mount", "type=bind,src=\(link),dst=/d.sock"] + Self.kill
        try await session.create("proxy", mount, Self.server)
        try await session.create(
            "direct",
            mount + ["--label", "waggle.socket=engine"],
            Self.server
        )
        try await session.runServer("plain", "-v \(session.engine.socketPath):/d.sock:ro")
        for name in ["proxy", "direct"] { #expect(await session.runs(name, 1, image: "box:1")) }
        let proxy = try await session.container("proxy.")
        #expect(await hasSwarm(proxy))
        #expect(await hasSwarm("plain"))
        #expect(await !hasSwarm(try await session.container("direct.")))
        let format = "{{range .Mounts}}{{.Source}}{{end}}"
        #expect(try await session.done(["inspect", "-f", format, proxy]) == link)
        let directory = URL(filePath: session.engine.socketPath).deletingLastPathComponent().path
        let whole = try await session.docker("create -v \(directory):/d box:1 sh")
        #expect(whole.error.contains("waggle setup"), "\(whole)")
    }

    /// The old task keeps the port until the new one is healthy, and no request is lost.
    private func handover(_ session: SwarmSession) async throws {
        let line = "-p mode=host,published=8080,target=80 --update-order start-first --hostname old"
        let check = ["--health-interval", "200ms", "--health-start-period", "1h", "--health-cmd"]
        let healthy = "[ $(hostname) = old -o -e /healthy ]"
        try await session.create("edge", words(line) + check + [healthy] + Self.kill, Self.server)
        #expect(await session.runs("edge", 1, image: "box:1"))
        let old = try await session.container("edge.")
        try await session.change("service update -d --hostname new edge")
        #expect(await eventually { (try? await session.containers("edge."))?.count == 2 })
        let request = "curl -sS -m 3 http://127.0.0.1:8080/hostname"
        #expect(try await session.onHost(request) == "old")
        let new = try #require(try await session.containers("edge.").first { $0 != old })
        try await session.done("exec \(new) busybox touch /healthy")
        let isOver = await eventually {
            let outcome = try? await session.inSpace(words(request))
            #expect(outcome?.status == 0, "\(String(describing: outcome))")
            return (try? await session.containers("edge.")) == [new]
        }
        #expect(isOver)
        #expect(try await session.onHost(request) == "new")
    }
}
