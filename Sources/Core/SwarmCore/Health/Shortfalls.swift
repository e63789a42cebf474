import Base

/// Decides when a service's status has become a problem, and says why.
///
/// `lacks` are the lasting differences between a service's spec and its tasks; they also end a deploy
/// that has waited for a minute. `all` adds what is only listed, such as failures that `ServiceMemory`
/// has counted, and what nodes report of ports and names.
///
/// A slot lacks something when its status has outlasted the delay for that status, and it has had no
/// steady task for a minute. This type remembers nothing but its own results.
struct Shortfalls {
    /// One fact about a service.
    struct Lack {
        /// Such as `2 tasks wait`; empty if the trouble's detail says everything.
        let subject: String
        let trouble: Trouble

        init(_ subject: String, _ trouble: Trouble) {
            self.subject = subject
            self.trouble = trouble
        }

        var cause: String {
            subject == ""
                ? trouble.detail
                : "\(subject): \(trouble.detail == "" ? "cause unknown" : trouble.detail.clipped(to: 500))"
        }

        func fix(for service: Service) -> String {
            trouble.fix ?? trouble.kind.fix(for: service.name)
        }
    }

    /// The different causes that are listed for one service's slots.
    private static let causesMax = 3

    let state: ClusterState
    let time: Timestamp
    /// By name, since services depend on each other.
    private var results: [String: [Lack]] = [:]

    init(state: ClusterState, time: Timestamp) {
        self.state = state
        self.time = time
    }

    mutating func lacks(of status: ServiceStatus) -> [Lack] {
        let service = status.service
        if let known = results[service.name] { return known }
        if service.isStopped { return [] }
        // Ends a cycle, which only an import can bring.
        results[service.name] = []
        let all = pausedUpdate(of: service) + shortSlots(of: status) + failedRun(of: status)
        results[service.name] = all.isEmpty ? blockedRun(of: service) : all
        return results[service.name] ?? []
    }

    func isLong(since start: Timestamp) -> Bool { start.advanced(by: Shortfall.patience) <= time }

    private mutating func hasLacks(_ name: String) -> Bool {
        guard let service = state.service(named: name) else { return false }
        return !(results[name] ?? lacks(of: ServiceStatus(service, in: state))).isEmpty
    }

    private func pausedUpdate(of service: Service) -> [Lack] {
        guard let status = service.updateStatus, [.paused, .rollbackPaused].contains(status.state),
            isLong(since: service.reason?.since ?? service.meta.updatedAt)
        else { return [] }
        return [
            Lack(
                "its \(status.state == .paused ? "update" : "rollback") is paused",
                Trouble(.update, status.message)
            )
        ]
    }

    // MARK: Slots

    private mutating func shortSlots(of status: ServiceStatus) -> [Lack] {
        let service = status.service
        guard let mode = service.spec.mode, mode != .replicated(replicas: 0),
            !state.isTakenOver(service)
        else { return [] }
        if let other = Dependencies(state).awaited(by: service, for: .resumption), !status.isAtRest
        {
            let isStuck =
                hasLacks(other.name)
                || isLong(since: service.meta.updatedAt) && awaitsInVain(service)
            return isStuck ? [Lack("it does not start", Trouble(.order, other.text))] : []
        }
        if status.slots.isEmpty, case .replicated = mode, isLong(since: service.meta.updatedAt) {
            return [Lack("it has no task", Trouble(.unknown, service.reason?.text ?? ""))]
        }
        var order: (text: String, isStuck: Bool)?
        if status.slots.contains(where: {
            [.waiting(.order), .waiting(.predecessor)].contains($0.status)
        }),
            let text = state.obstacle(to: service)
        {
            order = (text, awaitsInVain(service))
        }
        var found: [(trouble: Trouble, count: Int)] = []
        for case let trouble? in status.slots.map({ trouble(of: $0, in: status, order: order) }) {
            if let known = found.firstIndex(where: { $0.trouble == trouble }) {
                found[known].count += 1
            } else if found.count < Self.causesMax {
                found.append((trouble, 1))
            }
        }
        let paused = status.pausedTask.flatMap {
            isLong(since: $0.status.appliedAt) ? Lack("", status.trouble(ofPaused: $0)) : nil
        }
        return found.map { trouble, count in
            Lack(
                count == 1
                    ? "1 task \(trouble.kind.verb.one)"
                    : "\(count) tasks \(trouble.kind.verb.several)",
                trouble
            )
        } + [paused].compactMap(\.self)
    }

    /// `order`: what the service's new tasks wait for, and whether that is not about to start.
    private func trouble(
        of slot: ServiceStatus.Slot,
        in status: ServiceStatus,
        order: (text: String, isStuck: Bool)?
    ) -> Trouble? {
        if slot.presence == .excluded { return nil }
        let service = status.service
        let task = slot.task.value
        var isOverdue: Bool {
            slot.status.delay(for: service).map {
                max(slot.since, task.desiredAt).advanced(by: $0) <= time
            } == true
        }
        var isShort: Bool {
            let isUpdating = [.updating, .rollbackStarted].contains(service.updateStatus?.state)
            return (slot.server == nil || isUpdating)
                && isLong(
                    since: max(status.shortage(of: slot).since, service.history?.resumedAt ?? .zero)
                )
        }
        /// A task that is on its way is no problem, unless those before it have failed too.
        func onItsWay(overdue trouble: Trouble = Trouble(.unknown, "")) -> Trouble? {
            guard isShort else { return nil }
            if isOverdue, trouble.kind != .unknown { return trouble }
            return status.isLooping(slot, at: time)
                ? status.failure(in: slot) : isOverdue ? trouble : nil
        }
        switch slot.status {
        case .healthy, .paused:
            // Until it has proven itself, a start does not end a loop.
            guard task.restarts > 0, case let start = task.time(since: .running) ?? time,
                !isLong(since: start)
            else { return nil }
            return status.isLooping(slot, at: start) ? status.failure(in: slot) : nil
        case .unhealthy: return Trouble(.unhealthy, slot.problem)
        case .lost:
            guard !status.rule.isJob || task.isOnlyRun, isLong(since: slot.since) else {
                return nil
            }
            let own = service.spec.annotations
            let start =
                "start that node; to run the command again, run 'waggle project start -p \(own.stack) \(own.composeName)'"
            return Trouble(
                .node,
                "\(state.hostname(of: slot.place.node ?? task.node ?? .none)) is down",
                fix: task.isOnlyRun && !status.isByNode ? start : nil
            )
        // A job's failure is that of its run.
        case .failed: return !status.rule.isJob && isShort ? Trouble(.stopped, slot.problem) : nil
        case .stopped:
            return !status.rule.isJob && isShort
                ? Trouble(.stopped, status.stopText(of: slot)) : nil
        case .completed:
            return status.isMeantToServe && isLong(since: slot.since) ? endedServer(service) : nil
        case .restarting:
            guard isShort else { return nil }
            if !task.isLive || time < status.rule.start(of: slot.task) {
                return status.failure(in: slot)
            }
            return Dependencies(state).holds(slot.task.value, of: service, at: time)
                ? nil : onItsWay()
        case .waiting(.move): return nil
        case .stopping: return isOverdue && isShort ? Trouble(.unknown, "") : nil
        case .waiting(.predecessor):
            return isOverdue ? trouble(of: status.byItself(slot), in: status, order: order) : nil
        case .waiting(.order):
            if let order { return order.isStuck && isShort ? Trouble(.order, order.text) : nil }
            guard let reason = status.reason(of: slot) else { return onItsWay() }
            return isShort && reason.isVerdict ? Trouble(.unplaced, reason.text) : nil
        case .waiting(.placement), .waiting(.data):
            return isShort ? unplaced(slot, in: status) : nil
        case .waiting(.transfer), .waiting(.node):
            return onItsWay(overdue: Trouble(.node, slot.problem))
        case .starting, .waiting(.pull), .waiting(.nextStep):
            guard let reason = status.reason(of: slot) else { return onItsWay() }
            return onItsWay(overdue: Trouble(.unplaced, reason.text))
        }
    }

    private func unplaced(_ slot: ServiceStatus.Slot, in status: ServiceStatus) -> Trouble? {
        let task = slot.task.value
        // Its data has just arrived.
        if !isLong(since: slot.since),
            status.volumeUses(of: task).contains(where: {
                state.volumes[$0.name, $0.node]?.isMoved == true
            })
        {
            return nil
        }
        if task.awaitsRoom, let old = slot.place.standing.first(where: \.value.isServing),
            let build = state.missingBuild(after: old.value)
        {
            // The update pauses if the copy takes too long.
            return build.isProgress ? nil : Trouble(.node, build.text)
        }
        let awaited: Shortfall.Kind =
            status.volumeUses(of: task).isEmpty && task.origin != nil ? .node : .data
        return Trouble(
            slot.status == .waiting(.data) ? awaited : .unplaced,
            status.reason(of: slot)?.text ?? ""
        )
    }

    private func endedServer(_ service: Service) -> Trouble {
        Trouble(
            .stopped,
            "its command has exited with 0, so nothing answers at its published port",
            fix: "keep its program in the foreground, or remove its ports, and run 'waggle deploy'"
        )
    }

    /// Whether one of the services that it depends on is not about to start.
    private mutating func awaitsInVain(_ service: Service) -> Bool {
        service.spec.annotations.dependencies.contains { name in
            guard let other = state.service(named: name) else { return true }
            if let job = ScheduledJob(other, in: state), job.lastRun == nil { return true }
            return other.spec.mode == .replicated(replicas: 0) || other.isStopped
                || state.countTasks(of: other.id, where: { _ in true }) == 0 || hasLacks(name)
        }
    }
}

extension ServiceStatus {
    /// A task that `docker pause` holds.
    var pausedTask: SwarmTask? {
        for slot in slots where slot.status == .paused || slot.server?.status == .paused {
            return (slot.status == .paused ? slot.task : slot.server?.task)?.value
        }
        return nil
    }

    func trouble(ofPaused task: SwarmTask) -> Trouble {
        Trouble(
            .paused,
            "a task is paused",
            fix:
                "run 'docker unpause \(task.engineName)' on \(state.hostname(of: task.node ?? .none))"
        )
    }

    func stopText(of slot: Slot) -> String {
        slot.task.value.outsideStop.map { "it was \($0.rawValue)" } ?? slot.problem
    }

    /// Whether it is a project's service that publishes a port, and is known to be in no profile.
    fileprivate var isMeantToServe: Bool {
        !rule.isJob && service.spec.annotations.isProject
            && service.spec.annotations.labels[ServiceLabel.projectProfiles] == ""
            && service.endpoint?.spec.ports.isEmpty == false
    }
}
