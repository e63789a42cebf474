/// A task's requirements on its node and its placement strategy.
///
/// Tasks with equal needs have the same candidates.
struct PlacementNeeds: Hashable, Sendable {
    /// An amount of one kind of generic resource, such as `gpu`.
    struct Generic: Hashable, Sendable {
        let kind: String
        let count: Int64
    }

    /// A local build, and its name.
    struct Image: Hashable, Sendable {
        let builds: [ImageBuild]
        let name: String
    }

    var strategy = PlacementStrategy.spread
    var nanoCPUs: Int64 = 0
    var memoryBytes: Int64 = 0
    var generic: [Generic] = []
    var plugins: [NodeDescription.Plugin] = []
    var level = NodeLevel.first
    var isEncrypted = false
    var isOnOverlay = false
    var isOnMesh = false
    var access = HostAccess()
    var image: Image?
    var constraints: [String] = []
    var platforms: [Platform] = []
    var ports: [HostPort] = []
    /// Labels to spread over, outermost first.
    var spreadOver: [String] = []

    init(
        _ template: Shared<TaskTemplate>,
        _ strategy: PlacementStrategy,
        in state: ClusterState
    ) {
        self.strategy = strategy
        if let reserved = template.value.spec.resources?.reservations {
            nanoCPUs = reserved.nanoCPUs
            memoryBytes = reserved.memoryBytes
            for case .discrete(let kind, let count) in reserved.generic where count > 0 {
                generic.append(Generic(kind: kind, count: count))
            }
        }
        if let placement = template.value.spec.placement {
            constraints = placement.constraints
            platforms = placement.platforms
            spreadOver = placement.spreadOver
        }
        if !template.value.endpoint.ports.isEmpty { ports = template.value.endpoint.hostPorts }
        plugins = Self.plugins(template, in: state)
        level = template.value.labelLevel
        if let container = template.value.spec.container { access = HostAccess(for: container) }
        if level >= .images, let container = template.value.spec.container {
            image =
                container.build == nil
                ? nil : Image(builds: container.builds, name: container.image)
        }
        if template.value.networks.isEmpty, template.value.endpoint.ports.isEmpty { return }
        let networks = state.wantedNetworks(of: template).compactMap { state.networks[$0]?.value }
        isEncrypted = networks.contains(where: \.spec.isEncrypted)
        isOnOverlay = networks.contains(where: \.spec.isOverlay)
        isOnMesh = networks.contains(where: \.spec.isIngress)
        level = (networks.map(\.spec.level) + template.value.networks.map(\.level)).reduce(
            level,
            max
        )
    }

    /// Plugins for volumes, logs and the task's networks.
    private static func plugins(
        _ template: Shared<TaskTemplate>,
        in state: ClusterState
    ) -> [NodeDescription.Plugin] {
        var names: [(kind: String, name: String)] = []
        if case .container(let container) = template.value.spec.runtime, !container.mounts.isEmpty {
            for mount in container.mounts where mount.kind == .volume {
                guard let name = mount.volume?.driver?.name, name != "", name != "local" else {
                    continue
                }
                names.append(("Volume", name))
            }
        }
        if !template.value.networks.isEmpty || !template.value.endpoint.ports.isEmpty {
            for id in state.wantedNetworks(of: template) {
                // With `--config-from`, only the node knows the driver.
                if let network = state.networks[id], network.value.spec.configFrom == nil {
                    names.append(("Network", network.value.spec.driverName))
                }
            }
        }
        if let name = template.value.spec.logDriver?.name, name != "", name != "none" {
            names.append(("Log", name))
        }
        if names.isEmpty { return [] }
        var plugins: [NodeDescription.Plugin] = []
        var seen: Set<NodeDescription.Plugin> = []
        for (kind, name) in names {
            var plugin = NodeDescription.Plugin()
            plugin.kind = kind
            plugin.name = name
            if seen.insert(plugin).inserted { plugins.append(plugin) }
        }
        return plugins
    }
}

/// A port published in host mode.
///
/// Only one task on a node can have it.
struct HostPort: Hashable, Sendable, CustomStringConvertible {
    let transport: PortConfig.Transport
    let number: UInt16

    var description: String { "\(number)/\(transport)" }
}

extension EndpointSpec {
    /// The ports with fixed numbers.
    ///
    /// The node chooses the others among its free ones.
    var hostPorts: [HostPort] {
        ports.compactMap { port in
            guard port.mode == .host, port.published > 0 else { return nil }
            return HostPort(
                transport: port.transport,
                number: UInt16(truncatingIfNeeded: port.published)
            )
        }
    }
}
