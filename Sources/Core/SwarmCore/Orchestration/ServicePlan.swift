/// The commands that bring one service to its spec, derived from the service, its tasks, their
/// nodes and the time.
///
/// Nothing is remembered between turns. Each slot is planned on its own: which task serves it, why
/// that task must leave, and how far its successor is. A plan made in the middle of a restart or
/// an update, even on another manager, continues with the same steps.
///
///     tasks -> slots -> (which may change now: UpdateProgress) -> commands, and when to plan
///     again
///
/// A plan changes a service's spec only to revert a failed update, and never chooses a node for a
/// slot.
struct ServicePlan {
    let state: ClusterState
    let service: Service
    let time: Timestamp
    let commandsMax: Int
    let rule: RestartRule
    let judge: PlacementCheck
    var idGenerator: IDGenerator
    /// Whether its slots keep to their data.
    let keepsData: Bool

    /// Tasks that exceed their nodes' resources.
    let surplus: SortedSet<TaskID>

    private(set) var commands: [Command] = []
    /// The number of tasks and nodes that the plan looked at.
    private(set) var visits = 0
    /// When to plan again if nothing changes before.
    private(set) var nextDue: Timestamp?
    var progress = UpdateProgress()
    /// Slots that failed too often and are not restarted.
    var givenUp: [TaskSlot] = []
    /// Cached results of `isCurrent` for templates other than the service's.
    private var templates: [(Shared<TaskTemplate>, isCurrent: Bool)] = []

    init(
        _ service: Service,
        in state: ClusterState,
        at time: Timestamp,
        commandsMax: Int,
        surplus: SortedSet<TaskID>,
        _ idGenerator: IDGenerator
    ) {
        self.state = state
        self.service = service
        self.time = time
        self.commandsMax = commandsMax
        self.idGenerator = idGenerator
        self.surplus = surplus
        keepsData = service.template.value.hasMounts && state.keepsData(service)
        rule = RestartRule(service.spec)
        judge = PlacementCheck(service.spec)
    }

    /// Whether there may be more to do than was proposed.
    var isFull: Bool { commands.count >= commandsMax }

    /// The desired state of the service's tasks.
    var goal: TaskState { rule.isJob ? .complete : .running }
    var isByNode: Bool { service.spec.mode == .global || service.spec.mode == .globalJob }

    mutating func make() {
        let rows = state.sharedTasks(of: service.id)
        visits = rows.count + (isByNode ? state.nodes.count : 0)
        if service.isPendingDelete {
            let stopTime = Dependencies(state).stopTime(of: service, at: time)
            progress.isHeld = time < stopTime
            wait(until: stopTime)
            for row in rows where !isFull && !(progress.isHeld && row.value.isServing) {
                remove(row)
            }
            return
        }
        var kept: [Shared<SwarmTask>] = []
        kept.reserveCapacity(rows.count)
        for row in rows {
            if row.value.desired == .remove { remove(row) } else { kept.append(row) }
        }
        if state.isTakenOver(service) {
            for row in kept where row.value.isStanding && !isFull { stop(row) }
            return
        }
        if followStop(kept) { return }
        let places = TaskSlot.places(kept, byNode: isByNode)
        switch followSchedule(places) ? service.spec.mode : nil {
        case .replicated(let replicas): planSlots(places, replicas)
        case .global, .globalJob: planNodes(places)
        case .replicatedJob(let concurrent, let total): planJob(places, concurrent, total)
        case nil: break
        }
        for place in places where !isFull { trim(place) }
        explain()
    }

    /// Sets a reason on the service if slots were given up.
    private mutating func explain() {
        var wanted: Reason?
        if let first = givenUp.first {
            let place = first.node.map { "on node \($0)" } ?? "in slot \(first.slot)"
            let others = givenUp.count > 1 ? " and \(givenUp.count - 1) others" : ""
            let text = "the task \(place)\(others) reached the restart limit"
            wanted = Reason(.givenUp, text, since: time)
        }
        let reported = service.reason
        // Other components clear their own reasons.
        guard reported == nil || reported?.code == .givenUp, reported?.text != wanted?.text else {
            return
        }
        propose(.explain(.service(service.id), wanted))
    }

    // MARK: Common functions

    mutating func propose(_ command: Command) { commands.append(command) }

    mutating func wait(until due: Timestamp) {
        if due > time { nextDue = nextDue.map { min($0, due) } ?? due }
    }

    mutating func create(
        _ place: TaskSlot,
        _ cause: TaskCause,
        restarts: UInt32 = 0,
        desired: TaskState? = nil
    ) {
        var task = NewTask(
            id: idGenerator.next(),
            service: service.id,
            specVersion: service.specVersion
        )
        task.slot = place.slot
        task.node = place.node
        // The start order is checked again once the task is ready.
        let isOrdered =
            progress.hasOrder && cause == .updated || cause != .wanted && awaitsOrder(place)
        task.original = progress.original?.id
        task.desired = isOrdered && task.original == nil ? .ready : desired ?? goal
        task.jobIteration = rule.isJob ? service.jobStatus?.iteration ?? .zero : nil
        task.cause = cause
        task.restarts = restarts
        task.origin = origin(in: place, cause)
        propose(.createTask(task))
    }

    /// Stops a task.
    ///
    /// It stays in the history unless it had no node or was only held ready.
    mutating func stop(_ task: Shared<SwarmTask>) {
        if task.value.isLive, task.value.observed < .assigned {
            propose(.removeTask(task.id))
        } else if task.value.isLive, task.value.desired == .ready {
            propose(.setDesired(task.id, .remove))
        } else if task.value.desired < .shutdown {
            propose(.setDesired(task.id, .shutdown))
        }
    }

    /// Stops a task and removes it from the history.
    mutating func remove(_ task: Shared<SwarmTask>) {
        if !task.value.isLive || task.value.observed < .assigned {
            propose(.removeTask(task.id))
        } else if task.value.desired < .remove {
            propose(.setDesired(task.id, .remove))
        }
    }

    /// Whether the task matches the service's current spec.
    ///
    /// Placement and registry credentials do not count.
    mutating func isCurrent(_ task: Shared<SwarmTask>) -> Bool {
        if task.value.specVersion == service.specVersion || task.value.template === service.template
        {
            return true
        }
        if let known = templates.first(where: { $0.0 === task.value.template }) {
            return known.isCurrent
        }
        let isCurrent = service.keeps(task.value.template)
        templates.append((task.value.template, isCurrent))
        return isCurrent
    }

    /// Whether only the placement or the credentials have changed, which may be why the task failed.
    mutating func isAmended(_ task: Shared<SwarmTask>) -> Bool {
        task.value.specVersion != service.specVersion && isCurrent(task)
            && task.value.template.value.spec != service.spec.task
    }

    /// Why an active task must be replaced; nil if it may stay.
    mutating func flaw(of task: Shared<SwarmTask>) -> TaskCause? {
        if let node = task.value.node, let flaw = judge.flaw(of: state.find(node)) {
            guard flaw == .nodeLost, let lost = state.node(node) else { return flaw }
            // No other node can take over a global task. It is still there when its node comes back.
            return isByNode || awaitsReturn(of: lost, for: task) ? nil : flaw
        }
        if surplus.contains(task.id) { return .misplaced }
        return isCurrent(task) || repeatsOriginal(task) ? nil : .updated
    }

    func isLost(_ task: Shared<SwarmTask>) -> Bool {
        guard let node = task.value.node else { return false }
        return judge.flaw(of: state.find(node)) == .nodeLost
    }
}

extension Service {
    /// Whether a task of that template needs no update.
    func keeps(_ other: Shared<TaskTemplate>) -> Bool {
        var other = other.value
        other.serviceAnnotations = template.value.serviceAnnotations
        other.spec.placement = spec.task.placement
        if var container = other.spec.container, let wanted = spec.task.container {
            container.registryAuth = wanted.registryAuth
            other.spec.runtime = .container(container)
        }
        return other == template.value
    }
}

extension ClusterState {
    /// Like `tasks(of:)`, without copies.
    package func sharedTasks(of service: ServiceID) -> [Shared<SwarmTask>] {
        serviceTasks[service]?.tasks.compactMap { tasks[$0.key.second] } ?? []
    }
}
