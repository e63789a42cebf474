package import Base
package import SwarmCore

/// `dns.external`.
package struct ZoneSettings: Hashable, Sendable {
    package let zone: DomainName
    /// Nil for port 53 of the advertised address.
    package let listen: SocketEndpoint?
    /// Whole UDP replies per second for a client network; 0 for any number.
    package let rateLimit: Int

    /// Takes the values of the three keys.
    package init(zone: DomainName, listen: SocketEndpoint?, rateLimit: Int) {
        (self.zone, self.listen, self.rateLimit) = (zone, listen, rateLimit)
    }
}

/// The part of the swarm's state that the zone for clients outside shows.
///
/// It is small and rarely changes, so comparing it saves building the zone again.
package struct ZoneFacts: Hashable, Sendable {
    struct Host: Hashable, Sendable {
        let id: NodeID
        let hostname: String
        /// The advertised address, by which gossip knows it.
        let address: IPAddress
        /// Where published ports answer; the advertised address comes first.
        let published: [IPAddress]
        let isInMesh: Bool
        let servesZone: Bool
    }

    struct Port: Hashable, Sendable {
        let number: UInt16
        let transport: PortConfig.Transport
        let names: [String]
        /// The addresses of `waggle.publish`; nil for all.
        let blocks: [CIDR]?
        /// Those with a healthy task; nil for a port of the mesh.
        var nodes: [NodeID]?
    }

    struct Offer: Hashable, Sendable {
        let service: String
        let ports: [Port]
    }

    let zone: DomainName
    let hosts: [Host]
    let offers: [Offer]

    /// `own`: the manager that serves the zone.
    package init(_ state: ClusterState, zone: DomainName, own: NodeID) {
        self.zone = zone
        // A node that has left stays in the state, and another one may have its address by now.
        func rank(_ node: SwarmCore.Node) -> (Int, Timestamp) {
            (node.status.state == .down ? 0 : 1, node.meta.createdAt)
        }
        var seen: Set<IPAddress> = []
        hosts = state.allNodes.sorted { rank($0) > rank($1) }.compactMap { node in
            guard let address = IPAddress(node.status.address), !address.isLoopback,
                !address.isUnspecified, seen.insert(address).inserted
            else { return nil }
            // An older node does not tell its addresses.
            let all = node.level < .images ? [address] : node.description?.publishedAddresses ?? []
            return Host(
                id: node.id,
                hostname: node.hostname,
                address: address,
                published: all.filter { $0 == address }
                    + all.filter { $0 != address && !$0.isLoopback },
                isInMesh: state.isInMesh(node),
                servesZone: node.id == own
                    || node.manager != nil && node.description?.zone?.name == "\(zone)"
            )
        }.sorted { $0.id < $1.id }
        offers = state.allServices.filter { !$0.isPendingDelete }.compactMap { service in
            let ports = Self.ports(of: service, in: state)
            return ports.isEmpty ? nil : Offer(service: service.name, ports: ports)
        }
    }

    private static func ports(of service: Service, in state: ClusterState) -> [Port] {
        // Unordered: only a plan's ports are; these are an array.
        guard let published = service.endpoint?.ports, !published.isEmpty else { return [] }
        let (named, limits) = (
            service.spec.annotations.namedPorts, service.spec.annotations.portLimits
        )
        func port(_ config: PortConfig, nodes: [NodeID]?) -> Port {
            let names = (named + [NamedPort(targetOf: config)].compactMap { $0 }).filter {
                $0.name != ""
                    && ($0.transport, UInt32($0.number)) == (config.transport, config.target)
            }
            return Port(
                number: UInt16(clamping: config.published),
                transport: config.transport,
                names: Set(names.map(\.name)).sorted(),
                // Unordered: not these; it is an array.
                blocks: limits.first { $0.port == config.published }?.blocks,
                nodes: nodes
            )
        }
        var all = published.map { port($0, nodes: $0.mode == .host ? [] : nil) }
        if published.contains(where: { $0.mode == .host }) {
            for task in state.tasks(of: service.id)
            where task.observed == .running && task.desired < .shutdown {
                guard let node = task.node else { continue }
                // The status has the numbers that the node has chosen.
                // Unordered: only a plan's ports are; these are arrays.
                let own =
                    task.status.ports.isEmpty
                    ? task.template.value.endpoint.ports : task.status.ports
                for config in own where config.mode == .host && config.published != 0 {
                    let new = port(config, nodes: [node])
                    let place = all.firstIndex {
                        $0.nodes != nil && ($0.number, $0.transport) == (new.number, new.transport)
                    }
                    if let place { all[place].nodes?.append(node) } else { all.append(new) }
                }
            }
        }
        return all.filter { port in port.blocks?.contains { !$0.network.isLoopback } ?? true }
    }

    /// Why clients may not reach the zone at this address; nil unless a service publishes its port.
    package func clash(at endpoint: SocketEndpoint, on own: NodeID) -> String? {
        let offer = offers.first { offer in
            // Unordered: only a plan's ports are; these are an array.
            offer.ports.contains { port in
                port.number == endpoint.port && port.transport != .sctp
                    && port.nodes?.contains(own) != false
                    && (endpoint.address.isUnspecified
                        || port.blocks?.contains { $0.contains(endpoint.address) } != false)
            }
        }
        return offer.map { "the service \($0.service) publishes port \(endpoint.port) too" }
    }
}
