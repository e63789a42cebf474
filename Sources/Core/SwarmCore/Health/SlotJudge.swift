/// Decides whether one slot of a service has been without its task for too long, and why.
struct SlotJudge {
    /// Equal flaws of several slots are listed once.
    struct Flaw: Equatable {
        let kind: Shortfall.Kind
        /// Empty if the cause is unknown.
        let detail: String

        var verb: (one: String, several: String) {
            switch kind {
            case .crashing: ("keeps ending", "keep ending")
            case .rejected: ("cannot start", "cannot start")
            case .unhealthy: ("fails its health check", "fail their health check")
            case .stopped: ("has ended, and is not restarted", "have ended, and are not restarted")
            case .unplaced, .data, .order: ("waits", "wait")
            case .node, .update, .job, .unknown, .paused, .permission, .port, .name:
                ("does not run", "do not run")
            }
        }
    }

    private let service: Service
    private let state: ClusterState
    private let time: Timestamp
    private let rule: RestartRule
    private let judge: PlacementCheck
    /// What `waggle.after` waits for, and whether that is not about to start.
    private let order: (text: String, isStuck: Bool)?

    init(
        _ service: Service,
        in state: ClusterState,
        at time: Timestamp,
        order: (text: String, isStuck: Bool)?
    ) {
        (self.service, self.state, self.time, self.order) = (service, state, time, order)
        (rule, judge) = (RestartRule(service.spec), PlacementCheck(service.spec))
    }

    func flaw(of place: TaskSlot) -> Flaw? {
        guard let last = place.tasks.last else { return nil }
        if let id = place.node {
            guard let node = state.node(id), node.spec.availability == .active, judge.fits(node)
            else { return nil }
            if node.status.state == .down {
                let isListed = !rule.isJob && isLong(from: node.stateSince)
                return isListed ? Flaw(kind: .node, detail: "\(node.callName) is down") : nil
            }
        }
        if last.value.isKeptUnhealthy, last.value.isStanding {
            return Flaw(kind: .unhealthy, detail: last.value.problem)
        }
        let running = place.tasks.last {
            $0.value.isStanding && $0.value.observed == .running && !$0.value.isLost(in: state)
        }
        if running?.id == last.id {
            // Until it has proven itself, a start does not end a loop.
            let start = last.value.time(since: .running) ?? time
            guard last.value.restarts > 0, !isLong(from: start), isLooping(place, at: start) else {
                return nil
            }
            return failure(in: place)
        }
        let isUpdating = [.updating, .rollbackStarted].contains(service.updateStatus?.state)
        guard running == nil || isUpdating,
            isLong(from: max(shortSince(place), service.history?.resumedAt ?? .zero))
        else { return nil }
        return last.value.isStanding
            ? flaw(ofWaiting: last, in: place) : flaw(ofEnded: last, in: place)
    }

    private func isLong(from start: Timestamp, to end: Timestamp? = nil) -> Bool {
        start.advanced(by: Shortfall.patience) <= end ?? time
    }

    /// Since when the slot has had no task that ran for long; the history may have lost the beginning.
    private func shortSince(_ place: TaskSlot) -> Timestamp {
        var first: Shared<SwarmTask>?
        for task in place.tasks.reversed() {
            let isProven = rule.time(running: task) >= RestartRule.provenAfter
            let hasFailed =
                !task.value.isLive && !isProven
                && (task.value.hasEndedByItself || !task.value.hasRun)
            if hasFailed || first == nil && task.value.isStanding {
                first = task
                continue
            }
            let end =
                task.value.isLive ? task.value.desiredAt : task.value.times.last?.time ?? .zero
            return max(first?.value.meta.createdAt ?? .zero, end)
        }
        return first.map(rule.firstAttempt) ?? time
    }

    /// Whether the slot's tasks had been failing for long when the last one came this far.
    private func isLooping(_ place: TaskSlot, at moment: Timestamp) -> Bool {
        guard let last = place.tasks.last?.value, last.restarts > 0 else { return false }
        return isLong(from: shortSince(place), to: last.restarts > 1 ? moment : last.meta.createdAt)
    }

    /// Why the last task has ended; nil for a program that is meant to run now and then.
    private func failure(in place: TaskSlot) -> Flaw? {
        let ended = place.tasks.last { $0.value.hasEndedByItself }?.value
        guard
            ended?.observed ?? (place.tasks.last?.value.cause == .ended ? .complete : .failed)
                == .complete
        else {
            return Flaw(
                kind: ended?.observed == .rejected ? .rejected : .crashing,
                detail: ended?.problem ?? ""
            )
        }
        // A server that puts itself in the background ends at once; a worker ends after some work.
        let hasWorked =
            place.tasks.last { $0.value.hasEndedByItself }.map(rule.time(running:)) ?? .zero
            >= .seconds(10)
        let isPeriodic = rule.policy.delay ?? .zero >= Shortfall.patience || hasWorked
        return isPeriodic ? nil : Flaw(kind: .crashing, detail: "its program exits with 0")
    }

    private func flaw(ofEnded task: Shared<SwarmTask>, in place: TaskSlot) -> Flaw? {
        guard task.value.hasEndedByItself else {
            return isStopping(task) ? nil : Flaw(kind: .unknown, detail: "")
        }
        guard case .never = rule.verdict(after: task, in: place) else { return failure(in: place) }
        if !rule.isJob, let stop = task.value.outsideStop {
            return Flaw(kind: .stopped, detail: "it was \(stop.rawValue)")
        }
        // A job's failure is that of its run.
        if rule.isJob || task.value.observed == .complete { return nil }
        return Flaw(kind: .stopped, detail: task.value.problem)
    }

    private func flaw(ofWaiting shared: Shared<SwarmTask>, in place: TaskSlot) -> Flaw? {
        let task = shared.value
        if place.tasks.contains(where: isStopping) || isMoving(task) { return nil }
        if let order,
            task.reason?.code == .updateWaits || task.desired == .ready && task.cause == .updated
        {
            return order.isStuck ? Flaw(kind: .order, detail: order.text) : nil
        }
        if task.awaitsRoom, let old = place.standing.first(where: \.value.isServing),
            let build = state.missingBuild(after: old.value)
        {
            // The update pauses if the copy takes too long.
            return build.isProgress ? nil : Flaw(kind: .node, detail: build.text)
        }
        if task.observed < .assigned,
            let reason = task.problem == "" ? service.reason ?? task.reason : task.reason
        {
            let isForData = [.waitsForHome, .waitsForOldTask].contains(reason.code)
            return Flaw(kind: isForData ? .data : .unplaced, detail: reason.text)
        }
        let told = max(task.status.appliedAt, task.meta.createdAt)
        if case let error = task.status.error, error != "", isLong(from: told) {
            // Engines are silent while they pack or unpack an image, as during a pull.
            let isWork = BuildStatus.isProgress(error) || error.hasPrefix(Work.lastWriterText)
            if isWork, time < told.advanced(by: UpdateProgress.progressMax) { return nil }
            return Flaw(kind: .node, detail: task.problem)
        }
        let isDelayed = task.restarts > 0 && task.desired == .ready && time < rule.start(of: shared)
        if isDelayed || isLooping(place, at: time) { return failure(in: place) }
        let limit = max(told, task.desiredAt).advanced(by: patience(for: task.observed))
        return time < limit ? nil : Flaw(kind: .unknown, detail: "")
    }

    /// Managers see neither the progress of a pull nor the health check of an image.
    private func patience(for state: TaskState) -> Duration {
        let period = service.spec.task.container?.healthCheck?.startPeriod ?? .zero
        return switch state {
        case .preparing: UpdateProgress.progressMax
        case .starting: UpdateProgress.progressMax + min(max(period, .zero), .seconds(86_400))
        default: Shortfall.patience
        }
    }

    /// Whether a task is within its grace period.
    private func isStopping(_ task: Shared<SwarmTask>) -> Bool {
        let grace = service.spec.task.container?.stopGracePeriod ?? ServicePlan.stopGraceDefault
        return task.value.isLive && task.value.desired >= .shutdown
            && judge.flaw(of: task.value.node.flatMap { state.find($0) }) != .nodeLost
            && time
                < task.value.desiredAt.advanced(by: grace + service.drainMax).advanced(
                    by: ServicePlan.stopMax
                )
    }

    /// Whether the task's data is being copied, or has just arrived.
    private func isMoving(_ task: SwarmTask) -> Bool {
        task.template.value.hasMounts
            && state.volumes.uses(of: task.serviceSlot).contains { use in
                state.volumes.move(of: use.name, on: use.node) != nil
                    || state.volumes[use.name, use.node]?.isMoved == true
                        && !isLong(from: task.reason?.since ?? .zero)
            }
    }
}
