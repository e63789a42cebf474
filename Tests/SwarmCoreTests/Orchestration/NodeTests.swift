import Base
import SwarmCore
import Testing

@Suite("Node availability")
struct NodeTests {
    private let a = NodeID("node-a") ?? .none
    private let b = NodeID("node-b") ?? .none

    @Test("a node is down after three periods without heartbeats, or six with a new leader")
    func silence() throws {
        for (isNew, seconds) in [(false, 15), (true, 30)] {
            var cluster = try LedCluster(nodes: ["a", "b"])
            try cluster.run(for: .seconds(20))
            cluster.agents.away = [a]
            if isNew { cluster.changeLeader(always: true) }
            try cluster.run(for: .seconds(seconds - 6))
            // A new leader has not seen its connection either.
            #expect(cluster.state.node(a)?.status.state == (isNew ? .disconnected : .ready))
            try cluster.run(for: .seconds(7))
            #expect(cluster.state.node(a)?.status.state == .down)
            #expect(cluster.state.node(a)?.reason?.code == .nodeSilent)
            #expect(cluster.state.node(b)?.status.state == .ready)
            cluster.agents.away = []
            try cluster.run(for: .seconds(6))
            #expect(cluster.state.node(a)?.status.state == .ready)
        }
    }

    @Test("a node whose connection ended keeps its tasks and gets no new ones")
    func disconnected() throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let web = try cluster.makeService("web") { $0.mode = .replicated(replicas: 2) }
        try cluster.run(for: .seconds(2))
        cluster.disconnect(a)
        try cluster.run(for: .seconds(1))
        #expect(cluster.state.node(a)?.status.state == .ready)
        try cluster.run(for: .seconds(2))
        #expect(cluster.state.node(a)?.status.state == .disconnected)
        try cluster.update(web) { $0.mode = .replicated(replicas: 4) }
        try cluster.run(for: .seconds(2))
        #expect(cluster.running(web) == ["node-a", "node-b", "node-b", "node-b"])
        cluster.agents.away = []
        try cluster.run(for: .seconds(5))
        #expect(cluster.state.node(a)?.status.state == .ready)
    }

    @Test(
        "a leader calls a node down only for the time in which it ran itself",
        arguments: 0..<40 as Range<UInt64>
    )
    func paused(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        var cluster = try LedCluster(nodes: ["a", "b"])
        try cluster.run(for: .milliseconds(5_100 + 100 * dice.below(50)))
        cluster.agents.away = [a, b]
        // The nodes have 10 to 15 s left, and each pause may count for a second.
        for _ in 0..<3 {
            try cluster.pause(milliseconds: UInt64(dice.below(seed < 30 ? 30_000 : 600_000)))
            try cluster.run(for: .seconds(2))
        }
        #expect(cluster.proposed.isEmpty)
        cluster.agents.away = [a]
        try cluster.pause(milliseconds: 5_000)
        try cluster.run(for: .seconds(10))
        #expect(cluster.state.allNodes.map(\.status.state) == [.down, .ready])
    }

    @Test(
        "a long period calls no node down, and a short one after it counts at once",
        arguments: [Duration.seconds(3_600), .nanoseconds(Int64.max)]
    )
    func changedPeriod(long: Duration) throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        func set(_ period: Duration) throws {
            let current = try #require(cluster.state.cluster?.value)
            var spec = current.spec
            spec.heartbeatPeriod = period
            try cluster.apply(.updateCluster(current.id, current.meta.version, spec))
        }
        try cluster.pause(milliseconds: 3_000)
        try set(long)
        try cluster.run(for: .seconds(60))
        #expect(cluster.leader.nextWork != nil)
        #expect(cluster.state.allNodes.map(\.status.state) == [.ready, .ready])
        try set(.seconds(5))
        try cluster.run(for: .seconds(6))
        cluster.agents.away = [a]
        try cluster.pause(milliseconds: 30_000)
        #expect(cluster.state.allNodes.map(\.status.state) == [.ready, .ready])
        try cluster.run(for: .seconds(16))
        #expect(cluster.state.allNodes.map(\.status.state) == [.down, .ready])
    }

    @Test("a leader never calls its own node down")
    func own() throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        cluster.changeLeader(always: true, on: a)
        cluster.agents.away = [a, b]
        try cluster.run(for: .seconds(120), step: .seconds(1))
        #expect(cluster.state.allNodes.map(\.status.state) == [.disconnected, .down])
    }

    @Test("the log has each change of a node's state, with its reason")
    func logged() throws {
        var cluster = try LedCluster(nodes: ["a"])
        try cluster.run(for: .seconds(1))
        let before = cluster.state.applied
        cluster.disconnect(a)
        try cluster.run(for: .seconds(20))
        cluster.agents.away = []
        try cluster.run(for: .seconds(20))
        guard case .changes(let changes, _) = cluster.cluster.store.changes(after: before) else {
            Issue.record("the changes are not known")
            return
        }
        let lines = changes.compactMap(\.nodeLogLine)
        #expect(lines.map(\.text) == ["node is disconnected", "node is down", "node is ready"])
        #expect(
            lines.map { $0.details["why"] } == [
                "its connection to the managers was closed", "no heartbeat for 15 s", nil,
            ]
        )
        #expect(lines.map(\.isWarning) == [true, true, false])
    }

    @Test("a node that comes back before its tasks are replaced keeps them")
    func returned() throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let web = try cluster.makeService("web") {
            $0.mode = .replicated(replicas: 2)
            $0.task.runtime = .container(image: "app:slow-20")
        }
        try cluster.run(for: .seconds(22))
        let before = cluster.state.tasks(of: web).map(\.id)
        cluster.agents.away = [a]
        try cluster.run(for: .seconds(25))
        #expect(cluster.state.node(a)?.status.state == .down)
        #expect(cluster.state.tasks(of: web).count == 3)
        cluster.agents.away = []
        try cluster.run(for: .seconds(30))
        #expect(cluster.state.tasks(of: web).map(\.id) == before)
    }

    @Test("tasks leave a drained node once their successors are ready, and stay on a paused node")
    func drained() throws {
        var cluster = try LedCluster(nodes: ["a", "b", "c"])
        let web = try cluster.makeService("web") { $0.mode = .replicated(replicas: 6) }
        try cluster.run(for: .seconds(2))
        try cluster.update(b) { $0.availability = .pause }
        try cluster.update(a) { $0.availability = .drain }
        try cluster.run(for: .seconds(3))
        let running = cluster.running(web)
        #expect(running.count == 6 && !running.contains("node-a"))
        #expect(running.filter { $0 == "node-b" }.count == 2)
    }

    @Test("a global task that is held ready when its node pauses still starts on time")
    func heldOnPause() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let agent = try cluster.makeService("agent") {
            $0.mode = .global
            $0.task.runtime = .container(image: "app:crash-3")
        }
        try cluster.run(for: .seconds(6))
        #expect(cluster.state.tasks(of: agent).map(\.desired) == [.shutdown, .ready])
        try cluster.update(a) { $0.availability = .pause }
        try cluster.run(for: .seconds(5))
        #expect(cluster.running(agent) == ["node-a"])
        // Another task would be new to the paused node.
        try cluster.run(for: .seconds(30))
        #expect(cluster.running(agent) == [])
        #expect(cluster.state.tasks(of: agent).count == 2)
    }

    @Test("a drained node becomes empty, even if successors fail")
    func stubborn() throws {
        for (image, seconds) in [("app:reject", 60), ("app:stuck", 610)] {
            var cluster = try LedCluster(nodes: ["a", "b"])
            let web = try cluster.makeService("web") { $0.mode = .replicated(replicas: 2) }
            try cluster.run(for: .seconds(2))
            // The new image cannot run, so the update to it pauses.
            try cluster.update(web) { $0.task.runtime = .container(image: image) }
            try cluster.run(for: .seconds(610), step: .seconds(1))
            #expect(cluster.running(web) == ["node-a", "node-b"])
            try cluster.update(a) { $0.availability = .drain }
            try cluster.run(for: .seconds(4))
            #expect(cluster.running(web) == ["node-a", "node-b"])
            try cluster.run(for: .seconds(seconds), step: .seconds(1))
            #expect(cluster.running(web) == ["node-b"])
        }
    }

    @Test("tasks of a node that is down for a day are given up, even if the leader changes")
    func givenUp() throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let agent = try cluster.makeService("agent") { $0.mode = .global }
        try cluster.run(for: .seconds(2))
        cluster.agents.away = [a]
        try cluster.run(for: .seconds(12 * 3600), step: .seconds(10))
        cluster.changeLeader(always: true)
        try cluster.run(for: .seconds(11 * 3600), step: .seconds(10))
        #expect(cluster.state.tasks(on: a).map(\.observed) == [.running])
        try cluster.run(for: .seconds(3700), step: .seconds(10))
        #expect(cluster.state.tasks(on: a).map(\.observed) == [.orphaned])
        cluster.agents.away = []
        try cluster.run(for: .seconds(10))
        #expect(cluster.running(agent) == ["node-a", "node-b"])
    }

    @Test("the newest tasks leave a node whose resources have shrunk")
    func shrunk() throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        var description = NodeDescription()
        description.resources = Resources()
        description.resources?.memoryBytes = 400 << 20
        try cluster.apply(.describeNode(a, description))
        try cluster.apply(.describeNode(b, description))
        let web = try cluster.makeService("web") {
            $0.mode = .replicated(replicas: 4)
            $0.task.resources = ResourceRequirements()
            $0.task.resources?.reservations = Resources()
            $0.task.resources?.reservations?.memoryBytes = 100 << 20
        }
        try cluster.run(for: .seconds(2))
        #expect(cluster.running(web) == ["node-a", "node-a", "node-b", "node-b"])
        description.resources?.memoryBytes = 150 << 20
        try cluster.apply(.describeNode(a, description))
        try cluster.run(for: .seconds(3))
        #expect(cluster.running(web) == ["node-a", "node-b", "node-b", "node-b"])
    }

    @Test("on request, tasks move to a newer node one by one")
    func rebalanced() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let web = try cluster.makeService("web") { $0.mode = .replicated(replicas: 6) }
        try cluster.run(for: .seconds(2))
        try cluster.addNode("b")
        try cluster.run(for: .seconds(30))
        #expect(cluster.running(web).filter { $0 == "node-b" }.isEmpty)
        try cluster.apply(.rebalance(web, isWanted: true))
        var least = 6
        try cluster.run(for: .seconds(10)) { state in
            least = min(least, state.tasks(of: web).filter { $0.observed == .running }.count)
        }
        #expect(least == 5)
        #expect(cluster.running(web).filter { $0 == "node-b" }.count == 3)
        #expect(cluster.state.service(web)?.rebalancesSince == nil)
    }

    @Test("a label limits how fast tasks move automatically")
    func rebalancing() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let web = try cluster.makeService("web") {
            $0.mode = .replicated(replicas: 10)
            $0.annotations.labels = ["waggle.rebalance": "20%"]
        }
        try cluster.run(for: .seconds(2))
        try cluster.addNode("b")
        for moved in [2, 4, 5, 5] {
            try cluster.run(for: .seconds(3600), step: .seconds(5))
            #expect(cluster.running(web).filter { $0 == "node-b" }.count == moved)
        }
    }
}
