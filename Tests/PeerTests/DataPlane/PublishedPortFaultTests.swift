import Base
import DataPlane
import Harness
import Overlay
import Testing

/// Published ports on nodes where something goes wrong.
@Suite(
    "Published ports and faults",
    Requirement.namespaces,
    Requirement.tools("nft", Tool.python),
    .timeLimit(.minutes(10))
)
struct PublishedPortFaultTests {
    @Test(
        "a client that waits for a backend gets another one when it leaves",
        arguments: [false, true]
    )
    func death(isKnown: Bool) async throws {
        try await withMesh { nodes in
            // The node of the backend stops answering.
            let mute = """
                table ip mute { counter seen { }; chain early { type filter hook prerouting \
                priority -400; udp dport 4789 counter name seen drop; }; }
                """
            let dead = nodes.spaces.nodes[1]
            #expect(try await dead.run("nft", mute).status == 0)
            try await nodes.balance(1)
            async let answer = Caller.ask(nodes.client, "192.0.2.1", times: 1)
            let isWaiting = try await eventually {
                let counter = try await dead.run("nft", "list counter ip mute seen")
                return counter.status == 0 && !counter.output.contains("packets 0")
            }
            #expect(isWaiting)
            try await nodes.balance(0, dead: isKnown ? [MeshNodes.backend(1)] : [])
            #expect(try await answer == "0@192.0.2.3")
        }
    }

    @Test("what was deleted by hand comes back")
    func repair() async throws {
        try await withMesh { nodes in
            let node = nodes.spaces.nodes[0]
            let mesh = "\(node.name).mesh"
            let network = "\(node.name).\(nodes.spaces.network.id)"
            let damages = [
                ["ip", "-n", network, "link", "delete", "br0"],
                ["ip", "-n", mesh, "link", "delete", "eth0"],
                ["ip", "-n", mesh, "link", "delete", "eth1"],
                ["ip", "-n", node.name, "link", "delete", GatewayBridge.name],
                node.inside + ["nft", "flush", "ruleset"],
                ["ip", "netns", "exec", mesh, "nft", "flush", "ruleset"],
                nodes.spaces.containers[0].inside + ["nft", "flush", "ruleset"],
                ["ip", "netns", "delete", mesh],
            ]
            for damage in damages {
                let outcome = try await run(damage)
                #expect(outcome.status == 0, "\(outcome)")
                #expect(await nodes.planes[0].repair() == [], "\(damage)")
                let answers = try await Caller.ask(nodes.client, "192.0.2.1")
                #expect(answers == "0@192.0.2.3 1@192.0.2.3", "\(damage)")
            }
            for plane in nodes.planes { try await plane.removeAll() }
            let left = try await require("ip netns list").lines.filter {
                $0.hasPrefix("\(node.name).")
            }
            #expect(left == [])
            #expect(try await eventually { try await node.rules() == "" })
            #expect(try await NodeSpaces.interfaces(node) == ["eth0", "lo"])
        }
    }

    @Test("a daemon that was killed after any operation leaves what the next one completes")
    func interruption() async throws {
        try await withLinkedNodes(containers: 1) { spaces in
            let nodes = MeshNodes(spaces: spaces, planes: [])
            let settings = DataPlaneSettings(
                nodeNamespace: spaces.nodes[0].path,
                scope: OverlayID(spaces.nodes[0].name)
            )
            var tables = OverlayTables(
                gateway: GatewayBridge(subnet: try #require(CIDR("172.18.0.0/16"))),
                networks: [spaces.network],
                containers: [try nodes.container(0)]
            )
            tables.tunnel = TunnelEnd(address: .v4(LinkedNodes.address(0)), port: 4789, mtu: 1500)
            tables.services = [:]
            tables.mesh = try nodes.mesh(0)
            tables.ports = [MeshNodes.ports[0]: [MeshNodes.backend(0)]]
            let complete = tables
            let path = try #require(NamespacePath("/run/netns/\(settings.name(of: .mesh))"))
            tables.containers.insert(try nodes.mesh(0).container(in: path, number: 0), at: 0)
            let addition = OverlayOperation(place: .node, action: .addNamespace(.mesh))
            let operations =
                [addition]
                + OverlayPlan(from: KernelView(), to: tables).steps.flatMap(\.operations)
            let server = [Tool.python, "-c", Caller.server, "0", "80"]
            try await withBackground(spaces.containers[0].inside + server) { server in
                #expect(await eventually { server.output == "ready\n" })
                for count in 0...operations.count {
                    let done = Array(operations.prefix(count))
                    let runner = OperationRunner(settings: settings)
                    #expect(await DataPlaneTests.onThread { runner.run(done) } == nil)
                    let plane = spaces.plane(0)
                    let problems = await plane.change { $0 = complete }
                    #expect(problems == [], "after \(count) operations")
                    let answer = try await Caller.ask(nodes.client, "192.0.2.1", times: 1)
                    #expect(answer == "0@192.0.2.3", "after \(count) operations")
                    try await plane.removeAll()
                    #expect(try await NodeSpaces.interfaces(spaces.nodes[0]) == ["eth0", "lo"])
                }
            }
        }
    }

    @Test("a port that another program has is named with it, and answers once it is free")
    func taken() async throws {
        try await withMesh { nodes in
            let node = nodes.spaces.nodes[0]
            let plane = nodes.planes[0]
            let backends = [MeshNodes.backend(1)]
            let port = NodePort(.tcp, 9090)
            let words = node.inside + [Tool.python, "-c", Caller.server, "other", "9090"]
            try await withBackground(words) { server in
                #expect(await eventually { server.output == "ready\n" })
                let ports = [port: backends, MeshNodes.ports[0]: backends]
                let problems = await plane.setServices([:], ports: ports)
                #expect(problems.map(\.subject) == [.port(port)])
                let reason = problems.first?.description ?? ""
                let holder = "port 9090/tcp: already in use by python3 (pid \(server.pid));"
                #expect(reason.hasPrefix(holder), "\(reason)")
                #expect(try await Caller.ask(nodes.client, "192.0.2.1") == "1@192.0.2.3")
                let own = try await Caller.ask(nodes.client, "192.0.2.1", port: 9090)
                #expect(own == "other@192.0.2.3")

                var container = try nodes.spaces.container(2, "10.0.0.30")
                container.hostPorts = [port: 80]
                let refusal = await #expect(throws: OverlayProblem.self) {
                    try await plane.attach(container, to: [nodes.spaces.network])
                }
                #expect(refusal?.description == reason)
                #expect(await plane.detach(container.id) == problems)
            }
            #expect(await plane.repair() == [])
            let opening = "import socket; socket.socket().bind(('', 9090))"
            let second = try await node.run(Tool.python, "-c", opening)
            #expect(second.error.contains("Address already in use"))
        }
    }
}
