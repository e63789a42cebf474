import Base

/// A project's named volume of which 0.2.0 has given each replica its own copy.
extension ClusterState {
    /// The uses of the service's other slots that have their data on other nodes.
    private func usesApart(from use: VolumeUse) -> [VolumeUse] {
        guard use.name.isVolumeName, use.isWriter,
            findService(named: use.slot.service)?.value.spec.annotations.isProject == true
        else { return [] }
        return volumes.uses(of: use.name, by: use.slot.service).filter {
            let record = record(of: $0.name, on: $0.node)
            return $0.node != use.node && record.isOwned && !record.isMissing
        }
    }

    /// The problem of a first slot whose volume is split; it returns when an accepted copy loses its task.
    func splitProblem(of use: VolumeUse) -> Complaint? {
        guard use.slot.slot == 1 else { return nil }
        let others = usesApart(from: use).filter { !$0.isAccepted || tasks(in: $0.slot).isEmpty }
        if others.isEmpty { return nil }
        let nodes = Set(([use] + others).map(\.node)).sorted()
        let homes = nodes.map { record(of: use.name, on: $0).hostname }.sorted()
        let (service, task) = (use.slot.service, name(of: use.slot))
        return Complaint(
            "the replicas of \(service) have written to separate copies of the volume \(use.name), on \(homes.prefix(10).joined(separator: ", "))",
            fix:
                "run 'docker service scale \(service)=1', merge the files that you need into one copy, and choose it with 'waggle volume move --no-copy \(task) NODE'"
        )
    }

    /// Gives up the copies of removed slots, once the operator has chosen that of the first one.
    mutating func endSplit(of name: String, in slot: ServiceSlot, _ stamp: Stamp) {
        guard rulesVersion >= .projects, slot.slot == 1,
            let chosen = volumes.use(of: name, by: slot),
            let count = findService(named: slot.service)?.value.spec.replicaCount
        else { return }
        for use in usesApart(from: chosen) where use.slot.slot > count {
            volumes.remove(use)
            guard volumes.uses(of: name, on: use.node, limit: 1).isEmpty else { continue }
            var record = record(of: name, on: use.node)
            record.mark = VolumeMark(
                .earlier,
                data: chosen.data,
                generation: record.mark.generation + 1
            )
            record.stage = .exists
            write(record, stamp)
        }
    }
}
