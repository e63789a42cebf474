import Base

/// What managers remember of a service's failures, however short the history of its tasks is.
package struct ServiceMemory: Hashable, Sendable {
    /// The failures of one slot's tasks within an hour.
    package struct Slot: Hashable, Sendable {
        package var slot: UInt64 = 0
        /// For a global service.
        package var node: NodeID?
        /// An update makes them void.
        package var specVersion = Version.zero
        /// Oldest first.
        package var failures: [StateTime] = []
        /// That of the last one.
        package var cause = ""

        /// A slot without failures.
        package init() {}

        /// How long a task has to run to end the problem; nil unless they are one.
        var proof: Duration? {
            let times = failures.map(\.time)
            guard times.count >= 3,
                times[times.count - 1].duration(since: times[0]) > Shortfall.patience
            else { return nil }
            return zip(times, times.dropFirst()).map { $1.duration(since: $0) * 3 }.max()
        }
    }

    private static let slotsMax = 16
    private static let failuresMax = 16
    fileprivate static let causeBytesMax = 300

    package var slots: [Slot] = []
    /// Why a job's last finished run before the current one has failed; empty if it has not.
    package var runFailure = ""
    /// That of a job's longest successful run.
    package var longestRun = Duration.zero
    /// Its failed tasks, of all versions.
    package var failureCount: UInt64 = 0
    /// When a job's last successful run has ended.
    package var lastSuccess: Timestamp?

    /// The memory of a new service.
    package init() {}

    fileprivate mutating func add(_ task: SwarmTask, of service: Service, at time: Timestamp) {
        let hourAgo = time.advanced(by: -3_600)
        slots.removeAll {
            $0.specVersion != service.specVersion
                || $0.failures.last?.time ?? .zero < time.advanced(by: -3 * 3_600)
        }
        let node = task.slot == 0 ? task.node : nil
        if !slots.contains(where: { $0.slot == task.slot && $0.node == node }) {
            // Among many slots, those that fail again keep their places.
            if slots.count >= Self.slotsMax {
                slots.removeAll { $0.failures.last?.time ?? .zero < hourAgo }
            }
            guard slots.count < Self.slotsMax else { return }
            var new = Slot()
            (new.slot, new.node, new.specVersion) = (task.slot, node, service.specVersion)
            slots.append(new)
        }
        for index in slots.indices where slots[index].slot == task.slot && slots[index].node == node
        {
            slots[index].failures =
                slots[index].failures.filter { $0.time >= hourAgo }.suffix(Self.failuresMax - 1) + [
                    StateTime(state: .failed, time: time)
                ]
            slots[index].cause = task.problem.clipped(to: Self.causeBytesMax)
        }
    }
}

extension ClusterState {
    /// Remembers a task that has just failed, unless an operator, a reboot or an update has ended it.
    mutating func noteFailure(of task: SwarmTask, _ stamp: Stamp) {
        guard rulesVersion >= .stops, task.desired < .shutdown, task.outsideStop == nil,
            let old = task.service.flatMap({ services[$0] })
        else { return }
        var (new, memory) = (old.value, old.value.memory ?? ServiceMemory())
        if task.observed == .failed, task.jobIteration == nil, old.value.keeps(task.template) {
            memory.add(task, of: new, at: stamp.time)
        }
        if rulesVersion >= .keptData { memory.failureCount &+= 1 }
        new.memory = memory
        if memory != old.value.memory ?? ServiceMemory() { write(new, over: old, stamp) }
    }

    /// A job's memory with the result of its current run, if that has one.
    func memory(afterRunOf job: Service) -> ServiceMemory? {
        guard rulesVersion >= .stops else { return nil }
        var memory = job.memory ?? ServiceMemory()
        let tasks = currentSlots(of: job).compactMap(\.tasks.last?.value)
        if let failed = failedTask(ofJob: job) {
            memory.runFailure =
                failed.problem == ""
                ? "cause unknown" : failed.problem.clipped(to: ServiceMemory.causeBytesMax)
        } else if let end = tasks.map(\.status.appliedAt).max(),
            tasks.count >= job.spec.replicaCount, tasks.allSatisfy({ $0.observed == .complete })
        {
            memory.runFailure = ""
            if rulesVersion >= .keptData { memory.lastSuccess = end }
            memory.longestRun = max(
                memory.longestRun,
                end.duration(since: job.jobStatus?.lastExecution ?? end)
            )
        }
        return memory == ServiceMemory() ? nil : memory
    }
}
