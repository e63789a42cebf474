import Base
import ModelSwarm
import Testing

@testable import SwarmCore

@Suite("A project's history")
struct ProjectHistoryTests {
    private static func deployed() throws -> LedCluster {
        var cluster = try LedCluster(nodes: ["a"])
        _ = try cluster.makeService("shop_web") {
            $0.annotations.labels = [ServiceLabel.stack: "shop", ServiceLabel.projectNode: "a"]
        }
        try cluster.run(for: .seconds(10))
        return cluster
    }

    private static func history(_ state: ClusterState) -> ProjectHistory {
        ProjectHistory(of: "shop", in: state)
    }

    private func store(_ data: [UInt8], in cluster: inout LedCluster) throws {
        var ids = IDGenerator(seed: cluster.state.applied.raw)
        let time = cluster.state.newestTime.advanced(by: 10)
        for command in Self.history(cluster.state).commands(toStore: data, &ids, at: time) {
            try cluster.apply(command)
        }
    }

    @Test("a release larger than a secret is stored whole, and an equal one only once")
    func large() throws {
        var cluster = try Self.deployed()
        let data = (0..<900_000).map { UInt8(truncatingIfNeeded: $0 / 7) }
        for _ in 0..<2 { try store(data, in: &cluster) }
        let releases = Self.history(cluster.state).releases
        #expect(releases.count == 1 && releases[0].hasWorked && releases[0].data == data)
        for command in Self.history(cluster.state).removals { try cluster.apply(command) }
        #expect(cluster.state.allSecrets.isEmpty)
    }

    @Test("a deploy from another folder deletes it")
    func takeOver() throws {
        var cluster = try Self.deployed()
        try store([1], in: &cluster)
        var service = try #require(cluster.state.service(named: "shop_web"))
        service.spec.annotations.labels[ServiceLabel.projectFolder] = "/elsewhere"
        try cluster.apply(.updateService(service.id, service.meta.version, service.spec))
        #expect(Self.history(cluster.state).releases.isEmpty)
        let end = DeployEnd(services: ["shop_web"], since: 0)
        for command in cluster.state.commands(toFinish: end) { try cluster.apply(command) }
        #expect(cluster.state.allSecrets.isEmpty)
    }

    @Test("a rollback whose network is gone changes nothing")
    func refused() throws {
        var cluster = try Self.deployed()
        try store([1], in: &cluster)
        var spec = try #require(cluster.state.service(named: "shop_web")).spec
        spec.task.networks = [NetworkAttachmentConfig(target: "gone")]
        let release = try #require(Self.history(cluster.state).lastWorking)
        var ids = IDGenerator(seed: 1)
        let rollback = ProjectRollback(to: release, [spec], in: cluster.state, &ids)
        #expect(
            rollback.commands.isEmpty
                && rollback.status.obstacles == ["service web: network gone not found"]
        )
    }
}
