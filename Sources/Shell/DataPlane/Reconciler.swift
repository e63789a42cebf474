import Base
import LinuxSystem
import Overlay

/// Makes the interfaces and rules that tables describe; its calls wait for the kernel.
struct Reconciler: Sendable {
    /// What is known of the kernel from the last run.
    struct Memory: Sendable {
        /// Nil after a failure.
        var view: KernelView?
        /// What to read again before the next plan, since another program may have changed it.
        var outdated: RepairScope?
        /// The rules that this process loaded, as `nft` prints them.
        ///
        /// Versions of `nft` print rules differently, so only its own output can be compared.
        var listings: [NodeRules: String] = [:]
        let ports = HeldPorts()
        /// What could not be done in the last run.
        var problems: [OverlayProblem] = []
        /// How often rules that another program had removed or changed were loaded again.
        var restorations = 0
        /// Whether such rules were found and are not back yet.
        var hasLostRules = false
    }

    let settings: DataPlaneSettings
    let filters: ContainerFilters
    /// Adds to the news for `Steering`, and starts a pass if the closure returns true.
    let tell: @Sendable ((inout SteeringNews) -> Bool) -> Void

    /// Returns what could not be done.
    ///
    /// New problems are tried again at once, lasting ones with the next change.
    func run(_ tables: OverlayTables, _ memory: inout Memory) -> [OverlayProblem] {
        var tables = tables
        var refused = filters.sweepProblems
        let own = Result { () throws(SystemError) in try FileIdentity(path: settings.nodeNamespace)
        }
        tables.containers = tables.containers.compactMap { container in
            do throws(OverlayProblem) {
                var container = container
                container.namespaceNumber = try namespaceNumber(of: container, beside: own)
                return container
            } catch {
                refused.append(error)
                return nil
            }
        }
        refused += holdPorts(&tables, memory)
        do throws(OverlayProblem) {
            if tables.mesh != nil {
                let (path, number) = try namespace(of: .mesh)
                tables.addMesh(in: path, number: number)
            }
        } catch { refused.append(error) }
        tables.addRouters { id in
            // A later plan removes only the namespaces that its view has.
            memory.view?.networks[id] = [:]
            do throws(OverlayProblem) { return try namespace(of: id) } catch {
                refused.append(error)
                return nil
            }
        }
        filters.keep(tables.containers)
        if let mesh = tables.mesh {
            filters.follow(meshes: mesh.peers.union([mesh.address.address]))
        }
        var runner = OperationRunner(settings: settings, filters: filters)
        runner.nodes = Set(tables.peers.values.joined().map(\.node)).sorted()
        var problems: [OverlayProblem] = []
        for _ in 0..<OverlayPlan.attemptsMax {
            do throws(OverlayProblem) {
                let view = try look(&memory, needsIPv6: tables.gateway?.prefix != nil)
                let plan =
                    settings.isForeign
                    ? OverlayPlan(filtering: tables, from: view)
                    : OverlayPlan(from: view, to: tables)
                problems = carryOut(plan, from: view, runner, &memory)
                if problems.isEmpty, memory.hasLostRules {
                    memory.restorations += 1
                    memory.hasLostRules = false
                }
                // These may last, and must not make every change read the whole kernel again.
                if problems.allSatisfy(\.subject.isShared) {
                    problems +=
                        plan.problems
                    memory.problems = problems
                    return refused + problems
                }
                problems += plan.problems
            } catch {
                problems = [error]
            }
            memory.view = nil
            if problems == memory.problems { break }
        }
        memory.problems = problems
        return refused + problems
    }

    /// Keeps published ports from other programs, and takes those out that such programs have.
    private func holdPorts(_ tables: inout OverlayTables, _ memory: Memory) -> [OverlayProblem] {
        // The plan reports a node namespace that cannot be entered.
        try? inNamespace(settings.nodeNamespace) { [tables] in memory.ports.hold(tables) }
        let taken = memory.ports.taken
        if taken.isEmpty { return [] }
        for place in tables.containers.indices {
            for port in taken.keys { tables.containers[place].hostPorts[port] = nil }
        }
        for port in taken.keys { tables.ports[port] = nil }
        return taken.sorted { $0.key < $1.key }.map { OverlayProblem(.port($0.key), $0.value) }
    }

    /// The namespace of the mesh or of a router, which is made if it is missing.
    private func namespace(
        of id: OverlayID
    ) throws(OverlayProblem) -> (path: NamespacePath, number: UInt64) {
        let path = settings.path(of: .network(id))
        let subject = OverlaySubject.container(id.routedTask ?? id)
        // All namespaces are in one file system; an interrupted attempt leaves a plain file behind.
        if (try? FileIdentity(path: path).device)
            != (try? FileIdentity(path: "/proc/self/ns/net").device)
        {
            let actions: [OverlayAction] = [.removeNamespace(id), .addNamespace(id)]
            if let reason = OperationRunner(settings: settings, filters: filters).run(
                actions.map { OverlayOperation(place: .node, action: $0) }
            ) {
                throw OverlayProblem(subject, reason)
            }
        }
        guard let namespace = NamespacePath(path), let number = try? FileIdentity(path: path).inode
        else { throw OverlayProblem(subject, "its network namespace \(path) is gone") }
        return (namespace, number)
    }

    /// Throws: why the container cannot have legs, whatever the kernel shows of them.
    private func namespaceNumber(
        of container: AttachedContainer,
        beside node: Result<FileIdentity, SystemError>
    ) throws(OverlayProblem) -> UInt64 {
        let path = container.namespace.description
        let reason: Complaint
        do throws(SystemError) {
            let own = try node.get()
            let namespace = try FileIdentity(path: path)
            if namespace != own { return namespace.inode }
            reason = "it shares the node's network namespace"
        } catch {
            reason = "its network namespace \(path) is gone"
        }
        throw OverlayProblem(.container(container.id), reason)
    }

    private func look(_ memory: inout Memory, needsIPv6: Bool) throws(OverlayProblem) -> KernelView
    {
        // The machine's settings are changed only by what it shows now.
        let isSwitching = memory.view.map { needsIPv6 != ($0.ipv6?.address != nil) } ?? false
        let outdated = memory.outdated.take() ?? (isSwitching ? .host : nil)
        if var view = memory.view, outdated == nil {
            view.filters = filters.roles
            return view
        }
        var view = KernelView()
        if !settings.isForeign {
            let known = outdated == .host ? memory.view : nil
            view = try KernelReader(settings: settings).view(
                memory.listings,
                networksOf: known,
                needsIPv6: needsIPv6
            )
        }
        if let earlier = memory.view, view.hasLostRules(of: earlier) { memory.hasLostRules = true }
        view.filters = filters.roles
        let isWhole = outdated != .host || memory.view == nil
        if isWhole { filters.keepRoutes() }
        let (changed, rows) = isWhole ? (filters.outdated(), view.rows) : ([], [:])
        tell { news in
            news.changed.formUnion(changed + [.node])
            news.seen.merge(rows) { _, new in new }
            return true
        }
        return view
    }

    private func carryOut(
        _ plan: OverlayPlan,
        from view: KernelView,
        _ runner: OperationRunner,
        _ memory: inout Memory
    ) -> [OverlayProblem] {
        var view = view
        var problems: [OverlayProblem] = []
        var outcomes: ArraySlice<Complaint?> = []
        for (place, step) in plan.steps.enumerated() {
            if outcomes.isEmpty { outcomes = runner.run(next: plan.steps[place...])[...] }
            tell { $0.note(step) }
            if let reason = outcomes.removeFirst() {
                problems.append(OverlayProblem(step.subject, reason))
                if step.subject == .node { break }
                continue
            }
            for operation in step.operations {
                let former = view.rules[.ports]
                view.apply(operation)
                if operation.action == .removeRules(.ports) {
                    moveDatagrams(to: nil, after: former)
                }
                guard case .loadRules(let rules) = operation.action else { continue }
                if case .ports(let ports) = rules { moveDatagrams(to: ports, after: former) }
                memory.listings = memory.listings.filter { $0.key.table != rules.table }
                memory.listings[rules] = KernelReader(settings: settings).listing(of: rules.table)
            }
        }
        memory.view = view
        return problems
    }

    /// Lets UDP flows follow a port that is new, leads elsewhere or is closed.
    ///
    /// The kernel keeps a flow's target as long as its client sends.
    private func moveDatagrams(to new: PublishedPorts?, after former: ShownRules?) {
        var old: PublishedPorts?
        if case .loaded(.ports(let known)) = former { old = known }
        let (before, after) = (old?.targets ?? [:], new?.targets ?? [:])
        let changed = Set(before.keys).union(after.keys)
            .filter {
                $0.transport == .udp
                    && (before[$0] != after[$0] || old?.limits[$0] != new?.limits[$0])
            }
        guard !changed.isEmpty, let containers = (new ?? old)?.containers else { return }
        let numbers = Set(changed.map(\.number))
        // After a restart of the daemon every port is new, and most flows are right.
        let kept = Dictionary(
            after.filter { before[$0.key] == nil }.map { ($0.key.number, [$0.value.address]) },
            uniquingKeysWith: +
        )
        _ = try? inNamespace(settings.nodeNamespace) {
            try? NetlinkSocket().forgetConnections { flow in
                flow.transport == NodePort.Transport.udp.number && numbers.contains(flow.port)
                    && (flow.destination == flow.backend || containers.contains(.v4(flow.backend)))
                    && kept[flow.port]?.contains(flow.backend) != true
            }
        }
    }
}
