/// Decides which tasks should exist.
///
/// It looks at services that changed or have a deadline. `ServicePlan` derives all work from the
/// state each time. The orchestrator only remembers which services to look at next, which saves a
/// scan; a new one looks at all services once and comes to the same result.
package struct Orchestrator: Sendable {
    /// The approximate number of tasks that one turn looks at.
    ///
    /// Turns are short, and the next one continues.
    static let visitsMax = 50_000

    /// Services that changed since they were last planned.
    private var dirty: SortedSet<ServiceID> = SortedSet()
    /// Services with a task on every node, which changes of nodes affect.
    private var global: SortedSet<ServiceID> = SortedSet()
    /// Services whose updates wait for other services.
    private var held: SortedSet<ServiceID> = SortedSet()
    private var dues: SortedMap<ServiceID, Timestamp> = SortedMap()
    private var dueOrder: SortedSet<Pair<Timestamp, ServiceID>> = SortedSet()
    /// Tasks without a service that may have ended.
    private var loose: SortedSet<TaskID> = SortedSet()
    private var lost: LostNodes
    /// Nodes whose resources may be below the reservations on them.
    private var unchecked: SortedSet<NodeID> = SortedSet()
    /// Tasks that exceed their nodes' resources, and the nodes they are on.
    private var surplus: SortedSet<TaskID> = SortedSet()
    private var overloaded: SortedMap<NodeID, [TaskID]> = SortedMap()
    /// Services and tasks with commands in the current proposal, whose outcome is not known yet.
    private var planned: [ServiceID] = []
    private var plannedTasks: [TaskID] = []
    /// The service that was planned last; all others come before it is planned again.
    private var cursor = ServiceID.first

    package init(_ state: ClusterState) {
        for (id, service) in state.services {
            dirty.insert(id)
            if service.value.spec.mode?.isByNode ?? false { global.insert(id) }
        }
        lost = LostNodes(state)
        for (id, node) in state.nodes where node.value.description?.resources != nil {
            unchecked.insert(id)
        }
        for (id, task) in state.tasks where task.value.isLooseEnd { loose.insert(id) }
    }

    /// When to plan again if nothing changes before.
    package var nextDue: Timestamp? {
        [dueOrder.firstKey()?.first, lost.nextDue].compactMap { $0 }.min()
    }
    /// Whether the last turn left work for the next one.
    package var hasMore: Bool { !dirty.isEmpty }

    package mutating func note(_ changes: [Change], in state: ClusterState) {
        var changedVolumes: Set<String> = []
        for change in changes {
            switch change.content {
            case .service(let step):
                guard let service = (step.new ?? step.old)?.value else { continue }
                dirty.insert(service.id)
                if step.new != nil, service.spec.mode?.isByNode ?? false {
                    global.insert(service.id)
                } else {
                    global.remove(service.id)
                }
            case .task(let step): note(step)
            case .node(let step):
                if let new = step.new?.value {
                    lost.note(new)
                } else if let old = step.old?.value {
                    lost.forget(old.id)
                }
                note(step, in: state)
            case .home(let step):
                if let home = step.new?.value, home.isHeld,
                    let service = state.service(named: home.key.service)
                {
                    dirty.insert(service.id)
                }
            case .volume(let event):
                if event.value.name != "" { changedVolumes.insert(event.value.name) }
                if event.value.name == "", let name = event.value.slot?.service,
                    let service = state.findService(named: name)
                {
                    dirty.insert(service.value.id)
                }
            case .cluster(let step) where step.old?.value.calendar != step.new?.value.calendar:
                for (id, service) in state.services where service.value.spec.mode?.isJob == true {
                    dirty.insert(id)
                }
            case .cluster, .network, .secret, .config: break
            }
        }
        if !changedVolumes.isEmpty { noteUsers(of: changedVolumes, in: state) }
        for (id, _) in held { dirty.insert(id) }
        held = SortedSet()
    }

    private mutating func noteUsers(of changedVolumes: Set<String>, in state: ClusterState) {
        for (id, service) in state.services {
            let mounts =
                (service.value.spec.task.container?.mounts ?? [])
                + (service.value.previousSpec?.task.container?.mounts ?? [])
            if mounts.contains(where: {
                changedVolumes.contains($0.source) || $0.source.contains("{")
            }) {
                dirty.insert(id)
            }
        }
    }

    private mutating func note(_ step: Change.Step<SwarmTask>) {
        guard let task = step.new ?? step.old else { return }
        if let node = task.value.node, overloaded[node] != nil { unchecked.insert(node) }
        if let service = task.value.service {
            if let old = step.old, let new = step.new, !new.value.differs(from: old.value) {
                return
            }
            dirty.insert(service)
        } else if step.new != nil, task.value.isLooseEnd {
            loose.insert(task.id)
        }
    }

    private mutating func note(_ step: Change.Step<Node>, in state: ClusterState) {
        guard let id = (step.new ?? step.old)?.value.id else { return }
        if let old = step.old?.value, let new = step.new?.value, !new.differs(from: old) { return }
        unchecked.insert(id)
        for (id, _) in global { dirty.insert(id) }
        for (task, _) in state.nodeTasks[id]?.tasks ?? IDSet() {
            if let service = state.find(task)?.value.service { dirty.insert(service) }
        }
    }

    /// Marks planned services and tasks again, because a proposal may be rejected or lost without
    /// a change.
    mutating func lookAgain() {
        for id in planned { dirty.insert(id) }
        for id in plannedTasks { loose.insert(id) }
        planned = []
        plannedTasks = []
    }

    package mutating func proposals(
        for state: ClusterState,
        at time: Timestamp,
        _ idGenerator: inout IDGenerator,
        max: Int
    ) -> [Command] {
        while let due = dueOrder.firstKey(), due.first <= time {
            forget(due.second)
            dirty.insert(due.second)
        }
        checkRoom(state)
        var commands = lost.proposals(for: state, at: time, max: max)
        commands += looseEnds(state, max: max - commands.count)
        var visits = 0
        while commands.count < max, visits < Self.visitsMax {
            guard let id = dirty.firstKey(after: cursor) ?? dirty.firstKey() else { break }
            cursor = id
            visits += 1
            forget(id)
            guard let service = state.find(id) else {
                dirty.remove(id)
                continue
            }
            var plan = ServicePlan(
                service.value,
                in: state,
                at: time,
                commandsMax: max - commands.count,
                surplus: surplus,
                idGenerator
            )
            plan.make()
            idGenerator = plan.idGenerator
            commands += plan.commands
            if !plan.commands.isEmpty { planned.append(id) }
            if plan.progress.isHeld { held.insert(id) }
            visits += plan.visits
            if plan.isFull { break }
            dirty.remove(id)
            if let due = plan.nextDue {
                dues[id] = due
                dueOrder.insert(Pair(due, id))
            }
        }
        return commands
    }

    private mutating func checkRoom(_ state: ClusterState) {
        for (id, _) in unchecked {
            let before = overloaded[id] ?? []
            let now = Overload.surplus(on: id, in: state)
            if now == before { continue }
            for task in before { surplus.remove(task) }
            for task in now {
                surplus.insert(task)
                if let service = state.find(task)?.value.service { dirty.insert(service) }
            }
            overloaded[id] = now.isEmpty ? nil : now
        }
        unchecked = SortedSet()
    }

    private mutating func forget(_ id: ServiceID) {
        if let due = dues.removeValue(for: id) { dueOrder.remove(Pair(due, id)) }
    }

    /// Removes tasks of containers that engines ran outside of services, once they have ended.
    private mutating func looseEnds(_ state: ClusterState, max: Int) -> [Command] {
        var commands: [Command] = []
        for (id, _) in loose {
            if commands.count >= max { break }
            if state.find(id)?.value.isLooseEnd ?? false {
                commands.append(.removeTask(id))
                plannedTasks.append(id)
            }
            loose.remove(id)
        }
        return commands
    }
}

extension SortedMap {
    /// The first key that is not less than `key`.
    func firstKey(from key: Key? = nil) -> Key? {
        var walk = Iterator(self, from: key)
        return walk.next()?.key
    }

    /// The first key that is greater than `key`.
    fileprivate func firstKey(after key: Key) -> Key? {
        var walk = Iterator(self, from: key)
        let first = walk.next()?.key
        return first == key ? walk.next()?.key : first
    }
}

extension ServiceSpec.Mode {
    /// Whether each node has its own task.
    var isByNode: Bool { self == .global || self == .globalJob }
}

extension SwarmTask {
    /// Whether the task has no service and nothing left to do.
    var isLooseEnd: Bool {
        service == nil && (!isLive || (desired >= .shutdown && observed < .assigned))
    }

    /// Whether the change may lead to another plan.
    ///
    /// Most reports of a task on its way to its desired state do not.
    func differs(from old: SwarmTask) -> Bool {
        if desired != old.desired || isLive != old.isLive { return true }
        if isRepeated != old.isRepeated { return true }
        // A successor, or a task that may not fit, must be followed through each state.
        if cause != .wanted { return observed != old.observed || reason?.code != old.reason?.code }
        return observed == .running && old.observed != .running
    }
}

extension Node {
    /// Whether the change may affect tasks on the node or candidates for it.
    func differs(from old: Node) -> Bool {
        status.state != old.status.state || status.address != old.status.address
            || spec != old.spec || role != old.role || description != old.description
            || formerID != old.formerID
    }
}

extension ClusterState {
    /// The latest time at which the state was written.
    var newestTime: Timestamp {
        var newest = max(cluster?.value.meta.updatedAt ?? .zero, requests.newestTime)
        newest = max(newest, calendar.steps.last?.since ?? .zero)
        for (_, node) in nodes { newest = max(newest, node.value.meta.updatedAt) }
        for (_, service) in services { newest = max(newest, service.value.meta.updatedAt) }
        for (_, task) in tasks { newest = max(newest, task.value.meta.updatedAt) }
        return newest
    }
}
