import SwarmCore
import Testing

@Suite("Second writers")
final class WriterTests {
    private var cluster: LedCluster

    init() throws { cluster = try LedCluster.withMarks() }

    @discardableResult
    private func create(
        _ name: String,
        stack: String? = "shop",
        variable: String = "A=1",
        label: String? = nil,
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> ServiceID {
        try cluster.makeDatabase(name, label: label) { spec in
            spec.annotations.labels["com.docker.stack.namespace"] = stack
            spec.editContainer { $0.environment = [variable] }
            change(&spec)
        }
    }

    @Test(
        "a new service waits for one that it may be a rename of",
        arguments: ["shop", "other", nil],
        0..<16
    )
    func renames(stack: String?, bits: Int) throws {
        let flags = (0..<4).map { bits >> $0 & 1 == 1 }
        let (isPinned, isEqual, wasGlobal, isGlobal) = (flags[0], flags[1], flags[2], flags[3])
        let old = try create("db", label: isPinned ? "pinned" : nil) {
            $0.constrain("node.id==node-b")
            if wasGlobal { $0.mode = .global }
        }
        let home = try cluster.nodes(old)
        let new = try create("postgres", stack: stack, variable: isEqual ? "A=1" : "A=2") {
            if isGlobal { $0.mode = .global; $0.constrain("node.id==node-b") }
        }
        guard isPinned || isEqual || stack == "shop" else {
            return #expect(try cluster.nodes(new) == home)
        }
        #expect(try cluster.nodes(new) == [] && cluster.problems(new).contains("remove db, or"))
        // Neither an update of one of them nor a crash lets it in.
        for id in [old, new] {
            try cluster.update(id) { $0.task.forceUpdate += 1 }
            try cluster.pass()
        }
        try cluster.crash(old)
        #expect(try cluster.nodes(old) == home && cluster.nodes(new) == [])
        try cluster.apply(.removeService(old))
        #expect(try cluster.nodes(new) == home)
    }

    @Test(
        "services that one deploy creates share a volume, however long it takes",
        arguments: [0, 4],
        [false, true]
    )
    func together(pause: Int, isGlobal: Bool) throws {
        var ids: [ServiceID] = []
        for name in ["a", "b", "c", "d"] {
            ids.append(try create(name) { if isGlobal { $0.mode = .global } })
            try cluster.pass(seconds: pause)
        }
        let nodes = try ids.map { try cluster.nodes($0).sorted() }
        #expect(Set(nodes).count == 1 && nodes[0].count == (isGlobal ? 3 : 1))
    }

    @Test(
        "a worker joins a service of its deploy, in any order, also if it is scaled up later",
        arguments: [-3, 3, 30],
        [0, 1] as [UInt64]
    )
    func worker(delay: Int, replicas: UInt64) throws {
        let web = try create("web")
        let home = try cluster.nodes(web)
        if delay < 0 { try cluster.update(web) { _ in } }
        try cluster.pass(seconds: max(-delay, 0))
        let worker = try create("worker", variable: "A=2") {
            $0.mode = .replicated(replicas: replicas)
        }
        if delay > 0 {
            try cluster.pass(seconds: delay)
            let text = delay < 5 ? "the rest of the deploy" : "remove web"
            #expect(replicas == 0 || cluster.problems(worker).contains(text))
            // The same deploy goes on, or the next one has both.
            for id in [worker, web] { try cluster.update(id) { _ in } }
        }
        try cluster.pass()
        try cluster.update(web) { $0.task.forceUpdate += 1 }
        try cluster.pass()
        try cluster.update(worker) { $0.mode = .replicated(replicas: 1) }
        #expect(try cluster.nodes(worker) == home)
    }

    @Test("a service that another has replaced while it was scaled to zero waits in turn")
    func returning() throws {
        let old = try create("db")
        let home = try cluster.nodes(old)
        try cluster.update(old) { $0.mode = .replicated(replicas: 0) }
        try cluster.pass()
        #expect(try cluster.nodes(try create("postgres", variable: "A=2")) == home)
        try cluster.update(old) { $0.mode = .replicated(replicas: 1) }
        #expect(try cluster.nodes(old) == [] && cluster.problems(old).contains("remove postgres"))
    }

    @Test("a global service that fits nowhere holds up no other")
    func unfit() throws {
        try create("large") { spec in
            (spec.mode, spec.task.resources) = (.global, ResourceRequirements())
            spec.task.resources?.reservations = Resources()
            spec.task.resources?.reservations?.memoryBytes = 1 << 40
        }
        #expect(try cluster.nodes(try create("small") { $0.mode = .global }).count == 3)
    }

    @Test("it does not follow a database that has failed over")
    func away() throws {
        let old = try create("db")
        try cluster.update(try cluster.nodes(old)[0]) { $0.availability = .drain }
        #expect(try cluster.nodes(old).count == 1)
        #expect(try cluster.nodes(try create("postgres")) == [])
    }

    @Test(
        "services that shared a volume before the upgrade go on, also global ones",
        arguments: [false, true]
    )
    func upgrade(isGlobal: Bool) throws {
        cluster = try LedCluster.withHomes(rules: .reruns)
        let ids = try ["a", "b"].map { name in
            let id = try create(name, stack: nil, variable: name) {
                if isGlobal { $0.mode = .global }
            }
            try cluster.pass()
            try cluster.update(id) { $0.editContainer { $0.environment = [] } }
            return id
        }
        let before = try ids.map { try cluster.runners($0, after: 60) }
        try cluster.upgrade()
        #expect(try ids.map { try cluster.runners($0) } == before)
        for id in ids { try cluster.crash(id) }
        #expect(try ids.map { try cluster.nodes($0).count } == (isGlobal ? [3, 3] : [1, 1]))
        #expect(
            try cluster.nodes(
                try create("c", stack: nil) { $0.editContainer { $0.environment = [] } }
            ) == []
        )
    }
}
