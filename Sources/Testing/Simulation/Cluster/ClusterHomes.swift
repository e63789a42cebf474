import Base
import SwarmCore

extension ClusterChecks {
    /// A task goes to another node than that of its data only if that cannot take it.
    mutating func checkHome(of task: SwarmTask, on node: NodeID, _ state: ClusterState) {
        guard let use = state.volumes.uses(of: task.serviceSlot).first,
            node != use.node,
            let service = task.service.flatMap(state.service)
        else { return }
        let subjects = ["\(task.id)", "\(node)"]
        expect(
            .placementAllowed,
            state.lets(task, runOn: node),
            "task \(task.id) went to \(node), but is pinned to \(use.node)",
            subjects
        )
        guard let own = state.node(use.node), service.spec.task == task.template.value.spec else {
            return
        }
        let others = state.tasks(on: own.id).filter { $0.serviceSlot != use.slot }
        let fits =
            PlacementJudge.flaw(of: own, for: service.spec.task) == nil
            && ClusterCount.Load(own, others).hasRoom(for: service)
        expect(
            .placementAllowed,
            !fits,
            "task \(task.id) went to \(node), while its home \(own.id) could have it",
            subjects
        )
    }
}

extension ClusterState {
    /// Whether a pinned slot has had no node yet, and a user has to choose among the copies that earlier services have left.
    func awaitsChoice(_ task: SwarmTask, of service: Service) -> Bool {
        guard let user = volumeUser(of: task),
            user.mounts(inSlot: task.slot).contains(where: \.isPinned),
            !tasks(of: service.id).contains(where: { $0.slot == task.slot && $0.node != nil })
        else { return false }
        return user.mounts(inSlot: task.slot).contains { volumes.records(of: $0.name).count > 1 }
    }

    /// Whether a task's label, or the swarm's default, lets it run on a node.
    func lets(_ task: SwarmTask, runOn node: NodeID) -> Bool {
        volumeUser(of: task)?.mounts(inSlot: task.slot).contains(where: \.isPinned) != true
            || volumes.uses(of: task.serviceSlot).allSatisfy { $0.node == node }
    }
}
