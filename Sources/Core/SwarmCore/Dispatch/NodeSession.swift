package import Base
import DequeModule

/// A node's session with its managers: it finds one, tells it how the tasks are, and learns what to
/// run.
///
///     away ── connect ──> connecting ── reached ──> greeting ── welcome ──> open
///       ^                     │                        │                     │
///       └──────── 0.25 s ─────┴──── 0.1 to 8 s ────────┴─────────────────────┘
///
/// An answer proves that managers knew of the node when it asked. Managers count from then on too,
/// so a node always knows that it is isolated before they replace its tasks.
package struct NodeSession: ~Copyable, Engine {
    private enum Phase {
        case away
        case connecting
        case greeting
        case open
        /// The node is no member any more.
        case over
    }

    /// What managers should know of the node.
    private struct Facts {
        let address: String
        var description: NodeDescription?
        /// The description that the manager of this connection has.
        var told: NodeDescription?
        /// Nil until they are known.
        var attachments: [AttachmentRequest]?
        /// The tasks that wait for `drained`, and since when.
        var drains: [(task: TaskID, since: Moment)] = []
    }

    private var layout = PassedByAddress()
    private var phase = Phase.away
    /// When the phase is over: the next attempt is due, or the connection counts as lost.
    private var limit: Moment
    /// When the node greeted the manager.
    private var began: Moment
    private var search: ManagerSearch

    private var facts: Facts
    /// Calls to ask the leader for.
    private var calls: [NodeMessage] = []
    private var report: (number: UInt64, reports: [TaskStatusReport])?
    private var period = NodeWatch.periodDefault
    /// When the node asked what a manager has answered last.
    private var proven: Moment
    /// When the beat was sent that has no answer yet.
    private var beat: Moment?
    private var isIsolated = true
    /// The manager of the last session, and whether it has said since that it no longer leads.
    private var last: (manager: String?, hasResigned: Bool) = (nil, false)
    private var trouble: Complaint?
    private var renewal = CertificateRenewal()
    private var outputs = Deque<Output>()

    /// Begins to look for a manager; the node is isolated until it is assigned its tasks.
    ///
    /// `managers`: addresses such as `10.0.0.1:2377`. `address`: as in `Hello`. `seed`: a random
    /// number.
    package init(managers: [String], address: String, seed: UInt64, at now: Moment) {
        facts = Facts(address: address)
        search = ManagerSearch(managers, seed: seed)
        limit = now
        began = now
        proven = now
        // The tasks may have been replaced while the daemon was down.
        put(.isolated(true))
    }

    /// The managers that the node knows, the one to ask next first.
    package var managers: [String] { search.managers }
    package var isOpen: Bool { phase == .open }

    /// Whether the node's certificate is outside its dates.
    package func hasExpired(at now: Moment) -> Bool { renewal.isInvalid(at: now) }

    // MARK: Engine

    package mutating func handle(_ input: consuming Input, at now: Moment) {
        if case .over = phase { return }
        switch input {
        case .described(let new):
            facts.description = new
            describe()
        case .attached(let all):
            let new = AttachmentRequest.fitted(all, after: facts.attachments ?? [])
            facts.attachments = new
            if case .open = phase { put(.send(.attach(new))) }
        case .report(let number, let reports):
            report = (number, reports)
            if case .open = phase { put(.send(.report(number, reports))) }
        case .reached:
            search.reach()
            greet(at: now)
        case .opened:
            greet(at: now)
            hello(at: now)
        case .received(let message): receive(message, at: now)
        case .closed(let reason): fail(reason, at: now)
        case .certified(let age, let lifetime):
            let share = 500 + Int(search.generator.below(301))
            let hadExpired = renewal.isInvalid(at: now)
            renewal.begin(age: age, lifetime: lifetime, share: share, at: now)
            // The connection began with the certificate before, which managers only renew.
            if hadExpired, phase == .connecting || phase == .greeting {
                put(.close)
                phase = .away
            }
            if case .away = phase { limit = min(limit, now) }
        case .clockSet(let step): renewal.setClock(by: step, at: now)
        case .requested(let request):
            renewal.request = request
            if phase == .open || phase == .greeting { put(.send(.renew(request))) }
        case .requestCall(let id, let request):
            calls.append(.requestCall(id, request))
            requestCalls()
        case .drain(let task):
            forgetDrains(at: now)
            facts.drains.append((task, now))
            if case .open = phase { put(.send(.drain(task))) }
        case .confirm(let task):
            if case .open = phase { put(.send(.confirm(task))) }
        case .prefer(let manager):
            if phase == .open { return }
            if phase != .away { put(.close) }
            search.prefer(manager)
            leave(until: now)
        case .close: end()
        case .leave:
            if case .open = phase { put(.send(.leave)) }
            end()
        }
    }

    package mutating func wake(at now: Moment) {
        if !isIsolated, isolation <= now, phase != .over {
            isIsolated = true
            put(.isolated(true))
        }
        switch phase {
        case .over: return
        case .away: if limit <= now { connect(at: now) }
        case .connecting, .greeting, .open:
            if limit <= now {
                if phase == .open { search.noteSilence(since: proven) }
                put(.close)
                fail("it does not answer", at: now)
            }
        }
        guard case .open = phase else { return }
        if beat == nil, nextBeat <= now {
            beat = now
            put(.send(.beat))
        }
        if renewal.due <= now { renew(at: now) }
    }

    package var nextWake: (moment: Moment, reason: WakeReason)? {
        if case .over = phase { return nil }
        var next = (moment: limit, reason: WakeReason.silence)
        if case .away = phase { next.reason = .connect }
        if !isIsolated, isolation < next.moment { next = (isolation, .silence) }
        guard case .open = phase else { return next }
        if beat == nil, nextBeat < next.moment { next = (nextBeat, .beat) }
        if renewal.due < next.moment { next = (renewal.due, .renewal) }
        return next
    }

    package mutating func next() -> Output? { outputs.popFirst() }

    private mutating func put(_ output: Output) { outputs.append(output) }

    private var nextBeat: Moment { proven.advanced(by: period) }
    private var isolation: Moment {
        let tenths = last.hasResigned ? Rules.leaderlessTenths : Rules.isolatedTenths
        return proven.advanced(by: period * tenths / 10)
    }

    // MARK: Connections

    private mutating func connect(at now: Moment) {
        guard let manager = search.best else {
            limit = .distantFuture
            return explain(
                Complaint("no manager's address is known", fix: "leave the swarm and join it again")
            )
        }
        phase = .connecting
        limit = search.begin(at: now)
        put(search.relay.map { .detour(to: manager, through: $0) } ?? .connect(manager))
    }

    private mutating func greet(at now: Moment) {
        phase = .greeting
        limit = now.advanced(milliseconds: Rules.answerMilliseconds)
    }

    /// Opens the session; with an expired certificate it can only be renewed.
    private mutating func hello(at now: Moment) {
        began = now
        if renewal.isFirst { return renew(at: now) }
        var hello = Hello()
        hello.address = facts.address
        hello.level = .current
        hello.description = facts.description
        facts.told = facts.description
        put(.send(.hello(hello)))
    }

    /// Waits before the next attempt.
    private mutating func fail(_ reason: Complaint, isLeaderless: Bool = false, at now: Moment) {
        explain("manager \(search.best ?? ""): \(reason)")
        let end: ManagerSearch.End =
            switch phase {
            case .connecting: .unreached
            case .open: .lost
            default: isLeaderless ? .leaderless : .refused
            }
        leave(until: search.fail(end, at: now))
    }

    private mutating func leave(until next: Moment) {
        limit = next
        phase = .away
        beat = nil
    }

    private mutating func explain(_ reason: Complaint?) {
        if trouble == reason { return }
        trouble = reason
        put(.trouble(reason))
    }

    private mutating func end() {
        if phase != .away { put(.close) }
        phase = .over
    }

    // MARK: What managers say

    private mutating func receive(_ message: DispatchMessage, at now: Moment) {
        switch message {
        case .refused(let refusal):
            if refusal.kind == .removed {
                put(.removed(refusal.reason))
                return end()
            }
            put(.close)
            if refusal.kind != .elsewhere { renewal.isRefused = true }
            if refusal.kind == .elsewhere, search.best == last.manager { last.hasResigned = true }
            // A manager refuses a session only for the dates of the certificate. If it refuses the renewal too,
            // its clock may be wrong, so the node tries both in turn.
            if phase == .greeting, refusal.kind != .elsewhere {
                renewal.isFirst = !renewal.isFirst && refusal.kind == .invalid
            }
            if refusal.kind == .elsewhere, search.follow(refusal.leader, at: now) {
                return leave(until: now)
            }
            fail(
                Complaint(sentence: refusal.reason),
                isLeaderless: refusal.kind == .elsewhere,
                at: now
            )
        case .renewed(let certificate):
            put(.renewed(certificate))
            renewal.isAnswered = true
            renewal.request = nil
            // A session is with the certificate that it began with.
            if phase == .open, !renewal.isForRole { return }
            // The next attempt follows the input that the new certificate is kept.
            put(.close)
            leave(until: now.advanced(milliseconds: Rules.pauseMax))
        case .welcome(let welcome): take(welcome, at: now)
        case .assign(let change):
            put(.assign(change))
            if isIsolated, change.isComplete {
                isIsolated = false
                put(.isolated(false))
            }
        case .reported(let number):
            guard report?.number == number else { return }
            report = nil
            put(.settled(number))
        case .beat: if let asked = beat { prove(asked) }
        case .answerCall(let id, let request, let manager):
            put(.answerCall(id, request, to: manager))
        case .renewCertificate:
            renewal.isForRole = true
            renew(at: now)
        case .leaving(let task): put(.leaving(task))
        case .drained(let task, let isConfirmed):
            facts.drains.removeAll { $0.task == task }
            put(.drained(task, isConfirmed: isConfirmed))
        case .root, .joined, .enlisted, .input: break
        }
    }

    private mutating func take(_ welcome: Welcome, at now: Moment) {
        if welcome.wantsRenewal { return renew(at: now) }
        // A leader of an earlier version passes on any period.
        let new = max(welcome.period, .milliseconds(100))
        if case .open = phase, new != period, beat == nil {
            // The leader's limits follow the old period until the next beat.
            beat = now
            put(.send(.beat))
        }
        period = new
        put(.welcome(welcome))
        search.welcome(welcome.managers.map(\.address))
        guard case .greeting = phase else { return }
        phase = .open
        last = (search.best, false)
        renewal.resume(at: now)
        prove(began)
        explain(nil)
        describe()
        requestCalls()
        if let attachments = facts.attachments { put(.send(.attach(attachments))) }
        if let (number, reports) = report { put(.send(.report(number, reports))) }
        forgetDrains(at: now)
        for (task, _) in facts.drains { put(.send(.drain(task))) }
    }

    private mutating func forgetDrains(at now: Moment) {
        facts.drains.removeAll {
            $0.since.advanced(milliseconds: Work.Rules.confirmationMilliseconds) <= now
        }
    }

    private mutating func prove(_ asked: Moment) {
        beat = nil
        proven = asked
        limit = asked.advanced(by: period * Rules.silentPeriods)
    }

    private mutating func describe() {
        guard case .open = phase, let description = facts.description, description != facts.told
        else { return }
        facts.told = description
        put(.send(.describe(description)))
    }

    private mutating func requestCalls() {
        if case .open = phase {
            for message in calls { put(.send(message)) }
            calls = []
        } else if calls.count > Rules.callsMax {
            calls.removeFirst()
        }
    }

    private mutating func renew(at now: Moment) {
        let keepsKey = renewal.isFirst || renewal.isInvalid(at: now)
        // A request for a new key is of no use once the certificate has expired.
        if keepsKey != renewal.keepsKey { renewal.request = nil }
        renewal.keepsKey = keepsKey
        renewal.postpone(at: now)
        put(renewal.request.map { .send(.renew($0)) } ?? .renew(keepsKey: keepsKey))
    }
}
