/// One slot: which task serves it, which one succeeds it, and when the successor takes over.
///
/// A task that must leave runs until its successor is ready to start. If the reason disappears
/// before that, the task stays and the successor is stopped.
extension ServicePlan {
    /// How long a successor may wait for a node before the old task makes room.
    static let roomAfter = Duration.seconds(2)
    /// The same if the old task must leave its node anyway.
    static let evictionAfter = Duration.seconds(5)
    /// How often successors may fail before a drained node's old task is stopped anyway.
    static let evictionTries: UInt32 = 3
    /// How long to wait for a task to stop beyond its grace period.
    static let stopMax = Duration.seconds(50)
    static let stopGraceDefault = Duration.seconds(10)

    mutating func settle(_ place: TaskSlot) {
        for row in place.tasks where !row.value.isLive && row.value.desired < .shutdown {
            if row.value.observed != .complete || !rule.isJob { stop(row) }
        }
        progress.original = original(in: place)
        defer { progress.original = nil }
        let standing = place.standing
        let obsolete = standing.filter { isObsolete($0) || hasHeldVersion($0, in: place) }
        for task in obsolete { stop(task) }
        if !obsolete.isEmpty { return }
        switch standing.count {
        case 0: restart(place)
        case 1: keep(standing[0], in: place)
        default: choose(among: standing, in: place)
        }
    }

    /// Whether a task has to stop before it has a successor.
    private mutating func isObsolete(_ task: Shared<SwarmTask>) -> Bool {
        if task.value.template.value.hasMounts, state.evicts(task.value) { return true }
        // Neither a wait for a node nor a restart delay says anything about a changed spec.
        return
            (task.value.observed < .assigned
            || task.value.restarts > 0 && task.value.desired == .ready) && isAmended(task)
    }

    /// Like `settle`, for a node that accepts no new tasks: an existing successor still starts or
    /// takes over when it is due.
    mutating func goOn(_ place: TaskSlot) {
        progress.original = original(in: place)
        defer { progress.original = nil }
        var there: [Shared<SwarmTask>] = []
        for row in place.standing {
            if row.value.observed < .assigned || hasHeldVersion(row, in: place) {
                stop(row)
            } else {
                there.append(row)
            }
        }
        if there.count > 1 {
            choose(among: there, in: place)
        } else if let task = there.first, task.value.desired < goal {
            release(task, in: place)
        }
    }

    // MARK: No active task

    private mutating func restart(_ place: TaskSlot) {
        guard let last = place.tasks.last else { return }
        guard last.value.hasEndedByItself else {
            // The task was stopped or lost with its node, and its successor was never created.
            create(place, flaw(of: last) ?? .nodeLost, desired: last.value.isLive ? .ready : nil)
            return
        }
        let isSame = isCurrent(last) || repeatsOriginal(last)
        // A new spec is a new attempt, so it does not wait for the old one's restart delay.
        if !isSame, mayBegin(place) { return create(place, .updated) }
        if last.value.observed != .complete, isAmended(last) { return create(place, .failed) }
        switch rule.verdict(after: last, in: place) {
        case .again(let due, let restarts, let cause):
            guard due <= time else { return wait(until: due) }
            if cause == .wanted { return create(place, cause) }
            create(place, cause, restarts: isSame ? restarts : 1, desired: .ready)
        case .never(let isGivenUp): if isSame, isGivenUp { givenUp.append(place) }
        }
    }

    // MARK: One active task

    private mutating func keep(_ task: Shared<SwarmTask>, in place: TaskSlot) {
        let flaw = flaw(of: task)
        if flaw == .updated, task.value.observed < .assigned {
            // The task waited for a node before the update, so it says nothing about the new spec.
            stop(task)
            create(place, .wanted)
        } else if let flaw, flaw != .updated || mayBegin(place) {
            replace(task, flaw, in: place)
        } else if task.value.desired < goal {
            release(task, in: place)
        }
    }

    /// Starts a task that was held ready, once its delay is over and its predecessor has stopped.
    private mutating func release(_ task: Shared<SwarmTask>, in place: TaskSlot) {
        if awaitsOrder(place) && !repeatsOriginal(task) || isUnprepared(task) { return }
        let start = rule.start(of: task)
        guard start <= time else { return wait(until: start) }
        for row in place.tasks where row.value.isLive && row.value.desired >= .shutdown {
            if row.value.observed < .assigned || isLost(row) { continue }
            let limit = row.value.desiredAt.advanced(by: service.stopLimit)
            guard limit <= time else { return wait(until: limit) }
        }
        if keepsOrder(task) {
            // By the time that it is prepared, its node has reported the other tasks that a reboot has ended.
            guard task.value.observed >= .ready else { return }
            if Dependencies(state).holds(task.value, of: service, at: time) {
                return wait(until: time.advanced(by: .milliseconds(250)))
            }
        }
        propose(.setDesired(task.id, goal))
    }

    /// Whether a task replaces another of a project's service that depends on others.
    private func keepsOrder(_ task: Shared<SwarmTask>) -> Bool {
        task.value.cause != .updated && Dependencies.ordersReplacements(of: service)
    }

    /// Whether a task's start has to wait for its image, so that the start order can be checked last.
    private func isUnprepared(_ task: Shared<SwarmTask>) -> Bool {
        progress.hasOrder && task.value.cause == .updated && task.value.observed < .ready
    }

    /// Creates a successor, after the restart delay if earlier successors failed.
    private mutating func replace(_ task: Shared<SwarmTask>, _ cause: TaskCause, in place: TaskSlot)
    {
        var restarts: UInt32 = 0
        if let failed = place.tasks.last, failed.id != task.id, failed.value.hasEndedByItself,
            isCurrent(failed) || repeatsOriginal(failed), !isAmended(failed)
        {
            let start = rule.start(of: failed)
            guard start <= time else { return wait(until: start) }
            restarts = rule.successor(of: failed).restarts
        }
        let isServing = task.value.isServing
        let isEvicted = cause == .nodeDrained && restarts > Self.evictionTries
        if !isServing || isEvicted { stop(task) }
        let isHeld =
            restarts > 0 || (isServing ? !startsFirst(cause) : task.value.observed >= .assigned)
        create(place, cause, restarts: restarts, desired: isHeld ? .ready : goal)
    }

    // MARK: Several active tasks

    private mutating func choose(among standing: [Shared<SwarmTask>], in place: TaskSlot) {
        let newest = standing[standing.count - 1]
        let isMoving = newest.value.cause == .rebalanced && flaw(of: newest) == nil
        let good = isMoving ? [newest] : standing.filter { flaw(of: $0) == nil }
        let running = good.first { $0.value.observed == .running }
        guard let target = running ?? good.last else {
            // The serving task continues until there is a better one.
            let best = standing.last { $0.value.isServing } ?? newest
            for task in standing where task.id != best.id { stop(task) }
            return
        }
        let others = standing.filter { $0.id != target.id }
        for task in others where running != nil || !task.value.isServing { stop(task) }
        let serving = others.filter(\.value.isServing)
        guard running == nil, let old = serving.last else { return }
        if awaitsOrder(place), !target.value.isServing, !repeatsOriginal(target) { return }
        handOver(from: serving, to: target, isMoving ? .rebalanced : flaw(of: old) ?? .wanted)
    }

    private mutating func handOver(
        from serving: [Shared<SwarmTask>],
        to target: Shared<SwarmTask>,
        _ cause: TaskCause
    ) {
        if cause == .updated, progress.isPaused { return remove(target) }
        let start = rule.start(of: target)
        guard start <= time else { return wait(until: start) }
        let isLost = serving.allSatisfy { self.isLost($0) }
        // Two tasks cannot run in one container.
        if !isLost, startsFirst(cause), target.value.origin == nil {
            if target.value.desired < goal, !isUnprepared(target) {
                propose(.setDesired(target.id, goal))
            }
        } else if target.value.observed >= .ready {
            for task in serving { stop(task) }
            if isLost, target.value.desired < goal, !keepsOrder(target) {
                propose(.setDesired(target.id, goal))
            }
            return
        }
        if !isLost { makeRoom(serving, for: target, cause) }
    }

    /// Whether the new task runs before the old one is stopped.
    ///
    /// The setting is for updates, but a service that can run two tasks at once then can always do
    /// so.
    func startsFirst(_ cause: TaskCause) -> Bool {
        cause != .nodeLost && progress.config.order == .startFirst
    }

    /// Stops the old task if the successor may need its place.
    private mutating func makeRoom(
        _ serving: [Shared<SwarmTask>],
        for target: Shared<SwarmTask>,
        _ cause: TaskCause
    ) {
        if state.lostBuild(of: target.value.template.value.spec) != nil {
            return wait(until: time.advanced(by: 1))
        }
        guard target.value.observed < .assigned, let since = target.value.times.last?.time else {
            guard cause == .nodeDrained else { return }
            // A drained node must become empty at some point.
            let limit = target.value.meta.createdAt.advanced(by: progress.limit)
            guard limit <= time else { return wait(until: limit) }
            for task in serving { stop(task) }
            return
        }
        if cause == .updated,
            serving.contains(where: { state.missingBuild(after: $0.value) != nil })
        {
            return wait(until: time.advanced(by: .milliseconds(250)))
        }
        // The scheduler knows whether the old task is in the way at its home.
        if target.value.reason?.code == .waitsForOldTask {
            for task in serving { stop(task) }
            return
        }
        if target.value.reason?.code == .waitsForHome, cause == .updated { return }
        let patience: Duration
        switch cause {
        case .updated: patience = Self.roomAfter
        case .rebalanced: patience = UpdateProgress.progressMax
        default: patience = Self.evictionAfter
        }
        let limit = since.advanced(by: patience)
        guard limit <= time else { return wait(until: limit) }
        switch cause {
        case .rebalanced: remove(target)
        case .updated where startsFirst(cause) && !state.bindsPorts(service.template): break
        case .updated:
            // Stopping the old task helps only if its node satisfies the constraints.
            for task in serving
            where task.value.node.flatMap({ state.find($0) }).map({ suits($0.value) }) ?? false {
                stop(task)
            }
        default: for task in serving { stop(task) }
        }
    }

    private func suits(_ node: Node) -> Bool {
        guard let container = service.spec.task.container, container.build != nil else {
            return judge.fits(node)
        }
        return judge.fits(node) && node.admits(container.builds, named: container.image)
    }
}
