import Base
import Raft
import Testing

@testable import SwarmCore

@Suite("The hold for nodes that are older than the previous release")
struct UpgradeHoldTests {
    private let older = RulesVersion(RulesVersion.floor.raw - 1)

    private func add(
        _ name: String,
        level: NodeLevel?,
        _ state: Node.State = .ready,
        to cluster: inout TestCluster
    ) throws -> NodeID {
        let id = try cluster.makeNode(name)
        var (status, description) = (Node.Status(), NodeDescription())
        status.state = state
        try cluster.apply(.setNodeStatus(id, status))
        guard let level else { return id }
        (description.hostname, description.engine) = (name, .init())
        description.level = level
        try cluster.apply(.describeNode(id, description))
        return id
    }

    @Test("only an outdated node that is connected holds the swarm, and never the one that asks")
    func nodes() throws {
        var cluster = try TestCluster()
        let level = NodeLevel(NodeLevel.floor.number - 1)
        _ = try add("previous", level: .floor, to: &cluster)
        _ = try add("undescribed", level: nil, to: &cluster)
        _ = try add("down", level: level, .down, to: &cluster)
        #expect(UpgradeHold(cluster.state, on: .none) == nil)
        let old = try add("old", level: level, to: &cluster)
        #expect(UpgradeHold(cluster.state, on: .none)?.complaint.fix == "upgrade Waggle on old")
        #expect(UpgradeHold(cluster.state, on: old) == nil)
        #expect(cluster.state.refusalToCall(old) == "upgrade Waggle on old first")
    }

    @Test("an outdated manager holds it also while it is down; it can be demoted and removed")
    func manager() throws {
        var cluster = try TestCluster(rules: older)
        let id = try cluster.makeManager("old", raftID: 1, rules: older)
        let hold = try #require(UpgradeHold(cluster.state, on: .none))
        #expect(hold.nodes == ["\(id)"])
        var (demoted, drained) = (NodeSpec(), NodeSpec())
        (demoted.desiredRole, drained.availability) = (.worker, .drain)
        let commands: [Command] = [
            .updateNode(id, .zero, demoted), .removeNode(id, isForced: true, blacklistUntil: .zero),
            .updateNode(id, .zero, drained), .removeService(.none), .setLostBuilds([]),
        ]
        #expect(
            commands.map { hold.admits($0, in: cluster.state) } == [
                true, true, false, false, false,
            ]
        )
    }

    @Test("under older rules the leader plans no task, and goes on once it has raised them")
    func leader() throws {
        var cluster = try TestCluster(rules: older)
        let manager = try cluster.makeManager("old", raftID: 1, rules: older)
        _ = try add("a", level: .current, to: &cluster)
        _ = try cluster.makeService("web")
        func plansTask() throws -> Bool {
            var leader = Leader(cluster.state, time: cluster.time, at: .zero, seed: 1)
            guard case .propose(let commands, _)? = leader.next() else { return false }
            for command in commands { _ = try cluster.run(command) }
            return !cluster.state.allTasks.isEmpty
        }
        for _ in 0..<3 { #expect(try !plansTask()) }
        try cluster.apply(
            .setManager(manager, ManagerStatus(raftID: RaftID(1), address: "old:2377"))
        )
        #expect(try !plansTask() && !cluster.state.hasOutdatedRules)
        #expect(try plansTask())
    }
}
