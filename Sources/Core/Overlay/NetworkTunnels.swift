import Base

/// The tunnels of one network: a VXLAN device for each subnet, in the network's namespace.
///
/// Nothing is learned from frames, because learned rows replace ours and then expire, and nothing
/// is flooded to other nodes. A tunnel that is not exactly as wanted is made again; `Steering`
/// writes its rows.
struct NetworkTunnels {
    private static let prefix = "vxlan"

    /// The devices by name.
    let devices: [String: NetworkDevice]
    private let network: OverlayID
    private let end: TunnelEnd?
    /// The namespace that the tunnels send from.
    private let underlay: OverlayPlace

    init(of network: OverlayNetwork, in tables: OverlayTables) {
        self.network = network.id
        let end = tables.tunnel.map(network.end)
        self.end = end
        underlay = network.isEncrypted ? .network(.wireGuard) : .node
        var devices: [String: NetworkDevice] = [:]
        for number in network.tunnels.values.sorted() {
            guard let end, !network.isEncrypted || tables.encryption != nil else { break }
            devices[Self.name(number)] = NetworkDevice(
                kind: .tunnel,
                mark: "port \(end.port) address \(end.mtu == nil ? "any" : "\(end.address)")"
                    + (network.isEncrypted ? " encrypted" : ""),
                mtu: end.payload,
                bridge: OverlayLayout.networkBridge,
                isUp: true
            )
        }
        self.devices = devices
    }

    static func name(_ number: UInt32) -> String { "\(prefix)\(number)" }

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
        var kept: Set<String> = []
        for (name, device) in shown.filter({ $0.value.kind == .tunnel }).sorted(by: {
            $0.key < $1.key
        }) {
            var wanted = devices[name]
            wanted?.rows = device.rows
            if device == wanted, !isRebuilt {
                kept.insert(name)
            } else {
                operations.append(OverlayOperation(place: place, action: .remove(name)))
            }
        }
        for (name, device) in devices.sorted(by: { $0.key < $1.key }) where !kept.contains(name) {
            guard let end, let number = Self.number(name) else { continue }
            let addition = OverlayAction.addTunnel(name, number: number, end, in: network)
            operations.append(OverlayOperation(place: underlay, action: addition))
            let actions: [OverlayAction] = [
                .join(port: name, bridge: OverlayLayout.networkBridge),
                .stopLearning(port: name),
                .finish(name, mark: device.mark),
            ]
            operations += actions.map { OverlayOperation(place: place, action: $0) }
        }
        return operations
    }
}
