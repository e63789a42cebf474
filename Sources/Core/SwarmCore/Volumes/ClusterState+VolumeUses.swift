/// How the records follow the tasks.
extension ClusterState {
    /// The uses that are kept beyond the number of tasks, for services that were removed.
    private static let unusedMax = 10_000

    /// Whether a slot's first use of a pinned volume would begin away from its data.
    ///
    /// A report can show that data after the scheduler has chosen the node.
    func missesPinnedData(_ task: SwarmTask, on node: NodeID) -> Bool {
        guard rulesVersion >= .stops, task.node == nil, let user = volumeUser(of: task) else {
            return false
        }
        return user.mounts(inSlot: task.slot).contains { mount in
            guard volumes.use(of: mount.name, by: task.serviceSlot) == nil else { return false }
            let found = places(of: mount, inSlot: task.slot, nil, user)
            return !found.contains(node) && found.contains { isPinned(mount, on: $0) }
        }
    }

    /// Notes which data a task on a node means, and returns what that node has to check.
    @discardableResult
    mutating func bind(_ task: SwarmTask, to node: NodeID, _ stamp: Stamp) -> [VolumeClaim] {
        guard let user = volumeUser(of: task) else { return [] }
        var claims: [VolumeClaim] = []
        for mount in user.mounts(inSlot: task.slot) where task.slot > 0 || mount.name.isVolumeName {
            let claim = bind(mount, of: task, user, to: node, stamp)
            if mount.name.isVolumeName { claims.append(claim) }
            if user.service.value.spec.task.container?.mounts
                == task.template.value.spec.container?.mounts
            {
                noteOwner(of: mount.name, on: node, usedBy: user.service.value)
            }
        }
        return claims
    }

    private mutating func bind(
        _ mount: DataMount,
        of task: SwarmTask,
        _ user: VolumeUser,
        to node: NodeID,
        _ stamp: Stamp
    ) -> VolumeClaim {
        if task.slot == 0 {
            guard mount.isOwner else { return VolumeClaim(mount.name) }
            let claim = own(mount, on: node, for: task, stamp).claim
            if mount.isWritten { supersede(on: node, mount.name, by: user, stamp) }
            pin(mount, of: user, on: node, stamp)
            return claim
        }
        let old = volumes.use(of: mount.name, by: task.serviceSlot)
        let places = places(of: mount, inSlot: task.slot, old, user)
        if places.isEmpty, !mount.isOwner { return VolumeClaim(mount.name) }
        let place = places.contains(node) ? node : places.first ?? node
        var (use, record) = (
            old ?? VolumeUse(task.serviceSlot, of: mount.name), record(of: mount.name, on: place)
        )
        if old == nil, user.isSingle, mount.isOwner { use.passedOver = passedOver(record) }
        if place == node
            ? mount.isOwner || record.isMissing : mount.isOwner && record.mark.data == 0
        {
            record = own(mount, on: place, for: task, stamp)
        }
        if mount.isWritten, old?.isNew != false {
            supersede(on: place, mount.name, by: user, stamp)
        }
        if mount.isWritten, place != node, rulesVersion >= .pins {
            supersede(on: node, mount.name, by: user, stamp)
        }
        pin(mount, of: user, on: place, stamp)
        if use.node != place || place == node || use.data == 0 {
            (use.node, use.data) = (place, record.mark.data)
        }
        (use.task, use.service, use.assignedAt) = (task.id, user.service.value.id, stamp.time)
        use.isWriter = mount.isWritten && !user.isJob
        use.isNew = rulesVersion >= .pins && old?.isNew != false
        // A slot that has left a shared folder has written nothing on this node yet.
        if mount.isDefaultFolder, old?.node != place { use.isNew = true }
        volumes.write(use)
        // A move or a report may have come between the scheduler's choice and this entry.
        return place == node && !record.mark.isBarred ? record.claim : VolumeClaim(mount.name)
    }

    /// Makes the volume on a node the place of a set of data, unless it is one already.
    private mutating func own(
        _ mount: DataMount,
        on node: NodeID,
        for task: SwarmTask,
        _ stamp: Stamp
    ) -> VolumeRecord {
        var record = record(of: mount.name, on: node)
        if record.mark.isBarred || record.mark.kind == .remote {
            return VolumeRecord(mount.name, on: node)
        }
        if record.isMissing, !isPinned(mount, on: node) {
            let uses = volumes.uses(of: mount.name, on: node, limit: 1)
            let isOthers = uses.contains { $0.slot.service != task.serviceSlot.service }
            record.wasLost =
                record.wasPinned && isOthers || uses.contains { services[$0.service] != nil }
            record.mark.generation = volumes.nextGeneration(of: mount.name)
            (record.isMissing, record.stage) = (false, .planned)
        } else if !record.isOwned {
            let generation = record.mark.data == 0 ? 0 : volumes.nextGeneration(of: mount.name)
            record.mark = VolumeMark(data: Self.dataID(task.id.mixed), generation: generation)
            if record.stage != .planned { record.stage = record.isEmpty ? .planned : .exists }
            point(volumes.uses(of: mount.name, on: node), at: record)
        }
        record.wasPinned = record.wasPinned || mount.isPinned && mount.swarmDefault != .pins
        record.isAccepted = false
        write(record, stamp)
        return record
    }

    /// Makes an id of a random number; it is never 0, and each JSON reader keeps it exact.
    static func dataID(_ random: UInt64) -> UInt64 { random >> 12 | 1 }

    /// Lets uses mean the data of a record.
    mutating func point(_ uses: [VolumeUse], at record: VolumeRecord) {
        for var use in uses {
            (use.node, use.data) = (record.node, record.mark.data)
            if use.awayOn == record.node { use.awayOn = nil }
            volumes.write(use)
        }
    }

    // MARK: Reports of tasks

    /// Notes what a task's new state says about its volumes.
    mutating func noteProgress(of task: SwarmTask, _ stamp: Stamp) {
        guard task.observed >= .running, let node = task.node, let user = volumeUser(of: task)
        else { return }
        // A node need not report each state, so only a container's exit code shows that it has run.
        let hasRun =
            task.observed.hasStarted || task.status.container.map { $0.exitCode != 0 } == true
        let claims = Dictionary(task.volumes.map { ($0.name, $0) }) { first, _ in first }
        for mount in user.mounts(inSlot: task.slot) {
            if hasRun {
                noteRun(of: task, on: node, mount, claims[mount.name], stamp)
            } else if task.status.container == nil {
                release(mount, of: task, on: node, stamp)
            }
        }
        for use in volumes.uses(of: task.serviceSlot)
        where hasRun && use.awaitsFirstStart && user.mount(use.name, inSlot: task.slot) == nil {
            forget(use, stamp)
        }
    }

    private mutating func noteRun(
        of task: SwarmTask,
        on node: NodeID,
        _ mount: DataMount,
        _ claim: VolumeClaim?,
        _ stamp: Stamp
    ) {
        if var record = volumes[mount.name, node], record.isOwned,
            record.stage != .marked || record.isMoved
        {
            if claim?.mark == record.mark, task.observed <= .complete {
                (record.stage, record.isMoved) = (.marked, false)
            } else if record.stage == .planned, claim == nil || claim?.mark == record.mark {
                record.stage = .exists
            }
            write(record, stamp)
        }
        let service = task.serviceSlot.service
        if task.slot == 0, mount.isWritten, rulesVersion >= .pins, task.desired < .shutdown,
            var record = volumes[mount.name, node], !record.globalWriters.contains(service)
        {
            record.globalWriters.append(service)
            write(record, stamp)
        }
        guard let old = volumes.use(of: mount.name, by: task.serviceSlot) else { return }
        var use = old
        if use.node != node, mount.isWritten { noteWrites(of: use, on: node, stamp) }
        // A node that was away may report the start of a task that has been replaced.
        guard task.desired < .shutdown || use.task == task.id, use.node == node || !use.isHeld
        else { return }
        (use.awayOn, use.isHeld) = (use.node == node ? nil : node, false)
        if use.awayOn == nil, old.awayOn != nil { use.isAccepted = false }
        if rulesVersion >= .pins, task.desired < .shutdown { use.isNew = false }
        if use != old { volumes.write(use) }
        guard use.awayOn != nil, use.awayOn != old.awayOn else { return }
        let from = record(of: use.name, on: use.node).hostname
        announce(
            VolumeEvent(
                kind: .left,
                name: use.name,
                slot: use.slot,
                from: from,
                to: hostname(of: node)
            ),
            stamp
        )
    }

    /// Records the copy that a task writes to while it is away from its data.
    private mutating func noteWrites(of use: VolumeUse, on node: NodeID, _ stamp: Stamp) {
        var record = record(of: use.name, on: node)
        let isClone =
            rulesVersion >= .pins && record.isOwned && record.mark.data == use.data
            && volumes.uses(of: use.name, on: node, limit: 1).isEmpty
        guard use.data != 0,
            record.mark == VolumeMark() || (isClone || record.mark.kind == .earlier) && use.isWriter
        else { return }
        let generation = record.mark.data == 0 ? 0 : record.mark.generation + 1
        record.mark = VolumeMark(
            use.isWriter ? .diverged : .earlier,
            data: use.data,
            generation: generation
        )
        record.stage = .exists
        write(record, stamp)
    }

    /// Frees a slot whose first task has ended without a container, and so without data.
    private mutating func release(
        _ mount: DataMount,
        of task: SwarmTask,
        on node: NodeID,
        _ stamp: Stamp
    ) {
        guard let record = volumes[mount.name, node],
            let use = volumes.use(of: mount.name, by: task.serviceSlot), use.task == task.id,
            use.node == node,
            mount.isDefaultFolder
                ? use.isNew : record.stage == .planned && record.mark.generation == 0
        else { return }
        forget(use, stamp)
    }

    /// Removes a use with its pin, and with the last one its record; a mark on the disk brings that back.
    mutating func forget(_ use: VolumeUse, _ stamp: Stamp) {
        volumes.remove(use)
        let others = volumes.uses(of: use.name, on: use.node, limit: 1)
        if let record = volumes[use.name, use.node],
            !others.contains(where: { $0.slot.service == use.slot.service })
        {
            endPins(in: [record], stamp) { $0.service == use.slot.service }
        }
        guard others.isEmpty, let record = volumes[use.name, use.node], !record.mark.isBarred,
            record.pins.isEmpty, record.globalWriters.isEmpty,
            volumes.move(of: use.name, on: use.node) == nil
        else { return }
        erase(record, stamp)
    }

    // MARK: Services and nodes

    /// Derives a service's uses from its tasks, when the rules or its label have changed.
    mutating func findUses(of service: Service, _ stamp: Stamp) {
        guard rulesVersion >= .volumes else { return findHomes(of: service, stamp) }
        followDefault(for: service, stamp)
        notePins(of: service, stamp)
        if VolumePolicy(service.spec.annotations.labels) == .anywhere {
            for (_, use) in volumes.slots(of: service.name).flatMap(\.value) { forget(use, stamp) }
        }
        guard service.template.value.hasMounts, !service.isPendingDelete else { return }
        for task in tasks(of: service.id) where task.isStanding && task.observed >= .assigned {
            guard let node = task.node else { continue }
            bind(task, to: node, stamp)
            noteProgress(of: task, stamp)
        }
    }

    /// Forgets the older half of the uses without a service, once there are very many.
    mutating func trimUses(_ stamp: Stamp) {
        guard volumes.useCount > tasks.count + Self.unusedMax else { return }
        let unused = volumes.allUses.filter { findService(named: $0.slot.service) == nil }
            .sorted { ($0.assignedAt, $0.slot, $0.name) < ($1.assignedAt, $1.slot, $1.name) }
        for use in unused.dropLast(Self.unusedMax / 2) { forget(use, stamp) }
    }

    /// Forgets the volumes of a removed node that no slot uses, unless they still need their mark.
    mutating func forgetVolumes(on node: NodeID, _ stamp: Stamp) {
        for record in volumes.allRecords where record.node == node {
            let isUnmarked = record.mark.isBarred && record.stage != .marked
            if !isUnmarked, volumes.uses(of: record.name, on: node, limit: 1).isEmpty {
                erase(record, stamp)
            }
        }
    }

    /// Gives a record to the same machine under another id.
    mutating func rekey(_ old: VolumeRecord, to node: NodeID, _ stamp: Stamp) {
        var record = old
        (record.node, record.hostname) = (node, hostname(of: node))
        for var use in volumes.uses(of: old.name, on: old.node) {
            use.node = node
            if use.awayOn == node { use.awayOn = nil }
            volumes.write(use)
        }
        erase(old, stamp)
        write(record, stamp)
    }
}
