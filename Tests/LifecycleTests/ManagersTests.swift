import Base
import Node
import Raft
import Seeds
import Testing

@testable import SwarmCore

@Suite("Simulated swarms with several managers")
struct ManagersTests {
    private func world(
        _ seed: UInt64,
        managers: Int = 3,
        nodes: Int = 5,
        _ change: (inout SwarmPlan) -> Void = { _ in }
    ) -> SwarmWorld {
        var plan = SwarmPlan()
        plan.seed = seed
        plan.managers = managers
        plan.nodes = nodes
        change(&plan)
        return SwarmWorld(plan)
    }

    @Test("a swarm keeps its promises while its managers fail and change")
    func frequent() {
        let three = Seeds.of([1, 2, 3, 4, 5, 23] as [UInt64], atLeast: 6).map { world($0) }
        let five = Seeds.of([1, 2, 3, 4] as [UInt64], atLeast: 4).map {
            world($0, managers: 5, nodes: 8)
        }
        let figures = SwarmWorld.run(three + five)
        for fault in SwarmPlan.faults(managers: 3) { #expect(figures[fault.rawValue] ?? 0 > 0) }
        let names = [
            "leaders", "answered", "unanswered", "forwarded", "restored", "down", "left",
            "former addresses",
        ]
        for name in names { #expect(figures[name] ?? 0 > 0, "\(name)") }
    }

    @Test("a node that is promoted on a full disk votes only once its role is stored")
    func promotedOnFullDisk() throws {
        for seed: UInt64 in Seeds.of(1...3) {
            let world = world(seed) { $0.faultMilliseconds = 1 << 40 }
            world.begin()
            let place = try #require(world.machines.firstIndex { $0.role == .worker })
            let machine = world.machines[place]
            let id = try #require(machine.node)
            machine.disk.isFull = true
            world.submit([try #require(world.state.node(id)).update(role: .manager)])
            world.advance(milliseconds: 8_000)
            #expect(machine.daemon?.engine.failure?.cause.contains("no space left") == true)
            #expect(world.state.node(id)?.manager == nil)
            machine.disk.isFull = false
            world.advance(milliseconds: 8_000)
            #expect(machine.role == .manager && machine.daemon?.engine.failure == nil)
            let seat = try #require(world.state.node(id)?.manager?.raftID)

            // An earlier build has left the role of a worker beside the log.
            world.strike(.kill, place, for: 1_000)
            machine.folder.member?.role = .worker
            world.advance(milliseconds: 8_000)
            #expect(world.manager(on: place)?.member != nil)
            #expect(world.state.node(id)?.manager?.raftID == seat)
        }
    }

    @Test(
        "a node that is demoted and promoted while it is away becomes a manager",
        arguments: [SwarmFault.cut, .kill]
    )
    func promotedAgain(_ fault: SwarmFault) throws {
        let world = world(1, nodes: 4) { $0.faultMilliseconds = 1 << 40 }
        world.begin()
        let place = try #require(world.machines.firstIndex { $0.role == .worker })
        let id = try #require(world.machines[place].node)
        func set(_ role: NodeRole, for milliseconds: UInt64) throws {
            let leader = world.managers[try #require(world.leadingPlace)]
            world.submit([try #require(world.state.node(id)).update(role: role)], through: leader)
            world.advance(milliseconds: milliseconds)
        }
        let stages: [(SwarmMember) -> Bool] = [
            { $0.raft.membership.members.isEmpty }, { $0.raft.membership.isJoining($0.id) },
            { $0.raft.membership.isVoter($0.id) },
        ]
        for stage in stages {
            var isReached: Bool { world.managers[place].member.map(stage) ?? false }
            try set(.manager, for: 0)
            for _ in 0..<10_000 where !isReached { world.advance(milliseconds: 1) }
            try #require(isReached)
            world.strike(fault, place, for: 20_000)
            try set(.worker, for: 17_000)
            try #require(world.state.node(id)?.role == .worker)
            try set(.manager, for: 30_000)
            let seat = try #require(world.state.node(id)?.manager?.raftID)
            #expect(world.managers[place].member?.raft.membership.isVoter(seat) == true)
            try set(.worker, for: 5_000)
        }
        world.expectSound()
    }

    @Test("no request takes effect twice when a new leader's calendar is hours ahead")
    func clocks() {
        // The first one found a bug once.
        let figures = SwarmWorld.run(
            Seeds.of([13, 8, 3, 1, 2, 4, 5, 6, 12] as [UInt64], atLeast: 7).map {
                world($0) {
                    $0.faultMilliseconds = 40_000
                    $0.seconds = 600
                }
            }
        )
        #expect(figures["takeovers"] ?? 0 > 0)
    }

    @Test("a change of the leader restarts no task, and requests are answered again within 4 s")
    func leaders() throws {
        for seed: UInt64 in Seeds.of(1...3) {
            // Without further faults in this time.
            let world = world(seed, managers: 5, nodes: 5) { $0.faultMilliseconds = 1 << 40 }
            world.begin()
            let before = world.containerCount
            for fault in [SwarmFault.kill, .cut, .mute, .kill] {
                world.strike(fault, try #require(world.leadingPlace), for: 8_000)
                world.advance(milliseconds: 4_000)
                let answered = world.figures["answered"] ?? 0
                world.advance(milliseconds: 2_000)
                #expect(world.figures["answered"] ?? 0 > answered)
                world.advance(milliseconds: 4_000)
            }
            world.recover()
            world.expectSound()
            #expect(world.figures["leaders"] == 5)
            #expect(world.containerCount == before && world.figures["down"] == nil)
        }
    }

    @Test("nodes read each other's gossip while each new leader replaces their old keys")
    func keys() throws {
        for seed: UInt64 in Seeds.of(1...3) {
            let world = world(seed, managers: 3, nodes: 5) {
                $0.faultMilliseconds = 1 << 40
            }
            world.begin()
            for count in 1...4 {
                world.skipToRotation()
                world.strike(.kill, try #require(world.leadingPlace), for: 2_000)
                #expect(world.figures["rotations", default: 0] == count - 1)
                for _ in 0..<1_400 where world.figures["rotations"] != count {
                    world.advance(milliseconds: 50)
                }
                #expect(world.figures["rotations"] == count)
            }
            world.recover()
            world.expectSound()
        }
    }

    @Test("a leader whose calendar is years ahead does not move the swarm's time")
    func wrongCalendar() throws {
        for seed: UInt64 in Seeds.of(1...3) {
            let world = world(seed, nodes: 3) { $0.faultMilliseconds = 1 << 40 }
            world.begin()
            world.machines[1].clockError += 10 * 365 * 86_400 * 1_000_000_000
            for _ in 0..<30 where world.leadingPlace != 1 {
                world.strike(.kill, try #require(world.leadingPlace), for: 3_000)
                world.advance(milliseconds: 8_000)
            }
            try #require(world.leadingPlace == 1)
            world.advance(milliseconds: 10_000)
            world.expectSound()
            // The other calendars differ by up to a day.
            #expect(world.state.newestTime < world.time(of: world.machines[0]).advanced(by: 86_400))
        }
    }

    @Test(
        "an outdated manager holds the swarm, an outdated worker only users, and containers run on"
    )
    func upgrade() throws {
        for seed: UInt64 in Seeds.of(1...3) {
            let world = world(seed, nodes: 4) {
                $0.faultMilliseconds = 1 << 40
                $0.isUpgrade = true
            }
            world.begin()
            func running() -> [[TaskID]] { world.machines.map { $0.engine.running.sorted() } }
            func held() -> [String]? { UpgradeHold(world.state, on: .none)?.nodes }
            let before = running()
            // One goes back before the last has it.
            for (place, isNewest) in [(0, true), (1, true), (0, false), (2, true), (0, true)] {
                #expect(!world.hasNewestRules)
                world.install(isNewest: isNewest, on: place)
                world.advance(milliseconds: 10_000)
            }
            #expect(world.hasNewestRules && running() == before && held() == ["node-4"])
            let task = try #require(before[0].first.flatMap(world.state.task))
            world.machines[0].engine.complete(task)
            world.postEvents(of: 0)
            world.advance(milliseconds: 60_000)
            #expect(running().joined().count == before.joined().count && held() == ["node-4"])
            #expect(!running()[0].contains(task.id) && Set(running()[3]).isSuperset(of: before[3]))
            world.recover()
            world.expectSound()
            #expect(held() == nil)
        }
    }

    @Test("the same seed gives the same run")
    func deterministic() {
        let transcripts = ([3, 3, 4] as [UInt64]).map { seed in
            let world = world(seed)
            world.run()
            return world.transcript
        }
        #expect(transcripts[0] == transcripts[1])
        #expect(transcripts[0] != transcripts[2])
    }
}
