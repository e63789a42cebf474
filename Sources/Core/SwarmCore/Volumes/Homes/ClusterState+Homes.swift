/// How homes follow the tasks.
extension ClusterState {
    /// The homes that are kept beyond the number of tasks, for services that were removed.
    private static let unusedHomesMax = 10_000

    /// Whether the slots of a service get homes.
    private func hasHomes(_ service: Service) -> Bool {
        rulesVersion >= .homes && !LocalMounts(service.spec).kept.isEmpty
    }

    package mutating func restore(_ home: Home) { homes.write(Shared(home), for: home.key) }

    mutating func write(_ home: Home?, for key: ServiceSlot, _ stamp: Stamp) {
        let new = home.map { Shared($0) }
        changes.append(
            Change(
                version: stamp.version,
                content: .home(.init(old: homes.write(new, for: key), new: new))
            )
        )
    }

    func place(of volumes: [String], on node: NodeID) -> Home.Place {
        var place = Home.Place()
        (place.node, place.hostname, place.volumes) = (
            node, nodes[node]?.value.callName ?? "\(node)", volumes
        )
        return place
    }

    /// The volumes that give a task a home.
    func keptVolumes(of task: SwarmTask) -> [String] {
        guard task.slot > 0, task.template.value.hasMounts,
            let service = task.service.flatMap({ services[$0] })
        else { return [] }
        let mounts = LocalMounts(task.template.value.spec, service.value.spec.annotations.labels)
        return mounts.names(mounts.kept, for: task)
    }

    /// Makes the node of a task that has started the home of its slot.
    mutating func noteStart(of task: SwarmTask, _ stamp: Stamp) {
        let volumes = keptVolumes(of: task)
        if volumes.isEmpty, rulesVersion >= .imports,
            homes[task.serviceSlot]?.awaitsFirstStart == true
        {
            return write(nil, for: task.serviceSlot, stamp)
        }
        guard !volumes.isEmpty, let node = task.node else { return }
        var home = homes[task.serviceSlot] ?? Home(task.serviceSlot)
        // The orchestrator is about to stop this one.
        if home.evicts(from: node) { return }
        home.settle(at: place(of: volumes, on: node), leaving: .earlier)
        (home.task, home.startedAt, home.isHeld) = (task.id, stamp.time, false)
        write(home, for: home.key, stamp)
    }

    /// Derives a service's homes from its tasks, when the rules or its label have changed.
    mutating func findHomes(of service: Service, _ stamp: Stamp) {
        if VolumePolicy(service.spec.annotations.labels) == .anywhere {
            for (_, home) in homes.of(service.name) { write(nil, for: home.value.key, stamp) }
        }
        guard hasHomes(service), !service.isPendingDelete else { return }
        for slot in TaskSlot.places(sharedTasks(of: service.id), byNode: false) {
            let started = slot.tasks.filter { $0.value.times.contains { $0.state.hasStarted } }
            guard let task = started.last(where: { $0.value.isStanding }) ?? started.last,
                homes[task.value.serviceSlot]?.isHeld != true
            else { continue }
            noteStart(of: task.value, stamp)
        }
    }

    /// Forgets the older half of the homes without a service, once there are very many.
    mutating func trimHomes(_ stamp: Stamp) {
        guard homes.count > tasks.count + Self.unusedHomesMax else { return }
        let unused = homes.all.filter { service(named: $0.key.service) == nil }.sorted {
            ($0.startedAt, $0.key) < ($1.startedAt, $1.key)
        }
        for home in unused.dropLast(Self.unusedHomesMax / 2) { write(nil, for: home.key, stamp) }
    }
}

extension Home {
    /// Whether the slot's task on a node has to stop.
    func evicts(from node: NodeID) -> Bool { move != nil || isHeld && node != place.node }
}

extension TaskState {
    /// Whether a task in this state may have written data; a node need not report each state.
    var hasStarted: Bool {
        self == .starting || self == .running || self == .complete || self == .failed
    }
}

extension TaskTemplate {
    var hasMounts: Bool {
        if case .container(let container) = spec.runtime {
            !container.mounts.isEmpty
        } else {
            false
        }
    }
}
