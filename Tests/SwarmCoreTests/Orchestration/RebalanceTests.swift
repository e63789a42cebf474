import Base
import ModelSwarm
import Testing

@testable import SwarmCore

@Suite("A rebalance of small services")
struct RebalanceTests {
    @Test(
        "a returned node gets its share, by the moves that were printed",
        arguments: [1, 2] as [UInt64]
    )
    func returned(replicas: UInt64) throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let ids = try (1...6).map { number in
            try cluster.makeService("web\(number)") { $0.mode = .replicated(replicas: replicas) }
        }
        try cluster.run(for: .seconds(2))
        try cluster.addNode("c")
        try cluster.run(for: .seconds(30))
        let services = cluster.state.allServices
        #expect(services.allSatisfy { Rebalance.includes($0) == (replicas > 1) })
        let forecast = Rebalance.forecast(for: services, in: cluster.state)
        for id in ids { try cluster.apply(.rebalance(id, isWanted: true)) }
        try cluster.run(for: .seconds(60))

        let nodes = ids.map { cluster.running($0) }
        #expect(nodes.allSatisfy { Set($0).count == replicas })
        for name in ["node-a", "node-b", "node-c"] {
            #expect(nodes.joined().count { $0 == name } == 2 * replicas, "\(nodes)")
        }
        #expect(cluster.state.allTasks.count { $0.cause == .rebalanced } == forecast.count)
        #expect(cluster.state.allServices.allSatisfy { $0.rebalancesSince == nil })
        #expect(Rebalance.forecast(for: services, in: cluster.state) == [])
    }
}
