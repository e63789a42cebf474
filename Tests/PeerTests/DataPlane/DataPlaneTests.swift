import Base
import DataPlane
import Foundation
import Harness
import LinuxSystem
import Overlay
import Testing

/// Networks of one node in a real kernel.
@Suite(
    "The data plane",
    Requirement.namespaces,
    Requirement.tools("busybox"),
    .timeLimit(.minutes(10))
)
struct DataPlaneTests {
    private static func reaches(_ space: Namespace, _ address: String) async throws -> Bool {
        try await NodeSpaces.reaches(space, address)
    }

    @Test("containers reach their networks and the outside, and nothing else; nothing is left")
    func networks() async throws {
        try await withNodeSpaces(containers: 4) { spaces in
            let before = try await Self.traces(spaces)
            let plane = spaces.plane()
            let gateway = try await plane.makeGateway()
            #expect(gateway.address.description == "172.18.0.1/16")
            #expect(await plane.replace(networks: [], containers: []) == [])
            for container in [
                try spaces.container(0, "10.0.0.10"),
                try spaces.container(1, "10.0.0.11", "10.0.1.11"),
                try spaces.container(2, "10.0.1.12"),
                try spaces.container(3, "10.0.0.13"),
            ] {
                try await plane.attach(container, to: NodeSpaces.networks)
            }
            let boxes = spaces.containers
            #expect(try await Self.reaches(boxes[1], "10.0.1.12"))
            #expect(try await Self.reaches(boxes[0], "10.0.0.11"))
            #expect(try await Self.reaches(boxes[2], "10.0.1.11"))
            #expect(try await !NodeSpaces.answers(boxes[0], "10.0.1.12"))
            #expect(try await !NodeSpaces.answers(boxes[2], "10.0.0.10"))

            // The host knows no way to the container, so it saw the node's address.
            #expect(try await Self.reaches(boxes[0], "192.0.2.2"))
            #expect(try await !NodeSpaces.answers(boxes[2], "192.0.2.2"))
            #expect(try await NodeSpaces.interfaces(boxes[2]) == ["eth0", "lo"])
            #expect(try await Self.reaches(boxes[0], "172.18.0.1"))
            #expect(try await !NodeSpaces.answers(boxes[0], "172.18.0.3"))
            try await require("ip -n \(spaces.host.name) route add 172.18.0.0/16 via 192.0.2.1")
            #expect(try await !NodeSpaces.answers(spaces.host, "172.18.0.2"))

            let settings = try await boxes[0].run(
                "busybox cat /proc/sys/net/ipv4/ip_unprivileged_port_start"
                    + " /proc/sys/net/ipv4/ping_group_range"
            )
            #expect(settings.lines == ["0", "0\t2147483647"])
            #expect(try await spaces.networks().count == 2)

            for number in 0..<4 { #expect(await plane.detach(try Self.id(number)) == []) }
            #expect(try await eventually { try await spaces.networks() == [] })
            try await plane.removeAll()
            try await Self.expectNothing(spaces, before)
        }
    }

    private static func id(_ number: Int) throws -> OverlayID {
        try #require(OverlayID("box\(number)"))
    }

    /// What networks could leave behind in the node's and the containers' namespaces.
    private static func traces(_ spaces: NodeSpaces) async throws -> [String] {
        var traces: [String] = []
        for space in [spaces.node] + spaces.containers {
            traces += try await NodeSpaces.interfaces(space)
            for command in ["route show table all", "rule show"] {
                traces += try await require("ip -n \(space.name) -4 \(command)").lines
            }
            traces.append(try await space.rules())
        }
        return traces
    }

    /// The kernel removes what was in a namespace some time after the namespace.
    private static func expectNothing(_ spaces: NodeSpaces, _ before: [String]) async throws {
        _ = try await eventually { try await traces(spaces) == before }
        #expect(try await traces(spaces) == before)
        #expect(try await spaces.networks() == [])
    }

    @Test("what was deleted by hand comes back, and connections go on")
    func repair() async throws {
        try await withNodeSpaces(containers: 2) { spaces in
            let plane = spaces.plane()
            try await plane.makeGateway()
            for number in 0..<2 {
                let container = try spaces.container(number, "10.0.0.1\(number)")
                try await plane.attach(container, to: NodeSpaces.networks)
            }
            let network = try #require(try await spaces.networks().first)
            let foreign = "198.51.100.1"
            let damages = [
                ["ip", "-n", network, "link", "delete", "br0"],
                ["ip", "-n", network, "link", "set", "br0", "down"],
                ["ip", "-n", network, "address", "add", "\(foreign)/24", "dev", "br0"],
                spaces.node.inside
                    + ["ip", "address", "add", "\(foreign)/24", "dev", GatewayBridge.name],
                ["ip", "-n", network, "link", "delete", "veth0a00000b"],
                ["ip", "-n", spaces.node.name, "link", "delete", GatewayBridge.name],
                spaces.node.inside + ["nft", "flush", "ruleset"],
                ["ip", "netns", "delete", network],
            ]
            for damage in damages {
                let outcome = try await run(damage)
                #expect(outcome.status == 0, "\(outcome)")
                #expect(await plane.repair() == [], "\(damage)")
                #expect(try await Self.reaches(spaces.containers[0], "10.0.0.11"), "\(damage)")
                #expect(try await Self.reaches(spaces.containers[0], "192.0.2.2"), "\(damage)")
                for place in [network, spaces.node.name] {
                    let addresses = try await require("ip -n \(place) address show").output
                    #expect(!addresses.contains(foreign), "\(damage)")
                }
            }
        }
    }

    @Test("the next start of a daemon finds everything and changes nothing")
    func restart() async throws {
        try await withNodeSpaces(containers: 3) { spaces in
            let containers = try (0..<3).map { try spaces.container($0, "10.0.0.1\($0)") }
            let first = spaces.plane()
            let gateway = try await first.makeGateway()
            for container in containers {
                try await first.attach(container, to: NodeSpaces.networks)
            }
            /// Numbers of interfaces, which a new one never shares with an old one.
            func interfaces() async throws -> [String] {
                let network = try #require(try await spaces.networks().first)
                return try await require("ip -n \(spaces.node.name) -oneline link show").lines
                    + require("ip -n \(network) -oneline link show").lines
            }
            let before = try await interfaces()
            let second = spaces.plane()
            #expect(try await second.makeGateway() == gateway)
            try await second.attach(containers[1], to: NodeSpaces.networks)
            #expect(try await interfaces() == before)
            let problems = await second.replace(
                networks: NodeSpaces.networks,
                containers: Array(containers[..<2])
            )
            #expect(problems == [])
            #expect(try await Self.reaches(spaces.containers[0], "10.0.0.11"))
            #expect(try await NodeSpaces.interfaces(spaces.containers[2]) == ["lo"])
            #expect(try await interfaces().count == before.count - 2)
        }
    }

    @Test("a container that starts again gets its legs again")
    func again() async throws {
        try await withNodeSpaces(containers: 1) { spaces in
            let plane = spaces.plane()
            try await plane.makeGateway()
            let box = spaces.containers[0]
            let container = try spaces.container(0, "10.0.0.10")
            for _ in 0..<3 {
                try await plane.attach(container, to: NodeSpaces.networks)
                #expect(try await Self.reaches(box, "192.0.2.2"))
                try await box.delete()
                try await require("ip netns add \(box.name)")
            }
        }
    }

    @Test("a daemon that was killed after any operation leaves what the next one completes")
    func interruption() async throws {
        try await withNodeSpaces(containers: 1) { spaces in
            let subnet = try #require(CIDR("172.18.0.0/16"))
            var tables = OverlayTables(
                gateway: GatewayBridge(subnet: subnet),
                networks: NodeSpaces.networks,
                containers: [try spaces.container(0, "10.0.0.10")]
            )
            let address = IPv4Address(192, 0, 2, 1)
            tables.tunnel = TunnelEnd(address: .v4(address), port: 4789, mtu: 1500)
            let other = IPv4Address(192, 0, 2, 2)
            tables.peers = [
                NodeSpaces.networks[0].id: (20..<22).compactMap {
                    OverlayPeer(address: IPv4Address(10, 0, 0, $0), node: .v4(other))
                }
            ]
            let complete = tables
            let plan = OverlayPlan(from: KernelView(), to: tables)
            let operations = plan.steps.flatMap(\.operations)
            #expect(operations.count > 20)
            for count in 0...operations.count {
                let done = Array(operations.prefix(count))
                let runner = OperationRunner(settings: spaces.settings)
                #expect(await Self.onThread { runner.run(done) } == nil)
                let plane = spaces.plane()
                #expect(await plane.change { $0 = complete } == [], "after \(count) operations")
                let interfaces = try await NodeSpaces.interfaces(spaces.containers[0])
                #expect(interfaces == ["eth0", "eth1", "lo"])
                #expect(try await Self.reaches(spaces.containers[0], "192.0.2.2"))
                try await plane.removeAll()
                #expect(try await NodeSpaces.interfaces(spaces.node) == ["eth0", "lo"])
            }
        }
    }

    static func onThread<Value: Sendable>(
        _ body: @escaping @Sendable () -> Value
    ) async -> Value {
        await withCheckedContinuation { continuation in
            let thread = try? PinnedThread(name: "test") { continuation.resume(returning: body()) }
            precondition(thread != nil, "no thread for the test")
        }
    }

    @Test("a container that cannot have its legs gets the reason, and others get theirs")
    func problems() async throws {
        try await withNodeSpaces(containers: 2) { spaces in
            let plane = spaces.plane()
            try await plane.makeGateway()
            try await require("ip -n \(spaces.containers[0].name) link add eth0 type bridge")
            let failing = try spaces.container(0, "10.0.0.10")
            let error = await #expect(throws: OverlayProblem.self) {
                try await plane.attach(failing, to: NodeSpaces.networks)
            }
            let text = error?.description ?? ""
            #expect(text == "container box0: add interface eth0: File exists")

            let lost = AttachedContainer(
                id: try #require(OverlayID("lost")),
                namespace: try #require(NamespacePath("/run/netns/\(spaces.node.name)-none")),
                legs: failing.legs
            )
            let reason = await #expect(throws: OverlayProblem.self) {
                try await plane.attach(lost, to: NodeSpaces.networks)
            }
            #expect(reason?.description.hasSuffix("-none is gone") ?? false)
            let host = AttachedContainer(
                id: lost.id,
                namespace: try #require(NamespacePath(spaces.node.path)),
                legs: failing.legs
            )
            let refusal = await #expect(throws: OverlayProblem.self) {
                try await plane.attach(host, to: NodeSpaces.networks)
            }
            #expect(refusal?.reason == "it shares the node's network namespace")
            let good = try spaces.container(1, "10.0.0.11")
            try await plane.attach(good, to: NodeSpaces.networks)
            #expect(try await Self.reaches(spaces.containers[1], "192.0.2.2"))
        }
    }

    @Test("nothing is called done while the kernel cannot be looked at")
    func blindness() async throws {
        try await withNodeSpaces(containers: 1) { spaces in
            let plane = spaces.plane()
            try await plane.makeGateway()
            let endless = "/run/netns/\(spaces.node.name).net7"
            try FileManager.default.createSymbolicLink(
                atPath: endless,
                withDestinationPath: endless
            )
            _ = await plane.repair()
            let container = try spaces.container(0, "10.0.0.10")
            let error = await #expect(throws: OverlayProblem.self) {
                try await plane.attach(container, to: NodeSpaces.networks)
            }
            #expect(error?.subject == .node)
            #expect(error?.reason.cause.contains(endless) ?? false)
            try FileManager.default.removeItem(atPath: endless)
            try await plane.attach(container, to: NodeSpaces.networks)
            #expect(try await Self.reaches(spaces.containers[0], "192.0.2.2"))
        }
    }

    @Test("subnets with a route are avoided")
    func routes() async throws {
        try await withNodeSpaces(containers: 0) { spaces in
            let node = spaces.node.name
            try await require("ip -n \(node) route add 172.18.7.0/24 via 192.0.2.2")
            try await require("ip -n \(node) route add 10.0.0.0/8 via 192.0.2.2 table 77")
            let plane = spaces.plane()
            let gateway = try await plane.makeGateway()
            #expect(gateway.address.description == "172.19.0.1/16")
            let pools = AddressPools.pools(besides: try await plane.routes())
            #expect(pools.first?.description == "172.16.0.0/15")
            #expect(!pools.contains { $0.contains(gateway.address.subnet) })
        }
    }
}
