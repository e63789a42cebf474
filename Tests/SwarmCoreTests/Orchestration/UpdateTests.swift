import Base
import SwarmCore
import Testing

@Suite("Service updates")
struct UpdateTests {
    private let web = ServiceID("svc-web") ?? .none

    /// Returns a cluster with a service of `replicas` tasks that ran `app:1` and was updated to
    /// another image.
    private func updated(
        to image: String,
        replicas: UInt64 = 4,
        isForgetful: Bool = false,
        _ change: (inout ServiceSpec) -> Void = { _ in }
    ) throws -> LedCluster {
        var cluster = try LedCluster(nodes: ["a", "b", "c"])
        cluster.isForgetful = isForgetful
        let web = try cluster.makeService("web") {
            $0.mode = .replicated(replicas: replicas)
            $0.task.runtime = .container(image: "app:1")
            change(&$0)
        }
        try cluster.run(for: .seconds(1))
        #expect(cluster.state.images(of: web) == ["app:1": Int(replicas)])
        try cluster.update(web) { $0.task.runtime = .container(image: image) }
        return cluster
    }

    @Test(
        "slots are updated one by one, and each old task runs until the new one is ready",
        arguments: [UpdateConfig.Order.stopFirst, .startFirst]
    )
    func order(order: UpdateConfig.Order) throws {
        var cluster = try updated(to: "app:slow-3") {
            $0.update = UpdateConfig()
            $0.update?.parallelism = 1
            $0.update?.order = order
        }
        var least = 4
        var most = 4
        try cluster.run(for: .seconds(25)) { state in
            let count = state.tasks(of: web).filter { $0.observed == .running }.count
            least = min(least, count)
            most = max(most, count)
        }
        #expect(least == (order == .stopFirst ? 3 : 4))
        #expect(most == (order == .stopFirst ? 4 : 5))
        #expect(cluster.state.images(of: web) == ["app:slow-3": 4])
        #expect(cluster.state.service(web)?.updateStatus?.state == .completed)
    }

    @Test(
        "the tasks stay spread over many updates",
        arguments: [UpdateConfig.Order.stopFirst, .startFirst],
        [1, 2] as [UInt64]
    )
    func spread(order: UpdateConfig.Order, parallelism: UInt64) throws {
        var cluster = try LedCluster(nodes: ["a", "b", "c"])
        let web = try cluster.makeService("web") {
            $0.mode = .replicated(replicas: 3)
            $0.task.runtime = .container(image: "app:1")
            $0.update = UpdateConfig()
            $0.update?.parallelism = parallelism
            $0.update?.order = order
        }
        for _ in 0..<10 {
            try cluster.run(for: .seconds(10))
            #expect(Set(cluster.running(web)).count == 3)
            try cluster.update(web) { $0.task.forceUpdate += 1 }
        }
    }

    @Test("an update respects its parallelism and its delay")
    func pace() throws {
        var cluster = try updated(to: "app:2", replicas: 6) {
            $0.update = UpdateConfig()
            $0.update?.parallelism = 2
            $0.update?.delay = .seconds(10)
        }
        for done in [2, 4, 6] {
            try cluster.run(for: .seconds(5))
            #expect(cluster.state.images(of: web)["app:2"] == done)
            try cluster.run(for: .seconds(5.7))
        }
        #expect(cluster.state.service(web)?.updateStatus?.state == .completed)
    }

    @Test(
        "an image that cannot start pauses the update and stops no old task",
        arguments: [false, true]
    )
    func paused(isForgetful: Bool) throws {
        var cluster = try updated(to: "app:reject", isForgetful: isForgetful)
        try cluster.run(for: .seconds(30))
        #expect(cluster.state.images(of: web) == ["app:1": 4])
        let service = try #require(cluster.state.service(web))
        #expect(service.updateStatus?.state == .paused)
        #expect(service.updateStatus?.message.contains("failed or exited early") == true)
        #expect(service.reason?.code == .updateWaits)
        let count = cluster.proposed.count
        try cluster.run(for: .seconds(600), step: .seconds(1))
        #expect(cluster.proposed.count == count)
    }

    @Test(
        "a task that fails in the monitor period causes a single rollback",
        arguments: [false, true]
    )
    func rolledBack(isForgetful: Bool) throws {
        var cluster = try updated(to: "app:crash-2", isForgetful: isForgetful) {
            $0.update = UpdateConfig()
            $0.update?.parallelism = 2
            $0.update?.failureAction = .rollback
        }
        try cluster.run(for: .seconds(30))
        #expect(cluster.state.images(of: web) == ["app:1": 4])
        let service = try #require(cluster.state.service(web))
        #expect(service.updateStatus?.state == .rollbackCompleted)
        #expect(service.previousSpec == nil)
    }

    @Test("a failed rollback is paused, not rolled back")
    func failedRollback() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let web = try cluster.makeService("web") {
            $0.task.runtime = .container(image: "app:crash-3")
            $0.update = UpdateConfig()
            $0.update?.failureAction = .rollback
            $0.rollback = UpdateConfig()
            $0.rollback?.failureAction = .rollback
        }
        try cluster.run(for: .seconds(1))
        try cluster.update(web) { $0.task.runtime = .container(image: "app:crash-1") }
        try cluster.run(for: .seconds(60))
        #expect(cluster.state.service(web)?.updateStatus?.state == .rollbackPaused)
        let reverts = cluster.proposed.filter { if case .revertUpdate = $0 { true } else { false } }
        #expect(reverts.count == 1)
    }

    @Test("an update tolerates failures up to its ratio, or all of them with `proceed`")
    func ratio() throws {
        for (ratio, action, state) in [
            (0.5, .pause, .completed), (0.2, .pause, .paused), (0, .proceed, .completed),
        ] as [(Float, UpdateConfig.FailureAction, UpdateStatus.State)] {
            var cluster = try updated(to: "app:2") {
                $0.update = UpdateConfig()
                $0.update?.parallelism = 1
                $0.update?.failureRatioMax = ratio
                $0.update?.failureAction = action
            }
            // Two of four slots fail, each when its first new task starts.
            cluster.agents.failsFirst = [1, 2]
            try cluster.run(for: .seconds(60))
            #expect(cluster.state.service(web)?.updateStatus?.state == state, "\(ratio) \(action)")
            if state == .completed { #expect(cluster.state.images(of: web) == ["app:2": 4]) }
        }
    }

    @Test("a task that never gets ready pauses the update after ten minutes")
    func stuck() throws {
        var cluster = try updated(to: "app:stuck")
        try cluster.run(for: .seconds(595), step: .seconds(1))
        #expect(cluster.state.service(web)?.updateStatus?.state == .updating)
        try cluster.run(for: .seconds(10), step: .seconds(1))
        #expect(cluster.state.service(web)?.updateStatus?.state == .paused)
        #expect(cluster.state.images(of: web) == ["app:1": 4])
        #expect(cluster.state.tasks(of: web).filter { $0.isLive }.count == 4)
    }

    @Test(
        "an update that is stuck while the service is scaled still ends",
        arguments: [(4, 3), (1, 2)] as [(UInt64, UInt64)]
    )
    func scaledWhileStuck(before: UInt64, after: UInt64) throws {
        var cluster = try updated(to: "app:stuck", replicas: before)
        try cluster.run(for: .seconds(1))
        try cluster.update(web) { $0.mode = .replicated(replicas: after) }
        try cluster.run(for: .seconds(595), step: .seconds(1))
        #expect(cluster.state.service(web)?.updateStatus?.state == .updating)
        // No other slot is updated beside the one that is stuck.
        #expect(cluster.state.images(of: web) == ["app:1": Int(min(before, after))])
        #expect(cluster.state.tasks(of: web).filter { $0.isLive }.count == Int(after) + 1)
        try cluster.run(for: .seconds(10), step: .seconds(1))
        #expect(cluster.state.service(web)?.updateStatus?.state == .paused)
    }

    @Test("a successor that had to move before it ran does not count as updated")
    func moved() throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let web = try cluster.makeService("web") {
            $0.task.runtime = .container(image: "app:1")
            $0.update = UpdateConfig()
            $0.update?.order = .startFirst
        }
        try cluster.run(for: .seconds(1))
        try cluster.update(web) { $0.task.runtime = .container(image: "app:stuck") }
        try cluster.run(for: .seconds(1))
        let new = try #require(cluster.state.tasks(of: web).last { $0.observed == .preparing })
        try cluster.update(try #require(new.node)) { $0.availability = .drain }
        try cluster.run(for: .seconds(590), step: .seconds(1))
        #expect(cluster.state.service(web)?.updateStatus?.state == .updating)
        try cluster.run(for: .seconds(30), step: .seconds(1))
        #expect(cluster.state.service(web)?.updateStatus?.state == .paused)
        #expect(cluster.state.images(of: web) == ["app:1": 1])
        #expect(cluster.state.tasks(of: web).filter { $0.isLive }.count == 1)
    }

    @Test("the old task stops first if there is no address for both")
    func room() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let network = try #require(NetworkID("net"))
        var spec = NetworkSpec(name: "net")
        spec.ipam = IPAMOptions()
        // 8 addresses: network, broadcast, the gateway, the service's, the node's, three tasks'.
        spec.ipam?.configs = [IPAMConfig(subnet: "10.9.0.0/29")]
        try cluster.apply(.createNetwork(network, spec))
        let web = try cluster.makeService("web") {
            $0.mode = .replicated(replicas: 3)
            $0.task.networks = [NetworkAttachmentConfig(target: "net")]
        }
        try cluster.run(for: .seconds(2))
        #expect(cluster.running(web).count == 3)
        try cluster.update(web) { $0.task.forceUpdate += 1 }
        // Without another free address, a released one cools down for 10 s instead of a minute.
        try cluster.run(for: .seconds(75), step: .seconds(1))
        #expect(cluster.state.service(web)?.updateStatus?.state == .completed)
        #expect(cluster.running(web).count == 3)
    }

    @Test("tasks that had no node before an update neither block it nor take its room")
    func waiting() throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let web = try cluster.makeService("web") {
            $0.mode = .replicated(replicas: 7)
            $0.task.runtime = .container(image: "app:1")
            $0.task.placement = Placement()
            $0.task.placement?.replicasMax = 2
        }
        try cluster.run(for: .seconds(2))
        #expect(cluster.running(web).count == 4)
        try cluster.update(web) { $0.task.runtime = .container(image: "app:2") }
        try cluster.run(for: .seconds(30))
        #expect(cluster.state.service(web)?.updateStatus?.state == .completed)
        #expect(cluster.state.images(of: web) == ["app:2": 4])
        #expect(cluster.state.tasks(of: web).filter(\.isLive).count == 7)
    }

    @Test(
        "an update that helps some tasks is not rolled back because of others that never had room"
    )
    func repaired() throws {
        var cluster = try LedCluster(nodes: ["a"])
        let web = try cluster.makeService("web") {
            $0.mode = .replicated(replicas: 4)
            $0.task.runtime = .container(image: "app:reject")
            $0.task.placement = Placement()
            $0.task.placement?.replicasMax = 2
            $0.update = UpdateConfig()
            $0.update?.failureAction = .rollback
        }
        // Each task was on the node once, and none of them ran.
        try cluster.run(for: .seconds(60))
        #expect(cluster.running(web).isEmpty)
        try cluster.update(web) { $0.task.runtime = .container(image: "app:1") }
        try cluster.run(for: .seconds(1300), step: .seconds(1))
        #expect(cluster.state.service(web)?.updateStatus?.state == .completed)
        #expect(cluster.state.images(of: web) == ["app:1": 2])
    }

    @Test("the new task takes over a host port from the old one", arguments: [false, true])
    func hostPort(isGlobal: Bool) throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let web = try cluster.makeService("web") {
            $0.mode = isGlobal ? .global : .replicated(replicas: 2)
            $0.endpoint = EndpointSpec()
            $0.endpoint?.ports = [PortConfig(target: 80, published: 80, mode: .host)]
        }
        try cluster.run(for: .seconds(2))
        #expect(cluster.running(web) == ["node-a", "node-b"])
        try cluster.update(web) { $0.task.runtime = .container(image: "app:2") }
        try cluster.run(for: .seconds(20))
        #expect(cluster.running(web) == ["node-a", "node-b"])
        #expect(cluster.state.images(of: web) == ["app:2": 2])
        #expect(cluster.state.service(web)?.updateStatus?.state == .completed)
    }

    @Test(
        "a start-first update of tasks that exclude each other completes, and never has fewer",
        arguments: ["port", "global port", "maximum"]
    )
    func startFirstWithoutRoom(kind: String) throws {
        var cluster = try LedCluster(nodes: ["a", "b"])
        let web = try cluster.makeService("web") {
            $0.mode = kind == "global port" ? .global : .replicated(replicas: 2)
            $0.update = UpdateConfig()
            $0.update?.order = .startFirst
            $0.task.placement = Placement()
            $0.endpoint = EndpointSpec()
            if kind == "maximum" {
                $0.task.placement?.replicasMax = 1
            } else {
                $0.endpoint?.ports = [PortConfig(target: 80, published: 80, mode: .host)]
            }
        }
        try cluster.run(for: .seconds(2))
        try cluster.update(web) { $0.task.runtime = .container(image: "app:2") }
        try cluster.run(for: .seconds(20)) { state in
            let running = state.tasks(of: web).filter { $0.observed == .running }
            #expect(Set(running.filter { $0.desired == .running }.map(\.node)).count == 2)
        }
        #expect(cluster.running(web) == ["node-a", "node-b"])
        #expect(cluster.state.images(of: web) == ["app:2": 2])
        #expect(cluster.state.service(web)?.updateStatus?.state == .completed)
    }

    @Test("an update during another one continues to the newest spec")
    func overtaken() throws {
        var cluster = try updated(to: "app:2")
        try cluster.run(for: .seconds(1))
        try cluster.update(web) { $0.task.runtime = .container(image: "app:3") }
        try cluster.run(for: .seconds(20))
        #expect(cluster.state.images(of: web) == ["app:3": 4])
        #expect(cluster.state.service(web)?.updateStatus?.state == .completed)
    }
}

extension ClusterState {
    /// The number of running tasks of a service for each image.
    func images(of service: ServiceID) -> [String: Int] {
        var images: [String: Int] = [:]
        for task in tasks(of: service) where task.observed == .running {
            images[task.template.value.spec.container?.image ?? "", default: 0] += 1
        }
        return images
    }
}
