import Base

/// One service's view of the candidates while its tasks are placed.
///
/// The stored keys are never higher than the true ones for this service, since its own tasks and
/// failures only add to them. So the winner's key is checked before the node is taken; if it is
/// too low, it is corrected and the tournament runs again.
extension PlacementPool {
    /// Properties of a service that affect its placement, besides its tasks on each node.
    struct View: Sendable {
        /// Nodes to avoid, with the number of recent failures on each.
        var avoided: [(place: Int, failures: Int)] = []
        /// The maximum number of the service's tasks on a node; 0 for no limit.
        var replicasMax: UInt64 = 0
        /// The tasks on each node that an update is replacing; they do not count for the spread.
        var replaced = TaskCounts()
        /// Breaks ties.
        var salt: UInt64 = 0
    }

    private var hasBranches: Bool { branches.count > 1 }

    /// Adds the service's tasks to the branches, including those on nodes that do not fit.
    mutating func begin(_ view: View, _ tasks: TaskCounts) {
        if !hasBranches { return }
        tasks.forEach { place, count in
            var branch: Int? = home(of: position(of: place))
            while let number = branch {
                branches[number].tasks += UInt64(count - view.replaced[place])
                branch = branches[number].parent
            }
        }
        settleBranches()
    }

    /// Writes the keys of nodes with replaced tasks, which alone may be lower than the stored ones.
    mutating func discount(_ view: View, _ tasks: TaskCounts, _ nodes: NodeTable) {
        view.replaced.forEach { place, _ in
            let position = position(of: place)
            borrowed.append(Int32(position))
            set(key(at: position, view, tasks, nodes), at: position)
        }
    }

    /// Reverts what `begin` and `place` wrote.
    ///
    /// No other load may have changed since `begin`.
    mutating func end(_ nodes: NodeTable) {
        for position in borrowed { refresh(Int(position), nodes) }
        borrowed = []
        read = nodes.logEnd
        if !hasBranches { return }
        for branch in branches.indices { branches[branch].tasks = 0 }
        settleBranches()
    }

    /// Returns the position of the best node; nil if no node fits.
    ///
    /// `isOneOfFew`: so few tasks are to be placed that one scan of all nodes is cheaper than
    /// correcting the keys of all nodes that have tasks of the service.
    mutating func best(
        _ view: View,
        _ tasks: TaskCounts,
        _ nodes: NodeTable,
        isOneOfFew: Bool,
        _ generator: inout SeededGenerator
    ) -> Int? {
        var corrections = 0
        var salt = view.salt
        while let position = winner(salt, &generator) {
            let home = home(of: position)
            let key = key(at: position, view, tasks, nodes)
            if key == branches[home].race[position - branches[home].start] { return position }
            borrowed.append(Int32(position))
            set(key, at: position)
            corrections += 1
            // The next winner with the same salt would probably need a correction too.
            salt = salt &* 0x9e37_79b9_7f4a_7c15 &+ 1
            if isOneOfFew, corrections == Self.correctionsMax, needs.strategy != .random,
                let best = scan(home, view, tasks, nodes)
            {
                return best
            }
        }
        return nil
    }

    private static let correctionsMax = 8

    /// Returns the best node of one branch; nil if none fits.
    private func scan(
        _ branch: Int,
        _ view: View,
        _ tasks: TaskCounts,
        _ nodes: NodeTable
    ) -> Int? {
        let count = branches[branch].race.count
        let start = branches[branch].start
        // The start of the scan breaks ties.
        let first = Int(view.salt % UInt64(count))
        var least = WinnerTree.out
        var best: Int?
        for step in 0..<count {
            let position = start + (first + step < count ? first + step : first + step - count)
            let key = key(at: position, view, tasks, nodes)
            if key < least {
                least = key
                best = position
            }
        }
        return best
    }

    /// Counts a task that the loads and `tasks` include already.
    mutating func place(at position: Int, _ view: View, _ tasks: TaskCounts, _ nodes: NodeTable) {
        borrowed.append(Int32(position))
        judge(position, nodes)
        if hasBranches {
            var branch: Int? = home(of: position)
            while let number = branch {
                branches[number].tasks += 1
                branch = branches[number].parent
            }
        }
        set(key(at: position, view, tasks, nodes), at: position)
    }

    private func winner(_ salt: UInt64, _ generator: inout SeededGenerator) -> Int? {
        var branch = 0
        while !branches[branch].hasNodes {
            guard let player = branches[branch].race.winner(salt) else { return nil }
            branch = branches[branch].start + player
        }
        let player =
            needs.strategy == .random
            ? branches[branch].race.random(using: &generator) : branches[branch].race.winner(salt)
        return player.map { branches[branch].start + $0 }
    }

    private func key(
        at position: Int,
        _ view: View,
        _ tasks: TaskCounts,
        _ nodes: NodeTable
    ) -> UInt64 {
        let place = Int(places[position])
        let count = tasks[place]
        let isFull = view.replicasMax > 0 && UInt64(count) >= view.replicasMax
        if isFull || !fits(position) { return WinnerTree.out }
        let failures =
            view.avoided.isEmpty
            ? 0 : view.avoided.first { $0.place == place }?.failures ?? 0
        var figures = nodes.loads[place].figures
        figures.tasks -= view.replaced[place]
        return PlacementKey.key(
            figures,
            needs,
            serviceTasks: count - view.replaced[place],
            failures: failures
        )
    }
}
