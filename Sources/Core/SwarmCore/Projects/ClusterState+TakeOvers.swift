/// What a `TakeOver` adds to the entries of a move.
extension ClusterState {
    /// Whether a take-over keeps the service stopped.
    func isTakenOver(_ service: Service) -> Bool {
        volumes.common.moves.contains { $0.takeOver?.services.contains(service.name) == true }
    }

    /// The tasks that have to end before the copy.
    func liveTasks(of takeOver: TakeOver) -> [SwarmTask] {
        takeOver.services.compactMap { service(named: $0) }.flatMap { tasks(of: $0.id) }.filter {
            $0.isLive && $0.node.map { nodes[$0]?.value.status.state ?? .down } != .down
        }
    }

    /// The slots of a service that have uses, or else its first one.
    func slotsWithData(of service: String) -> [ServiceSlot] {
        let numbers = volumes.slots(of: service).map(\.key)
        return (numbers.isEmpty ? [1] : numbers).map { ServiceSlot(service: service, slot: $0) }
    }

    /// The uses whose data is on the old node.
    func uses(of takeOver: TakeOver) -> [VolumeUse] {
        takeOver.services.flatMap(slotsWithData).flatMap(currentUses).filter {
            $0.node == takeOver.source && $0.name.isVolumeName && $0.data != 0
        }
    }

    func plan(
        _ takeOver: TakeOver,
        _ change: VolumeChange,
        _ stamp: Stamp
    ) throws(Rejection) -> VolumeMove {
        func refusal(_ text: String) -> Rejection { Rejection(.failedPrecondition, text) }
        guard rulesVersion >= .projects else {
            throw refusal("upgrade Waggle on all managers first")
        }
        if let why = obstacle(to: takeOver) { throw refusal(why) }
        if volumes.common.moves.contains(where: { $0.takeOver?.stack == takeOver.stack }) {
            throw refusal(
                "another take-over is under way; an interrupted one ends within \(VolumeMove.lease.components.seconds) s"
            )
        }
        let services = takeOver.services.compactMap { service(named: $0) }
        guard services.allSatisfy({ $0.spec.tiedNode ?? takeOver.source == takeOver.source }) else {
            throw refusal("the project has moved meanwhile; deploy again")
        }
        var move = VolumeMove(id: change.id, of: change.slot, to: change.node)
        move.source = takeOver.source
        move.takeOver = takeOver
        move.endedServices = change.endedServices
        guard nodes[move.source] != nil, move.source != move.target else { return move }
        let folders = services.flatMap { $0.spec.task.container?.mounts ?? [] }.filter {
            $0.localPath != nil
        }.map(\.source)
        let global = volumes.allRecords.filter {
            $0.node == move.source && $0.isOwned
                && $0.globalWriters.contains(where: takeOver.services.contains)
        }
        move.names = global.map(\.name).filter { !folders.contains($0) }
        // The new node has to fit the specs that they will have.
        var moved = self
        moved.moveSpecs(of: takeOver, to: move.target, stamp)
        return try moved.completing(move, without: folders)
    }

    /// A node that is down may still run the services.
    func obstacle(to takeOver: TakeOver) -> String? {
        guard let node = node(takeOver.source), node.status.state == .down else { return nil }
        return
            "\(node.callName) is down, and may still write to the project's data; start it, or if it is gone for good, restore that data here and run 'docker node rm \(node.id)'"
    }

    mutating func moveSpecs(of takeOver: TakeOver, to target: NodeID, _ stamp: Stamp) {
        for old in takeOver.services.compactMap({ findService(named: $0) }) {
            let moved = { [rulesVersion] in takeOver.moved($0, to: target, under: rulesVersion) }
            relocate(
                old,
                to: moved(old.value.spec),
                previous: old.value.previousSpec.map(moved),
                stamp
            )
        }
    }

    /// Lets the services use the new node's folders, and its volumes in place of those that were not copied.
    mutating func leaveSource(of takeOver: TakeOver, _ move: VolumeMove, _ stamp: Stamp) {
        guard move.source != move.target else { return }
        for use in takeOver.services.flatMap(slotsWithData).flatMap({ volumes.uses(of: $0) })
        where use.name.first == "/" {
            forget(use, stamp)
        }
        for listed in uses(of: takeOver) {
            let use = volumes.use(of: listed.name, by: listed.slot) ?? listed
            if use.node == move.source {
                settle(use, on: move.target, leaving: .earlier, id: move.id, stamp)
            }
        }
    }

    /// Lets the leader look at the services again.
    mutating func announce(_ takeOver: TakeOver, _ stamp: Stamp) {
        for name in takeOver.services {
            announce(
                VolumeEvent(kind: .changed, name: "", slot: ServiceSlot(service: name, slot: 0)),
                stamp
            )
        }
    }

    /// The records of volumes as a take-over would leave them.
    func volumeTable(after takeOver: TakeOver, to target: NodeID) throws(Rejection) -> VolumeTable {
        var state = try trying(leavingEnded(takeOver.change(to: target, id: 1)))
        let names = state.move(1)?.names ?? []
        for step in [VolumeChange.Step.install, .finish] {
            state = try state.trying(VolumeChange(step, id: 1))
        }
        for name in names { state.volumes[name, takeOver.source]?.stage = .marked }
        return state.volumes
    }
}
