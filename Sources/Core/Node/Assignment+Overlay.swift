import Base
package import Overlay
package import SwarmCore

/// What managers assign to a node, in the data plane's terms.
extension Assignment {
    /// The network through which published ports reach containers on all nodes.
    var ingress: Network? { allNetworks.first { $0.spec.isIngress } }

    /// The node's part in the routing mesh; nil while it has no address there.
    package var routingMesh: RoutingMesh? {
        guard let mesh, let network = networks[mesh.network].flatMap({ OverlayNetwork($0) }),
            let address = mesh.addresses.compactMap({ InterfaceIP($0) }).first
        else { return nil }
        return RoutingMesh(network: network, address: address)
    }

    /// Whether a task uses the machine's own network.
    package func isOnHost(_ task: SwarmTask) -> Bool {
        task.attachments.contains { networks[$0.network]?.spec.driverName == "host" }
    }

    /// The task's ports behind the published ones of its service.
    func meshPorts(of task: SwarmTask) -> [NodePort: UInt16] {
        let all = task.service.flatMap { services[$0] }?.ports ?? []
        return Dictionary(
            all.filter { $0.mode == .ingress }.map { ($0.onNode, UInt16(clamping: $0.target)) }
        ) { first, _ in first }
    }

    /// The ports that every node answers, with the backends of their services.
    func meshPorts(_ backends: Backends) -> [NodePort: [IPv4Address]] {
        guard let ingress else { return [:] }
        let known = backends["\(ingress.id)"]?.services ?? [:]
        var all: [NodePort: [IPv4Address]] = [:]
        // Unordered: the result is a dictionary.
        for (_, service) in services {
            let own = service.virtualIPs.first { $0.network == ingress.id }
            guard case .v4(let address) = own?.address.address else { continue }
            for port in service.ports where port.mode == .ingress {
                all[port.onNode] = known[address] ?? []
            }
        }
        return all
    }
}

extension PortConfig {
    /// The published port.
    package var onNode: NodePort {
        let transport: NodePort.Transport =
            switch transport {
            case .tcp: .tcp
            case .udp: .udp
            case .sctp: .sctp
            }
        return NodePort(transport, UInt16(clamping: published))
    }
}

extension OverlayNetwork {
    /// Returns nil for a network whose id cannot name a namespace.
    init?(_ network: Network) {
        guard let id = OverlayID("\(network.id)") else { return nil }
        let subnets = network.subnets ?? []
        self.init(
            id: id,
            gateways: subnets.compactMap { subnet in
                guard case .v4(let gateway) = subnet.gateway else { return nil }
                return InterfaceIP(gateway, prefixBits: subnet.block.prefixBits)
            },
            tunnels: Dictionary(subnets.map { ($0.block, $0.number) }) { first, _ in first },
            isInternal: network.spec.isInternal
        )
    }
}

extension InterfaceIP {
    /// Returns nil for an IPv6 address.
    init?(_ address: InterfaceAddress) {
        guard case .v4(let own) = address.address else { return nil }
        self.init(own, prefixBits: Int(address.prefixBits))
    }
}
