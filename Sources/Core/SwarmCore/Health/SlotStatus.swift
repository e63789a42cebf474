/// How one replica of a service is doing.
///
/// This is the one place that turns a task's states, its node's state and its `TaskCondition` into a
/// word. The deploy, the doctor, the page, `docker compose ps` and the start order each switch over
/// it, so a new case makes the compiler ask all of them.
///
///     waiting ──> starting ──> healthy <──> unhealthy, paused
///        ^                        │
///        ├──── restarting <───────┼──> completed, failed, stopped
///        └──── stopping, lost <───┘
///
/// It says what is so now, never whether that has lasted too long; `Shortfalls` decides that.
package enum SlotStatus: Hashable, Sendable {
    /// Why a slot's task has not started.
    package enum Wait: Hashable, Sendable, CaseIterable {
        /// The task before it is still stopping.
        case predecessor
        /// Its volumes are being moved.
        case move
        /// The leader holds it for the services that it depends on.
        case order
        /// No node or address fits.
        case placement
        /// It cannot go where its data is.
        case data
        /// Its image is being copied, or the last writer of its data is ending.
        case transfer
        /// Its node keeps failing at a step.
        case node
        /// Its node pulls its image.
        case pull
        /// Managers or its node have yet to take the next step.
        case nextStep
    }

    case waiting(Wait)
    /// Its container starts, or has not passed its first health check.
    case starting
    /// It runs, and passes its health check if it has one.
    case healthy
    /// It fails its health check, and goes on running.
    case unhealthy
    case paused
    /// Its task has ended by itself, and another one follows.
    case restarting
    case stopping
    /// Its node is down.
    case lost
    /// Its program has exited with 0, and no task follows.
    case completed
    /// Its task has failed, and none follows.
    case failed
    /// Someone has stopped its container, and no task follows.
    case stopped

    /// The status of one task, as if its slot had no other and never got another.
    package init(_ task: borrowing SwarmTask, in state: borrowing ClusterState) {
        guard task.isLive else {
            let isByItself = task.hasEndedByItself && task.outsideStop == nil
            self =
                task.observed == .orphaned && !task.hasEndedByItself
                ? .lost : !isByItself ? .stopped : task.observed == .complete ? .completed : .failed
            return
        }
        if task.observed >= .assigned, let node = task.node,
            state.find(node)?.value.status.state == .down
        {
            self = .lost
        } else {
            self = task.desired >= .shutdown ? .stopping : SlotStatus(container: task)
        }
    }

    /// What the node has last said of a live task's container.
    package init(container task: borrowing SwarmTask) {
        switch TaskCondition(task.status) {
        case .paused: self = .paused
        case .unhealthy: self = .unhealthy
        case _ where task.observed == .running: self = .healthy
        case .copying, .awaitingWriter: self = .waiting(.transfer)
        case .other, .outOfMemory, .stopped: self = .waiting(.node)
        case .plain:
            self =
                task.observed == .starting
                ? .starting : .waiting(task.observed == .preparing ? .pull : .nextStep)
        }
    }

    /// Whether the slot gets no further task by itself.
    package var isOver: Bool {
        switch self {
        case .completed, .failed, .stopped: true
        case .waiting, .starting, .healthy, .unhealthy, .paused, .restarting, .stopping, .lost:
            false
        }
    }
}
