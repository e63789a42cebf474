/// What a slot's earlier tasks say about its present one.
extension ServiceStatus {
    /// How long a task without a health check has to run before a deploy counts it, as for `docker service create`.
    private static let steady = Duration.seconds(5)

    /// Since when the slot has had no task that ran for long, and how many have ended by themselves since.
    ///
    /// One failure is no loop, so it counts from its time, and not from its task's creation. A reboot or
    /// a stop from outside is no failure, and the count begins anew. The history may have lost the beginning.
    func shortage(of slot: Slot) -> (since: Timestamp, ends: UInt32) {
        var first: Shared<SwarmTask>?
        var failures: UInt32 = 0
        var onlyFailure: Timestamp? {
            failures == 1 && first?.value.hasRun == true ? first?.value.times.last?.time : nil
        }
        let restarts = slot.task.value.restarts
        for task in slot.place.tasks.reversed() {
            let isProven = rule.time(running: task) >= RestartRule.provenAfter
            let isOwnEnd = task.value.hasEndedByItself && task.value.outsideStop == nil
            let hasFailed =
                !task.value.isLive && !isProven
                && (isOwnEnd || !task.value.hasRun && task.value.outsideStop == nil)
            if hasFailed || first == nil && task.value.isStanding {
                first = task
                if hasFailed { failures += 1 }
                continue
            }
            // The removal of its node ends a task that was given up long before.
            let isGivenUp =
                task.value.isLive
                || task.value.observed == .orphaned && task.value.desired >= .shutdown
            let end = isGivenUp ? task.value.desiredAt : task.value.times.last?.time ?? .zero
            return (
                max(onlyFailure ?? first?.value.meta.createdAt ?? .zero, end),
                min(restarts, failures + (isOwnEnd ? 1 : 0))
            )
        }
        if let onlyFailure, first?.value.restarts == 0 { return (onlyFailure, restarts) }
        return (first.map(rule.firstAttempt) ?? slot.since, restarts)
    }

    /// Whether the slot's tasks had been failing for long when the last one came this far.
    func isLooping(_ slot: Slot, at moment: Timestamp) -> Bool {
        let task = slot.task.value
        if task.restarts == 0 { return false }
        let (since, ends) = shortage(of: slot)
        return ends > 0
            && since.advanced(by: Shortfall.patience) <= (ends > 1 ? moment : task.meta.createdAt)
    }

    /// Whether a task runs, but not yet clearly longer than one that has failed before it.
    ///
    /// A first one has proved itself by its health check.
    func isProvingItself(_ slot: Slot, at time: Timestamp) -> Bool {
        guard slot.status == .healthy else { return false }
        let task = slot.task.value
        if task.restarts == 0, isStartEnough || task.hasPassedCheck { return false }
        let before =
            task.restarts > 0
            ? slot.place.tasks.dropLast().last.map(rule.time(running:)) ?? .zero : .zero
        let needed = Self.steady + (before < RestartRule.provenAfter ? before : .zero)
        return time < (task.time(since: .running) ?? .zero).advanced(by: needed)
    }

    /// Why the slot's last task has ended; nil for a program that is meant to run now and then.
    func failure(in slot: Slot) -> Trouble? {
        let ended = slot.lastEnded
        let end = ended?.value.observed ?? (slot.task.value.cause == .ended ? .complete : .failed)
        guard end == .complete else {
            if let stop = ended?.value.outsideStop {
                return Trouble(.unknown, "it was \(stop.rawValue), and waits for its restart delay")
            }
            return Trouble(end == .rejected ? .rejected : .crashing, ended?.value.problem ?? "")
        }
        // A server that puts itself in the background ends at once; a worker ends after some work.
        let hasWorked = ended.map(rule.time(running:)) ?? .zero >= .seconds(10)
        let isPeriodic = rule.policy.delay ?? .zero >= Shortfall.patience || hasWorked
        return isPeriodic ? nil : Trouble(.crashing, "its program exits with 0")
    }

    /// The new task that has failed while an outdated one goes on running.
    func failedSuccessor(in slot: Slot) -> SwarmTask? {
        guard let old = slot.place.standing.first, !isCurrent(old), let new = slot.lastEnded,
            new.value.meta.createdAt > old.value.meta.createdAt, isCurrent(new)
        else { return nil }
        return new.value
    }

    /// The slots whose failures of the last hour are a problem, as `ServiceMemory` has them.
    func repeatedFailures(at time: Timestamp) -> [ServiceMemory.Slot] {
        (service.memory?.slots ?? []).filter { memory in
            guard memory.specVersion == service.specVersion, let proof = memory.proof,
                let last = memory.failures.last?.time,
                let slot = slots.first(where: {
                    $0.place.slot == memory.slot && $0.place.node == memory.node
                }), !slot.status.isOver
            else { return false }
            // The history may have lost the task that followed.
            let next = slot.place.tasks.compactMap { $0.value.time(since: .running) }.first {
                $0 > last
            }
            return time
                < min(next ?? time, last.advanced(by: Shortfall.patience)).advanced(by: proof)
        }
    }
}
