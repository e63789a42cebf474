package import Base

/// The settings and rules of a task and of the mesh, for scratch namespaces with made-up addresses.
package enum OverlayTrial {
    /// The address of a mesh (RFC 5737).
    package static let mesh = IPv4Address(192, 0, 2, 2)

    /// What each task on an overlay network gets.
    package static let task = KernelSetting.container.map(OverlayAction.set) + loading(.container())

    /// What it also gets with a port of the routing mesh; its interface is `RoutingMesh.exit`.
    package static var publishingTask: [OverlayAction] {
        CIDR(around: .v4(mesh), prefixBits: 24).map {
            loading(
                .container(
                    MeshLeg(
                        interface: RoutingMesh.exit,
                        subnet: $0,
                        ports: [NodePort(.tcp, 80): 8080]
                    )
                )
            )
        } ?? []
    }

    /// What the mesh gets; its interface is `RoutingMesh.entry`.
    package static let routingMesh =
        KernelSetting.mesh.map(OverlayAction.set)
        + loading(.mesh(mtu: 1450, gateway: IPv4Address(192, 0, 2, 1), address: mesh))

    private static func loading(_ role: FilterRole) -> [OverlayAction] {
        role.ways + [.loadFilter(role)]
    }
}
