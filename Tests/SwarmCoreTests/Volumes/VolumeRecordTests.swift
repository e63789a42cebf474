import SwarmCore
import Testing

@Suite("Records of volumes")
final class VolumeRecordTests {
    private var cluster: LedCluster
    private let all = ["node-a", "node-b", "node-c"].compactMap { NodeID($0) }

    init() throws { cluster = try LedCluster.withMarks() }

    private func makeReader(replicas: UInt64 = 1) throws -> ServiceID {
        try cluster.makeDatabase("reader", replicas: replicas) {
            $0.editContainer { $0.mounts[0].isReadOnly = true }
        }
    }

    @Test(
        "readers run at the data, also if they came first, and one pinned user pins it for them",
        arguments: [false, true]
    )
    func readers(isByDefault: Bool) throws {
        if isByDefault { try cluster.change(.pinByDefault) }
        let reader = try makeReader(replicas: 3)
        #expect(try Set(cluster.nodes(reader)).count == 3)
        let home = try cluster.nodes(try cluster.makeDatabase(label: isByDefault ? nil : "pinned"))[
            0
        ]
        #expect(try cluster.nodes(reader) == [home, home, home])
        try cluster.update(home) { $0.availability = .drain }
        #expect(try cluster.nodes(reader) == [])
    }

    @Test("each replica returns to its own copy, and is listed until then")
    func replicas() throws {
        let db = try cluster.makeDatabase(replicas: 3)
        let homes = try cluster.nodes(db)
        try cluster.update(homes[0]) { $0.availability = .drain }
        #expect(
            try Set(cluster.nodes(db)).count == 2 && cluster.listed.hasPrefix("db.1 has started on")
        )
        try cluster.update(homes[0]) { $0.availability = .active }
        try cluster.update(db) { $0.task.forceUpdate += 1 }
        #expect(try cluster.nodes(db, after: 40) == homes && cluster.listed == "")
    }

    @Test(
        "a failover takes readers along, and is listed until the operator chooses a copy",
        arguments: ["accept", "return", "pin"]
    )
    func failover(choice: String) throws {
        let (db, reader) = (try cluster.makeDatabase(), try makeReader())
        let home = try cluster.nodes(db)[0]
        try cluster.update(home) { $0.availability = .drain }
        let other = try cluster.nodes(db)[0]
        try cluster.update(home) { $0.availability = .active }
        try cluster.crash(reader)
        #expect(
            try cluster.nodes(reader) == [other]
                && cluster.listed.contains("waggle volume accept db.1")
        )
        if choice == "pin" {
            try cluster.update(db) { $0.annotations.labels[ServiceLabel.volumes] = "pinned" }
            try cluster.crash(db)
            #expect(try cluster.nodes(db) == [] && cluster.problems(db).contains("has data on"))
        }
        try cluster.change(choice == "accept" ? .accept : .choose, to: home)
        try cluster.pass()
        try cluster.crash(db)
        let chosen = choice == "accept" ? other : home
        #expect(try cluster.nodes(db) + cluster.nodes(reader) == [chosen, chosen])
        #expect(cluster.listed == "")
    }

    @Test("nothing suggests giving data up until its node has been down for a minute")
    func silent() throws {
        for node in all { try cluster.report(nil, from: node) }
        let db = try cluster.makeDatabase(label: "pinned")
        let home = try #require(try cluster.nodes(db).first)
        try cluster.mark(on: home)
        cluster.disconnect(home)
        try cluster.pass(seconds: 40)
        #expect(cluster.problems(db).hasSuffix("that node is down"))
        try cluster.pass(seconds: 60)
        #expect(cluster.problems(db).contains("--no-copy"))
    }

    @Test(
        "a first task goes to a volume that exists, and a pinned one waits if there are several",
        arguments: 0...2
    )
    func existing(place: Int) throws {
        for node in all where node != all[place] {
            try cluster.report(VolumeSighting("data"), from: node)
        }
        let db = try cluster.makeDatabase(label: "pinned")
        #expect(try cluster.nodes(db) == [] && cluster.problems(db).contains("--no-copy db.1 NODE"))
        try cluster.report(nil, from: all[(place + 1) % 3])
        #expect(try cluster.nodes(db) == [all[(place + 2) % 3]])
    }

    @Test("a report overrides neither constraints nor a recorded place")
    func reports() throws {
        var found = VolumeSighting("data")
        try cluster.report(found, from: all[0])
        let db = try cluster.makeDatabase(label: "pinned") { $0.constrain("node.id==node-b") }
        #expect(
            try cluster.nodes(db) == [all[1]] && cluster.listed.contains("other data on node-a")
        )
        try cluster.update(db) { $0.constrain(nil) }
        found.mark = cluster.state.volumes["data", all[1]]?.mark
        found.mark?.generation = 9
        try cluster.report(found, from: all[2])
        try cluster.crash(db)
        #expect(try cluster.nodes(db) == [all[1]])
    }

    @Test(
        "services whose constraints share no node, and bind mounts, have separate data",
        arguments: [Mount.Kind.volume, .bind]
    )
    func separate(kind: Mount.Kind) throws {
        var nodes: Set<NodeID> = []
        for name in ["a", "b"] {
            let id = try cluster.makeDatabase(name, label: "pinned") { spec in
                if kind == .volume { return spec.constrain("node.id==node-\(name)") }
                spec.editContainer { ($0.mounts[0].kind, $0.mounts[0].source) = (.bind, "/srv") }
            }
            nodes.formUnion(try cluster.nodes(id))
        }
        #expect(nodes.count == 2 && cluster.listed == "")
    }

    @Test("a volume that its nodes report as remote ties no task to one of them")
    func remote() throws {
        var found = VolumeSighting("data")
        found.isLocal = false
        for node in all.prefix(2) { try cluster.report(found, from: node) }
        let db = try cluster.makeDatabase(label: "pinned")
        let first = try cluster.nodes(db)[0]
        try cluster.update(first) { $0.availability = .drain }
        #expect(try Set(cluster.nodes(db) + [first]) == Set(all.prefix(2)) && cluster.listed == "")
    }

    @Test(
        "after its volume was removed, only a pinned task waits",
        arguments: ["pinned", nil],
        [false, true]
    )
    func removed(label: String?, isGlobal: Bool) throws {
        let db = try cluster.makeDatabase(label: label) { if isGlobal { $0.mode = .global } }
        let homes = try cluster.nodes(db).sorted()
        try cluster.crash(db)
        try cluster.report(VolumeSighting("data"), from: homes[0])
        #expect(try cluster.nodes(db).contains(homes[0]) == (label == nil))
        #expect(cluster.problems(db).contains("waggle volume accept db") == (label != nil))
        #expect(cluster.listed.contains("was removed") == (label != nil || !isGlobal))
        try cluster.change(.accept)
        #expect(try cluster.nodes(db).sorted() == homes && cluster.listed == "")
    }

    @Test("if the node of a removed volume has left too, the advice is a command that works")
    func removedWithNode() throws {
        let db = try cluster.makeDatabase(label: "pinned")
        let home = try #require(try cluster.nodes(db).first)
        try cluster.crash(db)
        try cluster.report(VolumeSighting("data"), from: home)
        cluster.agents.away.insert(home)
        try cluster.apply(.removeNode(home, isForced: true, blacklistUntil: .zero))
        #expect(try cluster.nodes(db) == [])
        for text in [cluster.problems(db), cluster.listed] {
            #expect(text.contains("move --no-copy db.1 NODE") && !text.contains("accept"))
        }
        let other = try #require(cluster.state.allNodes.last).id
        try cluster.change(.choose, to: other)
        #expect(try cluster.nodes(db) == [other] && cluster.listed == "")
    }

    @Test(
        "a new service with the same program waits for the old one",
        arguments: ["shared", "removed", "command"]
    )
    func twins(way: String) throws {
        let db = try cluster.makeDatabase(label: "pinned")
        let home = try cluster.nodes(db)
        let new = try cluster.makeDatabase("postgres") { $0.editContainer { $0.image += "-newer" } }
        #expect(try cluster.nodes(new) == [] && cluster.problems(new).contains("db writes to it"))
        if way == "removed" { try cluster.apply(.removeService(db)) }
        if way == "shared" {
            try cluster.update(new) { $0.annotations.labels[ServiceLabel.volumes] = way }
        }
        if way == "command" {
            try cluster.update(new) { $0.editContainer { $0.arguments = ["dump"] } }
        }
        #expect(try cluster.nodes(new) == home)
    }

    @Test("homes become records without a restart, and a conflict between them is listed")
    func upgrade() throws {
        cluster = try LedCluster.withHomes(rules: .first)
        let ids = [
            try cluster.makeDatabase(label: "pinned"), try cluster.makeDatabase("copy"),
            try makeReader(),
        ]
        let nodes = try ids.flatMap { try cluster.nodes($0) }
        try cluster.upgrade(to: .imports)
        let tasks = try ids.flatMap { try cluster.runners($0) }
        #expect(cluster.state.homes.count == 2 && tasks.map(\.node) == nodes)
        try cluster.upgrade()
        #expect(
            try ids.flatMap { try cluster.runners($0) } == tasks && cluster.state.homes.count == 0
        )
        #expect(cluster.state.volumeProblems.map(\.service).sorted() == ["copy", "db", "reader"])
        #expect(cluster.state.volumes.allRecords.map(\.stage) == [.exists, .exists])
    }

    @Test("a prune spares each volume that a template may name")
    func names() {
        let names = VolumeNames(["data", "pg-{{.Task.Slot}}-x"])
        let spared = ["data", "data2", "pg-7-x", "pg-7", "data.replaced-1"].filter {
            names.spares(VolumeSighting($0))
        }
        #expect(spared == ["data", "pg-7-x", "data.replaced-1"])
    }
}
