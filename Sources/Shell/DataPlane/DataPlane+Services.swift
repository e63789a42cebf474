import Synchronization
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
    package func setServices(
        _ services: [OverlayID: VirtualIPs],
        unknown: Set<OverlayID> = [],
        ports: [NodePort: [IPv4Address]] = [:],
        limits: [NodePort: [CIDR]] = [:],
        dead: [OverlayID: Set<IPv4Address>] = [:]
    ) async -> [OverlayProblem] {
        await steer(gone: dead) { tables in
            (tables.services, tables.unknownServices) = (services, unknown)
            (tables.ports, tables.limits) = (ports, limits)
        }
        return await settle()
    }

    /// Changes peers or backends, and returns when new connections follow them.
    ///
    /// It waits for no other work; new ports open a moment later. `gone`: as in `SteeringNews`.
    package func steer(
        gone: [OverlayID: Set<IPv4Address>] = [:],
        _ edit: @Sendable (inout OverlayTables) -> Void
    ) async {
        let hasClosedPorts = state.withLock { state in
            var (old, new) = (state.tables, state.tables)
            edit(&new)
            guard old.services != nil, old.limits != new.limits else { return false }
            for port in Set(old.limits.keys).union(new.limits.keys)
            where old.limits[port] != new.limits[port] {
                old.cautions.awaitedLimits[port] = .some(new.limits[port])
            }
            state.tables = old
            return true
        }
        if hasClosedPorts { _ = await lanes.steering.run(steerOnce) }
        let needsPlan = state.withLock { state in
            let old = state.tables
            edit(&state.tables)
            state.news.gone.merge(gone) { $0.union($1) }
            return !state.tables.hasPorts(of: old) || state.tables.hasReplacedContainers
        }
        _ = await lanes.steering.run(steerOnce)
        if needsPlan { lanes.plan.start(planOnce) }
    }

    /// Waits for all that `steer` has begun.
    func settle() async -> [OverlayProblem] {
        let isBuilt = state.withLock {
            $0.tables.hasPorts(of: $0.built.tables) && !$0.tables.hasReplacedContainers
        }
        if !isBuilt { _ = await change { _ in } }
        await filters.finishSweeps()
        return allProblems
    }

    /// Until `retire`, restores the rules and routes that programs in containers remove, and tries
    /// again what `Steering` could not do.
    package func watchContainers() throws(OverlayProblem) {
        do throws(SystemError) {
            _ = try PinnedThread(name: "waggle-filters") { [self] in filters.watch(lookAtContainers)
            }
        } catch {
            throw OverlayProblem(.node, "\(error)")
        }
    }

    private func lookAtContainers() -> Bool {
        let (isRetired, problems) = state.withLock { ($0.isRetired, $0.steered.problems) }
        if isRetired { return false }
        let changed = filters.outdated()
        tell { news in
            news.changed.formUnion(changed)
            return !changed.isEmpty || !problems.isEmpty
        }
        filters.startSweeps()
        return true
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
