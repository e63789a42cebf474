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
    /// The services whose private images each build stands for.
    private var owners: [ImageBuild: [(service: Shared<Service>, isPrevious: Bool)]] = [:]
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
        var last: ServiceBuilds?
        for (id, own) in state.serviceBuilds {
            if own.isProject, let service = state.find(id) {
                needs.formUnion(failedPulls(of: id, in: state))
                keepPrivateImages(of: service)
            }
            if own != last {
                note(own.current, named: own.currentName)
                note(own.previous, named: own.previousName)
                last = own
            }
            guard !(own.current.isEmpty && own.previous.isEmpty), state.hasTasks(id),
                let service = state.find(id)
            else { continue }
            for (old, _) in state.predecessors(in: service.value) {
                guard let node = old.node, let build = state.nextBuild(after: old) else { continue }
                awaited.insert(Need(node: node, build: build))
            }

            for task in state.sharedTasks(of: id) where task.value.isLive {
                let isWaiting = task.value.observed < .ready && task.value.desired < .shutdown
                let template = task.value.template
                var all = own.current
                if template !== service.value.template,
                    let container = template.value.spec.container
                {
                    all = container.builds
                    note(all, named: container.image)
                }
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
        func mayRun(_ service: Shared<Service>, _ isPrevious: Bool) -> Bool {
            node.mayHoldCode(of: service.value.spec)
                && (!isPrevious || service.value.previousSpec.map(node.mayHoldCode) == true)
        }
        guard node.build(among: [build]) != nil else { return false }
        if node.role == .manager && released.contains(build) { return true }
        return (owners[build] ?? []).contains(where: mayRun)
            || state.serviceBuilds.contains { id, own in
                let isCurrent = own.current.contains(build)
                return (isCurrent || own.previous.contains(build))
                    && state.find(id).map { mayRun($0, !isCurrent) } == true
            }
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

    private mutating func note(_ all: [ImageBuild], named name: String) {
        for build in all where builds[build]?.contains(name) != true {
            builds[build, default: []].append(name)
        }
    }
}
