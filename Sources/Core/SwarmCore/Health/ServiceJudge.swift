import Base

/// Finds the shortfalls of services; it remembers nothing but its own results.
struct ServiceJudge {
    /// The different causes that are listed for one service.
    private static let causesMax = 3
    private static let detailBytesMax = 500

    let state: ClusterState
    let time: Timestamp
    /// By name, since services depend on each other.
    private var results: [String: [Shortfall]] = [:]

    init(state: ClusterState, time: Timestamp) { (self.state, self.time) = (state, time) }

    mutating func shortfalls(of name: String) -> [Shortfall] {
        if let known = results[name] { return known }
        guard let service = state.service(named: name), !service.isStopped else { return [] }
        // Ends a cycle, which only an import can bring.
        results[name] = []
        let all = pausedUpdate(of: service) + shortTasks(of: service) + failedRun(of: service)
        results[name] = all.isEmpty ? blockedRun(of: service) : all
        return results[name] ?? []
    }

    private func isLong(since start: Timestamp) -> Bool {
        start.advanced(by: Shortfall.patience) <= time
    }

    private func shortfall(
        _ service: Service,
        _ kind: Shortfall.Kind,
        _ what: String,
        _ detail: String
    ) -> Shortfall {
        let name = service.name
        let fix =
            switch kind {
            case .unhealthy:
                "correct the program or its healthcheck; see 'docker service logs \(name)'"
            case .crashing, .job: "see 'docker service logs \(name)'"
            case .rejected:
                "correct its image, credentials or mounts with 'docker service update \(name)'"
            case .stopped:
                "see 'docker service logs \(name)', then run 'docker service update --force \(name)'"
            case .unplaced: "change the service, or add a node that fits"
            case .data: "see 'waggle volume ls'"
            case .order: "start that service, or change the label \(ServiceLabel.after)"
            case .node: "repair that node, or drain it"
            case .update: "deploy a correction, or run 'docker service rollback \(name)'"
            case .unknown, .paused, .permission, .port, .name:
                "see 'docker service ps --no-trunc \(name)', and the log of its node"
            }
        let why = detail == "" ? "cause unknown" : detail.clipped(to: Self.detailBytesMax)
        return Shortfall(
            subject: .service(name),
            kind: kind,
            cause: "\(name): \(what): \(why)",
            fix: fix
        )
    }

    private func pausedUpdate(of service: Service) -> [Shortfall] {
        guard let status = service.updateStatus, [.paused, .rollbackPaused].contains(status.state),
            isLong(since: service.reason?.since ?? service.meta.updatedAt)
        else { return [] }
        let what = "its \(status.state == .paused ? "update" : "rollback") is paused"
        return [shortfall(service, .update, what, status.message)]
    }

    private mutating func shortTasks(of service: Service) -> [Shortfall] {
        guard let mode = service.spec.mode, mode != .replicated(replicas: 0),
            !state.isTakenOver(service)
        else { return [] }
        if let other = state.awaitedAfterStop(by: service), !state.isAtRest(service) {
            let isStuck =
                !shortfalls(of: other).isEmpty
                || isLong(since: service.meta.updatedAt) && awaitsInVain(service)
            return isStuck
                ? [shortfall(service, .order, "it does not start", "waiting for \(other)")] : []
        }
        let places = state.currentSlots(of: service)
        if places.isEmpty, case .replicated = mode, isLong(since: service.meta.updatedAt) {
            return [shortfall(service, .unknown, "it has no task", service.reason?.text ?? "")]
        }
        let order = state.obstacle(to: service).map { (text: $0, isStuck: awaitsInVain(service)) }
        let judge = SlotJudge(service, in: state, at: time, order: order)
        var found: [(flaw: SlotJudge.Flaw, count: Int)] = []
        for case let flaw? in places.map(judge.flaw) {
            if let known = found.firstIndex(where: { $0.flaw == flaw }) {
                found[known].count += 1
            } else if found.count < Self.causesMax {
                found.append((flaw, 1))
            }
        }
        return found.map { flaw, count in
            let tasks =
                count == 1 ? "1 task \(flaw.verb.one)" : "\(count) tasks \(flaw.verb.several)"
            return shortfall(service, flaw.kind, tasks, flaw.detail)
        }
    }

    /// Whether one of the services in its `waggle.after` is not about to start.
    private mutating func awaitsInVain(_ service: Service) -> Bool {
        service.spec.annotations.dependencies.contains { name in
            guard let other = state.service(named: name) else { return true }
            if let job = ScheduledJob(other, in: state), job.lastRun == nil { return true }
            return other.spec.mode == .replicated(replicas: 0) || other.isStopped
                || state.countTasks(of: other.id, where: { _ in true }) == 0
                || !shortfalls(of: name).isEmpty
        }
    }

    // MARK: Jobs

    private func failedRun(of service: Service) -> [Shortfall] {
        guard service.spec.mode?.isJob == true else { return [] }
        var failed = state.failedTask(ofJob: service)
        if failed == nil, ScheduledJob(service, in: state)?.lastRun?.hasFailed == true {
            failed = state.tasks(of: service.id).filter { !$0.isLive && $0.observed != .complete }
                .max { $0.meta.createdAt < $1.meta.createdAt }
        }
        guard let failed, isLong(since: failed.times.last?.time ?? .zero) else { return [] }
        return [shortfall(service, .job, "its last run has failed", failed.problem)]
    }

    /// What would keep the next task of a scheduled job from a node, long before it is due.
    private func blockedRun(of service: Service) -> [Shortfall] {
        guard case .replicatedJob? = service.spec.mode,
            service.spec.annotations.labels[ServiceLabel.schedule] != nil,
            isLong(since: service.history?.writtenAt ?? service.meta.createdAt),
            state.countTasks(of: service.id, where: { $0.value.isLive && $0.value.node != nil })
                == 0
        else { return [] }
        let (slot, what) = (
            ServiceSlot(service: service.name, slot: 1), "its next run cannot start"
        )
        let homes = state.pinnedHomes(of: slot)
        if let why = state.obstacle(to: slot, at: homes) {
            return [shortfall(service, .data, what, why)]
        }
        let allowed =
            homes.first.map { [state.node($0.record.node)].compactMap(\.self) } ?? state.allNodes
        var closest: (node: Node, lacks: [String])?
        for node in allowed {
            let lacks = state.lacks(of: node.id, for: slot)
            // The time of a drain or pause is not stored, but it is no later than the last change.
            let changed = node.spec.availability == .active ? .zero : node.meta.updatedAt
            let since = max(node.stateSince, node.awaySince ?? .zero, changed)
            guard !lacks.isEmpty, isLong(since: since) else { return [] }
            if lacks.count < closest?.lacks.count ?? .max { closest = (node, lacks) }
        }
        guard let closest else { return [] }
        let start =
            homes.first.map { "its volume \($0.record.name) is on" } ?? "no node fits; closest is"
        let why = "\(start) \(closest.node.callName): \(closest.lacks.joined(separator: ", "))"
        return [shortfall(service, homes.isEmpty ? .unplaced : .data, what, why)]
    }
}

extension ClusterState {
    typealias PinnedHome = (mount: DataMount, record: VolumeRecord)

    /// The copies that a slot's next task has to start on.
    func pinnedHomes(of slot: ServiceSlot) -> [PinnedHome] {
        guard let user = volumeUser(named: slot.service) else { return [] }
        return user.mounts(inSlot: slot.slot).compactMap { mount in
            let use = volumes.use(of: mount.name, by: slot)
            let found = places(of: mount, inSlot: slot.slot, use, user)
            guard found.count == 1, use?.isHeld == true || isPinned(mount, on: found[0]) else {
                return nil
            }
            return (mount, record(of: mount.name, on: found[0]))
        }
    }

    /// Why no task can start on these copies, unless a move is about to end that.
    fileprivate func obstacle(to slot: ServiceSlot, at homes: [PinnedHome]) -> String? {
        guard let first = homes.first?.record,
            homes.allSatisfy({ volumes.move(of: $0.record.name, on: $0.record.node) == nil })
        else { return nil }
        let option = homes.contains { nodes[$0.record.node] == nil } ? "--no-copy " : ""
        let command = "'waggle volume move \(option)\(name(of: slot)) NODE'"
        if homes.contains(where: { $0.record.node != first.node }) {
            let all = homes.map { "\($0.record.name) on \($0.record.hostname)" }
            return
                "its volumes are on different nodes: \(all.joined(separator: ", ")); bring them together with \(command)"
        }
        if nodes[first.node] == nil {
            return
                "its volume \(first.name) is on \(first.hostname), which is no member; if it is gone for good, run \(command)"
        }
        return nil
    }
}
