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
    /// The services whose specs name each build.
    private var owners: [ImageBuild: [(service: Shared<Service>, isPrevious: Bool)]] = [:]
    /// The builds by the values of their labels, which many specs share.
    private var parsed: [[String?]: [ImageBuild]] = [:]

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
                keepPrivateImages(of: service)
            }
            let (current, previous) = (
                note(service.value.spec.task), note(service.value.previousSpec?.task)
            )
            for build in current { owners[build, default: []].append((service, false)) }
            for build in previous { owners[build, default: []].append((service, true)) }
            if current.isEmpty && previous.isEmpty || !state.hasTasks(id) { continue }
            for (old, _) in state.predecessors(in: service.value) {
                guard let node = old.node, let build = state.nextBuild(after: old) else { continue }
                awaited.insert(Need(node: node, build: build))
            }

            for task in state.sharedTasks(of: id) where task.value.isLive {
                let isWaiting = task.value.observed < .ready && task.value.desired < .shutdown
                let template = task.value.template
                guard isWaiting || template !== service.value.template else { continue }
                let all = note(template.value.spec)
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
                || (owners[build] ?? []).contains { service, isPrevious in
                    node.mayHoldCode(of: service.value.spec)
                        && (!isPrevious || service.value.previousSpec.map(node.mayHoldCode) == true)
                })
    }

    /// An image that nodes cannot pull is kept like a local build.
    private mutating func keepPrivateImages(of service: Shared<Service>) {
        for case (let spec?, let isPrevious) in [
            (service.value.spec, false), (service.value.previousSpec, true),
        ]
        where spec.accessWithoutLogin ?? .open != .open {
            for build in spec.annotations.pulledBuilds {
                builds[build] = builds[build] ?? [spec.task.container?.image ?? ""]
                owners[build, default: []].append((service, isPrevious))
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

    private mutating func note(_ spec: TaskSpec?) -> [ImageBuild] {
        guard let container = spec?.container, let label = container.labels[ServiceLabel.build]
        else { return [] }
        let labels = [label, container.labels[ServiceLabel.variants]]
        let all = parsed[labels] ?? container.builds
        parsed[labels] = all
        for build in all where builds[build]?.contains(container.image) != true {
            builds[build, default: []].append(container.image)
        }
        return all
    }
}
