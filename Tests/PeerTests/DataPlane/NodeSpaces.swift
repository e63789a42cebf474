import Base
import DataPlane
import Harness
import Overlay

/// A node in a namespace of its own with a host beside it, and empty namespaces for containers.
struct NodeSpaces: Sendable {
    /// The node, 192.0.2.1.
    let node: Namespace
    /// A host outside, 192.0.2.2, which has no route to anything on the node.
    let host: Namespace
    let containers: [Namespace]

    /// What a daemon on the node has.
    var settings: DataPlaneSettings {
        DataPlaneSettings(nodeNamespace: node.path, scope: OverlayID(node.name))
    }

    /// A data plane as a daemon on the node has it; another one is the daemon's next start.
    func plane() -> DataPlane { DataPlane(settings) }

    /// The container with this number and addresses on the networks `net0`, `net1` and so on,
    /// which are the third parts of the addresses.
    func container(_ number: Int, _ addresses: String...) throws -> AttachedContainer {
        let legs = try addresses.map { text in
            guard let address = InterfaceIP("\(text)/24"),
                let network = OverlayID("net\(text.split(separator: ".")[2])")
            else { throw HarnessError("\(text) is not an IP address") }
            return ContainerLeg(network: network, address: address)
        }
        guard let id = OverlayID("box\(number)"),
            let path = NamespacePath(containers[number].path)
        else { throw HarnessError("\(containers[number].path) is no path") }
        return AttachedContainer(id: id, namespace: path, legs: legs)
    }

    /// The networks `net0`, and `net1`, which is internal.
    static let networks = (0..<2).compactMap { number -> OverlayNetwork? in
        guard let id = OverlayID("net\(number)"), let gateway = InterfaceIP("10.0.\(number).1/24")
        else { return nil }
        return OverlayNetwork(
            id: id,
            gateways: [gateway],
            tunnels: [gateway.subnet: UInt32(4097 + number)],
            isInternal: number == 1
        )
    }

    /// Whether an address answers a ping from inside in the end.
    static func reaches(_ space: Namespace, _ address: String) async throws -> Bool {
        try await eventually { try await answers(space, address) }
    }

    /// Whether an address answers a single ping from inside.
    ///
    /// busybox counts its own time with a signal that programs started here do not get.
    static func answers(_ space: Namespace, _ address: String) async throws -> Bool {
        try await space.run("timeout -s KILL 2 busybox ping -c 1 \(address)").status == 0
    }

    /// The names of interfaces in a namespace.
    static func interfaces(_ space: Namespace) async throws -> [String] {
        try await require("ip -n \(space.name) -brief link show").lines
            .compactMap { $0.split { " @".contains($0) }.first.map { String($0) } }.sorted()
    }

    /// The namespaces of networks on the node.
    func networks() async throws -> [String] {
        try await require("ip netns list").lines
            .compactMap { $0.split(separator: " ").first.map { String($0) } }
            .filter { $0.hasPrefix("\(node.name).") }.sorted()
    }
}

/// Runs `body` with a node, a host beside it and so many containers, and removes all of them in
/// every case.
func withNodeSpaces(
    containers count: Int,
    _ body: (NodeSpaces) async throws -> Void
) async throws {
    try await withNamespaces(count + 2) { spaces in
        let all = NodeSpaces(node: spaces[0], host: spaces[1], containers: Array(spaces[2...]))
        try await all.node.connect("192.0.2.1/24", to: all.host, "192.0.2.2/24")
        do {
            try await body(all)
            try await all.plane().removeAll()
        } catch {
            try? await all.plane().removeAll()
            throw error
        }
    }
}

func withNamespaces(
    _ count: Int,
    _ body: ([Namespace]) async throws -> Void
) async throws {
    if count == 0 { return try await body([]) }
    try await withNamespace { first in
        try await withNamespaces(count - 1) { others in try await body([first] + others) }
    }
}
