import Base

/// Runs of jobs that have failed, hang, or could not start.
extension Shortfalls {
    func failedRun(of status: ServiceStatus) -> [Lack] {
        guard status.rule.isJob else { return [] }
        var failed = state.failedTask(ofJob: status.service)
        if failed == nil, ScheduledJob(status.service, in: state)?.lastRun?.hasFailed == true {
            failed = state.tasks(of: status.service.id).filter {
                !$0.isLive && SlotStatus($0, in: state) != .completed
            }
            .max { $0.meta.createdAt < $1.meta.createdAt }
        }
        guard let failed, isLong(since: failed.times.last?.time ?? .zero) else { return [] }
        return [Lack("its last run has failed", Trouble(.job, failed.problem))]
    }

    /// What is listed at once about a job's runs; it replaces a failure that the history shows.
    func runTroubles(of service: Service) -> [Lack] {
        guard service.spec.mode?.isJob == true else { return [] }
        let cause = state.memory(afterRunOf: service)?.runFailure ?? ""
        return (cause == "" ? [] : [Lack("its last run has failed", Trouble(.job, cause))])
            + hungRun(of: service)
    }

    private func hungRun(of service: Service) -> [Lack] {
        guard let job = ScheduledJob(service, in: state), job.isRunning,
            let start = job.lastStart.map({ max($0, service.history?.resumedAt ?? .zero) }),
            let second = job.nextStart(after: state.calendar.date(at: start)).flatMap(
                job.nextStart(after:)
            ),
            state.calendar.time(at: second) <= time,
            (service.memory?.longestRun ?? .zero) * 2 < time.duration(since: start),
            state.countTasks(of: service.id, where: { $0.value.isServing }) > 0
        else { return [] }
        let fix =
            "\(Shortfall.Kind.job.fix(for: service.name)), then end it with 'docker service update --force \(service.name)'"
        return [
            Lack("", Trouble(.job, "its run does not end, and has blocked the next two", fix: fix))
        ]
    }

    /// What would keep the next task of a scheduled job from a node, long before it is due.
    func blockedRun(of service: Service) -> [Lack] {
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
            return [Lack(what, Trouble(.data, why))]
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
        return [Lack(what, Trouble(homes.isEmpty ? .unplaced : .data, why))]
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
