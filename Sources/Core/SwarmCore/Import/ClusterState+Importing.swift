import Base

/// How nodes and services continue those of Docker's swarm.
///
/// Nodes and services may come in any order. Until a node has joined, homes name its former id, and
/// the cluster keeps the rest for it.
extension ClusterState {
    /// How long tasks that may run anywhere wait for all nodes, so that the first does not get all.
    private static let joiningSeconds: Int64 = 60

    /// The nodes that have not joined yet.
    package var expectedNodes: [FormerNode] { cluster?.value.expectedNodes ?? [] }

    /// A problem for each node of the same machines that is still in Docker's swarm.
    package var unmovedNodes: [Problem] {
        guard !expectedNodes.isEmpty, nodes.contains(where: { $0.value.value.formerID != nil })
        else { return [] }
        return expectedNodes.map {
            Problem(
                .unmovedNode,
                "\($0.hostname) has not moved from Docker's swarm, and may still run its tasks",
                fix: "run 'waggle setup --join' there, or 'docker node rm \($0.hostname)' here"
            )
        }
    }

    /// The former id of a node that has not joined yet.
    package func expectedNode(named name: String) -> NodeID? {
        expectedNodes.first {
            "\($0.id)" == name || $0.hostname == name && nodes(named: name).isEmpty
        }?.id
    }

    /// Stops waiting for a node; returns whether it was expected.
    mutating func stopExpecting(_ id: NodeID, _ stamp: Stamp) -> Bool {
        guard rulesVersion >= .volumes, var new = cluster?.value,
            new.expectedNodes.contains(where: { $0.id == id })
        else { return false }
        new.expectedNodes.removeAll { $0.id == id }
        new.meta.touch(stamp)
        write(new, stamp)
        return true
    }

    /// Lets an imported service be rolled back; that checks the spec.
    mutating func setPreviousSpec(
        of id: ServiceID,
        _ spec: ServiceSpec,
        _ stamp: Stamp
    ) throws(Rejection) {
        guard let old = services[id] else { throw .missing("service", id) }
        var new = old.value
        new.previousSpec = spec
        write(new, over: old, stamp)
    }

    private func checkImports() throws(Rejection) {
        if rulesVersion >= .imports { return }
        throw Rejection(.failedPrecondition, "upgrade Waggle on all managers first")
    }

    // MARK: Nodes

    /// Adds the nodes that the swarm does not know yet.
    mutating func expect(_ formers: [FormerNode], _ stamp: Stamp) throws(Rejection) {
        try checkImports()
        guard var new = cluster?.value else { throw .stale("there is no cluster yet") }
        var known = Set(new.expectedNodes.map(\.id) + nodes.compactMap(\.value.value.formerID))
        let added = formers.filter { known.insert($0.id).inserted }
        if added.isEmpty { return }
        for former in added { try check(former.spec, of: nil) }
        new.expectedNodes += added
        new.expectsUntil = stamp.time.advanced(by: Self.joiningSeconds)
        new.meta.touch(stamp)
        write(new, stamp)
        for (id, _) in nodes { succeedFormerNode(by: id, stamp) }
    }

    /// Gives a node what the former one with its hostname had.
    mutating func succeedFormerNode(by id: NodeID, _ stamp: Stamp) {
        guard !expectedNodes.isEmpty, var cluster = cluster?.value, let old = nodes[id],
            let former = formerNode(of: old.value)
        else { return }
        cluster.expectedNodes.removeAll { $0.id == former.id }
        cluster.meta.touch(stamp)
        write(cluster, stamp)
        var node = old.value
        node.formerID = former.id
        for label in former.spec.annotations.labels.entries
        where node.spec.annotations.labels[label.key] == nil {
            node.spec.annotations.labels[label.key] = label.value
        }
        if node.spec.availability == .active { node.spec.availability = former.spec.availability }
        node.meta.touch(stamp)
        write(node, over: old, stamp)
        for var home in homes.all where home.place.node == former.id {
            home.place.node = id
            write(home, for: home.key, stamp)
        }
        for record in volumes.allRecords where record.node == former.id {
            rekey(record, to: id, stamp)
        }
        for task in former.endedTasks { keep(task, on: id, stamp) }
    }

    private func formerNode(of node: Node) -> FormerNode? {
        guard node.formerID == nil, node.status.state != .down, node.hostname != "" else {
            return nil
        }
        let named = expectedNodes.filter { $0.hostname == node.hostname }
        if named.count < 2 { return named.first }
        let advertised = node.manager.flatMap { SocketEndpoint($0.address) }.map { "\($0.address)" }
        return named.first { $0.address == advertised ?? node.status.address }
    }

    /// Whether the node may still turn out to be a former one, with its labels and ended tasks.
    func isUnidentified(_ node: Node) -> Bool {
        node.formerID == nil && (node.description == nil || node.status.state == .unknown)
            && !expectedNodes.isEmpty
    }

    /// A former node that cannot take tasks yet, and until when other tasks wait for it.
    func awaitedNode(at time: Timestamp) -> (hostname: String, until: Timestamp)? {
        guard let until = cluster?.value.expectsUntil, time < until else { return nil }
        // A swarm on other machines has none of the former nodes, and would wait in vain.
        guard nodes.contains(where: { $0.value.value.formerID != nil }) else { return nil }
        let starting = nodes.lazy.map(\.value.value).first {
            $0.formerID != nil && $0.spec.availability == .active && !$0.takesTasks
        }
        let missing = expectedNodes.first { $0.spec.availability == .active }
        return (missing?.hostname ?? starting?.hostname).map { ($0, until) }
    }

    // MARK: Services

    /// Gives a service that was just created its chosen ports, its homes and its ended tasks.
    mutating func resume(
        _ id: ServiceID,
        _ formers: [FormerTask],
        _ ports: [PortConfig],
        _ stamp: Stamp
    ) throws(Rejection) {
        try checkImports()
        guard let service = services[id] else { throw .missing("service", id) }
        guard !hasTasks(id), service.value.endpoint == nil else {
            throw .stale("service \(id) has begun")
        }
        if var imported = services[id]?.value, imported.history != nil {
            // It has run beside the others in Docker's swarm.
            imported.history = nil
            write(imported, over: service, stamp)
        }
        reserve(ports, for: services[id] ?? service, stamp)
        let (isByNode, before) = (service.value.spec.mode?.isByNode == true, expectedNodes)
        var (expected, successors) = (before, SortedMap<NodeID, NodeID>())
        for (id, node) in nodes { node.value.formerID.map { successors[$0] = id } }
        for var former in formers where isByNode == (former.slot == 0) {
            former.service = id
            let (node, place) = (
                successors[former.node], before.firstIndex { $0.id == former.node }
            )
            if let hostname = node.flatMap({ nodes[$0]?.value.callName })
                ?? place.map({ before[$0].hostname })
            {
                holdHome(of: former, service, on: node ?? former.node, hostname, stamp)
            }
            guard former.hasEnded else { continue }
            if node != nil || !isByNode {
                keep(former, on: node, stamp)
            } else if let place {
                expected[place].endedTasks.append(former)
            }
        }
        guard expected != before, var new = cluster?.value else { return }
        new.expectedNodes = expected
        new.meta.touch(stamp)
        write(new, stamp)
    }

    /// The allocator keeps the numbers that a service has for the same ports of its spec.
    private mutating func reserve(_ ports: [PortConfig], for old: Shared<Service>, _ stamp: Stamp) {
        var endpoint = Endpoint()
        for var port in old.value.spec.ports where port.mode == .ingress && port.published == 0 {
            let chosen = ports.first { former in
                (former.target, former.transport, former.mode) == (
                    port.target, port.transport, .ingress
                )
                    && IPAMState.dynamicPorts.contains(former.published)
                    && ipamState.ports[former.key] == nil
                    && !old.value.spec.ports.contains { $0.key == former.key }
            }
            guard let chosen else { continue }
            port.published = chosen.published
            ipamState.take([port], for: old.value.id)
            endpoint.ports.append(port)
        }
        if endpoint.ports.isEmpty { return }
        var new = old.value
        new.endpoint = endpoint
        write(new, over: old, stamp)
    }

    /// Makes the slot's first task wait for that node, if it mounts anything there.
    private mutating func holdHome(
        of former: FormerTask,
        _ service: Shared<Service>,
        on node: NodeID,
        _ hostname: String,
        _ stamp: Stamp
    ) {
        let (mounts, task) = (LocalMounts(service.value.spec), task(for: former, service, stamp))
        let all = (service.value.spec.task.container?.mounts ?? []).filter {
            $0.source != "" && ($0.kind == .bind || $0.kind == .volume)
        }
        // A home from an earlier import has newer data.
        guard former.slot > 0, mounts.policy != .anywhere, !all.isEmpty,
            homes[task.serviceSlot] == nil, volumes.uses(of: task.serviceSlot).isEmpty
        else { return }
        var home = Home(task.serviceSlot)
        (home.place.node, home.place.hostname, home.isHeld) = (node, hostname, true)
        home.place.volumes = mounts.names(
            mounts.kept.isEmpty ? all.map(\.source) : mounts.kept,
            for: task
        )
        if rulesVersion >= .volumes {
            convert(home, stamp)
        } else {
            write(home, for: home.key, stamp)
        }
    }

    /// Adds an ended task, after which the restart policy decides as it did in Docker's swarm.
    private mutating func keep(_ former: FormerTask, on node: NodeID?, _ stamp: Stamp) {
        guard let service = services[former.service], !service.value.isPendingDelete,
            // A service that was changed since the import has to run again.
            service.value.previousSpecVersion == nil, tasks[former.id] == nil
        else { return }
        var task = task(for: former, service, stamp)
        task.node = node
        if former.state == .failed {
            task.restarts = UInt32(clamping: service.value.spec.task.restart?.attemptsMax ?? 0)
        }
        write(Shared(task.ended(former.state, "ended before the import", stamp)), over: nil, stamp)
    }

    private func task(
        for former: FormerTask,
        _ service: Shared<Service>,
        _ stamp: Stamp
    ) -> SwarmTask {
        var new = NewTask(
            id: former.id,
            service: service.value.id,
            specVersion: service.value.specVersion
        )
        new.slot = former.slot
        new.jobIteration = service.value.jobStatus?.iteration
        new.desired = new.jobIteration == nil ? .running : .complete
        return SwarmTask(new, of: service, false, stamp)
    }
}

extension Home {
    /// Whether the slot's first task in this swarm has to start here, whatever it mounts.
    var awaitsFirstStart: Bool { isHeld && task == .none }
}

extension Scheduler {
    /// Why first tasks that may run anywhere wait; nil if they need not.
    func missingNode(_ turn: inout Turn) -> String? {
        guard let awaited = turn.state.awaitedNode(at: turn.time) else { return nil }
        turn.wait(until: awaited.until)
        return "waiting up to a minute for \(awaited.hostname) to join, so that tasks are spread"
    }
}
