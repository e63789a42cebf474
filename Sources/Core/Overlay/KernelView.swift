package import Base

/// What the kernel shows of the node's networks.
///
/// Each device has a mark, its alias. The mark is written last and says how the device was made,
/// up to the interface at its other end. A device without exactly its mark was left half-made and
/// is made again, so nothing has to be looked up inside containers.
package struct KernelView: Hashable, Sendable {
    /// The gateway bridge and its ports in the node's namespace, by name.
    package var node: [String: NetworkDevice]
    /// The namespaces of networks and the devices in them.
    package var networks: [OverlayID: [String: NetworkDevice]]
    /// Names of namespaces that lead nowhere, which an interrupted attempt leaves behind.
    package var brokenNamespaces: Set<OverlayID>
    package var rules: [NodeRules.Table: ShownRules]
    /// The containers whose packet filter this process has loaded.
    package var filters: [NamespacePath: FilterRole] = [:]
    /// Nil without iptables.
    package var forwardFilter: ForwardFilter?
    /// Why iptables cannot be read, although it is installed.
    package var forwardFilterProblem: Complaint?
    /// Nil unless firewalld runs.
    package var zones: FirewallZones?
    package var host = HostSettings()
    /// Nil while containers neither have nor need a way out by IPv6.
    package var ipv6: IPv6Host?
    /// Whether packets within a bridge pass the rules for forwarded ones, as dockerd needs it.
    package var isFilteringBridges = false

    package init(
        node: [String: NetworkDevice] = [:],
        networks: [OverlayID: [String: NetworkDevice]] = [:],
        brokenNamespaces: Set<OverlayID> = [],
        rules: [NodeRules.Table: ShownRules] = [:],
        forwardFilter: ForwardFilter? = nil
    ) {
        self.node = node
        self.networks = networks
        self.brokenNamespaces = brokenNamespaces
        self.rules = rules
        self.forwardFilter = forwardFilter
    }

    /// The node's gateway bridge; nil unless it is complete.
    package var gateway: GatewayBridge? {
        guard let bridge = node[GatewayBridge.name], let mark = GatewayMark(bridge.mark),
            bridge.kind == .bridge, bridge.addresses == [mark.address]
        else { return nil }
        return GatewayBridge(subnet: mark.address.subnet, mtu: mark.mtu)
    }

    /// Whether rules that the node had in an earlier view are missing or changed.
    package func hasLostRules(of earlier: KernelView) -> Bool {
        let count = earlier.forwardFilter?.present(in: .forward).count ?? 0
        return forwardFilter?.present(in: .forward).count ?? count < count
            || NodeRules.Table.allCases.contains { table in
                guard case .loaded? = earlier.rules[table] else { return false }
                return rules[table] != earlier.rules[table]
            }
    }

    /// The rows of each network's tunnels.
    package var rows: [OverlayID: [String: TunnelRows]] {
        networks.mapValues { $0.filter { $0.value.kind == .tunnel }.mapValues(\.rows) }
    }

    func device(_ name: String, in place: OverlayPlace) -> NetworkDevice? {
        switch place {
        case .node: node[name]
        case .network(let id): networks[id]?[name]
        case .container: nil
        }
    }
}

/// Rules of the node's packet filter, in a table of their own.
package enum NodeRules: Hashable, Sendable {
    case gateway(GatewayBridge)
    case tunnels(TunnelGuard)
    case ports(PublishedPorts)
    case forwarding(ForwardingLimit)
    case outbound(OutboundRules)
    case ufw(UFWRules)

    package enum Table: CaseIterable, Sendable {
        case gateway
        case tunnels
        case tunnels6
        case ports
        case forwarding
        case outbound
        case ufw

        /// Whether it has a set of nodes, whose elements belong to `Steering`.
        package var hasNodes: Bool { self == .tunnels || self == .tunnels6 }
    }

    package var table: Table {
        switch self {
        case .gateway: .gateway
        case .tunnels(let rules): rules.isV6 ? .tunnels6 : .tunnels
        case .ports: .ports
        case .forwarding: .forwarding
        case .outbound: .outbound
        case .ufw: .ufw
        }
    }
}

/// The rules in a table that is there.
package enum ShownRules: Hashable, Sendable {
    case loaded(NodeRules)
    /// Changed by another program, or loaded by an earlier process.
    case other
}

/// A device as the kernel shows it.
package struct NetworkDevice: Hashable, Sendable {
    package enum Kind: Hashable, Sendable {
        case bridge
        /// One end of a pair, whose other end is in a container.
        case port
        /// A VXLAN device.
        case tunnel
        case other
    }

    package var kind: Kind
    /// The device's alias.
    package var mark: String { didSet { legMark = LegMark(mark) } }
    /// What the alias says, if it is that of a leg's port; each plan asks this of every port.
    private(set) var legMark: LegMark?
    package var mtu: Int
    /// IPv4 addresses in ascending order.
    package var addresses: [InterfaceIP]
    /// The bridge that the device is a port of.
    package var bridge: String?
    /// Whether a port exchanges no packets with other isolated ones.
    package var isIsolated: Bool
    package var isUp: Bool
    /// Empty for anything but a tunnel.
    package var rows = TunnelRows()

    /// Whether it is the port of an interface with a way out by IPv6.
    package var hasIPv6: Bool { mark.hasSuffix(LegMark.ipv6Suffix) }

    package init(
        kind: Kind,
        mark: String = "",
        mtu: Int = 1500,
        addresses: [InterfaceIP] = [],
        bridge: String? = nil,
        isIsolated: Bool = false,
        isUp: Bool = false
    ) {
        self.kind = kind
        self.mark = mark
        legMark = LegMark(mark)
        self.mtu = mtu
        self.addresses = addresses
        self.bridge = bridge
        self.isIsolated = isIsolated
        self.isUp = isUp
    }
}

/// The mark of a leg's port: what is at its other end.
package struct LegMark: Hashable, Sendable, CustomStringConvertible {
    /// Follows the mark once the interface has IPv6 too.
    static let ipv6Suffix = " ipv6"
    /// Release 0.2.0 cannot read a mark with this, and so connects the task again in its own way.
    private static let routedSuffix = " routed"

    package internal(set) var container: OverlayID
    /// The interface's name in the container.
    package let interface: String
    package let address: InterfaceIP
    package let hardware: HardwareAddress
    /// The number of the container's namespace, as in `net:[4026531840]`.
    ///
    /// While the kernel removes a namespace, a new one may have its path, but not its number.
    package let namespace: UInt64
    /// Whether the interface is between a task and its router.
    var isRouted = false

    init(
        container: OverlayID,
        interface: String,
        address: InterfaceIP,
        hardware: HardwareAddress,
        namespace: UInt64
    ) {
        self.container = container
        self.interface = interface
        self.address = address
        self.hardware = hardware
        self.namespace = namespace
    }

    package init?(_ text: String) {
        let fields = text.split(separator: " ", omittingEmptySubsequences: false)
        guard
            fields.count
                == (text.hasSuffix(Self.ipv6Suffix) || text.hasSuffix(Self.routedSuffix) ? 6 : 5),
            let container = OverlayID(String(fields[0])),
            let address = InterfaceIP(fields[2]), let hardware = HardwareAddress(String(fields[3])),
            fields[4].hasPrefix("net:["), fields[4].hasSuffix("]"),
            let namespace = UInt64(fields[4].dropFirst(5).dropLast())
        else { return nil }
        self.init(
            container: container,
            interface: String(fields[1]),
            address: address,
            hardware: hardware,
            namespace: namespace
        )
        isRouted = text.hasSuffix(Self.routedSuffix)
    }

    package var description: String {
        "\(container) \(interface) \(address) \(hardware) net:[\(namespace)]"
            + (isRouted ? Self.routedSuffix : "")
    }
}

/// The mark of the gateway bridge: its address, and the MTU of its legs.
struct GatewayMark: Hashable, CustomStringConvertible {
    let address: InterfaceIP
    let mtu: Int

    init(_ gateway: GatewayBridge) {
        address = gateway.address
        mtu = gateway.mtu
    }

    init?(_ text: String) {
        let fields = text.split(separator: " ", omittingEmptySubsequences: false)
        guard fields.count == 4, fields[0] == "gateway", let address = InterfaceIP(fields[1]),
            fields[2] == "mtu", let mtu = Int(fields[3])
        else { return nil }
        self.address = address
        self.mtu = mtu
    }

    var description: String { "gateway \(address) mtu \(mtu)" }
}
