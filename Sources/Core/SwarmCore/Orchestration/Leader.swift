package import Base

/// The work of the managers' leader: it compares desired with actual state and proposes commands.
///
/// Its decisions derive from the state. Delays, failures, the progress of updates and abandoned
/// restarts follow from the objects and their times, so a new leader continues where the old one
/// stopped, and repeating a turn is harmless. It loses only the virtual IPs of removed services.
///
///     state -> orchestrator (tasks) -> allocator (addresses) -> scheduler (nodes) -> proposal
///       ^                                                                               |
///       +------------------ log: applied or rejected, on every manager <----------------+
///
/// Only one proposal is in flight, so a turn sees all effects of the previous one. The planners
/// cache what they derive from the state and update it with each change, which only saves scans.
/// Source: Raft paper §8 on who may lead.
package struct Leader: ~Copyable, Engine {
    package enum Input: Sendable {
        /// The current state, and all changes since the last one; nil if the changes are no longer
        /// known.
        case applied(ClusterState, [Change]?)
        /// The last proposal was applied, rejected or lost. Its changes were passed in before.
        case settled
        /// The log did not accept the proposal: it is full, or leadership is being transferred.
        case postponed
        /// A node's heartbeat.
        case received(NodeID)
        /// A node opened a session from that address.
        case registered(NodeID, address: String)
        /// A node's connection ended.
        case lost(NodeID)
        /// A node announced that it leaves.
        case left(NodeID)
        /// Random bytes for new keys, as `needsKeyBytes` asks for.
        case keyBytes([UInt8])
        /// The date on which the clocks of two managers agree, or that of the only one.
        case calendar(Timestamp)
    }

    package enum Output: Hashable, Sendable {
        /// Commands to apply in this order with this time.
        case propose([Command], at: Timestamp)
    }

    package enum WakeReason: Hashable, Sendable {
        /// A deadline has passed.
        case due
        /// The log may accept a proposal again.
        case postponed
        /// The leader shows that it runs, since nodes are only down for the time in which it did.
        case pulse
    }

    private var layout = PassedByAddress()
    private var state: ClusterState
    private var orchestrator: Orchestrator
    private var scheduler: Scheduler
    /// `due`: when the allocator can do more without a change of the state.
    private var allocation: (former: FormerAddresses, due: Timestamp?)
    private var idGenerator: IDGenerator
    private var watch: NodeWatch
    private var keyRotation: KeyRotation
    private var calendar: CalendarKeeper
    /// The time of all proposals in this leader's term, including those of other components.
    package private(set) var clock: ClusterClock
    private var isWaiting = false
    /// The time of the last turn.
    ///
    /// The next one may continue with the rest of its work.
    private var lastTurn: Moment
    /// Whether the state has changed since the last proposal.
    private var hasNews = false
    /// Consecutive proposals that changed nothing, and the end of the pause after them.
    private var refusals = (count: 0, until: Moment.zero)
    private var postponedUntil: Moment?
    private var proposal: Output?

    /// The maximum number of commands in a proposal, which keeps an entry well below the log's
    /// limits.
    package static let commandsMax = 2_000
    /// The number of bytes for the next rotation of all keys.
    package static let keyBytes = 32
    /// Milliseconds to wait after the log did not accept a proposal.
    package static let postponement: UInt64 = 200
    /// The longest pause in milliseconds after a proposal was rejected as a whole.
    ///
    /// Pauses start at one second and double.
    private static let restMax: UInt64 = 60_000

    /// Starts a leader term: `time` is the calendar time at `now`, `seed` a random number for new
    /// ids, and `node` the node that the leader runs on.
    package init(
        _ state: ClusterState,
        on node: NodeID? = nil,
        time: Timestamp,
        at now: Moment,
        seed: UInt64
    ) {
        self.state = state
        let newest = state.newestTime
        clock = ClusterClock(time: max(time, newest), at: now)
        calendar = CalendarKeeper(after: newest)
        orchestrator = Orchestrator(state)
        scheduler = Scheduler(state)
        allocation = (FormerAddresses(state), nil)
        watch = NodeWatch(own: node, at: now)
        keyRotation = KeyRotation(from: clock.time(at: now))
        lastTurn = now
        idGenerator = IDGenerator(seed: seed)
        watch.run(at: now, in: state)
        turn(at: now)
    }

    package mutating func handle(_ input: consuming Input, at now: Moment) {
        watch.run(at: now, in: state)
        switch input {
        case .applied(let state, let changes?):
            // New rules are news, although they may change no object.
            let hasNewRules = state.rulesVersion != self.state.rulesVersion
            self.state = state
            if changes.isEmpty, !hasNewRules { return }
            note(changes, at: now)
        case .applied(let state, nil):
            self.state = state
            clock.note(state.newestTime, at: now)
            orchestrator = Orchestrator(state)
            scheduler = Scheduler(state)
            allocation.former = FormerAddresses(state, after: allocation.former)
            hasNews = true
        case .settled:
            isWaiting = false
            rest(at: now)
            orchestrator.lookAgain()
        case .postponed:
            postponedUntil = now.advanced(milliseconds: Self.postponement)
            return
        case .received(let node):
            watch.receive(node, address: nil, in: state)
            if !watch.hasNews { return }
        case .registered(let node, let address):
            watch.receive(node, address: address, in: state)
            if !watch.hasNews { return }
        case .lost(let node):
            watch.lose(node)
            return
        case .left(let node): watch.leave(node)
        case .keyBytes(let bytes): keyRotation.offer(bytes)
        case .calendar(let date): calendar.note(date, at: clock.time(at: now))
        }
        turn(at: now)
    }

    package mutating func wake(at now: Moment) {
        watch.run(at: now, in: state)
        guard let work = nextWork, work.moment <= now else { return }
        if let until = postponedUntil, until <= now {
            postponedUntil = nil
            isWaiting = false
            // The postponed proposal is lost, so the planners must plan its commands again.
            orchestrator.lookAgain()
            scheduler = Scheduler(state)
        }
        turn(at: now)
    }

    package var nextWake: (moment: Moment, reason: WakeReason)? {
        if let work = nextWork, work.moment <= watch.nextPulse { return work }
        return (watch.nextPulse, .pulse)
    }

    /// When the leader may have something to propose; nil while it waits for a proposal's end.
    package var nextWork: (moment: Moment, reason: WakeReason)? {
        if let postponedUntil { return (postponedUntil, .postponed) }
        if isWaiting { return nil }
        if refusals.until > lastTurn { return (refusals.until, .due) }
        if state.hasOutdatedRules { return (watch.nextLook, .due) }
        if orchestrator.hasMore { return (lastTurn, .due) }
        let due = [
            orchestrator.nextDue, allocation.due, scheduler.nextDue, keyRotation.due(in: state),
            state.volumes.common.moves.map(\.until).min(),
        ].compactMap { $0 }.min()
        return (min(due.map { clock.moment(of: $0) } ?? .distantFuture, watch.nextLook), .due)
    }

    /// Whether the driver has to pass in `keyBytes` random bytes from the kernel.
    package var needsKeyBytes: Bool { keyRotation.isEmpty }

    package mutating func next() -> Output? {
        defer { proposal = nil }
        return proposal
    }

    private mutating func note(_ changes: [Change], at now: Moment) {
        for change in changes {
            if let time = change.writtenAt { clock.note(time, at: now) }
        }
        orchestrator.note(changes, in: state)
        scheduler.note(changes)
        allocation.former.note(changes, in: state, at: clock.time(at: now))
        hasNews = true
        refusals.until = .zero
    }

    /// A proposal that was rejected as a whole will be rejected again until the state changes, so
    /// the pauses between attempts grow.
    private mutating func rest(at now: Moment) {
        if hasNews {
            refusals.count = 0
        } else {
            refusals.until = now.advanced(
                milliseconds: min(1000 << UInt64(refusals.count), Self.restMax)
            )
            refusals.count = min(refusals.count + 1, 10)
        }
    }

    private mutating func turn(at now: Moment) {
        if isWaiting { return }
        lastTurn = max(lastTurn, now)
        if refusals.until > now { return }
        let time = clock.tick(at: now)
        if let rules = state.nextRules {
            // Alone, since the other commands depend on the rules.
            propose([.raiseRules(rules)], at: time)
            return
        }
        if state.hasOutdatedRules { return hold(at: time) }
        // Alone too, since schedules depend on it.
        if let step = calendar.proposal(for: state) { return propose([step], at: time) }
        var commands = watch.proposals(for: state)
        commands += keyRotation.proposals(for: state, at: time) + state.expiredMoves(at: time)
        // The orchestrator gets half of a proposal; allocator and scheduler get the rest.
        commands += orchestrator.proposals(
            for: state,
            at: time,
            &idGenerator,
            max: max(1, Self.commandsMax / 2 - commands.count)
        )
        let leaving = Set(commands.compactMap(\.leavingTask))
        let allocated = Allocator.turn(
            for: state,
            former: allocation.former,
            at: time,
            commandsMax: Self.commandsMax - commands.count
        )
        commands += allocated.commands
        allocation.due = allocated.due
        commands += scheduler.proposals(
            for: state,
            at: time,
            max: Self.commandsMax - commands.count,
            leaving: leaving
        )
        if !commands.isEmpty { propose(commands, at: time) }
    }

    /// The turn during an `UpgradeHold` by the rules; standalone containers still need addresses.
    private mutating func hold(at time: Timestamp) {
        var commands = watch.proposals(for: state)
        commands +=
            Allocator.turn(
                for: state,
                former: allocation.former,
                at: time,
                commandsMax: Self.commandsMax - commands.count
            ).commands
        if !commands.isEmpty { propose(commands, at: time) }
    }

    private mutating func propose(_ commands: [Command], at time: Timestamp) {
        isWaiting = true
        hasNews = false
        proposal = .propose(commands, at: time)
    }
}

extension Command {
    /// The task that the command stops or removes.
    fileprivate var leavingTask: TaskID? {
        switch self {
        case .removeTask(let id): id
        case .setDesired(let id, let state): state >= .shutdown ? id : nil
        default: nil
        }
    }
}

extension Change {
    /// When the object was written, if the change has that time.
    var writtenAt: Timestamp? {
        switch content {
        case .cluster(let step): step.new?.value.meta.updatedAt
        case .node(let step): step.new?.value.meta.updatedAt
        case .service(let step): step.new?.value.meta.updatedAt
        case .task(let step): step.new?.value.meta.updatedAt
        case .network, .secret, .config, .home, .volume: nil
        }
    }
}
