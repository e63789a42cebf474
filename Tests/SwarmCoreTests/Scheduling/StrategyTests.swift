import Base
import SwarmCore
import Testing

@Suite("Placement strategies")
struct StrategyTests {
    private func nodes(_ count: Int) throws -> ScheduledCluster {
        var cluster = try ScheduledCluster()
        for number in 0..<count { try cluster.makeNode("n\(number)") }
        return cluster
    }

    private static func reserving(
        _ nanoCPUs: Int64,
        _ strategy: String
    ) -> @Sendable (inout ServiceSpec) -> Void {
        { spec in
            spec.annotations.labels["waggle.strategy"] = strategy
            spec.task.resources = FilterCase.reserve { $0.nanoCPUs = nanoCPUs }
        }
    }

    @Test("binpack fills one node after another")
    func binpack() throws {
        var cluster = try nodes(5)
        let first = try cluster.makeService("web", tasks: 5, Self.reserving(1 << 30, "binpack"))
        try cluster.schedule()
        #expect(cluster.counts(first).values.sorted() == [2, 3])
        let second = try cluster.makeService("db", tasks: 1, Self.reserving(1 << 30, "binpack"))
        try cluster.schedule()
        let fuller = cluster.counts(first).first { $0.value == 2 }?.key
        #expect(cluster.counts(second).keys.first == fuller)
    }

    @Test("spread counts tasks, not reservations; binpack considers the size of a node")
    func sizes() throws {
        var cluster = try ScheduledCluster()
        try cluster.makeNode("small") { $0.resources?.nanoCPUs = 21_000_000_000 }
        try cluster.makeNode("large") { $0.resources?.nanoCPUs = 42_000_000_000 }
        let even = try cluster.makeService("web", tasks: 60)
        try cluster.schedule()
        #expect(cluster.counts(even) == ["small": 30, "large": 30])
        let packed = try cluster.makeService(
            "db",
            tasks: 22,
            Self.reserving(1_000_000_000, "binpacking")
        )
        try cluster.schedule()
        #expect(cluster.counts(packed) == ["small": 21, "large": 1])
    }

    @Test("random chooses each matching node with the same probability")
    func random() throws {
        var cluster = try nodes(10)
        for name in ["node-n0", "node-n1"] {
            try cluster.setAvailability(try #require(NodeID(name)), .drain)
        }
        let service = try cluster.makeService("web", tasks: 4_000, Self.reserving(0, "random"))
        try cluster.schedule()
        let counts = cluster.counts(service)
        #expect(counts.count == 8)
        // With seven degrees of freedom, a value above 24.3 has a probability of 0.1 %.
        let chi = counts.values.map { ($0 - 500) * ($0 - 500) }.reduce(0, +) / 500
        #expect(chi < 24)
    }

    @Test("random is also uniform if hardly any node matches")
    func sparse() throws {
        var cluster = try nodes(120)
        let service = try cluster.makeService("web", tasks: 400) { spec in
            spec.annotations.labels["waggle.strategy"] = "random"
            spec.task.placement = FilterCase.place {
                $0.constraints = ["node.hostname in (n3, n77)"]
            }
        }
        try cluster.schedule()
        let counts = cluster.counts(service)
        #expect(counts.values.reduce(0, +) == 400)
        #expect((160...240).contains(counts["n3"] ?? 0))
    }

    @Test("the cluster's label is the default for services without one")
    func byDefault() throws {
        var cluster = try nodes(3)
        let old = try #require(cluster.state.cluster?.value)
        var spec = old.spec
        spec.annotations.labels["waggle.strategy"] = "binpack"
        try cluster.cluster.apply(.updateCluster(old.id, old.meta.version, spec))
        let packed = try cluster.makeService("web", tasks: 3)
        let spread = try cluster.makeService("db", tasks: 3) {
            $0.annotations.labels["waggle.strategy"] = "spread"
        }
        try cluster.schedule()
        #expect(cluster.counts(packed).count == 1)
        #expect(cluster.counts(spread).count == 3)
    }

    @Test("an unknown strategy is rejected")
    func unknown() throws {
        var cluster = try nodes(0)
        let message =
            "label waggle.strategy: 'tidy' is not a placement strategy; use spread, binpack or random"
        var service = TestCluster.spec("web")
        service.annotations.labels["waggle.strategy"] = "tidy"
        let id = try #require(ServiceID("web"))
        #expect(try cluster.cluster.refuse(.createService(id, service)).message == message)
        let old = try #require(cluster.state.cluster?.value)
        var spec = old.spec
        spec.annotations.labels["waggle.strategy"] = "tidy"
        let update = Command.updateCluster(old.id, old.meta.version, spec)
        #expect(try cluster.cluster.refuse(update).message == message)
    }
}
