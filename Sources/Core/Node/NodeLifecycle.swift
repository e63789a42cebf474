package import Base
import DequeModule
import SwarmCore

/// A node's part in a swarm: it creates, joins, continues, recovers and leaves one.
///
///     starting ─> inactive ─ create, join ─> worker <─ certificate ─> manager ─> recovering
///        ^  │         │  ^                      │                        │           │
///        │  │     restoring └───── leaving <────┴────────────────────────┘           │
///        │  └─> locked, failed                                                       │
///        └───── after restoring, unlocking and recovering ───────────────────────────┘
///
/// Commands and certificates only change the phase. The next step then follows from the phase and
/// from what runs, and begins when the previous one has ended. So commands may overlap in any way.
/// The daemon, the simulator and the benchmark drive this engine, and add no rules of their own.
package struct NodeLifecycle: ~Copyable, Engine {
    package internal(set) var phase = Phase.starting
    /// Why a node with a manager's certificate has no running manager.
    package internal(set) var problem: Complaint?
    /// The session, the tasks and the networks, while they run.
    var node: ActiveNode?
    /// The manager, while it runs.
    var manager: ManagerUpkeep?
    /// Whether a manager's log is stored.
    var hasLog = false
    var storage = MemberStorage()
    var addresses = AddressWatch()
    private(set) var tracker = ProblemTracker()
    var steps = Steps()
    var waiters: [Waiter] = []
    var pause: RestartPause
    /// Whether this node has a container engine.
    let runsTasks: Bool
    var generator: SeededGenerator
    /// This machine's date, and when it was read.
    private var calendar = (date: Timestamp.zero, at: Moment.zero)
    private var outputs = Deque<Output>()

    struct Steps {
        var count: StepID = 0
        var running: NodeStep?
        /// A step that failed is not repeated before.
        var notBefore = Moment.zero
        /// When the phase has to be looked at again without an input.
        var due = Moment.distantFuture
    }

    /// `seed`: a random number.
    package init(runsTasks: Bool, seed: UInt64, at now: Moment) {
        self.runsTasks = runsTasks
        generator = SeededGenerator(seed: seed)
        pause = RestartPause(at: now)
    }

    // MARK: Engine

    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        case .calendar(let time):
            let expected = calendar.date.advanced(
                by: .milliseconds(now.milliseconds(since: calendar.at))
            )
            calendar = (time, now)
            guard time.differs(from: expected, byOver: SwarmTime.tolerance) else { return }
            node?.handle(.session(.clockSet(by: time.duration(since: expected))), at: now)
            manager?.noteClockStep()
            return
        case .command(let id, let command): take(command, id, at: now)
        case .ended(let id, let result, let hasLog):
            guard id == steps.count, let step = steps.running.take() else { return }
            self.hasLog = hasLog
            finish(step, result, at: now)
        case .renewed(let identity, let role): renew(identity, role, at: now)
        case .stored(let fault): if let line = storage.note(fault, at: now) { put(.log(line)) }
        case .node(.facts(var facts)):
            // Managers retire the old root once each node has told them of its new certificate.
            if storage.problem == nil, storage.writes == 0 { storage.tls = facts.tls }
            (facts.tls, facts.problems) = (storage.tls, tracker.report)
            node?.handle(.facts(facts), at: now)
            tracker.note(retries, at: now)
            if tracker.beginObservation(at: now) { put(.observe) }
            if let seen = facts.addresses { follow(seen) }
        case .node(let input): node?.handle(input, at: now)
        case .observed(let found):
            tracker = problems
            tracker.endObservation(found)
        case .managerChanged: manager?.noteChange()
        case .manager(let view):
            let demotesOthers = waiters.contains { $0.goal == .alone }
            let isExpired = node?.hasExpired(at: now) == true
            let context = ManagerUpkeep.Context(
                time: calendar.date,
                demotesOthers: demotesOthers,
                isExpired: isExpired
            )
            for output in manager?.look(at: view, context, now) ?? [] { put(output) }
        case .managed(let number, let isDone): manager?.settle(number, isDone: isDone)
        }
        settle(at: now)
    }

    package mutating func wake(at now: Moment) {
        node?.wake(at: now, calendar: calendar.date)
        if demotionLimit <= now {
            steps.running = nil
            put(.cancel(steps.count))
            enter(.releasing, at: now)
        }
        if manager?.takeLook(at: now) == true { put(.lookAtManager) }
        let member = phase.command == nil ? phase.activeMember : nil
        if storage.takeAttempt(isPossible: member != nil, at: now), let member {
            put(.store(member))
        }
        settle(at: now)
    }

    package var nextWake: (moment: Moment, reason: WakeReason)? {
        var next = (
            moment: min(steps.due, storage.nextAttempt, demotionLimit), reason: WakeReason.lifecycle
        )
        for waiter in waiters { next.moment = min(next.moment, waiter.limit) }
        if let due = ask({ $0.nextWake }), due < next.moment { next = (due, .node) }
        if let due = manager?.nextLook, due < next.moment { next = (due, .manager) }
        return next.moment == .distantFuture ? nil : next
    }

    package mutating func next() -> Output? { outputs.popFirst() }

    /// Reads from the node that runs; optional chaining would consume it.
    func ask<Answer>(_ question: (borrowing ActiveNode) -> Answer?) -> Answer? {
        switch node {
        case .some(let node): question(node)
        case .none: nil
        }
    }

    mutating func put(_ output: Output) {
        if case .store = output { storage.writes += 1 }
        outputs.append(output)
    }

    mutating func log(_ level: NodeLog.Level, _ text: String, why: String? = nil) {
        put(.log(NodeLog(level, text, why: why)))
    }

    private mutating func settle(at now: Moment) {
        takeOutputs()
        steps.due = .distantFuture
        // A step may read or delete the file that is being written.
        while steps.running == nil, storage.writes == 0, advance(at: now) { takeOutputs() }
        if node == nil { tracker = ProblemTracker() }
        answerWaiters(at: now)
    }

    private mutating func takeOutputs() {
        while let output = node?.next() { put(.node(output)) }
    }

    // MARK: Steps

    /// Returns false, so that `advance` can end with it.
    mutating func begin(_ step: NodeStep) -> Bool {
        steps.count += 1
        steps.running = step
        put(.begin(steps.count, step))
        return false
    }

    /// Whether a moment has come; if not, the phase is looked at again then.
    mutating func isDue(_ moment: Moment, at now: Moment) -> Bool {
        if now < moment { steps.due = min(steps.due, moment) }
        return moment <= now
    }

    /// Changes the goal, which ends a request to managers.
    mutating func interrupt(for new: Phase) {
        if steps.running?.isCancellable == true {
            steps.running = nil
            put(.cancel(steps.count))
        }
        steps.notBefore = .zero
        problem = nil
        phase = new
    }

    // MARK: Addresses

    private mutating func follow(_ seen: MachineAddresses) {
        guard phase.command == nil, let old = phase.activeMember, old.address == ask({ $0.address })
        else { return }
        let known = lostAddresses
        let isConnected = ask { $0.isConnected } == true
        if let member = addresses.look(at: seen, old, isConnected: isConnected) {
            if case .manager(_, let health) = phase {
                phase = .manager(member, health)
            } else {
                phase = .worker(member)
            }
            put(.store(member))
            if member.address != old.address {
                log(.warning, "the node moves from \(old.address) to \(member.address)")
            }
        }
        for problem in lostAddresses where !known.contains(problem) { log(.error, problem.text) }
    }

    // MARK: Certificates

    private mutating func renew(_ identity: NodeIdentity, _ role: NodeRole, at now: Moment) {
        if case .leaving = phase, role == .worker { manager?.isDemoted = true }
        guard var member = phase.activeMember else { return }
        let old = member
        (member.identity, member.role) = (identity, role)
        if role != old.role { storage.hasNewRole = true }
        put(.store(member))
        put(.renew(member))
        let isRenewal = identity.root == old.identity.root
        log(
            .info,
            isRenewal
                ? "the node's certificate was renewed" : "the swarm has a new root certificate"
        )
        node?.lookSoon(at: now)
        switch phase {
        case .recovering(let id, _, let new): phase = .recovering(id, member, new)
        case .manager(_, let health) where role == .manager: phase = .manager(member, health)
        default: interrupt(for: Phase(member))
        }
    }
}

extension NodeLifecycle.Phase {
    /// The phase in which a member begins.
    init(_ member: Member) {
        self = member.isManager ? .manager(member, .starting) : .worker(member)
    }

    /// The member of a node that takes part in its swarm.
    package var activeMember: Member? {
        switch self {
        case .worker(let member), .manager(let member, _), .recovering(_, let member, _): member
        default: nil
        }
    }

    /// The command that the phase carries out.
    var command: NodeLifecycle.CommandID? {
        switch self {
        case .creating(let id, _), .joining(let id, _, _), .restoring(let id, _, _),
            .recovering(let id, _, _):
            id
        case .locked(_, let attempt): attempt?.command
        default: nil
        }
    }
}
