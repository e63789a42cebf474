import Base

/// The tasks of one node, the networks that they are attached to, and the ports that every node
/// answers.
///
/// It is all that a node knows of the swarm's state.
package struct Assignment: Sendable {
    package private(set) var tasks: SortedMap<TaskID, SwarmTask> = SortedMap()
    package private(set) var networks: SortedMap<NetworkID, Network> = SortedMap()
    /// The addresses and ports of the tasks' services, and of all that publish ports on every node.
    package private(set) var services: SortedMap<ServiceID, ServiceAddresses> = SortedMap()
    /// All services on the networks of live tasks; a leader of an earlier version sends none.
    package private(set) var names: SortedMap<NetworkID, NetworkNames> = SortedMap()
    /// The node's own address on the ingress network; nil until there is one.
    package private(set) var mesh: TaskAttachment?
    /// All nodes by their data path addresses.
    package private(set) var peers: SortedMap<String, NodePeer> = SortedMap()
    /// What the node's next containers need of secrets and configs.
    package private(set) var files = TaskFiles()

    /// The limits of the tasks' own ports; only the node keeps them.
    package private(set) var hostLimits: [TaskPortLimit] = []

    /// The tasks with an `origin`, by that origin.
    private var successors: [TaskID: [TaskID]] = [:]

    /// The milliseconds of each `TaskDrain`.
    fileprivate var drainTimes: SortedMap<TaskID, UInt64> = SortedMap()

    /// `hostLimits`: those that the node has stored.
    package init(hostLimits: [TaskPortLimit] = []) { self.hostLimits = hostLimits }

    /// The part of the state that concerns a node.
    package init(of node: NodeID, in state: ClusterState) {
        self.init(of: node, in: state, beside: state.publishers)
    }

    /// `publishers`: the services that the node knows anyway.
    ///
    /// Tasks that are the same in `other` are left out, but not their networks, services and drains.
    init(
        of node: NodeID,
        in state: ClusterState,
        beside publishers: SortedMap<ServiceID, ServiceAddresses>,
        comparedWith other: ClusterState? = nil
    ) {
        services = publishers
        mesh = state.meshAddress(of: node)
        // Its ports would accept connections that it cannot pass on.
        if let mesh, state.network(mesh.network)?.spec.isEncrypted == true,
            state.find(node)?.value.description?.carriesEncrypted != true
        {
            self.mesh = nil
        }
        if let mesh { networks[mesh.network] = state.network(mesh.network) }
        var seen: Set<NetworkID> = []
        for task in state.sharedTasks(on: node) where task.value.observed >= .assigned {
            if other?.tasks[task.id] !== task { tasks[task.id] = task.value }
            if task.value.isDraining { drainTimes[task.id] = state.drain(of: task.value) }
            for attachment in task.value.attachments where seen.insert(attachment.network).inserted
            {
                networks[attachment.network] = state.network(attachment.network)
            }
            if let service = task.value.service, !services.contains(service) {
                services[service] = state.find(service).map { ServiceAddresses(of: $0.value) }
            }
        }
    }

    /// The tasks that wait before they stop.
    package var drains: [TaskDrain] {
        drainTimes.map { TaskDrain(task: $0.key, milliseconds: $0.value) }
    }
    package var allTasks: [SwarmTask] { tasks.map(\.value) }
    package var allNetworks: [Network] { networks.map(\.value) }

    /// The tasks of the container that was created for this one.
    package func tasks(inContainerOf first: TaskID) -> [SwarmTask] {
        ([first] + (successors[first] ?? [])).compactMap { tasks[$0] }
    }

    /// Takes up what the node itself has reported, which managers do not send back.
    package mutating func note(_ reports: [TaskStatusReport]) {
        var hasStarted = false
        for report in reports {
            // A stored status may be older than the stored task.
            guard let old = tasks[report.task]?.observed, old <= report.status.state else {
                continue
            }
            if old < .starting, report.status.state >= .starting { hasStarted = true }
            tasks[report.task]?.status = report.status
        }
        if hasStarted { files.keep(for: tasks) }
    }

    /// Applies what a manager has sent, but keeps the reports that it did not have yet.
    ///
    /// Without them a restart would end a task twice.
    package mutating func apply(keepingReports change: AssignmentChange) {
        let newer = change.tasks.compactMap { task -> TaskStatusReport? in
            guard let own = tasks[task.id], own.observed > task.observed else { return nil }
            return TaskStatusReport(task: task.id, status: own.status)
        }
        apply(change)
        note(newer)
    }

    /// Applies what a manager has sent.
    package mutating func apply(_ change: AssignmentChange) {
        if change.isComplete { self = Assignment(hostLimits: hostLimits) }
        for id in change.removed { tasks[id] = nil }
        for task in change.tasks { tasks[task.id] = task }
        for drain in change.drains { drainTimes[drain.task] = drain.milliseconds }
        for (id, time) in drainTimes where time == 0 || tasks[id] == nil { drainTimes[id] = nil }
        for network in change.networks { networks[network.id] = network }
        for service in change.services { services[service.id] = service }
        for new in change.names {
            var known = names[new.network] ?? NetworkNames(network: new.network)
            known.apply(new)
            names[new.network] = known
        }
        for peer in change.peers { peers[peer.address] = peer.name == "" ? nil : peer }
        if let mesh = change.mesh { self.mesh = mesh.addresses.isEmpty ? nil : mesh }
        var usedNetworks: SortedSet<NetworkID> = SortedSet()
        if let mesh { usedNetworks.insert(mesh.network) }
        var usedServices: SortedSet<ServiceID> = SortedSet()
        successors = [:]
        for (id, task) in tasks {
            if let origin = task.origin { successors[origin, default: []].append(id) }
            for attachment in task.attachments { usedNetworks.insert(attachment.network) }
            if let service = task.service { usedServices.insert(service) }
        }
        for (id, _) in networks where !usedNetworks.contains(id) { networks[id] = nil }
        for (id, _) in names where !usedNetworks.contains(id) { names[id] = nil }
        for (id, service) in services where !service.hasIngressPort && !usedServices.contains(id) {
            services[id] = nil
        }
        hostLimits = hostLimits(after: hostLimits)
        files.add(change.files)
        files.keep(for: tasks)
    }
}

/// The difference between two assignments of a node.
package struct AssignmentChange: Hashable, Sendable {
    /// Whether the node has no other tasks than these.
    package var isComplete = false
    /// New and changed tasks.
    package var tasks: [SwarmTask] = []
    /// Tasks that managers have deleted; their containers are removed.
    package var removed: [TaskID] = []
    /// Networks that the node does not know, or that have changed.
    package var networks: [Network] = []
    /// Services whose addresses or ports the node does not know, or that have changed.
    ///
    /// One without ports is forgotten unless the node has tasks of it.
    package var services: [ServiceAddresses] = []
    /// Services on the node's networks that it does not know, or whose names have changed.
    package var names: [NetworkNames] = []
    /// Nodes that the node does not know, or that have changed or were removed.
    package var peers: [NodePeer] = []
    /// The node's place on the ingress network, if it has changed; without an address if there is
    /// none any more.
    package var mesh: TaskAttachment?
    /// Secrets and configs for the tasks that have no container yet.
    ///
    /// They are sent again with each such task, so a node may forget them at any time.
    package var files = TaskFiles()
    /// Drains that have begun, changed or ended.
    package var drains: [TaskDrain] = []

    package init() {}

    /// What a node with the assignment `old` lacks.
    init(from old: Assignment, to new: Assignment) {
        for (id, task) in new.tasks where old.tasks[id].map({ task.isNews(after: $0) }) ?? true {
            tasks.append(task)
        }
        for (id, _) in old.tasks where new.tasks[id] == nil { removed.append(id) }
        for (id, network) in new.networks where old.networks[id] != network {
            networks.append(network)
        }
        for (id, addresses) in new.services where old.services[id] != addresses {
            services.append(addresses)
        }
        drains = new.drains.filter { old.drainTimes[$0.task] != $0.milliseconds }
        for (id, _) in old.drainTimes where new.drainTimes[id] == nil {
            drains.append(TaskDrain(task: id, milliseconds: 0))
        }
        if new.mesh != old.mesh {
            mesh = new.mesh ?? old.mesh.map { TaskAttachment(network: $0.network, addresses: []) }
        }
    }

    var isEmpty: Bool {
        tasks.isEmpty && removed.isEmpty && networks.isEmpty && services.isEmpty && mesh == nil
            && names.isEmpty && peers.isEmpty && drains.isEmpty
    }
}

extension SwarmTask {
    /// Whether the task's node needs this version; it knows the statuses that it reported itself.
    func isNews(after old: SwarmTask) -> Bool {
        // Only a report has a time that is not the manager's.
        let isReported = status.appliedBy == node && status.time != status.appliedAt
        return desired != old.desired || attachments != old.attachments
            || genericResources != old.genericResources
            || (observed != old.observed && !isReported)
    }
}

/// The addresses and ports of a service.
package struct ServiceAddresses: Hashable, Sendable {
    package var id: ServiceID
    /// One on each of its networks; empty if its name leads to its tasks.
    package var virtualIPs: [Endpoint.VirtualIP]
    /// The published ports with all numbers chosen.
    package var ports: [PortConfig] = []
    package var limits: [PortLimit] = []
    /// Whether a node with healthy tasks sends new connections only to those.
    package var prefersLocal = false
    package var earlyStart: EarlyStart?
    /// The label `waggle.project.expose`, which changes without new tasks.
    package var exposed = ""

    package init(id: ServiceID, virtualIPs: [Endpoint.VirtualIP]) {
        self.id = id
        self.virtualIPs = virtualIPs
    }

    init(of service: Service) {
        id = service.id
        virtualIPs = service.endpoint?.virtualIPs ?? []
        // The allocator frees a port a moment after the spec has dropped it, and its label with it.
        let (before, wanted) = (service.endpoint?.spec.ports ?? [], service.spec.ports)
        ports = service.endpoint?.ports ?? []
        if before != wanted {
            let dropped = Set(before.map(\.opening)).subtracting(wanted.map(\.opening))
            ports.removeAll { dropped.contains($0.opening) }
        }
        limits = service.spec.annotations.portLimits
        earlyStart = EarlyStart(service.spec)
        exposed = service.spec.annotations.labels[ServiceLabel.projectExpose] ?? ""
        prefersLocal = service.spec.annotations.labels[ServiceLabel.balance] == "local"
    }

    /// Whether every node answers a port of the service.
    package var hasIngressPort: Bool { ports.contains { $0.mode == .ingress } }
}

extension ClusterState {
    /// Those of the services whose ports on all nodes differ from the older state, as they are now.
    func republished(since old: ClusterState, among ids: Set<ServiceID>) -> [ServiceAddresses] {
        ids.sorted().filter { publishers[$0] != old.publishers[$0] }.map { id in
            find(id).map { ServiceAddresses(of: $0.value) }
                ?? ServiceAddresses(id: id, virtualIPs: [])
        }
    }
}
