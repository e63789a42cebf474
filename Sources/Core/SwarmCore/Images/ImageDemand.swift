/// Which builds a swarm uses, and which nodes wait for one.
struct ImageDemand: Sendable {
    /// A build for one node.
    struct Need: Hashable, Comparable, Sendable {
        let node: NodeID
        let build: ImageBuild

        static func < (left: Need, right: Need) -> Bool {
            (left.node, left.build) < (right.node, right.build)
        }
    }

    /// The builds of current and previous specs, of live tasks and of releases, with their names.
    private(set) var builds: [ImageBuild: [String]] = [:]
    /// For tasks that have no container yet.
    private(set) var needs: [Need] = []
    /// Those of `needs` for which a running task holds up its successor.
    private(set) var awaited: [Need] = []
    /// The nodes that can take part, managers first.
    private(set) var nodes: [Node] = []

    private(set) var state = ClusterState()
    /// Whether each node is known to be up or down.
    private(set) var isSettled = false
    /// The specs that name each build, with their services' current ones.
    private var owners: [ImageBuild: [(ServiceSpec, ServiceSpec)]] = [:]

    /// Those that a project's history needs.
    private var released: Set<ImageBuild> = []

    init() {}

    init(_ state: ClusterState) {
        var (needs, awaited) = (Set<Need>(), Set<Need>())
        let able = state.allNodes.filter {
            $0.status.state == .ready && $0.takesCalls && $0.description?.problem == nil
        }
        nodes = able.filter { $0.role == .manager } + able.filter { $0.role != .manager }
        self.state = state
        isSettled = !state.nodes.contains {
            ![.ready, .down].contains($0.value.value.status.state)
        }
        for (id, service) in state.services {
            if service.value.spec.annotations.isProject {
                needs.formUnion(failedPulls(of: id, in: state))
                keepPrivateImages(of: service.value)
            }
            let specs = [service.value.spec, service.value.previousSpec].compactMap(\.self).filter {
                $0.task.container?.build != nil
            }
            for spec in specs {
                for build in note(spec.task) {
                    owners[build, default: []].append((spec, service.value.spec))
                }
            }
            if specs.isEmpty { continue }
            for (old, _) in state.predecessors(in: service.value) {
                guard let node = old.node, let build = state.nextBuild(after: old) else { continue }
                awaited.insert(Need(node: node, build: build))
            }
            // Tasks share a few templates, whose labels are parsed only once.
            var parsed: [ObjectIdentifier: [ImageBuild]] = [:]
            for task in state.sharedTasks(of: id) where task.value.isLive {
                let isWaiting = task.value.observed < .ready && task.value.desired < .shutdown
                let template = task.value.template
                guard isWaiting || template !== service.value.template else { continue }
                let all = parsed[ObjectIdentifier(template)] ?? note(template.value.spec)
                parsed[ObjectIdentifier(template)] = all
                guard isWaiting, task.value.observed >= .assigned, let node = task.value.node,
                    let build = state.find(node)?.value.build(among: all)
                else { continue }
                needs.insert(Need(node: node, build: build))
            }
        }
        for (name, kept) in state.releases.flatMap(\.images) {
            for build in kept {
                builds[build] = builds[build] ?? [name]
                released.insert(build)
            }
        }

        (self.needs, self.awaited) = (needs.union(awaited).sorted(), awaited.sorted())
    }

    var table: BuildTable { state.builds }
    var isRestored: Bool { state.volumes.common.isRestored }

    /// Whether a node may get a spare copy.
    func allows(_ node: Node, toKeep build: ImageBuild) -> Bool {
        node.build(among: [build]) != nil
            && (node.role == .manager && released.contains(build)
                || (owners[build] ?? []).contains {
                    node.mayHoldCode(of: $0) && node.mayHoldCode(of: $1)
                })
    }

    /// An image that nodes cannot pull is kept like a local build.
    private mutating func keepPrivateImages(of service: Service) {
        for case let spec? in [service.spec, service.previousSpec]
        where spec.accessWithoutLogin ?? .open != .open {
            for build in spec.annotations.pulledBuilds {
                builds[build] = builds[build] ?? [spec.task.container?.image ?? ""]
                owners[build, default: []].append((spec, service.spec))
            }
        }
    }

    /// A task that cannot pull its image says why, and waits for a copy.
    private mutating func failedPulls(of service: ServiceID, in state: ClusterState) -> [Need] {
        state.sharedTasks(of: service).compactMap { task in
            guard task.value.observed == .preparing, task.value.isStanding,
                task.value.status.error != "",
                let node = task.value.node.flatMap(state.node),
                let image = task.value.template.value.spec.container?.image,
                let build = node.build(
                    among: task.value.template.value.serviceAnnotations.pulledBuilds
                )
            else { return nil }
            builds[build] = builds[build] ?? [image]
            return Need(node: node.id, build: build)
        }
    }

    private mutating func note(_ spec: TaskSpec) -> [ImageBuild] {
        guard let container = spec.container else { return [] }
        let all = container.builds
        for build in all where builds[build]?.contains(container.image) != true {
            builds[build, default: []].append(container.image)
        }
        return all
    }
}
