/// Keeps a second database off the directory of the first, as after a rename.
///
/// A service may write to a copy that it has run on, until another one takes its place there.
extension ClusterState {
    /// The nodes on which a service would be a second writer of a volume, each with the first.
    ///
    /// `globals`: the global services that mount it.
    func twins(
        of user: VolumeUser,
        _ mount: DataMount,
        globals: [VolumeUser]
    ) -> [NodeID: VolumeUser] {
        guard mount.isWritten, mount.name.isVolumeName, user.policy != .shared else { return [:] }
        let others =
            (volumes.services(using: mount.name).compactMap(volumeUser(named:)) + globals).filter {
                $0.name != user.name && $0.policy != .shared && $0.runsSameProgram(as: user)
                    && !isIdle($0)
            }
        if others.isEmpty { return [:] }
        let own = copies(of: mount.name, by: user)
        var found: [NodeID: VolumeUser] = [:]
        for other in others {
            let theirs = copies(of: mount.name, by: other)
            guard own.known.isDisjoint(with: theirs.known) else { continue }
            let isRenamed = user.mayBeRenamed(other)
            // Unordered: each node gets one entry.
            for node in theirs.written.subtracting(own.known)
            where found[node] == nil && (isRenamed || hasOneWriter(mount, on: node, user, other)) {
                found[node] = other
            }
        }
        return found
    }

    /// Whether a pin keeps two services with the same program from writing side by side.
    ///
    /// The default's does not if one stack file has put them there, as an app and its worker.
    private func hasOneWriter(
        _ mount: DataMount,
        on node: NodeID,
        _ first: VolumeUser,
        _ second: VolumeUser
    ) -> Bool {
        let stack = first.service.value.spec.annotations.stack
        return stack != "" && stack == second.service.value.spec.annotations.stack
            ? isPinnedByLabel(mount, on: node) : isPinned(mount, on: node)
    }

    /// The nodes on which a service has run on a volume, and those on which it writes or will again.
    private func copies(
        of name: String,
        by user: VolumeUser
    ) -> (known: Set<NodeID>, written: Set<NodeID>) {
        var (known, written) = (Set<NodeID>(), Set<NodeID>())
        for use in volumes.uses(of: name, by: user.name) where !use.isNew && !user.isGlobal {
            known.insert(use.node)
            if user.mount(name, inSlot: use.slot.slot)?.isWritten == true {
                written.formUnion([use.node, use.awayOn ?? use.node])
            }
        }
        for record in volumes.records(of: name) where record.globalWriters.contains(user.name) {
            known.insert(record.node)
            if writesAsGlobal(user, to: record) { written.insert(record.node) }
        }
        for task in tasks(of: user.service.value.id) where task.isLive && task.observed >= .assigned
        {
            if volumeUser(of: task)?.mount(name, inSlot: task.slot)?.isWritten == true {
                written.insert(task.node ?? .none)
            }
        }
        return (known, written)
    }

    /// Whether a global service has or gets a task that writes to a record's volume.
    func writesAsGlobal(_ user: VolumeUser, to record: VolumeRecord) -> Bool {
        user.isGlobal && user.mount(record.name, inSlot: 0)?.isWritten == true
            && node(record.node).map(PlacementCheck(user.service.value.spec).fits) == true
    }

    /// Services that do not run when a new writer begins count as new when they return.
    mutating func supersede(on node: NodeID, _ name: String, by user: VolumeUser, _ stamp: Stamp) {
        if rulesVersion < .pins ? user.isGlobal : isKnown(user, to: name, on: node) { return }
        func isReplaced(_ other: VolumeUser) -> Bool {
            rulesVersion < .pins || other.runsSameProgram(as: user)
        }
        if volumes.services(using: name).contains(where: { $0 != user.name }) {
            for var use in volumes.uses(of: name, on: node, limit: rulesVersion < .pins ? 1 : .max)
            where use.slot.service != user.name
                && active(use).map({ isIdle($0.user) && isReplaced($0.user) }) != false
            {
                use.isNew = true
                volumes.write(use)
            }
        }
        guard var record = volumes[name, node] else { return }
        record.globalWriters.removeAll { [record] service in
            guard service != user.name else { return false }
            guard let other = volumeUser(named: service), other.isGlobal else { return true }
            return isReplaced(other) && (isIdle(other) || !writesAsGlobal(other, to: record))
        }
        write(record, stamp)
    }

    /// Whether a service has run on the copy of a node, and no other has taken its place.
    func isKnown(_ user: VolumeUser, to name: String, on node: NodeID) -> Bool {
        if user.isGlobal { return volumes[name, node]?.globalWriters.contains(user.name) == true }
        return volumes.uses(of: name, on: node, limit: 1).contains {
            $0.slot.service == user.name && !$0.isNew
        }
    }

    /// The other services that write to a pinned volume which a task writes to.
    package func otherWriters(beside task: SwarmTask) -> [(volume: String, service: String)] {
        guard let user = volumeUser(of: task), let node = task.node else { return [] }
        return user.mounts(inSlot: task.slot).filter {
            $0.isWritten && $0.name.isVolumeName && isPinnedByLabel($0, on: node)
        }
        .flatMap { mount in
            let slots = volumes.uses(of: mount.name, on: node, limit: 1).filter {
                $0.isWriter && active($0) != nil
            }
            let global = volumes[mount.name, node].map(activeGlobalWriters) ?? []
            return (slots.map(\.slot.service) + global.filter { !$0.isJob }.map(\.name))
                .filter { $0 != user.name }.map { (mount.name, $0) }
        }
    }

    /// The global services that have written to a record's volume, and still do.
    func activeGlobalWriters(of record: VolumeRecord) -> [VolumeUser] {
        record.globalWriters.compactMap(volumeUser(named:)).filter {
            writesAsGlobal($0, to: record)
        }
    }

    func hasNoWriter(_ record: VolumeRecord) -> Bool {
        activeGlobalWriters(of: record).isEmpty
            && volumes.uses(of: record.name, on: record.node, limit: 1).allSatisfy {
                !$0.isWriter || active($0) == nil
            }
    }

    /// Whether a service neither has a task nor is about to get one.
    private func isIdle(_ user: VolumeUser) -> Bool {
        (user.isJob || user.service.value.spec.mode == .replicated(replicas: 0))
            && countTasks(of: user.service.value.id) { $0.value.isLive } == 0
    }
}

extension VolumeUser {
    /// Whether both have the same command and image repository.
    fileprivate func runsSameProgram(as other: VolumeUser) -> Bool {
        guard let own = service.value.spec.task.container,
            let other = other.service.value.spec.task.container
        else { return false }
        return own.command + own.arguments == other.command + other.arguments
            && ImageName(own.image).repository == ImageName(other.image).repository
    }

    /// Whether one of two services with the same program looks like the other under a new name.
    fileprivate func mayBeRenamed(_ other: VolumeUser) -> Bool {
        let (own, theirs) = (service.value, other.service.value)
        let deploys = [own.history?.firstDeploy, theirs.history?.firstDeploy]
        // Where an older global service has run is not known.
        if deploys == [nil, nil], isGlobal || other.isGlobal { return false }
        let stack = own.spec.annotations.stack
        let (first, second) = (
            min(own.meta.createdAt, theirs.meta.createdAt),
            max(own.meta.createdAt, theirs.meta.createdAt)
        )
        if stack != "", stack == theirs.spec.annotations.stack, deploys[0] == deploys[1],
            second < first.endOfDeploy(after: second)
        {
            return false
        }
        return hasVariables(of: other) || isMissing(other) || other.isMissing(self)
    }

    /// Whether both have equal environment variables.
    func hasVariables(of other: VolumeUser) -> Bool {
        service.value.spec.task.container?.environment.sorted()
            == other.service.value.spec.task.container?.environment.sorted()
    }

    /// Whether another service of its stack was in no deploy with it.
    func isMissing(_ other: VolumeUser) -> Bool {
        service.value.history?.missing.contains(other.service.value.id) == true
    }
}
