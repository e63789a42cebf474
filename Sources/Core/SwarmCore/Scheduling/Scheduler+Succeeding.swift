import Base

/// Start-first updates of services whose tasks exclude each other on a node.
///
/// The new task goes to the node of the one that it replaces. That one does not count for the
/// maximum of replicas, and the node hands its host ports over once the new one is healthy.
extension Scheduler {
    mutating func placeSuccessors(_ group: WaitingGroup, of service: Int, _ turn: inout Turn) {
        guard let first = group.tasks.first(where: \.isSuccessor)?.task.value else { return }
        let weight = TaskWeight(first.template)
        let most = first.template.value.spec.placement?.replicasMax ?? 0
        guard most > 0 || !weight.ports.isEmpty, let id = first.service,
            turn.state.find(id)?.value.updateConfig?.order == .startFirst,
            !turn.state.bindsPorts(first.template)
        else { return }
        let slots = TaskSlot.places(turn.state.sharedTasks(of: id), byNode: first.slot == 0)
            .map(\.standing)
        var slotCounts: [NodeID: UInt64] = [:]
        for slot in slots {
            for node in Set(slot.compactMap(\.value.node)).sorted() {
                slotCounts[node, default: 0] += 1
            }
        }
        let waiting = Set(group.tasks.filter(\.isSuccessor).map(\.task.value.id))
        let filter = NodeFilter(turn.needs(of: first.template, strategy))
        for slot in slots where slot.count == 2 && !turn.isFull {
            let (old, new) = (slot[0].value, slot[1].value.id)
            guard waiting.contains(new), !turn.needsNoNode(new), old.observed >= .assigned,
                let id = old.node, most == 0 || slotCounts[id, default: 0] <= most,
                let node = nodes.place(of: id), nodes.fits(filter, on: node, beside: old)
            else { continue }
            let claims = nodes.loads[node].claim(filter.needs.generic) ?? []
            give(new, Gift(service: service, node: node, weight: weight, claims: claims), &turn)
            turn.handled.insert(new)
        }
    }
}

extension NodeTable {
    /// Whether a node fits but for the ports of the old task.
    func fits(_ filter: NodeFilter, on node: Int, beside old: SwarmTask) -> Bool {
        guard let refusal = filter.refusal(of: self, at: node) else { return true }
        let own = Dictionary(TaskWeight(old.template).ports.map { ($0, 1) }, uniquingKeysWith: +)
        return refusal == .ports
            && filter.needs.ports.allSatisfy { port in
                loads[node].portCounts[port] == own[port]
            }
    }
}

extension ClusterState {
    /// Whether tasks or their engine open their host ports, as on the machine's own network.
    ///
    /// No node can hand these over, so the old task has to stop first.
    func bindsPorts(_ template: Shared<TaskTemplate>) -> Bool {
        !template.value.endpoint.hostPorts.isEmpty
            && template.value.networkIDs.contains { networks[$0]?.value.spec.isOverlay == false }
    }
}
