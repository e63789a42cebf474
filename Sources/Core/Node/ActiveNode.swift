package import Base
import DequeModule
package import SwarmCore

/// What runs while a node is in a swarm: its session with the leader, its tasks and its networks.
///
///     connection <─> NodeSession ─ changes ─> orders ─> Work <─> container engine
///                         ^                     │  ^      │
///                         └───── reports ───────│──┴──────┘
///                                               └─> NetworkUpkeep <─> kernel, gossip
///
/// Orders are stored before they are carried out, and statuses before they are reported, so the
/// node goes on after a restart without a manager. Both wait for the end of the turn, which stores
/// everything at once. The session and the networks go on during a write, so a slow disk costs no
/// heartbeat. A manager has a session too, perhaps with itself.
package struct ActiveNode: ~Copyable {
    package enum Input: Sendable {
        case session(NodeSession.Input)
        /// A problem with the node's certificate; nil if it is solved.
        case trouble(Complaint?)
        /// The manager has read everything on the connections that were closed.
        case closed
        case work(Work.Input)
        case network(NetworkUpkeep.Input)
        /// The answer to `look`.
        case facts(NodeFacts)
        /// The answer to each output that stores something, with the reason if it has failed.
        case stored(NodeFault?)
    }

    package enum Output: Sendable {
        /// For the connection to managers, which ignores what does not concern it.
        case link(NodeSession.Output)
        case storeSwarm(Welcome)
        case storeTasks(Assignment)
        /// Add the changes and then the statuses to the stored tasks; the assignment has both.
        case storeChanges([AssignmentChange], [TaskStatusReport], Assignment)
        /// Store the swarm and the tasks again.
        case storeAll(NodeOrders)
        /// The orders for the following steps and jobs.
        case publish(NodeOrders)
        /// Anything that is not for managers.
        case work(Work.Output)
        case network(NetworkUpkeep.Job)
        case look
        case log(NodeLog)
    }

    /// What has changed in this turn.
    private struct Turn {
        var hasSwarm = false
        var changes: [AssignmentChange] = []
        var hasOrders = false
        var work: [Work.Output] = []

        var hasTasks: Bool { !changes.isEmpty }
        var isEmpty: Bool { !hasSwarm && !hasTasks && !hasOrders && work.isEmpty }
    }

    /// What a turn does once its orders are stored.
    private struct Effects {
        var orders: NodeOrders
        var hasOrders: Bool
        var outputs: [Output] = []
        var inputs: [NodeSession.Input] = []
    }

    private static let lookMilliseconds: UInt64 = 1_000

    private var layout = PassedByAddress()
    /// Nil for a node that only removes its containers.
    private var member: Member?
    private var session: NodeSession
    /// Nil without a container engine.
    private var work: Work?
    private var network: NetworkUpkeep
    private var orders: NodeOrders
    private var storage = OrderStorage()
    private var turn = Turn()
    /// The orders that are carried out, and the effects that wait for a write.
    private var stored: (orders: NodeOrders, next: Effects?)
    /// Why the container engine cannot be used.
    private(set) var engineProblem: String?
    /// Whether managers do not know the node's description yet.
    private var isNew: Bool
    private var nextLook: Moment
    private var outputs = Deque<Output>()
    /// Since when the leader does not list this node among the managers, in an open session.
    private(set) var unlistedSince: Moment?
    /// Whether the leader may not have read yet that the node leaves, or that its engine has stopped.
    private(set) var isTelling = false
    private var lastLook = LastLook.none

    /// The look before the daemon stops.
    private enum LastLook { case none, open, foundProblem }

    /// The node, if it has told its managers at the last look that it cannot run tasks.
    var stoppedNode: NodeID? { lastLook == .foundProblem ? member?.id : nil }

    init(
        _ member: Member,
        _ orders: NodeOrders,
        runsTasks: Bool,
        isNew: Bool,
        seed: UInt64,
        at now: Moment
    ) {
        self.member = member
        self.orders = orders
        stored = (orders, nil)
        self.isNew = isNew
        session = NodeSession(
            managers: Self.managers(of: member, orders),
            address: member.host.map { "\($0)" } ?? "",
            seed: seed,
            at: now
        )
        var rules = Work.Rules()
        rules.confirmsDrains = true
        work = runsTasks ? Work(rules) : nil
        network = NetworkUpkeep(member, runsTasks: runsTasks)
        nextLook = now
        work?.handle(.earlyStarts(orders.assignment?.earlyStarts ?? [:]), at: now)
        if let tasks = orders.assignment?.allTasks { work?.handle(.assigned(tasks), at: now) }
        work?.handle(.drains(orders.assignment?.drains ?? []), at: now)
        collect(at: now)
    }

    /// Creates a node without a session, which only removes its containers.
    init(removing runsTasks: Bool, at now: Moment) {
        member = nil
        orders = NodeOrders()
        stored = (NodeOrders(), nil)
        isNew = false
        session = NodeSession(managers: [], address: "", seed: 0, at: now)
        session.handle(.leave, at: now)
        work = runsTasks ? Work() : nil
        network = NetworkUpkeep(nil, runsTasks: false)
        nextLook = .distantFuture
    }

    // MARK: For the lifecycle

    /// The managers that the node knows, such as `10.0.0.1:2377`.
    var managers: [String] { session.managers }
    /// The address that the node has started with.
    var address: String? { member?.address }
    var isConnected: Bool { session.isOpen }
    var trouble: Complaint? { orders.trouble }
    var removal: Complaint? { orders.removal }
    var hasAssignment: Bool { stored.orders.assignment != nil }
    /// Whether it is known if the node can run tasks.
    var isSettled: Bool { network.isSettled }

    /// Why containers of the swarm may be left; nil if none is.
    var leftover: String? {
        switch work {
        case .some(let work): work.isEmpty ? nil : engineProblem ?? "the container engine is slow"
        case .none: nil
        }
    }

    /// What is being tried again.
    var retries: [RetriedStep] {
        var all = network.retries(orders.assignment ?? Assignment())
        if let problem = storage.problem {
            all.append(RetriedStep(subject: "orders", problem: problem))
        }
        switch work {
        case .some(let work):
            all += work.retries.map {
                RetriedStep(
                    subject: "\($0)",
                    problem: Problem(.step, Complaint(sentence: $1), task: $0)
                )
            }
        case .none: break
        }
        return all
    }

    func hasExpired(at now: Moment) -> Bool { session.hasExpired(at: now) }

    mutating func lookSoon(at now: Moment) { if member != nil { nextLook = now } }

    /// Starts the time again in which the leader has to list this manager.
    mutating func noteListing(at now: Moment) { if unlistedSince != nil { unlistedSince = now } }

    /// Tells the leader that the node leaves, and ends the session.
    mutating func sayFarewell(at now: Moment) {
        isTelling = session.isOpen
        handle(.session(.leave), at: now)
    }

    /// Looks once more before the daemon stops: managers wait for a node whose engine has stopped first.
    mutating func prepareStop() {
        guard session.isOpen, work != nil, !isTelling else { return }
        lastLook = .open
        isTelling = true
        outputs.append(.look)
    }

    private static func managers(of member: Member, _ orders: NodeOrders) -> [String] {
        var known = orders.swarm?.managers.map(\.address) ?? []
        if known.isEmpty { known = member.managers }
        // After a recovery it may be the only one, and at another address.
        if member.isManager, !known.contains(member.address) { known.append(member.address) }
        return known
    }

    // MARK: Engine

    mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .session(let input): session.handle(input, at: now)
        case .trouble(let reason):
            orders.trouble = reason
            turn.hasOrders = true
        case .closed: isTelling = false
        case .stored(let fault):
            if let line = storage.end(fault, at: now) { outputs.append(.log(line)) }
            proceed(at: now)
        case .work(let input):
            if case .connected = input {
                engineProblem = nil
                network.noteEngine()
                lookSoon(at: now)
            } else if case .disconnected(let problem) = input {
                engineProblem = problem
                lookSoon(at: now)
            }
            work?.handle(input, at: now)
        case .network(let input):
            if case .ended(.prepare, _) = input { lookSoon(at: now) }
            for log in network.handle(input, at: now) { outputs.append(.log(log)) }
            for job in network.admissions(at: now) { outputs.append(.network(job)) }
            for (task, text) in network.notes(orders.assignment) {
                work?.handle(.noted(task, problem: text), at: now)
            }
        case .facts(var facts):
            network.isBlocked = facts.problem != nil
            // A task that is not stored would be stopped at the next start of the daemon.
            if facts.problem == nil, lastLook != .open { facts.problem = storage.problem?.text }
            if let addresses = facts.addresses { network.noteTunnel(mtu: addresses.tunnelMTU) }
            if let description = facts.description(isNew: isNew) {
                session.handle(.described(description), at: now)
            }
            guard lastLook == .open else { break }
            lastLook = .none
            isTelling = facts.problem != nil && session.isOpen
            guard isTelling else { break }
            lastLook = .foundProblem
            session.handle(.close, at: now)
        }
        collect(at: now)
    }

    /// Does what is due, and ends the turn.
    mutating func wake(at now: Moment, calendar: Timestamp) {
        if nextLook <= now {
            nextLook = now.advanced(milliseconds: Self.lookMilliseconds)
            outputs.append(.look)
        }
        if let line = storage.noteTime(now) { outputs.append(.log(line)) }
        session.wakeIfDue(at: now)
        work?.wakeIfDue(at: now)
        collect(at: now)
        commit(at: now, calendar: calendar)
        for job in network.jobs(stored.orders, at: now) { outputs.append(.network(job)) }
    }

    var nextWake: Moment {
        if !turn.isEmpty, !storage.isBusy { return .zero }
        let next = min(
            session.nextWake?.moment ?? .distantFuture,
            nextLook,
            network.nextWake,
            storage.nextAttempt
        )
        switch work {
        case .some(let work): return min(next, work.nextWake?.moment ?? .distantFuture)
        case .none: return next
        }
    }

    mutating func next() -> Output? { outputs.popFirst() }

    // MARK: A turn

    private mutating func collect(at now: Moment) {
        while let output = session.next() { take(output, at: now) }
        for task in network.confirmations(at: now) { session.handle(.confirm(task), at: now) }
        while let output = session.next() { take(output, at: now) }
        while let output = work?.next() { turn.work.append(output) }
        network.note(hasLeader: session.isOpen, at: now)
        if !session.isOpen { unlistedSince = nil }
    }

    private mutating func take(_ output: NodeSession.Output, at now: Moment) {
        switch output {
        case .welcome(let welcome):
            if welcome != orders.swarm { turn.hasSwarm = true }
            orders.swarm = welcome
            let isListed = welcome.managers.contains { $0.node == member?.id }
            unlistedSince = isListed ? nil : unlistedSince ?? now
        case .assign(let change): assign(change, at: now)
        case .settled(let number): work?.handle(.reported(number), at: now)
        case .isolated(let isIsolated):
            orders.isIsolated = isIsolated
            turn.hasOrders = true
            work?.handle(.isolated(isIsolated), at: now)
        case .removed(let reason):
            orders.removal =
                Complaint(
                    "\(reason)",
                    fix: "run \"docker swarm leave --force\" here, then it can join again"
                )
            outputs.append(
                .log(
                    NodeLog(
                        .warning,
                        "this node stops all of its tasks",
                        why: orders.removal?.description
                    )
                )
            )
            var nothing = AssignmentChange()
            nothing.isComplete = true
            assign(nothing, at: now)
        case .trouble(let reason):
            orders.trouble = reason
            turn.hasOrders = true
        case .leaving(let task): return network.note(task, at: now)
        case .drained(let task, let isConfirmed):
            work?.handle(.drained(task, isConfirmed: isConfirmed), at: now)
            return
        // A node that can carry out nothing has to be down, so that its tasks are replaced.
        case .send(.beat), .send(.hello): if storage.isHanging { return }
        case .connect, .detour, .send, .close, .renew, .renewed, .answerCall: break
        }
        outputs.append(.link(output))
    }

    private mutating func assign(_ change: AssignmentChange, at now: Moment) {
        var assignment = orders.assignment.take() ?? Assignment()
        assignment.apply(keepingReports: change)
        orders.assignment = assignment
        turn.changes.append(change)
        if change.isComplete || !change.services.isEmpty {
            work?.handle(.earlyStarts(assignment.earlyStarts), at: now)
        }
        work?.handle(
            change.isComplete
                ? .assigned(change.tasks) : .changed(change.tasks, deleted: change.removed),
            at: now
        )
        if change.isComplete || !change.drains.isEmpty {
            work?.handle(.drains(assignment.drains), at: now)
        }
    }

    /// Ends the turn, unless the one before is still being stored.
    private mutating func commit(at now: Moment, calendar: Timestamp) {
        if storage.isBusy { return }
        let isRetry = storage.takeAttempt(at: now)
        if !turn.isEmpty { stored.next = endTurn(at: now, calendar: calendar) }
        if isRetry { storage.add(.storeAll(orders)) }
        proceed(at: now)
        collect(at: now)
    }

    /// Adds the writes for what the turn has changed.
    private mutating func endTurn(at now: Moment, calendar: Timestamp) -> Effects {
        let done = turn
        turn = Turn()
        var report: (number: UInt64, statuses: [TaskStatusReport])?
        for case .report(let number, let reports) in done.work {
            let statuses = reports.map { $0.stamped(calendar, at: now) }
            // After a restart, the containers that run are found by these statuses.
            orders.assignment?.note(statuses)
            // An earlier batch of this turn has timed out, and this one repeats it.
            report = (number, statuses)
        }
        if done.hasSwarm, let swarm = orders.swarm { storage.add(.storeSwarm(swarm)) }
        if let assignment = orders.assignment {
            if done.changes.contains(where: \.isComplete) {
                storage.add(.storeTasks(assignment))
            } else if done.hasTasks || report != nil {
                storage.add(.storeChanges(done.changes, report?.statuses ?? [], assignment))
            }
        }
        let hasOrders = done.hasSwarm || done.hasTasks || done.hasOrders
        var effects = Effects(orders: orders, hasOrders: hasOrders)
        if hasOrders || report != nil { effects.outputs.append(.publish(orders)) }
        for output in done.work {
            switch output {
            case .report: break
            case .attach(let requests): effects.inputs.append(.attached(requests))
            case .drain(let task): effects.inputs.append(.drain(task))
            case .begin(let id, let step, var task):
                // Managers do not send back what the node has reported, such as its container.
                if task?.isAttachment == false, let status = work?.status(of: id.task) {
                    task?.status = status
                }
                effects.outputs.append(.work(.begin(id, step, task)))
            case .list, .survey, .cancel, .standalone: effects.outputs.append(.work(output))
            }
        }
        if let report { effects.inputs.append(.report(report.number, report.statuses)) }
        return effects
    }

    /// Begins the next write; after the last one, passes on the turn's steps and reports.
    private mutating func proceed(at now: Moment) {
        if let write = storage.takeWrite(at: now) { outputs.append(write) }
        guard !storage.isBusy, let effects = stored.next.take() else { return }
        stored.orders = effects.orders
        if effects.hasOrders { network.noteOrders() }
        outputs += effects.outputs
        for input in effects.inputs { session.handle(input, at: now) }
    }
}
