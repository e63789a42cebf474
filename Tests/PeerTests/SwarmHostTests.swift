import Foundation
import Harness
import Testing

@Suite(
    "A swarm beside the other programs of its machine",
    Requirement.namespaces,
    Requirement.tools(
        "dockerd",
        "docker",
        "busybox",
        "curl",
        "iptables",
        "iptables-legacy",
        "sysctl"
    ),
    .timeLimit(.minutes(10))
)
struct SwarmHostTests {
    private static let node = SwarmCluster.address(0)

    @Test("tasks and bridge containers reach each other's published ports and nothing more")
    func bridges() async throws {
        try await SwarmCluster.run(count: 1, enginesHaveNetworks: true) { cluster in
            let session = cluster.nodes[0]
            try await cluster.join()
            let ports = words("-p 8080:80 -p mode=host,published=8081,target=80")
            try await session.create("web", ports, SwarmSession.server)
            try await session.done("network create --internal closed")
            try await session.runServer("open", "-p 9000:80")
            try await session.runServer("inner", "--network closed")
            #expect(await session.answers("\(Self.node):8080"))
            let task = try await session.container("web")
            for port in [8080, 8081] {
                #expect(await session.fetches("\(Self.node):\(port)", from: "open"))
            }
            #expect(await session.fetches("\(Self.node):9000", from: task))
            for container in ["open", "inner"] {
                let address = try await session.address(of: container)
                #expect(await session.answers(address))
                #expect(try await !session.reaches(address, from: task), "\(container)")
            }
            let egress = try await SwarmPortsTests().egressAddress(of: task, session)
            #expect(try await !session.reaches(egress, from: "open"))
            let router = try await session.done([
                "network", "inspect", "closed", "-f", "{{(index .IPAM.Config 0).Gateway}}",
            ])
            #expect(try await !session.reaches("\(router):8080", from: "inner"))
        }
    }

    @Test("the node forwards for its containers alone, until another program enables forwarding")
    func forwarding() async throws {
        try await SwarmCluster.run(count: 1) { cluster in
            try await cluster.withUser { user in
                try await withNamespace { behind in
                    let session = cluster.nodes[0]
                    try await session.onHost("sysctl -qw net.ipv4.ip_forward=0")
                    try await cluster.join()
                    try await session.create("web", ["-p", "8080:80"], SwarmSession.server)
                    #expect(await user.reaches(["hello"], Self.node))
                    // A private network behind an interface that comes later.
                    for line in [
                        "ip -n \(session.engine.space) link add lan type veth peer name eth0 netns \(behind.name)",
                        "ip -n \(session.engine.space) address add 198.51.100.1/24 dev lan",
                        "ip -n \(session.engine.space) link set lan up",
                        "ip -n \(behind.name) address add 198.51.100.2/24 dev eth0",
                        "ip -n \(behind.name) link set eth0 up",
                        "ip -n \(behind.name) route add default via 198.51.100.1",
                        "ip -n \(user.space.name) route add 198.51.100.0/24 via \(Self.node)",
                    ] {
                        try await require(line)
                    }
                    let isPublished = try await eventually {
                        try await behind.run("curl -s -m 1 http://198.51.100.1:8080/").text
                            == "hello"
                    }
                    #expect(isPublished)
                    func routes() async throws -> Bool {
                        try await user.run(
                            words("timeout -s KILL 1 busybox ping -c 1 198.51.100.2")
                        ).status == 0
                    }
                    #expect(try await !routes())
                    #expect(try await session.onHost("sysctl -n net.ipv4.ip_forward") == "0")
                    try await session.onHost("sysctl -qw net.ipv4.ip_forward=1")
                    #expect(try await eventually(routes))
                    try await session.onHost("sysctl -qw net.ipv4.ip_forward=0")
                    #expect(await user.reaches(["hello"], Self.node))
                    #expect(try await !routes())
                    try await session.done("swarm leave --force")
                    #expect(
                        try await session.onHost("sysctl -n net.ipv4.conf.eth0.forwarding") == "0"
                    )
                    #expect(try await !session.onHost("nft list tables").contains("waggle"))
                }
            }
        }
    }

    @Test("published ports answer again after a flush, and behind a policy that drops")
    func firewall() async throws {
        try await SwarmCluster.run(count: 1) { cluster in
            try await cluster.withUser { user in
                let session = cluster.nodes[0]
                try await cluster.join()
                try await session.create("web", ["-p", "8080:80"], SwarmSession.server)
                #expect(await user.reaches(["hello"], Self.node))
                #expect(!session.node.complaints.contains("restored the firewall rules"))
                // Five times within the minute that the timer alone would need for one.
                let isRestored = try await Self.restores(session, times: 5)
                #expect(isRestored, "\(session.node.complaints)")
                #expect(await user.reaches(["hello"], Self.node))
                try await session.onHost("iptables -P FORWARD DROP")
                #expect(await user.reaches(["hello"], Self.node))
                try await session.done("swarm leave --force")
                #expect(try await session.onHost("iptables -S FORWARD") == "-P FORWARD DROP")
            }
        }
    }

    private static func restores(_ session: SwarmSession, times: Int) async throws -> Bool {
        var flushes = 0
        return try await eventually {
            let logged = session.node.complaints.ranges(of: "restored the firewall rules").count
            if logged >= times { return true }
            if logged >= flushes {
                try await session.onHost("nft flush ruleset")
                flushes = logged + 1
            }
            return false
        }
    }

    @Test("with the unit's capabilities, rules are added to iptables-legacy")
    func legacy() async throws {
        let folder = try Folder()
        defer { folder.remove() }
        try await require("ln -s \(Tool.path("iptables-legacy") ?? "") \(folder.file("iptables"))")
        let path = ["PATH": "\(folder.path):\(Tool.searchPath)"]
        try await SwarmSession.run(as: UnitTests.confined, environment: path) { session in
            try await session.onHost("iptables-legacy -P FORWARD DROP")
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            try await session.create("web", ["-p", "8080:80"], SwarmSession.server)
            #expect(await session.runs("web", 1, image: "box:1"))
            // From a container, so that the request is forwarded.
            let task = try await session.container("web")
            #expect(await session.fetches("172.18.0.1:8080", from: task))
        }
    }

    @Test(
        "after a restart of the machine the gateway bridge keeps its subnet, or avoids the engine's"
    )
    func subnet() async throws {
        try await SwarmSession.run(engineHasNetworks: true) { session in
            func restart(meanwhile: () async throws -> Void) async throws -> String {
                try await session.node.end()
                try await session.onHost("ip link del waggle_gwbridge")
                try await meanwhile()
                try await session.node.up()
                let command = words("ip -4 -o address show waggle_gwbridge")
                _ = try await eventually { try await session.inSpace(command).text != "" }
                return try await session.inSpace(command).text
            }
            try await session.done("network create --subnet 172.18.0.0/16 app")
            try await session.done("swarm init --advertise-addr 127.0.0.1")
            let stored = session.node.stateDirectory + "/cluster/gateway"
            #expect(
                Folder.text(stored)
                    == Folder.text(Repository.root.path + "/fixtures/state/6/gateway")
            )
            let kept = try await restart {
                _ = try await session.engine.docker("network", "rm", "app")
            }
            #expect(kept.contains("172.19.0.1/16"), "\(kept)")
            let moved = try await restart {
                let id = try await session.engine.docker(
                    "network",
                    "create",
                    "--subnet",
                    "172.19.0.0/16",
                    "app"
                )
                // As before dockerd has created its bridges.
                try await session.onHost("ip link del br-\(id.prefix(12))")
            }
            #expect(moved.contains("172.18.0.1/16"), "\(moved)")
        }
    }
}
