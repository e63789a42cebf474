/// Which data a task means by a volume's name, and what keeps it from starting there.
extension ClusterState {
    /// The nodes that have the data of a mount; empty if it has none yet.
    func places(
        of mount: DataMount,
        inSlot slot: UInt64,
        _ use: VolumeUse?,
        _ user: VolumeUser
    ) -> [NodeID] {
        if let use {
            // A project's constraint says where its folders are.
            if rulesVersion >= .projects, mount.name.first == "/", !mount.isWritten,
                user.service.value.spec.tiedNode != nil
            {
                return []
            }
            if rulesVersion >= .keptData, mount.name.isPath, mount.isPinned, !use.isHeld {
                return isPinned(mount, on: use.node) ? [use.node] : []
            }
            let own = volumes[use.name, use.node]
            if use.isHeld || own?.mark.kind != .remote && (mount.isOwner || use.data != 0) {
                return [use.node]
            }
        }
        guard mount.name.isVolumeName else { return [] }
        // As in Compose, all replicas of a project's service mean the same data.
        if rulesVersion >= .projects, !user.isSingle, user.service.value.spec.annotations.isProject,
            let first = volumes.use(of: mount.name, by: ServiceSlot(service: user.name, slot: 1)),
            first.data != 0
        {
            return [first.node]
        }
        if use != nil || user.isSingle || !mount.isOwner { return candidates(for: mount, user) }
        let others = volumes.services(using: mount.name).filter { $0 != user.name }
        if !others.isEmpty, user.isJob || !mount.isWritten { return candidates(for: mount, user) }
        // Replicas have a copy on each of their nodes, so only equal slots mean the same data.
        let same = others.compactMap {
            volumes.use(of: mount.name, by: ServiceSlot(service: $0, slot: slot))
        }
        .filter { $0.data != 0 && !isSeparate($0, from: user) }
        return ((same.first(where: \.isWriter) ?? same.first)?.node).map { [$0] } ?? []
    }

    /// How likely a record has the data that a new user means, the most likely first.
    private enum Evidence: Comparable {
        case writer, removedWriter, remote, contents, job, olderCopy
    }

    private func candidates(for mount: DataMount, _ user: VolumeUser) -> [NodeID] {
        let (records, judge) = (
            volumes.records(of: mount.name), PlacementCheck(user.service.value.spec)
        )
        let ranked = records.compactMap { record -> (node: NodeID, evidence: Evidence)? in
            let uses = volumes.uses(of: record.name, on: record.node, limit: 1)
            // The service's other slots have copies of their own.
            let writers = uses.filter {
                $0.isWriter && (rulesVersion < .pins || $0.slot.service != user.name)
            }
            if uses.isEmpty || record.mark.data == 0 {
                // Only its node's report speaks for it, and that never overrides constraints.
                guard node(record.node).map(judge.fits) == true else { return nil }
            } else if uses.contains(where: { isSeparate($0, from: user) }) {
                return nil
            }
            switch record.mark.kind {
            case .remote: return (record.node, .remote)
            case _ where !writers.isEmpty:
                return (
                    record.node, writers.contains { active($0) != nil } ? .writer : .removedWriter
                )
            case .current where !record.globalWriters.isEmpty:
                let isActive = !activeGlobalWriters(of: record).isEmpty
                return (record.node, isActive ? .writer : .removedWriter)
            case .current where !record.isEmpty && !record.isMissing:
                return (record.node, .contents)
            case .current: return record.isOwned ? (record.node, .job) : nil
            default:
                let isLast = !records.contains { $0.isOwned && $0.mark.data == record.mark.data }
                return mount.isPinned && isLast && !record.isEmpty ? (record.node, .olderCopy) : nil
            }
        }
        let best = ranked.map(\.evidence).min()
        let all = ranked.filter { $0.evidence == best }.map(\.node)
        // The only task of a service continues the first slot of the one before; a pinned one asks.
        guard rulesVersion >= .pins, all.count > 1, mount.isWritten, !mount.isPinned, !user.isJob
        else { return all }
        let first = all.filter { node in
            volumes.uses(of: mount.name, on: node, limit: 1).contains {
                $0.isWriter && $0.slot.slot == 1
            }
        }
        return first.isEmpty ? all : first
    }

    /// Whether a use is of another existing service, whose constraints share no node with the user's.
    func isSeparate(_ use: VolumeUse, from user: VolumeUser) -> Bool {
        guard use.slot.service != user.name, let other = active(use)?.user else { return false }
        let (own, theirs) = (
            PlacementCheck(user.service.value.spec), PlacementCheck(other.service.value.spec)
        )
        if node(use.node).map(own.fits) == true { return false }
        let allowed = nodes.lazy.map(\.value.value).filter(theirs.fits)
        // A service whose only node was removed still means the data that was there.
        return allowed.contains { _ in true } && !allowed.contains(where: own.fits)
    }

    /// Why a slot must not start on a record's volume, with the command that ends the wait.
    func obstacle(
        to mount: DataMount,
        at record: VolumeRecord,
        _ use: VolumeUse?,
        of slot: ServiceSlot
    ) -> String? {
        if let move = volumes.move(of: record.name, on: record.node) {
            return "it is being moved to \(hostname(of: move.target))"
        }
        var choice: String {
            slot.slot == 0
                ? "'waggle volume accept \(slot.service)'"
                : "'waggle volume move --no-copy \(name(of: slot)) \(record.hostname)'"
        }
        let isOwn = use?.node == record.node && record.mark.kind != .remote
        if record.mark.isBarred
            || isOwn && (record.mark.kind != .current || use?.data != record.mark.data)
        {
            let flaw = record.mark.kind == .unfinished ? "unfinished" : "outdated"
            return
                "the copy on \(record.hostname) is \(flaw); start the node that has the current one\(OperatorDecision.flawedCopy)\(choice)"
        }
        if record.isMissing || record.wasLost, isPinned(mount, on: record.node) {
            return nodes[record.node] == nil
                ? "\(OperatorDecision.removedVolume)\(OperatorDecision.removedNode), so run \(freshStart(of: slot))"
                : "\(OperatorDecision.removedVolume)to start with what is there now, run 'waggle volume accept \(name(of: slot))'"
        }
        guard record.isMoved, let source = unmarkedSource(of: record) else { return nil }
        return
            "\(source.hostname) has not marked its copy as outdated yet; if that node is gone, run \(choice)"
    }

    /// The command for a slot whose node has left; `accept` would have no copy to take.
    func freshStart(of slot: ServiceSlot) -> String {
        "'waggle volume move --no-copy \(name(of: slot)) NODE'"
    }

    /// Until the source of a move has its mark, a restored backup could start a task on it.
    private func unmarkedSource(of record: VolumeRecord) -> VolumeRecord? {
        let mark = VolumeMark(.outdated, data: record.mark.data, generation: record.mark.generation)
        return volumes.records(of: record.name).first {
            $0.mark == mark && $0.stage != .marked && nodes[$0.node] != nil
        }
    }

    /// Where the volumes of a service's first slot are, if no node has all of them.
    package func splitVolumes(of service: String) -> [VolumeRecord] {
        guard let user = volumeUser(named: service), !user.isGlobal else { return [] }
        let slot = ServiceSlot(service: service, slot: 1)
        let all = user.mounts(inSlot: 1).map { mount in
            (mount.name, places(of: mount, inSlot: 1, volumes.use(of: mount.name, by: slot), user))
        }.filter { !$1.isEmpty }
        let isWhole = all.first?.1.contains { node in all.allSatisfy { $1.contains(node) } }
        return isWhole != false ? [] : all.map { record(of: $0, on: $1[0]) }
    }

    /// Whether the slots of a service keep to their data.
    func keepsData(_ service: Service) -> Bool {
        guard let user = volumeUser(named: service.name) else {
            return false
        }
        let first = volumes.slots(of: service.name).first { _ in true }
        return user.mounts(inSlot: first?.key ?? 1).contains { mount in
            first?.value[mount.name].map { $0.data != 0 } ?? mount.isOwner
        }
    }

    /// Whether the nodes have to be asked for their volumes before a task is placed.
    func needsSurvey(_ mounts: [DataMount], of slot: ServiceSlot, _ user: VolumeUser) -> Bool {
        !user.isGlobal
            && mounts.contains { mount in
                let use = volumes.use(of: mount.name, by: slot)
                return mount.name.isVolumeName && use?.isHeld != true
                    && use?.service != user.service.value.id
            }
    }

    /// Whether a task has to stop because its data is being moved, or is not what it was told.
    func evicts(_ task: SwarmTask) -> Bool {
        guard task.observed >= .assigned, let node = task.node else { return false }
        let slot = task.serviceSlot
        let uses = volumes.slots(of: slot.service)[slot.slot] ?? SortedMap()
        if task.observed < .running, task.volumes.contains(where: { isStale($0, on: node) }) {
            return true
        }
        let isUnbound = { (claim: VolumeClaim) in
            task.slot > 0 && uses[claim.name] == nil
        }
        guard
            !volumes.common.moves.isEmpty || uses.contains(where: \.value.isHeld)
                || task.volumes.contains(where: isUnbound),
            let user = volumeUser(of: task)
        else { return false }
        return user.mounts(inSlot: task.slot).contains { mount in
            if volumes.move(of: mount.name, on: node) != nil { return true }
            if let use = uses[mount.name] {
                return use.isHeld && use.node != node
            }
            // A reader that has started before the first writer follows it.
            guard task.slot > 0, !mount.isOwner, !task.volumes.isEmpty else { return false }
            let places = candidates(for: mount, user).filter {
                volumes[mount.name, $0]?.isOwned == true
            }
            return !places.isEmpty && !places.contains(node)
        }
    }

    private func isStale(_ claim: VolumeClaim, on node: NodeID) -> Bool {
        guard let record = volumes[claim.name, node] else { return claim.stage != .planned }
        if record.mark.kind == .remote { return false }
        return record.mark.isBarred
            || claim.mark.data != 0 && (record.isMissing || record.mark != claim.mark)
    }
}
