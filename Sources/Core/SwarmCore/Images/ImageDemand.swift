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

    /// The builds of current and previous specs and of live tasks, with their names.
    private(set) var builds: [ImageBuild: [String]] = [:]
    /// For tasks that have no container yet.
    private(set) var needs: [Need] = []
    /// Those of `needs` for which a running task holds up its successor.
    private(set) var awaited: [Need] = []
    /// The nodes that can take part, managers first.
    private(set) var nodes: [Node] = []

    init() {}

    init(_ state: ClusterState) {
        var (needs, awaited) = (Set<Need>(), Set<Need>())
        for (id, service) in state.services {
            let builds = [service.value.spec, service.value.previousSpec].compactMap {
                note($0?.task)
            }
            if builds.isEmpty { continue }
            for (old, _) in state.predecessors(in: service.value) {
                guard let node = old.node, let build = state.nextBuild(after: old) else { continue }
                awaited.insert(Need(node: node, build: build))
            }
            for task in state.sharedTasks(of: id) where task.value.isLive {
                let isWaiting = task.value.observed < .ready && task.value.desired < .shutdown
                guard isWaiting || task.value.template !== service.value.template,
                    let build = note(task.value.template.value.spec), isWaiting,
                    task.value.observed >= .assigned, let node = task.value.node
                else { continue }
                needs.insert(Need(node: node, build: build))
            }
        }
        (self.needs, self.awaited) = (needs.union(awaited).sorted(), awaited.sorted())
        let able = state.allNodes.filter {
            $0.status.state == .ready && $0.level >= .images && $0.description?.problem == nil
        }
        nodes = able.filter { $0.role == .manager } + able.filter { $0.role != .manager }
    }

    private mutating func note(_ spec: TaskSpec?) -> ImageBuild? {
        guard let container = spec?.container, let build = container.build else { return nil }
        if builds[build]?.contains(container.image) != true {
            builds[build, default: []].append(container.image)
        }
        return build
    }
}

extension Node {
    func runs(_ build: ImageBuild) -> Bool { build.runs(on: description?.platform ?? Platform()) }
}
