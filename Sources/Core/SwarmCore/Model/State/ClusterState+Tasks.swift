/// Commands on tasks. Each transition has an owner, and states only rise. Both rules are enforced
/// here, on every replica.
extension ClusterState {
    mutating func create(_ new: NewTask, _ stamp: Stamp) throws(Rejection) {
        guard tasks[new.id] == nil else { throw .stale("task \(new.id) is there already") }
        guard var service = services[new.service] else {
            throw .missing("service", new.service)
        }
        guard !service.value.isPendingDelete else {
            throw .stale("service \(service.value.name) is being removed")
        }
        guard !service.value.isStopped else {
            throw .stale("service \(service.value.name) is stopped")
        }
        guard service.value.specVersion == new.specVersion else {
            throw .stale("service \(service.value.name) has another spec by now")
        }
        guard TaskState.desirable.contains(new.desired), new.desired < .shutdown else {
            throw .stale("a new task is not made to be stopped")
        }
        if let node = new.node, nodes[node] == nil { throw .missing("node", node) }
        if let original = new.original { service = try self.service(service, asIn: original) }
        // A task that needs no addresses counts as allocated.
        let isAllocated =
            !unallocatedServices.contains(new.service)
            && wantedNetworks(of: service.value.template).isEmpty
        write(Shared(SwarmTask(new, of: service, isAllocated, stamp)), over: nil, stamp)
    }

    mutating func attach(
        _ id: TaskID,
        to node: NodeID,
        _ config: NetworkAttachmentConfig,
        _ container: String,
        _ stamp: Stamp
    ) throws(Rejection) {
        // The leader has compared the project.
        try checkAttachment(id, to: node, config, project: nil)
        var template = TaskTemplate()
        template.spec.runtime = .attachment(container: container)
        template.spec.networks = [config]
        template.networks = [config]
        var task = SwarmTask(
            id: id,
            meta: Meta(stamp),
            template: Shared(template),
            node: node
        )
        task.status.time = stamp.time
        task.status.message = "created"
        task.enter(.new, stamp)
        write(Shared(task), over: nil, stamp)
    }

    /// Whether a container outside of services may attach to the network.
    func checkAttachment(
        _ id: TaskID,
        to node: NodeID,
        _ config: NetworkAttachmentConfig,
        project: String?
    ) throws(Rejection) {
        guard tasks[id] == nil else { throw .stale("task \(id) is there already") }
        guard nodes[node] != nil else { throw .missing("node", node) }
        guard let target = config.network, let network = networks[target]?.value,
            !network.isPendingDelete
        else {
            throw Rejection(
                .notFound,
                NetworkRefusal.missing.message(network: config.target),
                field: "config.target"
            )
        }
        guard
            network.spec.isAttachable
                || project != "" && admitsOneOff(of: project, on: node, to: target)
        else {
            throw Rejection(
                .permissionDenied,
                NetworkRefusal.notAttachable.message(network: network.name),
                field: "config.target"
            )
        }
    }

    mutating func assign(
        _ id: TaskID,
        to node: NodeID,
        _ generic: [GenericResource],
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = tasks[id] else { throw .missing("task", id) }
        guard nodes[node] != nil else { throw .missing("node", node) }
        guard TaskOwner.scheduler.mayMove(from: old.value.observed, to: .assigned) else {
            throw .stale("task \(id) is not waiting for a node")
        }
        guard old.value.desired < .shutdown else { throw .stale("task \(id) is to be stopped") }
        if let set = old.value.node, set != node {
            throw .stale("task \(id) belongs to node \(set) alone")
        }
        let hasVolumes = rulesVersion >= .volumes && old.value.template.value.hasMounts
        if hasVolumes, missesPinnedData(old.value, on: node) {
            throw .stale("the data of task \(id) is on another node")
        }
        let claims = hasVolumes ? bind(old.value, to: node, stamp) : []
        let isChecked = hasVolumes && nodes[node]?.value.level ?? .first >= .marks
        let losesOrigin = old.value.origin != nil && containerNode(of: old.value) != node
        let new = old.changed { task in
            if losesOrigin { task.origin = nil }
            task.node = node
            if isChecked { task.volumes = claims }
            task.genericResources = generic
            task.status = TaskStatus(state: .assigned, message: "scheduler assigned task to node")
            task.status.time = stamp.time
            task.status.appliedAt = stamp.time
            task.enter(.assigned, stamp)
        }
        write(new, over: old, stamp)
    }

    mutating func report(
        _ id: TaskID,
        by node: NodeID,
        _ status: TaskStatus,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = tasks[id] else { throw .missing("task", id) }
        guard old.value.node == node else {
            throw Rejection(.permissionDenied, "cannot update a task not assigned this node")
        }
        let state = old.value.observed
        if status.state == state, state >= .accepted, state != .orphaned {
            try retell(old, status, stamp)
            return
        }
        guard TaskOwner.agent.mayMove(from: state, to: status.state) else {
            throw .stale("task \(id) is \(state.name): a node cannot make it \(status.state.name)")
        }
        let new = old.changed { task in
            task.status = status
            task.status.appliedBy = node
            task.status.appliedAt = stamp.time
            task.enter(status.state, stamp)
        }
        write(new, over: old, stamp)
        if [.failed, .rejected].contains(status.state) { noteFailure(of: new.value, stamp) }
        if status.state.isTerminal { noteEnd(of: new.value, stamp) }
        if rulesVersion >= .volumes {
            if state < .running, new.value.template.value.hasMounts {
                noteProgress(of: new.value, stamp)
            }
            return
        }
        // A node that was away may report the start of a task that has been replaced.
        if state < .starting, status.state.hasStarted, new.value.desired < .shutdown,
            rulesVersion >= .homes, new.value.template.value.hasMounts
        {
            noteStart(of: new.value, stamp)
        }
    }

    /// Updates details of the same state, such as the container's id or a message.
    private mutating func retell(
        _ old: Shared<SwarmTask>,
        _ status: TaskStatus,
        _ stamp: Stamp
    ) throws(Rejection) {
        var new = old.value
        new.status = status
        new.status.appliedBy = old.value.status.appliedBy
        new.status.appliedAt = old.value.status.appliedAt
        if new.status == old.value.status { throw .stale("this is known of task \(new.id)") }
        new.status.appliedBy = new.node
        new.status.appliedAt = stamp.time
        new.meta.touch(stamp)
        write(Shared(new), over: old, stamp)
    }

    mutating func setDesired(
        _ id: TaskID,
        _ state: TaskState,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = tasks[id] else { throw .missing("task", id) }
        guard TaskState.desirable.contains(state), state > old.value.desired else {
            throw .stale(
                "task \(id) is wanted \(old.value.desired.name): not to become \(state.name)"
            )
        }
        let new = old.changed { task in
            task.desired = state
            task.desiredAt = stamp.time
            task.meta.touch(stamp)
            // A task without a node still waits for the same thing, and may have a more specific
            // reason already.
            if task.observed >= .assigned { task.reason = task.reasonOfState(stamp) }
        }
        write(new, over: old, stamp)
    }

    mutating func end(
        _ id: TaskID,
        _ state: TaskState,
        _ owner: TaskOwner,
        _ why: String,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = tasks[id] else { throw .missing("task", id) }
        guard state.isTerminal, owner != .agent, owner.mayMove(from: old.value.observed, to: state)
        else {
            throw .stale(
                "task \(id) is \(old.value.observed.name): not to be made \(state.name) by that owner"
            )
        }
        write(Shared(ended(old.value, as: state, why, stamp)), over: old, stamp)
    }

    /// A command that runs only once counts as ended when its node is given up.
    func ended(_ task: SwarmTask, as state: TaskState, _ why: String, _ stamp: Stamp) -> SwarmTask {
        let isLast = rulesVersion >= .keptData && state == .orphaned && task.isOnlyRun
        return task.ended(state, isLast ? OutsideStop.lost.rawValue : why, stamp)
    }

    mutating func repeatTask(_ id: TaskID, _ stamp: Stamp) throws(Rejection) {
        guard let old = tasks[id] else { throw .missing("task", id) }
        guard !old.value.isLive else { throw .stale("task \(id) has not ended") }
        write(old.changed { $0.isRepeated = true }, over: old, stamp)
    }

    mutating func removeTask(_ id: TaskID, _ stamp: Stamp) throws(Rejection) {
        guard let old = tasks[id] else { throw .missing("task", id) }
        write(nil as Shared<SwarmTask>?, over: old, stamp)
        if let service = old.value.service { finishIfUnused(service, stamp) }
    }
}

extension SwarmTask {
    /// `isAllocated`: whether the task needs no addresses.
    init(
        _ new: NewTask,
        of service: Shared<Service>,
        _ isAllocated: Bool,
        _ stamp: Stamp
    ) {
        self.init(
            id: new.id,
            meta: Meta(stamp),
            template: service.value.template,
            specVersion: service.value.specVersion,
            service: new.service,
            slot: new.slot,
            node: new.node
        )
        desired = new.desired
        desiredAt = stamp.time
        jobIteration = new.jobIteration
        cause = new.cause
        restarts = new.restarts
        origin = new.origin
        status.time = stamp.time
        status.message = "created"
        enter(.new, stamp)
        if isAllocated { take([], stamp) }
    }

    /// Attaches the task to its networks, which makes it ready for scheduling.
    mutating func take(_ places: [TaskAttachment], _ stamp: Stamp) {
        attachments = places
        status = TaskStatus(state: .pending, message: "pending task scheduling")
        status.time = stamp.time
        status.appliedAt = stamp.time
        enter(.pending, stamp)
    }

    func ended(_ state: TaskState, _ why: String, _ stamp: Stamp) -> SwarmTask {
        var new = self
        new.status.state = state
        new.status.message = why
        new.status.time = stamp.time
        new.status.appliedAt = stamp.time
        new.enter(state, stamp)
        return new
    }

    /// Moves the object to a state that it was not in before.
    mutating func enter(_ state: TaskState, _ stamp: Stamp) {
        meta.version = stamp.version
        meta.updatedAt = stamp.time
        times.append(StateTime(state: state, time: stamp.time))
        reason = reasonOfState(stamp)
    }

    /// The reason that follows from the task's states.
    ///
    /// The allocator and the scheduler set more specific ones.
    func reasonOfState(_ stamp: Stamp) -> Reason? {
        if observed.isTerminal { return nil }
        if desired >= .shutdown, observed >= .assigned {
            return Reason(.waitsForAgent, "waits for its node to stop it", since: stamp.time)
        }
        if observed == .ready, desired == .ready {
            return restarts > 0
                ? Reason(.waitsForDelay, "waits until it may be started again", since: stamp.time)
                : Reason(.waitsForOldTask, "waits for the task before it", since: stamp.time)
        }
        switch observed {
        case .new: return Reason(.waitsForAllocation, "waits for addresses", since: stamp.time)
        case .pending: return Reason(.waitsForNode, "waits for a node", since: stamp.time)
        default:
            return observed >= Swift.min(desired, .running)
                ? nil : Reason(.waitsForAgent, "waits for its node", since: stamp.time)
        }
    }
}

extension TaskState {
    /// The state's name as users see it, in lower case.
    package var name: String {
        switch self {
        case .new: "new"
        case .pending: "pending"
        case .assigned: "assigned"
        case .accepted: "accepted"
        case .preparing: "preparing"
        case .ready: "ready"
        case .starting: "starting"
        case .running: "running"
        case .complete: "complete"
        case .shutdown: "shutdown"
        case .failed: "failed"
        case .rejected: "rejected"
        case .remove: "remove"
        case .orphaned: "orphaned"
        default: "state \(raw)"
        }
    }
}
