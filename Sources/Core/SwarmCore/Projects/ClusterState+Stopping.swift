extension Service {
    /// Whether `waggle project stop` keeps it from running.
    package var isStopped: Bool { history?.isStopped == true }

    var writtenVolumes: [String] {
        (spec.task.container?.mounts ?? []).filter {
            $0.kind == .volume && !$0.isReadOnly && $0.source != ""
        }.map(\.source)
    }

    /// How long the leader waits for one of its tasks to stop.
    var stopLimit: Duration {
        (spec.task.container?.stopGracePeriod ?? ServicePlan.stopGraceDefault) + ServicePlan.stopMax
            + drainMax
    }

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

    /// A removed service that still runs for its dependents, and writes to one of this service's folders or volumes.
    func removedWriter(ofDataOf service: Service) -> String? {
        guard service.template.value.hasMounts, service.spec.annotations.isProject else {
            return nil
        }
        let folders = MountedFolders(service.spec.task)
        let volumes = service.writtenVolumes
        return leavingServices.compactMap { self.service($0.key) }.first { other in
            // Once a task is told to stop, its node does the waiting.
            (!folders.isEmpty && folders.areWritten(by: MountedFolders(other.spec.task))
                || other.writtenVolumes.contains(where: volumes.contains))
                && countTasks(of: other.id) { $0.value.isStanding } > 0
        }?.name
    }
}

extension ServicePlan {
    /// Stops the tasks of a stopped service; returns whether it must get no new ones.
    mutating func followStop(_ tasks: [Shared<SwarmTask>]) -> Bool {
        guard service.isStopped else {
            progress.isHeld = Dependencies(state).awaited(by: service, for: .resumption) != nil
            return progress.isHeld
        }
        let standing = tasks.filter(\.value.isStanding)
        let stopTime =
            standing.isEmpty ? .zero : Dependencies(state).stopTime(of: service, at: time)
        progress.isHeld = time < stopTime
        wait(until: stopTime)
        for task in standing where !isFull && !(progress.isHeld && task.value.isServing) {
            stop(task)
        }
        return true
    }
}
