/// A node with the resources that its live tasks hold.
///
/// A task counts from its assignment until it has ended.
struct NodeLoad: Sendable {
    /// The figures that every placement reads, stored inline and without references.
    struct Figures: Hashable, Sendable {
        /// Live tasks, without those that are to stop.
        var tasks = 0
        /// Reserved amounts, and the node's totals.
        var nanoCPUs: Int64 = 0
        var nanoCPUsMax: Int64 = 0
        var memoryBytes: Int64 = 0
        var memoryBytesMax: Int64 = 0
    }

    private(set) var node: Shared<Node>
    var figures = Figures()
    /// The number of tasks that hold each port.
    private(set) var portCounts: [HostPort: Int] = [:]
    /// Generic resources, once for each task that holds them.
    private(set) var claims: [GenericResource] = []

    init(_ node: Shared<Node>) {
        self.node = node
        take(node)
    }

    /// Replaces the node's object.
    mutating func take(_ node: Shared<Node>) {
        self.node = node
        let resources = node.value.description?.resources
        figures.nanoCPUsMax = resources?.nanoCPUs ?? 0
        figures.memoryBytesMax = resources?.memoryBytes ?? 0
    }

    /// Sums wrap, so that an absurd reservation neither crashes a manager nor leaves an error
    /// behind.
    mutating func add(_ weight: TaskWeight, claims added: [GenericResource]) {
        figures.nanoCPUs &+= weight.nanoCPUs
        figures.memoryBytes &+= weight.memoryBytes
        for port in weight.ports { portCounts[port, default: 0] += 1 }
        if !added.isEmpty { claims += added }
    }

    mutating func remove(_ weight: TaskWeight, claims removed: [GenericResource]) {
        figures.nanoCPUs &-= weight.nanoCPUs
        figures.memoryBytes &-= weight.memoryBytes
        for port in weight.ports {
            portCounts[port] = portCounts[port].flatMap { $0 > 1 ? $0 - 1 : nil }
        }
        for claim in removed {
            if let place = claims.firstIndex(of: claim) { claims.remove(at: place) }
        }
    }

    // MARK: Generic resources

    private var generic: [GenericResource] { node.value.description?.resources?.generic ?? [] }

    /// The free amount of one kind.
    func free(_ kind: String) -> Int64 {
        var count: Int64 = 0
        for resource in generic { count &+= resource.count(of: kind) }
        for claim in claims { count &-= claim.count(of: kind) }
        return count
    }

    /// Chooses generic resources for a task; named ones in the order of the node's list.
    ///
    /// Returns nil if there are too few.
    func claim(_ needs: [PlacementNeeds.Generic]) -> [GenericResource]? {
        var claimed: [GenericResource] = []
        for need in needs {
            guard free(need.kind) >= need.count else { return nil }
            let named = generic.filter { resource in
                guard case .named(need.kind, _) = resource else { return false }
                return !claims.contains(resource)
            }
            if named.isEmpty {
                claimed.append(.discrete(kind: need.kind, value: need.count))
            } else {
                claimed += named.prefix(Int(clamping: need.count))
            }
        }
        return claimed
    }
}

extension GenericResource {
    fileprivate func count(of wanted: String) -> Int64 {
        switch self {
        case .named(let kind, _): kind == wanted ? 1 : 0
        case .discrete(let kind, let value): kind == wanted ? value : 0
        }
    }
}

/// The resources that a task holds on its node.
struct TaskWeight: Sendable {
    var nanoCPUs: Int64 = 0
    var memoryBytes: Int64 = 0
    var ports: [HostPort] = []

    init(_ template: Shared<TaskTemplate>) {
        if let reserved = template.value.spec.resources?.reservations {
            nanoCPUs = reserved.nanoCPUs
            memoryBytes = reserved.memoryBytes
        }
        if !template.value.endpoint.ports.isEmpty { ports = template.value.endpoint.hostPorts }
    }
}
