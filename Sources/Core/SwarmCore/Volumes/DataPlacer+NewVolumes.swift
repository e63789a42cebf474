/// Places the tasks whose volumes are new, and those that fail over.
extension DataPlacer {
    /// After this, a task that waits for the nodes' reports says so.
    private static let surveyPatience = Duration.seconds(1)
    /// The services of a stack arrive one by one, and a later one may mount the same volumes.
    private static let deploySeconds: Int64 = 2
    /// How long a pinned volume's first task waits for a node that is away.
    private static let awayPatience = Duration.seconds(600)

    /// What one turn has found out about volumes.
    struct VolumeNotes {
        /// The services whose tasks were looked at.
        var prepared: Set<ServiceID> = []
        /// The service that decides in this turn where each volume is used.
        var claimed: [String: ServiceID] = [:]
        /// The services by the volumes of their first slots; nil until it is needed.
        var users: [String: [VolumeUser]]?
        /// The same for global services.
        var globals: [String: [VolumeUser]]?
        /// The latest deploy of each stack, as they come up.
        var deploys: [String: (start: Timestamp, last: Timestamp)?] = [:]
        /// Whether any node can report its volumes; nil until it is needed.
        var hasReporters: Bool?
    }

    /// The records of one name, as one service sees them.
    struct VolumeOverview {
        /// Whether other services use the name too.
        var isShared = false
        var diverged: [VolumeRecord] = []
        /// The nodes on which a task may meet an obstacle.
        var doubtful: [NodeID] = []
        var remote: [NodeID] = []
        /// The volumes that no slot uses; nil until it is needed.
        var unused: [VolumeRecord]?
    }

    func overview(
        of mount: DataMount,
        _ request: inout VolumeRequest,
        _ turn: borrowing Turn
    ) -> VolumeOverview {
        if let known = request.overviews[mount.name] { return known }
        var overview = VolumeOverview()
        guard mount.name.isVolumeName else { return overview }
        let own = request.user.name
        overview.isShared = turn.state.volumes.services(using: mount.name).contains { $0 != own }
        for record in turn.state.volumes.records(of: mount.name) {
            if record.mark.kind == .diverged { overview.diverged.append(record) }
            if record.mark.kind == .remote { overview.remote.append(record.node) }
            let isMoving = turn.state.volumes.move(of: mount.name, on: record.node) != nil
            if isMoving || record.mark.isBarred || record.isMissing || record.isMoved
                || record.wasLost && overview.isShared
            {
                overview.doubtful.append(record.node)
            }
        }
        request.overviews[mount.name] = overview
        return overview
    }

    /// Holds a first task until the live nodes have said which volumes they have.
    func awaitSurvey(
        _ task: Shared<SwarmTask>,
        _ needs: [DataNeed],
        _ user: VolumeUser,
        _ turn: inout Turn
    ) -> Verdict? {
        if turn.volumes.hasReporters == nil {
            turn.volumes.hasReporters = turn.state.nodes.contains { $0.value.value.reportsVolumes }
        }
        guard turn.volumes.hasReporters == true else { return nil }
        if turn.state.volumes.common.surveyedAt < task.value.meta.createdAt {
            let limit = task.value.meta.createdAt.advanced(by: Self.surveyPatience)
            guard turn.time < limit else {
                return .wait(.waitsForHome, "asking the nodes for their volumes")
            }
            turn.wait(until: limit)
            return .nextTurn
        }
        let state = turn.state
        guard !state.volumes.common.silentNodes.isEmpty else { return nil }
        let new = needs.filter { $0.use == nil }.map(\.mount).filter { mount in
            guard mount.isOwner, mount.name.isVolumeName else { return false }
            return mount.isPinned
                || peers(of: user, mounting: [mount], &turn).contains {
                    $0.mount(mount.name, inSlot: 1)?.isPinned == true
                }
        }
        guard let name = new.first?.name else { return nil }
        let judge = PlacementCheck(user.service.value.spec)
        let silent = state.volumes.common.silentNodes.compactMap(state.node).filter(judge.fits)
        let advice =
            "to choose a node yourself, run 'waggle volume move --no-copy \(state.name(of: task.value.serviceSlot)) NODE'"
        if let node = silent.first(where: \.reportsVolumes) {
            return .wait(
                .waitsForHome,
                "\(node.callName) has not said whether it has the volume \(name); \(advice)"
            )
        }
        guard let first = new.first(where: { !state.hasHome($0, for: user) }) else { return nil }
        for node in silent where node.spec.availability == .active && !state.hasReturned(node) {
            guard let limit = node.awaySince?.advanced(by: Self.awayPatience), turn.time < limit
            else { continue }
            turn.wait(until: limit)
            let why = node.status.state == .down ? "is down" : "cannot run tasks"
            return .wait(
                .waitsForHome,
                "\(node.callName) \(why), and may have the volume \(first.name); waiting until it has been away for ten minutes; \(advice)"
            )
        }
        return nil
    }

    /// Lets one service decide about a volume in each turn, so that the next one sees the result.
    func claim(
        _ mounts: [DataMount],
        for task: Shared<SwarmTask>,
        _ verdict: Verdict,
        _ turn: inout Turn
    ) -> Verdict {
        switch verdict {
        case .wait, .nextTurn: return verdict
        case .place, .anyNode: break
        }
        for mount in mounts
        where turn.volumes.claimed[mount.name] ?? task.value.service != task.value.service {
            return .nextTurn
        }
        // A task that fits nowhere holds up no other.
        if case .anyNode = verdict, task.value.reason?.code == .noNodeFits { return verdict }
        for mount in mounts where mount.name.isVolumeName {
            turn.volumes.claimed[mount.name] = task.value.service
        }
        return verdict
    }

    /// The other services that mount one of these volumes.
    func peers(
        of user: VolumeUser,
        mounting mounts: [DataMount],
        _ turn: inout Turn
    ) -> [VolumeUser] {
        if turn.volumes.users == nil { turn.volumes.users = turn.state.users(isGlobal: false) }
        return mounts.flatMap { turn.volumes.users?[$0.name] ?? [] }.filter { $0.name != user.name }
    }

    /// The nodes on which other services' users of the same data run now.
    private func companions(
        _ needs: [DataNeed],
        onlyWriters: Bool,
        _ request: inout VolumeRequest,
        _ turn: borrowing Turn
    ) -> [NodeID] {
        var found: [NodeID] = []
        for need in needs
        where need.places.count == 1 && overview(of: need.mount, &request, turn).isShared {
            for use in turn.state.volumes.uses(of: need.mount.name, on: need.places[0], limit: 1)
            where use.slot.service != request.user.name && (use.isWriter || !onlyWriters) {
                if let task = turn.state.task(use.task), task.isStanding, let node = task.node {
                    found.append(node)
                }
            }
        }
        return found
    }

    /// Sends a task to the writer of its volume while that has failed over.
    func joinWriter(
        _ task: Shared<SwarmTask>,
        _ needs: [DataNeed],
        _ request: inout VolumeRequest,
        _ turn: inout Turn
    ) -> Verdict? {
        let writers = companions(needs, onlyWriters: true, &request, turn)
        guard let id = writers.first, Set(writers).isDisjoint(with: needs.flatMap(\.places)),
            let node = nodes.place(of: id), fits(task, on: node, request),
            obstacle(to: task, needs, on: id, &request, &turn) == nil
        else { return nil }
        return .place(node)
    }

    /// Chooses a node for a task that has no data, or cannot get to it.
    func verdictElsewhere(
        for task: Shared<SwarmTask>,
        _ needs: [DataNeed],
        _ uses: [VolumeUse],
        _ request: inout VolumeRequest,
        _ turn: inout Turn
    ) -> Verdict {
        var (barred, wishes) = ([Int: Verdict](), [[NodeID]]())
        var checked: Set<NodeID> = []
        wishes.append(companions(needs, onlyWriters: false, &request, turn))
        for need in needs {
            let overview = overview(of: need.mount, &request, turn)
            for id in overview.doubtful + twins(need.mount, &request, &turn).keys.sorted()
            where checked.insert(id).inserted {
                if let node = nodes.place(of: id) {
                    barred[node] = obstacle(to: task, needs, on: id, &request, &turn)
                }
            }
            if !need.places.isEmpty { wishes.append(need.places) }
            if !overview.remote.isEmpty { wishes.append(overview.remote) }
        }
        let unused = needs.filter { $0.places.isEmpty && $0.mount.isOwner }.flatMap {
            self.unused($0.mount, &request, turn)
        }
        let filled = unused.filter { !$0.isEmpty }
        lazy var fitting = nodes.order.filter { [request] in fits(task, on: $0, request) }
        var (judges, group) = ([PlacementCheck](), VolumeGroup())
        if request.user.isSingle {
            if needs.contains(where: { $0.mount.isOwner && $0.mount.name.isVolumeName }),
                needs.allSatisfy(\.places.isEmpty)
            {
                if fitting.count > 1, awaitsDeploy(request.user, &turn) { return .nextTurn }
                guard let found = self.group(of: task, request.user, &turn) else {
                    return .nextTurn
                }
                group = found
            }
            judges = peers(of: request.user, mounting: needs.map(\.mount), &turn).map {
                PlacementCheck($0.service.value.spec)
            }
        }
        // A changed mount stays beside the slot's earlier volumes, unless another service needs it elsewhere.
        wishes += [
            filled.map(\.node), group.nodes,
            request.containerNode.map { [nodes.loads[$0].node.id] } ?? [],
            uses.filter { !$0.name.isPath || $0.data != 0 }.map { $0.awayOn ?? $0.node },
        ]
        if request.user.isSingle { wishes += [firstHome(of: request.user), unused.map(\.node)] }
        wishes.removeAll(where: \.isEmpty)
        if wishes.isEmpty, barred.isEmpty, judges.isEmpty { return .anyNode }
        var allowed = fitting.filter { barred[$0] == nil }
        func prefer(_ holds: (NodeLoad) -> Bool) {
            let fewer = allowed.filter { holds(nodes.loads[$0]) }
            if !fewer.isEmpty { allowed = fewer }
        }
        for judge in judges { prefer { judge.fits($0.node.value) } }
        if !group.services.isEmpty, group.nodes.isEmpty, allowed.count > 1 {
            prefer { group.fits($0, beside: task) }
        }
        for wish in wishes { prefer { wish.contains($0.node.id) } }
        guard let node = best(of: allowed, for: task, request) else {
            return fitting.first.flatMap { barred[$0] } ?? .anyNode
        }
        let id = nodes.loads[node].node.id
        let isPinned = needs.contains { $0.mount.isPinned && !$0.mount.isDefaultFolder }
        if let record = filled.first(where: {
            isPinned || (request.user.failsOver ? $0.hasLabelPin : !$0.pins.isEmpty)
        }),
            !filled.contains(where: { $0.node == id })
        {
            return Self.waiting(
                for: [record],
                "that node cannot take the task; to start without that data, run 'waggle volume move --no-copy \(turn.state.name(of: task.value.serviceSlot)) NODE'"
            )
        }
        if allowed.count == fitting.count, filled.isEmpty { return .anyNode }
        // Scaling down keeps the first slot, so that one gets the data.
        if task.value.slot > 1, filled.contains(where: { $0.node == id && !$0.pins.isEmpty }),
            turn.state.tasks(of: request.user.service.value.id, slot: 1).contains(where: {
                $0.isStanding && $0.node == nil
            })
        {
            return .nextTurn
        }
        for need in needs {
            request.overviews[need.mount.name]?.unused?.removeAll { $0.node == id }
        }
        return .place(node)
    }

    /// A project's new volumes begin on the node that deploys it, so that it needs only one machine.
    private func firstHome(of user: VolumeUser) -> [NodeID] {
        let spec = user.service.value.spec
        guard spec.task.placement?.spreadOver.isEmpty != false,
            let node = spec.annotations.projectNode
        else { return [] }
        return [node]
    }

    /// The volumes with this name that no slot uses, on nodes that the constraints allow.
    private func unused(
        _ mount: DataMount,
        _ request: inout VolumeRequest,
        _ turn: borrowing Turn
    ) -> [VolumeRecord] {
        guard mount.name.isVolumeName else { return [] }
        if let known = request.overviews[mount.name]?.unused { return known }
        let (judge, state) = (PlacementCheck(request.user.service.value.spec), turn.state)
        let records = state.volumes.records(of: mount.name).filter { record in
            record.mark.kind == .current && !record.isMissing
                && state.volumes.uses(of: mount.name, on: record.node, limit: 1).allSatisfy {
                    $0.data == 0
                }
                && state.node(record.node).map(judge.fits) == true
        }
        request.overviews[mount.name]?.unused = records
        return records
    }

    private func awaitsDeploy(_ user: VolumeUser, _ turn: inout Turn) -> Bool {
        let service = user.service.value
        guard service.spec.annotations.stack != "", service.history?.isFinished != true,
            turn.time < service.meta.createdAt.endOfDeploy(after: turn.time)
        else { return false }
        let deploy = turn.lastDeploy(of: service.spec.annotations.stack)
        let last = deploy?.start == service.history?.firstDeploy ? deploy?.last : nil
        let limit = service.meta.createdAt.endOfDeploy(
            after: last ?? service.meta.createdAt,
            quietSeconds: Self.deploySeconds
        )
        if turn.time < limit { turn.wait(until: limit) }
        return turn.time < limit
    }
}

extension Scheduler.Turn {
    mutating func lastDeploy(of stack: String) -> (start: Timestamp, last: Timestamp)? {
        if let known = volumes.deploys[stack] { return known }
        let deploy = state.lastDeploy(of: stack)
        volumes.deploys[stack] = .some(deploy)
        return deploy
    }
}

extension ClusterState {
    /// The global services or the others, by the volumes of their first slots.
    func users(isGlobal: Bool) -> [String: [VolumeUser]] {
        var all: [String: [VolumeUser]] = [:]
        for (_, service) in services
        where service.value.template.value.hasMounts && !service.value.isPendingDelete
            && (service.value.spec.mode?.isByNode == true) == isGlobal
        {
            let user = VolumeUser(service, in: self)
            for mount in user.mounts(inSlot: isGlobal ? 0 : 1) where mount.name.isVolumeName {
                all[mount.name, default: []].append(user)
            }
        }
        return all
    }

    /// Whether a task has been placed on the data that a service means by a name.
    fileprivate func hasHome(_ mount: DataMount, for user: VolumeUser) -> Bool {
        !volumes.uses(of: mount.name, by: user.name).isEmpty
            || places(of: mount, inSlot: 1, nil, user).contains { node in
                volumes[mount.name, node]?.globalWriters.isEmpty == false
                    || !volumes.uses(of: mount.name, on: node, limit: 1).isEmpty
            }
    }

    /// Whether the machine of a node that is down has joined again.
    fileprivate func hasReturned(_ node: Node) -> Bool {
        node.status.state == .down
            && nodes.contains {
                $0.value.value.hostname == node.hostname
                    && $0.value.value.meta.createdAt > node.meta.createdAt
            }
    }
}
