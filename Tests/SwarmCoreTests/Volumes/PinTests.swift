import SwarmCore
import Testing

@Suite("Pins of volumes")
final class PinTests {
    private var cluster: LedCluster

    init() throws { cluster = try LedCluster.withMarks() }

    /// Whether the first task waits for its drained node.
    private func waits(_ id: ServiceID) throws -> Bool {
        let home = try #require(try cluster.runners(id).first { $0.slot == 1 }?.node)
        try cluster.update(home) { $0.availability = .drain }
        return try !cluster.runners(id).contains { $0.slot == 1 }
    }

    private func label(_ id: ServiceID, _ value: String?) throws {
        try cluster.update(id) { $0.annotations.labels[ServiceLabel.volumes] = value }
    }

    @Test(
        "only a command, its own service or its default ends a pin",
        arguments: [false, true],
        [
            "scale", "rename", "mode", "other", "move", "failover", "drop", "anywhere", "unpin",
            "heir",
        ]
    )
    func ends(isByDefault: Bool, by event: String) throws {
        if isByDefault { try cluster.change(.pinByDefault) }
        var db = try cluster.makeDatabase(label: isByDefault ? nil : "pinned")
        let home = try cluster.nodes(db)[0]
        try cluster.update(db) { $0.mode = .replicated(replicas: 2) }
        #expect(try Set(cluster.nodes(db)).count == 2)
        if ["rename", "mode", "unpin", "move", "heir"].contains(event) {
            try cluster.apply(.removeService(db))
            if event == "mode" {
                let global = try cluster.makeDatabase("global") { $0.mode = .global }
                #expect(try cluster.nodes(global).count == 3)
                try cluster.apply(.removeService(global))
            }
            db = try cluster.makeDatabase(
                "postgres",
                replicas: 2,
                label: event == "heir" ? "pinned" : nil
            )
            #expect(try cluster.nodes(db)[0] == home)
        }
        switch event {
        case "other":
            let other = try cluster.makeDatabase("other", label: "pinned") {
                $0.editContainer { $0.arguments = ["other"] }
                $0.constrain("node.id==\(home)")
            }
            for value in [nil, "anywhere"] {
                try cluster.pass()
                try label(other, value)
            }
        case "move":
            let used = try cluster.nodes(db)
            let free = try #require(
                cluster.state.allNodes.last { !used.contains($0.id) && $0.role == .worker }
            )
            try cluster.change(.choose, of: "postgres", to: free.id)
        case "failover": try cluster.change(.failOverByDefault)
        case "drop", "heir": try label(db, nil)
        case "anywhere":
            try label(db, "anywhere")
            try label(db, nil)
        case "unpin" where isByDefault:
            let change = VolumeChange(.unpin, ServiceSlot(service: "postgres", slot: 1))
            let state = cluster.state
            #expect(throws: Rejection.self) { try state.trying(change) }
        case "unpin": try cluster.change(.unpin, of: "postgres")
        default: break
        }
        // The default pins again what a service without a label writes.
        let endings = isByDefault ? ["failover"] : ["anywhere", "unpin", "drop", "heir"]
        #expect(try waits(db) == !endings.contains(event))
    }

    @Test("the pin of a global service holds for a replicated one", arguments: [1, 2] as [UInt64])
    func fromGlobal(replicas: UInt64) throws {
        let global = try cluster.makeDatabase(label: "pinned") {
            $0.mode = .global
            $0.constrain("node.id==node-b")
        }
        let home = try cluster.nodes(global)[0]
        try cluster.apply(.removeService(global))
        try cluster.update(home) { $0.availability = .drain }
        let db = try cluster.makeDatabase("postgres", replicas: replicas)
        #expect(try cluster.nodes(db) == [])
        try cluster.update(home) { $0.availability = .active }
        #expect(try cluster.nodes(db).first == home)
    }

    @Test(
        "one task continues the first of pinned replicas, and asks after a global service",
        arguments: [false, true]
    )
    func severalCopies(isGlobal: Bool) throws {
        let db = try cluster.makeDatabase(replicas: 3, label: "pinned") {
            if isGlobal { $0.mode = .global }
        }
        let first = try cluster.nodes(db)[0]
        let reader = try cluster.makeDatabase("reader") {
            $0.editContainer { $0.mounts[0].isReadOnly = true }
        }
        #expect(try cluster.nodes(reader).count == 1)
        try cluster.apply(.removeService(db))
        let single = try cluster.makeDatabase("postgres")
        #expect(try cluster.nodes(single) == (isGlobal ? [] : [first]))
        #expect(cluster.problems(single).contains("has data on") == isGlobal)
    }

    @Test("a first slot that has not started yet does not take the copy of the second")
    func secondSlot() throws {
        let old = try cluster.makeDatabase(label: "pinned")
        let home = try cluster.nodes(old)[0]
        try cluster.apply(.removeService(old))
        try cluster.update(home) { $0.availability = .drain }
        let db = try cluster.makeDatabase("postgres", replicas: 2)
        #expect(try cluster.runners(db).map(\.slot) == [2])
        try cluster.update(db) { $0.mode = .replicated(replicas: 1) }
        #expect(try cluster.nodes(db) == [])
    }

    @Test(
        "the command names the label or the default that would set the pin again",
        arguments: [false, true]
    )
    func refusal(isByDefault: Bool) throws {
        if isByDefault { try cluster.change(.pinByDefault) }
        _ = try cluster.nodes(try cluster.makeDatabase(label: isByDefault ? nil : "pinned"))
        let state = cluster.state
        let refusal = #expect(throws: Rejection.self) {
            try state.trying(VolumeChange(.unpin, ServiceSlot(service: "db", slot: 0)))
        }
        #expect(refusal?.message.contains(isByDefault ? "default failover" : "its label") == true)
    }

    @Test("the upgrade pins what is pinned then, and not what once was", arguments: [false, true])
    func upgrade(wasScaled: Bool) throws {
        cluster = try LedCluster.withHomes(rules: .reruns)
        try cluster.change(.pinByDefault)
        let db = try cluster.makeDatabase()
        try cluster.pass()
        if wasScaled { try cluster.update(db) { $0.mode = .replicated(replicas: 2) } }
        try cluster.upgrade(to: .oneShots)
        try cluster.update(db) { $0.mode = .replicated(replicas: 2) }
        #expect(cluster.state.volumes.allRecords.allSatisfy(\.pins.isEmpty) == wasScaled)
    }
}
