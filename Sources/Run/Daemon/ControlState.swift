import Base
import Configuration
import Containers
import HTTPAPI
import LinuxSystem
import Logging
import NameServer
import Names
import Waiting

/// The node's state on the control thread, and the only place where it changes.
///
/// `Registry` and `SandboxKeeper` decide; this makes their decisions durable, executes them and
/// publishes the names. Every change is checked, written to disk, applied and published, in this order.
/// A change that fails leaves everything as it was.
struct ControlState: ~Copyable {
    /// The reason why a command fails, as the API tells it.
    enum Failure: Error {
        case refused(RegistryError)
        /// The system does not have what the request names, or does not give it; one line with advice.
        case system(String)
        /// The state directory could not store the change.
        case notDurable(SystemError)

        var status: Int {
            switch self {
            case .refused(let error):
                switch error.kind {
                case .invalid: 400
                case .conflict: 409
                case .notFound: 404
                }
            case .system: 409
            case .notDurable: 503
            }
        }

        var message: String {
            switch self {
            case .refused(let error): "\(error)"
            case .system(let message): message
            case .notDurable(let error) where error.isDiskFull:
                "state directory: \(error); free space there and try again; nothing was changed"
            case .notDurable(let error):
                "state directory: \(error); see the daemon's log; nothing was changed"
            }
        }
    }

    /// Of the watch on the machine's resolv.conf.
    static let upstreamsToken = ContainerWatch.otherTokens

    private let layout = PassedByAddress()
    let logger: Logger
    let startedAt: Moment
    var configuration: Configuration
    var registry: Registry
    var keeper: SandboxKeeper
    var saved: RegistryLog
    let server: NameServer
    /// nil when no query is logged.
    let queryLog: QueryLogWriter?
    var host: ContainerHost
    var publication = Publication()
    var upkeep = EndpointUpkeep()
    var gossip = GossipState()
    var waiters = Waiters()
    /// Nil unless virtual addresses that were added by hand are balanced.
    var handmade: Watched<HandmadeServices>?

    // MARK: Changes

    /// What happens to a change that the disk refuses.
    enum Durability {
        /// It fails, as that of a command does.
        case required
        /// It is stored later, with others: what a container does cannot be refused.
        case eventual
    }

    /// Checks a change and makes it.
    mutating func commit(_ change: Change, _ durability: Durability = .required) throws(Failure) {
        try check(change)
        try save([change], durability)
    }

    private func check(_ change: Change) throws(Failure) {
        do throws(RegistryError) {
            try registry.check(change)
        } catch {
            throw .refused(error)
        }
    }

    /// Makes changes that were checked durable, and applies them as one.
    mutating func save(_ changes: [Change], _ durability: Durability = .required) throws(Failure) {
        do throws(SystemError) {
            switch durability {
            case .required: try saved.append(changes)
            case .eventual: saved.appendLater(changes)
            }
        } catch {
            logger.error(
                "cannot store a change in the state directory",
                metadata: ["error": "\(error)"]
            )
            throw .notDurable(error)
        }
        follow(registry.apply(checked: changes, at: Clock.now()))
        rewriteIfDue()
    }

    /// Takes up the effect of a change.
    mutating func follow(_ effect: Effect) {
        tellKeeper(effect)
        runKeeper()
        show(effect)
    }

    private mutating func tellKeeper(_ effect: Effect) {
        for name in effect.closedSandboxes {
            if let slot = keeper.sandboxes[name]?.slot { publication.remove(slot: slot) }
        }
        keeper.handle(.applied(effect), at: Clock.now())
    }

    private mutating func show(_ effect: Effect) {
        if effect.openedSandboxes.contains(where: \.place.isExposed) {
            ContainerReview.review(.machine, &self)
        }
        publish(effect)
        tell(.applied(effect))
        let now = Clock.now()
        upkeep.reviews.noteChange(at: now)
        for own in effect.ownEndpoints {
            upkeep.checks.follow(own.id, registry.endpoints[own.id], at: now)
        }
    }

    /// Lets queries and waiting requests see a change.
    mutating func publish(_ effect: Effect) {
        publication.publish(effect, of: registry, keeper, to: server)
        showHandmade(effect.networks)
        waiters.notify()
    }

    /// Removes what has ended by itself, in one step.
    ///
    /// When the disk refuses, it goes all the same: what is dead must not be answered, and the next
    /// start finds it dead again. The keeper's outputs are left to the caller.
    mutating func drop(_ changes: [Change], because reason: String) {
        if changes.isEmpty { return }
        for change in changes {
            // Each task's resolver ends with its process, and the task's end is logged.
            if case .removeSandbox(let name) = change, registry.sandboxes[name]?.owner != nil {
                continue
            }
            logger.info("removed", metadata: ["what": "\(change.subject)", "why": "\(reason)"])
        }
        saved.appendLater(changes)
        let effect = registry.apply(checked: changes, at: Clock.now())
        tellKeeper(effect)
        show(effect)
        rewriteIfDue()
    }

    /// Starts to rewrite the log if needed; `wake` continues step by step.
    mutating func rewriteIfDue() { saved.beginRewriteIfDue(registry, logger) }

    // MARK: Commands

    /// Adds a sandbox for a command; its sockets are open when this returns.
    ///
    /// The same request again changes nothing. `mayReplace`: whether it may change the sandbox that has its name and place.
    mutating func add(
        _ request: SandboxRequest,
        mayReplace: Bool = false,
        _ durability: Durability = .required
    ) throws(Failure) {
        var sandbox: Sandbox
        do throws(SystemError) {
            sandbox = try RequestMapping.sandbox(request, origin: .command)
        } catch {
            throw .system("sandbox \(request.name): \(error); specify the id of a running process")
        }
        if let old = registry.sandboxes[sandbox.name], old.origin == .command, old.owner == nil,
            old.place == sandbox.place
        {
            // What the engine needs was found out at the first time.
            if !request.redirect, sandbox.redirect { sandbox.redirect = old.redirect }
            if old == sandbox { return }
            if mayReplace, old.redirect == sandbox.redirect, old.files == sandbox.files {
                try check(.replaceSandbox(sandbox))
                try HandmadeOverlays.useOverlays(among: sandbox.networks, &self)
                return try save([.replaceSandbox(sandbox)], durability)
            }
        }
        try check(.addSandbox(sandbox))
        if sandbox.owner == nil { try HandmadeOverlays.useOverlays(among: sandbox.networks, &self) }
        keeper.handle(.add(sandbox), at: Clock.now())
        if let problem = runKeeper() {
            let subject = problem.kind == .file ? "" : "sandbox \(request.name): "
            throw .system("\(subject)\(problem)")
        }
        do throws(Failure) {
            try save([.addSandbox(sandbox)], durability)
        } catch {
            keeper.handle(.withdraw(sandbox.name), at: Clock.now())
            runKeeper()
            throw error
        }
    }

    /// Adds endpoints for a command, all or none; returns their ids.
    ///
    /// `EndpointAddition` says what becomes of those that exist already.
    mutating func add(
        _ requests: [EndpointRequest],
        mayReplace: Bool = false
    ) throws(Failure) -> [String] {
        let now = Clock.now()
        var endpoints: [Endpoint] = []
        endpoints.reserveCapacity(requests.count)
        var held: [Int32] = []
        defer {
            for pid in held { keeper.handle(.release(pid), at: now) }
            runKeeper()
        }
        for request in requests {
            do throws(SystemError) {
                endpoints.append(
                    try RequestMapping.endpoint(
                        request,
                        id: RequestMapping.freshID(),
                        origin: .command,
                        startTime: nil,
                        at: now
                    )
                )
            } catch {
                throw Self.refusal(of: request, .init(error))
            }
            guard case .pid(let number) = request.tie else { continue }
            keeper.handle(.hold(Int32(number)), at: now)
            if let problem = runKeeper() { throw Self.refusal(of: request, problem) }
            held.append(Int32(number))
        }
        ContainerReview.markContainers(among: &endpoints, self)
        var addition: EndpointAddition
        do throws(RegistryError) {
            let all = zip(endpoints, requests).map {
                EndpointAddition.Request($0, hasID: $1.id != nil)
            }
            addition = try EndpointAddition(all, mayReplace: mayReplace, in: registry)
        } catch {
            throw .refused(error)
        }
        try HandmadeOverlays.placeOnOverlays(&addition.added, &self)
        try save(addition.changes)
        return addition.ids
    }

    private static func refusal(
        of request: EndpointRequest,
        _ problem: SandboxKeeper.Problem
    ) -> Failure {
        let advice =
            problem.kind == .noDescriptors ? problem.advice : "specify the id of a running process"
        return .system("endpoint \(request.name): \(problem.error); \(advice)")
    }

    /// Removes a stored object that the configuration file has displaced; false if the change means none.
    mutating func removeDisplaced(by change: Change) throws(Failure) -> Bool {
        guard saved.displaced.isRemoved(by: change) else { return false }
        do throws(SystemError) { try saved.removeDisplaced(by: change, beside: registry) } catch {
            throw .notDurable(error)
        }
        waiters.notify()
        return true
    }

    mutating func renew(_ id: String) throws(Failure) {
        guard let endpoint = registry.endpoints[id] else { throw .refused(.noEndpoint(id)) }
        guard case .timeToLive(let seconds, _) = endpoint.tie else {
            throw .refused(.notRenewable(id))
        }
        let until = Clock.now().advanced(milliseconds: UInt64(seconds) * 1000)
        try commit(.renewEndpoint(id, until: until))
    }

    // MARK: Time

    mutating func nextWake(at now: Moment) -> Moment? {
        let hasWork = saved.isBeingRewritten
        let moments = [
            hasWork ? now : nil, registry.nextWake(), keeper.nextWake?.moment, waiters.nextWake,
            host.upstreams.due, upkeep.awaited.nextWake, gossip.tables.nextWake, saved.nextCatchUp,
            saved.nextFlush, upkeep.checks.nextWake(), upkeep.reviews.nextWake, gossip.burst.endsAt,
        ]
        return moments.compactMap { $0 }.min()
    }

    mutating func wake(at now: Moment) {
        if let due = saved.nextFlush, due <= now { saved.flush(logger) }
        saved.continueRewrite(registry, logger)
        if saved.nextCatchUp != nil { rewriteIfDue() }
        let expired = registry.expiredEndpoints(at: now)
        drop(expired.map { .removeEndpoint($0) }, because: "its TTL has expired")
        let forgotten = registry.forgetEmptyServices(at: now)
        if !forgotten.networks.isEmpty { follow(forgotten) }
        waiters.wake(at: now)
        keeper.wakeIfDue(at: now)
        runKeeper()
        if let due = host.upstreams.due, due <= now { rereadHostUpstreams() }
        if let due = upkeep.awaited.nextWake, due <= now { lookForAddresses(at: now) }
        for subject in upkeep.reviews.takeDue(of: registry, at: now) {
            ContainerReview.review(subject, &self)
        }
        upkeep.checks.wake(at: now)
        CheckRunner.runChecks(&self)
        wakeGossip(at: now)
    }

    /// Takes the events of descriptors, by their tokens.
    mutating func take(_ tokens: [UInt64]) {
        let events = ContainerWatch.events(of: tokens)
        CheckRunner.takeProbes(events.others, &self)
        if !events.endedProcesses.isEmpty {
            keeper.handle(.ended(events.endedProcesses), at: Clock.now())
            runKeeper()
        }
        if events.hasNewMounts {
            let places = registry.sandboxes.values.map { $0.place }
            let namespaces = ContainerWatch.namespaces(at: places)
            keeper.handle(.mounted(namespaces), at: Clock.now())
            runKeeper()
        }
        if events.others.contains(Self.upstreamsToken) {
            host.upstreams.takeEvents(at: Clock.now())
        }
    }

    /// Closes everything; redirect rules of sandboxes stay for the next start.
    mutating func close() {
        saved.flush(logger)
        waiters.resumeAll()
        gossip.readers.endAudits(nil)
        server.stop(keepsReading: !host.store.isCertain)
        queryLog?.stop()
    }
}

extension Change {
    /// The object of the change, for the log.
    fileprivate var subject: String {
        switch self {
        case .addSandbox(let sandbox), .replaceSandbox(let sandbox): "sandbox \(sandbox.name)"
        case .removeSandbox(let name): "sandbox \(name)"
        case .addEndpoints(let list): "\(list.count) endpoints"
        case .removeEndpoint(let id), .drainEndpoint(let id), .undrainEndpoint(let id),
            .setHealth(let id, _),
            .renewEndpoint(let id, _):
            "endpoint \(id)"
        case .attach(let name, _, _), .detach(let name), .setOverlay(let name, _): "network \(name)"
        }
    }
}
