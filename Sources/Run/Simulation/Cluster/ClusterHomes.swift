import Base
import SwarmCore

extension ClusterWorld {
    /// Begins a move, and takes others a step further; some are abandoned, as by a manager that dies.
    func moveHomes() {
        let (state, homes) = (store.state, store.state.homes.all)
        var changes: [HomeChange] = []
        for home in homes where generator.isLucky(percent: 70) {
            guard let move = home.move, !state.tasks(in: home.key).contains(where: \.isOnNode)
            else { continue }
            let steps: [HomeChange.Step] =
                generator.pick([[.renew], [.cancel], [.install], [.install, .finish]]) ?? []
            changes += steps.map { HomeChange($0, home.key, to: move.target, move: move.id) }
        }
        if let home = generator.pick(homes), let node = generator.pick(state.allNodes) {
            changes.append(
                HomeChange(
                    generator.isLucky(percent: 20) ? .set : .begin,
                    home.key,
                    to: node.id,
                    move: now
                )
            )
        }
        if !changes.isEmpty { propose(changes.map { .changeHome($0) }, at: time, .user(nil)) }
    }
}

extension ClusterChecks {
    /// A task goes to another node than its home only if that cannot take it.
    mutating func checkHome(of task: SwarmTask, on node: NodeID, _ state: ClusterState) {
        guard let home = state.homes[task.homeKey],
            let service = task.service.flatMap(state.service)
        else { return }
        let subjects = ["\(task.id)", "\(node)"]
        expect(
            .placementAllowed,
            home.admits(node, for: service),
            "task \(task.id) went to \(node), which must not run it; its home is \(home.place.node)",
            subjects
        )
        guard node != home.place.node, let own = state.node(home.place.node),
            service.spec.task == task.template.value.spec
        else { return }
        let others = state.tasks(on: own.id).filter { $0.homeKey != home.key }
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

extension Home {
    /// Whether the slot's next task may go to a node.
    func admits(_ node: NodeID, for service: Service) -> Bool {
        let mustStay = isHeld || VolumePolicy(service.spec.annotations.labels) == .pinned
        return move == nil
            && (node == place.node
                || !mustStay && !others.contains { $0.node == node && $0.kind != .earlier })
    }
}
