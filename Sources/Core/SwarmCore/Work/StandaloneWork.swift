import Base

/// The part of `Work` for standalone containers: the same steps, started by users, not by managers.
///
/// Managers only grant an address on each network, as a task of the node.
struct StandaloneWork {
    private var runs: SortedMap<TaskID, StandaloneRun> = SortedMap()
    /// The runs by the ids of their containers .
    private var owners: [String: TaskID] = [:]
    /// The managers' answers to this node's requests.
    private var grants: [TaskID: SwarmTask] = [:]
    /// What managers were asked for; nil before the containers are known.
    private var requests: [AttachmentRequest]?
    /// Requests that were taken back and are still granted.
    ///
    /// They are not repeated before managers confirm that: the old address may be another task's.
    private var released: Set<TaskID> = []
    private var isKnown = false
    private var hasNews = false
    private(set) var nextWake: Moment?
    var outputs: [Work.Output] = []

    /// The containers that repeat a step or wait at their gate, and why.
    var retries: [(task: TaskID, text: String)] {
        runs.compactMap { id, run in
            run.obstacle.map { (id, "container \(run.task.container.prefix(12)): \($0)") }
        }
    }

    /// Takes all standalone containers of the node.
    mutating func take(_ tasks: [StandaloneTask]) {
        let wanted = Set(tasks.map(\.id))
        for (id, _) in runs where !wanted.contains(id) { runs[id]?.isForsaken = true }
        for task in tasks where runs[task.id]?.task != task {
            if runs[task.id] == nil { runs[task.id] = StandaloneRun(task) }
            runs[task.id]?.change(to: task)
            owners[task.container] = task.id
        }
        (isKnown, hasNews) = (true, true)
    }

    /// Notes what managers have assigned or deleted.
    mutating func grant(_ tasks: [SwarmTask], deleted: [TaskID], isComplete: Bool) {
        let count = grants.count
        if isComplete { grants = [:] }
        for id in deleted { grants[id] = nil }
        for task in tasks where task.isAttachment {
            grants[task.id] = task
            // Managers end the tasks of a node that was down; such a grant is asked for anew.
            if task.observed != .rejected, !task.isStanding { released.insert(task.id) }
        }
        if count == 0, grants.isEmpty { return }
        released = released.filter { grants[$0] != nil }
        hasNews = true
    }

    /// An event of the engine about any container.
    mutating func doubt(container: String) {
        guard let id = owners[container] else { return }
        runs[id]?.doubt()
        hasNews = true
    }

    /// Inspects the containers that a survey shows differently.
    mutating func review(_ survey: ContainerSurvey) {
        for (_, run) in runs where run.isContradicted(by: survey) {
            doubt(container: run.task.container)
        }
    }

    /// Gives up the steps on an engine that is away, and forgets what it had said.
    mutating func disconnect() {
        for (id, run) in runs {
            runs[id]?.doubt()
            guard let running = run.running, !running.step.isLocal else { continue }
            outputs.append(.cancel(Work.StepID(task: id, number: running.number)))
            runs[id]?.running = nil
        }
        (hasNews, nextWake) = (true, nil)
    }

    mutating func finish(
        _ id: Work.StepID,
        _ end: Work.StepEnd,
        at now: Moment,
        _ rules: Work.Rules
    ) {
        guard runs[id.task]?.running?.number == id.number else { return }
        runs[id.task]?.finish(end, at: now, rules)
        hasNews = true
    }

    /// Begins the next steps and tells managers of changed requests.
    ///
    /// `number`: that of the last step, which tasks share.
    mutating func advance(at now: Moment, _ rules: Work.Rules, _ number: inout UInt64) {
        guard hasNews || nextWake ?? .distantFuture <= now else { return }
        (hasNews, nextWake) = (false, nil)
        for (id, var run) in runs {
            advance(&run, at: now, rules, &number)
            runs[id] = run.reported == .removed ? nil : run
            guard run.reported == .removed else { continue }
            owners = owners.filter { $0.value != id }
        }
        if isKnown { ask() }
    }

    private mutating func advance(
        _ run: inout StandaloneRun,
        at now: Moment,
        _ rules: Work.Rules,
        _ number: inout UInt64
    ) {
        let id = run.task.id
        if let running = run.running {
            if now < running.limit { return wake(at: running.limit) }
            outputs.append(.cancel(Work.StepID(task: id, number: running.number)))
            run.finish(.failed(rules.timeout(of: running.step)), at: now, rules)
        }
        let answers = run.task.requests.map { released.contains($0.task) ? nil : grants[$0.task] }
        let step = run.nextStep(answers: answers)
        if let report = step == nil ? run.report : run.failure, report != run.reported {
            run.reported = report
            outputs.append(.standalone(id, report))
        }
        guard let step else { return run.attempts.cause = nil }
        if now < run.attempts.notBefore { return wake(at: run.attempts.notBefore) }
        number += 1
        let limit = now.advanced(milliseconds: rules.limitMilliseconds(step))
        run.running = TaskRun.Running(number: number, step: step, limit: limit, pull: nil)
        wake(at: limit)
        outputs.append(.begin(Work.StepID(task: id, number: number), step, run.swarmTask))
    }

    private mutating func wake(at moment: Moment) { nextWake = min(nextWake ?? moment, moment) }

    private mutating func ask() {
        let wanted = runs.flatMap { $0.value.requests(granted: grants) }
            .filter { !released.contains($0.task) }
        if wanted == requests { return }
        let ids = Set(wanted.map(\.task))
        for old in requests ?? [] where !ids.contains(old.task) && grants[old.task] != nil {
            released.insert(old.task)
        }
        requests = wanted
        outputs.append(.attach(wanted))
    }
}
