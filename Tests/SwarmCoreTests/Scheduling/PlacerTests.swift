import SwarmCore
import Testing

@Suite("The public placement API")
struct PlacerTests {
    private func placer(seed: UInt64 = 1) throws -> Placer {
        var placer = Placer(seed: seed)
        for name in ["a", "b", "c"] {
            try placer.add(Placer.Node(name, capacity: .init(cpus: 4), labels: ["name": name]))
        }
        return placer
    }

    private let web = Placer.Service("web", replicas: 3, reservation: .init(cpus: 1))

    @Test("spread uses all nodes, binpack one, and random depends on the seed only")
    func strategies() throws {
        func nodes(_ strategy: PlacementStrategy, seed: UInt64 = 1) throws -> [String] {
            var placer = try placer(seed: seed)
            return try placer.place(web, by: strategy).nodes
        }
        #expect(try nodes(.spread).sorted() == ["a", "b", "c"])
        #expect(try Set(nodes(.binpack)).count == 1)
        #expect(try nodes(.random) == nodes(.random))
        #expect(try Set((1...20).map { try nodes(.random, seed: $0) }).count > 5)
    }

    @Test("later services get what is left, and the rest has a reason")
    func full() throws {
        var placer = try placer()
        _ = try placer.place(web)
        let second = try placer.place(
            .init(
                "db",
                replicas: 5,
                reservation: .init(cpus: 1),
                constraints: ["node.labels.name == b"]
            )
        )
        #expect(second.nodes == ["b", "b", "b"])
        #expect(second.reason?.hasPrefix("no suitable node") == true)
    }

    @Test("invalid input is refused and changes nothing")
    func invalid() throws {
        var placer = try placer()
        let services: [Placer.Service] = [
            .init("web", replicas: -1), .init("no name", replicas: 1),
            .init("web", replicas: 1, reservation: .init(cpus: .nan)),
            .init("web", replicas: 1, constraints: ["nonsense"]),
        ]
        for service in services {
            #expect(throws: Placer.InvalidInput.self) { try placer.place(service) }
        }
        #expect(throws: Placer.InvalidInput.self) { try placer.add(.init("a", capacity: .init())) }
        #expect(try placer.place(web).nodes.count == 3)
        #expect(throws: Placer.InvalidInput.self) { try placer.place(web) }
    }
}
