import Base
import HTTPAPI
import Names

extension Explanation {
    /// Follows virtual addresses in an answer to the tasks that get their connections.
    static func connections(
        to set: RecordSet?,
        _ view: View,
        _ state: borrowing ControlState
    ) -> [ExplainReport.Step] {
        var steps: [ExplainReport.Step] = []
        for data in set?.data ?? [] {
            guard case .a(let address) = data else { continue }
            for network in view.networks {
                let tasks = state.registry.tasks(behind: address, in: network.name)
                guard let service = tasks.first?.service?.name else { continue }
                var chosen = state.registry.backends(of: service, in: network.name)
                let local = tasks.filter { $0.gossip == nil && $0.condition == .active }
                    .compactMap(\.ipv4).filter(chosen.contains)
                let isLocal =
                    state.registry.prefersLocal(service, in: network.name) && !local.isEmpty
                if isLocal { chosen = local }
                steps.append(
                    .init(
                        "virtual address",
                        "\(address) leads to \(chosen.count) of \(tasks.count) tasks"
                    )
                )
                steps += tasks.prefix(recordsShownMax).map {
                    step($0, chosen, isLocal: isLocal, state)
                }
                break
            }
        }
        return steps
    }

    private static func step(
        _ task: Endpoint,
        _ chosen: [IPv4Address],
        isLocal: Bool,
        _ state: borrowing ControlState
    ) -> ExplainReport.Step {
        let address = task.ipv4.map { "\($0)" } ?? "no IPv4 address"
        let isChosen = task.ipv4.map { chosen.contains($0) } ?? false
        let why =
            switch task.condition {
            case .active where isLocal && !isChosen:
                ": waggle.balance=local prefers the tasks on this node"
            case .active: isChosen ? "" : ": its service has another address"
            case .starting: ": it is not healthy yet"
            case .drained: ": it is drained, as when it is stopping, paused or unhealthy"
            case .failing, .drainedAndFailing: ": it fails its check"
            case .suspected: ": its node does not answer"
            }
        let last = isChosen && !why.isEmpty ? ", but no other task is better" : ""
        return .init(
            isChosen ? "connections" : "no connections",
            "\(task.name) at \(address) on node \(Reports.owner(of: task, state))\(why)\(last)"
        )
    }
}
