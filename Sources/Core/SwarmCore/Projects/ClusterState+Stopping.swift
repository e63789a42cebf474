import DequeModule

extension Service {
    /// Whether `waggle project stop` keeps it from running.
    package var isStopped: Bool { history?.isStopped == true }

    /// What to tell someone who expects it to run; nil unless it is stopped.
    package var stopNotice: String? {
        isStopped
            ? "\(name) is stopped; run 'waggle project start -p \(spec.annotations.stack) \(spec.annotations.composeName)'"
            : nil
    }
}

/// Services that are stopped or started in one entry follow in the order of their dependencies.
extension ClusterState {
    mutating func setStopped(_ id: ServiceID, _ isStopped: Bool, _ stamp: Stamp) throws(Rejection) {
        try changeHistory(of: id, stamp) { service in
            if service.isStopped, !isStopped { service.history?.resumedAt = stamp.time }
            service.history?.isStopped = isStopped
            // A start would count as failed.
            if !isStopped, service.updateStatus?.state == .rollbackCompleted {
                service.updateStatus = nil
            }
        }
    }

    mutating func changeHistory(
        of id: ServiceID,
        _ stamp: Stamp,
        _ change: (inout Service) -> Void
    ) throws(Rejection) {
        guard let old = services[id], !old.value.isPendingDelete else {
            throw .missing("service", id)
        }
        var new = old.value
        new.history = new.history ?? ServiceHistory()
        change(&new)
        if new == old.value { return }
        new.meta.touch(stamp)
        write(new, over: old, stamp)
    }

    /// Whether a stopped service still has to serve one that depends on it, and is stopping too.
    func servesStoppingService(_ service: Service, at time: Timestamp) -> Bool {
        let stack = services(inStack: service.spec.annotations.stack).map {
            (service: $0, needs: $0.value.spec.annotations.dependencies)
        }
        var (seen, open) = (Set([service.name]), [service.name])
        while let name = open.popLast() {
            for (other, needs) in stack
            where needs.contains(name) && seen.insert(other.value.name).inserted {
                if other.value.isStopped,
                    countTasks(
                        of: other.value.id,
                        where: {
                            $0.value.isServing
                                && stopFailure(of: $0.value, other.value, at: time) == nil
                        }
                    ) > 0
                {
                    return true
                }
                open.append(other.value.name)
            }
        }
        return false
    }

    /// Why it is of no use to wait for the end of a task; nil while it is, or if the task has ended.
    func stopFailure(of task: SwarmTask, _ service: Service, at time: Timestamp) -> String? {
        guard task.observed >= .assigned, task.isLive || task.observed == .orphaned,
            let node = task.node.flatMap(node)
        else { return nil }
        let start =
            "\(service.spec.annotations.composeName) may still run on \(node.callName), which"
        if node.status.state == .down {
            return
                "\(start) is down; start that node, or if it is gone for good, run 'docker node rm \(node.id)'"
        }
        guard task.isLive, task.desired >= .shutdown,
            task.desiredAt.advanced(by: service.stopLimit) <= time
        else { return nil }
        return "\(start) has not stopped it in time; see 'waggle status' there"
    }

    /// The dependency that a service waits for after a stop; nil if it may get its tasks.
    ///
    /// One that has failed for good is not waited for, so the last version outlasts a failed migration.
    func awaitedAfterStop(by service: Service) -> String? {
        guard let since = service.history?.resumedAt,
            countTasks(
                of: service.id,
                where: { $0.value.isStanding || $0.value.meta.createdAt >= since }
            ) == 0
        else { return nil }
        var (seen, open) = (Set<String>(), Deque(service.conditions))
        while let (name, isStartEnough) = open.popFirst() {
            guard seen.insert(name).inserted, let other = self.service(named: name),
                !other.isStopped
            else { continue }
            let isUp = sharedTasks(of: other.id).contains {
                $0.value.isStanding
                    && (isStartEnough
                        ? $0.value.hasStarted
                        : $0.value.observed == .running && other.spec.mode?.isJob != true)
            }
            if isUp { continue }
            guard isAtRest(other) else { return name }
            open += other.conditions
        }
        return nil
    }

    /// Whether a service gets no further task by itself, except by a schedule.
    package func isAtRest(_ service: Service) -> Bool {
        if service.spec.annotations.labels[ServiceLabel.schedule] != nil { return true }
        let slots = currentSlots(of: service)
        return slots.count >= (service.spec.mode?.isByNode == true ? 1 : service.spec.replicaCount)
            && slots.allSatisfy(RestartRule(service.spec).isOver)
    }

    /// Of a job, only those of its last run.
    func currentSlots(of service: Service) -> [TaskSlot] {
        let rows = sharedTasks(of: service.id).filter {
            $0.value.desired != .remove
                && $0.value.jobIteration ?? .zero == service.jobStatus?.iteration ?? .zero
        }
        return TaskSlot.places(rows, byNode: service.spec.mode?.isByNode == true)
    }
}

extension ServicePlan {
    /// Stops the tasks of a stopped service; returns whether it must get no new ones.
    mutating func followStop(_ tasks: [Shared<SwarmTask>]) -> Bool {
        guard service.isStopped else {
            progress.isHeld = state.awaitedAfterStop(by: service) != nil
            return progress.isHeld
        }
        let standing = tasks.filter(\.value.isStanding)
        progress.isHeld = !standing.isEmpty && state.servesStoppingService(service, at: time)
        if progress.isHeld { wait(until: time.advanced(by: 1)) }
        for task in standing where !isFull && !(progress.isHeld && task.value.isServing) {
            stop(task)
        }
        return true
    }
}
