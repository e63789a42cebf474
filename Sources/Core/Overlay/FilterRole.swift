package import Base

/// Whose packet filter it is; the rules follow from that, and `Steering` fills their maps.
package enum FilterRole: Hashable, Sendable {
    /// A container, with its interface on the mesh's network if it has one.
    case container(MeshLeg? = nil)
    /// A task with `waggle.interfaces=own`; only without a router can it be on the mesh's network.
    case task(MeshLeg?, TaskRouter?)
    /// The router of a task; `node` is the address of the gateway bridge.
    case router(MeshLeg?, TaskRouter, node: IPv4Address)
    /// The mesh; `mtu` is that of its interface to the containers, in bytes.
    case mesh(mtu: Int, gateway: IPv4Address, address: IPv4Address)

    /// The interface by which the mesh's connections arrive.
    package var meshLeg: MeshLeg? {
        switch self {
        case .container(let leg), .task(let leg, _), .router(let leg, _, _): leg
        case .mesh: nil
        }
    }

    /// Leads answers back by the interface through which the connection came.
    ///
    /// Clients may have any address, also one of a network that the container is on.
    var ways: [OverlayAction] {
        switch self {
        case .container(nil), .task(nil, _), .router: []
        case .container(let leg?), .task(let leg?, _):
            ["all", leg.interface].map { .set(KernelSetting("ipv4/conf/\($0)/rp_filter", "0")) }
        case .mesh(_, let gateway, let address):
            [
                .setAnswerRoute(by: gateway, interface: RoutingMesh.entry),
                .addAnswerRule(.notFrom(RoutingMesh.entry)), .addAnswerRule(.exceptOwn(address)),
            ]
        }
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
    private func role(of container: AttachedContainer) -> FilterRole {
        if container.id == .mesh {
            guard let mesh, let gateway else { return .container() }
            return .mesh(
                mtu: mesh.network.mtu(through: tunnel),
                gateway: gateway.address.address,
                address: mesh.address.address
            )
        }
        let place = container.legs.firstIndex { $0.network == mesh?.network.id }
        let leg = place.map {
            MeshLeg(
                interface: container.interface($0),
                subnet: container.legs[$0].address.subnet,
                ports: container.meshPorts
            )
        }
        return switch container.kind {
        case .plain, .foreign: .container(leg)
        case .own: .task(leg, nil)
        case .routed(let router): .task(nil, router)
        case .router(let router):
            .router(leg, router, node: gateway?.address.address ?? router.gateway)
        }
    }

    /// Loads a container's rules unless it has them; those for an interface go with it.
    func filtering(
        _ container: AttachedContainer,
        hasNewLegs: Bool = false,
        _ view: KernelView
    ) -> [OverlayAction] {
        let (shown, role) = (view.filters[container.namespace], role(of: container))
        if container.legs.isEmpty, shown == nil, container.id.routedTask == nil { return [] }
        if shown == role, !hasNewLegs || role == .container() { return [] }
        return role.ways + [.loadFilter(role)]
    }
}
