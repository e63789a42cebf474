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
        return .destinations(nil, ["shop": shop, "slow": NetworkBackends(basis: .unknown)])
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
        guard case .steer(let plan)? = jobs.first, jobs.count == 1 else {
            Issue.record("\(jobs)")
            return
        }
        #expect(plan.unknown.map { "\($0)" } == ["slow"])
        bench.finish(jobs)
        #expect(bench.jobs() == [.admit(task)])
    }

    @Test("a container whose network's table does not come starts after four seconds")
    func limit() throws {
        var bench = Bench()
        let task = try #require(TaskID("task"))
        bench.handle(backends(.table))
        bench.handle(.starting(task, networks: ["shop", "slow"]))
        bench.finish(bench.jobs())
        bench.now = Moment.zero.advanced(milliseconds: 3_999)
        #expect(bench.jobs() == [])
        bench.now = bench.upkeep.nextWake
        #expect(bench.now.milliseconds(since: .zero) == 4_000 && bench.jobs() == [.admit(task)])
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

    @Test("backends pass a slow update, and count only once they are in effect")
    func lagging() throws {
        var bench = Bench()
        let task = try #require(TaskID("task"))
        bench.upkeep.noteOrders()
        #expect(bench.jobs().count == 1)
        bench.handle(backends(.table))
        bench.handle(.starting(task, networks: ["shop"]))
        let jobs = bench.jobs()
        bench.handle(.problems([], lagging: [try #require(OverlayID("shop"))]))
        bench.finish(jobs)
        #expect(jobs.count == 1 && bench.jobs() == [])
        bench.handle(.problems([], lagging: []))
        #expect(bench.jobs() == [.admit(task)])
    }

    @Test("a silent node is spared until it is down, or for two minutes if nobody can say")
    func silence() {
        var silent = SilentNodes()
        func isSpared(
            _ presence: NodePeer.Presence,
            _ seconds: UInt64,
            hasLeader: Bool = true
        ) -> Bool {
            var (peer, change, assignment) = (
                NodePeer(address: "192.0.2.2"), AssignmentChange(), Assignment()
            )
            (peer.name, peer.presence) = ("b", presence)
            change.peers = [peer]
            assignment.apply(change)
            let now = Moment.zero.advanced(milliseconds: 1_000 * seconds)
            _ = silent.note(hasLeader: hasLeader, at: now)
            return !silent.spared(in: assignment, at: now).isEmpty
        }
        let node = IPAddress.v4(IPv4Address(192, 0, 2, 2))
        silent.note(heard: [node])
        #expect(isSpared(.up, 0) && !isSpared(.up, 10))
        // It is back, with a part of its entries, before the next job begins.
        silent.note(heard: [])
        silent.note(heard: [node])
        #expect(isSpared(.up, 50) && !isSpared(.up, 60))
        silent.note(heard: [])
        #expect(isSpared(.up, 100) && isSpared(.unknown, 219) && !isSpared(.unknown, 220))
        #expect(isSpared(.up, 1_000) && isSpared(.up, 1_000, hasLeader: false))
        #expect(isSpared(.up, 1_119, hasLeader: false) && !isSpared(.up, 1_120, hasLeader: false))
        #expect(!isSpared(.down, 1_121))
    }
}
