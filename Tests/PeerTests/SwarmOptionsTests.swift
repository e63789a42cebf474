import Foundation
import Harness
import Testing

@Suite(
    "Options of networks, IPv6 clients, UDP flows and VPN tasks",
    Requirement.namespaces,
    Requirement.tools("dockerd", "docker", "busybox", "curl"),
    .timeLimit(.minutes(10))
)
struct SwarmOptionsTests {
    private static let server = SwarmSession.server

    /// Creates a service of one task, and returns its container.
    private func start(
        _ name: String,
        _ flags: String,
        on node: SwarmSession
    ) async throws -> String {
        try await node.create(name, words(flags), Self.server)
        #expect(await node.runs(name, 1, image: "box:1"), "\(name)")
        return try await node.container("\(name).")
    }

    @Test("each option has its effect")
    func options() async throws {
        try await SwarmCluster.run(count: 1, enginesHaveNetworks: true) { cluster in
            try await cluster.withUser { user in
                let node = cluster.nodes[0]
                try await cluster.join()
                try await interfaces(node)
                try await engineNetworks(node, user)
                try await closed(node, user)
            }
        }
    }

    private func interfaces(_ node: SwarmSession) async throws {
        let mtu = "--opt com.docker.network.driver.mtu"
        let created = try await node.docker("network create -d overlay \(mtu)=1300 --opt a=b small")
        #expect(created.status == 0)
        #expect(
            try await node.docker("network create -d overlay \(mtu)=x odd").error.contains(
                "invalid"
            )
        )
        let option = "driver-opt=com.docker.network.endpoint"
        let flags =
            "name=small,\(option).ifname=wan,\(option).sysctls=net.ipv4.conf.IFNAME.log_martians=1"
        let task = try await start("tuned", "--network \(flags)", on: node)
        let files = "/sys/class/net/wan/mtu /proc/sys/net/ipv4/conf/wan/log_martians"
        #expect(try await node.done("exec \(task) cat \(files)") == "1190\n1")
        #expect(await node.fetches("tuned", from: task))
    }

    private func engineNetworks(_ node: SwarmSession, _ user: SwarmUser) async throws {
        try await node.runServer("plain")
        let bridged = try await start(
            "bridged",
            "--network bridge --network small -p mode=host,target=80",
            on: node
        )
        #expect(await node.fetches(try await node.address(of: "plain"), from: bridged))
        #expect(await node.fetches("tuned", from: bridged))
        let port = try await node.done("port \(bridged) 80").split(separator: ":").last ?? ""
        #expect(await node.answers("192.0.2.1:\(port)"))

        try await node.done(
            "network create --config-only --subnet 192.0.2.0/24 --ip-range 192.0.2.64/26 -o parent=eth0 own"
        )
        try await node.done("network create -d macvlan --scope swarm --config-from own lan")
        let task = try await start("direct", "--network lan --network small", on: node)
        let format = "{{.NetworkSettings.Networks.lan.IPAddress}}"
        let address = try await node.done("inspect -f \(format) \(task)")
        #expect(
            try await eventually {
                try await user.run(words("curl -s -m 2 \(address)")).text == "hello"
            }
        )
        #expect(await node.fetches("tuned", from: task))
        #expect(try await node.done("network ls -f name=lan --format {{.Scope}}") == "swarm")
        try await node.done("service rm direct")
        let local = "docker -H unix://\(node.engine.socketPath) network ls -q -f name=lan"
        #expect(try await eventually { try await Harness.run(words(local)).text == "" })
    }

    private func closed(_ node: SwarmSession, _ user: SwarmUser) async throws {
        try await node.done("network create -d overlay --internal closed")
        let ports = "-p 8080:80 -p mode=host,published=8081,target=80"
        let task = try await start("vault", "--network closed \(ports)", on: node)
        #expect(await node.answers("192.0.2.1:8080"))
        #expect(try await user.run(words("curl -s -m 2 192.0.2.1:8081")).status == 7)
        #expect(
            try await node.docker("exec \(task) busybox ping -c 1 -W 1 \(SwarmUser.address)").status
                != 0
        )
    }

    @Test("clients reach published ports over IPv6, and their flows follow updates")
    func traffic() async throws {
        try await SwarmCluster.run(count: 1) { cluster in
            try await cluster.withUser { user in
                let node = cluster.nodes[0]
                try await cluster.join()
                try await node.done("network create -d overlay shop")
                try await node.onHost("ip address add 2001:db8::1/64 dev eth0 nodad")
                _ = try await user.run(words("ip address add 2001:db8::9/64 dev eth0 nodad"))
                let ports = "-p 8080:80 -p mode=host,published=8081,target=80"
                let task = try await start("web", "--network shop \(ports)", on: node)
                try await streams(node, user)
                try await datagrams(node, user)
                try await vpn(node, task)
            }
        }
    }

    private func streams(_ node: SwarmSession, _ user: SwarmUser) async throws {
        for port in [8080, 8081] {
            #expect(await node.answers("[::1]:\(port)"))
            #expect(try await user.run(words("curl -s -m 2 [2001:db8::1]:\(port)")).status == 7)
        }
        #expect(try await node.node.reload(#"{"overlay": {"publish": ["0.0.0.0/0", "::/0"]}}"#))
        for port in [8080, 8081] {
            let curl = words("curl -s -m 2 [2001:db8::1]:\(port)")
            #expect(try await eventually { try await user.run(curl).text == "hello" })
        }
    }

    /// Runs a Python program in the network namespace of a container.
    private func inside(
        _ task: String,
        on node: SwarmSession,
        _ code: String
    ) async throws -> [String] {
        let pid = try await node.done("inspect -f {{.State.Pid}} \(task)")
        return [
            "nsenter", "--net=/proc/\(pid)/ns/net", Tool.python, "-uc",
            "from socket import *\n" + code,
        ]
    }

    /// Clients that keep their sockets get answers from each new task, in both modes and families.
    private func datagrams(_ node: SwarmSession, _ user: SwarmUser) async throws {
        let client = """
            from socket import *
            import time
            ends = [(host, port) for host in ("192.0.2.1", "2001:db8::1") for port in (5140, 5141)]
            flows = [socket(AF_INET6 if ":" in host else AF_INET, SOCK_DGRAM) for host, _ in ends]
            while True:
                for number, (flow, end) in enumerate(zip(flows, ends)):
                    try:
                        flow.setblocking(False); flow.connect(end); flow.send(bytes(9000))
                        print(number, flow.recv(99).decode(), flush=True)
                    except OSError: pass
                time.sleep(0.05)
            """
        let ports = "-p 5140:514/udp -p mode=host,published=5141,target=514,protocol=udp"
        var task = try await start("logs", ports, on: node)
        try await withBackground(["nsenter", "--net=\(user.space.path)", Tool.python, "-c", client])
        { flows in
            for round in ["first", "second"] {
                let echo = """
                    server = socket(type=SOCK_DGRAM); server.bind(("", 514))
                    while True:
                        data, client = server.recvfrom(65535)
                        server.sendto(b"\(round) %d" % len(data), client)
                    """
                try await withBackground(try await inside(task, on: node, echo)) { _ in
                    for number in 0..<4 {
                        #expect(
                            await eventually { flows.output.contains("\(number) \(round) 9000") },
                            "\(number) \(round)"
                        )
                    }
                }
                if round == "second" { break }
                try await node.change("service update -d --force logs")
                let old: String = task
                let isReplaced = await eventually {
                    let new: String? = try? await node.container("logs.")
                    return new != nil && new != old
                }
                #expect(isReplaced)
                task = try await node.container("logs.")
            }
        }
    }

    /// A task with a published port marks its packets, and forwards those of a client behind it.
    private func vpn(_ node: SwarmSession, _ task: String) async throws {
        _ = try await start("peer", "--network shop", on: node)
        #expect(await node.fetches("peer", from: task))
        let virtual = try await node.addresses(of: "peer", in: task)
        for address in try await virtual.union(node.addresses(of: "tasks.peer", in: task)) {
            let marked = """
                one = socket(); one.setsockopt(SOL_SOCKET, SO_MARK, 51820); one.settimeout(3)
                one.connect(("\(address)", 80))
                """
            let outcome = try await Harness.run(try await inside(task, on: node, marked))
            #expect(outcome.status == 0, "\(outcome)")
        }
        let pid = try await node.done("inspect -f {{.State.Pid}} \(task)")
        try await withNamespace { client in
            let script = """
                set -e; ip link add tun0 up type veth peer name eth0 netns \(client.name)
                ip address add 10.99.0.1/24 dev tun0; echo 1 > /proc/sys/net/ipv4/ip_forward
                nft 'table ip vpn { chain out { type nat hook postrouting priority 100; iifname tun0 masquerade; }; }'
                ip -n \(client.name) address add 10.99.0.2/24 dev eth0; ip -n \(client.name) link set eth0 up
                ip -n \(client.name) route add default via 10.99.0.1
                nsenter --net=\(client.path) curl -sS -m 5 \(virtual.first ?? "")
                """
            let outcome = try await Harness.run([
                "nsenter", "--net=/proc/\(pid)/ns/net", "sh", "-c", script,
            ])
            #expect(outcome.text == "hello", "\(outcome)")
        }
    }
}
