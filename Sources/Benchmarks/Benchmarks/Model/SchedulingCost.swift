import Base
import Raft
import SwarmCore

/// The cost of scheduling: in the scheduler, and in the state where tasks are created and
/// assigned.
struct SchedulingCost {
    /// Nanoseconds by phase.
    private struct Spent {
        var creating: UInt64 = 0
        var following: UInt64 = 0
        var planning: UInt64 = 0
        var assigning: UInt64 = 0

        var all: UInt64 { creating + following + planning + assigning }
    }

    private var store = ClusterStore(.new)
    private var scheduler = Scheduler(ClusterState())
    private var time = Timestamp(nanoseconds: 1_700_000_000_000_000_000)
    private var index: UInt64 = 0
    private var ids = IDGenerator(seed: 5)
    private var changes: [Change] = []
    private var ordered: [NewTask] = []
    private var services: [ServiceID] = []
    private var spent = Spent()
    /// A checksum over all assignments in order; it is the same in every run.
    private var sum: UInt64 = 0

    static func run() {
        whole(nodes: 1_000, tasks: 100_000, perService: 1_000, goal: "<= 300")
        whole(nodes: 1_000, tasks: 100_000, perService: 1, goal: "<= 300")
        whole(nodes: 100_000, tasks: 1_000_000, perService: 1_000, goal: "<= 10,000")
        death()
        homes()
    }

    /// Places the same slots twice, and compares the second time with and without volumes.
    private static func homes() {
        let times = [false, true, false, true, false, true].map { hasVolume in
            var cost = SchedulingCost(nodes: 1_000)
            let manager: NodeID = cost.ids.next()
            cost.apply([
                .createNode(manager, NodeSpec(), Certificate(), .manager),
                .setManager(manager, ManagerStatus(raftID: RaftID(1), address: "m:2377")),
            ])
            for _ in 0..<100 { cost.makeService(hasVolume: hasVolume) }
            for service in cost.services { cost.order(1_000, of: service) }
            cost.settle()
            cost.runAndDeleteTasks()
            precondition(cost.store.state.volumes.allUses.count == (hasVolume ? 100_000 : 0))
            cost.spent = Spent()
            for service in cost.services { cost.order(1_000, of: service) }
            cost.settle()
            return cost.spent.all
        }
        let (plain, homes) = (min(times[0], times[2], times[4]), min(times[1], times[3], times[5]))
        report("100,000 tasks without homes", milliseconds(plain), "ms")
        report("  with homes", homes * 100 / plain, "%", goal: "<= 120")
    }

    /// Fills an empty cluster, and then adds single tasks.
    private static func whole(nodes: Int, tasks: Int, perService: Int, goal: String) {
        var cost = SchedulingCost(nodes: nodes)
        for _ in 0..<(tasks / perService) { cost.makeService() }
        cost.spent = Spent()
        for service in cost.services { cost.order(perService, of: service) }
        cost.settle()
        let shape = perService == 1 ? "each of its own service" : "\(perService) of each service"
        print("  \(nodes) nodes, \(tasks) tasks, \(shape)")
        let spent = cost.spent
        report("  from create to assigned", milliseconds(spent.all), "ms", goal: goal)
        report("  applying creation and addresses", milliseconds(spent.creating), "ms")
        report("  scheduler: following", milliseconds(spent.following), "ms")
        report("  scheduler: planning", milliseconds(spent.planning), "ms")
        report("  applying assignments", milliseconds(spent.assigning), "ms")
        report("  sum of all places", String(cost.sum, radix: 16), "")
        cost.spent = Spent()
        let more = 1_000
        var worst: UInt64 = 0
        for number in 0..<more {
            let before = cost.spent.planning + cost.spent.following
            cost.order(1, of: cost.services[number * 7919 % cost.services.count])
            cost.settle()
            worst = max(worst, cost.spent.planning + cost.spent.following - before)
        }
        let each = (cost.spent.planning + cost.spent.following) / UInt64(more)
        report("  one more, in the scheduler", each, "ns", goal: "<= 50,000")
        report("  the slowest of \(more)", worst, "ns")
    }

    /// Takes down a node with 1,000 tasks, which are replaced on other nodes.
    private static func death() {
        var cost = SchedulingCost(nodes: 100)
        for _ in 0..<100 { cost.makeService() }
        for service in cost.services { cost.order(1_000, of: service) }
        cost.settle()
        guard let node = cost.store.state.allNodes.first?.id else { return }
        let lost = cost.store.state.tasks(on: node)
        cost.spent = Spent()
        var status = Node.Status()
        status.state = .down
        cost.apply([.setNodeStatus(node, status)])
        cost.apply(lost.map { .setDesired($0.id, .shutdown) })
        for task in lost { if let service = task.service { cost.order(1, of: service) } }
        cost.settle()
        let spent = cost.spent
        let scheduler = milliseconds(spent.planning + spent.following)
        print("  one of 100 nodes goes, with \(lost.count) tasks")
        report("  scheduler", scheduler, "ms", goal: "<= 20")
        report("  applying assignments", milliseconds(spent.assigning), "ms")
    }

    private init(nodes: Int) {
        apply([.createCluster(NewCluster(id: ids.next()))])
        for _ in 0..<nodes {
            let node: NodeID = ids.next()
            apply([.createNode(node, NodeSpec(), Certificate(), .worker)])
            var description = NodeDescription()
            description.resources = Resources()
            description.resources?.nanoCPUs = 64_000_000_000
            description.resources?.memoryBytes = 256 << 30
            apply([.describeNode(node, description)])
            var status = Node.Status()
            status.state = .ready
            apply([.setNodeStatus(node, status)])
        }
    }

    private mutating func makeService(hasVolume: Bool = false) {
        var spec = ServiceSpec()
        spec.annotations = Annotations(name: "service-\(services.count)")
        var container = ContainerSpec()
        container.image = "registry.example/app:1"
        var mount = Mount()
        (mount.kind, mount.source, mount.target) = (.volume, "data-\(services.count)", "/data")
        if hasVolume { container.mounts = [mount] }
        spec.task.runtime = .container(container)
        spec.mode = .replicated(replicas: 1)
        let id: ServiceID = ids.next()
        services.append(id)
        apply([.createService(id, spec)])
    }

    private mutating func runAndDeleteTasks() {
        for service in services {
            let tasks = store.state.tasks(of: service)
            for state in [TaskState.running, .complete] {
                apply(tasks.map { .report($0.id, $0.node ?? .none, TaskStatus(state: state)) })
                turn()
            }
            apply(tasks.map { .removeTask($0.id) })
            turn()
        }
    }

    /// Queues tasks, which are created with others in one entry.
    private mutating func order(_ count: Int, of service: ServiceID) {
        guard let version = store.state.find(service)?.value.specVersion else { return }
        for slot in 1...count {
            var task = NewTask(id: ids.next(), service: service, specVersion: version)
            task.slot = UInt64(slot)
            ordered.append(task)
        }
    }

    /// Takes turns like a leader, until no task waits.
    private mutating func settle() {
        while !ordered.isEmpty {
            let entry = Array(ordered.suffix(Leader.commandsMax))
            ordered.removeLast(entry.count)
            let start = processorTime()
            apply(entry.map { .createTask($0) })
            apply(Allocator.proposals(for: store.state, at: time))
            spent.creating += processorTime() - start
            turn()
        }
        while turn() {}
    }

    /// Returns whether there was work.
    @discardableResult
    private mutating func turn() -> Bool {
        let start = processorTime()
        scheduler.note(changes)
        changes.removeAll(keepingCapacity: true)
        let followed = processorTime()
        let commands = scheduler.proposals(for: store.state, at: time, max: Leader.commandsMax)
        let planned = processorTime()
        apply(commands)
        spent.following += followed - start
        spent.planning += planned - followed
        spent.assigning += processorTime() - planned
        for case .assign(_, let node, _) in commands {
            for byte in node.bytes.prefix(8) { sum = sum &* 31 &+ UInt64(byte) }
        }
        return !commands.isEmpty
    }

    /// Applies the commands as one entry.
    private mutating func apply(_ commands: [Command]) {
        if commands.isEmpty { return }
        index += 1
        time = Timestamp(nanoseconds: time.nanoseconds + 1_000)
        let stamp = Stamp(version: Version(index), time: time)
        guard let outcomes = try? store.apply(commands, at: stamp) else {
            preconditionFailure("halted")
        }
        for outcome in outcomes {
            if case .rejected(let rejection) = outcome { preconditionFailure(rejection.message) }
        }
        if case .changes(let new, _) = store.changes(after: Version(index - 1)) { changes += new }
    }
}
