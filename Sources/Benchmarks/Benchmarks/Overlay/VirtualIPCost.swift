import Base
import DataPlane
import Foundation
import Harness
import Overlay

/// What a virtual address costs, beside one on a network and with rules that are made by hand.
enum VirtualIPCost {
    private static let rounds = 25
    private static let port = "7000"
    private static let service = IPv4Address(10, 0, 64, 0)
    private static let server = IPv4Address(10, 0, 0, 11)
    private static let program =
        URL(filePath: CommandLine.arguments[0])
        .deletingLastPathComponent().path + "/CTalk"
    /// A client and its server share a CPU, so that other work disturbs both ways alike.
    private static let pinned = ["taskset", "-c", "0", program]

    /// `spaces`: a node and its two containers, then the same for what is made by hand.
    static func measure(_ spaces: [Namespace]) async throws {
        let plane = try await attach(Array(spaces[1...2]), to: spaces[0])
        try await connect(Array(spaces[4...5]), by: spaces[3])
        let servers = [spaces[2], spaces[5]].map { $0.inside + pinned + [port] }
        try await withBackground(servers[0]) { _ in
            try await withBackground(servers[1]) { _ in
                for (kind, count, name, goal) in [
                    ("same", 5_000, "round trip", "<= 1.03"),
                    ("fresh", 500, "time of a new connection", "<= 1.03"),
                ] {
                    let ratio = try await ratio(spaces[1], spaces[4], [kind, "\(count)"])
                    let label = "  a virtual address's \(name), over one by hand"
                    let padded = label.padding(toLength: 62, withPad: " ", startingAt: 0)
                    print(padded + String(format: "%8.3f     %@", ratio, goal))
                }
            }
        }
        try await plane.removeAll()
    }

    /// The median of the ratios within each round, in which both take turns at being first.
    private static func ratio(
        _ ours: Namespace,
        _ other: Namespace,
        _ load: [String]
    ) async throws -> Double {
        var ratios: [Double] = []
        for round in 0..<rounds {
            let isFirst = round % 2 == 0
            let first = try await time(isFirst ? ours : other, load)
            let second = try await time(isFirst ? other : ours, load)
            ratios.append(isFirst ? first / second : second / first)
        }
        return ratios.sorted()[rounds / 2]
    }

    private static func time(_ client: Namespace, _ load: [String]) async throws -> Double {
        let words = client.inside + pinned + ["\(service)", port, load[1], load[0]]
        var outcome = try await run(words)
        // The server may need a moment to start.
        _ = await eventually {
            if outcome.status != 0 { outcome = (try? await run(words)) ?? outcome }
            return outcome.status == 0
        }
        guard let time = outcome.lines.first.flatMap({ Double($0) }) else {
            throw HarnessError("\(words): \(outcome)")
        }
        return time
    }

    private static func attach(
        _ boxes: [Namespace],
        to node: Namespace
    ) async throws -> DataPlane {
        guard let id = OverlayID("net0"), let gateway = InterfaceIP("10.0.0.1/16") else {
            throw HarnessError("net0")
        }
        let network = OverlayNetwork(id: id, gateways: [gateway])
        let scope = OverlayID(node.name)
        let plane = DataPlane(DataPlaneSettings(nodeNamespace: node.path, scope: scope))
        let containers = boxes.enumerated().compactMap { number, box -> AttachedContainer? in
            let own = IPv4Address(10, 0, 0, UInt8(10 + number))
            guard let address = InterfaceIP(own, prefixBits: 16), let name = OverlayID(box.name),
                let path = NamespacePath(box.path)
            else { return nil }
            let leg = ContainerLeg(network: id, address: address)
            return AttachedContainer(id: name, namespace: path, legs: [leg])
        }
        let problems =
            await plane.replace(networks: [network], containers: containers)
            + (plane.setServices([id: [service: [server]]]))
        if let problem = problems.first { throw problem }
        return plane
    }

    private static func connect(_ boxes: [Namespace], by bridge: Namespace) async throws {
        let setting = "sysctl -qew net.bridge.bridge-nf-call-iptables=0"
        try await require("ip netns exec \(bridge.name) \(setting)")
        try await require("ip -n \(bridge.name) link add br0 type bridge mcast_snooping 0")
        try await require("ip -n \(bridge.name) link set br0 up")
        for (number, box) in boxes.enumerated() {
            let port = "port\(number)"
            for command in [
                "ip link add eth0 netns \(box.name) type veth peer name \(port)"
                    + " netns \(bridge.name)",
                "ip -n \(bridge.name) link set \(port) master br0 up",
                "ip -n \(box.name) address add 10.0.0.\(10 + number)/16 dev eth0",
                "ip -n \(box.name) link set eth0 up",
            ] { try await require(command) }
            try await require("ip netns exec \(box.name) nft -f -", input: rules)
        }
    }

    /// One virtual address with one backend, drawn by chance as with many.
    private static let rules = """
        table ip balance {
          map backends {
            typeof ip daddr . numgen random mod 2 : ip daddr
            elements = { \(service) . 0 : \(server) }
          }
          chain draw { dnat ip to ip daddr . numgen random mod 1 map @backends; }
          map services {
            type ipv4_addr : verdict
            elements = { \(service) : goto draw }
          }
          chain outgoing {
            type nat hook output priority -100;
            ip daddr vmap @services
          }
        }

        """
}
