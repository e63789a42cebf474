import Base
import DataPlane
import Harness
import Overlay
import Testing

/// Published ports on several nodes, in real kernels' namespaces.
@Suite(
    "Published ports",
    Requirement.namespaces,
    Requirement.tools("nft", Tool.python),
    .timeLimit(.minutes(10))
)
struct PublishedPortTests {
    @Test("every node answers for all containers, which see the client's own address")
    func everywhere() async throws {
        try await withMesh { nodes in
            for address in ["192.0.2.1", "192.0.2.2"] {
                let answers = try await Caller.ask(nodes.client, address)
                #expect(answers == "0@192.0.2.3 1@192.0.2.3", "\(address)")
            }
            // By UDP they see the mesh.
            let datagrams = try await Caller.ask(nodes.client, "192.0.2.1", kind: "udp")
            #expect(datagrams == "0@10.0.0.250 1@10.0.0.250")
            for address in ["127.0.0.1", "192.0.2.1"] {
                let answers = try await Caller.ask(nodes.spaces.nodes[0], address)
                #expect(answers == "0@172.18.0.1 1@172.18.0.1", "\(address)")
            }
            for address in ["192.0.2.1", "192.0.2.2"] {
                let answers = try await Caller.ask(nodes.spaces.containers[0], address)
                #expect(
                    answers.hasPrefix("0@") && answers.contains(" 1@"),
                    "\(address): \(answers)"
                )
            }
        }
    }

    @Test("one client port may reach a container through several nodes at once")
    func twins() async throws {
        try await withMesh { nodes in
            try await nodes.balance(1)
            let answers = try await Caller.askFromOnePort(nodes.client, "192.0.2.1", "192.0.2.2")
            #expect(answers == [String](repeating: "1@192.0.2.3", count: 4))
        }
    }

    @Test("a client may have an address that looks like one of the mesh's network")
    func lookalike() async throws {
        try await withMesh { nodes in
            let client = nodes.client.name
            try await require("ip -n \(client) address add 10.0.0.77/32 dev lo")
            for node in nodes.spaces.nodes[..<2] {
                try await require("ip -n \(node.name) route add 10.0.0.77 via 192.0.2.3")
            }
            for address in ["192.0.2.1", "192.0.2.2"] {
                let answers = try await Caller.ask(nodes.client, address, from: "10.0.0.77")
                #expect(answers == "0@10.0.0.77 1@10.0.0.77", "\(address)")
            }
        }
    }

    @Test("without a backend a port refuses connections at once")
    func refusal() async throws {
        try await withMesh { nodes in
            try await nodes.balance()
            for kind in ["tcp", "udp"] {
                let answer = try await Caller.ask(nodes.client, "192.0.2.1", kind: kind, times: 1)
                #expect(answer == "Connection refused", "\(kind)")
            }
            try await nodes.balance(1)
            #expect(try await Caller.ask(nodes.client, "192.0.2.1") == "1@192.0.2.3")
            // A client that goes on with the port from which it was refused.
            func ask() async throws -> String {
                try await Caller.ask(
                    nodes.client,
                    "192.0.2.1",
                    port: 9090,
                    kind: "udp",
                    times: 1,
                    from: "192.0.2.3",
                    fromPort: "7777"
                )
            }
            #expect(try await ask() == "Connection refused")
            let port = NodePort(.udp, 9090)
            let plane = nodes.planes[0]
            let problems = await plane.change { tables in
                for place in tables.containers.indices {
                    tables.containers[place].meshPorts[port] = 80
                }
            }
            #expect(problems == [])
            #expect(await plane.setServices([:], ports: [port: [MeshNodes.backend(0)]]) == [])
            #expect(try await ask() == "0@10.0.0.250")
        }
    }

    @Test("open connections outlive new ports and backends, and the next start of a daemon")
    func continuity() async throws {
        try await withMesh { nodes in
            try await nodes.balance(1)
            let words = [Tool.python, "-c", Caller.keeper, "192.0.2.1", "8080"]
            try await withBackground(nodes.client.inside + words) { keeper in
                func goesOn() async -> Bool {
                    let count = keeper.output.utf8.count
                    return await eventually { keeper.output.utf8.count > count + 40 }
                }
                #expect(await goesOn())
                try await nodes.balance(0)
                #expect(try await Caller.ask(nodes.client, "192.0.2.1") == "0@192.0.2.3")
                #expect(await goesOn())
                let port = NodePort(.tcp, 9090)
                #expect(await nodes.planes[0].setServices([:], ports: [port: []]) == [])
                #expect(await goesOn())

                let next = nodes.spaces.plane(0)
                try await next.makeGateway()
                try await next.setTunnel(address: .v4(LinkedNodes.address(0)))
                let all = try #require(CIDR("0.0.0.0/0"))
                #expect(await next.setMesh(try nodes.mesh(0), publishedAt: [all]) == [])
                let network = nodes.spaces.network
                let container = try nodes.container(0)
                #expect(await next.replace(networks: [network], containers: [container]) == [])
                #expect(await goesOn())
                let backends = [MeshNodes.ports[0]: [MeshNodes.backend(0)]]
                #expect(await next.setServices([:], ports: backends) == [])
                #expect(try await Caller.ask(nodes.client, "192.0.2.1") == "0@192.0.2.3")
                #expect(await goesOn())
                #expect(keeper.error == "")
            }
        }
    }

    @Test("only published ports lead to containers, and only at the chosen addresses")
    func guards() async throws {
        try await withMesh { nodes in
            let node = nodes.spaces.nodes[0]
            let secret = node.inside + [Tool.python, "-c", Caller.server, "secret", "9000"]
            try await withBackground(secret) { server in
                #expect(await eventually { server.output == "ready\n" })
                // A container may send packets for the loopback addresses of its node.
                let box = nodes.spaces.containers[0]
                for command in [
                    "sysctl -qw net.ipv4.conf.all.route_localnet=1",
                    "ip address flush dev lo",
                    "ip route add 127.0.0.1 via 172.18.0.1",
                ] {
                    #expect(try await box.run(command).status == 0)
                }
                let answer = try await Caller.ask(box, "127.0.0.1", port: 9000, times: 1)
                #expect(answer == "timed out")
                #expect(try await Caller.ask(node, "127.0.0.1", port: 9000) == "secret@127.0.0.1")
            }
            try await require("ip -n \(nodes.client.name) route add 172.18.0.0/16 via 192.0.2.1")
            for host in 2...3 {
                let answer = try await Caller.ask(
                    nodes.client,
                    "172.18.0.\(host)",
                    port: 80,
                    times: 1
                )
                #expect(answer == "timed out")
            }
            // The port itself is closed on the mesh's network, where another container asks.
            let other = try nodes.spaces.container(2, "10.0.0.30")
            try await nodes.planes[0].attach(other, to: [nodes.spaces.network])
            let asker = nodes.spaces.containers[2]
            #expect(try await Caller.ask(asker, "10.0.0.10", port: 80, times: 1) == "timed out")

            let place = try #require(CIDR("192.0.2.1/32"))
            let mesh = try nodes.mesh(0)
            let problems = await nodes.planes[0].setMesh(mesh, publishedAt: [place])
            #expect(problems == [])
            #expect(try await Caller.ask(nodes.client, "192.0.2.1") == "0@192.0.2.3 1@192.0.2.3")
            #expect(try await Caller.ask(node, "127.0.0.1", times: 1) == "Connection refused")
        }
    }

    @Test("a port in host mode leads to one container of its node")
    func host() async throws {
        try await withMesh { nodes in
            let node = nodes.spaces.nodes[0]
            let plane = nodes.planes[0]
            let chosen = try await plane.freePort(.tcp)
            var container = try nodes.spaces.container(2, "10.0.0.30")
            container.hostPorts = [chosen: 80, NodePort(.udp, 53): 80]
            try await plane.attach(container, to: [nodes.spaces.network])
            let words = nodes.spaces.containers[2].inside
            let server = words + [Tool.python, "-c", Caller.server, "2", "80"]
            try await withBackground(server) { server in
                #expect(await eventually { server.output == "ready\n" })
                func ask(_ space: Namespace, _ address: String) async throws -> String {
                    try await Caller.ask(space, address, port: chosen.number)
                }
                #expect(try await ask(nodes.client, "192.0.2.1") == "2@192.0.2.3")
                #expect(try await ask(nodes.client, "192.0.2.2") == "Connection refused")
                #expect(try await ask(node, "127.0.0.1") == "2@172.18.0.1")
                for box in [nodes.spaces.containers[0], nodes.spaces.containers[2]] {
                    #expect(try await ask(box, "192.0.2.1") == "2@172.18.0.1")
                }
                // Containers reach nothing else of each other through the gateway bridge.
                let places = [(nodes.spaces.containers[0], 4), (nodes.spaces.containers[2], 3)]
                for (box, host) in places {
                    let answer = try await Caller.ask(
                        box,
                        "172.18.0.\(host)",
                        port: 80,
                        times: 1
                    )
                    #expect(answer == "timed out", "\(host)")
                }
                let datagrams = try await Caller.ask(
                    nodes.client,
                    "192.0.2.1",
                    port: 53,
                    kind: "udp"
                )
                #expect(datagrams == "2@192.0.2.3")
            }
        }
    }

    @Test("a report has peers, backends, ports and drops")
    func report() async throws {
        try await withMesh { nodes in
            let network = nodes.spaces.network.id
            try await nodes.balance()
            _ = try await Caller.ask(nodes.client, "192.0.2.1", times: 3)
            let report = try #require(try await nodes.planes[0].report(of: network))
            #expect(report.legs.map(\.mark.container.description) == ["box0", "mesh"])
            #expect(report.peers.map(\.address.description) == ["10.0.0.11", "10.0.0.251"])
            #expect(report.tunnels == ["vxlan4097", "vxlan4098"])
            #expect(report.ports.keys.sorted() == MeshNodes.ports)
            #expect(report.drops.refused == 3)
        }
    }
}
