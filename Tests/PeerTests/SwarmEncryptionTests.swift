import Foundation
import Harness
import Testing

/// What a capture between two nodes finds of the text that their tasks exchange.
@Suite(
    "Encrypted networks",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl", "wg", "wireguard-go", "tcpdump"),
    .timeLimit(.minutes(10))
)
struct SwarmEncryptionTests {
    /// Serves a text, and asks the task on the other node for it all the time.
    private static let talker = """
        mkdir /www; echo $TEXT > /www/index.html; busybox httpd -p 80 -h /www
        while :; do busybox timeout 1 busybox wget -q -O /dev/null http://$OTHER/$TEXT; sleep 0.2; done
        """

    @Test("the text is readable on a plain network, and never on an encrypted one")
    func capture() async throws {
        try await SwarmCluster.run(count: 2) { cluster in
            let capture = ["tcpdump", "-Z", "root", "-lnAi", "br0", "--immediate-mode", "udp"]
            try await withBackground(["nsenter", "--net=\(cluster.middle.path)"] + capture) {
                wire in
                try await deploy(cluster)
                try await faults(cluster)
                #expect(await eventually { wire.output.contains("PLAINTEXT") })
                #expect(wire.output.contains("192.0.2.2.4788"))
                promise(!wire.output.contains("SECRETTEXT"), "an encrypted network sent clear text")
            }
            let identity = try await cluster.nodes[0].done("info -f {{.Swarm.NodeID}}")
            let peers = "wg show wg-\(identity.prefix(8)) peers"
            let inside = "nsenter --net=/run/netns/waggle-\(identity.prefix(8)).wireguard \(peers)"
            let keys = Repository.root.appending(path: "fixtures/state/11/wireguard")
            let stored = try String(contentsOf: keys, encoding: .utf8).split(separator: "\n")
            #expect(try await Harness.run(words(inside)).text == stored[1])
            try await cluster.nodes[0].done("node rm --force two")
            #expect(try await eventually { try await Harness.run(words(inside)).text == "" })
            try await cluster.nodes[0].done("swarm leave --force")
            try await cluster.nodes[0].leavesNothing(of: identity)
        }
    }

    private func deploy(_ cluster: SwarmCluster) async throws {
        let manager = cluster.nodes[0]
        try await cluster.join()
        let confirmed = "echo y | docker -H unix://\(manager.node.socket) network rm ingress"
        #expect(try await Harness.run(["sh", "-c", confirmed]).status == 0)
        #expect(
            try await eventually {
                let line = "network create -d overlay --ingress --opt encrypted=true ingress"
                return try await manager.docker(line).status == 0
            }
        )
        try await manager.done("network create -d overlay --opt encrypted=false plain")
        try await manager.done("network create -d overlay --opt encrypted secret")
        for network in ["plain", "secret"] {
            for (node, other) in [("one", "two"), ("two", "one")] {
                let port = network == "secret" && node == "two" ? "-p 8080:80" : ""
                let flags = """
                    --network \(network) --constraint node.hostname==\(node) --stop-signal KILL \
                    -e TEXT=\(network.uppercased())TEXT -e OTHER=\(network)-\(other) \
                    --restart-delay 1s \(port)
                    """
                try await manager.create("\(network)-\(node)", words(flags), Self.talker)
            }
        }
        try await talk(cluster, "at first")
        let task = try await manager.container("secret-one.")
        #expect(try await manager.done("exec \(task) cat /sys/class/net/eth0/mtu") == "1390")
        #expect(
            try await manager.docker("exec \(task) busybox ping -c 1 -W 5 -s 1362 tasks.secret-two")
                .status == 0
        )
    }

    private func faults(_ cluster: SwarmCluster) async throws {
        let (manager, worker) = (cluster.nodes[0], cluster.nodes[1])
        for node in cluster.nodes { try await node.onHost("nft flush ruleset") }
        try await talk(cluster, "after a flush")
        // The worker starts again without a manager, and has lost its WireGuard interface.
        let identity = try await worker.done("info -f {{.Swarm.NodeID}}").prefix(8)
        let task = try await manager.container("secret-one.")
        for node in cluster.nodes { _ = try await node.node.end(SIGKILL) }
        _ = try await Harness.require(
            "ip -n waggle-\(identity).wireguard link delete wg-\(identity)"
        )
        _ = try await worker.node.up()
        let other = try await worker.container("secret-two.")
        let address = try await Harness.require(
            "docker -H unix://\(manager.engine.socketPath) exec \(task) hostname -i"
        )
        #expect(
            await hears(address.output.trimmingCharacters(in: .newlines), in: other, on: worker)
        )
        _ = try await manager.node.up()
        try await talk(cluster, "after a crash")
        // As in a reboot, nothing of the worker's networks is left.
        _ = try await worker.node.end(SIGKILL)
        let script = """
            export DOCKER_HOST=unix://\(worker.engine.socketPath); docker kill $(docker ps -q)
            for name in /run/netns/waggle-\(identity).*; do ip netns delete "${name##*/}"; done
            """
        _ = try await Harness.run(["sh", "-c", script])
        // It also has another key now, which is stored in the first format.
        let keys = Repository.root.appending(path: "fixtures/state/11/wireguard").path
        _ = try await Harness.require("cp \(keys) \(worker.node.stateDirectory)/cluster/")
        _ = try await worker.node.up()
        try await talk(cluster, "after a reboot")
    }

    private func talk(_ cluster: SwarmCluster, _ moment: Comment) async throws {
        let manager = cluster.nodes[0]
        #expect(await manager.runs("secret-one", 1, image: "box:1"), moment)
        let task = try await manager.container("secret-one.")
        #expect(await hears("secret-two", in: task, on: manager), moment)
        let curl = words("curl -s -m 2 http://127.0.0.1:8080/")
        #expect(
            try await eventually { try await manager.inSpace(curl).text == "SECRETTEXT" },
            moment
        )
    }

    private func hears(_ name: String, in task: String, on node: SwarmSession) async -> Bool {
        let request = "exec \(task) busybox timeout 2 busybox wget -q -O - http://\(name)/"
        return await eventually(within: 60) {
            (try? await node.docker(request))?.text == "SECRETTEXT"
        }
    }

    @Test("a single node without wireguard-tools runs its tasks, and tells a second one")
    func withoutTools() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        try FileManager.default.createSymbolicLink(
            atPath: "\(folder.path)/wg",
            withDestinationPath: "/bin/false"
        )
        try await SwarmSession.run(environment: ["PATH": "\(folder.path):\(Tool.searchPath)"]) {
            node in
            try await node.done("swarm init --advertise-addr 127.0.0.1")
            try await node.done("network create -d overlay --opt encrypted secret")
            try await node.create("web", words("--network secret"), SwarmSession.server)
            try await expectRefusal(by: node, "install wireguard-tools")
        }
    }

    private func expectRefusal(by manager: SwarmSession, _ text: String) async throws {
        #expect(await manager.runs("web", 1, image: "box:1"))
        let token = try await manager.done("swarm join-token -q worker")
        let start = Node.Start(
            configuration: #"{"engine": null}"#,
            prefix: ["nsenter", "--net=/run/netns/\(manager.engine.space)"]
        )
        try await withNode(start) { other in
            let join = [
                "docker", "-H", "unix://\(other.socket)", "swarm", "join", "--token", token,
                "127.0.0.1:2377",
            ]
            let outcome = try await Harness.run(join)
            #expect(outcome.error.contains("cannot encrypt; there, \(text)"), "\(outcome)")
        }
    }

    @Test(
        "a node whose programs are slow does not advise to install one",
        arguments: ["wg --version", "ip link add wg0 type wireguard"]
    )
    func slowTools(slow: String) async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let script = """
            #!/bin/sh
            name=${0##*/}
            [ "$name $*" != "\(slow)" ] || exec sleep 40
            [ "$name" != wireguard-go ] && PATH=${PATH#*:} exec "$name" "$@"
            """
        for tool in ["wg", "ip", "wireguard-go"].map({ "\(folder.path)/\($0)" }) {
            try script.write(toFile: tool, atomically: true, encoding: .utf8)
            try FileManager.default.setAttributes([.posixPermissions: 0o755], ofItemAtPath: tool)
        }
        try await SwarmSession.run(environment: ["PATH": "\(folder.path):\(Tool.searchPath)"]) {
            node in
            try await node.done("swarm init --advertise-addr 127.0.0.1")
            try await node.done("network create -d overlay --opt encrypted secret")
            try await node.create("web", words("--network secret"), SwarmSession.server)
            try await expectRefusal(by: node, "\(slow): it timed out")
        }
    }
}
