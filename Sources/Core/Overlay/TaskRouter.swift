package import Base

/// What a container's interfaces are for.
package enum ContainerKind: Hashable, Sendable {
    /// It has an interface on each network, the mesh's included, and one on the gateway bridge.
    case plain
    /// Another program connects it, and it only gets the packet filter that balances its connections.
    case foreign
    /// It has asked for the interfaces of its own networks alone; `addRouters` splits it if it can.
    case own
    /// The task's part after that split.
    case routed(TaskRouter)
    /// The other part.
    case router(TaskRouter)
}

/// A small namespace that has a task's interfaces on the mesh and on the gateway bridge in its place.
///
///     mesh ────── eth1 ┐
///                      router ── eth0 ── the network's bridge ── eth0 of the task
///     gateway ─── eth2 ┘
///
/// So the task has one address, as under Compose. The node's rules and other nodes see no difference.
/// The router has no address on the network. Only its task takes it for the network's gateway, by a
/// permanent neighbour entry.
package struct TaskRouter: Hashable, Sendable {
    /// The router's interface towards its task.
    package static let inner = "eth0"
    /// Its interface on the gateway bridge.
    package static let outer = "eth2"
    static let idPrefix = "router-"

    /// The task's interface with the default route.
    package let leg: ContainerLeg
    package let interface: String
    /// The address of that network's gateway.
    package let gateway: IPv4Address
    /// All subnets that the task reaches without the router.
    package let subnets: [CIDR]

    /// That of its inner interface, which no container has.
    package var hardware: HardwareAddress { HardwareAddress(ofRouterFor: leg.address.address) }
}

extension OverlayID {
    /// The task whose router has this id; nil for any other id.
    package var routedTask: OverlayID? {
        description.hasPrefix(TaskRouter.idPrefix)
            ? OverlayID(String(description.dropFirst(TaskRouter.idPrefix.utf8.count))) : nil
    }
}

extension OverlayTables {
    /// Splits each container that has asked for it into a task and its router.
    ///
    /// `namespace` returns the path and the number of a router's namespace; without one, the container is left out.
    package mutating func addRouters(
        namespace: (OverlayID) -> (path: NamespacePath, number: UInt64)?
    ) {
        guard containers.contains(where: { $0.kind == .own }) else { return }
        let byID = Dictionary(networks.map { ($0.id, $0) }) { first, _ in first }
        containers = currentContainers.flatMap { container -> [AttachedContainer] in
            guard let router = TaskRouter(for: container, byID),
                let id = OverlayID(TaskRouter.idPrefix + "\(container.id)")
            else { return [container] }
            guard let (path, number) = namespace(id) else { return [] }
            return container.split(router, as: id, in: path, number: number) {
                byID[$0]?.isIngress == true
            }
        }
    }
}

extension TaskRouter {
    /// Returns nil for a container that keeps all of its interfaces.
    fileprivate init?(for container: AttachedContainer, _ byID: [OverlayID: OverlayNetwork]) {
        guard container.kind == .own, container.engineNetworks == .absent else { return nil }
        let all = container.legs.map { byID[$0.network].flatMap { $0.isIngress ? nil : $0 } }
        // With several subnets, the network's own bridge has to stay the gateway.
        guard let index = all.firstIndex(where: { $0?.isInternal == false }),
            let gateways = all[index]?.gateways, gateways.count == 1
        else { return nil }
        leg = container.legs[index]
        interface = container.interface(index)
        gateway = gateways[0].address
        subnets = all.flatMap { $0?.gateways.map(\.subnet) ?? [] }
    }
}
