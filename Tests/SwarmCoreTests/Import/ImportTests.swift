import SwarmCore
import Testing

@Suite("Nodes and services of an imported swarm")
struct ImportedSwarmTests {
    /// Nodes `a`, `b` and `c` have joined; `d` is expected.
    private static func swarm() throws -> LedCluster {
        var cluster = try LedCluster.withHomes()
        try cluster.apply(.expectNodes(try ["a", "b", "c", "d"].map { try former($0) }))
        return cluster
    }

    private static func former(_ name: String) throws -> FormerNode {
        var node = FormerNode(id: try #require(NodeID("old-" + name)))
        (node.hostname, node.spec.annotations.labels) = ("node-" + name, ["was": name])
        return node
    }

    private static func task(
        _ slot: UInt64,
        on node: String,
        _ state: TaskState = .running
    ) throws -> FormerTask {
        var task = FormerTask(id: try #require(TaskID("task-\(node)\(slot)")))
        (task.slot, task.node, task.state) = (slot, try former(node).id, state)
        return task
    }

    private static func join(_ name: String, _ cluster: inout LedCluster) throws {
        let id = try #require(NodeID("node-" + name))
        var status = Node.Status()
        status.state = .ready
        // The leader has a turn after each of these.
        for command in [
            .createNode(id, NodeSpec(), Certificate(), .worker), Command.setNodeStatus(id, status),
        ] {
            try cluster.apply(command)
            try cluster.pass(seconds: 2)
        }
        try cluster.describe(id)
    }

    @Test(
        "each slot keeps its number, and waits for its old node",
        arguments: [Mount.Kind.volume, .bind],
        [false, true]
    )
    func homes(kind: Mount.Kind, isForgetful: Bool) throws {
        var cluster = try Self.swarm()
        cluster.isForgetful = isForgetful
        let db = try cluster.makeDatabase(replicas: 3) { spec in
            spec.editContainer {
                ($0.mounts[0].kind, $0.mounts[0].source) = (kind, kind == .bind ? "/srv" : "data")
            }
        }
        let tasks = [
            try Self.task(2, on: "c"), try Self.task(3, on: "c"), try Self.task(5, on: "d"),
        ]
        try cluster.apply(.resumeService(db, tasks, ports: []))
        #expect(
            try cluster.runners(db, after: 90).map { "\($0.slot) \($0.node ?? .none)" } == [
                "2 node-c", "3 node-c",
            ]
        )
        #expect(cluster.problems(db).contains("on node-d: that node has not joined yet"))
        try Self.join("d", &cluster)
        #expect(try cluster.runners(db).map(\.slot) == [2, 3, 5])
        #expect(try cluster.nodes(db).last == NodeID("node-d"))
        // After the first start, only volumes give a home.
        #expect(
            cluster.state.volumes.allUses.map(\.isHeld)
                == (kind == .bind ? [] : [false, false, false])
        )
    }

    @Test(
        "constraints see the labels and both ids of a node that joins later",
        arguments: [
            ("node.id==old-d", "d"), ("node.id==node-d", "d"), ("node.labels.was==d", "d"),
            ("node.id!=old-d", "abc"), ("node.id!=old-a", "bcd"),
        ]
    )
    func constraints(text: String, nodes: String) throws {
        var cluster = try Self.swarm()
        let id = try cluster.makeService("agent") {
            $0.mode = .global
            $0.constrain(text)
        }
        try Self.join("d", &cluster)
        #expect(try cluster.nodes(id).map { "\($0)" }.sorted() == nodes.map { "node-\($0)" })
        #expect(cluster.state.expectedNodes == [])
    }

    @Test("other tasks wait for all nodes, but only for a minute", arguments: [false, true])
    func spreading(joins: Bool) throws {
        var cluster = try Self.swarm()
        let web = try cluster.makeService("web") { $0.mode = .replicated(replicas: 4) }
        #expect(try cluster.nodes(web, after: 30) == [])
        #expect(cluster.problems(web).contains("for node-d to join"))
        if joins { try Self.join("d", &cluster) }
        let nodes = try cluster.nodes(web, after: joins ? 10 : 45)
        #expect(nodes.count == 4 && Set(nodes).count == (joins ? 4 : 3))
    }

    @Test("a job runs only what had not completed, and all of it after a change")
    func jobs() throws {
        var cluster = try Self.swarm()
        let global = try cluster.makeService("global") { $0.mode = .globalJob }
        try cluster.apply(
            .resumeService(
                global,
                try ["a", "b", "d"].map { try Self.task(0, on: $0, .complete) },
                ports: []
            )
        )
        let batch = try cluster.makeService("batch") {
            $0.mode = .replicatedJob(concurrentMax: 3, completions: 3)
        }
        try cluster.apply(
            .resumeService(
                batch,
                try [1, 3].map { try Self.task($0, on: "d", .complete) },
                ports: []
            )
        )
        try Self.join("d", &cluster)
        #expect(try cluster.nodes(global) == [NodeID("node-c")])
        #expect(try cluster.runners(batch).map(\.slot) == [2])
        try cluster.update(global) { $0.task.forceUpdate += 1 }
        #expect(try cluster.nodes(global).count == 4)
    }

    @Test(
        "nodes with one hostname are told apart by their addresses, and an import can be repeated"
    )
    func equalNames() throws {
        var cluster = try LedCluster.withHomes()
        var formers = try ["x", "y"].map { try Self.former($0) }
        for place in formers.indices {
            (formers[place].hostname, formers[place].address) = ("node-a", "192.0.2.\(place)")
        }
        formers[1].spec.availability = .drain
        try cluster.apply(.expectNodes(formers))
        #expect(cluster.state.expectedNodes.count == 2)
        var (status, id) = (Node.Status(), try #require(NodeID("node-a")))
        (status.state, status.address) = (.ready, "192.0.2.1")
        try cluster.apply(.setNodeStatus(id, status))
        #expect(cluster.state.node(id)?.spec.annotations.labels == ["was": "y"])
        #expect(cluster.state.node(id)?.spec.availability == .drain)
        try cluster.update(id) { $0.availability = .active }
        try cluster.apply(.expectNodes(formers))
        #expect(cluster.state.expectedNodes == [formers[0]])
        #expect(cluster.state.node(id)?.spec.availability == .active)
    }

    @Test("a service keeps the port that was chosen for it, and its spec has none")
    func ports() throws {
        var cluster = try Self.swarm()
        var (port, ingress) = (PortConfig(), NetworkSpec(name: "ingress"))
        (port.target, ingress.isIngress) = (80, true)
        if cluster.state.network(named: "ingress") == nil {
            try cluster.apply(.createNetwork(try #require(NetworkID("ingress")), ingress))
        }
        let web = try cluster.makeService("web") {
            $0.endpoint = EndpointSpec()
            $0.endpoint?.ports = [port]
        }
        port.published = 30_017
        try cluster.apply(.resumeService(web, [], ports: [port]))
        try cluster.settle()
        #expect(cluster.state.service(web)?.endpoint?.ports.map(\.published) == [30_017])
        #expect(cluster.state.service(web)?.endpoint?.virtualIPs.count == 1)
        #expect(cluster.state.service(web)?.spec.ports.map(\.published) == [0])
    }
}
