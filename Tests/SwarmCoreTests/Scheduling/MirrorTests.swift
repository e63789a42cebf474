import Base
import Seeds
import SwarmCore
import Testing

@Suite("The scheduler's copy of the state")
struct MirrorTests {
    @Test(
        "an updated scheduler equals a new one and proposes the same",
        arguments: Seeds.of(0..<12)
    )
    func mirrored(seed: Int) throws {
        var generator = SeededGenerator(seed: UInt64(seed) + 1_000)
        var cluster = try ScheduledCluster()
        for number in 0..<3 { try cluster.makeNode("n\(number)", labels: ["zone": "z\(number)"]) }
        for step in 0..<200 {
            try happen(&cluster, &generator, step)
            if generator.below(3) == 0 { cluster.wait(seconds: Int64(generator.below(60))) }
            if generator.below(4) > 0 { continue }
            cluster.follow()
            let anew = Scheduler(cluster.state)
            #expect(cluster.scheduler == anew, "step \(step)")
            let max = Int(generator.below(20))
            let commands = cluster.propose(max: max)
            var other = anew
            let others = other.proposals(for: cluster.state, at: cluster.cluster.time, max: max)
            #expect(commands.filter(\.isNoWord) == others.filter(\.isNoWord), "step \(step)")
            #expect(cluster.scheduler == anew, "planning left a trace in step \(step)")
            // Some of the commands are lost.
            for command in commands where generator.below(5) > 0 {
                _ = try cluster.cluster.run(command)
            }
        }
        #expect(cluster.state.allTasks.contains { $0.observed >= .assigned })
        // In the end all reasons have been reported.
        for _ in 0..<3 {
            cluster.wait(seconds: 31)
            try cluster.schedule()
        }
        var anew = Scheduler(cluster.state)
        #expect(anew.proposals(for: cluster.state, at: cluster.cluster.time, max: 1_000) == [])
    }

    /// A random event in the cluster.
    ///
    /// Many of its commands are rejected.
    private func happen(
        _ cluster: inout ScheduledCluster,
        _ generator: inout SeededGenerator,
        _ step: Int
    ) throws {
        let services = cluster.state.allServices
        let task = pick(cluster.state.allTasks, &generator)
        let node = pick(cluster.state.allNodes, &generator)
        switch generator.below(15) {
        case 0: try cluster.makeNode("s\(step)", labels: ["zone": "z\(generator.below(3))"])
        case 1 where services.count < 12:
            let id = try #require(ServiceID("svc-\(step)"))
            _ = try cluster.cluster.run(.createService(id, spec(step, &generator)))
        case 2, 3, 4:
            guard let service = pick(services, &generator), !service.isPendingDelete else { return }
            let isGlobal = service.spec.mode == .global
            let count = Int(generator.below(6))
            try cluster.makeTasks(count, of: service.id, on: isGlobal ? node?.id : nil)
        case 5, 6, 7, 8:
            guard let task, let node = task.node else { return }
            let states: [TaskState] = [
                .accepted, .running, .running, .complete, .failed, .rejected,
            ]
            let state = states[Int(generator.below(6))]
            _ = try cluster.cluster.run(.report(task.id, node, TaskStatus(state: state)))
        case 9:
            guard let task else { return }
            let desired: [TaskState] = [.shutdown, .remove]
            _ = try cluster.cluster.run(.setDesired(task.id, desired[Int(generator.below(2))]))
        case 10: if let task { _ = try cluster.cluster.run(.removeTask(task.id)) }
        case 11:
            let states: [Node.State] = [.down, .ready, .ready, .disconnected]
            if let node { try cluster.setState(node.id, states[Int(generator.below(4))]) }
        case 12:
            let values: [NodeSpec.Availability] = [.active, .active, .pause, .drain]
            if let node { try cluster.setAvailability(node.id, values[Int(generator.below(4))]) }
        case 13 where step % 3 == 0:
            guard let node else { return }
            _ = try cluster.cluster.run(
                .removeNode(node.id, isForced: true, blacklistUntil: .zero)
            )
        case 14:
            guard let service = pick(services, &generator) else { return }
            var new = spec(step, &generator)
            new.annotations.name = service.name
            new.mode = service.spec.mode
            let version = service.meta.version
            _ = try cluster.cluster.run(.updateService(service.id, version, new))
        default:
            if let service = pick(services, &generator), step % 5 == 0 {
                _ = try cluster.cluster.run(.removeService(service.id))
            }
        }
    }

    private func spec(_ step: Int, _ generator: inout SeededGenerator) -> ServiceSpec {
        var spec = TestCluster.spec("s\(step)")
        if generator.below(4) == 0 { spec.mode = .global }
        if generator.below(2) == 0 {
            spec.task.resources = FilterCase.reserve {
                $0.nanoCPUs = Int64(generator.below(3)) * 1_000_000_000
                $0.memoryBytes = Int64(generator.below(3)) << 30
            }
        }
        if generator.below(3) == 0 {
            let strategies = ["spread", "binpack", "random"]
            spec.annotations.labels["waggle.strategy"] = strategies[Int(generator.below(3))]
        }
        if generator.below(3) == 0 {
            spec.endpoint = EndpointSpec()
            spec.endpoint?.ports = [PortConfig(target: 80, published: 8_000, mode: .host)]
        }
        spec.task.placement = FilterCase.place {
            if generator.below(2) == 0 { $0.spreadOver = ["node.labels.zone"] }
            if generator.below(4) == 0 { $0.constraints = ["node.labels.zone != z1"] }
            if generator.below(4) == 0 { $0.replicasMax = 2 }
        }
        return spec
    }

    private func pick<Element>(_ list: [Element], _ generator: inout SeededGenerator) -> Element? {
        list.isEmpty ? nil : list[Int(generator.below(UInt32(list.count)))]
    }
}

extension Command {
    /// Whether the command is more than an explanation, the time of which may differ between
    /// schedulers.
    fileprivate var isNoWord: Bool {
        if case .explain = self { false } else { true }
    }
}
