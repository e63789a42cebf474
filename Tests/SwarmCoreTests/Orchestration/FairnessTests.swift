import Base
import SwarmCore
import Testing

@Suite("A huge service beside others")
struct FairnessTests {
    @Test("a small service is placed within a few proposals, and the huge one stays bounded")
    func leader() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let huge = try cluster.makeService("huge") { $0.mode = .replicated(replicas: 1_000_000) }
        let small = try cluster.makeService("small")
        try cluster.settle()
        let task = try #require(cluster.state.tasks(of: small).first)
        let assigned = cluster.proposed.firstIndex {
            if case .assign(task.id, _, _) = $0 { true } else { false }
        }
        #expect(try #require(assigned) < 8 * Leader.commandsMax)
        #expect(cluster.state.tasks(of: huge).count == 10_000)
        // It grows on as its tasks start.
        try cluster.run(for: .milliseconds(400))
        #expect(cluster.state.tasks(of: huge).count == 20_000)
    }

    @Test("a node starts a task of another service before the rest of a large one")
    func node() {
        var world = WorkWorld(seed: 1, faults: .none)
        for number in 1...300 { world.add(.fake(number)) }
        var other = SwarmTask.fake(301)
        other.service = ServiceID("other")
        world.add(other)
        for _ in 0..<10_000 where world.status(other) != "running started" {
            world.run(milliseconds: 1)
        }
        #expect(world.status(other) == "running started")
        #expect(world.announced.count < 150)
    }
}
