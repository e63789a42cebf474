/// Jobs: tasks that run to completion, a given number of them or one on each node.
extension ServicePlan {
    private var iteration: Version { service.jobStatus?.iteration ?? .zero }

    /// Slots start at 1 as everywhere.
    ///
    /// SwarmKit's jobs start at 0, which a task's name does not show.
    mutating func planJob(_ places: [TaskSlot], _ concurrent: UInt64, _ total: UInt64) {
        let places = places.map { ofThisRun($0) }.filter { !$0.tasks.isEmpty }
        var active = 0
        for place in places where !isFull {
            if !rule.isOver(place) { active += 1 }
            settle(place)
        }
        let total = Int(clamping: total)
        let concurrent = concurrent == 0 ? total : Int(clamping: concurrent)
        addSlots(min(concurrent - active, total - places.count), beside: places)
    }

    /// Returns the slot without the tasks of earlier runs of the job, and removes those that still
    /// run.
    mutating func ofThisRun(_ place: TaskSlot) -> TaskSlot {
        if !rule.isJob { return place }
        let iteration = iteration
        let isOfRun = { (row: Shared<SwarmTask>) in row.value.jobIteration ?? .zero == iteration }
        if place.tasks.allSatisfy(isOfRun) { return place }
        for row in place.tasks where !isOfRun(row) && row.value.isLive { remove(row) }
        return TaskSlot(slot: place.slot, node: place.node, tasks: place.tasks.filter(isOfRun)[...])
    }
}

extension ClusterState {
    /// A task of the job's current run that has failed for good, once nothing of the run is left.
    package func failedTask(ofJob service: Service) -> SwarmTask? {
        guard let mode = service.spec.mode, mode.isJob else { return nil }
        let iteration = service.jobStatus?.iteration ?? .zero
        let rows = sharedTasks(of: service.id).filter {
            $0.value.jobIteration ?? .zero == iteration
        }
        let places = TaskSlot.places(rows, byNode: mode == .globalJob)
        if case .replicatedJob(_, let total) = mode, places.count < total { return nil }
        guard places.allSatisfy(RestartRule(service.spec).isOver) else { return nil }
        return places.compactMap(\.tasks.last?.value).first { $0.observed != .complete }
    }
}
