/// Why all tasks that use a volume wait for its node.
package struct VolumePin: Hashable, Sendable {
    /// The service that has set it, which may have been removed since.
    package var service: String
    /// Whether `waggle volume default` has set it, and not the service's label.
    package var isByDefault: Bool

    /// Takes the service's name.
    package init(by service: String, isByDefault: Bool) {
        (self.service, self.isByDefault) = (service, isByDefault)
    }
}

/// How pins begin and end.
extension ClusterState {
    /// Whether the data on a node is pinned, or this mount would pin it.
    package func isPinned(_ mount: DataMount, on node: NodeID) -> Bool {
        if mount.isDefaultFolder { return mayBeOnOwnDisk(mount.name, of: node) }
        if mount.swarmDefault == .waived { return isPinnedByLabel(mount, on: node) }
        if mount.swarmDefault == .pins, mount.isFolder {
            return volumes[mount.name, node]?.mark.kind != .remote
        }
        if mount.isPinned || !mount.name.isVolumeName { return mount.isPinned }
        guard rulesVersion >= .pins else { return isPinnedByUsers(mount.name, on: node) }
        return volumes[mount.name, node]?.pins.isEmpty == false
    }

    /// The same without the swarm's default, which earlier rules did not tell from a label.
    func isPinnedByLabel(_ mount: DataMount, on node: NodeID) -> Bool {
        guard rulesVersion >= .keptData else { return isPinned(mount, on: node) }
        return mount.isPinned && mount.swarmDefault != .pins
            || mount.name.isVolumeName && volumes[mount.name, node]?.hasLabelPin == true
    }

    /// Stores the pin of a mount in the record of its data.
    mutating func pin(_ mount: DataMount, of user: VolumeUser, on node: NodeID, _ stamp: Stamp) {
        let pin = VolumePin(by: user.name, isByDefault: !user.policy.pins)
        guard rulesVersion >= .pins, mount.isPinned, !mount.isDefaultFolder,
            var record = volumes[mount.name, node],
            record.mark.kind != .remote, !record.pins.contains(pin)
        else { return }
        // A renamed service takes over its pin.
        if mount.isWritten, !user.isJob {
            record.pins.removeAll {
                $0.isByDefault == pin.isByDefault && findService(named: $0.service) == nil
            }
        }
        record.add([pin], rulesVersion)
        write(record, stamp)
    }

    /// Ends the pins that a service's label no longer allows, and sets those that its spec asks for.
    mutating func notePins(of service: Service, _ stamp: Stamp) {
        guard rulesVersion >= .pins, !service.isPendingDelete,
            service.template.value.hasMounts || !volumes.slots(of: service.name).isEmpty,
            let user = volumeUser(named: service.name)
        else { return }
        if !user.policy.pins {
            endPins(in: records(of: service.name), stamp) {
                $0.service == service.name
                    && (!$0.isByDefault || user.policy == .anywhere || user.failsOver)
            }
        }
        for (slot, uses) in volumes.slots(of: service.name) {
            for (name, use) in uses {
                user.mount(name, inSlot: slot).map { pin($0, of: user, on: use.node, stamp) }
            }
        }
        for mount in user.isGlobal ? user.mounts(inSlot: 0) : [] {
            for record in volumes.records(of: mount.name)
            where record.globalWriters.contains(user.name) {
                pin(mount, of: user, on: record.node, stamp)
            }
        }
    }

    mutating func endPins(
        in records: [VolumeRecord],
        _ stamp: Stamp,
        where ends: (VolumePin) -> Bool
    ) {
        for var record in records where record.pins.contains(where: ends) {
            record.pins.removeAll(where: ends)
            write(record, stamp)
        }
    }

    /// The records, on all nodes, of the volumes that a service mounts or has used.
    private func records(of service: String) -> [VolumeRecord] {
        let used = volumes.slots(of: service).flatMap { $0.value.map(\.key) }
        return Set(used + (volumeUser(named: service)?.volumeNames ?? [])).sorted()
            .flatMap(volumes.records)
    }

    /// The pinned copies of a service's data, or of one slot's.
    package func pinnedRecords(of slot: ServiceSlot) -> [VolumeRecord] {
        volumes.allRecords.filter { record in
            if record.pins.isEmpty { return false }
            let own = volumes.uses(of: record.name, by: slot.service)
            guard slot.slot == 0 else {
                return own.contains { $0.slot == slot && $0.node == record.node }
            }
            return own.contains { $0.node == record.node }
                || record.globalWriters.contains(slot.service)
                || record.pins.contains { $0.service == slot.service }
        }
    }

    /// `waggle volume unpin`.
    mutating func unpin(_ slot: ServiceSlot, _ stamp: Stamp) throws(Rejection) {
        let records = pinnedRecords(of: slot)
        for record in records {
            for pin in record.pins {
                let number = volumes.uses(of: record.name, by: pin.service).first?.slot.slot
                guard let user = volumeUser(named: pin.service),
                    user.mount(record.name, inSlot: number ?? 0)?.isPinned == true
                else { continue }
                throw Rejection(
                    .failedPrecondition,
                    user.policy.pins
                        ? "\(user.name) pins \(record.name); remove its label \(ServiceLabel.volumes)"
                        : "the default pins \(record.name), since \(user.name) writes to it; give \(user.name) the label \(ServiceLabel.volumes)=failover, or run 'waggle volume default failover'"
                )
            }
        }
        endPins(in: records, stamp) { _ in true }
    }
}

extension VolumeRecord {
    var hasLabelPin: Bool { pins.contains { !$0.isByDefault } }

    mutating func add(_ new: [VolumePin], _ rules: RulesVersion) {
        pins += new.filter { !pins.contains($0) }
        wasPinned = wasPinned || (rules < .keptData ? !pins.isEmpty : hasLabelPin)
    }
}
