import Base

/// Decides where packets go, beside the plans that make interfaces and rules.
///
/// It alone writes the rows of tunnels and the elements of maps, so it waits for no plan, and no plan
/// undoes its work. A pass goes in this order:
///
///     accept new nodes ─> add rows ─> change backends ─> remove rows ─> refuse old nodes
///
/// A backend gets connections only once the kernel has the path to it. What is not known yet stays
/// as the kernel has it. The difference is computed once for each network, not for each container.
package struct Steering: Sendable {
    /// The outcome of a pass.
    package struct Report: Hashable, Sendable {
        package private(set) var problems: [OverlayProblem] = []
        /// The networks on which new connections may still go elsewhere than the tables say.
        package fileprivate(set) var lagging: Set<OverlayID> = []

        /// All is as the tables say.
        package init() {}

        /// Returns whether the step has succeeded.
        @discardableResult
        mutating func attempt(_ subject: OverlaySubject, _ step: () throws -> Void) -> Bool {
            do {
                try step()
                return true
            } catch {
                problems.append(OverlayProblem(subject, error as? Complaint ?? "\(error)"))
                return false
            }
        }
    }

    /// The backends that the services of one network get.
    private struct Choice<Service: Hashable & Sendable> {
        typealias Services = [Service: [IPv4Address]]

        private var basis: (wanted: Services, reached: Set<IPv4Address>?) = ([:], nil)
        private(set) var chosen: Services = [:]
        private(set) var isLagging = false

        /// A service whose backends are all out of reach keeps its former ones, which drain.
        mutating func follow(
            _ wanted: Services,
            reached: Set<IPv4Address>?,
            ended: Set<IPv4Address>
        ) -> MapChange<Service> {
            if basis == (wanted, reached), !isLagging { return MapChange() }
            let old = chosen
            (basis, chosen, isLagging) = ((wanted, reached), wanted, false)
            guard let reached else { return MapChange(from: old, to: chosen) }
            // Unordered: each service has its own backends.
            for (service, backends) in wanted where !backends.allSatisfy(reached.contains) {
                chosen[service] = backends.filter(reached.contains)
                guard chosen[service] == [] else { continue }
                chosen[service] = (old[service] ?? []).filter {
                    reached.contains($0) && !ended.contains($0)
                }
                isLagging = true
            }
            return MapChange(from: old, to: chosen)
        }
    }

    /// What a pass changes in each container of a network.
    private typealias Difference = (change: BalanceChange, sweep: Sweep)

    private struct Contested: Error, CustomStringConvertible {
        var description: String { "another program keeps changing its packet filter" }
    }

    private var paths = PeerPaths()
    /// Only for networks whose backends are known.
    private var services: [OverlayID: Choice<IPv4Address>] = [:]
    private var ports = Choice<NodePort>()
    /// The filters that have the choices of the last pass, with the networks that were known.
    private var current: [NamespacePath: [OverlayID?]] = [:]
    /// The tables of the last pass, if that has left nothing to do.
    private var settled: OverlayTables?

    /// Knows nothing of the kernel.
    package init() {}

    /// Brings the kernel to the tables, whose containers include the mesh.
    ///
    /// A step may fail because a plan has come between, so failures are tried again at once.
    package mutating func run(
        _ tables: OverlayTables,
        _ news: SteeringNews,
        _ kernel: inout some SteeredKernel
    ) -> Report {
        if news.isEmpty, tables == settled { return Report() }
        var report = pass(tables, news, &kernel)
        for _ in 1..<OverlayPlan.attemptsMax where !report.problems.isEmpty {
            report = pass(tables, SteeringNews(), &kernel)
        }
        return report
    }

    private mutating func pass(
        _ tables: OverlayTables,
        _ news: SteeringNews,
        _ kernel: inout some SteeredKernel
    ) -> Report {
        var report = Report()
        var ended = paths.open(tables, news, &kernel, &report)
        // Unordered: the result is a dictionary.
        for (id, gone) in news.gone {
            // A spared address ends with its rows.
            ended[id, default: []].formUnion(gone.filter { paths.networks[id]?.spares($0) != true })
        }
        let (differences, ofMesh) = choose(tables, ended: ended, &report)
        let before = current
        (current, settled) = (Dictionary(minimumCapacity: before.count), tables)
        for container in tables.containers where !container.hasEnded {
            // A router balances nothing.
            if case .router = container.kind { continue }
            let (path, all) = (container.namespace, container.legs.map(\.network))
            let known = all.map { services[$0] == nil ? nil : $0 }
            let parts = container.id == .mesh ? ofMesh : all.compactMap { differences[$0] }
            let isCurrent = before[path] == known && !news.changed.contains(.container(path))
            var isKeeping = false
            var isDone =
                isCurrent && parts.isEmpty
                || report.attempt(.container(container.id)) {
                    // The networks of another program may share addresses.
                    let isExact = isCurrent && !container.isForeign && !known.contains(nil)
                    isKeeping = try update(container, by: parts, isExact: isExact, tables, &kernel)
                }
            if isDone, container.kind != .plain, !container.isForeign, !known.contains(nil) {
                isDone = report.attempt(container.subject) {
                    guard
                        try kernel.setCallers(
                            all.compactMap { tables.cautions.callers[$0] },
                            in: path
                        )
                    else { throw Contested() }
                }
            }
            if !isDone {
                report.lagging.formUnion(all)
            } else if isKeeping {
                settled = nil
            } else {
                current[path] = known
            }
        }
        paths.close(isComplete: tables.isComplete, &kernel, &report)
        if report != Report() { settled = nil }
        return report
    }

    /// Returns the differences that are not empty.
    private mutating func choose(
        _ tables: OverlayTables,
        ended: [OverlayID: Set<IPv4Address>],
        _ report: inout Report
    ) -> (ofNetworks: [OverlayID: Difference], ofMesh: [Difference]) {
        var (ofNetworks, ofMesh) = ([OverlayID: Difference](), [Difference]())
        let old = services
        services = [:]
        // Unordered: the results are dictionaries.
        for id in Set(tables.containers.flatMap(\.legs).map(\.network)) {
            let (rows, ended) = (paths.networks[id], ended[id] ?? [])
            var (change, ofPorts) = (BalanceChange(), BalanceChange())
            let hasMesh = id == tables.mesh?.network.id
            if rows != nil, rows?.reached == nil {
                report.lagging.insert(id)
            } else if let all = tables.services, !tables.unknownServices.contains(id) {
                var choice = old[id] ?? Choice()
                let wanted = tables.reachable(all[id] ?? [:], on: id)
                change.services = choice.follow(wanted, reached: rows?.reached, ended: ended)
                services[id] = choice
                if hasMesh {
                    let wanted = tables.reachable(tables.openPorts, on: id)
                    ofPorts.ports = ports.follow(wanted, reached: rows?.reached, ended: ended)
                }
                if choice.isLagging || hasMesh && ports.isLagging { report.lagging.insert(id) }
            }
            if !change.isEmpty || !ended.isEmpty {
                ofNetworks[id] = (change, Sweep(change, ended: ended))
            }
            if hasMesh, !ofPorts.isEmpty || !ended.isEmpty {
                ofMesh = [(ofPorts, Sweep(ofPorts, ended: ended))]
            }
        }
        return (ofNetworks, ofMesh)
    }

    /// `isExact`: whether the differences are all that the container's filter lacks.
    ///
    /// Returns whether it keeps backends that the tables lack, so that the next pass has to read it again.
    private func update(
        _ container: AttachedContainer,
        by differences: [Difference],
        isExact: Bool,
        _ tables: OverlayTables,
        _ kernel: inout some SteeredKernel
    ) throws -> Bool {
        let path = container.namespace
        var (change, sweep) = (BalanceChange(), Sweep())
        for difference in differences {
            change.services.append(difference.change.services)
            change.ports.append(difference.change.ports)
            sweep.merge(difference.sweep)
        }
        var isRead = false
        // Rules that were loaded anew need a sweep too.
        defer { if isRead || !sweep.isEmpty { kernel.sweep(sweep, in: path) } }
        var new =
            container.id == .mesh
            ? Balance(ports: ports.chosen)
            : Balance(networks: container.legs.compactMap { services[$0.network]?.chosen })
        let doubted = container.legs.compactMap { paths.networks[$0.network]?.doubted }.reduce(
            Set<IPv4Address>()
        ) { $0.union($1) }
        let isPlain =
            isExact && doubted.isDisjoint(with: change.services.left)
            && doubted.isDisjoint(with: change.ports.left)
        if isPlain, try change.isEmpty || kernel.change(change, to: new, in: path) { return false }
        guard let shown = try kernel.balance(in: path) else { return false }
        let isKeeping = new.keep(doubted, of: shown, besides: tables.cautions.awaitedLimits)
        for leg in container.legs where services[leg.network] == nil {
            let subnets = tables.networks.first { $0.id == leg.network }?.gateways.map(\.subnet)
            new.ports = shown.ports
            new.networks.append(
                shown.services.filter { address, _ in
                    subnets?.contains { $0.contains(.v4(address)) } ?? true
                }
            )
        }
        change = BalanceChange(from: shown, to: new)
        guard try kernel.change(change, to: new, in: path) else { throw Contested() }
        sweep.merge(Sweep(change))
        isRead = true
        return isKeeping
    }
}
