/// What Compose projects have to do with the data of one `VolumeRecord`.
package struct VolumeProjects: Hashable, Sendable {
    /// The project whose service has used it before that service was changed or removed.
    package var user = ""
    /// The first project that has used it as its own; only that one may delete it.
    package var owner = ""
    /// The projects whose latest deploy calls it external.
    package var external: [String] = []

    fileprivate mutating func note(_ project: String, isExternal: Bool) {
        if external.contains(project) { return }
        if isExternal {
            external.append(project)
            if owner == project { owner = "" }
        } else if owner == "" {
            owner = project
        }
    }
}

extension ServiceSpec {
    /// `docker stack deploy` gives its label only to the volumes that the file creates.
    func isExternal(_ volume: String) -> Bool {
        (task.container?.mounts ?? []).contains {
            $0.source == volume && $0.volume?.labels[ServiceLabel.stack] != annotations.stack
        }
    }
}

/// Records the owners of volumes, so that they outlast the services.
extension ClusterState {
    mutating func noteOwner(of volume: String, on node: NodeID, usedBy service: Service) {
        guard rulesVersion >= .stops, volume.isVolumeName, service.spec.annotations.isProject else {
            return
        }
        volumes[volume, node]?.projects.note(
            service.spec.annotations.stack,
            isExternal: service.spec.isExternal(volume)
        )
    }

    mutating func noteOwners(by service: Service) {
        guard rulesVersion >= .stops, service.spec.annotations.isProject else { return }
        for record in records(usedBy: service) {
            noteOwner(of: record.name, on: record.node, usedBy: service)
        }
    }

    private func records(usedBy service: Service) -> [VolumeRecord] {
        let uses = volumes.slots(of: service.name).flatMap(\.value).map(\.value).filter {
            active($0) != nil
        }
        let global = (volumeUser(named: service.name)?.volumeNames ?? []).flatMap(volumes.records)
            .filter { $0.globalWriters.contains(service.name) }
        return uses.compactMap { volumes[$0.name, $0.node] } + global
    }

    /// The commands by which a deploy overrules what earlier ones have called external.
    func ownerChanges(by written: [Service], external: [String]) -> [Command] {
        guard let project = written.first?.spec.annotations.stack else {
            return []
        }
        let own = written.flatMap { service in
            records(usedBy: service).filter {
                $0.projects.external.contains(project) && !service.spec.isExternal($0.name)
            }
        }
        return VolumeChange.commands(.markOwn, own, of: project)
            + VolumeChange.commands(
                .markExternal,
                external.flatMap(volumes.records).filter { $0.projects.owner == project },
                of: project
            )
    }

    mutating func changeOwners(_ change: VolumeChange, _ stamp: Stamp) {
        let project = change.slot.service
        for report in change.reports {
            guard var record = volumes[report.name, change.node] else { continue }
            if change.step == .forget {
                // A new task may have created it again.
                if liveTasks(mounting: [record.name], on: record.node).isEmpty {
                    erase(record, stamp)
                }
                continue
            }
            record.projects.external.removeAll { $0 == project }
            record.projects.note(project, isExternal: change.step == .markExternal)
            write(record, stamp)
        }
    }
}

extension VolumeChange {
    /// One command for each of these records.
    static func commands(_ step: Step, _ records: [VolumeRecord], of project: String) -> [Command] {
        records.map { record in
            var change = VolumeChange(
                step,
                ServiceSlot(service: project, slot: 0),
                node: record.node
            )
            change.reports = [VolumeReport(record.name, asked: nil, found: nil)]
            return .changeVolumes(change)
        }
    }
}
