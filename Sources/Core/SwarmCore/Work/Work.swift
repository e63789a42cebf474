package import Base
import DequeModule
import HeapModule

/// The tasks of one node: each task's next step, retries, and reports to managers.
///
///     pull → create ─ ready ─ start → wire → serve → release → healthy → announce
///       │      │        │       │                       │                   │
///       └──────┴── ended, failed, or to be stopped ─────┴────── running ────┘
///                               ▼
///            drain → stop → unwire ─ reported → remove container
///
/// Between `start` and `release`, the container's first process is the gate, which only waits.
///
/// The next step follows from what is known of the task's containers, never from a remembered
/// position. After a restart of the daemon or of the engine, or after a step with an unknown
/// outcome, the engine is asked first, and the task goes on from there.
///
/// - A task has at most one container in its life, and runs its program at most once. That container
///   has the id of the task in its name, or that of the task's origin (`Work+Containers.swift`).
/// - A task's end is reported once its interfaces are removed, so that its addresses are free.
/// - The container of an ended task stays for its logs until managers delete the task.
/// - Tasks that wait for the same image share one pull.
/// - Standalone containers take the same steps when their users start them (`StandaloneWork`).
/// - Events may be lost, so the containers are compared with a `ContainerSurvey` regularly.
/// - Reports are sent in batches and repeated until managers have applied them.
///
/// The driver carries out steps and passes on each result. It has no rules of its own, and this
/// engine has no clock and no connection.
package struct Work: ~Copyable, Engine {
    var rules: Rules
    var runs: [TaskID: TaskRun] = [:]
    /// By the task for which a container was created; without those that only that task uses.
    var users: [TaskID: ContainerUsers] = [:]
    var reports = ReportQueue()
    /// Tasks that wait for a pull that is running.
    var pulls: [PullKey: [TaskID]] = [:]
    var link = Link.away
    /// Why the engine is away, if it is, and the number of its newest list.
    private var engine = (problem: "", lists: UInt64(0))
    /// Whether a complete set of tasks has arrived; before that no container is a stranger.
    var isAssigned = false
    var isLeaving = false
    private var standalone = StandaloneWork()
    /// Until then no task gets new connections, so it need not be drained.
    var idleUntil = Moment.zero
    /// Tasks whose next step has to be found.
    var changed = Deque<TaskID>()
    var steps = StepCount()
    var timers = Heap<Timer>()
    var outputs = Deque<Output>()

    enum Link {
        case away
        /// With the containers that were created meanwhile.
        case listing(early: [ListedContainer])
        case here(nextSurvey: Moment)
    }

    struct StepCount {
        var number: UInt64 = 0
        var short = 0
        var long = 0
        /// Tasks whose step waits until another one ends.
        var waiting = FairQueue()
        var longWaiting = FairQueue()
    }

    struct Timer: Comparable {
        let moment: Moment
        let task: TaskID

        static func < (left: Timer, right: Timer) -> Bool {
            (left.moment, left.task) < (right.moment, right.task)
        }
    }

    /// An image with the credentials for it.
    struct PullKey: Hashable {
        let image: String
        let auth: String?
        let build: ImageBuild?
    }

    package init(_ rules: Rules = Rules()) {
        self.rules = rules
    }

    /// Whether nothing of any task is left; false while the engine is away.
    package var isEmpty: Bool {
        if case .here = link { runs.isEmpty } else { false }
    }

    /// The status of a task as this node knows it.
    package func status(of task: TaskID) -> TaskStatus? { runs[task]?.status }

    /// The tasks and standalone containers that repeat a step or wait at their gate, and why.
    package var retries: [(task: TaskID, text: String)] {
        guard case .here = link else { return [] }
        // Unordered: the result is sorted.
        let failing = runs.values.filter { $0.obstacle != nil }.sorted { $0.id < $1.id }
        return failing.map { run in
            let why = (run.obstacle ?? "").clipped(to: Reason.textBytesMax)
            return (run.id, "task \(run.name ?? "\(run.id)"): \(run.task?.masked(why) ?? why)")
        } + standalone.retries
    }

    // MARK: Engine

    package mutating func handle(_ input: consuming Input, at now: Moment) {
        switch input {
        // A node that leaves takes no tasks, which its last orders still have.
        case .assigned where isLeaving, .changed where isLeaving: break
        case .assigned(let tasks):
            standalone.grant(tasks, deleted: [], isComplete: true)
            assign(tasks, at: now)
        case .changed(let tasks, let deleted):
            standalone.grant(tasks, deleted: deleted, isComplete: false)
            for task in tasks { take(task, at: now) }
            for id in deleted { forsake(id) }
        case .connected:
            connect()
            engine.problem = ""
            for id in runs.keys.sorted() { explain(id, engine.problem, at: now) }
        case .disconnected(let reason):
            disconnect()
            engine.problem = reason
            for id in runs.keys.sorted() { explain(id, engine.problem, at: now) }
        case .listed(let number, let containers):
            if number == engine.lists { compare(containers, at: now) }
        case .surveyed(let survey): review(survey)
        case .ended(let id, let end):
            standalone.finish(id, end, at: now, rules)
            finish(id, end, at: now)
        case .standalone(let tasks): standalone.take(tasks)
        case .touched(let container): standalone.doubt(container: container)
        case .seen(let container, let state): see(container, state)
        case .appeared(let container): notice(container)
        case .isolated(let isIsolated):
            let end = now.advanced(milliseconds: rules.drainMilliseconds)
            idleUntil = isIsolated ? .distantFuture : end
        case .drains(let all): follow(all)
        case .stopping(let id, let kind):
            let holder = holder(of: runs[id]?.containerTask ?? id)
            runs[holder]?.noteStop(kind, at: now, rules)
        case .earlyStarts(let all):
            if all != rules.earlyStarts { changed.append(contentsOf: runs.keys.sorted()) }
            rules.earlyStarts = all
        case .drained(let id, let isConfirmed): endDrain(of: id, isConfirmed: isConfirmed, at: now)
        case .noted(let id, let problem): note(problem, at: id, now)
        case .reported(let number):
            reports.settle(number, isApplied: true, &runs, at: now, rules)
            reviewHolders()
        case .unreported(let number):
            reports.settle(number, isApplied: false, &runs, at: now, rules)
        case .leave:
            isLeaving = true
            assign([], at: now)
        }
        settle(at: now)
    }

    package mutating func wake(at now: Moment) {
        while let timer = timers.min, timer.moment <= now {
            timers.removeMin()
            expire(timer.task, at: now)
            changed.append(timer.task)
        }
        if case .here(let due) = link, due <= now {
            link = .here(nextSurvey: now.advanced(milliseconds: rules.surveyMilliseconds))
            outputs.append(.survey)
        }
        settle(at: now)
    }

    package var nextWake: (moment: Moment, reason: WakeReason)? {
        let step = [timers.min?.moment, standalone.nextWake].compactMap { $0 }.min()
        var next = step.map { (moment: $0, reason: WakeReason.step) }
        if let due = reports.nextWake, due < next?.moment ?? .distantFuture {
            next = (due, .report)
        }
        if case .here(let due) = link, due < next?.moment ?? .distantFuture {
            next = (due, .survey)
        }
        return next
    }

    package mutating func next() -> Output? { outputs.popFirst() }

    /// Begins every step that may begin now, and the next report.
    private mutating func settle(at now: Moment) {
        while let id = takeChanged() { advance(id, at: now) }
        if case .here = link { standalone.advance(at: now, rules, &steps.number) }
        outputs.append(contentsOf: standalone.outputs)
        standalone.outputs = []
        if let (number, batch) = reports.next(&runs, at: now, rules) {
            outputs.append(.report(number, batch))
        }
    }

    private mutating func takeChanged() -> TaskID? {
        if let id = changed.popFirst() { return id }
        if steps.short < rules.stepsMax, let id = steps.waiting.popFirst() { return id }
        return steps.long < rules.longStepsMax ? steps.longWaiting.popFirst() : nil
    }

    // MARK: Tasks

    private mutating func assign(_ tasks: [SwarmTask], at now: Moment) {
        // An earlier run of the daemon may have worked for the tasks of the first set.
        let isFirst = !isAssigned
        isAssigned = true
        let wanted = Set(tasks.map(\.id))
        for id in runs.keys.sorted() where !wanted.contains(id) { forsake(id) }
        for task in tasks {
            if isFirst, runs[task.id]?.task == nil {
                // The engine may have listed its containers before.
                var run = TaskRun(task.id, task, isOld: true)
                if let found = runs[task.id] { run.container = found.container }
                runs[task.id] = run
                enlist(task.id)
            }
            take(task, at: now)
        }
        guard isFirst else { return }
        findHolders()
        changed.append(contentsOf: runs.keys.sorted())
    }

    mutating func take(_ task: SwarmTask, at now: Moment) {
        var run = runs[task.id] ?? TaskRun(task.id, task, isOld: false)
        // A restored swarm assigns what the lost one had deleted; its containers are on their way.
        if run.task == nil {
            runs[task.id]?.reporting.returned = task
            return
        }
        // Desired states only rise, so a lower one is outdated, or from a backup.
        var task = task
        if let known = run.task { task.desired = max(task.desired, known.desired) }
        let isNew = runs[task.id] == nil
        let isNews =
            isNew || run.task?.desired != task.desired
            || run.task?.observed.isTerminal != task.observed.isTerminal
        run.task = task
        if run.end == nil, run.status.state < .accepted {
            run.enter(.accepted, "accepted")
            run.reporting.since = now
            if run.spec == nil, !task.isAttachment { run.fail("this node runs containers only") }
        }
        // Managers may have lost a report.
        if run.status.state > task.observed, !run.reporting.isSent { reports.add(&run) }
        runs[task.id] = run
        if isNew { enlist(task.id) }
        if engine.problem != "" { explain(task.id, engine.problem, at: now) }
        if !run.isWanted { interrupt(task.id) }
        if isNews { changed.append(task.id) }
    }

    /// Managers have deleted the task, so its containers go.
    private mutating func forsake(_ id: TaskID) {
        runs[id]?.reporting.returned = nil
        guard runs[id]?.task != nil else { return }
        runs[id]?.task = nil
        interrupt(id)
        changed.append(id)
    }

    /// Gives up a pull whose task is not wanted any more.
    private mutating func interrupt(_ id: TaskID) {
        if runs[id]?.running?.step == .pull { cancel(id) }
    }

    // MARK: The engine

    private mutating func connect() {
        disconnect()
        link = .listing(early: [])
        engine.lists += 1
        outputs.append(.list(engine.lists))
    }

    /// Gives up all steps on the engine, whose outcomes are unknown.
    private mutating func disconnect() {
        link = .away
        standalone.disconnect()
        for id in runs.keys.sorted() {
            if let step = runs[id]?.running?.step, !step.isLocal { cancel(id) }
        }
    }

    /// Shows at a task that has not started why it waits.
    mutating func explain(_ id: TaskID, _ problem: String, at now: Moment) {
        guard var run = runs[id], run.isWanted, run.end == nil,
            run.status.state < .starting || run.isAtGate || run.container.sight?.state == .created,
            run.status.error != problem
        else { return }
        run.status.error = problem
        run.reporting.since = now
        reports.add(&run)
        runs[id] = run
    }

    mutating func note(_ problem: String, at id: TaskID, _ now: Moment) {
        guard var run = runs[id], run.task != nil, run.end == nil else { return }
        run.reporting.note.problem = problem
        if run.status.state == .running, run.showNote() {
            // The task's state is as old as before; an earlier run of the daemon knew since when.
            if run.reporting.since == .zero { run.reporting.since = now }
            reports.add(&run)
        }
        runs[id] = run
    }

    private mutating func compare(_ containers: [ListedContainer], at now: Moment) {
        guard case .listing(let early) = link else { return }
        link = .here(nextSurvey: now.advanced(milliseconds: rules.surveyMilliseconds))
        for id in runs.keys.sorted() {
            runs[id]?.container = .none
            changed.append(id)
        }
        for container in containers + early { find(container) }
    }

    /// Inspects the containers about which events were lost.
    private mutating func review(_ survey: ContainerSurvey) {
        guard case .here = link else { return }
        standalone.review(survey)
        for id in runs.keys.sorted() where runs[id]?.review(survey) == true { changed.append(id) }
        for container in survey.own {
            let run = runs[holder(of: container.task)]
            if run?.running == nil, run?.container.id == nil { find(container) }
        }
    }

    private mutating func find(_ container: ListedContainer) {
        let id = holder(of: container.task)
        var run = runs[id] ?? TaskRun(id, nil, isOld: true)
        run.container = .unseen(id: container.id)
        runs[id] = run
        changed.append(id)
    }

    /// Takes over a container that a step has created after it was given up, or that a user has
    /// restarted at the engine.
    private mutating func notice(_ container: ListedContainer) {
        if case .listing(let early) = link { link = .listing(early: early + [container]) }
        guard case .here = link else { return }
        let id = holder(of: container.task)
        if let run = runs[id] {
            // Events come in order, so those of an earlier task's run came before this start.
            if run.status.state >= .starting { runs[id]?.process.expectsOldEvents = false }
            if run.running?.step == .create { return }
            if run.container.id == container.id, run.container.sight?.hasExited != true { return }
        }
        find(container)
    }

    private mutating func see(_ container: ListedContainer, _ state: ContainerSight.State?) {
        guard case .here = link else { return }
        let id = holder(of: container.task)
        runs[id]?.see(container, state)
        changed.append(id)
    }
}
