/// Applies or rejects commands.
extension ClusterState {
    /// Applies a command.
    ///
    /// A rejected command leaves the state unchanged.
    ///
    /// Throws: `Halt` if this build does not know the cluster's rules; then nothing was applied.
    mutating func apply(_ command: Command, at stamp: Stamp) throws(Halt) -> Outcome {
        try checkRules()
        try checkRaise(command)
        applied = stamp.version
        if let refusal = refusal(of: command, stamp) { return .rejected(refusal) }
        let done = changes
        changes = []
        return .applied(done[...])
    }

    /// Applies several commands.
    ///
    /// Returns the outcome of each, and all changes.
    ///
    /// Throws: as for one command.
    mutating func apply(
        _ commands: [Command],
        at stamp: Stamp
    ) throws(Halt) -> (outcomes: [Outcome], changes: [Change]) {
        try checkRules()
        for command in commands { try checkRaise(command) }
        applied = stamp.version
        changes.reserveCapacity(commands.count)
        var ends: [Int] = []
        ends.reserveCapacity(commands.count)
        var refusals: [(place: Int, why: Rejection)] = []
        for (place, command) in commands.enumerated() {
            if place % Self.commandsAhead == 0 { lookAhead(commands[place...]) }
            if let refusal = refusal(of: command, stamp) { refusals.append((place, refusal)) }
            ends.append(changes.count)
        }
        let done = changes
        changes = []
        // These are slices of one array, so keeping them costs nothing.
        var start = 0
        var outcomes = ends.map { end in
            defer { start = end }
            return Outcome.applied(done[start..<end])
        }
        for refusal in refusals { outcomes[refusal.place] = .rejected(refusal.why) }
        return (outcomes, done)
    }

    /// How many commands' tasks are loaded together; these fit into the L1 cache.
    private static var commandsAhead: Int { 32 }

    /// Loads the tasks that the next commands write into the CPU cache.
    private func lookAhead(_ commands: ArraySlice<Command>) {
        let ids = commands.prefix(Self.commandsAhead).compactMap(\.writtenTask)
        let sum = tasks.sum(ids.span) { task in
            Int(task.value.observed.raw) &+ task.value.attachments.count &+ task.value.times.count
        }
        // Nothing needs the sum, but without a use of it the compiler would remove the loads.
        precondition(sum >= 0, "a sum of counts is \(sum)")
    }

    private func checkRules() throws(Halt) {
        if rulesVersion > .newest { throw .rules(rulesVersion, newest: .newest) }
    }

    private func checkRaise(_ command: Command) throws(Halt) {
        if case .raiseRules(let version) = command, version > .newest, unready(for: version) == nil
        {
            throw .rules(version, newest: .newest)
        }
    }

    /// The newest rules that this build and every manager know; nil if the cluster goes by them
    /// already.
    var nextRules: RulesVersion? {
        guard rulesVersion < .newest,
            let known = managers.compactMap(\.manager?.rules).min()
        else { return nil }
        let next = min(known, .newest)
        return next > rulesVersion ? next : nil
    }

    /// Why the rules cannot be raised to that version yet.
    private func unready(for version: RulesVersion) -> String? {
        let managers = managers
        if managers.isEmpty { return "no manager has told which rules it knows" }
        guard let late = managers.first(where: { $0.manager.map { $0.rules < version } ?? false })
        else { return nil }
        return "node \(late.id) does not know the rules \(version.raw)"
    }

    /// Returns nil if the command was applied.
    private mutating func refusal(of command: Command, _ stamp: Stamp) -> Rejection? {
        let before = changes.count
        do throws(Rejection) {
            try carryOut(command, stamp)
            return nil
        } catch {
            precondition(changes.count == before, "a refused command changed much: \(error)")
            return error
        }
    }

    private mutating func carryOut(_ command: Command, _ stamp: Stamp) throws(Rejection) {
        switch command {
        case .report(let id, let node, let status): try report(id, by: node, status, stamp)
        case .setDesired(let id, let state): try setDesired(id, state, stamp)
        case .assign(let id, let node, let generic): try assign(id, to: node, generic, stamp)
        case .end(let id, let state, let owner, let why): try end(id, state, owner, why, stamp)
        case .createTask(let task): try create(task, stamp)
        case .attach(let id, let node, let config, let container):
            try attach(id, to: node, config, container, stamp)
        case .removeTask(let id): try removeTask(id, stamp)
        case .allocateTask(let id, let places): try allocate(id, places, stamp)
        case .allocateNetwork(let id, let subnets): try allocate(id, subnets, stamp)
        case .allocateService(let id, let version, let ports, let addresses):
            try allocate(id, version, ports, addresses, stamp)
        case .attachNode(let id, let places): try attach(id, places, stamp)
        case .explain(let reference, let reason): try explain(reference, reason, stamp)
        case .raiseRules(let version): try raiseRules(version, stamp)
        default: try carryOutForUsers(command, stamp)
        }
    }

    private mutating func carryOutForUsers(
        _ command: Command,
        _ stamp: Stamp
    ) throws(Rejection) {
        switch command {
        case .createService(let id, let spec): try create(id, spec, stamp)
        case .updateService(let id, let version, let spec): try update(id, version, spec, stamp)
        case .rollBackService(let id, let version): try rollBack(id, version, stamp)
        case .removeService(let id): try remove(id, stamp)
        case .rebalance(let id, let isWanted): try rebalance(id, isWanted, stamp)
        case .changeHome(let step): try change(step, stamp)
        case .changeVolumes(let step): try change(step, stamp)
        case .offerBuild(let digest, let created): offer(digest, created: created)
        case .setLostBuilds(let digests): builds.lost = digests
        case .setCalendar(let step): try setCalendar(step, stamp)
        case .expectNodes(let formers): try expect(formers, stamp)
        case .resumeService(let id, let tasks, let ports): try resume(id, tasks, ports, stamp)
        case .finishDeploy(let id, let restarts):
            try finishDeploy(of: id, restarts: restarts, stamp)
        case .setStopped(let id, let isStopped): try setStopped(id, isStopped, stamp)
        case .repeatTask(let id): try repeatTask(id, stamp)
        case .skipOrder(let id, let names):
            try changeHistory(of: id, stamp) { $0.history?.skipped = names }
        case .setPreviousSpec(let id, let spec): try setPreviousSpec(of: id, spec, stamp)
        case .setUpdateStatus(let id, let status): try setUpdateStatus(id, status, stamp)
        case .revertUpdate(let id, let version, let why): try revert(id, version, why, stamp)
        case .setJobStatus(let id, let status): try setJobStatus(id, status, stamp)
        case .createNetwork(let id, let spec): try create(id, spec, stamp)
        case .removeNetwork(let id): try remove(id, stamp)
        case .createSecret(let id, let spec): try create(id, spec, stamp)
        case .updateSecret(let id, let version, let spec): try update(id, version, spec, stamp)
        case .removeSecret(let id): try remove(id, stamp)
        case .createConfig(let id, let spec): try create(id, spec, stamp)
        case .updateConfig(let id, let version, let spec): try update(id, version, spec, stamp)
        case .removeConfig(let id): try remove(id, stamp)
        default: try carryOutForNodes(command, stamp)
        }
    }

    private mutating func carryOutForNodes(
        _ command: Command,
        _ stamp: Stamp
    ) throws(Rejection) {
        switch command {
        case .createCluster(let new): try create(new, stamp)
        case .updateCluster(let id, let version, let spec): try update(id, version, spec, stamp)
        case .setKeys(let keys): try setKeys(keys, stamp)
        case .createNode(let id, let spec, let certificate, let role):
            try create(id, spec, certificate, role, stamp)
        case .updateNode(let id, let version, let spec): try update(id, version, spec, stamp)
        case .removeNode(let id, let isForced, let until):
            try remove(id, isForced: isForced, blacklistUntil: until, stamp)
        case .describeNode(let id, let description): try describe(id, description, stamp)
        case .setNodeStatus(let id, let status): try setStatus(id, status, stamp)
        case .setNodeRole(let id, let role): try setRole(id, role, stamp)
        case .setCertificate(let id, let certificate): try setCertificate(id, certificate, stamp)
        case .setManager(let id, let manager): try setManager(id, manager, stamp)
        case .setConsensus(let identity): try setConsensus(identity, stamp)
        default: preconditionFailure("\(command) is carried out by nobody")
        }
    }

    mutating func remember(_ id: RequestID, _ results: CommandResults, at time: Timestamp) {
        requests.remember(RecentRequests.Entry(id: id, time: time, results: results))
        requests.forget(at: time)
    }

    /// Raises the rules version.
    ///
    /// Code that depends on the rules reads `rulesVersion`.
    private mutating func raiseRules(_ version: RulesVersion, _ stamp: Stamp) throws(Rejection) {
        guard version > rulesVersion else {
            throw .stale("the cluster goes by rules \(rulesVersion.raw) already")
        }
        if let why = unready(for: version) { throw Rejection(.failedPrecondition, why) }
        let beginsHomes = rulesVersion < .homes && version >= .homes
        let beginsVolumes = rulesVersion < .volumes && version >= .volumes
        let beginsPins = rulesVersion < .pins && version >= .pins
        let beginsOwners = rulesVersion < .stops && version >= .stops
        let beginsDefault = rulesVersion < .keptData && version >= .keptData
        rulesVersion = version
        // The state cannot tell a chosen `failover` from the earlier default.
        defer { if beginsDefault { setDefault(isPinned: true, stamp) } }
        defer {
            for service in allServices.sorted(by: {
                ($0.meta.createdAt, $0.id) < ($1.meta.createdAt, $1.id)
            }) where beginsOwners && !service.isPendingDelete { noteOwners(by: service) }
        }
        defer { if beginsPins { convertPins(stamp) } }
        if beginsHomes { for service in allServices { findHomes(of: service, stamp) } }
        guard beginsVolumes else { return }
        for service in allServices.sorted(by: {
            ($0.meta.updatedAt, $0.id) < ($1.meta.updatedAt, $1.id)
        }) where service.spec.task.container?.build != nil {
            for case let spec? in [service.previousSpec, service.spec] {
                noteImage(of: spec, after: nil)
            }
        }
        convertHomes(stamp)
        // Readers and global services had no homes.
        for service in allServices { findUses(of: service, stamp) }
    }

    /// Sets or clears the reason why an object is not in its desired state.
    ///
    /// The object's version stays the same.
    private mutating func explain(
        _ reference: ObjectReference,
        _ reason: Reason?,
        _ stamp: Stamp
    ) throws(Rejection) {
        switch reference {
        case .task(let id):
            guard let old = tasks[id] else { throw .missing("task", id) }
            var new = old.value
            new.reason = reason
            write(Shared(new), over: old, stamp)
        case .service(let id):
            guard let old = services[id] else { throw .missing("service", id) }
            var new = old.value
            new.reason = reason
            write(new, over: old, stamp)
        case .network(let id):
            guard let old = networks[id] else { throw .missing("network", id) }
            var new = old.value
            new.reason = reason
            write(new, over: old, stamp)
        case .node(let id):
            guard let old = nodes[id] else { throw .missing("node", id) }
            var new = old.value
            new.reason = reason
            write(new, over: old, stamp)
        case .cluster, .secret, .config:
            throw .stale("this kind of object is always where it should be")
        }
    }
}

extension Command {
    /// The task that the command writes.
    fileprivate var writtenTask: TaskID? {
        switch self {
        case .report(let id, _, _), .assign(let id, _, _), .allocateTask(let id, _): id
        case .setDesired(let id, _), .end(let id, _, _, _), .removeTask(let id): id
        case .createTask(let task): task.id
        default: nil
        }
    }
}
