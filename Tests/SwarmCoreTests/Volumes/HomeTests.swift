import SwarmCore
import Testing

@Suite("Homes of tasks")
struct HomeTests {
    @Test(
        "a slot stays through an update, a rollback, crashes, scaling and a new deploy",
        arguments: [false, true],
        ["data", "data-{{.Task.Slot}}"]
    )
    func stays(isForgetful: Bool, source: String) throws {
        var cluster = try LedCluster.withHomes()
        cluster.isForgetful = isForgetful
        let shape = { (spec: inout ServiceSpec) in
            spec.editContainer { ($0.image, $0.mounts[0].source) = ("app:stubborn-2", source) }
        }
        let db = try cluster.makeDatabase(replicas: 2, shape)
        let homes = try cluster.nodes(db)
        #expect(Set(homes).count == 2)
        #expect(
            cluster.state.volumes.allUses.last?.name == (source == "data" ? "data" : "data-2")
        )
        // Without homes, the emptier nodes would win.
        _ = try cluster.makeService("load") {
            $0.mode = .replicated(replicas: 3); $0.constrain("node.id==\(homes[0])")
        }
        try cluster.update(db) { $0.task.forceUpdate += 1 }
        #expect(try cluster.nodes(db) == homes)
        try cluster.apply(.rollBackService(db, cluster.state.service(db)?.meta.version ?? .zero))
        #expect(try cluster.nodes(db) == homes)
        for _ in 0..<4 {
            try cluster.crash(db)
            #expect(try cluster.nodes(db, after: 35) == homes)
        }
        for count in [1, 0, 2] {
            try cluster.update(db) { $0.mode = .replicated(replicas: UInt64(count)) }
            #expect(try cluster.nodes(db) == Array(homes.prefix(count)))
        }
        try cluster.apply(.removeService(db))
        let new = try cluster.makeDatabase(replicas: 2, shape)
        // The old tasks are still writing.
        #expect(try cluster.nodes(new, after: 1) == [])
        #expect(try cluster.nodes(new) == homes)
    }

    @Test(
        "the old task's memory, port and count do not displace the new one",
        arguments: ["memory", "port", "count"],
        [false, true]
    )
    func predecessor(holds: String, startsFirst: Bool) throws {
        var cluster = try LedCluster.withHomes()
        let db = try cluster.makeDatabase { spec in
            var (port, memory) = (PortConfig(), Resources())
            (port.mode, port.published, port.target, memory.memoryBytes) = (
                .host, 5432, 5432, 3 << 30
            )
            (spec.update, spec.endpoint, spec.task.placement, spec.task.resources) = (
                .init(), .init(), .init(), .init()
            )
            spec.update?.order = startsFirst ? .startFirst : .stopFirst
            if holds == "memory" { spec.task.resources?.reservations = memory }
            if holds == "port" { spec.endpoint?.ports = [port] }
            if holds == "count" { spec.task.placement?.replicasMax = 1 }
        }
        let old = try #require(try cluster.runners(db).first)
        try cluster.update(db) { $0.task.forceUpdate += 1 }
        let new = try cluster.runners(db)
        #expect(new.map(\.node) == [old.node] && new[0].id != old.id)
    }

    @Test(
        "a task leaves a home that cannot take it, unless it is pinned",
        arguments: ["down", "drained", "not node.id"],
        [nil, "pinned"]
    )
    func unavailable(why: String, label: String?) throws {
        var cluster = try LedCluster.withHomes()
        let db = try cluster.makeDatabase(label: label) { spec in
            if label != nil {
                spec.editContainer { ($0.mounts[0].kind, $0.mounts[0].source) = (.bind, "/srv") }
            }
        }
        let (home, before) = (try cluster.nodes(db)[0], cluster.state.applied)
        func set(_ isLost: Bool) throws {
            if why == "down" { cluster.agents.away = isLost ? [home] : [] }
            if why == "drained" {
                try cluster.update(home) { $0.availability = isLost ? .drain : .active }
            }
            if why == "not node.id" {
                try cluster.update(db) { $0.constrain(isLost ? "node.id!=\(home)" : nil) }
            }
        }
        try set(true)
        let (nodes, problems) = (try cluster.nodes(db, after: 90), cluster.problems(db))
        try set(false)
        guard label == nil else {
            #expect(
                nodes == [] && problems.contains("mount /srv on \(home)") && problems.contains(why)
            )
            #expect(try cluster.nodes(db) == [home])
            return
        }
        #expect(nodes.count == 1 && nodes != [home])
        #expect(cluster.listed.contains("its volume data is on \(home)"))
        let state = cluster.state
        guard case .changes(let changes, _) = cluster.cluster.store.changes(after: before) else {
            throw CancellationError()
        }
        #expect(changes.compactMap { $0.logLine(in: state)?.details["earlier"] } == ["\(home)"])
    }

    @Test("a task waits a minute for the engine of its home", arguments: [(20, true), (70, false)])
    func engine(seconds: Int, stays: Bool) throws {
        var cluster = try LedCluster.withHomes()
        let db = try cluster.makeDatabase()
        let home = try cluster.nodes(db)[0]
        try cluster.describe(home, problem: "no engine")
        try cluster.crash(db)
        try cluster.pass(seconds: seconds)
        try cluster.describe(home)
        #expect(try cluster.nodes(db).map { $0 == home } == [stays])
    }

    @Test(
        "single services with one volume meet, unless they had their own before the upgrade",
        arguments: [false, true]
    )
    func shared(isUpgraded: Bool) throws {
        var cluster = try LedCluster.withHomes(rules: isUpgraded ? .newest : .first)
        let ids = try ["db", "backup"].map { name in
            try cluster.makeDatabase(name) { $0.editContainer { $0.arguments = [name] } }
        }
        let before = try ids.flatMap { try cluster.nodes($0) }
        #expect(before.count == 2 && (before[0] == before[1]) == isUpgraded)
        #expect(cluster.state.volumes.allUses.count == (isUpgraded ? 2 : 0))
        if !isUpgraded { try cluster.upgrade() }
        #expect(cluster.state.volumes.allUses.map(\.node) == before.reversed())
        for id in ids { try cluster.crash(id) }
        #expect(try ids.flatMap { try cluster.nodes($0) } == before)
    }

    @Test(
        "rebalancing moves only tasks without local data",
        arguments: ["local", "anywhere", "nfs", "read-only"]
    )
    func rebalance(kind: String) throws {
        var cluster = try LedCluster.withHomes()
        let db = try cluster.makeDatabase(replicas: 9, label: kind == "anywhere" ? kind : nil) {
            spec in
            spec.editContainer { container in
                (container.mounts[0].isReadOnly, container.mounts[0].volume) = (
                    kind == "read-only", .init()
                )
                if kind == "nfs" {
                    container.mounts[0].volume?.driver = Driver(
                        name: "local",
                        options: ["type": "nfs"]
                    )
                }
            }
        }
        let before = try cluster.runners(db).map(\.id)
        try cluster.addNode("d")
        try cluster.apply(.rebalance(db, isWanted: true))
        #expect(try (cluster.runners(db).map(\.id) == before) == (kind == "local"))
        #expect(cluster.state.volumes.allUses.count == (kind == "local" ? 9 : 0))
    }
}
