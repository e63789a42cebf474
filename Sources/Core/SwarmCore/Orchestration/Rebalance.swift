/// Which tasks `waggle rebalance` moves.
///
/// A task moves if that spreads its service more evenly. It also moves if its service stays as evenly
/// spread, and its new node has at least two fewer tasks in all.
package struct Rebalance {
    /// One task's way.
    package struct Move: Hashable, Sendable {
        package let service: String
        package let slot: UInt64
        package let from: NodeID
        package let to: NodeID
    }

    private let state: ClusterState
    /// The tasks that each node has to run.
    private var totals: [NodeID: Int] = [:]

    init(_ state: ClusterState) {
        self.state = state
        for node in state.allNodes {
            totals[node.id] = state.sharedTasks(on: node.id).count {
                $0.value.isLive && $0.value.isStanding
            }
        }
    }

    /// Whether a rebalance of all services takes this one; a single replica would be away meanwhile.
    package static func includes(_ service: Service) -> Bool {
        guard case .replicated(let count)? = service.spec.mode, !service.isPendingDelete else {
            return false
        }
        return count != 1 || service.updateConfig?.order == .startFirst
    }

    /// The moves that a request for these services leads to, if the nodes have room.
    package static func forecast(for services: [Service], in state: ClusterState) -> [Move] {
        var (plan, all) = (Rebalance(state), [Move]())
        var places = services.sorted { $0.id < $1.id }.map { ($0, plan.nodes(of: $0)) }
        // The services spread themselves at once, and then even out the nodes one by one.
        for evensNodes in [false, true] {
            for index in places.indices {
                let service = places[index].0
                while let move = plan.move(of: service, places[index].1, evensNodes: evensNodes) {
                    places[index].1[move.slot] = move.to
                    plan.totals[move.from]? -= 1
                    plan.totals[move.to]? += 1
                    all.append(move)
                }
            }
        }
        return all
    }

    /// The next move that evens out the nodes; one at a time, since each changes what the others need.
    var nextBetweenServices: Move? {
        state.services.lazy.map(\.value.value).filter { $0.rebalancesSince != nil }.compactMap {
            move(of: $0, nodes(of: $0), evensNodes: true)
        }.first
    }

    /// Whether a task is on its way to another node.
    var isMoving: Bool {
        state.services.contains { id, service in
            service.value.rebalancesSince != nil
                && state.sharedTasks(of: id).contains {
                    $0.value.cause == .rebalanced && $0.value.isStanding
                        && $0.value.observed < .running
                }
        }
    }

    /// By slot; none unless each has one task, which runs and may move.
    private func nodes(of service: Service) -> [UInt64: NodeID] {
        let tasks = state.sharedTasks(of: service.id).map(\.value).filter(\.isStanding)
        guard !state.keepsData(service), tasks.count == service.spec.replicaCount,
            tasks.allSatisfy({ $0.observed == .running })
        else { return [:] }
        return Dictionary(tasks.map { ($0.slot, $0.node ?? .none) }) { $1 }
    }

    private func move(of service: Service, _ nodes: [UInt64: NodeID], evensNodes: Bool) -> Move? {
        let strategy =
            PlacementStrategy(service.spec.annotations.labels)
            ?? state.cluster.flatMap { PlacementStrategy($0.value.spec.annotations.labels) }
        let isPlain =
            strategy ?? .spread == .spread
            && service.spec.task.placement?.spreadOver.isEmpty != false
        guard !nodes.isEmpty, isPlain || !evensNodes else { return nil }
        let (judge, counts) = (
            PlacementCheck(service.spec),
            Dictionary(nodes.values.map { ($0, 1) }, uniquingKeysWith: +)
        )
        let loads = state.allNodes.filter(judge.takes).map {
            (id: $0.id, own: counts[$0.id] ?? 0, all: totals[$0.id] ?? 0)
        }
        // As the scheduler chooses.
        guard let target = loads.min(by: { ($0.own, $0.all) < ($1.own, $1.all) }),
            let source = loads.filter({
                $0.own > target.own + 1
                    || evensNodes && $0.own > target.own && $0.all > target.all + 1
            }).max(by: { ($0.own, $0.all) < ($1.own, $1.all) }),
            let slot = nodes.filter({ $0.value == source.id }).keys.max()
        else { return nil }
        return Move(service: service.name, slot: slot, from: source.id, to: target.id)
    }
}
