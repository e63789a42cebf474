import DequeModule

/// Sends tasks to their homes, and keeps them off outdated volumes.
///
/// It runs before the other rules, which place the tasks that it leaves alone.
extension Scheduler {
    /// How long a task waits for a home that is up but takes no tasks, as while its engine restarts.
    static let homePatience = Duration.seconds(60)

    /// What one turn has found out about volumes.
    struct VolumeNotes {
        /// The services whose tasks were looked at.
        var prepared: Set<ServiceID> = []
        /// Volumes without a home whose first task is placed in this turn.
        var claimed: Set<String> = []
        /// Where the only task of a service is about to use each volume; nil until it is needed.
        var assigned: [String: NodeID]?
    }

    private enum Verdict {
        case place(Int)
        case wait(Reason.Code, String)
        case nextTurn
        case anyNode
    }

    /// What the waiting tasks of one spec have in common.
    private struct Request {
        let service: Shared<Service>
        let number: Int
        let mounts: LocalMounts
        let filter: NodeFilter
        let homes: SortedMap<UInt64, Shared<Home>>
    }

    mutating func placeAtHomes(_ service: Shared<Service>, _ number: Int, _ turn: inout Turn) {
        for group in services[number].groups {
            guard let template = group.tasks.first?.task.value.template else { continue }
            let mounts = LocalMounts(template.value.spec, service.value.spec.annotations.labels)
            let homes = turn.state.homes.of(service.value.name)
            if mounts.policy == .anywhere
                || mounts.kept.isEmpty && homes.isEmpty && !turn.state.homes.hasBars
            {
                continue
            }
            let request = Request(
                service: service,
                number: number,
                mounts: mounts,
                filter: NodeFilter(turn.needs(of: template, strategy)),
                homes: homes
            )
            let (weight, generic) = (TaskWeight(template), request.filter.needs.generic)
            // The other rules cannot place more tasks than this in one turn.
            var room = turn.max
            for waiting in group.tasks {
                if turn.isFull || room == 0 { break }
                let task = waiting.task
                if turn.needsNoNode(task.id) { continue }
                switch verdict(for: task, request, &turn) {
                case .anyNode:
                    if task.value.slot > 0 { room -= 1 }
                    if task.value.reason?.code == .waitsForHome { services[number].rest = nil }
                    continue
                case .place(let node):
                    let claims = generic.isEmpty ? [] : nodes.loads[node].claim(generic) ?? []
                    give(
                        task.id,
                        Gift(service: number, node: node, weight: weight, claims: claims),
                        &turn
                    )
                case .wait(let code, let text) where task.value.reason?.text != text:
                    turn.commands.append(
                        .explain(.task(task.id), Reason(code, text, since: turn.time))
                    )
                case .wait, .nextTurn: break
                }
                turn.handled.insert(task.id)
            }
        }
    }

    private func fits(_ task: Shared<SwarmTask>, on node: Int, _ request: borrowing Request) -> Bool
    {
        request.filter.refusal(of: nodes, at: node) == nil
            && !task.value.template.value.isFull(services[request.number].tasks[node])
    }

    private func verdict(
        for task: Shared<SwarmTask>,
        _ request: borrowing Request,
        _ turn: inout Turn
    ) -> Verdict {
        let barred =
            turn.state.homes.hasBars
            ? turn.state.homes.bars(
                of: request.mounts.names(request.mounts.volumes, for: task.value)
            ).map(\.node) : []
        if let node = task.value.node {
            return barred.contains(node) ? outdated(on: node, turn) : .anyNode
        }
        if let home = home(of: task, request, turn) {
            if let verdict = verdict(for: task, at: home, barred, request, &turn) { return verdict }
        } else if barred.isEmpty, request.service.value.spec.isSingle {
            return meet(task, request, &turn)
        }
        if barred.isEmpty { return .anyNode }
        let fitting = nodes.order.filter { fits(task, on: $0, request) }
        guard let first = fitting.first(where: { barred.contains(nodes.loads[$0].node.id) }) else {
            return .anyNode
        }
        let own = services[request.number].tasks
        let best = fitting.filter { !barred.contains(nodes.loads[$0].node.id) }.min {
            (own[$0], nodes.loads[$0].figures.tasks) < (own[$1], nodes.loads[$1].figures.tasks)
        }
        return best.map { .place($0) } ?? outdated(on: nodes.loads[first].node.id, turn)
    }

    private func outdated(on node: NodeID, _ turn: borrowing Turn) -> Verdict {
        .wait(
            .waitsForHome,
            "its volume on \(turn.state.node(node)?.callName ?? "\(node)") is outdated or being moved; see 'waggle volume ls'"
        )
    }

    // MARK: Tasks with a home

    /// The slot's own home; for new volumes, that of another service which has one of them.
    private func home(
        of task: Shared<SwarmTask>,
        _ request: borrowing Request,
        _ turn: borrowing Turn
    ) -> Shared<Home>? {
        let own = request.homes[task.value.slot]
        if request.mounts.kept.isEmpty { return own?.value.awaitsFirstStart == true ? own : nil }
        if let own,
            own.value.isHeld || request.mounts.hasTemplates
                || own.value.place.volumes == request.mounts.kept
        {
            return own
        }
        let volumes = request.mounts.names(request.mounts.kept, for: task.value)
        if own?.value.place.has(anyOf: volumes) == true { return own }
        // Replicas that mount one name have a volume on each node, so only equal slots meet.
        let slot = request.service.value.spec.isSingle ? nil : task.value.slot
        let shared = turn.state.homes.sharing(volumes.filter { $0.first != "/" }, slot: slot)
        if shared.isEmpty { return own }
        let (judge, state) = (PlacementCheck(request.service.value.spec), turn.state)
        return shared.filter { state.node($0.place.node).map(judge.fits) ?? true }.max {
            $0.startedAt < $1.startedAt
        }.map { Shared($0) } ?? own
    }

    /// Returns nil if the task has to do without its data.
    private func verdict(
        for task: Shared<SwarmTask>,
        at home: Shared<Home>,
        _ barred: [NodeID],
        _ request: borrowing Request,
        _ turn: inout Turn
    ) -> Verdict? {
        let id = home.value.place.node
        func waiting(_ why: String) -> Verdict {
            .wait(
                .waitsForHome,
                "waiting for its \(home.value.place.subject) on \(home.value.place.hostname): \(why)"
            )
        }
        if let move = home.value.move {
            return waiting(
                "it is being moved to \(turn.state.node(move.target)?.callName ?? "another node")"
            )
        }
        if barred.contains(id) { return outdated(on: id, turn) }
        let isPinned = request.mounts.policy == .pinned || home.value.isHeld
        guard let node = nodes.place(of: id) else {
            let isExpected = turn.state.expectedNodes.contains { $0.id == id }
            let why = isExpected ? "has not joined yet" : "has left the swarm"
            return isPinned ? waiting("that node \(why); see 'waggle volume move --no-copy'") : nil
        }
        let waitingForOld = Verdict.wait(.waitsForOldTask, "waits for the task before it")
        if fits(task, on: node, request) {
            // After `stack rm` or scaling, the old container may still be writing.
            let last = turn.state.find(home.value.task)
            return last?.value.desired == .remove && last?.value.isLive == true
                ? waitingForOld : .place(node)
        }
        if nodes.loads[node].node.value.status.state == .down {
            return isPinned ? waiting("that node is down") : nil
        }
        let lacks = turn.state.lacks(of: id, for: task.value.homeKey)
        if lacks.isEmpty {
            return canStartFirst(task, on: node, after: home, request, turn)
                ? .place(node) : waitingForOld
        }
        if !isPinned {
            let (state, limit) = (
                nodes.loads[node].node.value,
                WaitingTask(task).since.advanced(by: Self.homePatience)
            )
            guard state.spec.availability == .active, !state.takesTasks, turn.time < limit else {
                return nil
            }
            turn.wait(until: limit)
        }
        return waiting(lacks.joined(separator: ", "))
    }

    /// Whether only the ports and the count of the old task are in the way, which it hands over.
    private func canStartFirst(
        _ task: Shared<SwarmTask>,
        on node: Int,
        after home: Shared<Home>,
        _ request: borrowing Request,
        _ turn: borrowing Turn
    ) -> Bool {
        guard request.service.value.updateConfig?.order == .startFirst,
            task.value.cause == .updated, !turn.state.bindsPorts(task.value.template),
            let old = turn.state.task(home.value.task), old.isStanding,
            old.homeKey == task.value.homeKey, old.node == home.value.place.node
        else { return false }
        return fits(request.filter, on: node, beside: old)
    }

    // MARK: First tasks

    /// Lets single services that share a new volume start on one node.
    private func meet(
        _ task: Shared<SwarmTask>,
        _ request: borrowing Request,
        _ turn: inout Turn
    ) -> Verdict {
        let volumes = request.mounts.names(request.mounts.kept, for: task.value).filter {
            $0.first != "/"
        }
        if turn.volumes.assigned == nil {
            turn.volumes.assigned = Self.assignedVolumes(in: turn.state)
        }
        for volume in volumes {
            if let node = turn.volumes.assigned?[volume].flatMap(nodes.place),
                fits(task, on: node, request)
            {
                return .place(node)
            }
        }
        // A task that fits nowhere holds up no other.
        if task.value.reason?.code == .noNodeFits { return .anyNode }
        guard turn.volumes.claimed.isDisjoint(with: volumes) else { return .nextTurn }
        turn.volumes.claimed.formUnion(volumes)
        return .anyNode
    }

    private static func assignedVolumes(in state: ClusterState) -> [String: NodeID] {
        var all: [String: NodeID] = [:]
        for (id, service) in state.services
        where service.value.template.value.hasMounts && service.value.spec.isSingle {
            for task in state.sharedTasks(of: id)
            where task.value.isStanding && task.value.node != nil {
                for volume in state.keptVolumes(of: task.value) { all[volume] = task.value.node }
            }
        }
        return all
    }
}

extension ServiceSpec {
    fileprivate var isSingle: Bool {
        switch mode {
        case .replicated(1), .replicatedJob(_, 1): true
        default: false
        }
    }
}
