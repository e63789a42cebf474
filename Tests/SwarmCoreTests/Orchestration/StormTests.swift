import Base
import Foundation
import Seeds
import SwarmCore
import Testing

/// Random actions of users, nodes and tasks, after which the cluster must reach its desired state.
@Suite("Random events")
struct StormTests {
    /// The number of seeds: 3 by default, 30 with `WAGGLE_LONG=1`.
    static var seeds: UInt64 {
        ProcessInfo.processInfo.environment["WAGGLE_LONG"] == "1" ? 30 : 3
    }

    @Test(
        "one leader and a new leader in each turn reach the same desired state",
        arguments: Seeds.of(1...StormTests.seeds)
    )
    func storm(seed: UInt64) throws {
        #expect(try end(seed, isForgetful: false) == end(seed, isForgetful: true))
    }

    private func end(_ seed: UInt64, isForgetful: Bool) throws -> [String] {
        var cluster = try LedCluster(nodes: Storm.nodes)
        cluster.isForgetful = isForgetful
        var storm = Storm(seed: seed)
        var watcher = Watcher()
        for _ in 0..<40 {
            try storm.strike(&cluster)
            try cluster.run(for: .milliseconds(storm.below(40) * 200), step: .milliseconds(200)) {
                watcher.look(at: $0)
            }
        }
        try storm.calm(&cluster)
        // Longer than any restart delay caused by earlier failures.
        try cluster.run(for: .seconds(700), step: .seconds(2)) { watcher.look(at: $0) }

        let end = cluster.state.allServices.map { service in
            let tasks = cluster.state.tasks(of: service.id)
            let running = tasks.filter { $0.observed == .running && $0.desired == .running }
            #expect(tasks.filter { $0.isLive }.count == running.count)
            switch service.spec.mode {
            case .replicated(let replicas):
                #expect(running.count == Int(replicas), "\(service.name)")
                #expect(Set(running.map(\.slot)).count == running.count)
            default: #expect(Set(running.map(\.node)).count == Storm.nodes.count)
            }
            #expect(cluster.state.images(of: service.id).keys.allSatisfy { $0 == "app:9" })
            return
                "\(service.name) \(running.count) \(String(describing: service.updateStatus?.state))"
        }
        let count = cluster.proposed.count
        cluster.changeLeader(always: true)
        try cluster.run(for: .seconds(60), step: .seconds(1))
        #expect(cluster.proposed.count == count, "\(cluster.proposed.dropFirst(count))")

        for service in cluster.state.allServices { try cluster.apply(.removeService(service.id)) }
        try cluster.run(for: .seconds(5))
        #expect(cluster.state.allServices.isEmpty && cluster.state.allTasks.isEmpty)
        return end
    }
}

/// Checks that states only rise, and that no slot has more tasks than one and its successor.
private struct Watcher {
    private var seen: [TaskID: (TaskState, TaskState)] = [:]

    mutating func look(at state: ClusterState) {
        var next: [TaskID: (TaskState, TaskState)] = [:]
        for service in state.allServices {
            var places: [String: Int] = [:]
            for task in state.tasks(of: service.id) {
                if let (observed, desired) = seen[task.id] {
                    #expect(task.observed >= observed && task.desired >= desired)
                }
                next[task.id] = (task.observed, task.desired)
                let place = task.slot == 0 ? "\(String(describing: task.node))" : "\(task.slot)"
                if task.isLive, task.desired <= .running { places[place, default: 0] += 1 }
            }
            #expect(places.values.allSatisfy { $0 <= 2 })
        }
        seen = next
    }
}

/// Random events for a cluster; the choice depends only on the seed.
private struct Storm {
    static let nodes = ["a", "b", "c", "d"]
    private static let images = [
        "1", "2", "crash-1", "crash-9", "reject", "slow-5", "late-3", "stubborn-20", "exit-2",
    ]
    private var generator: SeededGenerator
    /// Names of the services that were not removed.
    ///
    /// Each name is new, so it does not matter how soon a removal completes.
    private var names: [Int: String] = [:]
    private var made = 0

    init(seed: UInt64) {
        generator = SeededGenerator(seed: seed)
    }

    mutating func below(_ count: Int) -> Int { Int(generator.next() % UInt64(count)) }

    mutating func strike(_ cluster: inout LedCluster) throws {
        let place = below(4)
        let number = UInt64(below(6))
        let image = "app:" + Self.images[below(Self.images.count)]
        let order = below(2) == 0 ? UpdateConfig.Order.stopFirst : .startFirst
        let action = UpdateConfig.FailureAction(rawValue: UInt8(below(3))) ?? .pause
        let node = try #require(NodeID("node-" + Self.nodes[below(4)]))
        let event = below(12)
        guard let service = names[place].flatMap({ cluster.state.service(named: $0) }) else {
            made += 1
            let name = "s\(place)-\(made)"
            names[place] = name
            _ = try cluster.makeService(name) {
                $0.mode = place == 0 ? .global : .replicated(replicas: number)
                $0.task.runtime = .container(image: image)
            }
            return
        }
        switch event {
        case 0, 1, 2:
            try cluster.update(service.id) {
                $0.task.runtime = .container(image: image)
                $0.update = UpdateConfig()
                $0.update?.parallelism = number
                $0.update?.order = order
                $0.update?.failureAction = action
            }
        case 3 where place != 0:
            try cluster.update(service.id) { $0.mode = .replicated(replicas: number) }
        case 4, 5:
            names[place] = nil
            try cluster.apply(.removeService(service.id))
        case 6, 7: try cluster.toggle(node)
        case 8, 9:
            try cluster.update(node) {
                $0.availability = NodeSpec.Availability(rawValue: UInt8(number % 3)) ?? .active
            }
        case 10:
            let task = cluster.state.tasks(of: service.id).first { $0.slot == number }
            if let task { try cluster.apply(.removeTask(task.id)) }
        default:
            if service.previousSpec != nil {
                try cluster.apply(.rollBackService(service.id, service.meta.version))
            }
        }
    }

    /// Brings all nodes back and updates all services to an image that runs.
    func calm(_ cluster: inout LedCluster) throws {
        for node in cluster.state.allNodes {
            if node.status.state == .down { try cluster.toggle(node.id) }
            try cluster.update(node.id) { $0.availability = .active }
        }
        for service in cluster.state.allServices where !service.isPendingDelete {
            try cluster.update(service.id) {
                $0.task.runtime = .container(image: "app:9")
                $0.update = nil
            }
        }
    }
}

extension LedCluster {
    /// Disconnects a node or brings it back, and sets its status at once.
    fileprivate mutating func toggle(_ node: NodeID) throws {
        var status = Node.Status()
        if agents.away.remove(node) == nil {
            agents.away.insert(node)
            status.state = .down
        } else {
            status.state = .ready
        }
        try apply(.setNodeStatus(node, status))
    }
}
