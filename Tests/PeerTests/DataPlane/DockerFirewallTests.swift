import DataPlane
import Foundation
import Harness
import Overlay
import Testing

/// Networks beside a dockerd with default settings, which drops what it does not know.
@Suite(
    "The data plane beside dockerd",
    Requirement.namespaces,
    Requirement.tools("busybox", "dockerd", "iptables", Tool.python),
    .timeLimit(.minutes(10))
)
struct DockerFirewallTests {
    /// Runs dockerd in the node's namespace; everything that it starts ends with it.
    private static func withDocker(
        on node: Namespace,
        _ body: () async throws -> Void
    ) async throws {
        let folder = try Folder()
        defer { folder.remove() }
        let script = """
            mkdir -p /run/docker "$1/run" && mount --bind "$1/run" /run/docker &&
            exec dockerd --data-root "$1/data" --exec-root "$1/exec" --host "unix://$1/socket" \
                --pidfile "$1/pid" --storage-driver vfs
            """
        let words = [
            "nsenter", "--net=\(node.path)", "unshare", "--mount", "--propagation", "private",
            "--pid", "--fork", "--kill-child", "--mount-proc", "sh", "-c", script, "sh",
            folder.path,
        ]
        try await withBackground(words) { docker in
            let isUp = await eventually {
                FileManager.default.fileExists(atPath: folder.file("socket")) || !docker.isRunning
            }
            guard isUp, docker.isRunning else {
                throw HarnessError("dockerd did not start: \(docker.error.suffix(500))")
            }
            try await body()
        }
    }

    private static func chain(_ node: Namespace, _ name: String) async throws -> [String] {
        try await node.run("iptables -S \(name)").lines
    }

    /// Waits until dockerd has all of its rules.
    private static func isFiltering(_ node: Namespace) async throws -> Bool {
        try await eventually {
            let forward = try await chain(node, "FORWARD")
            let user = try await chain(node, "DOCKER-USER")
            return forward.contains("-P FORWARD DROP")
                && forward.contains("-A FORWARD -i docker0 -o docker0 -j ACCEPT")
                && user.contains("-A DOCKER-USER -j RETURN")
        }
    }

    @Test("containers reach the outside through its firewall, and its settings stay")
    func firewall() async throws {
        try await withNodeSpaces(containers: 2) { spaces in
            let node = spaces.node
            let box = spaces.containers[0]
            let plane = spaces.plane()
            try await Self.withDocker(on: node) {
                #expect(try await Self.isFiltering(node))
                let bridged = "busybox cat /proc/sys/net/bridge/bridge-nf-call-iptables"
                let setting = try await node.run(bridged)
                let gateway = try await plane.makeGateway()
                #expect(gateway.address.description == "172.18.0.1/16")
                var container = try spaces.container(0, "10.0.0.10")
                container.hostPorts = [NodePort(.tcp, 7): 7]
                try await plane.attach(container, to: NodeSpaces.networks)
                #expect(try await NodeSpaces.reaches(box, "192.0.2.2"))
                try await Self.expectPort(spaces)
                #expect(try await node.run(bridged).text == setting.text)
                try await Self.expectIsolation(spaces)

                // As after a restart of the firewall.
                _ = try await node.run("iptables -F FORWARD")
                #expect(try await !NodeSpaces.answers(box, "192.0.2.2"))
                #expect(await plane.repair() == [])
                #expect(try await NodeSpaces.reaches(box, "192.0.2.2"))
                try await Self.expectPort(spaces)
            }
            try await Self.withDocker(on: node) {
                #expect(try await Self.isFiltering(node))
                #expect(await plane.repair() == [])
                #expect(try await NodeSpaces.reaches(box, "192.0.2.2"))
                try await Self.expectPort(spaces)
                try await plane.removeAll()
                let rules = try await Self.chain(node, "DOCKER-USER")
                #expect(rules == ["-N DOCKER-USER", "-A DOCKER-USER -j RETURN"])
                #expect(try await !node.run("iptables -S").text.contains("waggle"))
            }
        }
    }

    /// Others and the container itself reach the port that it publishes.
    private static func expectPort(_ spaces: NodeSpaces) async throws {
        try await Echo.serving(spaces.containers[0]) {
            for asker in [spaces.host, spaces.node, spaces.containers[0]] {
                let answer = try await Echo.ask(asker, "tcp", "192.0.2.1")
                #expect(answer == "100", "\(asker.name)")
            }
        }
    }

    /// A container of dockerd, which its own other networks do not reach either.
    private static func expectIsolation(_ spaces: NodeSpaces) async throws {
        let node = spaces.node.name
        let other = spaces.containers[1].name
        for command in [
            "ip -n \(other) link add eth0 type veth peer name other netns \(node)",
            "ip -n \(other) address add 172.17.0.2/16 dev eth0",
            "ip -n \(other) link set eth0 up",
            "ip -n \(other) route add default via 172.17.0.1",
            "ip -n \(node) link set other master docker0 up",
        ] {
            try await require(command)
        }
        #expect(try await NodeSpaces.reaches(spaces.node, "172.17.0.2"))
        #expect(try await !NodeSpaces.answers(spaces.containers[0], "172.17.0.2"))
    }
}
