package import Base
import Names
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
        var own = RoutingMesh(network: network, address: address)
        own.peers = Set(meshAddresses.values)
        return own
    }

    /// The problem with its network's name in place of the id.
    package func describe(_ problem: OverlayProblem) -> Complaint {
        guard case .network(let id) = problem.subject,
            let network = NetworkID("\(id)").flatMap({ networks[$0] })
        else { return "\(problem)" }
        return "network \(network.name): \(problem.reason)"
    }

    /// Whether a task uses the machine's own network.
    package func isOnHost(_ task: SwarmTask) -> Bool {
        task.attachments.contains { networks[$0.network]?.spec.driverName == "host" }
    }

    /// The task's ports behind the published ones of its service.
    ///
    /// During an update, an old task still listens on the port of its own spec.
    func meshPorts(of task: SwarmTask) -> [NodePort: UInt16] {
        var wanted = (task.service.flatMap { services[$0] }?.ports ?? []).filter {
            $0.mode == .ingress
        }
        var own = task.template.value.endpoint.ports.filter { $0.mode == .ingress }
        var targets: [NodePort: UInt16] = [:]
        func pair(where fits: (_ wanted: PortConfig, _ own: PortConfig) -> Bool) {
            wanted.removeAll { port in
                let place = own.firstIndex { $0.transport == port.transport && fits(port, $0) }
                guard let place else { return false }
                targets[port.onNode] = UInt16(clamping: own.remove(at: place).target)
                return true
            }
        }
        pair { $0.published == $1.published }
        pair { $0.target == $1.target }
        // One port was replaced by another one.
        if wanted.count == 1, own.count == 1 { pair { _, _ in true } }
        for port in wanted { targets[port.onNode] = UInt16(clamping: port.target) }
        return targets
    }

    /// The addresses to which services have limited their ports of the mesh.
    var meshLimits: [NodePort: [CIDR]] {
        var all: [NodePort: [CIDR]] = [:]
        // Unordered: the result is a dictionary.
        for (_, service) in services where !service.limits.isEmpty {
            // Unordered: the result is a dictionary.
            for port in service.ports where port.mode == .ingress {
                // Unordered: a port has one limit.
                if let limit = service.limits.first(where: { $0.port == port.published }) {
                    all[port.onNode] = limit.blocks
                }
            }
        }
        return all
    }

    /// The same for the ports that a task publishes in host mode.
    func portLimits(of task: TaskID) -> [NodePort: [CIDR]] {
        Dictionary(hostLimits.filter { $0.task == task }.map { ($0.port.onNode, $0.blocks) }) { $1 }
    }

    /// Gives the containers of tasks their limits; one whose task was removed keeps its own.
    package func limitPorts(of containers: inout [AttachedContainer]) {
        for place in containers.indices where !containers[place].hostPorts.isEmpty {
            guard let task = TaskID("\(containers[place].id)"), tasks[task] != nil else { continue }
            containers[place].portLimits = portLimits(of: task)
        }
    }

    /// The task's networks that the node's engine has.
    package func engineNetworks(of task: SwarmTask) -> [Network] {
        task.attachments.compactMap { networks[$0.network] }.filter(\.spec.isOfEngine)
    }

    /// The nodes that can take part in encrypted networks.
    package var wireGuardPeers: [IPAddress: WireGuardKey] {
        byAddress { WireGuardKey($0.key) }
    }

    /// Where nodes answer probes on the ingress network.
    package var meshAddresses: [IPAddress: IPv4Address] {
        byAddress { IPv4Address($0.meshAddress) }
    }

    private func byAddress<Value>(_ value: (NodePeer) -> Value?) -> [IPAddress: Value] {
        var all: [IPAddress: Value] = [:]
        // Unordered: the result is a dictionary.
        for (address, peer) in peers {
            if let address = IPAddress(address) { all[address] = value(peer) }
        }
        return all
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
            // Unordered: the result is a dictionary.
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
    /// Returns nil for a network of the engine, and for one whose id cannot name a namespace.
    init?(_ network: Network) {
        guard network.spec.isOverlay, let id = OverlayID("\(network.id)") else { return nil }
        let subnets = network.subnets ?? []
        let overhead = TunnelEnd.overhead + (network.spec.isEncrypted ? Encryption.overhead : 0)
        self.init(
            id: id,
            gateways: subnets.compactMap { subnet in
                guard case .v4(let gateway) = subnet.gateway else { return nil }
                return InterfaceIP(gateway, prefixBits: subnet.block.prefixBits)
            },
            tunnels: Dictionary(subnets.map { ($0.block, $0.number) }) { first, _ in first },
            mtu: (network.spec.mtu ?? 1500) - overhead,
            isInternal: network.spec.isInternal
        )
        (isIngress, isEncrypted) = (network.spec.isIngress, network.spec.isEncrypted)
        isMTUFixed = network.spec.mtu != nil
    }
}

extension InterfaceIP {
    /// Returns nil for an IPv6 address.
    init?(_ address: InterfaceAddress) {
        guard case .v4(let own) = address.address else { return nil }
        self.init(own, prefixBits: Int(address.prefixBits))
    }
}
