package import Base
import LinuxSystem
package import Overlay

/// Virtual addresses and published ports.
extension DataPlane {
    /// Names the services of all networks: for each virtual address the backends to choose from.
    ///
    /// Connections of this node's containers are spread over the backends. Without a backend they
    /// are refused, and open ones stay with theirs. Attempts that a backend has not answered when it
    /// leaves reach another one. `dead`: backends whose node or process ended without a warning;
    /// all connections to them are forgotten, so that clients hear of it at once. Until the first
    /// call, and on the networks `unknown`, containers keep what an earlier daemon gave them.
    /// `ports`: the same for the ports that the mesh answers. `limits`: as in `OverlayTables`.
    ///
    /// Returns nil if other work goes on, such as that for a new container: then only what is in
    /// the packet filters has changed, and the rest follows that work.
    package func setServices(
        _ services: [OverlayID: [IPv4Address: [IPv4Address]]],
        unknown: Set<OverlayID> = [],
        ports: [NodePort: [IPv4Address]] = [:],
        limits: [NodePort: [CIDR]] = [:],
        dead: [OverlayID: Set<IPv4Address>] = [:]
    ) async -> [OverlayProblem]? {
        // The mesh and the node's rules do not change at once, and the port may have a new owner.
        let old = tables
        let relimited =
            old.limits == limits
            ? [] : ports.keys.filter { old.ports[$0] != nil && old.limits[$0] != limits[$0] }
        if !relimited.isEmpty {
            _ = await self.change { tables in
                for port in relimited { (tables.ports[port], tables.limits[port]) = ([], []) }
            }
        }
        let change = { @Sendable (state: inout State) in
            // The first call lets the node's own rules follow the containers again.
            if state.tables.services == nil { state.isBalancing = false }
            (state.tables.services, state.tables.unknownServices) = (services, unknown)
            // The node's own rules have to know other ports.
            if state.tables.ports.count != ports.count || state.tables.limits != limits
                || !ports.keys.allSatisfy({ state.tables.ports[$0] != nil })
            {
                state.isBalancing = false
            }
            (state.tables.ports, state.tables.limits) = (ports, limits)
            state.dead.merge(dead) { $0.union($1) }
        }
        guard let work = changeMeanwhile(change) else { return await submit(change) }
        let reconciler = Reconciler(settings: settings)
        let result = await onThread { () throws(OverlayProblem) in
            reconciler.balance(work.tables, work.filters)
        }
        // The caller confirms drains next, so the kernel must have the change.
        return (try? result.get()) == true ? nil : await submit { _ in }
    }

    /// Answers published ports at these addresses of the node; nil: at none.
    ///
    /// A port that another program holds is a problem with the subject `.port`; the others answer.
    package func setMesh(
        _ mesh: RoutingMesh?,
        publishedAt addresses: [CIDR]
    ) async -> [OverlayProblem] {
        await change { tables in
            tables.mesh = mesh
            tables.publishedAt = addresses
        }
    }

    /// Chooses a free port of the node for a container that is attached with it next.
    ///
    /// `choices`: 0 for any port. `taken`: ports that were chosen before and are not held yet.
    package func freePort(
        _ transport: NodePort.Transport,
        at address: IPv4Address? = nil,
        among choices: ClosedRange<UInt16> = 0...0,
        besides taken: Set<NodePort> = []
    ) async throws(OverlayProblem) -> NodePort {
        let node = settings.nodeNamespace
        // The kernel may name a port twice.
        let numbers = choices.upperBound == 0 ? [UInt16](repeating: 0, count: 16) : Array(choices)
        let found = await onThread { () throws(OverlayProblem) -> NodePort? in
            try? NetworkNamespace.inside(path: node) {
                numbers.lazy.compactMap { number -> NodePort? in
                    let own = address ?? IPv4Address(0)
                    guard let held = try? HeldPort(own, port: number, isStream: transport == .tcp)
                    else { return nil }
                    return NodePort(transport, held.endpoint.port, at: address)
                }
                .first { !taken.contains($0) }
            }
        }
        guard let port = try found.get() else {
            let range =
                choices.upperBound == 0
                ? "" : " from \(choices.lowerBound) to \(choices.upperBound)"
            throw OverlayProblem(.node, "no port\(range) is free")
        }
        return port
    }

    /// The networks that hide something from their containers: this node has a route into them.
    package func clashes() async -> [OverlayProblem] {
        do throws(OverlayProblem) {
            return tables.clashes(with: try await routes())
        } catch {
            return [error]
        }
    }
}
