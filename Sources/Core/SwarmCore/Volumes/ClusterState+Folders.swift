/// Which paths hold data that only one node has; each node says what its own disk is.
extension ClusterState {
    /// Whether a task has to wait for the node on which it has written to a bind mount.
    ///
    /// Until that node has answered, another one's answer counts. Nodes of earlier levels never do.
    func mayBeOnOwnDisk(_ path: String, of node: NodeID) -> Bool {
        guard let record = volumes[path, node], record.mark.kind != .remote else { return false }
        if record.disk != .unknown { return true }
        return nodes[node]?.value.level ?? .current >= .keptData
            && !volumes.records(of: path).contains { $0.mark.kind == .remote }
    }

    /// A folder that the default may pin for a new service, although it may hold only logs or a cache.
    package func defaultFolder(of spec: ServiceSpec) -> String? {
        guard rulesVersion >= .keptData, volumes.common.isPinnedByDefault, nodes.count > 1,
            spec.mode?.isByNode != true, !spec.annotations.isProject,
            case let mounts = LocalMounts(spec), !mounts.failsOver
        else { return nil }
        let known = findService(named: spec.annotations.name).map {
            LocalMounts($0.value.spec).folders
        }
        return mounts.folders.first { known?.contains($0) != true }?.name
    }

    /// The uses of a bind mount's record that the node's answer decides.
    func defaultUses(of record: VolumeRecord) -> [VolumeUse] {
        guard record.name.isPath, !record.hasLabelPin else { return [] }
        return volumes.uses(of: record.name, on: record.node).filter {
            active($0)?.mount.isDefaultFolder == true
        }
    }

    /// Takes a node's answer about a path; returns false if it remains to be taken as any volume's.
    mutating func take(folder found: VolumeSighting, from node: NodeID, _ stamp: Stamp) -> Bool {
        guard var record = volumes[found.name, node] else { return found.name.isPath }
        let uses = volumes.uses(of: record.name, on: node)
        if record.mark.kind == .remote {
            // The shared file system is missing, as after a boot without its server.
            let writer = uses.lazy.compactMap { [self] in tasks[$0.task]?.value }.first {
                $0.isLive && $0.observed >= .starting
            }
            guard found.isLocal, let writer else { return true }
            record.mark = VolumeMark()
            record.disk = .own
            renew(record, as: Self.dataID(writer.id.mixed), stamp)
            for name in Set(uses.map(\.slot.service)).sorted() {
                service(named: name).map { notePins(of: $0, stamp) }
            }
            return true
        }
        if found.isLocal {
            record.disk = .own
        } else if record.hasLabelPin {
            return true
        } else if record.disk != .unknown, !uses.isEmpty {
            record.disk = .covered
        } else {
            (record.mark, record.stage, record.isMissing) = (VolumeMark(.remote), .exists, false)
            (record.disk, record.pins) = (.unknown, [])
            point(uses, at: record)
        }
        write(record, stamp)
        return found.name.isPath || !found.isLocal
    }

    /// Fits a service's uses to the swarm's default, when that or the label has changed.
    ///
    /// No task moves or restarts: each slot is pinned to the data that it has written last.
    mutating func followDefault(for service: Service, _ stamp: Stamp) {
        guard rulesVersion >= .keptData, !service.isPendingDelete,
            !service.spec.annotations.isProject, let user = volumeUser(named: service.name),
            !user.policy.pins
        else { return }
        for (name, slot) in volumes.slots(of: user.name).flatMap(\.value).map({ ($0, $1.slot) }) {
            guard let use = volumes.use(of: name, by: slot), !use.isHeld else { continue }
            let mount = user.mount(name, inSlot: slot.slot)
            if name.isPath {
                let isElsewhere = tasks(in: slot).contains {
                    $0.isStanding && $0.observed >= .assigned && $0.node != use.node
                }
                if mount == nil || isElsewhere { forget(use, stamp) }
            } else if mount?.swarmDefault == .pins, use.isWriter, use.data != 0,
                volumes.move(of: name, on: use.node) == nil
            {
                keepLastCopy(of: use, stamp)
            }
        }
    }

    /// Makes the copies of failovers sets of data of their own, which stay listed while unused.
    private mutating func keepLastCopy(of use: VolumeUse, _ stamp: Stamp) {
        let away = use.awayOn.map { record(of: use.name, on: $0) }
        let diverged = volumes.records(of: use.name).filter {
            $0.mark.kind == .diverged && $0.mark.data == use.data && $0.node != use.awayOn
        }
        for copy in diverged + (away.map { [$0] } ?? [])
        where !copy.isOwned && !copy.mark.isBarred
            && volumes.move(of: use.name, on: copy.node) == nil
        {
            var record = renew(copy, as: Self.dataID(use.data << 12 ^ copy.node.mixed), stamp)
            if record.isOwned { record.stage = .exists }
            write(record, stamp)
        }
        guard let node = use.awayOn, let record = volumes[use.name, node], !record.mark.isBarred
        else { return }
        point([use], at: record)
        let others = volumes.uses(of: use.name, on: use.node)
        if others.contains(where: { $0.isWriter && active($0) != nil }) { return }
        // Readers follow at their next start.
        for var other in others where !other.isHeld {
            other.awayOn = other.awayOn ?? other.node
            point([other], at: record)
        }
    }
}
