import Base

/// What a client finds at a node's published ports.
package struct ServedPorts: Hashable, Sendable {
    /// These lead to healthy tasks.
    package var open: Set<NodePort> = []
    /// These have no healthy task, or choose one that the node does not reach.
    package var closed: Set<NodePort> = []
    /// Other programs have these.
    package var taken: Set<NodePort> = []

    /// A node without published ports.
    package init() {}

    /// The ports once the kernel has these tables; nil while the node does not know its backends.
    package init?(_ tables: OverlayTables, problems: [OverlayProblem]) {
        guard tables.isComplete, tables.services != nil,
            tables.mesh.map({ tables.unknownServices.contains($0.network.id) }) != true
        else { return nil }
        let failed = Set(problems.map(\.subject))
        let isUp = failed.isDisjoint(with: [.node, .gateway])
        for case .port(let port) in problems.map(\.subject) where port.address == nil {
            taken.insert(port)
        }
        closed = Set(tables.ports.keys)
        if isUp, let id = tables.mesh?.network.id,
            failed.isDisjoint(with: [.container(.mesh), .network(id)])
        {
            let avoided = tables.cautions.avoided[id] ?? []
            open = Set(
                tables.reachable(tables.ports, on: id).filter {
                    !$1.isEmpty && avoided.isDisjoint(with: $1)
                }.keys
            )
        }
        for container in tables.containers where !container.hasEnded {
            guard let claim = container.portClaim else { continue }
            closed.formUnion(container.hostPorts.keys)
            if isUp, claim.rank > 0 { open.formUnion(container.hostPorts.keys) }
        }
        open.subtract(taken)
        closed = closed.subtracting(open).subtracting(taken)
    }
}
