/// Rolling updates: which slots may change to the new spec, and the status of the update as a
/// whole.
extension ServicePlan {
    private var updateState: UpdateStatus.State { service.updateStatus?.state ?? .unknown }
    private var isUpdating: Bool { updateState == .updating || updateState == .rollbackStarted }

    /// An update without a status starts now.
    private var updateStart: Timestamp { service.updateStatus?.startedAt ?? time }

    /// Measures the progress of the update and reports its status.
    mutating func measure(_ places: [TaskSlot]) {
        if let config = service.updateConfig {
            progress.config = config
        } else {
            progress.config.parallelism = 1
        }
        progress.limit += service.spec.task.container?.healthCheck?.startPeriod ?? .zero
        progress.isPaused = updateState == .paused || updateState == .rollbackPaused
        progress.hasOrder = service.spec.annotations.labels[ServiceLabel.after] != nil
        for place in places { measure(place) }
        progress.isHeld =
            progress.hasOrder && (progress.outdated > 0 || isUpdating)
            && isHeldByOrder(since: updateStart)
        if isUpdating {
            if progress.isFailed, progress.config.failureAction != .proceed {
                fail()
            } else if progress.open == 0, progress.underWay == 0, progress.watched == 0 {
                finish()
            }
        } else if progress.outdated > 0, updateState == .unknown {
            var status = UpdateStatus()
            status.state = .updating
            status.startedAt = time
            status.message = "update in progress"
            propose(.setUpdateStatus(service.id, status))
        }
    }

    private mutating func measure(_ place: TaskSlot) {
        let first = firstOfUpdate(place)
        let isOutdated = isOutdated(place)
        if first == nil, !isOutdated { return }
        progress.total += 1
        if isOutdated { progress.outdated += 1 }
        var stage = first.map { progress.stage(of: $0, since: updateStart, at: time) } ?? .before
        if case .done = stage, isOutdated, let next = nextOfUpdate(place) {
            stage = progress.stage(of: next, since: updateStart, at: time)
        }
        if case .failed = stage, !isOutdated, let first, lacksRoom(first, in: place) {
            stage = .done
        }
        switch stage {
        case .before: progress.open += 1
        case .underWay(let due):
            progress.underWay += 1
            wait(until: due)
        case .watched(let due):
            progress.watched += 1
            wait(until: due)
        case .failed(let why, let isOver):
            progress.failed += 1
            progress.failure = progress.failure ?? why
            if !isOver { progress.underWay += 1 }
            if !isOver, let up = first?.value.time(since: .running) {
                wait(until: up.advanced(by: progress.config.delay))
            }
        case .done: if isOutdated { progress.open += 1 }
        }
    }

    /// Whether the new task waits for a node after the previous task had ended by itself.
    ///
    /// Then the update made nothing worse.
    private func lacksRoom(_ first: Shared<SwarmTask>, in place: TaskSlot) -> Bool {
        guard first.value.observed < .assigned, first.value.isStanding else { return false }
        let before = place.tasks.prefix { $0.id != first.id }.last
        return before?.value.hasEndedByItself ?? false
    }

    /// Whether an active task of the slot, or its last task if none is active, has another spec.
    private mutating func isOutdated(_ place: TaskSlot) -> Bool {
        var stands = false
        for row in place.tasks where row.value.isStanding {
            if !isCurrent(row) { return true }
            stands = true
        }
        guard !stands, let last = place.tasks.last else { return false }
        return !isCurrent(last)
    }

    /// The first task that the update created in the slot, without those stopped before they ran.
    ///
    /// A task created before the update counts if it had not run before.
    mutating func firstOfUpdate(_ place: TaskSlot) -> Shared<SwarmTask>? {
        let start = updateStart
        for task in place.tasks {
            if task.value.cause == .wanted || !isCurrent(task) { continue }
            if task.value.meta.createdAt < start, task.value.time(since: .running) ?? start < start
            {
                continue
            }
            // A task that was stopped before it ran says nothing; its successor does.
            if !task.value.hasEndedByItself, !task.value.isStanding, !task.value.hasRun { continue }
            return task
        }
        return nil
    }

    /// The task that is still to run, if the first one was stopped before the old task.
    private mutating func nextOfUpdate(_ place: TaskSlot) -> Shared<SwarmTask>? {
        for task in place.tasks where task.value.isStanding && !task.value.hasRun {
            if isCurrent(task) { return task }
        }
        return nil
    }

    /// Whether a slot with a task of another spec may change to the new one.
    mutating func mayBegin(_ place: TaskSlot) -> Bool {
        if progress.isPaused || awaitsOrder(place) { return false }
        if firstOfUpdate(place) != nil { return true }
        if progress.isHeld || progress.underWay >= progress.parallelism { return false }
        progress.underWay += 1
        return true
    }

    // MARK: The update as a whole

    private mutating func fail() {
        progress.isPaused = true
        let why = progress.failure ?? "tasks failed"
        if updateState == .updating, progress.config.failureAction == .rollback {
            let text = "update rolled back due to failure or early termination: \(why)"
            propose(.revertUpdate(service.id, service.specVersion, text))
        } else if updateState == .updating {
            report(.paused, "update paused due to failure or early termination: \(why)")
        } else {
            report(.rollbackPaused, "rollback paused due to failure or early termination: \(why)")
        }
    }

    private mutating func finish() {
        let failed = progress.failed == 0 ? "" : ", \(progress.failed) of \(progress.total) failed"
        if updateState == .updating {
            report(.completed, "update completed" + failed)
        } else {
            report(.rollbackCompleted, "rollback completed" + failed)
        }
    }

    private mutating func report(_ state: UpdateStatus.State, _ message: String) {
        guard var status = service.updateStatus else { return }
        status.state = state
        status.message = message
        let isOver = state == .completed || state == .rollbackCompleted
        status.completedAt = isOver ? time : nil
        propose(.setUpdateStatus(service.id, status))
    }
}

extension Service {
    /// The settings of the update or the rollback that is under way.
    var updateConfig: UpdateConfig? {
        let state = updateStatus?.state ?? .unknown
        let isBack = state.rawValue >= UpdateStatus.State.rollbackStarted.rawValue
        return isBack ? spec.rollback : spec.update
    }
}
