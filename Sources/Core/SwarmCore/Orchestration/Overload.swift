import Base

/// Finds the tasks that must leave a node whose resources are below the reservations on it.
///
/// The scheduler never overloads a node; this happens when a machine has become smaller. The
/// newest tasks leave first, and every leader picks the same ones.
enum Overload {
    static func surplus(on id: NodeID, in state: ClusterState) -> [TaskID] {
        guard let resources = state.find(id)?.value.description?.resources else { return [] }
        let tasks = (state.nodeTasks[id]?.tasks ?? IDSet()).compactMap { state.find($0.key) }
            // A task that waits for its node holds nothing there yet, so no task leaves for it.
            .filter { $0.value.isStanding && $0.value.observed >= .assigned }
            .sorted { $0.value.isBefore($1.value, byNode: false) }
        var room = resources.amounts
        return tasks.compactMap { task in
            let wanted = task.value.template.value.spec.resources?.reservations?.amounts
            guard let wanted else { return nil }
            if wanted.allSatisfy({ $0.value <= room[$0.key] ?? 0 }) {
                for (kind, amount) in wanted { _ = room.modify(kind) { $0 -= amount } }
                return nil
            }
            return task.value.id
        }
    }
}

extension Resources {
    /// The amount of each kind of resource; each named one counts as one.
    fileprivate var amounts: SortedMap<String, Int64> {
        var amounts: SortedMap<String, Int64> = SortedMap()
        if nanoCPUs > 0 { amounts["/cpu"] = nanoCPUs }
        if memoryBytes > 0 { amounts["/memory"] = memoryBytes }
        for resource in generic {
            switch resource {
            case .named(let kind, _): amounts[kind] = (amounts[kind] ?? 0) + 1
            case .discrete(let kind, let value): amounts[kind] = (amounts[kind] ?? 0) + value
            }
        }
        return amounts
    }
}
