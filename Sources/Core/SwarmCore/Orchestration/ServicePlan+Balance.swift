/// Moves tasks to newer nodes: on request, or automatically if labels allow it.
///
/// The label `waggle.rebalance` on a service, or else on the cluster, is the percentage of a
/// service's tasks that may move in an hour. A move works like an update: the new task gets ready
/// first.
extension ServicePlan {
    static let rebalanceLabel = "waggle.rebalance"
    /// How long a node must be ready before tasks move to it automatically.
    static let settledAfter = Duration.seconds(300)
    static let hour = Duration.seconds(3600)

    private var share: Int {
        let label =
            service.spec.annotations.labels[Self.rebalanceLabel]
            ?? state.cluster?.value.spec.annotations.labels[Self.rebalanceLabel] ?? ""
        let digits = label.hasSuffix("%") ? String(label.dropLast()) : label
        return min(max(Int(digits) ?? 0, 0), 100)
    }

    mutating func rebalance(_ places: [TaskSlot]) {
        let request = service.rebalancesSince
        guard request != nil || share > 0 else { return }
        if request == nil { wait(until: time.advanced(by: Self.settledAfter)) }
        guard commands.isEmpty, progress.open == 0 else { return }
        let since = request ?? time.advanced(by: .zero - Self.hour)
        let moves = places.flatMap(\.tasks).map(\.value).filter {
            $0.cause == .rebalanced && $0.meta.createdAt >= since
        }
        // Limits the number of moves, in case the nodes that should take the tasks cannot.
        let movesMax = request == nil ? max(1, places.count * share / 100) : places.count
        guard places.allSatisfy({ $0.standing.count == 1 }) else { return }
        if let place = moves.count < movesMax && !keepsData
            ? nextToMove(places, isAsked: request != nil) : nil
        {
            create(place, .rebalanced, desired: startsFirst(.rebalanced) ? goal : .ready)
        } else if request != nil {
            evenOutNodes(places, mayMove: moves.count < movesMax)
        }
    }

    /// Ends the request once no task can go to a node with fewer tasks in all.
    private mutating func evenOutNodes(_ places: [TaskSlot], mayMove: Bool) {
        let plan = Rebalance(state)
        let isPatient = time < (service.rebalancesSince ?? .zero).advanced(by: Self.hour)
        if mayMove, isPatient, plan.isMoving { return wait(until: time.advanced(by: 1)) }
        guard mayMove, isPatient, let move = plan.nextBetweenServices else {
            return propose(.rebalance(service.id, isWanted: false))
        }
        guard move.service == service.name,
            let place = places.first(where: { $0.slot == move.slot })
        else { return wait(until: time.advanced(by: 1)) }
        create(place, .rebalanced, desired: startsFirst(.rebalanced) ? goal : .ready)
    }

    /// The last slot on the node with the most tasks, if another node has at least two fewer.
    private func nextToMove(_ places: [TaskSlot], isAsked: Bool) -> TaskSlot? {
        var counts: SortedMap<NodeID, Int> = SortedMap()
        for (id, node) in state.nodes where judge.takes(node.value) {
            let isSettled = node.value.stateSince.advanced(by: Self.settledAfter) <= time
            if isAsked || isSettled { counts[id] = 0 }
        }
        for place in places {
            guard let node = place.standing.last?.value.node else { continue }
            _ = counts.modify(node) { $0 += 1 }
        }
        guard let least = counts.map(\.value).min(),
            let fullest = counts.max(by: { $0.value < $1.value }), fullest.value > least + 1
        else { return nil }
        return places.last { $0.standing.last?.value.node == fullest.key }
    }
}
