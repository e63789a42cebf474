package import Base
import LinuxSystem
package import Overlay
import Synchronization

/// How much of the kernel's state a repair reads.
package enum RepairScope: Sendable {
    /// The node's own namespace, with its firewall; that takes no longer with many networks.
    case host
    case all
}

/// The networks of a node's containers in the kernel.
///
/// It keeps tables of what should be there and brings the kernel to them after every change.
/// Changes that arrive meanwhile are carried out together. One thread makes interfaces and rules,
/// which may take seconds; another one runs `Steering`, and never waits for the first.
///
/// A member of a swarm starts with `makeGateway`, `setTunnel` and `setMesh`, then names the
/// containers that run already with `replace`, and the services with `steer`. Until then, legs
/// of unknown containers, published ports and what containers know of services stay.
package final class DataPlane: Sendable {
    struct State {
        var tables = OverlayTables(isComplete: false)
        var memory = Reconciler.Memory()
        /// What to look at in the kernel even if everything succeeded before.
        var repair: RepairScope?
        /// The namespaces of containers that would end with their processes.
        var held: [OverlayID: HeldNamespace] = [:]
        var news = SteeringNews()
        /// The tables of the last plan that has ended, and what could not be done.
        var built = (tables: OverlayTables(isComplete: false), problems: [OverlayProblem]())
        var steered = Steering.Report()
        /// Whether another data plane may have taken over the kernel.
        var isRetired = false

        var problems: [OverlayProblem] {
            built.problems + steered.problems.filter { !built.problems.contains($0) }
        }
    }

    /// What does not work, and the networks whose backends are not in effect.
    package typealias Observer = @Sendable ([OverlayProblem], _ lagging: Set<OverlayID>) -> Void

    let settings: DataPlaneSettings
    let state = Mutex(State())
    let filters: ContainerFilters
    let lanes = (plan: Lane(name: "waggle-overlay"), steering: Lane(name: "waggle-steer"))
    private let steering: Mutex<(core: Steering, kernel: NetlinkKernel)>
    private let observer: Observer
    private let publish: @Sendable (PublishedPorts?, _ isRepair: Bool) -> Void

    private let served = AsyncStream.makeStream(
        of: ServedPorts.self,
        bufferingPolicy: .bufferingNewest(1)
    )

    /// What clients find at the published ports, after each change; for one reader.
    package var servedPorts: AsyncStream<ServedPorts> { served.stream }

    /// `publish` gets the node's ports after each change; it may block.
    ///
    /// `observer` hears of a change before the call that caused it returns; it must neither block
    /// nor call the data plane.
    package init(
        _ settings: DataPlaneSettings = DataPlaneSettings(),
        publish: @escaping @Sendable (PublishedPorts?, _ isRepair: Bool) -> Void = { _, _ in },
        observer: @escaping Observer = { _, _ in }
    ) {
        self.settings = settings
        self.publish = publish
        self.observer = observer
        filters = ContainerFilters(settings)
        steering = Mutex((Steering(), NetlinkKernel(settings, filters)))
    }

    // MARK: The swarm

    /// Makes the gateway bridge, unless it is there, and returns it.
    ///
    /// For each start of a member. The machine's routes are avoided.
    @discardableResult
    package func makeGateway(
        _ choice: GatewayChoice = GatewayChoice(),
        mtu: Int = 1500,
        prefix: IPv6Prefix? = nil
    ) async throws(OverlayProblem) -> GatewayBridge {
        let reader = KernelReader(settings: settings)
        let found = await onThread { () throws(OverlayProblem) -> GatewayBridge in
            if let gateway = try reader.gateway() { return gateway }
            let subnet = choice.subnet(besides: try reader.routes())
            guard let gateway = subnet.flatMap({ GatewayBridge(subnet: $0, mtu: mtu) }) else {
                throw OverlayProblem(.gateway, choice.shortage)
            }
            return gateway
        }
        let gateway = try found.get()
        let problems = await change { tables in
            tables.gateway = gateway
            tables.gateway?.prefix = prefix
        }
        try Self.check(problems, [.gateway])
        return gateway
    }

    /// Whether the kernel has the gateway bridge, which lasts until the machine restarts.
    package func hasGateway() async throws(OverlayProblem) -> Bool {
        let reader = KernelReader(settings: settings)
        return try await onThread { () throws(OverlayProblem) in try reader.gateway() != nil }.get()
    }

    /// Removes all networks, legs and rules, and the gateway bridge, for `swarm leave`.
    package func removeAll() async throws(OverlayProblem) {
        let problems = await submit { state in
            (state.tables, state.held) = (OverlayTables(), [:])
            // While services are unknown, the published ports of an earlier run would stay.
            state.tables.services = .init()
            // The last look at the kernel may be older than the namespace of the mesh.
            state.repair = .all
        }
        if let problem = problems.first { throw problem }
    }

    /// Frees the published ports for the next data plane, and changes nothing by itself any more.
    package func retire() {
        let ports = state.withLock { state in
            state.isRetired = true
            return state.memory.ports
        }
        ports.hold(OverlayTables())
    }

    /// The destinations of the machine's routes, which `AddressPools.pools` avoids.
    package func routes() async throws(OverlayProblem) -> [CIDR] {
        let reader = KernelReader(settings: settings)
        return try await onThread { () throws(OverlayProblem) in try reader.routes() }.get()
    }

    // MARK: Other nodes

    /// Names the address and port at which other nodes reach this node's networks.
    ///
    /// Before `replace` and `attach`, and again when the machine's interfaces may have changed: a
    /// container's MTU follows that of the address's interface.
    package func setTunnel(
        address: IPAddress,
        port: UInt16 = 4789
    ) async throws(OverlayProblem) {
        let reader = KernelReader(settings: settings)
        let mtu = try await onThread { () throws(OverlayProblem) in
            try reader.mtu(of: address)
        }.get()
        // An address that is gone may come back, and another MTU would replace every interface.
        let old = tables.tunnel.flatMap { $0.address == address ? $0.mtu : nil }
        let end = TunnelEnd(address: address, port: port, mtu: mtu ?? old)
        if end == tables.tunnel { return }
        try Self.check(await change { $0.tunnel = end }, [])
    }

    /// Names the containers of other nodes by networks, also for networks that are not here yet.
    ///
    /// On a network that is missing, the ways to them stay as they are. This node's own containers
    /// may be listed too. Of several with one address the last one counts.
    package func setPeers(_ peers: [OverlayID: [OverlayPeer]]) async -> [OverlayProblem] {
        await steer { $0.peers = peers }
        return await settle()
    }

    // MARK: Containers

    /// Gives a container its legs, and the networks their namespaces.
    ///
    /// The container's namespace exists, and its program has not started. Throws: why the legs are
    /// not complete; what is there of them goes with the container or with `detach`.
    package func attach(
        _ container: AttachedContainer,
        to networks: [OverlayNetwork]
    ) async throws(OverlayProblem) {
        let (held, former) = (hold(container), state.withLock { $0.held[container.id] })
        let problems = await submit { state in
            var container = container
            container.namespace = held?.path ?? container.namespace
            state.held[container.id] = held
            state.tables.networks.removeAll { old in networks.contains { $0.id == old.id } }
            state.tables.networks += networks
            if let place = state.tables.containers.firstIndex(where: { $0.id == container.id }) {
                container.keepInterfaces(of: state.tables.containers.remove(at: place))
                // A container that starts again may have a new namespace under the old path.
                if held == nil || held !== former { state.repair = .all }
            }
            state.tables.containers.append(container)
        }
        let parts =
            container.legs.map { OverlaySubject.network($0.network) }
            + container.hostPorts.keys.map { .port($0) }
            + (networks.contains(where: \.isEncrypted) ? [.encryption] : [])
        try Self.check(problems, parts + [.gateway, .container(container.id)])
    }

    /// Opens the namespace of a process, whose interfaces have to outlast it; nil for any other.
    private func hold(_ container: AttachedContainer) -> HeldNamespace? {
        guard container.namespace.isOfProcess, !settings.isForeign,
            let new = try? HeldNamespace(container.namespace)
        else { return nil }
        let known = state.withLock { $0.held[container.id] }
        return known?.identity == new.identity ? known : new
    }

    /// Throws the first problem with one of the subjects, or with all networks.
    private static func check(
        _ problems: [OverlayProblem],
        _ subjects: [OverlaySubject]
    ) throws(OverlayProblem) {
        let problem = problems.first { $0.subject == .node || subjects.contains($0.subject) }
        if let problem { throw problem }
    }

    /// Removes the legs of a container that has ended, and networks that no other one here uses.
    ///
    /// Some seconds pass before that, in which its addresses refuse connections; its namespace may
    /// lose its name and its last process at once. `repair` tells what could not be removed.
    /// `afterwards` is called when that time is over.
    package func detach(
        _ container: OverlayID,
        afterwards: @escaping @Sendable () async -> Void = {}
    ) async -> [OverlayProblem] {
        let path = tables.containers.first { $0.id == container }?.namespace
        let known = state.withLock { $0.held.removeValue(forKey: container) }
        let held = path.flatMap { known ?? (try? HeldNamespace($0)) }
        Task {
            // Only a cancellation ends the sleep early.
            try? await Task.sleep(for: .milliseconds(AttachedContainer.lingerMilliseconds))
            // The node may have left its swarm, or the container may run again.
            if state.withLock({ $0.isRetired }) { return }
            if let held, tables.containers.contains(where: { $0.namespace == held.path }) {
                _ = await change { $0.containers.removeAll { $0.namespace == held.path } }
            }
            await afterwards()
        }
        guard let held else {
            return await change { tables in tables.containers.removeAll { $0.id == container } }
        }
        return await change { tables in
            for place in tables.containers.indices where tables.containers[place].id == container {
                tables.containers[place].namespace = held.path
                tables.containers[place].hasEnded = true
                // As in Docker, any program may have its ports at once.
                tables.containers[place].hostPorts = [:]
            }
        }
    }

    /// Names all containers of the node; the legs of others are removed.
    package func replace(
        networks: [OverlayNetwork],
        containers: [AttachedContainer]
    ) async -> [OverlayProblem] {
        let reader = KernelReader(settings: settings)
        // If the kernel cannot be read, the change reports that.
        let view =
            containers.isEmpty || settings.isForeign
            ? nil : try? await onThread { () throws(OverlayProblem) in try reader.devices() }.get()
        let held = containers.map(hold)
        return await submit { state in
            (state.tables.networks, state.tables.containers, state.held) = (
                networks, containers, [:]
            )
            for (place, namespace) in held.enumerated() {
                state.held[containers[place].id] = namespace
                if let namespace { state.tables.containers[place].namespace = namespace.path }
                if let view { state.tables.containers[place].keepInterfaces(in: view) }
            }
            state.tables.isComplete = true
        }
    }

    /// Looks for changes by other programs and undoes them.
    ///
    /// Needed after a start of dockerd, which may block forwarded packets.
    package func repair(_ scope: RepairScope = .all) async -> [OverlayProblem] {
        await submit { state in
            if state.repair != .all { state.repair = scope }
        }
    }

    /// An element whenever `repair(.host)` may find something; ends if the kernel stops telling.
    package func hostChanges() throws(OverlayProblem) -> AsyncStream<Void> {
        do throws(SystemError) {
            return try HostWatch.changes(in: settings.nodeNamespace)
        } catch {
            throw OverlayProblem(.firewall, "\(error)")
        }
    }

    /// All that could not be done in the last attempts.
    package var allProblems: [OverlayProblem] { state.withLock { $0.problems } }

    /// Why no container can be connected, by the last attempt; nil if one can.
    package var problem: OverlayProblem? { problems { [.node, .gateway].contains($0) }.first }

    /// What else failed in the last attempt and concerns all containers.
    package var warnings: [OverlayProblem] {
        problems { $0.isShared || $0 == .container(.mesh) || $0 == .encryption }
    }

    /// The published ports that other programs have.
    package var takenPorts: [OverlayProblem] {
        state.withLock { $0.memory.ports }.taken.sorted { $0.key < $1.key }.map {
            OverlayProblem(.port($0.key), $0.value)
        }
    }

    /// How often the node's rules were restored after another program removed or changed them.
    package var restorations: Int { state.withLock { $0.memory.restorations } }

    private func problems(about isWanted: (OverlaySubject) -> Bool) -> [OverlayProblem] {
        state.withLock { $0.memory.problems }.filter { isWanted($0.subject) }
    }

    /// What the kernel has of a network; nil if no container of this node is on it.
    package func report(
        of network: OverlayID
    ) async throws(OverlayProblem) -> OverlayReport? {
        let reader = KernelReader(settings: settings)
        let tables = withMesh(tables)
        return try await onThread { [filters] () throws(OverlayProblem) in
            guard var report = try reader.devices(of: network).report(of: network, tables) else {
                return nil
            }
            report.drops.strangers = reader.strangers
            for container in tables.containers
            where container.legs.contains(where: { $0.network == network }) {
                report.drops.refused +=
                    (try? filters.filter(in: container.namespace))?.refusals ?? 0
            }
            return report
        }.get()
    }

    /// The tables as they should be in the kernel.
    package var tables: OverlayTables { state.withLock { $0.tables } }

    /// Whether the mesh of `tables` is still being set up.
    package var isPreparingMesh: Bool { state.withLock { $0.tables.mesh != $0.built.tables.mesh } }

    // MARK: The threads

    /// Changes the tables and waits until the kernel has the change.
    package func change(
        _ body: @Sendable (inout OverlayTables) -> Void
    ) async -> [OverlayProblem] {
        await submit { body(&$0.tables) }
    }

    private func submit(_ body: @Sendable (inout State) -> Void) async -> [OverlayProblem] {
        state.withLock { body(&$0) }
        let built = await lanes.plan.run(planOnce)
        return built + (await lanes.steering.run(steerOnce)).filter { !built.contains($0) }
    }

    func tell(_ note: (inout SteeringNews) -> Bool) {
        if state.withLock({ note(&$0.news) }) { lanes.steering.start(steerOnce) }
    }

    func planOnce() -> [OverlayProblem] {
        let job = state.withLock { state in
            defer { state.repair = nil }
            return state
        }
        var memory = job.memory
        memory.outdated = job.repair
        let problems = Reconciler(settings: settings, filters: filters, tell: tell)
            .run(job.tables, &memory)
        switch memory.view.map({ $0.rules[.ports] }) {
        case .loaded(.ports(let ports))??: publish(ports, job.repair != nil)
        case .some(nil): publish(nil, false)
        default: break
        }
        let failed = Set(problems.map(\.subject))
        record { state in
            (state.memory, state.built) = (memory, (job.tables, problems))
            if failed.contains(.node) { return }
            if !failed.contains(.encryption) {
                state.news.keyed = job.tables.encryption.map { Set($0.peers.keys) }
            }
            state.tables.cautions.awaitedLimits = state.tables.cautions.awaitedLimits.filter {
                job.tables.cautions.awaitedLimits[$0] == nil || job.tables.limits[$0] != $1
            }
        }
        if !job.tables.cautions.awaitedLimits.isEmpty { lanes.steering.start(steerOnce) }
        return problems
    }

    func steerOnce() -> [OverlayProblem] {
        let (tables, news) = state.withLock { state in
            defer { state.news = SteeringNews() }
            return (state.tables, state.news)
        }
        let report = steering.withLock { $0.core.run(withMesh(tables), news, &$0.kernel) }
        record { $0.steered = report }
        filters.startSweeps()
        return report.problems
    }

    private func withMesh(_ tables: OverlayTables) -> OverlayTables {
        var tables = tables
        if let path = NamespacePath(settings.path(of: .network(.mesh))) { tables.addMesh(in: path) }
        tables.addRouters { NamespacePath(settings.path(of: .network($0))).map { ($0, 0) } }
        return tables
    }

    /// Stores an outcome and passes it on, under the lock, so that the newest one comes last.
    private func record(_ outcome: (inout State) -> Void) {
        state.withLock { state in
            let old = (state.problems, state.steered.lagging)
            outcome(&state)
            let new = (state.problems, state.steered.lagging)
            if new != old { observer(new.0, new.1) }
            guard state.tables.hasPorts(of: state.built.tables),
                let ports = ServedPorts(state.tables, problems: new.0)
            else { return }
            served.continuation.yield(ports)
        }
    }

    /// Runs code that waits for the kernel outside of Swift's own threads.
    func onThread<Value: Sendable>(
        _ body: @escaping @Sendable () throws(OverlayProblem) -> Value
    ) async -> Result<Value, OverlayProblem> {
        await withCheckedContinuation { continuation in
            do throws(SystemError) {
                _ = try PinnedThread(name: "waggle-overlay") {
                    do throws(OverlayProblem) {
                        continuation.resume(returning: .success(try body()))
                    } catch {
                        continuation.resume(returning: .failure(error))
                    }
                }
            } catch {
                let problem = OverlayProblem(.node, "\(error)")
                continuation.resume(returning: .failure(problem))
            }
        }
    }
}
