import SwarmCore
import Base
import Configuration
import GossipNode
import HTTPAPI
import LinuxSystem
import Logging
import Names
import Node
import NodeRuntime
import Synchronization
import Waiting

/// The daemon's gossip: that of the configuration, which a swarm replaces while it lasts.
///
/// A member of a swarm calls `enter` before it adds sandboxes and endpoints of tasks, and again with
/// each change of keys or managers.
actor GossipControl {
    /// The members through which a node with a new id joins again.
    private static let seedsMax = 8
    private static let reviewPause = Duration.seconds(3)

    nonisolated let loop: ControlLoop
    /// Changes whenever the members or their notes may have.
    nonisolated let memberNews = Watched(())
    nonisolated private let note = Mutex(GossipNote(ports: .starting))
    private let logger: Logger
    nonisolated private let running = Mutex<GossipService?>(nil)
    /// The swarm whose gossip runs.
    private var swarm: SwarmGossip?
    /// Whether the node is known to be in no swarm, so that it enters the next one as a new node.
    private(set) var isOutside = false
    private var lastChange: Task<Void, any Error>?
    private var nextReview: Task<Void, any Error>?
    /// The address that gossip on all addresses has advertised, when the machine last had it.
    private var advertised: IPAddress?

    init(loop: ControlLoop, logger: Logger) {
        self.loop = loop
        self.logger = logger
    }

    /// The gossip that runs now; nil without any.
    nonisolated var service: GossipService? { running.withLock { $0 } }

    /// Changes what this node tells the members of its swarm, also in later runs of its gossip.
    nonisolated func announce(_ change: (inout GossipNote) -> Void) {
        note.withLock { note in
            let old = note
            change(&note)
            if note != old { show(note) }
        }
    }

    nonisolated private func show(_ note: GossipNote) {
        service?.announce(note)
        memberNews.publish(())
    }

    /// Starts the configured gossip, if there is one.
    func begin() async throws {
        try await inTurn { try await $0.startConfigured() }
    }

    /// Joins the nodes that only the new configuration names, since any join ends a `waggle leave`.
    nonisolated func reload(_ configuration: Configuration, after old: Configuration) {
        guard let service, !service.isOfSwarm, let settings = configuration.gossip else { return }
        let added = settings.join.filter { old.gossip?.join.contains($0) != true }
        if !added.isEmpty { service.seek(added) }
    }

    /// Replaces the gossip by that of a swarm; later calls change its keys, seeds and networks.
    ///
    /// Throws: `StartupError` if the address cannot be bound or no key is valid. The configured
    /// gossip then goes on.
    func enter(_ swarm: SwarmGossip) async throws {
        try await inTurn { try await $0.follow(swarm) }
    }

    /// Leaves the swarm's gossip and starts the configured one.
    func leave() async {
        // Only a daemon that ends refuses this, and then there is nothing to start.
        try? await inTurn { control in
            try await control.stop()
            control.swarm = nil
            control.announce { $0.ports = .starting }
            try await control.loop.perform { state in
                state.gossip.readers.backends = { _ in }
                state.forgetSwarm()
            }
            await control.restore()
        }
    }

    /// Ends gossip with the daemon.
    ///
    /// A member of a swarm does not leave, because its containers live on.
    func end(isLeaving: Bool) async {
        nextReview?.cancel()
        let service = running.withLock { $0.take() }
        await service?.end(isLeaving: isLeaving && !(service?.isOfSwarm ?? false))
    }

    /// Makes one change after the other: each waits for other nodes.
    func inTurn(
        _ change: @escaping @Sendable (isolated GossipControl) async throws -> Void
    ) async throws {
        let before = lastChange
        let task = Task {
            _ = await before?.result
            try await change(self)
        }
        lastChange = task
        try await task.value
    }

    // MARK: Changes

    private func startConfigured() async throws {
        isOutside = true
        let configuration = try await loop.perform { state in state.configuration }
        guard var settings = configuration.gossip else { return }
        let files = GossipFiles(directory: configuration.stateDirectory)
        var stored: StoredJoin?
        var warnings: [Complaint] = []
        do { stored = try StoredJoin(files) } catch { warnings = [error.complaint] }
        let findsAddress = settings.bind.address.isUnspecified && settings.advertise == nil
        if stored != nil || findsAddress { reviewLater() }
        if let old = stored {
            guard let join = old.current(for: settings) else { return await fail(old.lostAddress) }
            // If this fails, the next start finds the address by its subnet again.
            if join != old { try? join.write(to: files) }
            settings = join.applied(to: settings)
        }
        do { _ = try files.keys() } catch {
            // Without its keys, anyone could announce names.
            return await fail(GossipPlan.unreadableKeys(files, error))
        }
        var plan = try GossipPlan(configuration, settings)
        plan.warnings += warnings
        plan.earlierMembers = (stored == nil && settings.join.isEmpty ? [] : files.members()).map {
            .address($0)
        }.filter {
            !settings.join.contains($0)
        }
        advertised = plan.settings.advertised.map(\.address).flatMap {
            OwnAddress.isOwn($0) ? $0 : nil
        }
        do {
            try await start(plan, configuration)
        } catch let error as SystemError {
            let advice =
                error.isAddressInUse
                ? "stop the program that uses it or choose another gossip.bind"
                : "choose an address of this machine, or gossip: null"
            if settings.isExplicit {
                throw StartupError("gossip.bind: \(settings.bind): \(error); \(advice)")
            }
            // Gossip at the default address was not configured, so its failure is only a warning.
            await fail(Complaint("gossip is off: \(settings.bind): \(error)", fix: advice))
        }
    }

    private func reviewLater() {
        nextReview?.cancel()
        nextReview = Task {
            // No event says when a port in use is free, so one timer checks the addresses too.
            try await Task.sleep(for: Self.reviewPause)
            try await inTurn { if $0.isOutside { try await $0.review() } }
        }
    }

    /// Repeats a start that has failed, and follows the machine's addresses.
    private func review() async throws {
        guard let service else { return await restore() }
        let configuration = try await loop.perform { $0.configuration }
        guard let settings = configuration.gossip else { return }
        let stored = try? StoredJoin(GossipFiles(directory: configuration.stateDirectory))
        var lost: Complaint?
        if service.node.endpoint.address.isUnspecified {
            if settings.advertise == nil, hasOtherAddress(for: service) {
                return try await restart(service)
            }
        } else if let stored {
            let current = stored.current(for: settings)
            if let current, current != stored { return try await restart(service) }
            // Its sockets work again as soon as the address is back.
            if current == nil { lost = stored.lostAddress }
        } else {
            return
        }
        reviewLater()
        try await loop.perform { [lost] state in
            guard state.gossip.lostAddress?.complaint != lost else { return }
            if let lost { state.logger.warning("\(lost)") }
            state.gossip.lostAddress = lost.map { Problem(.gossip, $0) }
            state.waiters.notify()
        }
    }

    /// Whether the machine has lost the address that gossip on all addresses advertises, and has another.
    private func hasOtherAddress(for service: GossipService) -> Bool {
        guard let own = try? NetworkInterfaces.addresses() else { return false }
        let address = service.endpoint.address
        if own.contains(where: { $0.address == address }) {
            advertised = address
            return false
        }
        return advertised == address
            && OwnAddress.find(isV4Only: !service.node.endpoint.address.isV6, seeds: []) != nil
    }

    /// Starts gossip at the machine's new address; that run replaces this one for the members.
    private func restart(_ old: GossipService) async throws {
        logger.info(
            "gossip: this machine has another address",
            metadata: ["old": "\(old.endpoint.address)"]
        )
        let members = try await GossipNode.answer { old.node.members($0) }
        try await stop(isLeaving: false)
        await restore()
        seek(members)
    }

    private func seek(_ members: [MemberReport]) {
        let others = members.filter { !$0.isOwn }.compactMap(\.address)
        service?.seek(others.prefix(Self.seedsMax).map { .address($0) })
    }

    /// Starts the configured gossip of a daemon that runs, which does not end if that fails.
    func restore() async {
        do {
            try await startConfigured()
        } catch {
            await fail("gossip is off: \(error)")
        }
    }

    private func follow(_ new: SwarmGossip) async throws {
        let keys = try new.keyRing()
        if let swarm, let service, swarm.address == new.address, swarm.port == new.port {
            try await service.change(swarm.keyRing().changes(to: keys))
            service.seek(new.endpoints.filter { !swarm.endpoints.contains($0) })
            self.swarm = new
            return try await use(new)
        }
        let configuration = try await loop.perform { state in state.configuration }
        let wasConfigured = service?.isOfSwarm == false
        var plan = try GossipPlan(configuration, new, isReturning: !isOutside)
        plan.settings.meta += note.withLock { $0.bytes }
        // A node that has lost its address cannot say that it leaves; its next run replaces this one.
        try await stop(isLeaving: swarm == nil)
        try await use(new)
        do {
            try await start(plan, configuration)
            (swarm, isOutside) = (new, false)
            let files = GossipFiles(directory: configuration.stateDirectory)
            if files.hasJoined {
                logger.warning("gossip: the swarm replaces the cluster of 'waggle join'")
            }
            // A file that stays is not read while the node is in the swarm.
            try? StoredJoin.remove(from: files)
        } catch let error as SystemError {
            let advice =
                error.isAddressInUse
                ? "stop the program that uses it" : "give the node an address of this machine"
            let problem = Complaint(
                "gossip of the swarm: \(plan.settings.bind): \(error)",
                fix: advice
            )
            swarm = nil
            if wasConfigured {
                try await loop.perform { state in state.forgetSwarm() }
                await restore()
            } else {
                await fail(problem)
            }
            throw StartupError(problem.cause, fix: problem.fix)
        }
    }

    /// Starts gossip again under a new id, and joins the members that it had.
    private func replaceIdentity(of old: GossipService) async {
        do {
            try await inTurn { control in
                guard control.service === old else { return }
                let directory = try await control.loop.perform { $0.configuration.stateDirectory }
                try GossipFiles(directory: directory).replaceID()
                control.logger.warning(
                    "gossip: another machine had this node's id; it has a new one"
                )
                let members = try await GossipNode.answer { old.node.members($0) }
                if let swarm = control.swarm.take() {
                    try await control.follow(swarm)
                } else {
                    try await control.stop()
                    await control.restore()
                }
                control.seek(members)
            }
        } catch {
            logger.warning("gossip: cannot replace the node's id", metadata: ["why": "\(error)"])
        }
    }

    /// Gives the swarm's networks their ids, and attaches the node to those that it needs.
    private func use(_ swarm: SwarmGossip) async throws {
        try await change { $0.tunnel = swarm.tunnel ?? swarm.address }
        try await name(swarm.networks)
        let followed = Set(swarm.followed.compactMap { try? DomainName($0) })
        try await loop.perform { state in state.follow(state.registry.follow(swarm: followed)) }
    }

    private func start(_ plan: GossipPlan, _ configuration: Configuration) async throws {
        let service = try GossipService(
            plan,
            stateDirectory: configuration.stateDirectory,
            logger: logger
        ) { [loop] in (try? loop.later { state in state.followGossip() }) != nil }
        for warning in plan.warnings + plan.passing.complaints { logger.warning("\(warning)") }
        running.withLock { $0 = service }
        note.withLock { show($0) }
        try await loop.perform { [memberNews, weak self] state in
            state.gossip.readers.members = { memberNews.publish(()) }
            state.gossip.readers.replaceIdentity = { [weak self] in
                guard let self else { return }
                Task { await self.replaceIdentity(of: service) }
            }
            state.begin(service)
        }
    }

    /// Leaves the cluster and forgets the names of its other nodes.
    func stop(isLeaving: Bool = true) async throws {
        let service = running.withLock { $0.take() }
        memberNews.publish(())
        await service?.end(isLeaving: isLeaving)
        try await loop.perform { state in state.endGossip() }
    }

    private func fail(_ problem: Complaint) async {
        // Only a daemon that ends refuses this.
        try? await loop.perform { state in
            if state.gossip.problems.first?.complaint != problem {
                state.logger.warning("\(problem)")
            }
            state.gossip.plane = .failed
            state.gossip.problems = [Problem(.gossip, problem)]
        }
    }
}
