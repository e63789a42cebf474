/// One slot of a service.
///
/// It has the service's name instead of its id, so it outlasts the service, as volumes do.
package struct ServiceSlot: Hashable, Comparable, Sendable {
    package var service: String
    /// 0 for all tasks of a global service.
    package var slot: UInt64

    /// Takes the slot as tasks store it, which begins at 1 for jobs too.
    package init(service: String, slot: UInt64) {
        self.service = service
        self.slot = slot
    }

    /// Orders by service, then by slot.
    package static func < (left: Self, right: Self) -> Bool {
        left.service == right.service ? left.slot < right.slot : left.service < right.service
    }
}

extension SwarmTask {
    /// The slot that the task serves.
    package var serviceSlot: ServiceSlot {
        ServiceSlot(service: template.value.serviceAnnotations.name, slot: slot)
    }
}

extension ClusterState {
    /// The slot's name as `docker service ps` counts, such as `db.1`.
    package func name(of key: ServiceSlot) -> String {
        if key.slot == 0 { return key.service }
        let isJob = findService(named: key.service)?.value.spec.mode?.isJob == true
        return "\(key.service).\(key.slot - (isJob ? 1 : 0))"
    }

    /// The tasks of a slot.
    package func tasks(in key: ServiceSlot) -> [SwarmTask] {
        findService(named: key.service).map { tasks(of: $0.value.id, slot: key.slot) } ?? []
    }

    /// What a node lacks to take the next task of a slot, as text for users.
    package func lacks(of id: NodeID, for key: ServiceSlot) -> [String] {
        guard let service = service(named: key.service), let node = nodes[id] else { return [] }
        var (load, count) = (NodeLoad(node), 0)
        for task in tasks(on: id)
        where task.isStanding && task.observed >= .assigned && task.serviceSlot != key {
            load.add(TaskWeight(task.template), claims: task.genericResources)
            if task.service == service.id { count += 1 }
        }
        return NodeFilter(PlacementNeeds(service.template, .spread, in: self)).lacks(of: load)
            + (service.template.value.isFull(count)
                ? ["it has \(count) of the service's tasks"] : [])
    }
}
