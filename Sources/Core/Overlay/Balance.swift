package import Base

/// What the packet filter of a container, or of the mesh, does with connections to services.
///
/// One map leads from a service and a number to a backend, another one from a service to the rule
/// that draws one of its numbers. So a new backend needs a new element and no new rule.
package struct Balance: Hashable, Sendable {
    /// Whose packet filter it is.
    package enum Role: Hashable, Sendable {
        /// A container, with its leg on the mesh's network if it has one.
        case container(MeshLeg? = nil)
        /// The mesh; `mtu` is that of its leg to the containers, in bytes.
        case mesh(mtu: Int, gateway: IPv4Address, address: IPv4Address)
    }

    /// Rules for fewer backends are there from the start.
    private static let capacityMin = 16

    package let role: Role
    /// The backends of each virtual address, in the order of their numbers.
    package let services: [IPv4Address: [IPv4Address]]
    /// The same for published ports, which only the mesh balances.
    package let ports: [NodePort: [IPv4Address]]
    /// The largest number of backends that has a rule.
    package let capacity: Int

    /// `capacity`: nil for what the services need, with room for some more backends.
    package init(
        _ role: Role = .container(),
        services: [IPv4Address: [IPv4Address]] = [:],
        ports: [NodePort: [IPv4Address]] = [:],
        capacity: Int? = nil
    ) {
        self.role = role
        self.services = services
        self.ports = ports
        self.capacity = capacity ?? Self.capacity(for: services, ports)
    }

    private static func capacity(
        for services: [IPv4Address: [IPv4Address]],
        _ ports: [NodePort: [IPv4Address]]
    ) -> Int {
        var capacity = capacityMin
        // Unordered: a maximum has no order.
        let most = services.reduce(0) { max($0, $1.value.count) }
        // Unordered: as above.
        let wanted = ports.reduce(most) { max($0, $1.value.count) }
        while capacity < wanted { capacity *= 2 }
        return capacity
    }

    func with(capacity: Int) -> Balance {
        Balance(role, services: services, ports: ports, capacity: capacity)
    }
}

/// A container's interface on the mesh's network, where only published ports are open.
package struct MeshLeg: Hashable, Sendable {
    package let interface: String
    package let subnet: CIDR
    /// The container's ports by the published ones, which the mesh asks for.
    package let ports: [NodePort: UInt16]
}

extension OverlayTables {
    /// What the container's packet filter should do; without services while they are not known.
    func balance(of container: AttachedContainer) -> Balance {
        if container.id == .mesh {
            guard let mesh, let gateway else { return Balance() }
            let role = Balance.Role.mesh(
                mtu: mesh.network.mtu(through: tunnel),
                gateway: gateway.address.address,
                address: mesh.address.address
            )
            return Balance(
                role,
                ports: services == nil ? [:] : reachable(ports, on: mesh.network.id)
            )
        }
        var all: [IPv4Address: [IPv4Address]] = [:]
        for network in container.legs.map(\.network) {
            guard let own = services?[network].map({ reachable($0, on: network) }) else { continue }
            if all.isEmpty { all = own } else { all.merge(own) { first, _ in first } }
        }
        let place = container.legs.firstIndex { $0.network == mesh?.network.id }
        let leg = place.map {
            MeshLeg(
                interface: container.interface($0),
                subnet: container.legs[$0].address.subnet,
                ports: container.meshPorts
            )
        }
        return Balance(.container(leg), services: all)
    }
}

extension OverlayPlan {
    /// Loads a container's rules before its program starts, and changes them from then on.
    ///
    /// `missing`: how many of its legs have to be made; rules for a leg go with it.
    static func balancing(
        _ container: AttachedContainer,
        missing: Int = 0,
        of count: Int = 0,
        _ view: KernelView,
        _ tables: OverlayTables
    ) -> [OverlayAction] {
        let shown = view.balances[container.namespace]
        if container.legs.isEmpty, shown == nil { return [] }
        let wanted = tables.balance(of: container)
        if missing > 0, missing == count {
            // Without elements `nft` is many times faster.
            let empty = Balance(wanted.role, capacity: wanted.capacity)
            let change = BalanceChange(from: empty, to: wanted)
            return wanted.role.ways + [.loadBalance(empty)]
                + (change.isEmpty ? [] : [.changeBalance(change, to: wanted)])
        }
        let isUnknown = container.legs.contains { tables.unknownServices.contains($0.network) }
        if tables.services == nil || isUnknown {
            // A new leg needs its ways now: once the services are known, no leg is missing.
            return missing > 0 && shown?.role == wanted.role ? wanted.role.ways : []
        }
        guard let shown, shown.role == wanted.role, missing == 0 || wanted.role.ways.isEmpty else {
            var ways = wanted.role.ways
            if shown == nil, case .container(_?) = wanted.role {
                ways.append(.removeEarlierAnswerRule)
            }
            return ways + [.loadBalance(wanted)]
        }
        let change = BalanceChange(from: shown, to: wanted)
        if change.isEmpty { return [] }
        if change.exceeds(shown.capacity) { return [.loadBalance(wanted)] }
        return [.changeBalance(change, to: wanted.with(capacity: shown.capacity))]
    }
}

extension Balance.Role {
    /// A router that no network has: the packet filter replaces its hardware address.
    ///
    /// From the block for addresses on a single link (RFC 3927), as Calico's routers.
    package static let anyMesh = IPv4Address(169, 254, 1, 1)

    /// Leads answers back by the interface through which the connection came.
    ///
    /// Clients may have any address, also one of a network that the container is on.
    fileprivate var ways: [OverlayAction] {
        switch self {
        case .container(nil): []
        case .container(let leg?):
            ["all", leg.interface].map { .set(KernelSetting("ipv4/conf/\($0)/rp_filter", "0")) }
                + [
                    .setNeighbour(
                        Self.anyMesh,
                        HardwareAddress(of: IPv4Address(0)),
                        tunnel: leg.interface
                    ),
                    .setAnswerRoute(by: Self.anyMesh, interface: leg.interface),
                    .addAnswerRule(.marked(leg.subnet)), .addAnswerRule(.unrouted),
                ]
        case .mesh(_, let gateway, let address):
            [
                .setAnswerRoute(by: gateway, interface: RoutingMesh.entry),
                .addAnswerRule(.notFrom(RoutingMesh.entry)), .addAnswerRule(.exceptOwn(address)),
            ]
        }
    }
}
