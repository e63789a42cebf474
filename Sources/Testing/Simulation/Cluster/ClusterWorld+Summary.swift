import Base
import SwarmCore

/// Summaries of the nodes and services at the end.
extension ClusterWorld {
    package var nodeSummaries: [ClusterReport.Node] {
        state.allNodes.map { node in
            let tasks = state.tasks(on: node.id).filter(\.isOnNode)
            let reserved = tasks.compactMap { $0.template.value.spec.resources?.reservations }
            return ClusterReport.Node(
                name: node.id.description,
                state: "\(node.status.state)",
                availability: "\(node.spec.availability)",
                tasks: tasks.count,
                reservedNanoCPUs: reserved.map(\.nanoCPUs).reduce(0, +),
                reservedMemoryBytes: reserved.map(\.memoryBytes).reduce(0, +)
            )
        }.sorted { ($0.name.utf8.count, $0.name) < ($1.name.utf8.count, $1.name) }
    }

    package var serviceSummaries: [ClusterReport.Service] {
        state.allServices.map { service in
            let tasks = state.tasks(of: service.id).filter { $0.desired <= .complete }
            let running = tasks.count { $0.observed == .running }
            let open = state.allNodes.filter {
                PlacementJudge.flaw(of: $0, for: service.spec.task) == nil
            }
            let counts = open.map { node in
                tasks.count { $0.node == node.id && $0.observed == .running }
            }
            let (mode, wanted) = Self.mode(of: service, nodes: open.count)
            var state = running >= wanted ? "running" : "waiting"
            if let update = service.updateStatus?.state, update != .completed {
                state = "\(update)"
            }
            return ClusterReport.Service(
                name: service.name,
                mode: mode,
                wanted: wanted,
                running: running,
                state: state,
                perNode: (counts.min() ?? 0)...(counts.max() ?? 0)
            )
        }
    }

    private static func mode(of service: Service, nodes: Int) -> (String, Int) {
        switch service.spec.mode {
        case .replicated(let replicas): ("replicated", Int(replicas))
        case .global: ("global", nodes)
        case .replicatedJob: ("replicated-job", 0)
        case .globalJob: ("global-job", 0)
        case nil: ("", 0)
        }
    }
}
