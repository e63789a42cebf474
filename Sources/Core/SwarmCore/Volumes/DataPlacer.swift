/// Sends tasks to their data, and keeps them off outdated volumes.
struct DataPlacer {
    typealias Turn = Scheduler.Turn

    let nodes: NodeTable
    /// The tasks of the service on each node.
    let counts: TaskCounts

    /// How long a task waits for a node that is up but takes no tasks, as while its engine restarts.
    static let enginePatience = Duration.seconds(60)

    private static let failoverAdvice =
        "; to let it start elsewhere without that data, give its service the label \(ServiceLabel.volumes)=failover"

    enum Verdict {
        case place(Int)
        case wait(Reason.Code, String)
        case nextTurn
        case anyNode

        var isWaiting: Bool { if case .wait = self { true } else { false } }
        /// Whether it leaves the choice to other rules.
        var isOpen: Bool { if case .anyNode = self { true } else { false } }
    }

    /// What the waiting tasks of one spec have in common.
    struct VolumeRequest {
        let user: VolumeUser
        let filter: NodeFilter
        var overviews: [String: VolumeOverview] = [:]
        var twins: [String: [NodeID: VolumeUser]] = [:]
        /// The node with the container of the task that is being placed.
        var containerNode: Int?
    }

    /// One mount of a waiting task.
    struct DataNeed {
        let mount: DataMount
        let use: VolumeUse?
        /// The nodes that have its data.
        var places: [NodeID] = []
    }

    func fits(_ task: Shared<SwarmTask>, on node: Int, _ request: borrowing VolumeRequest) -> Bool {
        // A paused node takes no new tasks, but keeps its containers.
        let keeps = node == request.containerNode && nodes.loads[node].node.value.isOnlyPaused
        let refusal =
            keeps
            ? request.filter.refusal(of: nodes, at: node, fixed: nil)
            : request.filter.refusal(of: nodes, at: node)
        return refusal == nil && !task.value.template.value.isFull(counts[node])
    }

    /// The node with the fewest tasks among those that fit.
    func best(of some: [Int], for task: Shared<SwarmTask>, _ request: VolumeRequest) -> Int? {
        some.filter { fits(task, on: $0, request) }.min {
            (counts[$0], nodes.loads[$0].figures.tasks) < (
                counts[$1], nodes.loads[$1].figures.tasks
            )
        }
    }

    func verdict(
        for task: Shared<SwarmTask>,
        _ uses: VolumeTable.SlotUses,
        _ request: inout VolumeRequest,
        _ turn: inout Turn
    ) -> Verdict {
        let mounts = request.user.mounts(inSlot: task.value.slot)
        var needs = mounts.map { mount in
            DataNeed(mount: mount, use: uses[mount.name])
        }
        if let node = task.value.node {
            if let wait = obstacle(to: task, needs, on: node, &request, &turn) { return wait }
            if needs.contains(where: { hasStoppingWriter($0, on: node, &request, turn) }) {
                return .wait(.waitsForOldTask, "waits for the task before it")
            }
            let new = mounts.filter {
                $0.isWritten && !turn.state.isKnown(request.user, to: $0.name, on: node)
            }
            return claim(new, for: task, .anyNode, &turn)
        }
        if turn.state.needsSurvey(mounts, of: task.value.serviceSlot, request.user),
            let wait = awaitSurvey(task, needs, request.user, &turn)
        {
            return wait
        }
        for (_, use) in uses
        where use.awaitsFirstStart && request.user.mount(use.name, inSlot: task.value.slot) == nil {
            needs.append(
                DataNeed(
                    mount: DataMount(name: use.name, isWritten: false, isPinned: false),
                    use: use
                )
            )
        }
        for place in needs.indices {
            needs[place].places = turn.state.places(
                of: needs[place].mount,
                inSlot: task.value.slot,
                needs[place].use,
                request.user
            )
        }
        let atData = verdictAtData(for: task, needs, &request, &turn)
        if case .wait? = atData { return atData ?? .nextTurn }
        let isSettled = atData != nil && needs.allSatisfy { $0.use?.isNew == false }
        let verdict =
            atData ?? verdictElsewhere(for: task, needs, uses.map(\.value), &request, &turn)
        return isSettled ? verdict : claim(mounts, for: task, verdict, &turn)
    }

    /// Returns nil if the task has no data yet, or has to do without it.
    private func verdictAtData(
        for task: Shared<SwarmTask>,
        _ needs: [DataNeed],
        _ request: inout VolumeRequest,
        _ turn: inout Turn
    ) -> Verdict? {
        let placed = needs.filter { !$0.places.isEmpty }
        guard let first = placed.first else { return nil }
        var binding: [DataNeed] = []
        for need in placed {
            let isPinned = need.places.contains { turn.state.isPinned(need.mount, on: $0) }
            if let wait = ambiguity(of: need, isPinned: isPinned, task, &request, &turn) {
                return wait
            }
            if isPinned || need.use?.isHeld == true { binding.append(need) }
        }
        var options = first.places.filter { node in placed.allSatisfy { $0.places.contains(node) } }
        if options.isEmpty {
            options = (binding.first ?? first).places.filter { node in
                binding.allSatisfy { $0.places.contains(node) }
            }
        }
        guard var node = options.first else { return split(binding, task, turn) }
        if binding.isEmpty, let joined = joinWriter(task, needs, &request, &turn) { return joined }
        if options.count > 1,
            let best = best(of: options.compactMap(nodes.place), for: task, request)
        {
            node = nodes.loads[best].node.id
        }
        if let wait = obstacle(to: task, needs, on: node, &request, &turn) { return wait }
        return verdict(
            for: task,
            on: node,
            needs: binding.isEmpty ? placed : binding,
            mustWait: !binding.isEmpty,
            &request,
            &turn
        )
    }

    private func split(_ needs: [DataNeed], _ task: Shared<SwarmTask>, _ turn: Turn) -> Verdict {
        func isGone(_ need: DataNeed) -> Bool {
            turn.state.node(need.places[0]) == nil
                && !turn.state.expectedNodes.contains { $0.id == need.places[0] }
        }
        let places = needs.map {
            "\($0.mount.name) on \(turn.state.record(of: $0.mount.name, on: $0.places[0]).hostname)"
                + (isGone($0) ? " before it left the swarm" : "")
        }
        // Nothing can be copied from a node that has left.
        let option = needs.contains(where: isGone) ? "--no-copy " : ""
        return .wait(
            .waitsForHome,
            "its volumes are on different nodes: \(places.joined(separator: ", "))\(OperatorDecision.scatteredVolumes)'waggle volume move \(option)\(turn.state.name(of: task.value.serviceSlot)) NODE'"
        )
    }

    /// The wait of a pinned task if several nodes have data that it may mean.
    private func ambiguity(
        of need: DataNeed,
        isPinned: Bool,
        _ task: Shared<SwarmTask>,
        _ request: inout VolumeRequest,
        _ turn: inout Turn
    ) -> Verdict? {
        let diverged = overview(of: need.mount, &request, turn).diverged
        guard need.places.count > 1 || !diverged.isEmpty, need.use?.isHeld != true else {
            return nil
        }
        var records = need.places.map { turn.state.record(of: need.mount.name, on: $0) }
        if records.count == 1 {
            let own = records[0]
            if isPinned {
                records += diverged.filter { $0.mark.data == own.mark.data && $0.node != own.node }
            }
        } else {
            let peers = peers(of: request.user, mounting: [need.mount], &turn)
            let isAwaited =
                !isPinned
                && peers.contains { $0.isSingle && $0.sources.contains(where: \.isPinned) }
            // It follows a removed service that had pinned several copies.
            let isHeir =
                isPinned && need.mount.isWritten && records.allSatisfy(turn.state.hasNoWriter)
            guard request.user.isSingle && (need.mount.isPinned || isHeir) || isAwaited else {
                return nil
            }
            records.removeAll { $0.isEmpty || $0.mark.kind == .remote }
        }
        guard records.count > 1 else { return nil }
        let hostnames = records.map(\.hostname).sorted().prefix(10).joined(separator: ", ")
        return .wait(
            .waitsForHome,
            "its volume \(need.mount.name) has data on \(hostnames)\(OperatorDecision.severalCopies)'waggle volume move --no-copy \(turn.state.name(of: task.value.serviceSlot)) NODE'"
        )
    }

    /// The wait of a task that must not start on the volumes of a node.
    func obstacle(
        to task: Shared<SwarmTask>,
        _ needs: [DataNeed],
        on node: NodeID,
        _ request: inout VolumeRequest,
        _ turn: inout Turn
    ) -> Verdict? {
        let slot = task.value.serviceSlot
        for need in needs {
            if let record = turn.state.volumes[need.mount.name, node],
                let why = turn.state.obstacle(to: need.mount, at: record, need.use, of: slot)
            {
                return Self.waiting(for: [record], why)
            }
            if need.use?.node == node && need.use?.isNew == false
                || turn.state.isKnown(request.user, to: need.mount.name, on: node)
            {
                continue
            }
            if let twin = twins(need.mount, &request, &turn)[node] {
                let record = turn.state.record(of: need.mount.name, on: node)
                return waiting(for: twin, at: record, need.mount, request.user, &turn)
            }
        }
        return nil
    }

    /// The nodes on which a task would be a second writer, each with the first.
    func twins(
        _ mount: DataMount,
        _ request: inout VolumeRequest,
        _ turn: inout Turn
    ) -> [NodeID: VolumeUser] {
        if let known = request.twins[mount.name] { return known }
        if turn.volumes.globals == nil { turn.volumes.globals = turn.state.users(isGlobal: true) }
        let globals = turn.volumes.globals?[mount.name] ?? []
        let found = turn.state.twins(of: request.user, mount, globals: globals)
        request.twins[mount.name] = found
        return found
    }

    private func waiting(
        for twin: VolumeUser,
        at record: VolumeRecord,
        _ mount: DataMount,
        _ user: VolumeUser,
        _ turn: inout Turn
    ) -> Verdict {
        if user.isMissing(twin), !user.hasVariables(of: twin),
            !turn.state.isPinnedByLabel(mount, on: record.node),
            let deploy = turn.lastDeploy(of: user.service.value.spec.annotations.stack),
            deploy.start == user.service.value.history?.firstDeploy,
            case let end = deploy.start.endOfDeploy(after: deploy.last), turn.time < end
        {
            turn.wait(until: end)
            return .wait(.waitsForHome, "waiting for the rest of the deploy")
        }
        return Self.waiting(
            for: [record],
            "\(twin.name)\(OperatorDecision.secondWriter) and command; remove \(twin.name), or give \(user.name) the label \(ServiceLabel.volumes)=shared"
        )
    }

    static func waiting(for records: [VolumeRecord], _ why: String) -> Verdict {
        let noun = records.allSatisfy(\.name.isVolumeName) ? "volume" : "mount"
        let subject =
            (records.count == 1 ? "\(noun) " : "\(noun)s ")
            + records.map(\.name).joined(separator: ", ")
        return .wait(.waitsForHome, "waiting for its \(subject) on \(records[0].hostname): \(why)")
    }

    /// Returns nil if the node cannot take the task, and it need not wait.
    private func verdict(
        for task: Shared<SwarmTask>,
        on id: NodeID,
        needs: [DataNeed],
        mustWait: Bool,
        _ request: inout VolumeRequest,
        _ turn: inout Turn
    ) -> Verdict? {
        func waiting(_ why: String, isGone: Bool) -> Verdict {
            let name = turn.state.name(of: task.value.serviceSlot)
            let choice = "'waggle volume move --no-copy \(name) NODE'"
            let advice =
                isGone
                ? "if it is gone for good, run \(choice)"
                : needs.allSatisfy(\.mount.name.isPath)
                    ? "to move the data, copy it yourself and run \(choice)"
                    : "to move the data, run 'waggle volume move \(name) NODE'"
            let canFailOver =
                mustWait
                && !needs.contains {
                    $0.use?.isHeld == true || turn.state.isPinnedByLabel($0.mount, on: id)
                }
            return Self.waiting(
                for: needs.map { turn.state.record(of: $0.mount.name, on: id) },
                "\(why); \(advice)\(canFailOver ? Self.failoverAdvice : "")"
            )
        }
        guard let node = nodes.place(of: id) else {
            let isExpected = turn.state.expectedNodes.contains { $0.id == id }
            return mustWait
                ? waiting(
                    isExpected
                        ? "that node has not joined yet" : OperatorDecision.removedNode.rawValue,
                    isGone: true
                ) : nil
        }
        let waitingForOld = Verdict.wait(.waitsForOldTask, "waits for the task before it")
        if fits(task, on: node, request) {
            return needs.contains { hasStoppingWriter($0, on: id, &request, turn) }
                ? waitingForOld : .place(node)
        }
        let state = nodes.loads[node].node.value
        if state.status.state == .down {
            guard mustWait else { return nil }
            let limit = state.stateSince.advanced(by: Shortfall.patience)
            if limit <= turn.time { return waiting("that node is down", isGone: true) }
            // A node that has only just fallen silent is probably busy or rebooting.
            turn.wait(until: limit)
            return Self.waiting(
                for: needs.map { turn.state.record(of: $0.mount.name, on: id) },
                "that node is down"
            )
        }
        let lacks = turn.state.lacks(of: id, for: task.value.serviceSlot)
        if lacks.isEmpty {
            return canStartFirst(task, on: node, request, turn) ? .place(node) : waitingForOld
        }
        if !mustWait {
            let limit = WaitingTask(task).since.advanced(by: Self.enginePatience)
            guard state.spec.availability == .active, !state.takesTasks, turn.time < limit else {
                return nil
            }
            turn.wait(until: limit)
        }
        return waiting(lacks.joined(separator: ", "), isGone: false)
    }

    /// Whether a task that was removed may still write; nodes of earlier versions do not wait for it.
    private func hasStoppingWriter(
        _ need: DataNeed,
        on node: NodeID,
        _ request: inout VolumeRequest,
        _ turn: borrowing Turn
    ) -> Bool {
        // Global tasks have no uses.
        let globals = turn.state.volumes[need.mount.name, node]?.globalWriters ?? []
        if need.mount.isWritten,
            globals.contains(where: { turn.state.findService(named: $0) == nil }),
            turn.state.liveTasks(mounting: [need.mount.name], on: node).contains(where: {
                $0.slot == 0 && $0.service.flatMap(turn.state.service)?.isPendingDelete == true
            })
        {
            return true
        }
        var uses = need.use.map { [$0] } ?? []
        if need.mount.isWritten, overview(of: need.mount, &request, turn).isShared {
            uses += turn.state.volumes.uses(of: need.mount.name, on: node, limit: 1).filter(
                \.isWriter
            )
        }
        for use in uses {
            guard let last = turn.state.find(use.task), last.value.isLive, last.value.node == node
            else { continue }
            if last.value.desired == .remove
                || turn.state.find(use.service)?.value.isPendingDelete == true
            {
                return true
            }
        }
        return false
    }

    /// Whether only the ports and the count of the old task are in the way, which it hands over.
    private func canStartFirst(
        _ task: Shared<SwarmTask>,
        on node: Int,
        _ request: borrowing VolumeRequest,
        _ turn: borrowing Turn
    ) -> Bool {
        let id = nodes.loads[node].node.id
        guard request.user.service.value.updateConfig?.order == .startFirst,
            task.value.cause == .updated, !turn.state.bindsPorts(task.value.template),
            let old = turn.state.tasks(in: task.value.serviceSlot).first(where: {
                $0.isStanding && $0.node == id
            })
        else { return false }
        return nodes.fits(request.filter, on: node, beside: old)
    }
}
