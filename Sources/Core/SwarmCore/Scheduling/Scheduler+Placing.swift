import Base
import DequeModule

/// Assigns waiting tasks to nodes.
extension Scheduler {
    /// A service version avoids a node with this many recent failures.
    ///
    /// SwarmKit requires five. But the state keeps only four past tasks of a slot by default, and
    /// the scheduler knows only the state.
    static let failuresMin = 3
    static let failureSeconds: Int64 = 300
    /// The number of different needs whose candidates are cached.
    static let poolsMax = 64

    mutating func place(_ service: ServiceID, _ turn: inout Turn) {
        guard let number = services.place(of: service) else { return }
        if let rest = services[number].rest, rest.reliefs == reliefs {
            if rest.changes == nodes.changes { return }
            if rest.until > turn.time {
                turn.wait(until: rest.until)
                return
            }
        }
        let groups = services[number].groups
        for (place, group) in groups.enumerated() {
            if turn.isFull { return }
            placeSuccessors(group, of: number, &turn)
            if group.tasks.first?.task.value.node == nil {
                fill(group, place, of: number, &turn)
            } else {
                check(group, place, of: number, &turn)
            }
        }
    }

    // MARK: Tasks without a node

    private mutating func fill(
        _ group: WaitingGroup,
        _ place: Int,
        of service: Int,
        _ turn: inout Turn
    ) {
        guard let first = group.tasks.first?.task else { return }
        let template = first.value.template
        let strategy = services[service].strategy ?? strategy
        let pool = pool(for: turn.needs(of: template, strategy))
        pools[pool].follow(nodes)
        let view = PlacementPool.View(
            avoided: avoided(by: service, group.version, at: turn.time),
            replicasMax: template.value.spec.placement?.replicasMax ?? 0,
            replaced: group.tasks.first?.isSuccessor == true
                ? replaced(of: first.value.service ?? .none, in: turn.state) : TaskCounts(),
            salt: (first.value.service ?? .none).mixed ^ first.value.id.mixed
        )
        let isFew = group.tasks.count * 16 < services[service].tasks.total
        let weight = TaskWeight(template)
        let generic = pools[pool].needs.generic
        var generator = SeededGenerator(seed: 0)
        pools[pool].begin(view, services[service].tasks)
        pools[pool].discount(view, services[service].tasks, nodes)
        for (number, waiting) in group.tasks.enumerated() {
            if turn.isFull { break }
            let id = waiting.task.value.id
            if turn.needsNoNode(id) { continue }
            if strategy == .random { generator = SeededGenerator(seed: id.mixed) }
            let best = pools[pool].best(
                view,
                services[service].tasks,
                nodes,
                isOneOfFew: isFew,
                &generator
            )
            guard let best else {
                turn.refused.append(
                    Refused(
                        service: service,
                        group: place,
                        first: number,
                        pool: pool,
                        replicasMax: view.replicasMax
                    )
                )
                break
            }
            let node = pools[pool].node(at: best)
            let claims = generic.isEmpty ? [] : nodes.loads[node].claim(generic) ?? []
            give(id, Gift(service: service, node: node, weight: weight, claims: claims), &turn)
            pools[pool].place(at: best, view, services[service].tasks, nodes)
        }
        pools[pool].end(nodes)
    }

    /// Counts the tasks of a service that run until their successor in an update takes over.
    private func replaced(of service: ServiceID, in state: ClusterState) -> TaskCounts {
        var counts = TaskCounts()
        for slot in TaskSlot.places(state.sharedTasks(of: service), byNode: false)
        where slot.tasks.count > 1 {
            let standing = slot.standing
            guard standing.last?.value.cause == .updated else { continue }
            for task in standing.dropLast() where task.value.observed >= .assigned {
                if let place = task.value.node.flatMap({ nodes.place(of: $0) }) {
                    counts.add(1, at: place)
                }
            }
        }
        return counts
    }

    /// Returns the candidates for these needs.
    ///
    /// The whole cache is cleared when it is full.
    private mutating func pool(for needs: PlacementNeeds) -> Int {
        if let last = lastPool, pools[last].needs == needs { return last }
        if let number = poolNumbers[needs] {
            lastPool = number
            return number
        }
        if pools.count >= Self.poolsMax {
            pools = []
            poolNumbers = [:]
        }
        lastPool = pools.count
        poolNumbers[needs] = pools.count
        pools.append(PlacementPool(needs))
        return pools.count - 1
    }

    /// Returns the nodes where that version has failed repeatedly within the last five minutes.
    private func avoided(
        by service: Int,
        _ version: Version,
        at time: Timestamp
    ) -> [(place: Int, failures: Int)] {
        if services[service].failures.isEmpty { return [] }
        var counts: [(place: Int, failures: Int)] = []
        for failure in services[service].failures.reversed() {
            if failure.time.advanced(by: Self.failureSeconds) <= time { break }
            guard failure.version == version, let node = nodes.place(of: failure.node) else {
                continue
            }
            if let known = counts.firstIndex(where: { $0.place == node }) {
                counts[known].failures += 1
            } else {
                counts.append((node, 1))
            }
        }
        return counts.filter { $0.failures >= Self.failuresMin }
    }

    // MARK: Tasks with a fixed node

    private mutating func check(
        _ group: WaitingGroup,
        _ place: Int,
        of service: Int,
        _ turn: inout Turn
    ) {
        var template: Shared<TaskTemplate>?
        var filter: NodeFilter?
        var isRefused = false
        for waiting in group.tasks {
            if turn.isFull { return }
            let task = waiting.task.value
            if turn.needsNoNode(task.id) { continue }
            if template !== task.template {
                template = task.template
                filter = NodeFilter(turn.needs(of: task.template, strategy))
            }
            guard let filter, let node = task.node.flatMap({ nodes.place(of: $0) }),
                filter.refusal(of: nodes, at: node) == nil,
                !task.template.value.isFull(services[service].tasks[node])
            else {
                isRefused = true
                continue
            }
            let gift = Gift(
                service: service,
                node: node,
                weight: TaskWeight(task.template),
                claims: nodes.loads[node].claim(filter.needs.generic) ?? []
            )
            give(task.id, gift, &turn)
        }
        if isRefused {
            turn.refused.append(
                Refused(service: service, group: place, first: 0, pool: nil, replicasMax: 0)
            )
        }
    }

    // MARK: Assignments of this turn

    mutating func give(_ task: TaskID, _ gift: Gift, _ turn: inout Turn) {
        turn.commands.append(.assign(task, nodes.loads[gift.node].node.value.id, gift.claims))
        turn.given.append(gift)
        nodes.change(gift.node) { load in
            load.add(gift.weight, claims: gift.claims)
            load.figures.tasks += 1
        }
        services[gift.service].tasks.add(1, at: gift.node)
    }

    mutating func takeBack(_ given: [Gift]) {
        for gift in given {
            nodes.change(gift.node) { load in
                load.remove(gift.weight, claims: gift.claims)
                load.figures.tasks -= 1
            }
            services[gift.service].tasks.add(-1, at: gift.node)
        }
    }
}

extension TaskTemplate {
    /// Whether a node with `count` tasks of the service may not get another one.
    func isFull(_ count: Int) -> Bool {
        let most = spec.placement?.replicasMax ?? 0
        return most > 0 && UInt64(count) >= most
    }
}
