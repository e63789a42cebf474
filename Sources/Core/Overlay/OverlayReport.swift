package import Base

/// What the kernel has of one network on this node, for people who look for a fault.
package struct OverlayReport: Hashable, Sendable {
    /// An interface of a container on the network.
    package struct Leg: Hashable, Sendable {
        package let mark: LegMark
        /// The other end's name in the network's namespace.
        package let port: String
        package let mtu: Int
        /// Whether packets pass between the container and the network's bridge.
        package let isConnected: Bool
        /// The container's address on the gateway bridge; nil if it has no way out of the node.
        package let egress: InterfaceIP?
    }

    package let network: OverlayID
    /// The bridge's addresses, one in each subnet; empty if the bridge is missing.
    package let gateways: [InterfaceIP]
    /// The legs in the order of their addresses.
    package let legs: [Leg]
    /// The names of the VXLAN devices that lead to other nodes, in order.
    package let tunnels: [String]
    /// The interfaces on other nodes that the kernel knows the way to, in the order of addresses.
    package let peers: [OverlayPeer]
    /// The backends of each virtual address, as the containers balance them.
    package var services: [IPv4Address: [IPv4Address]] = [:]
    /// The backends of published ports; empty unless the network is the mesh's.
    package var ports: [NodePort: [IPv4Address]] = [:]
    /// Packets since the rules were last loaded.
    package var drops = Drops()

    /// Packets that the node's rules kept from containers.
    package struct Drops: Hashable, Sendable {
        /// Frames for any of the node's networks from hosts that are not in the swarm.
        package var strangers = 0
        /// Connections that were refused because a service had no backend.
        package var refused = 0

        package init() {}
    }
}

extension KernelView {
    /// The network as it is; nil if no container of this node is on it.
    package func report(of network: OverlayID, _ tables: OverlayTables) -> OverlayReport? {
        guard let devices = networks[network] else { return nil }
        let bridge = devices[OverlayLayout.networkBridge]
        let ways = node.sorted { $0.key < $1.key }.compactMap { LegMark($0.value.mark) }
        let egress = Dictionary(ways.map { ($0.container.routedTask ?? $0.container, $0.address) })
        { first, _ in first }
        let legs = devices.compactMap { name, device -> OverlayReport.Leg? in
            guard var mark = LegMark(device.mark), !name.hasPrefix(OverlayLayout.routerPort) else {
                return nil
            }
            mark.container = mark.container.routedTask ?? mark.container
            return OverlayReport.Leg(
                mark: mark,
                port: name,
                mtu: device.mtu,
                isConnected: device.isUp && device.bridge == OverlayLayout.networkBridge
                    && bridge?.isUp ?? false,
                egress: egress[mark.container]
            )
        }
        let tunnels = devices.filter { $0.value.kind == .tunnel }
        // Unordered: the peers are sorted below.
        let peers = tunnels.values.flatMap(\.rows.peers)
        var report = OverlayReport(
            network: network,
            gateways: bridge?.addresses ?? [],
            legs: legs.sorted { $0.mark.address < $1.mark.address },
            tunnels: tunnels.keys.sorted(),
            peers: peers.sorted { $0.address < $1.address }
        )
        report.services = tables.services?[network] ?? [:]
        if tables.mesh?.network.id == network { report.ports = tables.ports }
        return report
    }
}
