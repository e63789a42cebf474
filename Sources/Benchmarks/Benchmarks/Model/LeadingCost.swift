import Base
import SwarmCore

/// The cost of a leader's turns, including its planners: services that start, are updated and lose
/// a task; and the first turns of a new leader.
///
/// Between two turns, nodes move each task by one state, as in a busy cluster.
struct LeadingCost: ~Copyable {
    private var store = ClusterStore(.new)
    private var leader: Leader
    private var ids = IDGenerator(seed: 7)
    private var now = Moment(nanoseconds: 1_000_000_000)
    private var index: UInt64 = 0
    private var changes: [Change] = []
    private var networks: [NetworkAttachmentConfig] = []
    private var moving: [TaskID] = []
    private var spent: UInt64 = 0
    private var slowest: UInt64 = 0
    private var proposals = 0

    static func run() {
        for hasNetwork in [false, true] {
            print(hasNetwork ? "  on a network" : "  on no network")
            one(replicas: 10_000, hasNetwork)
            many(services: 1_000, replicas: 100, hasNetwork)
        }
    }

    private static func one(replicas: UInt64, _ hasNetwork: Bool) {
        var cost = LeadingCost(nodes: 100, hasNetwork: hasNetwork)
        print("  100 nodes, one service of \(replicas) tasks")
        let service = cost.makeService(replicas: replicas)
        cost.settle("until all run")
        guard let old = cost.store.state.service(service) else { return }
        var spec = old.spec
        spec.task.forceUpdate += 1
        cost.apply(.updateService(service, old.meta.version, spec))
        cost.settle("an update, 100 at a time")
        let tasks = cost.store.state.tasks(of: service)
        guard let task = tasks.last(where: { $0.observed == .running }), let node = task.node else {
            return
        }
        cost.apply(.report(task.id, node, TaskStatus(state: .failed)))
        cost.settle("a task that fails and is followed")
    }

    private static func many(services: Int, replicas: UInt64, _ hasNetwork: Bool) {
        var cost = LeadingCost(nodes: 1_000, hasNetwork: hasNetwork)
        print("  1000 nodes, \(services) services of \(replicas) tasks")
        for _ in 0..<services { _ = cost.makeService(replicas: replicas) }
        cost.settle("until all run")
        let start = processorTime()
        var next = Leader(cost.store.state, time: .zero, at: cost.now, seed: 9)
        while let wake = next.nextWake, wake.moment <= cost.now { next.wake(at: cost.now) }
        report("  a new leader, until it has seen all", milliseconds(processorTime() - start), "ms")
    }

    private init(nodes: Int, hasNetwork: Bool) {
        leader = Leader(.new, time: .zero, at: now, seed: 8)
        apply(.createCluster(NewCluster(id: ids.next())))
        for _ in 0..<nodes {
            let node: NodeID = ids.next()
            apply(.createNode(node, NodeSpec(), Certificate(), .worker))
            var status = Node.Status()
            status.state = .ready
            apply(.setNodeStatus(node, status))
        }
        guard hasNetwork else { return }
        let network: NetworkID = ids.next()
        var spec = NetworkSpec(name: "shop")
        spec.ipam = IPAMOptions()
        spec.ipam?.configs = [IPAMConfig(subnet: "10.4.0.0/15")]
        apply(.createNetwork(network, spec))
        networks = [NetworkAttachmentConfig(target: network.description)]
    }

    private mutating func makeService(replicas: UInt64) -> ServiceID {
        let id: ServiceID = ids.next()
        var spec = ServiceSpec()
        spec.annotations = Annotations(name: "service-\(index)")
        var container = ContainerSpec()
        container.image = "registry.example/app:1"
        spec.task.runtime = .container(container)
        spec.task.networks = networks
        spec.mode = .replicated(replicas: replicas)
        var update = UpdateConfig()
        update.parallelism = 100
        spec.update = update
        apply(.createService(id, spec))
        return id
    }

    /// Runs until there is no work for a minute.
    ///
    /// There are no heartbeats.
    private mutating func settle(_ what: String) {
        (spent, slowest, proposals) = (0, 0, 0)
        let end = now.advanced(milliseconds: 60_000)
        while now < end {
            turn()
            while case .propose(let commands, _)? = leader.next() {
                proposals += 1
                for command in commands { apply(command) }
                turn(isSettled: true)
            }
            if moving.isEmpty {
                guard let wake = leader.nextWork else { break }
                // Without heartbeats, the next event would be that all nodes are down.
                if wake.moment.milliseconds(since: now) > 10_000 { break }
                now = max(now, wake.moment)
            }
            step()
        }
        report("  " + what, milliseconds(spent), "ms")
        report("  its proposals", proposals, "")
        report("  the slowest turn", milliseconds(slowest), "ms")
    }

    private mutating func turn(isSettled: Bool = false) {
        let start = processorTime()
        leader.handle(.applied(store.state, changes), at: now)
        if isSettled { leader.handle(.settled, at: now) }
        if let wake = leader.nextWake, wake.moment <= now { leader.wake(at: now) }
        let time = processorTime() - start
        spent += time
        slowest = max(slowest, time)
        changes.removeAll(keepingCapacity: true)
    }

    /// Moves each assigned task by one state.
    private mutating func step() {
        now = now.advanced(milliseconds: 10)
        let tasks = moving
        moving = []
        for id in tasks {
            guard let task = store.state.find(id)?.value, let node = task.node,
                let next = Self.next(task)
            else { continue }
            apply(.report(id, node, TaskStatus(state: next)))
        }
    }

    private static func next(_ task: SwarmTask) -> TaskState? {
        if !task.isLive || task.observed < .assigned { return nil }
        if task.desired >= .shutdown { return .shutdown }
        if task.observed < .ready { return .ready }
        return task.observed < .running && task.desired >= .running ? .running : nil
    }

    private mutating func apply(_ command: Command) {
        index += 1
        let time = leader.clock.time(at: now)
        let stamp = Stamp(version: Version(index), time: time)
        guard case .applied(let new)? = try? store.apply(command, at: stamp) else { return }
        for change in new {
            guard case .task(let step) = change.content, let task = step.new?.value else {
                continue
            }
            if Self.next(task) != nil { moving.append(task.id) }
        }
        changes += new
    }
}
