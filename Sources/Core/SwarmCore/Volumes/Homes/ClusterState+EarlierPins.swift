/// What rules 4 to 6 did instead of storing pins, and the step from there.
extension ClusterState {
    /// Whether a current user of the data pins it.
    func isPinnedByUsers(_ name: String, on node: NodeID) -> Bool {
        let mounts = volumes.uses(of: name, on: node, limit: 1).map { active($0)?.mount }
        if mounts.contains(where: { $0?.isPinned == true }) { return true }
        guard mounts.contains(nil), volumes[name, node]?.wasPinned == true else { return false }
        // A renamed service pins the data before its first task has a node.
        return services.contains { _, service in
            service.value.template.value.hasMounts && !service.value.isPendingDelete
                && volumes.use(of: name, by: ServiceSlot(service: service.value.name, slot: 1))
                    == nil
                && VolumeUser(service, in: self).mount(name, inSlot: 1)?.isPinned == true
        }
    }

    /// The value of `VolumeUse.passedOver` at a first placement.
    func passedOver(_ record: VolumeRecord) -> String {
        guard rulesVersion < .pins, record.mark == VolumeMark() else { return "" }
        return volumes.records(of: record.name).first {
            $0.node != record.node && $0.mark == VolumeMark() && !$0.isEmpty
        }?.hostname ?? ""
    }

    /// Stores what is pinned and accepted now, and where global services write; it changes no task.
    mutating func convertPins(_ stamp: Stamp) {
        for service in allServices where service.template.value.hasMounts {
            for task in tasks(of: service.id) where task.slot == 0 && task.isLive {
                noteProgress(of: task, stamp)
            }
            notePins(of: service, stamp)
        }
        for var use in volumes.allUses where use.isAccepted || use.passedOver != "" {
            if use.isAccepted { acceptUnusedCopies(of: use.name, stamp) }
            use.passedOver = ""
            volumes.write(use)
        }
    }
}
