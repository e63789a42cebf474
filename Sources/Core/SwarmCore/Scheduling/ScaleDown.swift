import Base

/// Chooses the tasks to remove when a service has too many, in the reverse order of placement.
///
/// Each step takes a task from the branch with the most tasks, and in it from the node with the
/// most: first a task that does not run yet, then the one in the highest slot. So the rest is as
/// even as spreading makes it, preferences included. Tasks without a node are removed first.
package enum ScaleDown {
    /// Returns `count` of `tasks`, each of which represents its slot.
    ///
    /// `spreadOver`: the labels of the service's placement preferences, outermost first.
    package static func surplus(
        _ count: Int,
        of tasks: [SwarmTask],
        spreadOver preferences: [String],
        in state: ClusterState
    ) -> [TaskID] {
        let sources = preferences.map { LabelSource($0) }
        let candidates = tasks.map { task in
            let node = task.node.flatMap { state.find($0) }
            let values = sources.map { source in node.map { source.value(of: $0.value) } ?? "" }
            return Candidate(
                path: values + [task.node?.description ?? ""],
                order: (task.observed == .running ? 0 : 1) << 40 | min(task.slot, 1 << 40 - 1),
                task: task.id
            )
        }
        let homeless = candidates.filter { $0.path.last == "" }.sorted { $0.order > $1.order }
        var surplus = homeless.prefix(max(0, count)).map(\.task)
        let placed = candidates.filter { $0.path.last != "" }.sorted()
        give(min(placed.count, max(0, count) - surplus.count), placed[...], level: 0, to: &surplus)
        return surplus
    }

    private struct Candidate: Comparable {
        /// The values of the labels, then the node.
        let path: [String]
        /// The task with the highest order is removed first.
        let order: UInt64
        let task: TaskID

        static func < (left: Candidate, right: Candidate) -> Bool {
            if left.path != right.path { return left.path.lexicographicallyPrecedes(right.path) }
            return left.order == right.order ? left.task < right.task : left.order < right.order
        }
    }

    /// Takes `count` tasks from a branch, whose tasks are adjacent.
    private static func give(
        _ count: Int,
        _ branch: ArraySlice<Candidate>,
        level: Int,
        to surplus: inout [TaskID]
    ) {
        guard count > 0, let first = branch.first else { return }
        if level == first.path.count {
            surplus += branch.suffix(count).reversed().map(\.task)
            return
        }
        let parts = split(branch, by: level)
        var left = parts.map(\.count)
        /// Ranks the branch with the most tasks first; ties go to the one with the next task to
        /// remove.
        func key(_ part: Int) -> UInt64 {
            if left[part] == 0 { return WinnerTree.out }
            let isNode = level + 1 == first.path.count
            let next =
                isNode ? parts[part].prefix(left[part]).last?.order : parts[part].map(\.order).max()
            let count = UInt64(min(left[part], 1 << 22 - 1))
            return (1 << 22 - count) << 41 | (1 << 41 - 1 - (next ?? 0))
        }
        var race = WinnerTree(count: parts.count, key: key)
        for _ in 0..<count {
            guard let fullest = race.winner(0) else { break }
            left[fullest] -= 1
            race[fullest] = key(fullest)
        }
        for (part, left) in zip(parts, left) {
            give(part.count - left, part, level: level + 1, to: &surplus)
        }
    }

    /// Tasks with the same value at that level are adjacent already.
    private static func split(
        _ branch: ArraySlice<Candidate>,
        by level: Int
    ) -> [ArraySlice<Candidate>] {
        var parts: [ArraySlice<Candidate>] = []
        var first = branch.startIndex
        for place in branch.indices where branch[place].path[level] != branch[first].path[level] {
            parts.append(branch[first..<place])
            first = place
        }
        parts.append(branch[first...])
        return parts
    }
}
