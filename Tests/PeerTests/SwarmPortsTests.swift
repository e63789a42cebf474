import Foundation
import Harness
import Testing

/// A service of four tasks on two nodes, by `docker service create --publish`, as its users see it.
@Suite(
    "Published ports of a swarm",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(5))
)
struct SwarmPortsTests {
    /// Answers with the task's name and the client's address; `count.cgi` counts what it gets.
    private static let server = #"""
        mkdir -p /www/cgi-bin; head -c 1000000 /dev/zero > /www/megabyte
        cat > /www/cgi-bin/index.cgi << 'C'
        #!/bin/sh
        from=${REMOTE_ADDR#[[]::ffff:}
        printf 'Content-Type: text/plain\r\n\r\n%s %s\n' "$TASK" "${from%]}"
        C
        printf '#!/bin/sh\nprintf "Content-Type: text/plain\\r\\n\\r\\n"; wc -c\n' > /www/cgi-bin/count.cgi
        chmod +x /www/cgi-bin/*
        busybox httpd -f -p ${PORT:-80} -h /www & first=$!
        busybox httpd -f -p 81 -h /www & second=$!
        # It closes its ports at once, and finishes its requests.
        trap 'kill $first $second; sleep 1; exit 0' TERM
        wait
        """#
    private static let all = Set((1...4).map { "web.\($0)" })
    private static let nodes = [SwarmCluster.address(0), SwarmCluster.address(1)]

    @Test("each node answers a published port with all tasks, which see the client's address")
    func life() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            try await cluster.withUser { user in
                let manager = cluster.nodes[0]
                try await cluster.join()
                try await manager.done("network create -d overlay app")
                try await manager.create(
                    "web",
                    ["--network", "app", "--publish", "8080:80", "--replicas", "4"]
                        + ["--env", "TASK=web.{{.Task.Slot}}", "--update-parallelism", "1"]
                        // A task gets no connections before its server listens.
                        + ["--health-interval", "1s", "--health-cmd"]
                        + ["busybox wget -q -O /dev/null http://127.0.0.1:81/cgi-bin/index.cgi"],
                    Self.server
                )
                #expect(await manager.runs("web", 4, image: "box:1"))
                let ports = try await manager.done("service ls --format {{.Ports}}")
                #expect(ports == "*:8080->80/tcp")
                for node in Self.nodes { #expect(await user.reaches(Self.all, node)) }
                try await checkContainers(cluster, user)
                try await checkPorts(cluster, user)
                try await checkGuards(cluster, user)
                try await checkClash(cluster, user)
                try await checkChanges(cluster, user)
                try await manager.done("service rm web")
                for node in Self.nodes { #expect(await user.isRefused(node)) }
            }
        }
    }

    /// Names, the virtual address, and the way out.
    private func checkContainers(_ cluster: SwarmCluster, _ user: SwarmUser) async throws {
        for node in cluster.nodes {
            for container in try await node.containers("web.") {
                #expect(try await node.addresses(of: "web", in: container).count == 1)
                #expect(try await node.addresses(of: "tasks.web", in: container).count == 4)
                let answers = try await node.asks("http://web/", 60, in: container)
                #expect(answers.tasks == Self.all, "\(answers)")
                // The container's own address arrives, also on the other node.
                #expect(answers.clients.count == 1, "\(answers)")
            }
        }
        let node = cluster.nodes[0]
        let containers = try await node.containers("web.")
        let first = try #require(containers.first)
        let isServed = try await withBackground(
            ["nsenter", "--net=\(user.space.path)"]
                + ["busybox", "httpd", "-f", "-p", "80", "-h", "/usr/share/common-licenses"]
        ) { _ in
            await eventually {
                let answer = try? await node.asks("http://\(SwarmUser.address)/GPL-3", 1, in: first)
                return answer?.description.contains("GNU GENERAL PUBLIC LICENSE") == true
            }
        }
        #expect(isServed)
        let egress = try await egressAddress(of: first, node)
        for other in containers where other != first {
            #expect(try await node.asks("http://\(egress)/", 1, in: other).tasks == [])
        }
    }

    private func checkPorts(_ cluster: SwarmCluster, _ user: SwarmUser) async throws {
        for node in Self.nodes {
            #expect(try await user.asks(node, 20).clients == [SwarmUser.address])
        }
        // A client that is not told of the smaller packets on the way.
        try await user.filter("input", "ip protocol icmp drop")
        let up =
            "head -c 1000000 /dev/zero | curl -sS -m 9 --data-binary @- http://\(Self.nodes[0]):8080"
        #expect(try await user.run(["sh", "-c", up + "/cgi-bin/count.cgi"]).text == "1000000")
        let down = "curl -sS -m 9 'http://\(Self.nodes[0]):8080/megabyte?[1-20]' | wc -c"
        #expect(try await user.run(["sh", "-c", down]).text == "20000000")

        let node = cluster.nodes[0]
        let local = try await node.inSpace(["curl", "-sS", "http://127.0.0.1:8080/?[1-60]"])
        #expect(Answers(local.text).tasks == Self.all, "\(local)")
        let container = try await node.anyContainer("web.")
        let own = try await node.asks("http://\(Self.nodes[0]):8080/", 60, in: container)
        #expect(own.tasks == Self.all, "\(own)")

        // Its own address is one of the mesh's network.
        _ = try await Harness.require("ip -n \(user.space.name) address add 10.0.0.77/32 dev lo")
        for node in cluster.nodes {
            let route = "ip -n \(node.engine.space) route add 10.0.0.77 via \(SwarmUser.address)"
            _ = try await Harness.require(route)
        }
        let odd = try await user.asks(Self.nodes[1], 60, ["--interface", "10.0.0.77"])
        #expect(odd.tasks == Self.all, "\(odd)")
        #expect(try await bothWays(user) == "2 answers")
    }

    /// Opens two connections from one port, through both nodes, as a load balancer does.
    private func bothWays(_ user: SwarmUser) async throws -> String {
        let script = """
            import socket
            def connect(node):
                one = socket.socket()
                one.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                one.settimeout(3)
                one.bind(("\(SwarmUser.address)", 5555))
                one.connect((node, 8080))
                return one
            # So often that some pairs meet in one container.
            for _ in range(12):
                both = [connect(node) for node in \(Self.nodes)]
                for one in both:
                    one.sendall(b"GET / HTTP/1.0\\r\\n\\r\\n")
                answers = [one.makefile().read() for one in both]
                for one in both:
                    one.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, b"\\1\\0\\0\\0\\0\\0\\0\\0")
                    one.close()
            print(sum("web." in answer for answer in answers), "answers")
            """
        let outcome = try await user.run([Tool.python, "-c", script])
        return outcome.status == 0 ? outcome.text : outcome.error
    }

    /// A node on which another program has the port says so, and the other node answers.
    private func checkClash(_ cluster: SwarmCluster, _ user: SwarmUser) async throws {
        let (manager, other) = (cluster.nodes[0], cluster.nodes[1])
        let space = ["nsenter", "--net=/run/netns/\(other.engine.space)"]
        try await withBackground(space + ["busybox", "nc", "-l", "-p", "8088"]) { _ in
            let flags = ["--publish", "8088:80", "--mode", "global", "--env", "TASK=clash"]
            try await manager.create("clash", flags, Self.server)
            #expect(await manager.shows("clash", "port 8088/tcp: already in use by busybox"))
            #expect(await eventually { await isAnswered(user, Self.nodes[0], 8088) })
            #expect(await !isAnswered(user, Self.nodes[1], 8088))
        }
        try await manager.done("service rm clash")
    }

    private func isAnswered(_ user: SwarmUser, _ node: String, _ port: Int) async -> Bool {
        (try? await user.asks(node, 1, port: port))?.tasks == ["clash"]
    }

    /// Waits until the last update has replaced all tasks.
    private func isUpdated(_ manager: SwarmSession) async -> Bool {
        await eventually {
            let state = "service inspect --format {{.UpdateStatus.State}} web"
            return (try? await manager.done(state)) == "completed"
        }
    }

    /// Updates under load, then the death of a node.
    private func checkChanges(_ cluster: SwarmCluster, _ user: SwarmUser) async throws {
        let manager = cluster.nodes[0]
        let urls = Self.nodes.map { "http://\($0):8080" }
        let answers = try await user.load(urls) {
            try await manager.change("service scale -d web=3")
            #expect(await manager.runs("web", 3, image: "box:1"))
            try await manager.change("service update -d --publish-add 9090:81 web")
            #expect(
                try await eventually {
                    try await user.asks(Self.nodes[1], 1, port: 9090).tasks != []
                }
            )
            #expect(await isUpdated(manager))
            // Old tasks keep their port until they are replaced.
            let move = "--publish-rm 80 --publish-add 8080:82 --env-add PORT=82"
            try await manager.change("service update -d --publish-rm 81 \(move) web")
            #expect(await isUpdated(manager))
        }
        let failed = answers.filter { !$0.hasPrefix("web.") }
        promise(
            failed.isEmpty,
            "an update lost \(failed.count) of \(answers.count) requests: \(failed)"
        )
        #expect(answers.count > 100)

        try await cluster.cut(cluster.nodes[1])
        let isAnswered = try await eventually(within: 10) {
            let outcome = try await user.run(["curl", "-sS", "-m", "1", "\(urls[0])/?[1-20]"])
            return outcome.status == 0
        }
        #expect(isAnswered)
        #expect(await manager.runs("web", 3, image: "box:1"))
        try await cluster.mend(cluster.nodes[1])
        try await manager.change("service scale -d web=0")
        for node in Self.nodes { #expect(await user.isRefused(node)) }
    }
}
