import Base

/// The one answer to "how is this service doing": its current slots, each with a `SlotStatus`.
///
/// It is a pure view of the state, and cheap enough to make whenever it is needed. Its readers are
/// `Rollout` for a deploy, `Shortfalls` for the doctor, the page and the metrics, `ProjectSlot` for
/// Compose, and `Dependencies` for the order of starts and stops. None of them filters tasks itself.
///
/// It decides nothing about replacing tasks; `ServicePlan` does that, and `RestartRule` says whether a
/// task follows one that has ended.
package struct ServiceStatus: Sendable {
    /// One replica, or one node of a global service.
    package struct Slot: Sendable {
        /// Whether a global service should have a task on a slot's node.
        enum Presence {
            /// Also every numbered slot.
            case expected
            /// The node is up, and cannot start tasks now.
            case unable
            case down
            /// The node is drained, paused or gone, or does not fit the constraints.
            case excluded
        }

        let place: TaskSlot
        /// The newest task, which the status is about.
        let task: Shared<SwarmTask>
        package fileprivate(set) var status: SlotStatus
        /// When it got that status.
        package fileprivate(set) var since: Timestamp
        fileprivate(set) var presence = Presence.expected
        /// The last task that has been running and is not told to stop; during an update, an older one.
        fileprivate(set) var server: (task: Shared<SwarmTask>, status: SlotStatus)?

        /// Such as `web.1`.
        package var name: String {
            "\(task.value.serviceSlot.service).\(place.node.map { "\($0)" } ?? "\(place.slot)")"
        }
        /// Why the task waits or has failed, in words; empty if that is not known.
        package var problem: String { task.value.problem }
        /// The same, or else why the task before it has failed.
        package var lastProblem: String {
            problem == "" && task.value.restarts > 0 ? lastEnded?.value.problem ?? "" : problem
        }
        /// The last task that has ended by itself.
        var lastEnded: Shared<SwarmTask>? { place.tasks.last { $0.value.hasEndedByItself } }
    }

    package let service: Service
    /// Of a job, those of its last run.
    package private(set) var slots: [Slot] = []
    let state: ClusterState
    let rule: RestartRule
    let placement: PlacementCheck
    /// Whether a rollout counts a task from its start, as `waggle project start` does.
    var isStartEnough = false

    /// Reads a service's tasks.
    package init(_ service: Service, in state: ClusterState) {
        self.init(service, places: state.currentSlots(of: service), in: state)
    }

    /// The same for other slots than the current ones.
    init(_ service: Service, places: [TaskSlot], in state: ClusterState) {
        self.service = service
        self.state = state
        rule = RestartRule(service.spec)
        placement = PlacementCheck(service.spec)
        slots = places.compactMap(slot)
    }

    // MARK: Answers

    /// Whether a task of the current spec is healthy.
    package var isHealthy: Bool {
        slots.contains { $0.server.map { $0.status == .healthy && isCurrent($0.task) } == true }
    }

    /// Whether a container of the current spec has started; it may be unhealthy, or have exited.
    package var hasStarted: Bool {
        slots.contains { $0.place.tasks.contains { $0.value.hasStarted && isCurrent($0) } }
    }

    /// Whether a job's last run has succeeded, on all nodes that can run it.
    package var isComplete: Bool {
        let completed = slots.count { $0.status == .completed }
        if case .replicatedJob(_, let total)? = service.spec.mode { return completed >= total }
        return completed > 0
            && slots.allSatisfy {
                $0.status == .completed || $0.presence != .expected && !$0.status.isOver
            }
    }

    /// Whether it gets no further task by itself, except by a schedule.
    package var isAtRest: Bool {
        isScheduled
            || slots.count >= (isByNode ? 1 : service.spec.replicaCount)
                && slots.allSatisfy(\.status.isOver)
    }

    /// Whether a task of a job's last run is still to run or to end; no other node takes over that of a global job.
    var hasOpenRun: Bool {
        if case .replicatedJob(_, let total)? = service.spec.mode, slots.count < total {
            return true
        }
        return slots.contains { !$0.status.isOver && [.expected, .unable].contains($0.presence) }
    }

    /// Whether a task of any spec answers, or would if it were not paused or unhealthy.
    var hasServer: Bool { slots.contains { $0.server != nil } }

    var isScheduled: Bool { service.spec.annotations.labels[ServiceLabel.schedule] != nil }
    var isByNode: Bool { service.spec.mode?.isByNode == true }

    /// Whether a task has the spec that the service has now.
    func isCurrent(_ task: Shared<SwarmTask>) -> Bool {
        task.value.template === service.template || service.keeps(task.value.template)
    }

    /// Whether an outdated or removed task still runs.
    var isStoppingOldTask: Bool {
        state.sharedTasks(of: service.id).contains {
            $0.value.observed == .running && !$0.value.isLost(in: state)
                && ($0.value.desired >= .shutdown || !isCurrent($0))
        }
    }

    /// Whether a slot's tasks end soon after their start, and not by a reboot.
    func isCrashing(_ slot: Slot) -> Bool {
        let task = slot.task
        if task.value.isLive { return task.value.cause == .failed }
        guard task.value.hasEndedByItself,
            case .again(_, _, let cause) = rule.verdict(after: task, in: slot.place)
        else { return false }
        return cause == .failed
    }

    // MARK: Slots

    private func slot(_ place: TaskSlot) -> Slot? {
        guard var task = place.tasks.last else { return nil }
        // After a rollback, the task of the failed update is newer than the one that has kept running.
        if !task.value.isLive, !isCurrent(task), let kept = place.standing.last(where: isCurrent) {
            task = kept
        }
        var slot = Slot(
            place: place,
            task: task,
            status: SlotStatus(task.value, in: state),
            since: max(task.value.status.appliedAt, task.value.meta.createdAt)
        )
        if let server = place.tasks.last(where: {
            $0.value.isStanding && $0.value.observed == .running && !$0.value.isLost(in: state)
        }) {
            slot.server = (server, SlotStatus(container: server.value))
        }
        let node = (place.node ?? task.value.node).flatMap {
            slot.status == .lost || isByNode ? state.node($0) : nil
        }
        if isByNode { slot.presence = presence(on: node) }
        if rule.isOver(place) {
            // As in Compose, a job counts by its exit status alone.
            if rule.isJob, task.value.observed == .complete { slot.status = .completed }
        } else if slot.presence == .down || slot.status == .lost && task.value.isLive {
            slot.status = .lost
            slot.since = node?.stateSince ?? slot.since
        } else if !task.value.isLive {
            slot.status = task.value.hasEndedByItself ? .restarting : .waiting(.nextStep)
        } else if slot.status == .stopping {
            slot.since = task.value.desiredAt
        } else if case .waiting = slot.status {
            guard
                let old = place.tasks.last(where: { SlotStatus($0.value, in: state) == .stopping })
            else { return byItself(slot) }
            slot.status = .waiting(.predecessor)
            slot.since = old.value.desiredAt
        }
        return slot
    }

    private func presence(on node: Node?) -> Slot.Presence {
        guard let node, node.spec.availability == .active, placement.fits(node) else {
            return .excluded
        }
        return node.status.state == .down ? .down : node.takesTasks ? .expected : .unable
    }

    /// Says why a task has not started, whatever the task before it does.
    func byItself(_ waiting: Slot) -> Slot {
        var slot = waiting
        let task = slot.task.value
        slot.status = SlotStatus(container: task)
        slot.since = max(task.status.appliedAt, task.meta.createdAt)
        if volumeUses(of: task).contains(where: {
            state.volumes.move(of: $0.name, on: $0.node) != nil
        }) {
            slot.status = .waiting(.move)
        } else if let reason = reason(of: slot), reason.isVerdict {
            slot.since = reason.since
            switch reason.code {
            case .updateWaits: slot.status = .waiting(.order)
            case .waitsForHome, .waitsForOldTask: slot.status = .waiting(.data)
            default: slot.status = .waiting(.placement)
            }
        } else if slot.status == .waiting(.nextStep), task.desired == .ready {
            if task.cause == .updated, !service.conditions.isEmpty {
                slot.status = .waiting(.order)
            } else if task.restarts > 0 {
                slot.status = .restarting
            }
        }
        return slot
    }

    /// What managers have noted about a task without a node.
    func reason(of slot: Slot) -> Reason? {
        let task = slot.task.value
        if task.observed >= .assigned { return nil }
        return task.problem == "" ? service.reason ?? task.reason : task.reason
    }

    func volumeUses(of task: SwarmTask) -> [VolumeUse] {
        task.template.value.hasMounts ? state.volumes.uses(of: task.serviceSlot) : []
    }
}

extension ClusterState {
    /// Of a job, only those of its last run.
    func currentSlots(of service: Service) -> [TaskSlot] {
        let rows = sharedTasks(of: service.id).filter {
            $0.value.desired != .remove
                && $0.value.jobIteration ?? .zero == service.jobStatus?.iteration ?? .zero
        }
        return TaskSlot.places(rows, byNode: service.spec.mode?.isByNode == true)
    }

    /// Whether a service gets no further task by itself, except by a schedule.
    package func isAtRest(_ service: Service) -> Bool {
        let places = currentSlots(of: service)
        // A slot with a standing task is not over, so the others need no status.
        let deciding = places.first { !$0.standing.isEmpty }.map { [$0] } ?? places
        return ServiceStatus(service, places: deciding, in: self).isAtRest
    }
}

extension Reason {
    /// Whether the leader has looked at the object; each new one waits for addresses and a node at first.
    var isVerdict: Bool { code != .waitsForAllocation && code != .waitsForNode }
}
