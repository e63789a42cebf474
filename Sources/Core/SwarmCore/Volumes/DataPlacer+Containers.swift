import Base

/// Sends a task to the container that it starts again, unless its data is elsewhere.
extension DataPlacer {
    /// Returns `.anyNode` for a task without such a container, or that has to do without it.
    func verdictAtContainer(
        for task: Shared<SwarmTask>,
        _ uses: VolumeTable.SlotUses,
        _ request: inout VolumeRequest,
        _ turn: inout Turn
    ) -> Verdict {
        request.containerNode = nil
        guard task.value.origin != nil, task.value.node == nil,
            let id = turn.state.containerNode(of: task.value), let place = nodes.place(of: id),
            !uses.contains(where: { $0.value.isHeld && $0.value.node != id }),
            !cannotStart(task.value, in: turn.state)
        else { return .anyNode }
        request.containerNode = place
        if fits(task, on: place, request) { return .place(place) }
        let node = nodes.loads[place].node.value
        let service = request.user.service.value
        if node.spec.availability == .drain || !PlacementCheck(service.spec).fits(node) {
            return .anyNode
        }
        if node.status.state == .ready, node.description?.problem == nil {
            return turn.state.lacks(of: id, for: task.value.serviceSlot).isEmpty
                ? .wait(.waitsForOldTask, "waits for the task before it") : .anyNode
        }
        let usual = WaitingTask(task).since.advanced(by: Self.enginePatience)
        let limit =
            turn.state.returnLimit(of: node, for: service)
            ?? (node.status.state == .down ? .zero : usual)
        guard turn.time < limit else { return .anyNode }
        turn.wait(until: limit)
        return .wait(
            .waitsForHome,
            "waiting a few minutes for \(node.callName), which has its container; to start it elsewhere now, without its files, drain that node"
        )
    }

    /// Whether the container's last starts have all failed before its program, as on a broken node.
    private func cannotStart(_ task: SwarmTask, in state: ClusterState) -> Bool {
        let failures = state.tasks(sharingContainerWith: task).reversed().prefix {
            $0.hasFailedToStart
        }
        return failures.count >= Scheduler.failuresMin
    }
}
