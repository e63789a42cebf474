package import Base
import Overlay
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
        /// From the label `waggle.address`.
        let publicAddresses: [IPAddress]
        /// The addresses of its name.
        let named: [IPAddress]
        let isInMesh: Bool
        let isDrained: Bool
        let isManager: Bool
        let servesZone: Bool
    }

    struct Port: Hashable, Sendable {
        let number: UInt16
        let transport: NodePort.Transport
        let names: [String]
        /// The addresses of `waggle.publish`; nil for all.
        let blocks: [CIDR]?
        /// Those with a healthy task; nil for a port of the mesh.
        var nodes: [NodeID]?
        /// Those of them whose tasks are about to stop, once for each task.
        var stopping: [NodeID] = []
        /// Whether a task or its engine opens the port, so that the node does not announce it.
        var isForeign = false
    }

    struct Offer: Hashable, Sendable {
        let service: String
        /// The same with hyphens for underscores; nil if that name is another service's.
        let hostName: String?
        let ports: [Port]
    }

    let zone: DomainName
    let hosts: [Host]
    let offers: [Offer]

    /// `own`: the manager that serves the zone.
    package init(_ state: ClusterState, _ settings: ZoneSettings, own: NodeID) {
        let zone = settings.zone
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
            let all = node.description?.publishedAddresses ?? [address]
            let servesZone =
                node.id == own || node.manager != nil && node.description?.zone?.name == "\(zone)"
            let listen = node.id == own ? settings.listen?.address : node.description?.zoneAddress
            return Host(
                id: node.id,
                hostname: node.hostname,
                address: address,
                published: all.filter { $0 == address }
                    + all.filter { $0 != address && !$0.isLoopback },
                publicAddresses: node.spec.publicAddresses ?? [],
                named: node.listedAddresses(listeningAt: servesZone ? listen : nil),
                isInMesh: state.isInMesh(node),
                isDrained: node.spec.availability == .drain,
                isManager: node.manager != nil,
                servesZone: servesZone
            )
        }.sorted { $0.id < $1.id }
        let published = state.allServices.filter { !$0.isPendingDelete }
            .map { (service: $0, ports: Self.ports(of: $0, in: state)) }.filter {
                !$0.ports.isEmpty
            }
        // An exact name wins, then the older service.
        var taken = Set(published.map { $0.service.name.lowercased() })
        offers = published.sorted { $0.service.meta.createdAt < $1.service.meta.createdAt }.map {
            service,
            ports in
            let name = String(service.name.lowercased().map { $0 == "_" ? "-" : $0 })
            return Offer(
                service: service.name,
                hostName: taken.insert(name).inserted ? name : nil,
                ports: ports
            )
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
                transport: config.onNode.transport,
                names: Set(names.map(\.name)).sorted(),
                // Unordered: not these; it is an array.
                blocks: limits.first { $0.port == config.published }?.blocks,
                nodes: nodes
            )
        }
        var all = published.map { port($0, nodes: $0.mode == .host ? [] : nil) }
        if published.contains(where: { $0.mode == .host }) {
            for task in state.tasks(of: service.id)
            where task.observed == .running {
                guard let node = task.node else { continue }
                // The status has the numbers that the node has chosen.
                // Unordered: only a plan's ports are; these are arrays.
                let own =
                    task.status.ports.isEmpty
                    ? task.template.value.endpoint.ports : task.status.ports
                for config in own where config.mode == .host && config.published != 0 {
                    let new = port(config, nodes: [])
                    let place =
                        all.firstIndex {
                            $0.nodes != nil
                                && ($0.number, $0.transport) == (new.number, new.transport)
                        } ?? all.count
                    if place == all.count { all.append(new) }
                    all[place].nodes?.append(node)
                    if task.desired >= .shutdown { all[place].stopping.append(node) }
                    if task.attachments.contains(where: {
                        state.network($0.network)?.spec.isOverlay == false
                    }) {
                        all[place].isForeign = true
                    }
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
