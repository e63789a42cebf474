import Base
package import SwarmCore

/// A whole cluster in virtual time: the production leader and state, a log that needs time and
/// loses entries when the leader changes, machines that run tasks, users, and faults.
///
///     users, leader, agents -> log (latency; refused, or lost with its leader) -> state -> checks
///                  ^                                                               |
///                  +---- changes, after a delay and sometimes several at once -----+
///
/// All random numbers come from one seed, so that a run can be repeated. The simulation takes no
/// decision of a leader: it passes on what a real leader gets, by `Leader.Input`, and applies its
/// proposals. The first violation ends the run.
package final class ClusterWorld {
    /// The wall clock at the start of the run.
    static let start: Int64 = 1_700_000_000_000_000_000
    /// The monotonic clock at the start of the run.
    ///
    /// It is not 0, because a machine has been up for a while.
    static let origin: UInt64 = 1_000_000_000_000

    package let plan: ClusterPlan
    /// Nanoseconds since the run began.
    package internal(set) var now: UInt64 = 0
    package internal(set) var store = ClusterStore()
    package internal(set) var figures = ClusterFigures()
    package internal(set) var checks = ClusterChecks()
    package internal(set) var bars = ClusterBars()

    /// Changes or drops the leader's commands on their way.
    ///
    /// Tests inject errors here, which the checks must find.
    package var meddle: (Command) -> Command? = { $0 }

    var generator: SeededGenerator
    /// Chooses for `ClusterPlan.hasExtras`, so that a seed without them repeats its run.
    var extras: SeededGenerator
    let timings: ClusterTimings
    var queue = ClusterQueue()

    // The managers.
    var leader: Leader?
    /// The number of the current leader.
    ///
    /// Messages to another one are lost.
    var leaderTerm = 0
    /// The state that the leader knows.
    var notified = ClusterState()
    var log = ClusterLog()
    /// When the leader wakes next.
    var alarm = UInt64.max
    /// The number of wake-ups at this moment.
    var wakes = 0
    /// How far the leader's wall clock is ahead.
    var clockSkew: Int64 = 0

    // The machines.
    var agents: [ClusterAgent] = []
    var agentPlaces: [NodeID: Int] = [:]

    // Users.
    var servicesMade = 0
    var isQuiet = false
    /// Whether users tell updates to ignore failures, because their repairs were rolled back for
    /// half a day for lack of room.
    var isInsisting = false
    /// When the last change was applied that was more than a node's status.
    var lastChange: UInt64 = 0
    /// The number of the plan's events that are still to come.
    var eventsLeft = 0

    private var lines = ClusterTranscript()

    package init(_ plan: ClusterPlan) {
        var generator = SeededGenerator(seed: plan.seed ^ 0x776c_7573_7465_7221)
        timings = ClusterTimings(isWild: plan.isWild, &generator)
        var plan = plan
        if plan.isWild { timings.resize(&plan, &generator) }
        extras = SeededGenerator(seed: plan.seed)
        if plan.isWild, plan.hasExtras {
            plan.hasVolumes = extras.isLucky(percent: 25) || plan.hasVolumes
            plan.hasMixedVersions = extras.isLucky(percent: 35)
        }
        self.plan = plan
        self.generator = generator
        checks.isSpread = plan.strategy == .spread
    }

    package var state: ClusterState { store.state }
    package var violation: ClusterChecks.Violation? { checks.violation }
    /// The lines that led to the violation, or the last ones that name these ids and names.
    package func transcript(
        about subjects: [String] = [],
        max: Int = ClusterTranscript.shownMax
    ) -> [String] {
        lines.text(about: subjects.isEmpty ? checks.violation?.subjects ?? [] : subjects, max: max)
    }

    // MARK: A run

    /// Runs everything, from the first service to the rest at the end.
    package func run() {
        begin()
        let end = plan.seconds * 1_000_000_000
        advance(to: end)
        while eventsLeft > 0, violation == nil { advance(to: now + 1_000_000_000) }
        heal()
        advance(to: now + 30_000_000_000)
        bars.finish(at: now)
        rest()
        figures.finish(at: now)
    }

    /// Creates the managers, machines and services, and schedules the events.
    func begin() {
        setUp()
        scheduleEvents()
    }

    /// Runs all events until `end`.
    func advance(to end: UInt64) {
        while violation == nil, let (time, happening) = queue.next(until: end) {
            if time > now { wakes = 0 }
            now = time
            happen(happening)
        }
        if violation == nil { now = max(now, end) }
    }

    /// The quiet time after which a cluster counts as at rest: longer than any delay between two
    /// retries.
    static let quietSeconds: UInt64 = 660
    /// The most seconds until the cluster must be at rest: an update that ignores failures gives
    /// each slot ten minutes.
    static let restSecondsMax: UInt64 = 86_400

    private func rest() {
        isQuiet = true
        let begun = now
        lastChange = now
        while violation == nil, now < lastChange + Self.quietSeconds * 1_000_000_000 {
            advance(to: now + 10_000_000_000)
            isInsisting = now > begun + Self.restSecondsMax * 500_000_000
            mend()
            if now > begun + Self.quietSeconds * 500_000_000 { removeBlockedOrders() }
            if now > begun + Self.restSecondsMax * 1_000_000_000 {
                let last = lines.last
                checks.fail(.comesToRest, "still busy after \(Self.restSecondsMax) s: \(last)", [])
            }
        }
        guard violation == nil else { return }
        checks.checkRest(of: self)
        checkFixedPoint()
    }

    /// Checks that a new leader, which knows only the state, finds nothing to do.
    private func checkFixedPoint() {
        guard violation == nil else { return }
        checks.count(.levelTriggered)
        var other = Leader(state, time: time, at: moment, seed: generator.next())
        if case .propose(let commands, _)? = other.next() {
            let text = commands.prefix(3).map { ClusterTranscript.text($0) }
            checks.fail(
                .levelTriggered,
                "at rest another leader proposes \(commands.count): \(text.joined(separator: "; "))",
                []
            )
        }
    }

    // MARK: Time

    var moment: Moment { Moment(nanoseconds: Self.origin + now) }
    /// The leader's wall clock.
    var time: Timestamp { Timestamp(nanoseconds: Self.start + Int64(now) + clockSkew) }

    func schedule(_ happening: ClusterHappening, in delay: UInt64) {
        queue.schedule(happening, at: now + delay)
    }

    func note(_ line: ClusterTranscript.Line.Content) {
        lines.add(line, at: now)
    }

    private func happen(_ happening: ClusterHappening) {
        switch happening {
        case .event(let action):
            eventsLeft -= 1
            note(.event(action))
            strike(action)
        case .ask(let action): ask(action)
        case .mischief: mischief()
        case .commit(let number): commit(number)
        case .notify: notify()
        case .wake(let leaderTerm): wake(leaderTerm)
        case .elect: elect()
        case .beat(let place, let boot): beat(place, boot)
        case .register(let place, let boot): register(place, boot)
        case .deliver(let place): deliver(place)
        case .step(let place, let task, let token): step(place, task, token)
        case .report(let place, let task, let status, let leaderTerm):
            report(place, task, status, leaderTerm)
        }
    }
}

/// An internal event of a simulated cluster.
enum ClusterHappening: Sendable {
    case event(ClusterEvent.Action)
    /// A user retries a request.
    case ask(ClusterEvent.Action)
    case mischief
    case commit(Int)
    case notify
    case wake(leaderTerm: Int)
    case elect
    case beat(Int, boot: Int)
    case register(Int, boot: Int)
    case deliver(Int)
    case step(Int, TaskID, token: Int)
    case report(Int, TaskID, TaskStatus, leaderTerm: Int)
}

/// Pending events, ordered by time, then by scheduling.
struct ClusterQueue: Sendable {
    private struct Key: Comparable, Sendable {
        let time: UInt64
        let number: UInt64

        static func < (left: Key, right: Key) -> Bool {
            left.time == right.time ? left.number < right.number : left.time < right.time
        }
    }

    private var events: SortedMap<Key, ClusterHappening> = SortedMap()
    private var scheduled: UInt64 = 0

    mutating func schedule(_ happening: ClusterHappening, at time: UInt64) {
        scheduled += 1
        events[Key(time: time, number: scheduled)] = happening
    }

    mutating func next(until end: UInt64) -> (UInt64, ClusterHappening)? {
        guard let (key, happening) = first, key.time <= end else { return nil }
        events[key] = nil
        return (key.time, happening)
    }

    private var first: (Key, ClusterHappening)? {
        var walk = events.makeIterator()
        return walk.next().map { ($0.key, $0.value) }
    }
}
