@testable import SwarmCore

/// Compares the readers of `ServiceStatus` with each other, and with the tasks' own states.
extension SwarmWorld {
    private func runs(_ task: SwarmTask, in state: ClusterState) -> Bool {
        task.observed == .running && task.desired < .shutdown && task.status.error == ""
            && task.node.flatMap(state.node)?.status.state != .down
    }

    /// The state as the reader with this defect sees it.
    private func seen(_ state: ClusterState, with defect: SwarmDefect) -> ClusterState {
        guard plan.defect == defect else { return state }
        var store = ClusterStore(state)
        let reports: [Command] = state.allTasks.filter { runs($0, in: state) }.map { task in
            var status = task.status
            status.error = SwarmTask.paused
            return .report(task.id, task.node ?? .none, status)
        }
        _ = try? store.apply(
            reports,
            at: Stamp(version: Version(state.applied.raw + 1), time: state.newestTime)
        )
        return store.state
    }

    /// What a deploy calls done has only slots that are healthy or completed, for every reader.
    func checkReaders(
        of service: Service,
        _ rollout: Rollout,
        in state: ClusterState,
        at time: Timestamp
    ) {
        guard [.running, .completed].contains(rollout.phase) else { return }
        figures["agreements", default: 0] += 1
        let tasks = state.tasks(of: service.id).filter { $0.desired != .remove }
        let isDone =
            rollout.phase == .running
            ? tasks.contains { runs($0, in: state) } : tasks.contains { $0.observed == .complete }
        let slots = ServiceStatus(service, in: state).slots.map(\.status)
        guard isDone, slots.allSatisfy({ [.healthy, .completed].contains($0) }) else {
            return fail("a deploy takes \(service.name) for done beside \(slots)")
        }
        let shown = seen(state, with: .pausedInCompose).slots(ofProject: "shop").filter {
            $0.service.id == service.id
        }
        if shown.contains(where: { $0.condition == .running }) != (rollout.phase == .running) {
            fail("the deploy and Compose disagree on \(service.name)")
        }
        let kinds = seen(state, with: .pausedInDoctor).shortfalls(
            at: plan.defect == .pausedInDoctor ? time.advanced(by: 3_600) : time
        ).filter { $0.service == service.name }.map(\.kind)
        if !Set(kinds).isDisjoint(with: [.stopped, .unhealthy, .paused, .unplaced, .order]) {
            fail("the deploy and the doctor disagree on \(service.name): \(kinds)")
        }
    }

    /// The project's migration needs a running database, and its web service a completed migration.
    func checkReleases(_ commands: [Command], in state: ClusterState) {
        guard plan.story == .project else { return }
        for case .assign(let id, _, _) in commands {
            guard let task = state.task(id), task.cause == .wanted,
                let needed = [
                    "shop_migrate": "shop_db", "shop_web": "shop_migrate",
                    "shop_site": "shop_migrate",
                ][task.serviceSlot.service],
                task.service.flatMap(state.service)?.history?.skipped.isEmpty != false
            else { continue }
            let others = state.service(named: needed).map { state.tasks(of: $0.id) } ?? []
            figures["releases", default: 0] += 1
            let isMet = others.contains {
                needed == "shop_db" ? runs($0, in: state) : $0.observed == .complete
            }
            if !isMet { fail("\(task.serviceSlot.service) is released before \(needed)") }
        }
    }
}
