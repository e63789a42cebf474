import Base

/// The place of one task of a service at a time: a numbered slot, or a node for global services.
///
/// It has the tasks of that place: ended ones, one that is stopping, a successor. Tasks that are
/// being removed are not included.
struct TaskSlot: Sendable {
    /// 0 for a node's place.
    let slot: UInt64
    /// Nil for a numbered slot.
    let node: NodeID?
    /// Oldest first.
    let tasks: ArraySlice<Shared<SwarmTask>>

    /// Tasks that run or are to run.
    var standing: [Shared<SwarmTask>] { tasks.filter { $0.value.isStanding } }

    /// Groups tasks by slot or by node.
    static func places(_ rows: [Shared<SwarmTask>], byNode: Bool) -> [TaskSlot] {
        let rows = byNode ? rows.sorted { $0.value.isBefore($1.value, byNode: true) } : rows
        var places: [TaskSlot] = []
        var start = 0
        while start < rows.count {
            let first = rows[start]
            var end = start + 1
            while end < rows.count, first.value.hasSamePlace(as: rows[end], byNode: byNode) {
                end += 1
            }
            var tasks = rows[start..<end]
            if end - start > 1, !byNode {
                tasks = tasks.sorted { $0.value.isBefore($1.value, byNode: false) }[...]
            }
            places.append(
                TaskSlot(
                    slot: byNode ? 0 : first.value.slot,
                    node: byNode ? first.value.node : nil,
                    tasks: tasks
                )
            )
            start = end
        }
        return places
    }
}

extension SwarmTask {
    fileprivate borrowing func hasSamePlace(as other: Shared<SwarmTask>, byNode: Bool) -> Bool {
        byNode ? node == other.value.node : slot == other.value.slot
    }

    /// Whether the task runs or is to run.
    var isStanding: Bool { isLive && desired < .shutdown }

    /// Whether the task may already serve requests.
    var isServing: Bool { isLive && observed >= .starting }

    /// Whether the task ended without being told to, on a node that was up.
    var hasEndedByItself: Bool {
        switch observed {
        case .complete, .failed, .rejected: return true
        case .orphaned: return outsideStop == .lost
        // Some nodes report `shutdown` for a task that was stopped without their involvement.
        case .shutdown:
            return desired < .shutdown || times.last.map { $0.time < desiredAt } ?? false
        default: return false
        }
    }

    /// Whether it may be running a project's command that only a user repeats, also after its node's loss.
    var isOnlyRun: Bool {
        let service = template.value.serviceAnnotations
        return template.value.spec.restart?.condition == .some(.none) && service.isProject
            && service.labels[ServiceLabel.schedule] == nil && observed >= .assigned
            && desired > .ready && isStanding
    }

    /// Whether its container has started; it may be unhealthy, or have exited.
    var hasStarted: Bool {
        status.container?.pid ?? 0 != 0 || hasRun || [.complete, .failed].contains(observed)
    }

    var hasRun: Bool { times.contains { $0.state == .running } }

    /// When the task was first seen in that state or a later one.
    func time(since state: TaskState) -> Timestamp? { times.first { $0.state >= state }?.time }

    func isBefore(_ other: SwarmTask, byNode: Bool) -> Bool {
        if byNode, node != other.node { return (node ?? .none) < (other.node ?? .none) }
        if meta.createdAt != other.meta.createdAt { return meta.createdAt < other.meta.createdAt }
        return restarts == other.restarts ? id < other.id : restarts < other.restarts
    }
}
