/// The operator's decisions about which copy counts; they change no file.
extension ClusterState {
    /// The uses of a slot's current mounts; before its first placement they may have no node.
    package func currentUses(of slot: ServiceSlot) -> [VolumeUse] {
        let known = volumes.uses(of: slot)
        guard let user = volumeUser(named: slot.service) else { return known }
        guard slot.slot > 0, !known.isEmpty || !tasks(in: slot).isEmpty else { return [] }
        let mounted = user.mounts(inSlot: slot.slot).map { mount in
            if let use = volumes.use(of: mount.name, by: slot) { return use }
            var use = VolumeUse(slot, of: mount.name)
            let places = places(of: mount, inSlot: slot.slot, nil, user)
            if places.count == 1 {
                (use.node, use.data) = (places[0], record(of: use.name, on: places[0]).mark.data)
            }
            // It has not written yet, so it still must not become a second writer.
            (use.isWriter, use.isNew) = (mount.isWritten && !user.isJob, true)
            return use
        }
        return mounted
            + known.filter { $0.awaitsFirstStart && user.mount($0.name, inSlot: slot.slot) == nil }
    }

    /// The same for a command, which needs at least one and none that is being moved.
    func settledUses(of slot: ServiceSlot, target: NodeID) throws(Rejection) -> [VolumeUse] {
        let uses = currentUses(of: slot)
        if uses.isEmpty {
            throw Rejection(.notFound, "\(name(of: slot)) has no home; see 'waggle volume ls'")
        }
        for use in uses {
            try checkNoMove(of: use.name, on: [use.node, use.awayOn ?? .none, target])
        }
        return uses
    }

    func checkNoMove(of volume: String, on ends: [NodeID]) throws(Rejection) {
        guard let move = ends.compactMap({ volumes.move(of: volume, on: $0) }).first else {
            return
        }
        throw Rejection(
            .failedPrecondition,
            "\(name(of: move.slot)) is being moved; an interrupted move ends within \(VolumeMove.lease.components.seconds) s"
        )
    }

    mutating func choose(_ change: VolumeChange, _ stamp: Stamp) throws(Rejection) {
        guard nodes[change.node] != nil else { throw .missing("node", change.node) }
        for use in try settledUses(of: change.slot, target: change.node) {
            settle(use, on: change.node, leaving: .earlier, id: change.id, stamp)
            endSplit(of: use.name, in: use.slot, stamp)
            acceptUnusedCopies(of: use.name, stamp)
        }
    }

    mutating func accept(_ change: VolumeChange, _ stamp: Stamp) throws(Rejection) {
        let (service, user) = (change.slot.service, volumeUser(named: change.slot.service))
        if let user, user.isGlobal, !user.sources.isEmpty {
            return try acceptOnAllNodes(user, id: change.id, stamp)
        }
        var slots = [change.slot.slot]
        if change.slot.slot == 0 {
            let waiting = user.map { tasks(of: $0.service.value.id).map(\.slot) } ?? []
            slots = Set(volumes.slots(of: service).map(\.key) + waiting).sorted()
        }
        var uses: [VolumeUse] = []
        for slot in slots.isEmpty ? [0] : slots {
            uses += try settledUses(of: ServiceSlot(service: service, slot: slot), target: .none)
        }
        for use in uses {
            let record = record(of: use.name, on: use.awayOn ?? use.node)
            guard
                record.mark.isBarred
                    || nodes[record.node] == nil && (use.isWriter || use.node != .none)
            else { continue }
            throw Rejection(
                .failedPrecondition,
                "\(name(of: use.slot)) has no current copy of \(use.name) to accept; choose a node with 'waggle volume move --no-copy \(name(of: use.slot)) NODE'"
            )
        }
        for listed in uses where listed.node != .none {
            var use = volumes.use(of: listed.name, by: listed.slot) ?? listed
            if use.awayOn != nil, !use.isWriter, nodes[use.node] != nil {
                // The next backup has to read the real data again.
                use.isAccepted = true
                volumes.write(use)
            } else {
                settle(use, on: use.awayOn ?? use.node, leaving: .earlier, id: change.id, stamp)
            }
        }
        for use in uses { endSplit(of: use.name, in: use.slot, stamp) }
        for name in Set(uses.map(\.name)).sorted() { acceptUnusedCopies(of: name, stamp) }
    }

    mutating func acceptUnusedCopies(of name: String, _ stamp: Stamp) {
        for var record in rulesVersion < .pins ? [] : unusedCopies(of: name) {
            record.isAccepted = true
            write(record, stamp)
        }
    }

    private mutating func acceptOnAllNodes(
        _ user: VolumeUser,
        id: UInt64,
        _ stamp: Stamp
    ) throws(Rejection) {
        let served = Set(tasks(of: user.service.value.id).filter(\.isStanding).compactMap(\.node))
        let records = user.mounts(inSlot: 0).flatMap { volumes.records(of: $0.name) }
            .filter { served.contains($0.node) && ($0.isMissing || $0.wasLost || $0.mark.isBarred) }
        for record in records { try checkNoMove(of: record.name, on: [record.node]) }
        for record in records {
            renew(
                record,
                as: record.isOwned ? record.mark.data : Self.dataID(id ^ record.node.mixed),
                stamp
            )
        }
        for mount in user.mounts(inSlot: 0) { acceptUnusedCopies(of: mount.name, stamp) }
    }

    /// Makes whatever a node has the data of a use; the copies that nothing uses then get `kind`.
    mutating func settle(
        _ use: VolumeUse,
        on node: NodeID,
        leaving kind: VolumeMark.Kind,
        id: UInt64,
        _ stamp: Stamp
    ) {
        let others = volumes.uses(of: use.name, on: use.node).filter { $0.slot != use.slot }
        let isLeading =
            use.isWriter && use.name.isVolumeName && use.node != node
            && !others.contains { $0.slot.service == use.slot.service || writesAtItsData($0) }
        let isLeft = use.node != node && (isLeading || others.isEmpty)
        var record = record(of: use.name, on: node)
        let isTaken = record.isOwned && !volumes.uses(of: use.name, on: node, limit: 1).isEmpty
        let keepsID =
            use.data != 0 && (isLeft || use.node == node)
            && !volumes.records(of: use.name).contains {
                $0.isOwned && $0.mark.data == use.data && ![use.node, node].contains($0.node)
            }
        record = renew(
            record,
            as: isTaken ? record.mark.data : keepsID ? use.data : Self.dataID(id ^ node.mixed),
            stamp
        )
        var own = use
        (own.passedOver, own.isAccepted) = ("", true)
        // Those that have failed over with it return with it.
        let returning = others.filter {
            use.isWriter && use.node == node && $0.awayOn != nil
                && $0.slot.service != use.slot.service
        }
        hold([own] + (isLeading ? others : returning), at: record)
        for var other in volumes.records(of: use.name)
        where other.mark.data == use.data && use.data != 0 && other.node != node {
            guard other.mark.kind == .diverged || isLeft && other.node == use.node && other.isOwned
            else { continue }
            (other.mark.kind, other.mark.generation, other.stage) = (
                kind, record.mark.generation, .exists
            )
            if isLeft, record.isOwned { other.mark.data = record.mark.data }
            if other.isMissing || nodes[other.node] == nil {
                erase(other, stamp)
            } else {
                write(other, stamp)
            }
        }
        guard use.node != node, use.node != .none, use.awayOn != node else { return }
        announce(
            VolumeEvent(
                kind: .left,
                name: use.name,
                slot: use.slot,
                from: hostname(of: use.node),
                to: record.hostname
            ),
            stamp
        )
    }

    /// A database that runs is not taken from its data by a command that names another service.
    private func writesAtItsData(_ use: VolumeUse) -> Bool {
        use.isWriter && nodes[use.node]?.value.status.state != .down && runs(use.slot, on: use.node)
    }

    private func runs(_ slot: ServiceSlot, on node: NodeID) -> Bool {
        tasks(in: slot).contains { $0.node == node && $0.isStanding && $0.observed == .running }
    }

    /// Gives a record a mark that replaces any other, and that a new volume may get too.
    @discardableResult
    mutating func renew(
        _ old: VolumeRecord,
        as data: UInt64,
        _ stamp: Stamp
    ) -> VolumeRecord {
        var record = old
        if record.mark.kind != .remote {
            record.mark = VolumeMark(data: data, generation: volumes.nextGeneration(of: old.name))
            (record.stage, record.isMissing, record.wasLost, record.isMoved) = (
                .planned, false, false, false
            )
        }
        if record.disk == .covered { record.disk = .unknown }
        point(volumes.uses(of: old.name, on: old.node), at: record)
        write(record, stamp)
        return record
    }

    /// Lets the next tasks of some slots start only on a record's volume.
    mutating func hold(_ uses: [VolumeUse], at record: VolumeRecord) {
        let rules = rulesVersion
        for var use in uses {
            // A pin goes where the data goes.
            let pins = volumes[use.name, use.node]?.pins ?? []
            volumes[record.name, record.node]?.add(pins, rules)
            if let projects = volumes[use.name, use.node]?.projects, projects != VolumeProjects() {
                volumes[record.name, record.node]?.projects = projects
            }
            // One that its constraints keep from that node would wait without end.
            let judge = findService(named: use.slot.service).map { PlacementCheck($0.value.spec) }
            let fits = node(record.node).flatMap { judge?.fits($0) } ?? true
            use.isHeld = fits && !runs(use.slot, on: record.node)
            use.awayOn = fits ? nil : use.awayOn ?? use.node
            point([use], at: record)
        }
    }
}
