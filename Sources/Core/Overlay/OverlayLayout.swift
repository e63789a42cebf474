package import Base

/// Every leg that the tables describe, with its names and addresses.
///
/// Names follow from addresses, since an address has one owner on its network.
struct OverlayLayout {
    struct Leg: Hashable {
        /// The namespace of the port and its bridge.
        let place: OverlayPlace
        let port: String
        let bridge: String
        var mark: LegMark
        /// The number in the name of its interface.
        let number: Int
        let mtu: Int
        /// Whether the port exchanges no packets with other containers.
        let isIsolated: Bool
        var routes: [Route]
        /// It is made again whenever one of these is.
        var prerequisites: [Leg] = []
    }

    struct Route: Hashable {
        /// Nil for the default route.
        let destination: CIDR?
        let router: IPv4Address
    }

    /// The bridge in the namespace of each network.
    static let networkBridge = "br0"
    static let networkPort = "veth"
    static let routerPort = "rout"
    static let gatewayPort = "waggle-"

    /// Networks with a container of this node, in ascending order.
    private(set) var networks: [OverlayNetwork] = []
    /// The legs of each container, in the order of the table.
    private(set) var containers: [(container: AttachedContainer, legs: [Leg])] = []
    private(set) var problems: [OverlayProblem] = []
    private let byID: [OverlayID: OverlayNetwork]
    private let gateway: GatewayBridge?
    private let isFilteringBridges: Bool
    private let tunnel: TunnelEnd?
    private var ports: [PortKey: Leg] = [:]
    /// All containers of the table.
    private var known: Set<OverlayID> = []

    private struct PortKey: Hashable {
        let place: OverlayPlace
        let port: String
    }

    /// `kept`: networks that stay without a container.
    init(_ tables: OverlayTables, _ view: KernelView, keeping kept: [OverlayID] = []) {
        gateway = tables.gateway
        isFilteringBridges = view.isFilteringBridges
        tunnel = tables.tunnel
        byID = Dictionary(
            tables.networks.map { ($0.id, $0) },
            uniquingKeysWith: { first, _ in first }
        )
        var egress = tables.gateway.map { EgressAddresses($0, tables.containers, view) }
        ports.reserveCapacity(2 * tables.containers.count)
        known.reserveCapacity(tables.containers.count)
        for container in tables.containers {
            do throws(OverlayFault) {
                let legs = try legs(of: container, &egress)
                for leg in legs { ports[PortKey(place: leg.place, port: leg.port)] = leg }
                containers.append((container, legs))
            } catch {
                problems.append(OverlayProblem(container.subject, "\(error)"))
            }
            known.insert(container.id)
        }
        let used = Set(
            containers.flatMap { $0.container.isForeign ? [] : $0.container.legs.map(\.network) }
        )
        networks = used.union(kept).sorted().compactMap { byID[$0] }
    }

    /// The leg with this port; nil if the tables describe none.
    func leg(_ port: String, in place: OverlayPlace) -> Leg? {
        ports[PortKey(place: place, port: port)]
    }

    func knows(_ container: OverlayID) -> Bool { known.contains(container) }

    private func legs(
        of container: AttachedContainer,
        _ egress: inout EgressAddresses?
    ) throws(OverlayFault) -> [Leg] {
        if known.contains(container.id) { throw .listedTwice }
        if container.isForeign { return [] }
        var legs: [Leg] = []
        for (number, leg) in container.legs.enumerated() {
            guard let network = byID[leg.network] else { throw .unknownNetwork(leg.network) }
            let own = network.gateways.first { $0.subnet == leg.address.subnet }
            guard let own else { throw .foreignAddress(leg.address, leg.network) }
            let others = network.gateways.filter { $0 != own }
            var planned = Leg(
                place: .network(network.id),
                port: Self.port(Self.networkPort, leg.address.address),
                bridge: Self.networkBridge,
                mark: LegMark(
                    container: container.id,
                    interface: container.interface(number),
                    address: leg.address,
                    hardware: leg.hardware,
                    namespace: container.namespaceNumber
                ),
                number: container.numbers[number],
                mtu: network.mtu(through: tunnel),
                isIsolated: false,
                routes: others.map { Route(destination: $0.subnet, router: own.address) }
            )
            let isTaken =
                leg.address.address == own.address
                || self.leg(planned.port, in: planned.place) != nil
                || legs.contains { $0.place == planned.place && $0.port == planned.port }
            if isTaken { throw .addressTaken(leg.address) }
            if case .routed(let router) = container.kind, router.leg == leg {
                planned.mark.isRouted = true
                planned.routes = [Route(destination: nil, router: router.gateway)]
            }
            legs.append(planned)
        }
        var link: [Leg] = []
        switch container.kind {
        case .routed: return legs
        case .router(let router):
            link = try self.link(router, container)
            legs.append(link[1])
        case .plain, .own, .foreign: break
        }
        // A published port does not open an internal network.
        let own = container.legs.compactMap { byID[$0.network] }.filter { !$0.isIngress }
        let leavesNode = own.isEmpty || own.contains { !$0.isInternal }
        if let gateway, leavesNode, container.engineNetworks != .routed {
            guard let address = egress?.take(for: container) else { throw .noEgressAddress }
            var planned = gatewayLeg(of: container, address, gateway)
            // Its mark also says whether both ends of the link have IPv6.
            planned.prerequisites = link
            if leg(planned.port, in: .node) != nil { throw .addressTaken(address) }
            legs.append(planned)
        }
        return legs
    }

    /// The task's leg to its router, and the router's leg to the task.
    private func link(
        _ router: TaskRouter,
        _ container: AttachedContainer
    ) throws(OverlayFault) -> [Leg] {
        let address = router.leg.address
        guard
            let own = leg(
                Self.port(Self.networkPort, address.address),
                in: .network(router.leg.network)
            ), own.mark.container == container.id.routedTask
        else { throw .addressTaken(address) }
        var mark = LegMark(
            container: container.id,
            interface: TaskRouter.inner,
            address: address,
            hardware: router.hardware,
            namespace: container.namespaceNumber
        )
        mark.isRouted = true
        let port = Self.port(Self.routerPort, address.address)
        return [
            own,
            Leg(
                place: own.place,
                port: port,
                bridge: own.bridge,
                mark: mark,
                number: 0,
                mtu: own.mtu,
                isIsolated: false,
                routes: []
            ),
        ]
    }

    /// The leg on the gateway bridge.
    ///
    /// If packets within bridges pass the node's rules, these keep containers apart. Then one with
    /// ports of the node is not isolated: others reach these ports without leaving the bridge.
    private func gatewayLeg(
        of container: AttachedContainer,
        _ address: InterfaceIP,
        _ gateway: GatewayBridge
    ) -> Leg {
        Leg(
            place: .node,
            port: Self.port(Self.gatewayPort, address.address),
            bridge: GatewayBridge.name,
            mark: LegMark(
                container: container.id,
                interface: container.interface(container.legs.count),
                address: address,
                hardware: HardwareAddress(of: address.address),
                namespace: container.namespaceNumber
            ),
            number: container.numbers[container.legs.count],
            mtu: gateway.mtu,
            isIsolated: container.id != .mesh
                && (container.hostPorts.isEmpty || !isFilteringBridges),
            routes: [Route(destination: nil, router: gateway.address.address)]
        )
    }

    static func port(_ prefix: String, _ address: IPv4Address) -> String {
        prefix + address.value.hexadecimal(digits: 8)
    }

    /// Whether a device has a name that ports of legs have in this place.
    static func isPort(_ name: String, in place: OverlayPlace) -> Bool {
        let prefix =
            place == .node ? gatewayPort : name.hasPrefix(routerPort) ? routerPort : networkPort
        return name.hasPrefix(prefix) && name.utf8.count == prefix.utf8.count + 8
            && name.utf8.suffix(8).allSatisfy {
                (48...57).contains($0) || (97...102).contains($0 | 32)
            }
    }
}

/// Why a container cannot have the legs that the tables describe.
enum OverlayFault: Error, Hashable, CustomStringConvertible {
    case listedTwice
    case unknownNetwork(OverlayID)
    case foreignAddress(InterfaceIP, OverlayID)
    case addressTaken(InterfaceIP)
    case noEgressAddress

    var description: String {
        switch self {
        case .listedTwice: "another container has its id"
        case .unknownNetwork(let id): "network \(id) is not known"
        case .foreignAddress(let address, let id): "\(address) is in no subnet of network \(id)"
        case .addressTaken(let address): "\(address) belongs to another interface"
        case .noEgressAddress: "no address is free on \(GatewayBridge.name)"
        }
    }
}

/// Why something that the tables describe is not in the kernel.
package struct OverlayProblem: Error, Hashable, Sendable, Complaining {
    package let subject: OverlaySubject
    package let reason: Complaint

    package init(_ subject: OverlaySubject, _ reason: Complaint) {
        self.subject = subject
        self.reason = reason
    }

    package var complaint: Complaint { "\(subject): \(reason)" }
}
