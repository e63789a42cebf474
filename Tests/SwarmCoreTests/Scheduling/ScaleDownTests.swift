import Base
import Seeds
import SwarmCore
import Testing

@Suite("Tasks to remove when a service scales down")
struct ScaleDownTests {
    private let labels = ["node.labels.zone"]

    private func cluster(_ zones: [String]) throws -> ScheduledCluster {
        var cluster = try ScheduledCluster()
        for (number, zone) in zones.enumerated() {
            try cluster.makeNode("\(zone)\(number)", labels: ["zone": zone])
        }
        return cluster
    }

    @Test("in an even cluster the newest tasks are removed first")
    func undone() throws {
        var cluster = try cluster(["a", "a", "b", "c"])
        let service = try cluster.makeService("web", tasks: 3) { spec in
            spec.task.placement = FilterCase.place { $0.spreadOver = ["node.labels.zone"] }
        }
        try cluster.schedule()
        let added = try cluster.makeTasks(6, of: service)
        try cluster.schedule()
        let surplus = ScaleDown.surplus(
            6,
            of: cluster.state.tasks(of: service),
            spreadOver: labels,
            in: cluster.state
        )
        #expect(Set(surplus) == Set(added))
    }

    @Test(
        "each removed task comes from the fullest branch, and there from the fullest node",
        arguments: Seeds.of(0..<40)
    )
    func even(seed: Int) throws {
        var generator = SeededGenerator(seed: UInt64(seed))
        var cluster = try cluster(["a", "a", "a", "b", "b", "c"])
        let service = try cluster.makeService("web", tasks: 0)
        for node in cluster.state.allNodes {
            for task in try cluster.makeTasks(Int(generator.below(6)), of: service) {
                try cluster.cluster.apply(.assign(task, node.id, []))
            }
        }
        let homeless = Set(try cluster.makeTasks(Int(generator.below(3)), of: service))
        let tasks = cluster.state.tasks(of: service)
        let count = Int(generator.below(UInt32(tasks.count) + 3))
        let surplus = ScaleDown.surplus(count, of: tasks, spreadOver: labels, in: cluster.state)
        #expect(Set(surplus).count == min(count, tasks.count))
        #expect(surplus.count == min(count, tasks.count))
        #expect(homeless.intersection(surplus).count == min(count, homeless.count))
        func counts(_ key: (Node) -> String) -> [String: (before: Int, after: Int)] {
            var counts: [String: (before: Int, after: Int)] = [:]
            for task in tasks {
                guard let node = task.node.flatMap({ cluster.state.node($0) }) else { continue }
                counts[key(node), default: (0, 0)].before += 1
                if !surplus.contains(task.id) { counts[key(node), default: (0, 0)].after += 1 }
            }
            return counts
        }
        func isFair(_ counts: [(before: Int, after: Int)]) -> Bool {
            counts.allSatisfy { giver in
                giver.after == giver.before || counts.allSatisfy { giver.after + 1 >= $0.after }
            }
        }
        #expect(isFair(counts { $0.spec.annotations.labels["zone"] ?? "" }.map(\.value)))
        for zone in ["a", "b", "c"] {
            let nodes = counts(\.hostname).filter { $0.key.hasPrefix(zone) }
            #expect(isFair(nodes.map(\.value)))
        }
    }

    @Test("on one node, tasks that do not run are removed first, then those in the highest slots")
    func order() throws {
        var cluster = try cluster(["a"])
        let service = try cluster.makeService("web", tasks: 4)
        try cluster.schedule()
        let tasks = cluster.state.tasks(of: service)
        for place in [0, 1, 3] {
            let node = try #require(tasks[place].node)
            try cluster.cluster.apply(.report(tasks[place].id, node, TaskStatus(state: .running)))
        }
        let surplus = ScaleDown.surplus(
            3,
            of: cluster.state.tasks(of: service),
            spreadOver: [],
            in: cluster.state
        )
        #expect(surplus == [tasks[2].id, tasks[3].id, tasks[1].id])
    }
}
