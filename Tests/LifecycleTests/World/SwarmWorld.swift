import Base
import Node
import Raft
import SwarmCore

@testable import Simulation

/// A whole swarm in virtual time: managers, and nodes that join them, run tasks and meet faults.
///
///     user ──> log ──> state ──> Leader ──> log          operator
///                        └─────> Dispatch <── network ──> NodeLifecycle <──> container engine
///
/// All engines are those of the product. The network, the disks, certificates and the container
/// engines are models, and so is the log of a single manager; several managers have Raft. All random
/// numbers come from the plan's seed, so that a run can be repeated. The first broken promise ends
/// the run.
final class SwarmWorld {
    /// The time within which a swarm recovers from all faults; failed tasks wait up to 5 minutes.
    private static let recoverySeconds = 900

    let plan: SwarmPlan
    /// Nil on a local network with fast disks.
    let conditions: Conditions?
    /// The first broken promise.
    private(set) var violation: String?
    /// How often things happened.
    var figures: [String: Int] = [:]
    /// What happened, the latest last.
    private(set) var transcript: [String] = []

    /// The number of containers that were created or started so far.
    var containerCount: Int { machines.map { Int($0.engine.count) }.reduce(0, +) }

    private(set) var now = Moment(nanoseconds: 1_000_000_000_000)
    var generator: SeededGenerator
    /// One for each machine, or a single one that is on none of them.
    let managers: [SwarmManager]
    let machines: [SwarmMachine]
    /// The newest state of the operator's swarm.
    var state: ClusterState { history?.newest ?? firstState }
    var history: SwarmHistory? { logs.current.flatMap { logs.histories[$0] } }
    var ids: IDGenerator
    var operations = SwarmOperations()
    var logs = SwarmLogs()
    var links = Links()
    var checks = SwarmChecks()
    var extras = SwarmExtras()
    var nodeCalls = SwarmNodeCalls()
    var problems = SwarmProblems()
    private var queue: EventQueue
    private var events = Pool<Event>()
    private var actions: (count: Int, waiting: [Int: (SwarmWorld) -> Void]) = (0, [:])

    struct Links {
        var open: [Dispatch.LinkID: SwarmLink] = [:]
        /// Two machines that reach all others, but not each other.
        var cutPair: [SwarmMachine] = []
        var count = 0
        /// When the last message from one manager to another arrives, by `from * nodes + to`.
        var arrivals: [Int: Moment] = [:]
        /// The attempts of each machine's session.
        var attempts: [Int: SwarmAttempts] = [:]
        /// The certificates of managers that connect to others.
        var managers: [Dispatch.LinkID: SwarmCertificate] = [:]
    }

    enum Event: Sendable {
        case packet(Dispatch.LinkID, isUp: Bool)
        case commit(boot: Int)
        case step(SwarmStep)
        /// An action of `later`.
        case action(Int)
        case fault
        case recovery(SwarmFault, Int)
        case removal(NodeID)
        case look
        case takeover(faults: Int)
        // With several managers:
        case raft(RaftMessage, from: Int, to: Int)
        case written(Int, boot: Int)
        /// A manager's process has ended.
        case gone(RaftID, Int)
        case attempt(Int)
        case request
    }

    /// `conditions` need several managers.
    init(_ plan: SwarmPlan, under conditions: Conditions? = nil) {
        self.plan = plan
        self.conditions = conditions
        ids = IDGenerator(seed: plan.seed)
        generator = SeededGenerator(seed: plan.seed ^ 0x7377_6172_6d21)
        let isAlone = plan.managers == 1
        var clocks = SeededGenerator(seed: plan.seed)
        machines = (0..<plan.nodes).map { place in
            SwarmMachine(
                "node-\(place + 1)",
                clockError: isAlone || plan.hasWrongClocks
                    ? 0 : Int64(clocks.within(0...86_400)) * 1_000_000_000,
                version: plan.isUpgrade ? .outdated : .current
            )
        }
        managers =
            isAlone
            ? [SwarmManager(on: nil, at: nil)]
            : machines.enumerated().map { SwarmManager(on: $1, at: $0) }
        queue = EventQueue(start: now.nanoseconds)
    }

    // MARK: A run

    /// Runs the swarm from its first node to its recovery from the last fault.
    func run() {
        chooseExtras()
        begin()
        schedule(.fault, at: now)
        if plan.hasOperators { operate() }
        if plan.story != nil { tellStory() } else if plan.hasVolumes { operateVolumes() }
        if plan.hasBuilds { operateBuilds() }
        if plan.hasFullDisks { fillDisks() }
        if nodeCalls.isOn {
            callNodes()
            raiseProblems()
            lookAtProblems()
        }
        advance(milliseconds: plan.seconds * 1_000)
        recover()
        if plan.story != nil { finishStory() }
        if plan.hasOperators { loseMinorities() }
        if nodeCalls.isOn { endProblems() }
    }

    /// Creates the swarm and its services, and lets all nodes join.
    func begin() {
        for place in machines.indices { startDaemon(place) }
        advance(milliseconds: 100)
        createSwarm()
        tend()
        schedule(.look, at: now)
        advance(milliseconds: 3_000)
        createServices()
        if plan.story != nil { beginStory() } else if plan.hasVolumes { createVolumeServices() }
        advance(milliseconds: 10_000)
        if let problem = missing ?? unpublished { fail("after the start \(problem)") }
        if plan.hasOperators { backUp(managers[0]) }
        checks.isBegun = true
    }

    /// Ends all faults and waits until every service has its tasks.
    func recover() {
        checks.isQuiet = true
        for place in machines.indices {
            emptyDisk(of: place)
            restore(place)
        }
        restoreManager()
        finishUpgrade()
        if plan.hasBuilds { finishBuilds() }
        extras.quietSince = now
        for _ in 0..<Self.recoverySeconds where violation == nil {
            advance(milliseconds: 1_000)
            if problem == nil { return }
        }
        if let problem { fail("after the last fault \(problem)") }
    }

    /// What is not as it has to be in the end.
    private var problem: String? {
        missing ?? surplus ?? unpublished ?? disagreement ?? outdated ?? idleJob
    }

    func fail(_ text: String) {
        if violation == nil {
            violation = "\(now.milliseconds(since: .zero) - 1_000_000) ms: \(text)"
        }
    }

    func note(_ line: String) {
        transcript.append("\(now.milliseconds(since: .zero) - 1_000_000) ms: \(line)")
    }

    // MARK: Time

    func schedule(_ event: Event, at time: Moment) {
        queue.schedule(0, at: time.nanoseconds, node: 0, payload: events.put(event))
    }

    /// Does something after some milliseconds.
    func later(_ milliseconds: UInt64, _ action: @escaping (SwarmWorld) -> Void) {
        actions.count += 1
        actions.waiting[actions.count] = action
        schedule(.action(actions.count), at: now.advanced(milliseconds: milliseconds))
    }

    /// The same, unless the machine's daemon has ended by then.
    func later(
        _ milliseconds: UInt64,
        on place: Int,
        _ action: @escaping (SwarmWorld, SwarmDaemon) -> Void
    ) {
        guard let daemon = machines[place].daemon else { return }
        later(milliseconds) { if $0.machines[place].daemon === daemon { action($0, daemon) } }
    }

    func advance(milliseconds: UInt64) {
        let end = now.advanced(milliseconds: milliseconds)
        var turns = 0
        while violation == nil {
            let due = max(now, nextWake)
            if let event = queue.next(until: min(due, end).nanoseconds) {
                if event.time > now.nanoseconds { turns = 0 }
                now = max(now, Moment(nanoseconds: event.time))
                happen(events.take(event.payload))
            } else if due <= end {
                if due > now { turns = 0 }
                now = due
                wake()
            } else {
                now = end
                return
            }
            for manager in managers { run(manager) }
            turns += 1
            if turns > 100_000 { fail("an engine finds no end") }
        }
    }

    /// When the first engine has work.
    private var nextWake: Moment {
        var next = Moment.distantFuture
        for manager in managers where manager.isUp {
            next = min(next, manager.leader?.nextWake?.moment ?? .distantFuture)
            next = min(next, manager.transfers.nextWake)
            next = min(next, manager.dispatch?.nextWake?.moment ?? .distantFuture)
            next = min(next, manager.member?.raft.nextWake?.moment ?? .distantFuture)
        }
        for case let daemon? in machines.lazy.map(\.daemon) {
            let due = daemon.due ?? daemon.engine.nextWake?.moment ?? .distantFuture
            daemon.due = due
            next = min(next, daemon.hasNews ? .zero : due)
        }
        return next
    }

    private func wake() {
        for manager in managers where manager.isUp {
            manager.leader?.wakeIfDue(at: now)
            manager.dispatch?.wakeIfDue(at: now)
            manager.member?.raft.wakeIfDue(at: now)
            work(manager)
            runTransfers(manager)
        }
        for place in machines.indices { wake(place) }
    }

    private func happen(_ event: Event) {
        switch event {
        case .packet(let link, let isUp): arrive(on: link, isUp: isUp)
        case .commit(let boot): if managers[0].boot == boot { commit() }
        case .step(let step): finish(step)
        case .action(let number): actions.waiting.removeValue(forKey: number)?(self)
        case .fault: strike()
        case .recovery(let fault, let place): end(fault, place)
        case .removal(let node): remove(node)
        case .look: look()
        case .takeover(let faults): checkTakeover(faults)
        case .raft(let message, let from, let to): deliver(message, from: from, to: to)
        case .written(let place, let boot): didWrite(place, boot: boot)
        case .gone(let id, let place): isGone(id, from: place)
        case .attempt(let number): attempt(number)
        case .request: request()
        }
    }
}
