/// Places the tasks whose volumes are new, and those that fail over.
extension DataPlacer {
    /// After this, a task that waits for the nodes' reports says so.
    private static let surveyPatience = Duration.seconds(1)
    /// The services of a stack arrive one by one, and a later one may have constraints.
    private static let deployPatience = Duration.seconds(2)

    /// What one turn has found out about volumes.
    struct VolumeNotes {
        /// The services whose tasks were looked at.
        var prepared: Set<ServiceID> = []
        /// The service that decides in this turn where each volume is used.
        var claimed: [String: ServiceID] = [:]
        /// The services by the volumes of their first slots; nil until it is needed.
        var users: [String: [VolumeUser]]?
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
                || overview.isShared && record.wasPinned
            {
                overview.doubtful.append(record.node)
            }
        }
        request.overviews[mount.name] = overview
        return overview
    }

    /// Holds a first task until the live nodes have said which volumes they have.
    func awaitSurvey(_ task: Shared<SwarmTask>, _ needs: [DataNeed], _ turn: inout Turn) -> Verdict?
    {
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
        guard !turn.state.volumes.common.silentNodes.isEmpty,
            let need = needs.first(where: {
                $0.mount.isPinned && $0.use == nil && $0.mount.name.isVolumeName
            }),
            let judge = task.value.service.flatMap(turn.state.service).map({
                PlacementCheck($0.spec)
            }),
            let silent = turn.state.volumes.common.silentNodes.compactMap(turn.state.node).first(
                where: { $0.reportsVolumes && judge.fits($0) })
        else { return nil }
        return .wait(
            .waitsForHome,
            "\(silent.callName) has not said whether it has the volume \(need.mount.name); to choose a node yourself, run 'waggle volume move --no-copy \(turn.state.name(of: task.value.serviceSlot)) NODE'"
        )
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
        if turn.volumes.users == nil {
            var all: [String: [VolumeUser]] = [:]
            for (_, service) in turn.state.services
            where service.value.template.value.hasMounts && !service.value.isPendingDelete {
                let other = VolumeUser(service, in: turn.state)
                for mount in other.mounts(inSlot: 1)
                where mount.name.isVolumeName && !other.isGlobal {
                    all[mount.name, default: []].append(other)
                }
            }
            turn.volumes.users = all
        }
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
        _ turn: borrowing Turn
    ) -> Verdict? {
        let writers = companions(needs, onlyWriters: true, &request, turn)
        guard let id = writers.first, Set(writers).isDisjoint(with: needs.flatMap(\.places)),
            let node = nodes.place(of: id), fits(task, on: node, request),
            obstacle(to: task, needs, on: id, &request, turn) == nil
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
            for id in overview.doubtful where checked.insert(id).inserted {
                if let node = nodes.place(of: id) {
                    barred[node] = obstacle(to: task, needs, on: id, &request, turn)
                }
            }
            if !need.places.isEmpty { wishes.append(need.places) }
            if !overview.remote.isEmpty { wishes.append(overview.remote) }
        }
        let unused = needs.filter { $0.places.isEmpty && $0.mount.isOwner }.flatMap {
            self.unused($0.mount, &request, turn)
        }
        let filled = unused.filter { !$0.isEmpty }
        // A changed mount stays beside the slot's earlier volumes.
        wishes += [
            filled.map(\.node), uses.map { $0.awayOn ?? $0.node },
            request.user.isSingle ? unused.map(\.node) : [],
        ]
        wishes.removeAll(where: \.isEmpty)
        var peers: [PlacementCheck] = []
        if request.user.isSingle {
            if needs.contains(where: { $0.mount.isOwner && $0.mount.name.isVolumeName }),
                needs.allSatisfy(\.places.isEmpty), awaitsDeploy(request.user, &turn)
            {
                return .nextTurn
            }
            peers = self.peers(of: request.user, mounting: needs.map(\.mount), &turn).map {
                PlacementCheck($0.service.value.spec)
            }
        }
        if wishes.isEmpty, barred.isEmpty, peers.isEmpty { return .anyNode }
        let fitting = nodes.order.filter { fits(task, on: $0, request) }
        var allowed = fitting.filter { barred[$0] == nil }
        func prefer(_ holds: (Node) -> Bool) {
            let fewer = allowed.filter { holds(nodes.loads[$0].node.value) }
            if !fewer.isEmpty { allowed = fewer }
        }
        for peer in peers { prefer(peer.fits) }
        for wish in wishes { prefer { wish.contains($0.id) } }
        guard let node = best(of: allowed, for: task, request) else {
            return fitting.first.flatMap { barred[$0] } ?? .anyNode
        }
        let id = nodes.loads[node].node.id
        if let record = filled.first, needs.contains(where: \.mount.isPinned),
            !filled.contains(where: { $0.node == id })
        {
            return Self.waiting(
                for: [record],
                "that node cannot take the task; to start without that data, run 'waggle volume move --no-copy \(turn.state.name(of: task.value.serviceSlot)) NODE'"
            )
        }
        if allowed.count == fitting.count, filled.isEmpty { return .anyNode }
        for need in needs {
            request.overviews[need.mount.name]?.unused?.removeAll { $0.node == id }
        }
        return .place(node)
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
        let limit = service.meta.createdAt.advanced(by: Self.deployPatience)
        guard turn.time < limit, service.spec.annotations.stack != "", nodes.order.count > 1,
            service.spec.task.placement?.constraints.isEmpty != false
        else { return false }
        turn.wait(until: limit)
        return true
    }
}
