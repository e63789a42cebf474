/// Assigns waiting tasks to nodes.
///
///     waiting tasks -> filters (can it run there?) -> strategy (best node) -> assign or explain
///
/// The longest-waiting service comes first. Tasks of one service version are placed together,
/// because they have the same needs. Candidate nodes are kept ranked (`PlacementPool`), so a task
/// costs no scan over nodes. Tasks created with a node are only checked against the filters.
/// Running tasks never move.
///
/// The scheduler keeps a copy of the relevant state, which `note` updates; it always equals a new
/// one. During a turn it counts its own assignments, and reverts them at the end, because the
/// proposal may still be rejected.
package struct Scheduler: Sendable {
    var nodes = NodeTable()
    var services = ServiceTable()
    /// Services with waiting tasks, the longest-waiting first.
    var queue: SortedSet<Pair<Timestamp, ServiceID>> = SortedSet()
    /// Those of them whose tasks have mounts, or containers of earlier tasks.
    var mounting: SortedSet<ServiceID> = SortedSet()
    /// Tasks without a node that are to stop.
    var ending: SortedSet<TaskID> = SortedSet()
    /// The default strategy, for services that select none.
    var strategy = PlacementStrategy.spread
    /// A counter of changes that may let a waiting task run.
    var reliefs = 0
    /// Assignments of the last turn that have not been applied yet.
    var awaited = 0

    var pools: [PlacementPool] = []
    var poolNumbers: [PlacementNeeds: Int] = [:]
    /// The last pool used: most tasks have the same needs as the previous one.
    var lastPool: Int?

    /// When the reason of a waiting task may need an update.
    package internal(set) var nextDue: Timestamp?

    package init(_ state: ClusterState) {
        note(state.cluster)
        for (_, node) in state.nodes { add(node) }
        for (_, service) in state.services { add(service) }
        for (_, task) in state.tasks { add(task) }
    }

    /// Returns assignments, then ends of tasks that need no node any more, and then reasons for
    /// the other waiting tasks.
    ///
    /// `leaving`: tasks that are stopped or removed before these commands apply, and need no node.
    package mutating func proposals(
        for state: ClusterState,
        at time: Timestamp,
        max: Int,
        leaving: Set<TaskID> = []
    ) -> [Command] {
        if max <= 0 { return [] }
        if awaited != 0 {
            // An assignment was rejected, so there is more room than the last turn assumed.
            reliefs += 1
            awaited = 0
        }
        nextDue = nil
        if queue.isEmpty, ending.isEmpty { return [] }
        var turn = Turn(state: state, time: time, max: max, leaving: leaving)
        for (id, _) in ending where !turn.isFull {
            turn.commands.append(
                .end(id, .shutdown, .scheduler, "no longer needed before it was scheduled")
            )
        }
        // The room that a task leaves at its home is for its successor.
        for (id, _) in mounting.prefix(max) where !turn.isFull { prepare(id, &turn) }
        for (key, _) in queue {
            if turn.isFull { break }
            prepare(key.second, &turn)
            place(key.second, &turn)
        }
        explain(&turn)
        takeBack(turn.given)
        awaited = turn.given.count
        nextDue = turn.due
        return turn.commands
    }

    /// Handles the tasks of a service that wait for other services or have a home.
    private mutating func prepare(_ id: ServiceID, _ turn: inout Turn) {
        guard !mounting.isEmpty, mounting.contains(id) else { return hold(id, &turn) }
        guard turn.volumes.prepared.insert(id).inserted else { return }
        hold(id, &turn)
        guard let service = turn.state.find(id),
            let number = services.place(of: id)
        else { return }
        placeAtData(service, number, &turn)
    }

    /// The working data of one call of `proposals`.
    struct Turn {
        let state: ClusterState
        let time: Timestamp
        let max: Int
        let leaving: Set<TaskID>
        var commands: [Command] = []
        var given: [Gift] = []
        /// Tasks that were placed at their homes or beside the ones that they replace, or have to wait.
        var handled: Set<TaskID> = []
        var volumes = DataPlacer.VolumeNotes()
        var refused: [Refused] = []
        var due: Timestamp?

        var isFull: Bool { commands.count >= max }

        func isLeaving(_ task: TaskID) -> Bool { !leaving.isEmpty && leaving.contains(task) }

        func needsNoNode(_ task: TaskID) -> Bool {
            isLeaving(task) || (!handled.isEmpty && handled.contains(task))
        }

        func needs(
            of template: Shared<TaskTemplate>,
            _ strategy: PlacementStrategy
        ) -> PlacementNeeds {
            PlacementNeeds(template, strategy, in: state)
        }

        mutating func wait(until time: Timestamp) { due = Swift.min(due ?? time, time) }
    }

    /// The resources of a task that is assigned in this turn.
    struct Gift {
        let service: Int
        let node: Int
        let weight: TaskWeight
        let claims: [GenericResource]
    }

    /// Tasks of a group without a node: those from `first` on, or those whose own node does not
    /// fit.
    struct Refused {
        let service: Int
        let group: Int
        let first: Int
        /// The candidates, none of which fits; nil if each task has its own node.
        let pool: Int?
        let replicasMax: UInt64
    }
}
