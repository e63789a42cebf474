import SwarmCore

/// Simulates nodes that run tasks as the image tag says: `app:crash-5` fails after running for
/// five seconds.
///
/// `exit-N` completes after N seconds, and `vanish-N` is shut down from outside. `reject` cannot
/// be prepared. `slow-N` takes N seconds to be prepared, `late-N` to become healthy, `stubborn-N`
/// to stop. `stuck` never gets ready. Any other task runs.
struct FakeAgents {
    /// Nodes without a connection to the managers.
    var away: Set<NodeID> = []
    /// Slots whose first task of an update fails at its start.
    var failsFirst: Set<UInt64> = []
    /// Whether the reports say that a task has a container.
    var hasContainers = false

    /// The live tasks at `version`; most steps change nothing, and listing them is slow.
    private var live: [LiveTask] = []
    private var version: Version?

    /// A task, and what its image says.
    private struct LiveTask {
        let task: SwarmTask
        let node: NodeID
        let since: Timestamp
        let tag: String
        let seconds: Int64

        init?(_ task: SwarmTask, on node: NodeID) {
            guard task.isLive, task.observed >= .assigned, let since = task.times.last?.time else {
                return nil
            }
            let image = task.template.value.spec.container?.image ?? ""
            let words = image.split(separator: ":").last.map { $0.split(separator: "-") } ?? []
            (self.task, self.node, self.since) = (task, node, since)
            tag = String(words.first ?? "")
            seconds = words.count > 1 ? Int64(words[1]) ?? 0 : 0
        }
    }

    /// Moves each task by one step.
    mutating func reports(on state: ClusterState, at time: Timestamp) -> [Command] {
        if version != state.applied {
            version = state.applied
            live = state.allNodes.flatMap { node in
                state.tasks(on: node.id).compactMap { LiveTask($0, on: node.id) }
            }
        }
        var commands: [Command] = []
        for each in live where !away.contains(each.node) {
            guard let next = next(of: each, at: time) else { continue }
            var status = TaskStatus(state: next)
            if hasContainers, next >= .starting, next != .rejected {
                status.container = ContainerStatus()
                status.container?.pid = next.isTerminal ? 0 : 1
            }
            commands.append(.report(each.task.id, each.node, status))
        }
        return commands
    }

    private func next(of live: LiveTask, at time: Timestamp) -> TaskState? {
        let (task, tag, seconds) = (live.task, live.tag, live.seconds)
        if task.desired >= .shutdown {
            return tag != "stubborn" || task.desiredAt.advanced(by: seconds) <= time
                ? .shutdown : nil
        }
        let isDue = live.since.advanced(by: seconds) <= time
        switch task.observed {
        case .assigned: return .preparing
        case .preparing:
            if tag == "reject" { return .rejected }
            return tag == "stuck" || (tag == "slow" && !isDue) ? nil : .ready
        case .ready: return task.desired > .ready ? .starting : nil
        case .starting where failsFirst.contains(task.slot) && task.cause == .updated:
            return .failed
        case .starting: return tag == "late" && !isDue ? nil : .running
        case .running where isDue && tag == "crash": return .failed
        case .running where isDue && tag == "exit": return .complete
        case .running where isDue && tag == "vanish": return .shutdown
        default: return nil
        }
    }
}
