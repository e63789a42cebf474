import Base
import DequeModule

/// Schedulers are equal if they represent the same state, whatever their internal indexes.
extension Scheduler: Equatable {
    package static func == (left: Scheduler, right: Scheduler) -> Bool {
        left.strategy == right.strategy && left.queue == right.queue && left.ending == right.ending
            && left.nodes.order.count == right.nodes.order.count
            && zip(left.nodes.order, right.nodes.order).allSatisfy { mine, other in
                left.nodes.loads[mine] == right.nodes.loads[other]
            }
            && left.servicesInOrder == right.servicesInOrder
    }

    private struct Standing: Equatable {
        let service: ServiceID
        let strategy: PlacementStrategy?
        let tasks: [Pair<NodeID, Int>]
        let waiting: [[TaskID]]
        let reasons: [[Reason?]]
        let failures: [Failure]
    }

    private var servicesInOrder: [Standing] {
        services.placesByID.keys.sorted().compactMap { id in
            guard let load = services.place(of: id).map({ services[$0] }) else { return nil }
            var tasks: [Pair<NodeID, Int>] = []
            load.tasks.forEach { tasks.append(Pair(nodes.loads[$0].node.value.id, $1)) }
            return Standing(
                service: id,
                strategy: load.strategy,
                tasks: tasks.sorted(),
                waiting: load.groups.map { $0.tasks.map(\.task.value.id) },
                reasons: load.groups.map { $0.tasks.map(\.task.value.reason) },
                failures: load.failures
            )
        }
    }
}

extension NodeLoad: Equatable {
    /// The order of claims does not matter.
    static func == (left: NodeLoad, right: NodeLoad) -> Bool {
        left.node == right.node && left.figures == right.figures
            && left.portCounts == right.portCounts
            && left.claims.map { "\($0)" }.sorted() == right.claims.map { "\($0)" }.sorted()
    }
}
