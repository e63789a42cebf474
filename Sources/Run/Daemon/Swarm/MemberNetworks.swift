import FoundationEssentials
import Routes
import NodeRuntime
import Tasks
import Agent
import Base
import Configuration
import DataPlane
import Gossip
import LinuxSystem
import Logging
import Names
import Node
import NodeStore
import Overlay
import SwarmCore
import Synchronization
import Waiting

/// Carries out the jobs of `NetworkUpkeep` with the data plane and gossip, and passes on their news.
final class MemberNetworks: Sendable {
    /// How long a new gateway bridge waits for an engine that starts with the machine.
    private static let engineTimeout = Duration.seconds(60)

    let tasks: TaskInterfaces
    let paths: PathMonitor
    let encryption: NodeEncryption
    private let node: RunningNode
    private let environment: LinuxMachine.Environment
    /// The data plane's restorations that were logged.
    private let restorations = Atomic(0)
    /// The last trial that was possible.
    private let trial = Mutex<(isRemapped: Bool, missing: MachineFeatures.Missing?)?>(nil)
    private let published = Mutex<[IPAddress]>([])
    private let trusted = Mutex<Set<IPAddress>?>(nil)
    private let knownClashes = Mutex<(all: [OverlayProblem], until: Moment)>(([], .zero))

    init(_ node: RunningNode, _ environment: LinuxMachine.Environment) {
        self.node = node
        self.environment = environment
        defer { readPublishedAddresses() }
        tasks = TaskInterfaces(node, environment)
        paths = PathMonitor(tasks.plane, node.orders, environment.logger)
        encryption = NodeEncryption(environment.folder, tasks.plane)
    }

    var plane: DataPlane { tasks.plane }
    var standalone: StandaloneContainers { tasks.standalone }
    var missingFeature: MachineFeatures.Missing? { trial.withLock { $0?.missing } }
    private var logger: Logger { environment.logger }
    /// It differs from those of other nodes, and stays when the node's address changes.
    private var meshKey: String { "mesh.\(node.id)" }

    func describe(_ description: inout NodeDescription) {
        encryption.describe(&description, at: node.member?.tunnel)
        description.isAloneWithoutKey =
            description.wireGuardProblem != nil
            && (node.orders.value.assignment?.peers.count ?? 2) <= 1
        description.dataPathAddress = node.member?.tunnel.map { "\($0)" }
        description.networkProblem = missingFeature.map { ($0.isOnlyMesh, "\($0.reason)") }
        description.publishedAddresses = published.withLock { $0 }
        description.zone = environment.external.value.map { ("\($0.zone)", $0.listen?.port ?? 53) }
        description.zoneAddress = environment.external.value?.listen?.address
        environment.settings.tasks.access.describe(&description)
        description.brokenPaths = Set(paths.broken.keys.map(\.node)).sorted().map { "\($0)" }
    }

    /// What does not work, beside the steps that `NetworkUpkeep` retries.
    func problems(isThorough: Bool) async -> [Problem] {
        let named = (node.orders.value.assignment ?? Assignment()).describe
        var all = await clashes(isThorough: isThorough).map { Problem(.subnets, named($0)) }
        if let missingFeature { all.append(Problem(.kernel, missingFeature.complaint)) }
        all += (plane.warnings.map(named) + tasks.relay.problems).map { Problem(.firewall, $0) }
        for taken in plane.takenPorts.prefix(20) {
            guard case .port(let port) = taken.subject else { continue }
            all.append(Problem(.port, taken.complaint, port: port.number))
        }
        if let own = node.member?.tunnel,
            let mix = node.orders.value.assignment?.familyProblem(at: own)
        {
            all.append(mix)
        }
        return all + paths.problems + tasks.gates.problems.map { Problem(.gate, $0) }
    }

    /// The networks that hide one of the machine's routes.
    ///
    /// A router has so many routes that they are not read for each request.
    func clashes(isThorough: Bool) async -> [OverlayProblem] {
        let known = knownClashes.withLock { $0 }
        if !isThorough, Clock.now() < known.until { return known.all }
        let all = await plane.clashes()
        knownClashes.withLock { $0 = (all, Clock.now().advanced(milliseconds: 10_000)) }
        return all
    }

    // MARK: News

    func run() async {
        if node.member == nil { return }
        defer {
            tasks.relay.close()
            plane.retire()
        }
        let post: @Sendable (NetworkUpkeep.Input) -> Void = { [node] in node.post(.network($0)) }
        await withDiscardingTaskGroup { [self] group in
            for await state in tasks.readiness.values() where state.isReady { break }
            group.addTask { await self.paths.run() }
            group.addTask {
                for await isRemapped in self.tasks.isRemapped.values() where isRemapped {
                    await self.tryFeatures()
                }
            }
            group.addTask { [node, environment] in
                await ManagerProbes.run(node.orders, node.calls) { closed in
                    environment.gossip.announce { $0.closedManagers = closed }
                }
            }
            group.addTask { [node, environment] in
                for await orders in node.orders.values() {
                    let lacksLeader = orders.isIsolated || orders.trouble != nil
                    environment.gossip.announce { $0.lacksLeader = lacksLeader }
                }
            }
            group.addTask { [environment, plane] in
                for await ports in plane.servedPorts {
                    environment.gossip.announce { $0.ports = PortNote(ports) }
                }
            }
            group.addTask { for await _ in self.environment.overlay.values() { post(.reloaded) } }
            group.addTask { await Self.watchUFW { post(.hostChanged) } }
            do throws(OverlayProblem) {
                try plane.watchContainers()
                let changes = try plane.hostChanges()
                // First what has changed before the watch began.
                post(.hostChanged)
                for await _ in changes { post(.hostChanged) }
            } catch {
                logger.warning(
                    "changes of the firewall are noticed only once a minute",
                    metadata: ["why": "\(error)"]
                )
            }
        }
    }

    /// Notices ufw's changes by its files, since iptables-legacy tells of none; ufw writes them before the rules.
    private static func watchUFW(_ changed: () -> Void) async {
        func dates() -> [Date?] {
            ["user.rules", "ufw.conf"].map {
                (try? FileManager.default.attributesOfItem(atPath: "/etc/ufw/\($0)"))?[
                    .modificationDate
                ] as? Date
            }
        }
        var (older, old) = (dates(), dates())
        while (try? await Task.sleep(for: .seconds(2))) != nil {
            let new = dates()
            if new != older { changed() }
            older = old
            old = new
        }
    }

    // MARK: Jobs

    func perform(_ job: NetworkUpkeep.Job) async throws -> [OverlayProblem]? {
        defer { logRestorations() }
        switch job {
        case .gossip(let wanted): try await environment.gossip.enter(wanted)
        case .isolate(let isIsolated): try await environment.gossip.isolate(isIsolated)
        case .leaveGossip: await environment.gossip.leave()
        case .prepare: try await prepare()
        case .steer(let backends):
            await plane.steer(gone: backends.gone, backends.write)
            try await trust(backends.trusted)
        case .update(let plan):
            try await update(plan)
            return plane.allProblems
        case .repair(let isWhole):
            readPublishedAddresses()
            if isWhole { try await lookAgain() }
            return await plane.repair(isWhole ? .all : .host)
        case .admit(let task): tasks.admit(task)
        }
        return nil
    }

    /// Tells the tables of a change; most jobs have none.
    private func trust(_ nodes: Set<IPAddress>) async throws {
        if trusted.withLock({ $0 == nodes }) { return }
        try await environment.gossip.change { $0.trustedNodes = nodes }
        trusted.withLock { $0 = nodes }
    }

    /// Repeats what may have failed or changed since the start.
    private func lookAgain() async throws {
        try await followTunnel()
        await prepareEncryption()
        await tryFeatures()
        storeGatewaySubnet()
        tasks.names.declareServices()
    }

    private var outboundPrefix: IPv6Prefix? {
        environment.overlay.value.outboundIPv6
            ? node.member.map { IPv6Prefix(swarm: "\($0.identity.cluster)") } : nil
    }

    /// Whether containers can reach nothing outside, although the node itself may by IPv6.
    var lacksWayOut: Bool {
        let routes = NetworkInterfaces.defaultRoutes()
        return outboundPrefix == nil && !routes.contains(where: \.isV4)
            && (!routes.isEmpty || node.member?.host?.isV6 == true)
    }

    private var publishedBlocks: [CIDR] {
        environment.overlay.value.published(beside: node.member?.host)
    }

    private func readPublishedAddresses() {
        guard let all = try? NetworkInterfaces.addresses() else { return }
        let own = OwnAddress.outer(all, first: node.member?.host)
        let blocks = publishedBlocks
        published.withLock {
            $0 = own.filter { address in blocks.contains { $0.contains(address) } }
        }
    }

    /// Repeats the trial until it has passed for the engine's kind of containers.
    private func tryFeatures() async {
        let isRemapped = tasks.isRemapped.value
        if trial.withLock({ $0?.isRemapped == isRemapped && $0?.missing == nil }) { return }
        let result = await onThread {
            Result { try MachineFeatures.missing(isRemapped: isRemapped) }
        }
        if case .success(let missing) = result { trial.withLock { $0 = (isRemapped, missing) } }
    }

    private func followTunnel() async throws {
        guard let address = node.member?.tunnel,
            let port = node.orders.value.swarm?.vxlanPort
        else { return }
        try await plane.setTunnel(address: address, port: UInt16(clamping: port))
    }

    private func prepareEncryption() async {
        await encryption.prepare { [node] in node.orders.value.assignment?.wireGuardPeers ?? [:] }
    }

    private func logRestorations() {
        let count = plane.restorations
        guard restorations.exchange(count, ordering: .relaxed) < count else { return }
        logger.warning("restored the firewall rules that another program had removed or changed")
    }

    private func update(_ plan: NodePlan) async throws {
        tasks.names.declareServices()
        if plane.tables.encryption.map({ $0.peers != plan.wireGuardPeers }) == true {
            _ = await plane.change { $0.encryption?.peers = plan.wireGuardPeers }
        }
        await tasks.limitPorts()
        await limitForwarding()
        if let gateway = plane.tables.gateway, case let prefix = outboundPrefix,
            gateway.prefix != prefix
        {
            _ = await plane.change { $0.gateway?.prefix = prefix }
        }
        try await join(plan.mesh)
        let isNew = plane.tables.containers.contains { container in
            plan.taskPorts[container.id].map { $0 != container.meshPorts } ?? false
        }
        guard isNew else { return }
        _ = await plane.change { tables in
            for place in tables.containers.indices {
                let id = tables.containers[place].id
                if let ports = plan.taskPorts[id] { tables.containers[place].meshPorts = ports }
            }
        }
    }

    /// Lets published ports answer on this node.
    private func join(_ mesh: RoutingMesh?) async throws {
        let (addresses, tables) = (publishedBlocks, plane.tables)
        if mesh == tables.mesh, addresses == tables.publishedAt { return }
        readPublishedAddresses()
        _ = await plane.setMesh(mesh, publishedAt: addresses)
        guard let mesh else { return }
        // Containers answer to this address.
        let interface = ContainerLeg(network: mesh.network.id, address: mesh.address)
        try await tasks.tellOthers(of: meshKey, [interface])
    }

    /// Tells the data plane whether a machine that is no router may become one.
    private func limitForwarding() async {
        let isLimited = environment.overlay.value.limitsForwarding
        if isLimited == plane.tables.limitsForwarding { return }
        _ = await plane.change { $0.limitsForwarding = isLimited }
    }

    // MARK: After each start

    private func prepare() async throws {
        let orders = node.orders.value
        tasks.names.declareServices()
        do {
            let known =
                (orders.assignment?.allTasks ?? []).map(\.containerTask)
                + standalone.byContainer.values.map(\.id)
            try tasks.folders.removeAll(but: known)
            try tasks.gates.names.removeAll(but: known)
        } catch {
            logger.warning(
                "cannot remove the secrets of earlier tasks",
                metadata: ["why": "\(error)"]
            )
        }
        async let trial: Void = tryFeatures()
        do {
            let hasRebooted = try await !plane.hasGateway()
            if hasRebooted { environment.gossip.announce { $0.ports = .booting } }
            try await makeGateway(besides: orders.swarm?.addressPools ?? [], isNew: hasRebooted)
            tasks.readiness.change { $0.isAdopting = true }
            try await adopt(node.orders.value, hasRebooted: hasRebooted)
            tasks.readiness.publish(.init(isReady: true))
        } catch {
            tasks.readiness.publish(.init(problem: NodeFault(error).complaint))
            throw error
        }
        await trial
        if lacksWayOut { logger.warning("\(MachineState.wayOutAdvice)") }
    }

    /// After a restart of the machine, the engine's bridges may not have their routes yet.
    private func makeGateway(besides pools: [CIDR], isNew: Bool) async throws {
        let former = try environment.folder.gatewaySubnet()
        var choice = GatewayChoice()
        if isNew {
            // Without a stored subnet, it is worth waiting for an engine that has no socket yet.
            choice = await environment.engine.gatewayChoice(
                within: Self.engineTimeout,
                waitsForSocket: former == nil
            )
            try Task.checkCancellation()
        }
        (choice.former, choice.swarmPools) = (former, pools)
        choice.configured = environment.overlay.value.gatewaySubnet
        let subnet = try await plane.makeGateway(choice, prefix: outboundPrefix).address.subnet
        if subnet == former { return }
        if let former, choice.configured == nil {
            logger.warning("the gateway bridge moved from \(former), which is in use, to \(subnet)")
        }
        storeGatewaySubnet()
    }

    private func storeGatewaySubnet() {
        guard let subnet = plane.tables.gateway?.address.subnet,
            subnet != (try? environment.folder.gatewaySubnet())
        else { return }
        do {
            try environment.folder.write(gatewaySubnet: subnet)
        } catch {
            logger.warning(
                "cannot store the gateway bridge's subnet",
                metadata: ["why": "\(error)"]
            )
        }
    }

    /// Tells the data plane of the containers that run; the interfaces of all others are removed.
    private func adopt(_ orders: NodeOrders, hasRebooted: Bool) async throws {
        await limitForwarding()
        try await followTunnel()
        await prepareEncryption()
        let assignment = orders.assignment ?? Assignment()
        var networks: [OverlayNetwork] = []
        var containers: [AttachedContainer] = []
        for (plan, container) in try await tasks.running(in: assignment) {
            try await tasks.tellOthers(of: "\(container.id)", container.legs)
            containers.append(container)
            networks += plan.networks.filter { new in !networks.contains { $0.id == new.id } }
        }
        // The node may have run before in this process, with other containers.
        try await environment.gossip.keepOwnPeers(of: containers.map { "\($0.id)" } + [meshKey])
        try await join(assignment.routingMesh)
        let mesh = hasRebooted ? nil : assignment.routingMesh?.network
        let kept = (networks + [mesh].compactMap { $0 }).map { "\($0.id)" }
        // The readers outlive the node, and must not keep its connection to the engine.
        try await environment.loop.perform { [post = node.post] state in
            var known: (records: Peers, peers: [OverlayID: [OverlayPeer]]) = ([:], [:])
            state.followBackends(kept: kept) {
                post(.network(.heard($0)))
            } destinations: { all, backends in
                guard let all else { return post(.network(.destinations(nil, backends))) }
                var peers: [OverlayID: [OverlayPeer]] = [:]
                for (network, records) in all {
                    guard let id = OverlayID(network) else { continue }
                    let isKnown = known.records[network] == records
                    peers[id] = isKnown ? known.peers[id] : records.compactMap { OverlayPeer($0) }
                }
                known = (all, peers)
                post(.network(.destinations(peers, backends)))
            }
        }
        let problems = await plane.replace(networks: networks, containers: containers)
        if let problem = problems.first(where: { $0.subject == .gateway }) { throw problem }
    }
}

extension OverlayPeer {
    /// Returns nil for a record that no container can have.
    fileprivate init?(_ record: PeerRecord) {
        guard let hardware = HardwareAddress(record.hardwareAddress)
        else { return nil }
        self.init(address: record.address, hardware: hardware, node: record.tunnelAddress)
    }
}
