/// Replicated services: a fixed number of slots.
extension ServicePlan {
    /// A service gets no further slots while this many of its tasks do not run yet.
    ///
    /// Otherwise a huge service would fill the queues of managers and nodes for all others.
    static let startingMax = 10_000

    mutating func planSlots(_ places: [TaskSlot], _ replicas: UInt64) {
        let wanted = Int(clamping: replicas)
        var kept = places
        if places.count > wanted {
            let surplus = surplus(places.count - wanted, of: places)
            kept = places.filter { !surplus.contains($0.slot) }
            for place in places where surplus.contains(place.slot) && !isFull {
                for row in place.tasks { remove(row) }
            }
        }
        measure(kept)
        for place in kept where !isFull { settle(place) }
        addSlots(wanted - kept.count, beside: kept)
        rebalance(kept)
    }

    /// Creates tasks in the lowest free slots, from 1 on; those of an imported service come first.
    mutating func addSlots(_ count: Int, beside places: [TaskSlot]) {
        if count <= 0 { return }
        let starting = places.count { place in
            place.tasks.last.map { $0.value.isStanding && $0.value.observed < .running } ?? false
        }
        var missing = min(count, Self.startingMax - starting)
        var (slot, taken) = (UInt64(0), places.map(\.slot)[...])
        // Their numbers may have gaps, and may be part of the names of volumes.
        let imported = state.volumes.slots(of: service.name).filter {
            $0.value.contains(where: \.value.awaitsFirstStart)
        }
        if !imported.isEmpty {
            let used = Set(taken)
            for (slot, _) in imported where missing > 0 && !isFull && !used.contains(slot) {
                create(TaskSlot(slot: slot, node: nil, tasks: []), .wanted)
                taken.append(slot)
                missing -= 1
            }
            taken.sort()
        }
        while missing > 0, !isFull {
            slot += 1
            if taken.first == slot {
                taken.removeFirst()
                continue
            }
            create(TaskSlot(slot: slot, node: nil, tasks: []), .wanted)
            missing -= 1
        }
    }

    /// Picks the slots to remove: first those without active tasks, then those on the nodes with
    /// the most tasks.
    private func surplus(_ count: Int, of places: [TaskSlot]) -> Set<UInt64> {
        // A new deploy begins with the lowest slots, and has to find the data that was in use.
        if keepsData { return Set(places.suffix(count).map(\.slot)) }
        let ended = places.filter(\.standing.isEmpty).suffix(count).map(\.slot)
        let tasks = places.compactMap { place in
            let standing = place.standing
            return (standing.last { $0.value.observed == .running } ?? standing.last)?.value
        }
        let others = ScaleDown.surplus(
            count - ended.count,
            of: tasks,
            spreadOver: service.spec.task.placement?.spreadOver ?? [],
            in: state
        )
        return Set(ended + tasks.filter { others.contains($0.id) }.map(\.slot))
    }
}
