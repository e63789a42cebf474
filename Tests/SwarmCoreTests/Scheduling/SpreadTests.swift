import Base
import Seeds
import SwarmCore
import Testing

/// Computes the expected distribution of tasks independently of the scheduler, by water-filling.
private struct WaterLevel {
    /// A node, or all nodes with the same value of a label.
    struct Vessel {
        let name: String
        let before: Int
        let after: Int
        /// The most tasks it could have, including those on nodes that accept no more.
        let most: Int
    }

    let nodes: [(path: [String], vessel: Vessel)]

    /// The nodes and branches that differ from their level by more than one task.
    func uneven() -> [String] { uneven(nodes[...], level: 0) }

    private func uneven(
        _ nodes: ArraySlice<(path: [String], vessel: Vessel)>,
        level: Int
    ) -> [String] {
        guard let depth = nodes.first?.path.count, level < depth else { return [] }
        let parts = Dictionary(grouping: nodes) { $0.path[level] }
        var found: [String] = []
        var vessels: [Vessel] = []
        for (name, part) in parts.sorted(by: { $0.key < $1.key }) {
            vessels.append(
                Vessel(
                    name: name,
                    before: part.map(\.vessel.before).reduce(0, +),
                    after: part.map(\.vessel.after).reduce(0, +),
                    most: part.map(\.vessel.most).reduce(0, +)
                )
            )
            found += uneven(part[...], level: level + 1)
        }
        let poured = vessels.map { $0.after - $0.before }.reduce(0, +)
        func held(_ vessel: Vessel, _ level: Int) -> Int {
            min(vessel.most, max(vessel.before, level))
        }
        var level = 0
        while vessels.map({ held($0, level) - $0.before }).reduce(0, +) < poured { level += 1 }
        for vessel in vessels
        where vessel.after > held(vessel, level) || vessel.after < held(vessel, level - 1) {
            found.append("\(vessel.name): \(vessel.before) -> \(vessel.after), level \(level)")
        }
        return found
    }
}

@Suite("Spreading tasks over nodes")
struct SpreadTests {
    @Test("distributions that SwarmKit gets wrong are even")
    func references() throws {
        #expect(try filled([0, 0, 5], by: 10) == [5, 5, 5])
        #expect(try filled([0, 0, 0, 9, 9], by: 27) == [9, 9, 9, 9, 9])
        #expect(try filled([0, 0, 2, 2], by: 8) == [3, 3, 3, 3])
        #expect(try filled([0, 0, 15], by: 30) == [15, 15, 15])
    }

    private func filled(_ counts: [Int], by added: Int) throws -> [Int] {
        var cluster = try ScheduledCluster()
        let service = try cluster.makeService("web", tasks: 0)
        for (number, count) in counts.enumerated() {
            let node = try cluster.makeNode("n\(number)")
            for task in try cluster.makeTasks(count, of: service) {
                try cluster.cluster.apply(.assign(task, node, []))
            }
        }
        try cluster.makeTasks(added, of: service)
        try cluster.schedule()
        let after = cluster.counts(service)
        return counts.indices.map { after["n\($0)"] ?? 0 }
    }

    @Test(
        "each level of preferences is water-filled, whatever ran before and whatever fits",
        arguments: Seeds.of(0..<60)
    )
    func waterFilling(seed: Int) throws {
        var generator = SeededGenerator(seed: UInt64(seed))
        var cluster = try ScheduledCluster()
        let labels = [[], ["node.labels.zone"], ["node.labels.zone", "engine.labels.rack"]][
            seed % 3
        ]
        let most = generator.below(3) == 0 ? Int(generator.below(4)) + 1 : 0
        let service = try cluster.makeService("web", tasks: 0) { spec in
            spec.task.placement = FilterCase.place {
                $0.spreadOver = labels
                $0.replicasMax = UInt64(most)
            }
        }
        var nodes: [NodeID] = []
        for number in 0..<(2 + Int(generator.below(11))) {
            let zone = ["", "a", "b", "c"][Int(generator.below(4))]
            let rack = ["1", "2"][Int(generator.below(2))]
            nodes.append(
                try cluster.makeNode("n\(number)", labels: zone == "" ? [:] : ["zone": zone]) {
                    $0.engine = NodeDescription.Engine()
                    $0.engine?.labels = ["rack": rack]
                }
            )
        }
        for node in nodes where generator.below(2) == 0 {
            for task in try cluster.makeTasks(Int(generator.below(6)), of: service) {
                try cluster.cluster.apply(.assign(task, node, []))
            }
        }
        for node in nodes where generator.below(4) == 0 {
            try cluster.setAvailability(node, .pause)
        }
        let before = cluster.counts(service)
        let added = Int(generator.below(40))
        try cluster.makeTasks(added, of: service)
        // Each turn continues where the previous one ended.
        try cluster.schedule(max: 7)
        let after = cluster.counts(service)
        let found = nodes.compactMap { cluster.state.node($0) }.map { node in
            let had = before[node.hostname] ?? 0
            let takes = node.spec.availability == .active
            return (
                path: [
                    labels.count > 0 ? node.spec.annotations.labels["zone"] ?? "" : "",
                    labels.count > 1 ? node.description?.engine?.labels["rack"] ?? "" : "",
                    node.hostname,
                ],
                vessel: WaterLevel.Vessel(
                    name: node.hostname,
                    before: had,
                    after: after[node.hostname] ?? 0,
                    most: !takes ? had : most == 0 ? 1_000 : max(had, most)
                )
            )
        }
        #expect(WaterLevel(nodes: found).uneven() == [])
        let room = found.map { $0.vessel.most - $0.vessel.before }.reduce(0, +)
        let placed = after.values.reduce(0, +) - before.values.reduce(0, +)
        #expect(placed == min(added, room))
    }

    @Test("among nodes with equally many of the service's tasks, the least busy one is chosen")
    func totals() throws {
        var cluster = try ScheduledCluster()
        for name in ["a", "b", "c"] { try cluster.makeNode(name) }
        let node = try #require(NodeID("node-b"))
        let other = try cluster.makeService("other", tasks: 0)
        for name in ["a", "c"] {
            for task in try cluster.makeTasks(2, of: other) {
                try cluster.cluster.apply(.assign(task, try #require(NodeID("node-" + name)), []))
            }
        }
        let web = try cluster.makeService("web", tasks: 1)
        try cluster.schedule()
        #expect(cluster.state.tasks(of: web).map(\.node) == [node])
    }

    @Test("a new task goes to the node with the fewest tasks of its service, however busy")
    func oneMore() throws {
        var cluster = try ScheduledCluster()
        let web = try cluster.makeService("web", tasks: 0)
        let other = try cluster.makeService("other", tasks: 0)
        for number in 0..<20 {
            let node = try cluster.makeNode("n\(number)")
            for task in try cluster.makeTasks(number == 7 ? 1 : 2, of: web) {
                try cluster.cluster.apply(.assign(task, node, []))
            }
            for task in try cluster.makeTasks(number == 7 ? 5 : 0, of: other) {
                try cluster.cluster.apply(.assign(task, node, []))
            }
        }
        let task = try #require(try cluster.makeTasks(1, of: web).first)
        try cluster.schedule()
        #expect(cluster.state.task(task)?.node == NodeID("node-n7"))
    }

    @Test("identical services do not all start on the same node")
    func salted() throws {
        var firsts: Set<String> = []
        for number in 0..<12 {
            var cluster = try ScheduledCluster()
            for name in ["a", "b", "c", "d"] { try cluster.makeNode(name) }
            let service = try cluster.makeService("web\(number)", tasks: 1)
            try cluster.schedule()
            firsts.formUnion(cluster.counts(service).keys)
        }
        #expect(firsts.count > 2)
    }

    @Test("a node where a service version fails repeatedly is avoided for a while")
    func failures() throws {
        var cluster = try ScheduledCluster()
        let bad = try cluster.makeNode("bad")
        let busy = try cluster.makeNode("busy")
        let other = try cluster.makeService("other", tasks: 0)
        for task in try cluster.makeTasks(3, of: other) {
            try cluster.cluster.apply(.assign(task, busy, []))
        }
        let service = try cluster.makeService("web", tasks: 0)
        for _ in 0..<3 {
            let task = try #require(try cluster.makeTasks(1, of: service).first)
            try cluster.schedule()
            // Two failures are not enough to avoid the node.
            #expect(cluster.state.task(task)?.node == bad)
            try cluster.end(task, .failed)
        }
        let next = try #require(try cluster.makeTasks(1, of: service).first)
        try cluster.schedule()
        #expect(cluster.state.task(next)?.node == busy)
        try cluster.end(next, .complete)
        cluster.wait(seconds: 301)
        let last = try #require(try cluster.makeTasks(1, of: service).first)
        try cluster.schedule()
        #expect(cluster.state.task(last)?.node == bad)
    }
}
