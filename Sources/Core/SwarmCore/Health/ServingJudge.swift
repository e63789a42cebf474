import Base

/// Finds why a service does not serve, where a count of its tasks shows nothing.
///
/// Unlike `ServiceJudge`, it has no part in the result of a deploy.
struct ServingJudge {
    let state: ClusterState
    let service: Service
    let time: Timestamp

    /// `counted`: what `ServiceJudge` has found.
    func shortfalls(beside counted: [Shortfall]) -> [Shortfall] {
        if service.isStopped { return [] }
        var all = counted
        for new in [repeatedFailures, failedRun, hungRun].compactMap(\.self) {
            all.removeAll { $0.kind == new.kind && counted.contains($0) }
            all.append(new)
        }
        if all.allSatisfy({ $0.kind == .unknown }), let failed = failedDeploy { all = [failed] }
        return all + [pausedTask, forbiddenTask].compactMap(\.self)
    }

    func shortfall(_ kind: Shortfall.Kind, _ text: String, fix: String) -> Shortfall {
        Shortfall(
            subject: .service(service.name),
            kind: kind,
            cause: "\(service.name): \(text)".clipped(to: 700),
            fix: fix
        )
    }

    private var logs: String { "see 'docker service logs \(service.name)'" }

    private var repeatedFailures: Shortfall? {
        guard
            let known = service.memory?.slots.filter({
                $0.specVersion == service.specVersion && $0.proof != nil
            }), !known.isEmpty
        else { return nil }
        let slots = state.currentSlots(of: service).filter { !RestartRule(service.spec).isOver($0) }
        let failing = known.filter { memory in
            guard
                let slot = slots.first(where: { $0.slot == memory.slot && $0.node == memory.node }),
                let last = memory.failures.last?.time
            else { return false }
            // The history may have lost the task that followed.
            let start = min(
                slot.tasks.compactMap { $0.value.time(since: .running) }.first { $0 > last }
                    ?? time,
                last.advanced(by: Shortfall.patience)
            )
            return time < start.advanced(by: memory.proof ?? .zero)
        }
        guard let cause = failing.first?.cause else { return nil }
        let text =
            "\(failing.count == 1 ? "1 task keeps" : "\(failing.count) tasks keep") ending: \(cause)"
        guard cause.hasSuffix(SwarmTask.outOfMemory),
            let bytes = service.spec.task.resources?.limits?.memoryBytes, bytes > 0
        else {
            return shortfall(.crashing, text, fix: logs)
        }
        let raise =
            service.spec.annotations.isProject
            ? "raise its mem_limit, and deploy"
            : "run 'docker service update --limit-memory \(bytes >> 19)m \(service.name)'"
        return shortfall(
            .crashing,
            "\(text), at its limit of \(bytes >> 20) MiB",
            fix: "make it use less, or \(raise)"
        )
    }

    private var failedRun: Shortfall? {
        guard service.spec.mode?.isJob == true,
            let cause = state.memory(afterRunOf: service)?.runFailure, cause != ""
        else { return nil }
        return shortfall(.job, "its last run has failed: \(cause)", fix: logs)
    }

    private var hungRun: Shortfall? {
        guard let job = ScheduledJob(service, in: state), job.isRunning,
            let start = job.lastStart.map({ max($0, service.history?.resumedAt ?? .zero) }),
            let second = job.nextStart(after: state.calendar.date(at: start)).flatMap(
                job.nextStart(after:)
            ), state.calendar.time(at: second) <= time,
            (service.memory?.longestRun ?? .zero) * 2 < time.duration(since: start),
            state.countTasks(of: service.id, where: { $0.value.isServing }) > 0
        else { return nil }
        return shortfall(
            .job,
            "its run does not end, and has blocked the next two",
            fix: "\(logs), then end it with 'docker service update --force \(service.name)'"
        )
    }

    var runningTasks: [SwarmTask] {
        state.sharedTasks(of: service.id).filter {
            $0.value.isStanding && $0.value.isServing && !$0.value.isLost(in: state)
        }.map(\.value)
    }

    /// A backup may pause a task for a moment.
    private var pausedTask: Shortfall? {
        let task = state.sharedTasks(of: service.id).first {
            $0.value.status.error == SwarmTask.paused && $0.value.isStanding
                && $0.value.status.appliedAt.advanced(by: Shortfall.patience) <= time
        }?.value
        return task.map {
            shortfall(
                .paused,
                "a task is paused",
                fix:
                    "run 'docker unpause \($0.displayName)' on \(state.hostname(of: $0.node ?? .none))"
            )
        }
    }

    private var forbiddenTask: Shortfall? {
        guard let needed = service.spec.task.container.map(HostAccess.init(for:)),
            needed != HostAccess()
        else { return nil }
        for task in runningTasks where service.keeps(task.template) {
            guard let node = task.node.flatMap(state.node), let description = node.description,
                description.problem == nil, let why = needed.refusal(by: description.access)
            else { continue }
            return shortfall(
                .permission,
                "a task still runs on \(node.callName), which \(why)",
                fix: "allow that again, or take it out of the service"
            )
        }
        return nil
    }

    /// What `waggle deploy` calls failed; a rollback that a user has asked for is no failure.
    private var failedDeploy: Shortfall? {
        let isRolledBack = [.rollbackStarted, .rollbackCompleted].contains(
            service.updateStatus?.state
        )
        guard service.spec.annotations.isProject, !isRolledBack || service.previousSpec == nil
        else { return nil }
        let rollout = state.rollout(of: service, at: time)
        if rollout.startingSeconds > service.spec.checkSeconds + Deploy.graceSeconds {
            return shortfall(
                .unhealthy,
                "it has not passed its health check",
                fix: "correct the program or its healthcheck, or set its start_period; \(logs)"
            )
        }
        guard rollout.phase == .failed else { return nil }
        return shortfall(
            rollout.hasEnded ? .stopped : .update,
            "it has failed: \(rollout.detail)",
            fix: "\(logs), then run 'waggle deploy'"
        )
    }
}

extension SwarmTask {
    /// The end of the error of a task that the kernel has killed.
    package static let outOfMemory = "out of memory"
    /// The error of a task while `docker pause` holds it.
    static let paused = "its container is paused"
}
