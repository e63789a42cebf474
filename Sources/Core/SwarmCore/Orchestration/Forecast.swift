import Base

/// What a leader would make of a state if every task started at once and never failed.
///
/// It runs the real `Leader` on a copy of the state, in virtual time.
package struct Forecast: Sendable {
    /// A slot of a service, or its place on a node.
    package struct Place: Hashable, Sendable {
        package let service: ServiceID?
        let slot: UInt64
        let node: NodeID?

        /// The place of a task and of its successors.
        package init(_ task: SwarmTask) {
            (service, slot, node) = (task.service, task.slot, task.slot == 0 ? task.node : nil)
        }
    }

    /// Longer than any wait of the leader outside of an update.
    private static let quiet = Duration.seconds(15)
    private static let stepMilliseconds: UInt64 = 5_000
    /// An update of thousands of tasks, one at a time, takes some seconds.
    private static let turnsMax = 30_000

    private var store: ClusterStore
    /// Tasks that never got a node or their build; an update that pauses removes them from the state.
    package private(set) var unplaced: [Place: SwarmTask] = [:]
    /// Whether the leader came to rest within the limit.
    package private(set) var isComplete = false

    /// The state at the end.
    package var state: ClusterState { store.state }

    /// Looks ahead until the tasks of the services for which `matters` is true are at rest.
    package init(_ state: ClusterState, at start: Timestamp, matters: (Service) -> Bool) {
        store = ClusterStore(state)
        let watched = Set(state.allServices.filter(matters).map(\.id))
        let alive = state.allNodes.filter { $0.status.state != .down }.map(\.id)
        var (now, time, changedAt) = (Moment.zero, start, start)
        var leader = Leader(state, time: start, at: now, seed: 1)
        var moving = state.allTasks.filter { Self.next($0) != nil }.map(\.id)
        for _ in 0..<Self.turnsMax {
            var commands = moving.compactMap { report(of: $0, at: time) }
            var isProposal = false
            if case .propose(let proposal, let at)? = leader.next() {
                (commands, time, isProposal) = (proposal + commands, max(time, at), true)
            }
            // The nodes are assumed to have no other volumes than they have reported.
            if commands.isEmpty, let survey = store.state.awaitedSurvey {
                commands = [.changeVolumes(survey)]
            }
            if commands.isEmpty {
                if changedAt.advanced(by: Self.quiet) < time, !isUpdating(watched) {
                    isComplete = true
                    return
                }
                let limit = now.advanced(milliseconds: Self.stepMilliseconds)
                now = max(
                    min(leader.nextWork?.moment ?? limit, limit),
                    now.advanced(milliseconds: 1)
                )
                time = max(time, Timestamp(nanoseconds: start.nanoseconds + Int64(now.nanoseconds)))
                for node in alive { leader.handle(.received(node), at: now) }
                leader.wakeIfDue(at: now)
                continue
            }
            guard let changes = apply(commands, at: time) else { return }
            let tasks = note(changes)
            if tasks.contains(where: { $0.service.map(watched.contains) == true }) {
                changedAt = time
            }
            moving = Set(tasks.map(\.id)).sorted()
            leader.handle(.applied(store.state, changes), at: now)
            if isProposal { leader.handle(.settled, at: now) }
        }
    }

    private func isUpdating(_ services: Set<ServiceID>) -> Bool {
        services.contains { id in
            [.updating, .rollbackStarted].contains(state.find(id)?.value.updateStatus?.state)
        }
    }

    private mutating func apply(_ commands: [Command], at time: Timestamp) -> [Change]? {
        let stamp = Stamp(version: Version(state.applied.raw + 1), time: time)
        return try? store.apply(commands, at: stamp).flatMap { outcome -> [Change] in
            if case .applied(let changes) = outcome { Array(changes) } else { [] }
        }
    }

    /// Returns the tasks that have changed.
    private mutating func note(_ changes: [Change]) -> [SwarmTask] {
        changes.compactMap { change in
            guard case .task(let step) = change.content, let task = step.new?.value else {
                return nil
            }
            if task.observed < .assigned, task.reason != nil, task.desired < .shutdown {
                unplaced[Place(task)] = task
            } else if task.observed == .assigned {
                var waiting = task
                waiting.reason = state.lostBuild(of: task.template.value.spec).map {
                    Reason(.waitsForAgent, "\($0)", since: .zero)
                }
                unplaced[Place(task)] = waiting.reason == nil ? nil : waiting
            }
            return task
        }
    }

    private func report(of id: TaskID, at time: Timestamp) -> Command? {
        guard let task = state.task(id), let node = task.node, let next = Self.next(task),
            state.find(node)?.value.status.state != .down,
            next == .shutdown || task.observed >= .ready
                || state.lostBuild(of: task.template.value.spec) == nil
        else { return nil }
        var status = TaskStatus(state: next, message: "")
        status.time = time
        return .report(id, node, status)
    }

    private static func next(_ task: SwarmTask) -> TaskState? {
        guard task.isLive, task.observed >= .assigned else { return nil }
        if task.desired >= .shutdown { return .shutdown }
        if task.desired == .ready { return task.observed < .ready ? .ready : nil }
        return task.observed < .running ? .running : task.desired == .complete ? .complete : nil
    }
}
