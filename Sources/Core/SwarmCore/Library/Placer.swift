import Base

/// Places tasks on nodes with the scheduler of a swarm.
///
/// It remembers what it has placed, so later services get the resources that are left. It is a
/// value: try a placement on a copy. The same calls with the same seed give the same result.
public struct Placer: Sendable {
    /// A machine that runs tasks.
    public struct Node: Hashable, Sendable {
        /// Its name, which constraints know as `node.hostname`.
        public var name: String
        /// The CPUs and the memory that tasks can reserve.
        public var capacity: Amount
        /// What constraints know as `node.labels.KEY`.
        public var labels: [String: String]

        /// Creates a node.
        public init(_ name: String, capacity: Amount, labels: [String: String] = [:]) {
            self.name = name
            self.capacity = capacity
            self.labels = labels
        }
    }

    /// A number of equal tasks.
    public struct Service: Hashable, Sendable {
        /// Its name, by Docker's rules for service names.
        public var name: String
        /// The number of tasks, up to 1,000,000.
        public var replicas: Int
        /// What each task reserves.
        public var reservation: Amount
        /// Docker's placement constraints, such as `node.labels.disk == ssd`.
        public var constraints: [String]

        /// Creates a service.
        public init(
            _ name: String,
            replicas: Int,
            reservation: Amount = Amount(),
            constraints: [String] = []
        ) {
            self.name = name
            self.replicas = replicas
            self.reservation = reservation
            self.constraints = constraints
        }
    }

    /// An amount of CPU and memory.
    public struct Amount: Hashable, Sendable {
        /// The number of CPUs, such as 0.5.
        public var cpus: Double
        /// The memory in bytes.
        public var memoryBytes: Int64

        /// Creates an amount.
        public init(cpus: Double = 0, memoryBytes: Int64 = 0) {
            self.cpus = cpus
            self.memoryBytes = memoryBytes
        }
    }

    /// Where the tasks of a service were placed.
    public struct Placement: Hashable, Sendable {
        /// The name of the node of each task that fits.
        public let nodes: [String]
        /// Why the other tasks fit on no node; nil if all were placed.
        public let reason: String?
    }

    /// A node or a service is invalid; the placer is unchanged.
    public struct InvalidInput: Error, Hashable, CustomStringConvertible {
        /// What is wrong.
        public let description: String
    }

    private static let replicasMax = 1_000_000

    private var state = ClusterState.new
    private var ids: IDGenerator

    /// Creates a placer without nodes; `seed` decides ties and the strategy `random`.
    public init(seed: UInt64 = 0) { ids = IDGenerator(seed: seed) }

    /// Adds a node.
    ///
    /// Throws: `InvalidInput` if its name is in use or its capacity is negative.
    public mutating func add(_ node: Node) throws(InvalidInput) {
        guard state.nodes(named: node.name).isEmpty else {
            throw InvalidInput(description: "node \(node.name) already exists")
        }
        var spec = NodeSpec()
        for key in node.labels.keys.sorted() { spec.annotations.labels[key] = node.labels[key] }
        var description = NodeDescription()
        description.hostname = node.name
        description.resources = try node.capacity.resources()
        var status = SwarmCore.Node.Status()
        status.state = .ready
        let id: NodeID = ids.next()
        try apply([
            .createNode(id, spec, Certificate(), .worker), .describeNode(id, description),
            .setNodeStatus(id, status),
        ])
    }

    /// Places as many tasks of a service as fit, and reserves their resources.
    ///
    /// Throws: `InvalidInput` if its name is in use, or Docker would refuse the service.
    public mutating func place(
        _ service: Service,
        by strategy: PlacementStrategy = .spread
    ) throws(InvalidInput) -> Placement {
        guard (0...Self.replicasMax).contains(service.replicas) else {
            throw InvalidInput(description: "replicas must be between 0 and \(Self.replicasMax)")
        }
        let id: ServiceID = ids.next()
        try apply([.createService(id, try service.spec(strategy))])
        let version = state.service(id)?.specVersion ?? .zero
        var tasks: [Command] = []
        for slot in 0..<service.replicas {
            var task = NewTask(id: ids.next(), service: id, specVersion: version)
            task.slot = UInt64(slot + 1)
            tasks.append(.createTask(task))
        }
        try apply(tasks)
        try apply(Allocator.proposals(for: state, at: .zero, commandsMax: .max))
        var scheduler = Scheduler(state)
        try apply(scheduler.proposals(for: state, at: .zero, max: .max))
        let all = state.tasks(of: id)
        let waiting = all.filter { $0.node == nil }
        // They would otherwise be placed together with the next service.
        try apply(waiting.map { .removeTask($0.id) })
        return Placement(
            nodes: all.compactMap { $0.node.flatMap(state.node)?.hostname },
            reason: waiting.first.map { $0.reason?.text ?? "no suitable node" }
        )
    }

    private mutating func apply(_ commands: [Command]) throws(InvalidInput) {
        var new = state
        let stamp = Stamp(version: Version(state.applied.raw + 1), time: .zero)
        guard let (outcomes, _) = try? new.apply(commands, at: stamp) else {
            preconditionFailure("only commands of newer rules halt a state")
        }
        if let rejection = outcomes.lazy.compactMap(\.rejection).first {
            throw InvalidInput(description: rejection.message)
        }
        state = new
    }
}

extension Placer.Amount {
    fileprivate func resources() throws(Placer.InvalidInput) -> Resources {
        // Without `rounded()`, which would need the C library's mathematics.
        let nanoCPUs = (0...1e9).contains(cpus) ? Int64(cpus * 1e9 + 0.5) : nil
        guard let nanoCPUs, memoryBytes >= 0 else {
            throw Placer.InvalidInput(
                description: "invalid amount: \(cpus) CPUs, \(memoryBytes) bytes"
            )
        }
        var resources = Resources()
        resources.nanoCPUs = nanoCPUs
        resources.memoryBytes = memoryBytes
        return resources
    }
}

extension Placer.Service {
    fileprivate func spec(_ strategy: PlacementStrategy) throws(Placer.InvalidInput) -> ServiceSpec
    {
        var spec = ServiceSpec()
        spec.annotations.name = name
        spec.annotations.labels[PlacementStrategy.label] = "\(strategy)"
        spec.mode = .replicated(replicas: UInt64(replicas))
        // A spec needs an image, which has no effect on placement.
        var container = ContainerSpec()
        container.image = "scratch"
        spec.task.runtime = .container(container)
        spec.task.resources = ResourceRequirements()
        spec.task.resources?.reservations = try reservation.resources()
        spec.task.placement = Placement()
        spec.task.placement?.constraints = constraints
        return spec
    }
}
