import Base

/// The tunnels of one network: a VXLAN device for each subnet, in the network's namespace.
///
/// Nothing is learned from frames, because learned rows replace ours and then expire, and nothing
/// is flooded to other nodes. A tunnel that is not exactly as wanted is made again; its rows are
/// changed one by one.
struct NetworkTunnels {
    private static let prefix = "vxlan"

    /// The devices by name, with all of their rows.
    let devices: [String: NetworkDevice]
    private let network: OverlayID
    private let end: TunnelEnd?
    /// The namespace that the tunnels send from.
    private let underlay: OverlayPlace

    /// `own`: the addresses on the network that this node has, whatever other nodes say.
    ///
    /// While the network's peers are not known, the rows stay.
    init(
        of network: OverlayNetwork,
        in tables: OverlayTables,
        besides own: [IPv4Address: HardwareAddress],
        _ shown: [String: NetworkDevice]
    ) {
        self.network = network.id
        let end = tables.tunnel.map(network.end)
        self.end = end
        underlay = network.isEncrypted ? .network(.wireGuard) : .node
        var devices: [String: NetworkDevice] = [:]
        for (subnet, number) in network.tunnels.sorted(by: { $0.key < $1.key }) {
            guard let end, !network.isEncrypted || tables.encryption != nil else { break }
            let name = Self.prefix + "\(number)"
            var device = NetworkDevice(
                kind: .tunnel,
                mark: "port \(end.port) address \(end.mtu == nil ? "any" : "\(end.address)")"
                    + (network.isEncrypted ? " encrypted" : ""),
                mtu: end.payload,
                bridge: OverlayLayout.networkBridge,
                isUp: true
            )
            device.rows = shown[name]?.rows ?? TunnelRows()
            if let all = tables.peers[network.id] {
                let peers = all.filter {
                    $0.node != end.address && subnet.contains(.v4($0.address))
                }
                device.rows = TunnelRows(peers, besides: own)
            }
            devices[name] = device
        }
        self.devices = devices
    }

    /// The VXLAN number of a device in a network's namespace; nil if it is no tunnel.
    static func number(_ name: String) -> UInt32? {
        name.hasPrefix(prefix) ? UInt32(name.dropFirst(prefix.utf8.count)) : nil
    }

    /// The operations that lead from the devices of the network's namespace to the tunnels.
    ///
    /// `isRebuilt`: whether the bridge was made again, which has lost its part of the rows.
    func operations(
        from shown: [String: NetworkDevice],
        isRebuilt: Bool
    ) -> [OverlayOperation] {
        let place = OverlayPlace.network(network)
        var operations: [OverlayOperation] = []
        var kept: [String: TunnelRows] = [:]
        for (name, device) in shown.sorted(by: { $0.key < $1.key }) where device.kind == .tunnel {
            var wanted = devices[name]
            wanted?.rows = device.rows
            if device == wanted, !isRebuilt {
                kept[name] = device.rows
            } else {
                operations.append(OverlayOperation(place: place, action: .remove(name)))
            }
        }
        for (name, device) in devices.sorted(by: { $0.key < $1.key }) {
            var actions: [OverlayAction] = []
            if kept[name] == nil, let end, let number = Self.number(name) {
                let addition = OverlayAction.addTunnel(name, number: number, end, in: network)
                operations.append(OverlayOperation(place: underlay, action: addition))
                actions += [
                    .join(port: name, bridge: OverlayLayout.networkBridge),
                    .stopLearning(port: name),
                    .finish(name, mark: device.mark),
                ]
            }
            actions += Self.changes(from: kept[name] ?? TunnelRows(), to: device.rows, name)
            operations += actions.map { OverlayOperation(place: place, action: $0) }
        }
        return operations
    }

    /// Who gets an answer can send at once, so the ways to the nodes come first.
    private static func changes(
        from old: TunnelRows,
        to new: TunnelRows,
        _ tunnel: String
    ) -> [OverlayAction] {
        if old == new { return [] }
        return changedKeys(old.nodes, new.nodes)
            .map { .setNode(new.nodes[$0], of: $0, tunnel: tunnel) }
            + changedKeys(old.neighbours, new.neighbours)
            .map { .setNeighbour($0, new.neighbours[$0], tunnel: tunnel) }
    }
}

extension TunnelRows {
    /// Without rows that would lead to another node what this one has.
    fileprivate init(_ peers: [OverlayPeer], besides own: [IPv4Address: HardwareAddress]) {
        let taken = Set(own.values)
        for peer in peers where own[peer.address] == nil && !taken.contains(peer.hardware) {
            neighbours[peer.address] = peer.hardware
            nodes[peer.hardware] = peer.node
        }
    }
}

/// The keys with a value in one of the tables that the other does not have, in ascending order.
private func changedKeys<Key: Comparable & Hashable, Value: Equatable>(
    _ old: [Key: Value],
    _ new: [Key: Value]
) -> [Key] {
    Set(old.keys).union(new.keys).filter { old[$0] != new[$0] }.sorted()
}
