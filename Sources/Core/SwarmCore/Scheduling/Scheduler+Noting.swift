/// Keeps the scheduler's copy of the state current.
extension Scheduler {
    /// Applies all changes since the last call, in order.
    package mutating func note(_ changes: [Change]) {
        for change in changes {
            switch change.content {
            case .task(let step): note(step.old, step.new)
            case .node(let step): note(step.old, step.new)
            case .service(let step): note(step.old, step.new)
            case .cluster(let step): note(step.new)
            case .network, .secret, .config, .home, .volume: break
            }
        }
    }

    mutating func note(_ cluster: Shared<Cluster>?) {
        let labels = cluster?.value.spec.annotations.labels
        let new = labels.flatMap { PlacementStrategy($0) } ?? .spread
        if new != strategy { reliefs += 1 }
        strategy = new
    }

    // MARK: New objects

    // Inlined into loops, these crash the optimiser of Swift 6.3.
    @inline(never)
    mutating func add(_ node: Shared<Node>) { nodes.write(node) }
    @inline(never)
    mutating func add(_ service: Shared<Service>) { note(nil, service) }
    @inline(never)
    mutating func add(_ task: Shared<SwarmTask>) { add(task, Part(task)) }

    // MARK: Nodes and services

    private mutating func note(_ old: Shared<Node>?, _ new: Shared<Node>?) {
        guard let new else {
            if let old { nodes.remove(old.value.id) }
            return
        }
        if let old, old.value.fitsSameTasks(as: new.value) {
            nodes.replace(new)
        } else {
            nodes.write(new)
            reliefs += 1
        }
    }

    private mutating func note(_ old: Shared<Service>?, _ new: Shared<Service>?) {
        guard let id = (new ?? old)?.value.id else { return }
        let strategy = new.flatMap { PlacementStrategy($0.value.spec.annotations.labels) }
        if old == nil, strategy == nil { return }
        services.change(id) { load in
            if load.strategy != strategy { load.rest = nil }
            load.strategy = strategy
        }
    }

    // MARK: Tasks

    /// A task's role for the scheduler.
    private enum Part {
        case none
        case waits
        case ends
        /// The task holds resources of its node, and may count as a task there.
        case holds(isCounted: Bool)
        case failed

        init(_ task: Shared<SwarmTask>) {
            switch task.value.status.state {
            case .new: self = .none
            case .pending: self = task.value.desired < .shutdown ? .waits : .ends
            // Tasks without a slot are created with their node, so their failures say nothing
            // about placement.
            case .failed, .rejected: self = task.value.slot > 0 ? .failed : .none
            case let state:
                self =
                    state.isTerminal ? .none : .holds(isCounted: task.value.desired < .shutdown)
            }
        }
    }

    private mutating func note(_ old: Shared<SwarmTask>?, _ new: Shared<SwarmTask>?) {
        let was = old.map { Part($0) } ?? .none
        let part = new.map { Part($0) } ?? .none
        switch (was, part) {
        case (.none, .none), (.ends, .ends), (.failed, .failed): return
        case (.holds(let was), .holds(let isCounted)) where was == isCounted: return
        case (.waits, .waits):
            // The task got a reason.
            if let new {
                services.change(new.value.service ?? .none) { $0.insert(WaitingTask(new)) }
            }
            return
        case (.waits, .holds): awaited -= 1
        default: break
        }
        // Adding before removing keeps the service's entry in between.
        if let new { add(new, part) }
        if let old { remove(old, was) }
    }

    private mutating func add(_ task: Shared<SwarmTask>, _ part: Part) {
        let service = task.value.service ?? .none
        switch part {
        case .none: break
        case .ends: ending.insert(task.value.id)
        case .waits:
            let waiting = WaitingTask(task)
            changeQueue(service) { load in
                load.insert(waiting)
                load.rest = nil
            }
        case .holds(let isCounted):
            guard let place = task.value.node.flatMap({ nodes.place(of: $0) }) else { return }
            let weight = TaskWeight(task.value.template)
            nodes.change(place) { load in
                load.add(weight, claims: task.value.genericResources)
                if isCounted { load.figures.tasks += 1 }
            }
            if isCounted { services.change(service) { $0.tasks.add(1, at: place) } }
        case .failed:
            guard let failure = Failure(task) else { return }
            services.change(service) { load in
                let place = load.failures.lastIndex { $0 < failure } ?? -1
                load.failures.insert(failure, at: place + 1)
            }
        }
    }

    private mutating func remove(_ task: Shared<SwarmTask>, _ part: Part) {
        let service = task.value.service ?? .none
        switch part {
        case .none: break
        case .ends: ending.remove(task.value.id)
        case .waits:
            let waiting = WaitingTask(task)
            changeQueue(service) { $0.remove(waiting) }
        case .holds(let isCounted):
            guard let place = task.value.node.flatMap({ nodes.place(of: $0) }) else { return }
            reliefs += 1
            let weight = TaskWeight(task.value.template)
            nodes.change(place) { load in
                load.remove(weight, claims: task.value.genericResources)
                if isCounted { load.figures.tasks -= 1 }
            }
            if isCounted { services.change(service) { $0.tasks.add(-1, at: place) } }
        case .failed:
            guard let failure = Failure(task) else { return }
            services.change(service) { load in
                if let place = load.failures.firstIndex(of: failure) {
                    load.failures.remove(at: place)
                }
            }
        }
    }

    /// Changes a service's waiting tasks, and updates its position in the queue.
    private mutating func changeQueue(
        _ service: ServiceID,
        _ change: (inout ServiceLoad) -> Void
    ) {
        var before: Timestamp?
        var after: Timestamp?
        var hasMounts = false
        services.change(service) { load in
            before = load.oldest
            change(&load)
            after = load.oldest
            hasMounts = load.hasMounts
        }
        if hasMounts {
            mounting.insert(service)
        } else if !mounting.isEmpty {
            mounting.remove(service)
        }
        if before == after { return }
        if let before { queue.remove(Pair(before, service)) }
        if let after { queue.insert(Pair(after, service)) }
    }
}

extension Failure {
    /// Returns nil for a task that never had a node.
    fileprivate init?(_ task: Shared<SwarmTask>) {
        guard let node = task.value.node, let last = task.value.times.last else { return nil }
        time = last.time
        self.task = task.value.id
        self.node = node
        version = task.value.specVersion
    }
}

extension Node {
    /// Whether no property changed that affects scheduling.
    fileprivate func fitsSameTasks(as other: Node) -> Bool {
        status.state == other.status.state && status.address == other.status.address
            && role == other.role && spec == other.spec && description == other.description
            && formerID == other.formerID
    }
}
