/// A copy of volumes to another node that is under way; no task uses them meanwhile.
package struct VolumeMove: Hashable, Sendable {
    /// The manager that copies has to renew the move within this time, or the leader cancels it.
    package static let lease = Duration.seconds(15)

    package var id: UInt64
    /// The slot that the operator has named.
    package var slot: ServiceSlot
    package var source = NodeID.none
    package var target: NodeID
    /// The slot's volumes, and the other volumes of all that use these.
    package var names: [String] = []
    /// That of the marks which the move writes.
    package var generation: UInt64 = 0
    package var until = Timestamp.zero
    /// Set if a project's services go along; `slot` then names the project.
    package var takeOver: TakeOver?
    /// The services whose command has ended, and that cannot run on the target; they stay behind.
    package var endedServices: [String] = []

    /// A move without volumes.
    package init(id: UInt64, of slot: ServiceSlot, to target: NodeID) {
        (self.id, self.slot, self.target) = (id, slot, target)
    }
}

/// The entries of the log for a move: `begin`, `renew`..., `install`, and `finish` or `cancel`.
extension ClusterState {
    private static let noCopyAdvice = "--no-copy changes only the home"

    /// The move with this id, while it is under way.
    package func move(_ id: UInt64) -> VolumeMove? { volumes.common.moves.first { $0.id == id } }

    /// The slots that go along, the named one first.
    package func slots(of move: VolumeMove) -> [ServiceSlot] {
        let uses = move.names.flatMap { volumes.uses(of: $0, on: move.source) }.filter {
            active($0) != nil && !move.endedServices.contains($0.slot.service)
        }
        let named = move.takeOver?.services.flatMap(slotsWithData) ?? [move.slot]
        return named + Set(uses.map(\.slot)).subtracting(named).sorted()
    }

    /// Cancels the moves whose manager has not renewed them.
    func expiredMoves(at time: Timestamp) -> [Command] {
        volumes.common.moves.filter { $0.until <= time }.map { move in
            .changeVolumes(VolumeChange(.cancel, move.slot, node: move.target, id: move.id))
        }
    }

    mutating func beginMove(_ change: VolumeChange, _ stamp: Stamp) throws(Rejection) {
        guard nodes[change.node] != nil else { throw .missing("node", change.node) }
        // A rejection has to leave the state as it was.
        var new = self
        let uses =
            change.takeOver == nil ? try settledUses(of: change.slot, target: change.node) : []
        for use in uses where use.node != .none {
            if let node = use.awayOn, use.isWriter, node != change.node, nodes[node] != nil,
                volumes[use.name, node]?.mark.isBarred != true
            {
                // A task that has failed over takes along what it runs on.
                new.settle(use, on: node, leaving: .diverged, id: change.id, stamp)
            } else if use.data == 0, volumes[use.name, use.node]?.mark.kind == .current {
                new.settle(use, on: use.node, leaving: .earlier, id: change.id, stamp)
            } else {
                new.volumes.write(use)
            }
        }
        var move =
            if let takeOver = change.takeOver { try plan(takeOver, change, stamp) } else {
                try new.plan(change)
            }
        move.until = stamp.time.advanced(by: VolumeMove.lease)
        self = new
        volumes.common.moves.append(move)
        if let takeOver = move.takeOver { announce(takeOver, stamp) }
        for name in move.names {
            var target = record(of: name, on: move.target)
            if target.stage == .planned, target.mark.data == 0 {
                (target.stage, target.isEmpty) = (.exists, true)
            }
            write(target, stamp)
            announce(VolumeEvent(kind: .changed, name: name), stamp)
        }
    }

    private func copied(_ slot: ServiceSlot) -> [VolumeUse] {
        currentUses(of: slot).filter { $0.name.first != "/" && $0.node != .none && $0.data != 0 }
    }

    private func plan(_ change: VolumeChange) throws(Rejection) -> VolumeMove {
        func refusal(_ text: String) -> Rejection { Rejection(.failedPrecondition, text) }
        let own = copied(change.slot)
        if own.isEmpty {
            throw refusal(
                "it has no local volume with data, and bind mounts are not copied; \(Self.noCopyAdvice)"
            )
        }
        guard let source = own.first(where: { $0.node != change.node })?.node else {
            throw refusal("\(hostname(of: change.node)) is its home already")
        }
        var move = VolumeMove(id: change.id, of: change.slot, to: change.node)
        move.source = source
        move.endedServices = change.endedServices
        return try completing(move)
    }

    /// The move with the volumes of all slots that go along.
    func completing(
        _ begun: VolumeMove,
        without left: [String] = []
    ) throws(Rejection) -> VolumeMove {
        var move = begun
        let source = move.source
        while case let used = slots(of: move).flatMap(copied).filter({ $0.node == source }),
            case let names = Set(move.names + used.map(\.name)).subtracting(left),
            names.count > move.names.count
        {
            move.names = names.sorted()
        }
        move.generation = move.names.map(volumes.nextGeneration).max() ?? 1
        for name in move.names { try checkNoMove(of: name, on: [source, move.target]) }
        var untied = self
        untied.untieFollowers(of: move, Stamp(version: applied, time: .zero))
        if let why = obstacle(toCopying: move) ?? untied.obstacle(toFollowing: move) {
            throw Rejection(.failedPrecondition, why)
        }
        return move
    }

    private func obstacle(toCopying move: VolumeMove) -> String? {
        for name in move.names {
            let record = record(of: name, on: move.source)
            if !name.isVolumeName {
                return "the name of the volume \(name) depends on the node; \(Self.noCopyAdvice)"
            }
            if !record.isOwned || record.isMissing
                || volumes.uses(of: name, on: move.source).contains(where: {
                    $0.data != record.mark.data
                })
            {
                return
                    "the volume \(name) on \(record.hostname) \(record.isMissing ? "was removed" : "is outdated"); \(Self.noCopyAdvice)"
            }
            let ids = [move.target] + formerIDs(of: move.target, with: name)
            let uses = ids.filter { $0 != move.source }.flatMap { volumes.uses(of: name, on: $0) }
            if let other = uses.first(where: { $0.isWriter && active($0) != nil }) {
                return
                    "\(self.name(of: other.slot)) has its own data in \(name) on \(hostname(of: move.target)); move that first"
            }
        }
        for id in [move.source, move.target] {
            let hostname = record(of: move.names.first ?? "", on: id).hostname
            guard let node = nodes[id]?.value, node.status.state == .ready else {
                return "\(hostname) is not ready; \(Self.noCopyAdvice)"
            }
            if node.level < .marks { return "upgrade Waggle on \(hostname) first" }
        }
        return nil
    }

    private func obstacle(toFollowing move: VolumeMove) -> String? {
        let slots = slots(of: move)
        for slot in slots {
            var lacks = lacks(of: move.target, for: slot)
            let isNamed = move.takeOver?.services.contains(slot.service) ?? (slot == move.slot)
            if !isNamed,
                let bind = volumeUser(named: slot.service)?.mounts(inSlot: slot.slot).first(where: {
                    $0.isWritten && $0.name.first == "/" && isPinned($0, on: move.source)
                })
            {
                lacks.append("it is pinned to the bind mount \(bind.name)")
            }
            if let lost = service(named: slot.service).flatMap({ lostBuild(of: $0.spec.task) }) {
                lacks.append("\(lost)")
            }
            if lacks.isEmpty { continue }
            let role = isNamed ? "" : ", which uses the same volume"
            return
                "\(hostname(of: move.target)) cannot run \(name(of: slot))\(role): \(lacks.joined(separator: ", "))"
        }
        for node in [move.source, move.target] {
            for task in liveTasks(mounting: move.names, on: node)
            where task.isStanding && !slots.contains(task.serviceSlot)
                && move.takeOver?.services.contains(task.serviceSlot.service) != true
            {
                // A reader that has started before the first writer has no use yet.
                if task.slot > 0, let user = volumeUser(of: task), user.policy != .anywhere,
                    !user.sources.contains(where: \.isOwner),
                    lacks(of: move.target, for: task.serviceSlot).isEmpty
                {
                    continue
                }
                return
                    "\(task.displayName) uses the volume \(move.names.joined(separator: " or ")) on \(hostname(of: node)) too, and cannot follow; stop it first"
            }
        }
        return nil
    }

    mutating func continueMove(_ change: VolumeChange, _ stamp: Stamp) throws(Rejection) {
        guard let place = volumes.common.moves.firstIndex(where: { $0.id == change.id }) else {
            throw Rejection(
                .failedPrecondition,
                "the move of \(name(of: change.slot)) was cancelled"
            )
        }
        let move = volumes.common.moves[place]
        // A take-over from a removed node copies nothing.
        let ends =
            move.names.isEmpty && nodes[move.source] == nil
            ? [move.target] : [move.source, move.target]
        if change.step != .cancel,
            let lost = ends.first(where: {
                nodes[$0]?.value.status.state ?? .down == .down
            })
        {
            throw Rejection(.failedPrecondition, "\(hostname(of: lost)) is down")
        }
        volumes.common.moves[place].until = stamp.time.advanced(by: VolumeMove.lease)
        if change.step == .finish {
            if let takeOver = move.takeOver { moveSpecs(of: takeOver, to: move.target, stamp) }
            untieFollowers(of: move, stamp)
            moveBindMounts(of: move, stamp)
        }
        if change.step == .finish || change.step == .cancel {
            volumes.common.moves.remove(at: place)
        }
        for name in move.names where change.step != .renew {
            advance(name, of: move, by: change.step, stamp)
        }
        guard let takeOver = move.takeOver else { return }
        if change.step == .finish { leaveSource(of: takeOver, move, stamp) }
        if change.step == .cancel { announce(takeOver, stamp) }
    }

    private mutating func advance(
        _ name: String,
        of move: VolumeMove,
        by step: VolumeChange.Step,
        _ stamp: Stamp
    ) {
        var (source, target) = (
            record(of: name, on: move.source), record(of: name, on: move.target)
        )
        let (uses, data) = (volumes.uses(of: name, on: move.source), source.mark.data)
        if step == .cancel {
            hold(uses.filter { $0.awayOn == nil }, at: source)
            return announce(
                VolumeEvent(kind: .cancelled, name: name, slot: move.slot, to: source.hostname),
                stamp
            )
        }
        target.mark = VolumeMark(
            step == .finish ? .current : .unfinished,
            data: data,
            generation: move.generation
        )
        (target.stage, target.isMissing) = (.exists, false)
        guard step == .finish else {
            point(volumes.uses(of: name, on: move.target), at: source)
            return write(target, stamp)
        }
        (target.stage, target.isMoved, target.isEmpty) = (.installed, true, source.isEmpty)
        (target.wasPinned, target.wasLost) = (source.wasPinned, source.wasLost)
        (source.mark, source.stage) = (
            VolumeMark(.outdated, data: data, generation: move.generation), .exists
        )
        (source.isMoved, source.wasLost) = (false, false)
        for record in [source, target] { write(record, stamp) }
        hold(uses, at: target)
        // The next run of such a service finds the data as a new service would.
        for use in uses where move.endedServices.contains(use.slot.service) { volumes.remove(use) }
        announce(
            VolumeEvent(
                kind: .moved,
                name: name,
                slot: move.slot,
                from: source.hostname,
                to: target.hostname
            ),
            stamp
        )
    }

    /// The target has checked that it has the same paths.
    private mutating func moveBindMounts(of move: VolumeMove, _ stamp: Stamp) {
        for use in slots(of: move).flatMap(currentUses)
        where use.name.first == "/" && move.takeOver?.services.contains(use.slot.service) != true {
            if let mount = active(use)?.mount, mount.isDefaultFolder, !isPinned(mount, on: use.node)
            {
                continue
            }
            settle(use, on: move.target, leaving: .earlier, id: move.id, stamp)
        }
    }
}
