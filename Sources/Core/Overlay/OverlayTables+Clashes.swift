package import Base

extension OverlayTables {
    /// The networks of this node's containers with a subnet that a route of the machine leads into.
    ///
    /// Their containers cannot reach what is behind that route.
    package func clashes(with routes: [CIDR]) -> [OverlayProblem] {
        let others = AddressPools.specific(routes).filter { route in
            !(gateway?.address.subnet.contains(route) ?? false)
        }
        let used = Set(containers.flatMap(\.legs).map(\.network))
        let ours = networks.filter { used.contains($0.id) }.sorted { $0.id < $1.id }
        return gatewayClashes(with: routes)
            + ours.flatMap { network in
                network.gateways.compactMap { gateway -> OverlayProblem? in
                    let subnet = gateway.subnet
                    guard let route = others.first(where: { $0.overlaps(subnet) }) else {
                        return nil
                    }
                    return OverlayProblem(
                        .network(network.id),
                        Complaint(
                            "its subnet \(subnet) hides this node's route to \(route) from its containers",
                            fix: "create it again with another --subnet"
                        )
                    )
                }
            }
    }

    private func gatewayClashes(with routes: [CIDR]) -> [OverlayProblem] {
        guard let own = gateway?.address, case .v4(let first) = own.subnet.network else {
            return []
        }
        // The kernel adds these routes for the bridge itself.
        let last = IPv4Address(first.value | UInt32.max >> UInt32(own.prefixBits))
        let ours =
            [own.subnet]
            + [first, own.address, last].compactMap { CIDR(around: .v4($0), prefixBits: 32) }
        return routes.filter { own.subnet.contains($0) && !ours.contains($0) }.prefix(1).map {
            route in
            OverlayProblem(
                .gateway,
                Complaint(
                    "its subnet \(own.subnet) hides this node's route to \(route) from its containers",
                    fix:
                        "remove the route, or restart the machine with it, so that the bridge moves"
                )
            )
        }
    }
}

extension OverlayTables {
    /// A host port of a container that is published for another container or by the mesh.
    package func portInUse(of container: AttachedContainer) -> NodePort? {
        let others = containers.filter { other in
            other.id != container.id && !other.hasEnded
                && (other.portClaim == nil
                    || other.portClaim?.service != container.portClaim?.service)
        }
        return container.hostPorts.keys.sorted().first { port in
            ports[port] != nil || others.contains { $0.hostPorts[port] != nil }
        }
    }
}
