import Base
import DequeModule
import HeapModule

/// Begins and ends the steps of each task.
extension Work {
    /// Begins the error of a task that waits out another one's grace period.
    static let lastWriterText = "waiting for the last writer"

    /// Finds the task's next step and begins it, if it may begin.
    mutating func advance(_ id: TaskID, at now: Moment) {
        // Strangers are only removed once all tasks of this node are known.
        guard case .here = link, var run = runs[id], run.running == nil,
            run.task != nil || isAssigned
        else { return }
        let old = run.status
        let step = run.nextStep(at: now, rules, isLeaving: isLeaving)
        if run.status != old {
            run.reporting.since = now
            reports.add(&run)
        }
        if step == nil { run.attempts.cause = nil }
        runs[id] = run
        if passContainer(of: id) { return changed.append(id) }
        if run.isOver {
            dismiss(run)
            if let returned = run.reporting.returned { take(returned, at: now) }
        }
        guard let step, !run.files.isParked || !step.isForward else { return }
        if now < run.attempts.notBefore {
            timers.insert(Timer(moment: run.attempts.notBefore, task: id))
        } else if case .stop = step, run.task != nil,
            let end = run.process.drain.since?.advanced(
                milliseconds: run.process.drain.milliseconds
            ), now < end
        {
            timers.insert(Timer(moment: end, task: id))
        } else if case .start = step, let data = awaitedData(of: run, at: now) {
            timers.insert(Timer(moment: now.advanced(milliseconds: 100), task: id))
            explain(id, "\(Self.lastWriterText) of its \(data) to stop", at: now)
        } else {
            begin(step, for: run, at: now)
        }
    }

    /// What a stopping task still writes to; nil if this one may start.
    private func awaitedData(of run: TaskRun, at now: Moment) -> String? {
        if run.task?.volumes.isEmpty == false, run.files.written != [],
            runs.values.contains(where: { $0.holdsUp(run) })
        {
            return "volume"
        }
        guard let folders = run.files.folders, !folders.isEmpty,
            run.task?.template.value.serviceAnnotations.isProject == true
        else { return nil }
        let rules = rules
        return runs.values.contains { $0.saves(to: folders, at: now, rules) } ? "folder" : nil
    }

    private mutating func begin(_ step: Step, for run: TaskRun, at now: Moment) {
        let id = run.id
        let pull = step == .pull ? run.pullKey : nil
        if let pull, pulls[pull] != nil {
            pulls[pull]?.append(id)
            runs[id]?.files.isParked = true
            return
        }
        let service = run.task?.service ?? .none
        if step.isLong {
            if steps.long >= rules.longStepsMax { return steps.longWaiting.append(id, of: service) }
            steps.long += 1
        } else {
            if steps.short >= rules.stepsMax { return steps.waiting.append(id, of: service) }
            steps.short += 1
        }
        if let pull { pulls[pull] = [] }
        if step == .create, let task = run.task, task.desired == .ready {
            drainPredecessor(of: task, at: now)
        }
        steps.number += 1
        let limit = now.advanced(milliseconds: rules.limitMilliseconds(step))
        runs[id]?.running = TaskRun.Running(
            number: steps.number,
            step: step,
            limit: limit,
            pull: pull
        )
        timers.insert(Timer(moment: limit, task: id))
        outputs.append(.begin(StepID(task: id, number: steps.number), step, run.current))
    }

    mutating func finish(_ id: StepID, _ end: StepEnd, at now: Moment) {
        guard let running = runs[id.task]?.running, running.number == id.number else { return }
        runs[id.task]?.finish(running, end, at: now, rules)
        if case .failed(let failure) = end, failure.kind == .waiting {
            for task in [id.task] + (running.pull.flatMap { pulls[$0] } ?? []) {
                explain(task, failure.message, at: now)
            }
        }
        if running.step.isLocal, let problem = runs[id.task]?.reporting.note.problem {
            note(problem, at: id.task, now)
        }
        if running.step == .drain { beginDrain(of: id.task, at: now) }
        release(running)
        changed.append(id.task)
        guard let pull = running.pull else { return }
        for other in pulls.removeValue(forKey: pull) ?? [] {
            runs[other]?.share(running, end, at: now, rules)
            changed.append(other)
        }
    }

    /// Lets the wait of a task's drain pass while the container of its successor is created.
    private mutating func drainPredecessor(of task: SwarmTask, at now: Moment) {
        guard task.template.value.endpoint.mode == .dnsrr else { return }
        let end = now.advanced(milliseconds: Rules.yieldMilliseconds)
        for id in runs.filter({ $0.value.yields(to: task) }).keys.sorted() {
            runs[id]?.process.yieldsUntil = end
            timers.insert(Timer(moment: end, task: id))
            changed.append(id)
        }
    }

    /// Decides how long a task that was withdrawn waits before it is stopped.
    private mutating func beginDrain(of id: TaskID, at now: Moment) {
        if now < idleUntil {
            runs[id]?.attempts.notBefore = now
        } else if rules.confirmsDrains, !isLeaving, runs[id]?.attempts.drainedAt != nil {
            let limit = now.advanced(milliseconds: Rules.confirmationMilliseconds)
            runs[id]?.attempts.notBefore = limit
            outputs.append(.drain(id))
        }
    }

    mutating func follow(_ drains: [TaskDrain]) {
        let times = Dictionary(drains.map { ($0.task, $0.milliseconds) }) { $1 }
        for id in runs.keys.sorted() where runs[id]?.process.drain.milliseconds != times[id] ?? 0 {
            runs[id]?.process.drain.milliseconds = times[id] ?? 0
            changed.append(id)
        }
    }

    mutating func endDrain(of id: TaskID, isConfirmed: Bool, at now: Moment) {
        guard let since = runs[id]?.attempts.drainedAt.take() else { return }
        // No node can confirm that a client has used the address that it has just resolved.
        let isBalanced = runs[id]?.task?.template.value.endpoint.mode != .dnsrr
        let wait = isConfirmed && isBalanced ? 0 : rules.drainMilliseconds
        let settled = now.advanced(milliseconds: Rules.settleMilliseconds)
        runs[id]?.attempts.notBefore = max(since.advanced(milliseconds: wait), settled)
        changed.append(id)
    }

    mutating func cancel(_ id: TaskID) {
        guard let running = runs[id]?.running else { return }
        outputs.append(.cancel(StepID(task: id, number: running.number)))
        runs[id]?.giveUp(running.step)
        release(running)
        changed.append(id)
        guard let pull = running.pull else { return }
        for other in pulls.removeValue(forKey: pull) ?? [] {
            runs[other]?.files.isParked = false
            changed.append(other)
        }
    }

    private mutating func release(_ running: TaskRun.Running) {
        if running.step.isLong { steps.long -= 1 } else { steps.short -= 1 }
    }

    /// Ends a step that takes longer than its limit.
    mutating func expire(_ id: TaskID, at now: Moment) {
        guard let running = runs[id]?.running, running.limit <= now else { return }
        let step = StepID(task: id, number: running.number)
        outputs.append(.cancel(step))
        finish(step, .failed(rules.timeout(of: running.step)), at: now)
    }
}

extension TaskRun {
    fileprivate var pullKey: Work.PullKey? {
        spec.map { Work.PullKey(image: $0.image, auth: $0.registryAuth, build: $0.build) }
    }
}
