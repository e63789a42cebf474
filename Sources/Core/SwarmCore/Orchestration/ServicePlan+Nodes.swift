/// Global services: one task on each node that satisfies the constraints.
extension ServicePlan {
    mutating func planNodes(_ places: [TaskSlot]) {
        if !rule.isJob {
            measure(
                places.filter {
                    $0.node.flatMap { state.find($0) }.map { isServed($0.value) } ?? false
                }
            )
        }
        var rest = places[...]
        for (id, node) in state.nodes where !isFull {
            // Both lists are in the order of nodes, so slots before this node belong to removed
            // nodes.
            while let place = rest.first, place.node ?? .none < id {
                for row in place.tasks { remove(row) }
                rest.removeFirst()
            }
            var place = TaskSlot(slot: 0, node: id, tasks: [])
            if let first = rest.first, first.node == id {
                place = ofThisRun(first)
                rest.removeFirst()
            }
            plan(place, on: node.value)
        }
        if isFull { return }
        for place in rest { for row in place.tasks { remove(row) } }
    }

    private mutating func plan(_ place: TaskSlot, on node: Node) {
        // A node that is down keeps its tasks for when it comes back.
        if node.status.state == .down || state.isUnidentified(node) { return }
        switch node.spec.availability {
        case .drain: vacate(place)
        case .pause: if rule.isJob { vacate(place) } else { goOn(place) }
        case .active:
            if !judge.fits(node) {
                vacate(place)
            } else if place.tasks.isEmpty {
                if !state.hasEndedBeforeTakeOver(service) { create(place, .wanted) }
            } else {
                settle(place)
            }
        }
    }

    /// Whether updates reach the node's task: not if the node is down or paused, or the task must
    /// leave.
    private func isServed(_ node: Node) -> Bool {
        node.status.state != .down && node.spec.availability == .active && judge.fits(node)
    }

    private mutating func vacate(_ place: TaskSlot) {
        for row in place.standing { stop(row) }
    }
}
