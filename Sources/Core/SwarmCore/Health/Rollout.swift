import Base

/// How far a service has come since it was last written.
package struct Rollout: Hashable, Sendable {
    /// The API shows the names; a service is in the first phase that one of its slots is in.
    package enum Phase: String, CaseIterable, Sendable {
        case failed, waiting, running, completed
        /// It has no replicas, or runs by a schedule.
        case idle
    }

    package let phase: Phase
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
    /// What the doctor lists for the service; only the API fills it.
    package var problems: [String] = []

    /// A rollout without tasks.
    package init(phase: Phase, detail: String = "") {
        self.phase = phase
        self.detail = detail
    }
}

extension ClusterState {
    func rollout(of service: Service, at time: Timestamp) -> Rollout {
        var shortfalls = ServiceJudge(state: self, time: time)
        return RolloutJudge(state: self, service: service, time: time).rollout(&shortfalls)
    }

    /// The services of a stack by name, at the swarm's time.
    package func rollouts(
        ofStack stack: String,
        at time: Timestamp
    ) -> [(service: Service, rollout: Rollout)] {
        var shortfalls = ServiceJudge(state: withVolumeRecords, time: time)
        let own = allServices.filter { $0.spec.annotations.stack == stack && !$0.isPendingDelete }
        return own.sorted { $0.name < $1.name }.map {
            ($0, RolloutJudge(state: self, service: $0, time: time).rollout(&shortfalls))
        }
    }
}

private struct RolloutJudge {
    /// How long a task has to run before it counts, as for `docker service create`.
    private static let steady = Duration.seconds(5)

    let state: ClusterState
    let service: Service
    let time: Timestamp

    private var rule: RestartRule { RestartRule(service.spec) }

    func rollout(_ shortfalls: inout ServiceJudge) -> Rollout {
        guard let mode = service.spec.mode,
            service.spec.annotations.labels[ServiceLabel.schedule] == nil
        else { return Rollout(phase: .idle) }
        if let notice = service.stopNotice { return Rollout(phase: .failed, detail: notice) }
        let rows = state.sharedTasks(of: service.id)
        let hasEndedElsewhere = mode.isByNode && state.hasEndedBeforeTakeOver(service)
        let places = state.currentSlots(of: service).filter { place in
            if hasEndedElsewhere { return rule.isOver(place) }
            return place.node.map { state.node($0).map(PlacementCheck(service.spec).takes) == true }
                ?? true
        }
        var parts = failedUpdate + places.map(rollout)
        if !isComplete(slots: places.count) {
            parts.append(
                Rollout(phase: .waiting, detail: service.reason?.text ?? "planning its tasks")
            )
        }
        if let other = state.awaitedAfterStop(by: service), !state.isAtRest(service) {
            parts = [Rollout(phase: .waiting, detail: "waiting for \(other)")]
        }
        if rows.contains(where: isStopping) {
            parts.append(Rollout(phase: .waiting, detail: "stopping an old task"))
        }
        var all =
            Rollout.Phase.allCases.lazy.compactMap { phase in parts.first { $0.phase == phase } }
            .first ?? Rollout(phase: .idle)
        // Until then, a shortfall may be one that this deploy is about to end.
        let limit = max(
            service.history?.writtenAt ?? service.meta.updatedAt,
            service.history?.resumedAt ?? .zero
        ).advanced(
            by: Shortfall.patience
        )
        if all.phase == .waiting, limit <= time, !places.contains(where: isProvingItself) {
            let listed = shortfalls.shortfalls(of: service.name).first.map {
                String($0.text.dropFirst(service.name.count + 2))
            }
            let nowhere =
                places.isEmpty && mode.isByNode ? "no active node fits its constraints" : nil
            if let text = listed ?? places.compactMap(failedSuccessor).first ?? nowhere {
                all = Rollout(phase: .failed, detail: text)
            }
        }
        all.hasEnded = places.contains(where: rule.isOver)
        all.nodes = Set(
            places.compactMap { $0.tasks.last?.value.node.flatMap(state.node)?.callName }
        ).sorted()
        let homes = state.slotsWithData(of: service.name).filter {
            $0.slot <= service.spec.replicaCount
        }.flatMap(state.pinnedHomes).filter { $0.record.mark.kind != .remote }
        all.neededNodes = Set(
            homes.map(\.record.hostname)
                + [service.spec.tiedNode].compactMap { $0.map(state.hostname) }
        ).sorted()
        return all
    }

    private func isComplete(slots: Int) -> Bool {
        switch service.spec.mode {
        case .replicated(let count), .replicatedJob(_, let count): slots == count
        default: slots > 0
        }
    }

    private var failedUpdate: [Rollout] {
        guard let status = service.updateStatus,
            [.paused, .rollbackStarted, .rollbackPaused, .rollbackCompleted].contains(status.state)
        else { return [] }
        let last = state.tasks(of: service.id).filter(\.hasEndedByItself).max {
            $0.meta.createdAt < $1.meta.createdAt
        }
        return [
            Rollout(phase: .failed, detail: status.message + (last.map { ": \($0.problem)" } ?? ""))
        ]
    }

    /// The service is not short while its old task runs, but the deploy has not arrived.
    private func failedSuccessor(in place: TaskSlot) -> String? {
        guard let old = place.standing.first, !service.keeps(old.value.template),
            let new = place.tasks.last(where: {
                $0.value.hasEndedByItself && $0.value.meta.createdAt > old.value.meta.createdAt
            }), service.keeps(new.value.template)
        else { return nil }
        return "its old task still runs, since the new one fails: \(new.value.problem)"
    }

    private func isStopping(_ task: Shared<SwarmTask>) -> Bool {
        task.value.observed == .running && !task.value.isLost(in: state)
            && (task.value.desired >= .shutdown || !service.keeps(task.value.template))
    }

    private func rollout(of place: TaskSlot) -> Rollout {
        guard let task = place.tasks.last?.value, service.keeps(task.template),
            !task.isLive
                || task.node.flatMap(state.node).map(PlacementCheck(service.spec).fits) != false
        else { return Rollout(phase: .waiting, detail: state.obstacle(to: service) ?? "updating") }
        if rule.isOver(place) {
            return task.observed == .complete
                ? Rollout(phase: .completed) : Rollout(phase: .failed, detail: task.problem)
        }
        if task.isKeptUnhealthy { return Rollout(phase: .failed, detail: task.problem) }
        if task.observed == .running, task.isStanding, !task.isLost(in: state) {
            if rule.isJob || isProvingItself(place) {
                return Rollout(phase: .waiting, detail: "started")
            }
            return Rollout(phase: .running)
        }
        let ended =
            task.restarts > 0 || !task.isLive
            ? place.tasks.last { $0.value.hasEndedByItself }?.value : nil
        let again = ended.map {
            "restarting after: \($0.problem == "" ? "exit code 0" : $0.problem)"
        }
        var waiting = Rollout(
            phase: .waiting,
            detail: again ?? (task.problem == "" ? "starting" : task.problem)
        )
        // With a problem, it waits for something else than its check.
        if task.observed == .starting, task.problem == "", let start = task.time(since: .starting) {
            waiting.startingSeconds = time.duration(since: start).components.seconds
        }
        return waiting
    }

    /// Whether a task runs, but not yet clearly longer than one that has failed before it.
    private func isProvingItself(_ place: TaskSlot) -> Bool {
        guard let task = place.tasks.last?.value, task.observed == .running else { return false }
        let before =
            task.restarts > 0
            ? place.tasks.dropLast().last.map(rule.time(running:)) ?? .zero : .zero
        let needed = Self.steady + (before < RestartRule.provenAfter ? before : .zero)
        return time < (task.time(since: .running) ?? .zero).advanced(by: needed)
    }
}
