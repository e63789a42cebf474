import Base
import Names
import Overlay
import SwarmCore
import Testing

@testable import Node

@Suite("The upkeep of a node's networks")
struct NetworkUpkeepTests {
    private struct Bench {
        var upkeep = NetworkUpkeep(nil, runsTasks: true)
        var orders = NodeOrders()
        var now = Moment.zero

        init() {
            orders.assignment = Assignment()
            upkeep.noteOrders()
            upkeep.noteTunnel(mtu: nil)
            for _ in 0..<3 { finish(jobs()) }
        }

        mutating func handle(_ input: NetworkUpkeep.Input) { _ = upkeep.handle(input, at: now) }
        mutating func jobs() -> [NetworkUpkeep.Job] { upkeep.jobs(orders, at: now) }
        mutating func finish(_ jobs: [NetworkUpkeep.Job]) {
            for job in jobs { handle(.ended(job, .success(nil))) }
        }
    }

    private func backends(_ basis: NetworkBackends.Basis) -> NetworkUpkeep.Input {
        var shop = NetworkBackends(basis: basis)
        if basis == .table { shop.services[IPv4Address(10, 0, 0, 2)] = [IPv4Address(10, 0, 0, 3)] }
        return .backends(["shop": shop, "slow": NetworkBackends(basis: .unknown)])
    }

    @Test("a container starts as soon as the kernel has the services of its own networks")
    func admits() throws {
        var bench = Bench()
        let task = try #require(TaskID("task"))
        bench.handle(backends(.own))
        bench.handle(.starting(task, networks: ["shop"]))
        var jobs = bench.jobs()
        #expect(!jobs.contains(.admit(task)))
        bench.finish(jobs)
        bench.handle(backends(.table))
        jobs = bench.jobs()
        guard case .update(let plan)? = jobs.first, jobs.count == 1 else {
            Issue.record("\(jobs)")
            return
        }
        #expect(plan.balance?.unknown.map { "\($0)" } == ["slow"])
        bench.finish(jobs)
        #expect(bench.jobs() == [.admit(task)])
    }

    @Test("a container whose network's table does not come starts after two seconds")
    func limit() throws {
        var bench = Bench()
        let task = try #require(TaskID("task"))
        bench.handle(backends(.table))
        bench.handle(.starting(task, networks: ["shop", "slow"]))
        bench.finish(bench.jobs())
        bench.now = Moment.zero.advanced(milliseconds: 1_999)
        #expect(bench.jobs() == [])
        bench.now = bench.upkeep.nextWake
        #expect(bench.now.milliseconds(since: .zero) == 2_000 && bench.jobs() == [.admit(task)])
    }

    @Test("an address that comes late, or another MTU, starts a repair at once")
    func tunnel() {
        var bench = Bench()
        for (mtu, isRepaired) in [(nil, false), (1500, true), (1500, false), (1280, true)] {
            bench.upkeep.noteTunnel(mtu: mtu)
            let jobs = bench.jobs()
            #expect(jobs == (isRepaired ? [.repair(isWhole: true)] : []))
            bench.finish(jobs)
        }
    }
}
