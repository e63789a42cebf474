import Base

/// Queries.
///
/// Lists are in the order of ids, or of slots for a service's tasks. `find` returns the shared
/// object; the other functions return a copy, which costs more than the search.
extension ClusterState {
    package func find(_ id: TaskID) -> Shared<SwarmTask>? { tasks[id] }
    package func find(_ id: ServiceID) -> Shared<Service>? { services[id] }
    package func find(_ id: NodeID) -> Shared<Node>? { nodes[id] }
    package func find(_ id: NetworkID) -> Shared<Network>? { networks[id] }
    package func findService(named name: String) -> Shared<Service>? {
        serviceNames[name.folded].flatMap { services[$0] }
    }

    package func node(_ id: NodeID) -> Node? { nodes[id]?.value }
    package func service(_ id: ServiceID) -> Service? { services[id]?.value }
    package func task(_ id: TaskID) -> SwarmTask? { tasks[id]?.value }
    package func network(_ id: NetworkID) -> Network? { networks[id]?.value }
    package func secret(_ id: SecretID) -> Secret? { secrets[id]?.value }
    package func config(_ id: ConfigID) -> Config? { configs[id]?.value }

    package func service(named name: String) -> Service? {
        serviceNames[name.folded].flatMap { service($0) }
    }
    package func network(named name: String) -> Network? {
        networkNames[name.folded].flatMap { network($0) }
    }
    package func secret(named name: String) -> Secret? {
        secretNames[name.folded].flatMap { secret($0) }
    }
    package func config(named name: String) -> Config? {
        configNames[name.folded].flatMap { config($0) }
    }
    /// Several nodes may have the same host name.
    package func nodes(named name: String) -> [Node] {
        let name = name.folded
        return hostnames.keys(from: Pair(name, .first)) { $0.first == name }
            .compactMap { node($0.second) }
    }

    package var allNodes: [Node] { nodes.map(\.value.value) }
    /// The nodes that take part in the managers' consensus.
    package var managers: [Node] {
        nodes.lazy.filter { $0.value.value.manager != nil }.map(\.value.value)
    }
    package var allServices: [Service] { services.map(\.value.value) }
    package var allTasks: [SwarmTask] { tasks.map(\.value.value) }
    package var allNetworks: [Network] { networks.map(\.value.value) }
    package var allSecrets: [Secret] { secrets.map(\.value.value) }
    package var allConfigs: [Config] { configs.map(\.value.value) }
    package var taskCount: Int { tasks.count }
    /// With those that are being removed.
    package var serviceCount: Int { services.count }
    package var nodeCount: Int { nodes.count }

    /// The tasks that all services ask for together; it does not overflow.
    package var wantedTaskCount: UInt64 {
        services.reduce(0) { $0 + min(wantedTasks(of: $1.value.value.spec), 1 << 40) }
    }

    /// The tasks that a service asks for; a job keeps its completed ones.
    package func wantedTasks(of spec: ServiceSpec) -> UInt64 {
        switch spec.mode {
        case .replicated(let count), .replicatedJob(_, let count): count
        case .global, .globalJob: UInt64(nodes.count)
        case nil: 0
        }
    }

    // MARK: Prefixes of ids and names

    package func tasks(prefix: TaskID) -> [SwarmTask] {
        tasks.values(prefix: prefix).map(\.value)
    }
    package func nodes(prefix: NodeID) -> [Node] {
        nodes.values(prefix: prefix).map(\.value)
    }
    package func services(prefix: ServiceID) -> [Service] {
        services.values(prefix: prefix).map(\.value)
    }
    package func networks(prefix: NetworkID) -> [Network] {
        networks.values(prefix: prefix).map(\.value)
    }
    package func secrets(prefix: SecretID) -> [Secret] {
        secrets.values(prefix: prefix).map(\.value)
    }
    package func configs(prefix: ConfigID) -> [Config] {
        configs.values(prefix: prefix).map(\.value)
    }
    package func services(namePrefix: String) -> [Service] {
        let prefix = namePrefix.folded
        return serviceNames.values(from: prefix) { $0.hasPrefix(prefix) }.compactMap { service($0) }
    }
    package func networks(namePrefix: String) -> [Network] {
        let prefix = namePrefix.folded
        return networkNames.values(from: prefix) { $0.hasPrefix(prefix) }.compactMap { network($0) }
    }

    // MARK: Tasks and services by their references

    package func tasks(of service: ServiceID) -> [SwarmTask] {
        serviceTasks[service]?.tasks.compactMap { task($0.key.second) } ?? []
    }
    /// The number of the service's tasks that match, found without copies of them.
    package func countTasks(
        of service: ServiceID,
        where matches: (Shared<SwarmTask>) -> Bool
    ) -> Int {
        let ids = serviceTasks[service]?.tasks.map(\.key.second) ?? []
        return tasks.sum(ids.span) { matches($0) ? 1 : 0 }
    }
    package func tasks(of service: ServiceID, slot: UInt64) -> [SwarmTask] {
        serviceTasks[service]?.tasks.keys(from: Pair(slot, .first)) { $0.first == slot }
            .compactMap { task($0.second) } ?? []
    }
    package func tasks(on node: NodeID) -> [SwarmTask] { sharedTasks(on: node).map { $0.value } }
    /// The same tasks without copies.
    func sharedTasks(on node: NodeID) -> [Shared<SwarmTask>] {
        nodeTasks[node]?.tasks.compactMap { tasks[$0.key] } ?? []
    }
    /// Tasks in `new` and `pending` are indexed; other states need a scan over all tasks.
    package func tasks(observed state: TaskState) -> [SwarmTask] {
        if state == .new { return waitingTasks(.new).map(\.value) }
        if state == .pending { return waitingTasks(.pending).map(\.value) }
        return tasks.lazy.filter { $0.value.value.observed == state }.map(\.value.value)
    }
    /// Scans all tasks.
    package func tasks(desired state: TaskState) -> [SwarmTask] {
        tasks.lazy.filter { $0.value.value.desired == state }.map(\.value.value)
    }
    /// Returns at most `max` waiting tasks, without copies.
    package func waitingTasks(_ mark: TreeMark, max: Int = .max) -> [Shared<SwarmTask>] {
        var found: [Shared<SwarmTask>] = []
        if max <= 0 { return found }
        tasks.visit(mark) { task in
            found.append(task)
            return found.count < max
        }
        return found
    }
    /// Live tasks that are attached to the network or wait for it.
    package func tasks(on network: NetworkID) -> [SwarmTask] {
        sharedTasks(on: network).sorted { $0.id < $1.id }.map { $0.value }
    }
    /// The same tasks by service, without copies.
    func sharedTasks(on network: NetworkID) -> [Shared<SwarmTask>] {
        networkTasks.keys(from: Pair(network, .first)) { $0.first == network }
            .flatMap { sharedTasks(of: $0.second) }
            .filter { $0.value.isLive && $0.value.heldNetworks.contains(network) }
    }
    package func services(on network: NetworkID) -> [Service] {
        networkServices.keys(from: Pair(network, .first)) { $0.first == network }
            .compactMap { service($0.second) }
    }
    package func services(using secret: SecretID) -> [Service] {
        secretServices.keys(from: Pair(secret, .first)) { $0.first == secret }
            .compactMap { service($0.second) }
    }
    package func services(using config: ConfigID) -> [Service] {
        configServices.keys(from: Pair(config, .first)) { $0.first == config }
            .compactMap { service($0.second) }
    }
    /// Includes tasks of older service versions that still reference the secret.
    package func tasks(using secret: SecretID) -> [SwarmTask] {
        services(using: secret).flatMap { tasks(of: $0.id) }.filter { task in
            task.template.value.spec.container?.secrets.contains { $0.id == secret.description }
                ?? false
        }
    }
    package func tasks(using config: ConfigID) -> [SwarmTask] {
        services(using: config).flatMap { tasks(of: $0.id) }.filter { task in
            task.template.value.spec.container?.configs.contains { $0.id == config.description }
                ?? false
        }
    }

    func hasTasks(_ service: ServiceID) -> Bool { serviceTasks.contains(service) }
}
