package import Base

/// A port of the node that leads to containers, such as `8080/tcp`.
package struct NodePort: Hashable, Comparable, Sendable, CustomStringConvertible {
    package enum Transport: String, Hashable, Comparable, Sendable {
        case tcp
        case udp
        case sctp

        package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
    }

    package let transport: Transport
    package let number: UInt16
    /// The only address of the node at which it answers; nil for all that have published ports.
    package let address: IPv4Address?

    package init(_ transport: Transport, _ number: UInt16, at address: IPv4Address? = nil) {
        self.address = address
        self.transport = transport
        self.number = number
    }

    package var description: String {
        "\(address.map { "\($0):" } ?? "")\(number)/\(transport.rawValue)"
    }

    package static func < (left: NodePort, right: NodePort) -> Bool {
        (left.number, left.transport, left.address?.value ?? 0) < (
            right.number, right.transport, right.address?.value ?? 0
        )
    }
}

/// A container's port that connections to a published port are sent to.
package struct PortTarget: Hashable, Comparable, Sendable, CustomStringConvertible {
    package let address: IPv4Address
    package let port: UInt16

    package init(_ address: IPv4Address, _ port: UInt16) {
        self.address = address
        self.port = port
    }

    package var description: String { "\(address):\(port)" }

    package static func < (left: PortTarget, right: PortTarget) -> Bool {
        (left.address, left.port) < (right.address, right.port)
    }
}

/// This node's part in the routing mesh.
///
/// The mesh answers published ports on every node, wherever the containers are. Connections enter a
/// namespace of the node, which spreads them over the containers' addresses on the mesh's network.
package struct RoutingMesh: Hashable, Sendable {
    /// The mesh's interface on the gateway bridge, by which connections enter.
    package static let entry = "eth1"
    /// The mesh's interface on its network, by which they go on to containers.
    package static let exit = "eth0"

    /// The network that leads from all nodes to the containers with published ports.
    package let network: OverlayNetwork
    /// This node's own address on it, which containers answer to.
    package let address: InterfaceIP
    /// The addresses of the other nodes on it.
    package var peers: Set<IPv4Address> = []

    package init(network: OverlayNetwork, address: InterfaceIP) {
        self.network = network
        self.address = address
    }

    /// The mesh as a container, whose namespace is the data plane's own.
    package func container(in namespace: NamespacePath, number: UInt64) -> AttachedContainer {
        AttachedContainer(
            id: .mesh,
            namespace: namespace,
            legs: [ContainerLeg(network: network.id, address: address)],
            namespaceNumber: number
        )
    }
}

/// The ports of the node that lead to containers.
package struct PublishedPorts: Hashable, Sendable {
    /// The subnet of the gateway bridge.
    package let containers: CIDR
    /// The node's addresses at which the ports answer.
    package let addresses: [CIDR]
    /// The addresses on the gateway bridge that the ports lead to.
    package let targets: [NodePort: PortTarget]
    /// The fewer addresses at which some ports answer, each as its target asks.
    package let limits: [NodePort: [CIDR]]
}

extension OverlayLayout {
    /// The ports that the mesh and containers answer; nil if there are none.
    func publishedPorts(_ tables: OverlayTables) -> PublishedPorts? {
        var targets: [NodePort: PortTarget] = [:]
        var limits: [NodePort: [CIDR]] = [:]
        var ranks: [NodePort: Int64] = [:]
        for (container, legs) in containers {
            guard let leg = legs.last, leg.place == .node else { continue }
            let address = leg.mark.address.address
            let isMesh = container.id == .mesh
            let ports =
                isMesh
                // Unordered: the result is a dictionary.
                ? tables.ports.keys.map { ($0, $0.number) } : container.hostPorts.map { ($0, $1) }
            // The mesh takes a port over as soon as its container has ended.
            let rank = container.hasEnded ? -2 : isMesh ? -1 : container.portClaim?.rank ?? 0
            // Unordered: each port has one target.
            for (port, target) in ports where ranks[port] ?? .min < rank {
                (targets[port], ranks[port]) = (PortTarget(address, target), rank)
                limits[port] = isMesh ? tables.limits[port] : container.portLimits[port]
            }
        }
        guard let gateway = tables.gateway, !targets.isEmpty else { return nil }
        return PublishedPorts(
            containers: gateway.address.subnet,
            addresses: tables.publishedAt,
            targets: targets,
            limits: limits
        )
    }
}
