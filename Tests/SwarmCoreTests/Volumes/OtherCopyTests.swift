import Base
import Raft
import SwarmCore
import Testing

@Suite("Clones, unused copies and nodes that are away")
final class OtherCopyTests {
    private var cluster: LedCluster
    /// What each node has under the name `data`.
    private var disks: [NodeID: VolumeSighting] = [:]
    private var surveyor = VolumeSurveyor()
    private var now = Moment.zero

    init() throws { cluster = try LedCluster.withMarks() }

    /// Lets time pass with the leader's surveyor, which the nodes that are not away answer.
    private func survey(seconds: Int = 20) throws {
        for _ in 0..<seconds {
            try cluster.run(for: .seconds(1), step: .milliseconds(500))
            now = now.advanced(milliseconds: 1_000)
            for task in cluster.state.allTasks where task.isLive && task.observed >= .assigned {
                guard let node = task.node, disks[node] == nil else { continue }
                disks[node] = VolumeSighting("data")
                disks[node]?.mark = task.volumes.first?.mark
            }
            surveyor.handle(.state(cluster.state), at: now)
            while let output = surveyor.next() {
                switch output {
                case .ask(let node, let survey):
                    for claim in survey.claims where claim.verdict(on: disks[node]) == .needsMark {
                        disks[node]?.mark = claim.mark
                    }
                    let answer =
                        cluster.agents.away.contains(node) ? nil : disks[node].map { [$0] } ?? []
                    surveyor.handle(.answered(node, answer), at: now)
                case .propose(let change):
                    try cluster.apply(.changeVolumes(change))
                    surveyor.handle(.state(cluster.state), at: now)
                    surveyor.handle(.proposed(change, isApplied: true), at: now)
                }
            }
        }
    }

    private func runners(_ id: ServiceID, after seconds: Int = 40) throws -> [NodeID] {
        try survey(seconds: seconds)
        return try cluster.nodes(id, after: 0)
    }

    private func join(
        _ name: String,
        as hostname: String,
        with disk: VolumeSighting?
    ) throws -> NodeID {
        let id = try cluster.addNode(name)
        var description = try #require(
            cluster.state.allNodes.first { $0.level == .marks }?.description
        )
        description.hostname = hostname
        try cluster.apply(.describeNode(id, description))
        disks[id] = disk
        return id
    }

    private func remove(_ node: NodeID) throws {
        cluster.agents.away.insert(node)
        try cluster.apply(.removeNode(node, isForced: true, blacklistUntil: .zero))
    }

    private func startDatabase() throws -> (db: ServiceID, home: NodeID) {
        let home = try join("home", as: "origin", with: VolumeSighting("data"))
        let db = try cluster.makeDatabase(label: "pinned")
        #expect(try runners(db) == [home] && disks[home]?.mark != nil)
        return (db, home)
    }

    @Test(
        "only the machine itself continues a node's data",
        arguments: ["member", "renamed", "namesake", "late copy"],
        [false, true]
    )
    func clones(kind: String, isRemoved: Bool) throws {
        let (db, home) = try startDatabase()
        var clone = cluster.otherNode(than: home)
        switch kind {
        case "member": disks[clone] = disks[home]
        case "namesake", "late copy":
            clone = try join("clone", as: "origin", with: kind == "namesake" ? disks[home] : nil)
        default: break
        }
        try survey(seconds: 3)
        if kind == "late copy" { disks[clone] = disks[home] }
        cluster.agents.away = [home]
        if isRemoved { try remove(home) }
        if kind == "renamed" {
            clone = try join("clone", as: "new", with: disks[home])
        }
        #expect(try runners(db, after: 90) == [] && cluster.listed.contains("has other data on"))
        if kind != "member" {
            let disk = disks[clone]
            try remove(clone)
            if kind != "renamed" { _ = try join("again", as: "origin", with: disk) }
            #expect(try runners(db) == [])
        }
        let back = try join("back", as: "origin", with: disks[home])
        #expect(try runners(db) == [back])
    }

    @Test("a node that has left before it wrote its first mark needs no command")
    func unmarkedReturn() throws {
        let home = try join("home", as: "origin", with: VolumeSighting("data"))
        try cluster.report(disks[home], from: home)
        cluster.agents.away = [home]
        let db = try cluster.makeDatabase(label: "pinned")
        try cluster.pass(seconds: 2)
        #expect(
            cluster.state.volumes["data", home]?.stage == .exists
                && cluster.state.volumes.allUses.count == 1
        )
        try remove(home)
        let back = try join("back", as: "origin", with: disks[home])
        #expect(try runners(db) == [back])
    }

    @Test("a manager that is restored on the machine with the data needs no command")
    func restoredThere() throws {
        let (db, home) = try startDatabase()
        let manager = cluster.otherNode(than: home)
        cluster.agents.away = [home]
        let back = try join("back", as: "origin", with: disks[home])
        #expect(try runners(db, after: 60) == [back])
        try remove(home)
        try #require(cluster.state.volumes["data", back]?.aliveAfter != .zero)

        for log: UInt64 in [7, 8] {
            try cluster.apply(.setConsensus(ClusterIdentity(high: log, low: log, epoch: 0)))
        }
        cluster.agents.away.insert(back)
        disks[manager] = disks[back]
        try cluster.apply(.describeNode(manager, #require(cluster.state.node(back)?.description)))
        #expect(try runners(db, after: 90) == [manager])
    }

    @Test("no move replaces the data of a replica whose node has just joined again")
    func moveAfterReturn() throws {
        let (db, home) = try startDatabase()
        var spec = try #require(cluster.state.service(db)).spec
        spec.mode = .replicated(replicas: 2)
        try cluster.apply(
            .updateService(db, #require(cluster.state.service(db)).meta.version, spec)
        )
        #expect(Set(try runners(db)).count == 2)
        cluster.agents.away = [home]
        let back = try join("back", as: "origin", with: disks[home])
        try survey(seconds: 2)
        let slot = ServiceSlot(service: spec.annotations.name, slot: 2)
        let state = cluster.state
        let rejection = #expect(throws: Rejection.self) {
            try state.trying(VolumeChange(.begin, slot, node: back, id: 1))
        }
        #expect(rejection?.message.contains("has its own data in data on origin") == true)
    }

    @Test("a node that joins again before it counts as down needs no command")
    func quickReturn() throws {
        let (db, home) = try startDatabase()
        cluster.agents.away = [home]
        let back = try join("back", as: "origin", with: disks[home])
        #expect(try runners(db, after: 60) == [back] && cluster.listed == "")
    }

    @Test("a node that leaves before it has created a second volume needs no command either")
    func plannedVolume() throws {
        let (db, home) = try startDatabase()
        try cluster.update(db) { spec in
            spec.editContainer {
                ($0.image, $0.mounts) = ("db:stuck", $0.mounts + $0.mounts)
                ($0.mounts[1].source, $0.mounts[1].target) = ("dumps", "/dumps")
            }
        }
        try survey()
        #expect(cluster.state.volumes["dumps", home]?.stage == .planned)
        try remove(home)
        let back = try join("back", as: "origin", with: disks[home])
        try survey(seconds: 60)
        #expect(cluster.state.tasks(of: db).filter { $0.desired == .running }.map(\.node) == [back])
    }

    @Test("without any mark, a namesake may be another machine, so the operator chooses")
    func onlyPlannedVolume() throws {
        let home = try join("home", as: "origin", with: nil)
        let db = try cluster.makeDatabase(label: "pinned") { spec in
            spec.constrain("node.hostname==origin")
            spec.editContainer { $0.image = "db:stuck" }
        }
        try cluster.pass()
        try #require(cluster.state.volumes["data", home]?.stage == .planned)
        try remove(home)
        let back = try join("back", as: "origin", with: nil)
        #expect(try runners(db) == [] && cluster.problems(db).contains("move --no-copy db.1 NODE"))
        try cluster.change(.choose, to: back)
        try survey()
        #expect(cluster.state.tasks(of: db).filter { $0.desired == .running }.map(\.node) == [back])
    }

    @Test("a task with one of its volumes on a node that has left starts by the printed command")
    func scatteredAndGone() throws {
        let db = try cluster.makeDatabase(label: "pinned")
        let home = try cluster.nodes(db)[0]
        let other = try join("other", as: "other", with: nil)
        let dump = try cluster.makeDatabase("dump", label: "pinned") { spec in
            spec.constrain("node.hostname==other")
            spec.editContainer { ($0.mounts[0].source, $0.arguments) = ("dumps", ["dump"]) }
        }
        #expect(try cluster.nodes(dump) == [other])
        try remove(other)
        try cluster.update(db) { spec in
            spec.editContainer {
                $0.mounts += $0.mounts
                ($0.mounts[1].source, $0.mounts[1].target) = ("dumps", "/dumps")
            }
        }
        try cluster.pass(seconds: 40)
        #expect(
            cluster.problems(db).contains(
                "dumps on other before it left the swarm; bring them together with 'waggle volume move --no-copy db.1 NODE'"
            )
        )
        try cluster.change(.choose, to: home)
        let running = try cluster.runners(db, after: 40)
        #expect(running.map(\.node) == [home], "\(cluster.problems(db))")
        #expect(running.first?.volumes.map(\.name) == ["data", "dumps"], "\(cluster.problems(db))")
    }

    @Test(
        "data that joins later is listed until the operator chooses",
        arguments: ["single", "replicas", "global"],
        [false, true]
    )
    func late(shape: String, accepts: Bool) throws {
        let db = try cluster.makeDatabase(replicas: shape == "replicas" ? 2 : 1, label: "pinned") {
            guard shape == "global" else { return }
            $0.mode = .global
            $0.constrain("node.id==node-b")
        }
        try survey()
        #expect(cluster.listed == "")
        var disk = VolumeSighting("data")
        disk.mark = VolumeMark(data: 7)
        let late = try join("late", as: "late", with: disk)
        try survey()
        #expect(cluster.state.volumeProblems.count == 1 && cluster.listed.contains(" on late"))
        try cluster.change(accepts || shape == "global" ? .accept : .choose, to: late)
        #expect(try runners(db, after: 70).contains(late) == (!accepts && shape != "global"))
        #expect(cluster.listed == "")
    }

    @Test(
        "a pinned volume's first task waits ten minutes for a node that is away",
        arguments: [false, true],
        ["returns", "stays", "drained", "unpinned"]
    )
    func away(isDown: Bool, fate: String) throws {
        let node = try #require(NodeID("node-c"))
        disks[node] = VolumeSighting("data")
        if isDown {
            cluster.agents.away = [node]
        } else {
            try cluster.describe(node, problem: "no engine")
        }
        if fate == "drained" { try cluster.update(node) { $0.availability = .drain } }
        try survey(seconds: 60)
        let db = try cluster.makeDatabase(label: fate == "unpinned" ? nil : "pinned")
        if ["drained", "unpinned"].contains(fate) { return #expect(try runners(db).count == 1) }
        // Another writer must not create the volume meanwhile.
        try cluster.makeDatabase("seed") { $0.editContainer { $0.arguments = ["seed"] } }
        #expect(
            try runners(db) == []
                && cluster.problems(db).contains(
                    "node-c \(isDown ? "is down" : "cannot run tasks"), and may have"
                )
        )
        if fate == "stays" {
            // A change of the node does not prolong the wait.
            try cluster.update(node) { $0.annotations.labels["a"] = "b" }
            #expect(try runners(db, after: 480) == [] && runners(db, after: 70).count == 1)
            return
        }
        cluster.agents.away = []
        if isDown {
            var ready = Node.Status()
            ready.state = .ready
            try cluster.apply(.setNodeStatus(node, ready))
        }
        try cluster.describe(node)
        #expect(try runners(db) == [node])
    }
}
