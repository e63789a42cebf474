import Base

/// How far a service has come since it was last written.
package struct Rollout: Hashable, Sendable {
    /// The API shows the names; a service is in the first phase that one of its slots is in.
    package enum Phase: String, CaseIterable, Sendable {
        case failed, waiting, running, completed
        /// It has no replicas, or runs by a schedule.
        case idle
    }

    package fileprivate(set) var phase: Phase
    /// What it waits for, or why it has failed.
    package var detail = ""
    /// For how long a task has waited for its first healthy check.
    package var startingSeconds: Int64 = 0
    /// Whether a slot has ended, and gets no other task by itself.
    package var hasEnded = false
    /// The hostnames of the nodes with its tasks.
    package var nodes: [String] = []
    /// The hostnames of the nodes that it cannot run without.
    package var neededNodes: [String] = []
    /// What the doctor lists for the service.
    package var problems: [String] = []

    /// A rollout without tasks.
    package init(phase: Phase, detail: String = "") {
        self.phase = phase
        self.detail = detail
    }
}

extension ClusterState {
    /// The services of a stack by name, at the swarm's time.
    ///
    /// `node`: where the deploy runs. A service fails if a port of it cannot open there, as under Compose.
    /// `isStartEnough`: whether a task without a health check counts at once.
    package func rollouts(
        ofStack stack: String,
        on node: NodeID = .none,
        isStartEnough: Bool = false,
        at time: Timestamp
    ) -> [(service: Service, rollout: Rollout)] {
        var shortfalls = Shortfalls(state: self, time: time)
        let health = SwarmHealth(self, hasLeader: true)
        let closedPorts = (health.byNode[node] ?? []).filter { $0.problem.kind == .port }
        let own = members(ofStack: stack).filter { !$0.value.isPendingDelete }.map(\.value)
        return own.sorted { $0.name < $1.name }.map { service in
            var status = ServiceStatus(service, in: self)
            status.isStartEnough = isStartEnough
            var rollout = Rollout(status, &shortfalls)
            rollout.problems = health.byService[service.name] ?? []
            if rollout.phase == .running,
                let closed = closedPorts.first(where: { $0.services.contains(service.name) })
            {
                rollout.phase = .failed
                rollout.detail = closed.problem.text
            }
            return (service, rollout)
        }
    }
}

/// A deploy waits while anything is under way, and fails as soon as waiting cannot help.
///
/// That is at once for a slot that has ended, is unhealthy or is paused, and for a task that waits for
/// the operator. Any other wait ends when `Shortfalls` lists it, a minute after the deploy at the earliest.
extension Rollout {
    init(_ status: ServiceStatus, _ shortfalls: inout Shortfalls) {
        let (service, state, time) = (status.service, status.state, shortfalls.time)
        guard service.spec.mode != nil, !status.isScheduled else {
            self.init(phase: .idle)
            return
        }
        if let notice = service.stopNotice {
            self.init(phase: .failed, detail: notice)
            return
        }
        let hasEndedElsewhere = status.isByNode && state.hasEndedBeforeTakeOver(service)
        let slots = status.slots.filter {
            hasEndedElsewhere ? $0.status.isOver : $0.presence == .expected
        }
        self = Self.progress(of: slots, in: status, at: time)
        if phase == .waiting, let decision = status.awaitedDecisions(at: time).first {
            self = Rollout(
                phase: .failed,
                detail: [decision.detail, decision.fix].compactMap(\.self).joined(separator: "; ")
            )
        }
        // Until then, a shortfall may be one that this deploy is about to end.
        if phase == .waiting, shortfalls.isLong(since: status.changedAt),
            !slots.contains(where: { status.isProvingItself($0, at: time) })
        {
            let listed = shortfalls.lacks(of: status).first.map {
                "\($0.cause); \($0.fix(for: service))"
            }
            let successor = slots.lazy.compactMap(status.failedSuccessor).first.map {
                "its old task still runs, since the new one fails: \($0.problem)"
            }
            let nowhere =
                slots.isEmpty && status.isByNode ? "no active node fits its constraints" : nil
            if let text = listed ?? successor ?? nowhere {
                self = Rollout(phase: .failed, detail: text)
            }
        }
        hasEnded = slots.contains(where: \.status.isOver)
        nodes = Set(slots.compactMap { $0.task.value.node.flatMap(state.node)?.callName }).sorted()
        let homes = state.slotsWithData(of: service.name).filter {
            $0.slot <= service.spec.replicaCount
        }
        .flatMap(state.pinnedHomes).filter { $0.record.mark.kind != .remote }
        neededNodes = Set(
            homes.map(\.record.hostname)
                + [service.spec.tiedNode].compactMap { $0.map(state.hostname) }
        ).sorted()
    }

    private static func progress(
        of slots: [ServiceStatus.Slot],
        in status: ServiceStatus,
        at time: Timestamp
    ) -> Rollout {
        let service = status.service
        lazy var updating = status.state.obstacle(to: service) ?? "updating"
        var parts = failedUpdate(of: status)
        for slot in slots {
            let fits =
                !slot.task.value.isLive
                || slot.task.value.node.flatMap(status.state.node).map(status.placement.fits)
                    != false
            parts.append(
                fits && status.isCurrent(slot.task)
                    ? Rollout(slot, in: status, at: time)
                    : Rollout(phase: .waiting, detail: updating)
            )
        }
        if status.isByNode ? slots.isEmpty : slots.count != service.spec.slotCount {
            parts.append(
                Rollout(phase: .waiting, detail: service.reason?.text ?? "planning its tasks")
            )
        }
        if let other = Dependencies(status.state).awaited(by: service, for: .resumption),
            !status.isAtRest
        {
            parts = [Rollout(phase: .waiting, detail: other.text)]
        }
        if status.isStoppingOldTask {
            parts.append(Rollout(phase: .waiting, detail: "stopping an old task"))
        }
        return Phase.allCases.compactMap { phase in parts.first { $0.phase == phase } }.first
            ?? Rollout(phase: .idle)
    }

    private static func failedUpdate(of status: ServiceStatus) -> [Rollout] {
        guard let update = status.service.updateStatus,
            [.paused, .rollbackStarted, .rollbackPaused, .rollbackCompleted].contains(update.state)
        else { return [] }
        let last = status.state.tasks(of: status.service.id).filter(\.hasEndedByItself).max {
            $0.meta.createdAt < $1.meta.createdAt
        }
        return [
            Rollout(phase: .failed, detail: update.message + (last.map { ": \($0.problem)" } ?? ""))
        ]
    }

    /// The part of one slot whose newest task has the current spec.
    private init(_ slot: ServiceStatus.Slot, in status: ServiceStatus, at time: Timestamp) {
        let task = slot.task.value
        switch slot.status {
        case .completed: self.init(phase: .completed)
        case .failed, .unhealthy: self.init(phase: .failed, detail: slot.problem)
        case .stopped: self.init(phase: .failed, detail: status.stopText(of: slot))
        case .paused:
            let trouble = status.trouble(ofPaused: task)
            self.init(phase: .failed, detail: "\(trouble.detail); \(trouble.fix ?? "")")
        case .healthy:
            let isWaiting = status.rule.isJob || status.isProvingItself(slot, at: time)
            self.init(phase: isWaiting ? .waiting : .running, detail: isWaiting ? "started" : "")
        case .waiting, .starting, .restarting, .stopping, .lost:
            let ended = task.restarts > 0 || !task.isLive ? slot.lastEnded?.value : nil
            let again = ended.map {
                "restarting after: \($0.problem == "" ? "exit code 0" : $0.problem)"
            }
            self.init(
                phase: .waiting,
                detail: again ?? (slot.problem == "" ? "starting" : slot.problem)
            )
            if slot.status == .starting, let start = task.time(since: .starting) {
                startingSeconds = time.duration(since: start).components.seconds
            }
        }
    }
}

extension ServiceStatus {
    /// In this time the leader corrects a reason that a deploy has just made wrong.
    private static let reactionTime = Duration.seconds(5)

    /// When it was last deployed or started.
    fileprivate var changedAt: Timestamp {
        max(
            service.history?.writtenAt ?? service.meta.updatedAt,
            service.history?.resumedAt ?? .zero
        )
    }

    /// What its tasks wait for that only the operator can change; the detail or the fix has the command.
    func awaitedDecisions(at time: Timestamp) -> [Trouble] {
        guard max(changedAt, service.meta.updatedAt).advanced(by: Self.reactionTime) <= time else {
            return []
        }
        var decisions: [Trouble] = []
        let isUnfit =
            slots.isEmpty && isByNode || slots.contains { $0.status == .waiting(.placement) }
        if isUnfit, state.allNodes.allSatisfy({ $0.description != nil && !placement.fits($0) }) {
            decisions.append(
                Trouble(
                    .unplaced,
                    slots.lazy.compactMap(reason).first?.text ?? "no node fits its constraints",
                    fix:
                        "correct its constraints, or label a node with 'docker node update --label-add KEY=VALUE NODE'"
                )
            )
        }
        lazy var stopNotice = Dependencies(state).awaited(by: service, for: .newVersion)
            .flatMap { state.service(named: $0.name)?.stopNotice }
        for slot in slots where slot.since.advanced(by: Self.reactionTime) <= time {
            if slot.status == .waiting(.data), let reason = reason(of: slot), reason.needsOperator {
                decisions.append(Trouble(.data, reason.text))
            }
            if slot.status == .waiting(.order), let notice = stopNotice {
                decisions.append(Trouble(.order, notice))
            }
        }
        return decisions
    }
}

extension ServiceSpec {
    /// The numbered slots that it should have.
    fileprivate var slotCount: Int {
        switch mode {
        case .replicated(let count), .replicatedJob(_, let count): Int(clamping: count)
        default: 0
        }
    }
}
