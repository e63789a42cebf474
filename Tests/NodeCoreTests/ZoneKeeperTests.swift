import Base
import Gossip
import ModelSwarm
import Names
import Node
import Overlay
import Seeds
import SwarmCore
import Testing
import VirtualGossip

/// The zone of node 0 over real gossip in virtual time; the test says when there is a leader.
private struct ZoneWorld {
    static let open = PortNote.only([NodePort(.tcp, 8080)], taken: [])

    var gossip: VirtualCluster
    var keeper: ZoneKeeper
    let settings: ZoneSettings
    let (own, before, state): (NodeID, ClusterState, ClusterState)
    var stops: [Int: Moment] = [:]
    /// The nodes in the answer for `web`; nil while the address is closed.
    private(set) var listed: [Int]?
    private var told: ([ZoneMember], Bool) = ([], false)
    private var runs: UInt32 = 0

    init(nodes count: Int) throws {
        var swarm = try ZoneTests().swarm((0..<count).map { "n\($0)" })
        before = swarm.state
        try ZoneTests().publish("web", 8080, in: &swarm)
        (own, state) = (try swarm.id("n0"), swarm.state)
        settings = ZoneSettings(zone: try DomainName("z.test"), listen: nil, rateLimit: 0)
        (gossip, keeper) = (VirtualCluster(count), ZoneKeeper(settings))
        for node in 0..<count { announce(Self.open, on: node) }
        lead(true)
        run(2_000)
    }

    static func address(_ node: Int) -> IPAddress { .v4(IPv4Address(10, 77, 0, UInt8(node + 1))) }

    mutating func announce(_ ports: PortNote, on node: Int) {
        gossip.handle(node, .update(meta: GossipNote(ports: ports).bytes))
    }

    mutating func lead(_ hasLeader: Bool, isBehind: Bool = false) {
        let manager = ZoneKeeper.Manager(
            node: own,
            address: Self.address(0),
            state: isBehind ? before : state,
            hasLeader: hasLeader
        )
        keeper.handle(.manager(manager), at: gossip.now)
    }

    mutating func start(_ node: Int, as ports: PortNote) {
        runs += 1_000
        gossip.nodes[node] = .init(
            VirtualCluster.engine(node, rules: .lan, incarnation: runs, at: gossip.now)
        )
        announce(ports, on: node)
        gossip.handle(
            node,
            .join(gossip.nodes.indices.map { .address(VirtualCluster.address($0)) })
        )
        stops[node] = nil
        if node == 0 { (keeper, listed, told) = (ZoneKeeper(settings), nil, ([], false)) }
    }

    mutating func run(_ milliseconds: Int, each check: (ZoneWorld) -> Void = { _ in }) {
        for _ in 0..<milliseconds / 100 {
            gossip.run(milliseconds: 100)
            let members = gossip.nodes.indices.compactMap { node in
                gossip.nodes[0].table[VirtualCluster.name(node)].map { member in
                    var run = ZoneMember(
                        address: Self.address(node),
                        boot: 0,
                        note: GossipNote(member.alive.meta[...])
                    )
                    run.isGone = !member.isPresent || member.isDegraded
                    (run.suspectedAt, run.stoppedAt) = (
                        member.state == .suspect ? member.since : nil, stops[node]
                    )
                    return run
                }
            }
            if case let new = (members, gossip.nodes[0].isIsolated), new != told {
                told = new
                keeper.handle(.members(members, isIsolated: new.1), at: gossip.now)
            }
            keeper.wakeIfDue(at: gossip.now)
            while let output = keeper.next() {
                guard case .serve(let answers) = output else {
                    keeper.handle(.confirmed(state.applied), at: gossip.now)
                    continue
                }
                let data = answers.map {
                    $0.records.first { "\($0.key)" == "web.z.test" }?.value.first?.data ?? []
                }
                listed = data.map { all in
                    gossip.nodes.indices.filter { all.contains(RecordData(Self.address($0))) }
                }
                keeper.handle(.served(failure: nil), at: gossip.now)
            }
            check(self)
        }
    }
}

@Suite("The zone through faults")
struct ZoneKeeperTests {
    private enum Fault: CaseIterable {
        case port, power, stop, restart, manager, minority, majority
    }

    @Test(
        "it follows each fault in time, and denies nothing that it does not know",
        arguments: Seeds.of(UInt64(1)...60, atLeast: 2)
    )
    func faults(seed: UInt64) throws {
        var dice = SeededGenerator(seed: seed)
        let all = Array(0..<3 + Int(seed % 5))
        var world = try ZoneWorld(nodes: all.count)
        for fault in Fault.allCases.shuffled(using: &dice) {
            world.run(Int(dice.below(1_000)))
            let node = 1 + Int(dice.below(UInt32(all.count - 1)))
            let others = all.filter { $0 != node }
            switch fault {
            case .port:
                world.announce(.only([], taken: [NodePort(.tcp, 8080)]), on: node)
                world.run(5_000)
                #expect(world.listed == others)
            case .manager:
                world.start(0, as: ZoneWorld.open)
                world.lead(true, isBehind: true)
                world.run(Int(dice.below(8_000))) { #expect($0.listed == nil) }
                world.lead(true)
                world.run(500) { #expect($0.listed ?? all == all) }
                fallthrough
            case .power:
                world.gossip.crash(node)
                world.run(5_000)
                #expect(world.listed == others)
                world.start(node, as: .starting)
                world.run(1_000) { #expect($0.listed == others) }
                world.announce(.booting, on: node)
                world.run(3_000) { #expect($0.listed == others) }
            case .stop, .restart:
                world.stops[node] = world.gossip.now
                world.gossip.crash(node)
                world.run(fault == .stop ? 29_900 : Int(dice.below(29_000))) {
                    #expect($0.listed == all)
                }
                if fault == .stop { world.run(300) }
                world.start(node, as: .starting)
                world.run(3_000) { #expect($0.listed == (fault == .stop ? others : all)) }
            case .minority:
                let side = 1 + Int(dice.below(UInt32((all.count - 1) / 2)))
                world.gossip.passes = { from, to, _ in (from < side) == (to < side) }
                world.run(Int(dice.below(2_000)))
                world.lead(false)
                world.run(8_000)
                world.run(50_000) {
                    #expect($0.listed?.last ?? 0 >= side && $0.keeper.answers?.isComplete == false)
                }
                #expect(world.listed == all)
                if dice.below(2) == 0 { break }
                world.start(0, as: ZoneWorld.open)
                world.lead(false)
                world.run(5_000) {
                    #expect($0.listed ?? [] == [] && $0.keeper.answers?.isComplete != true)
                }
            case .majority:
                world.gossip.passes = { from, to, _ in (from == node) == (to == node) }
                world.lead(false)
                world.run(5_000)
                #expect(world.listed == others)
                world.run(21_000)
                #expect(world.listed == others && world.keeper.answers?.isComplete == true)
            }
            world.gossip.passes = { _, _, _ in true }
            world.announce(ZoneWorld.open, on: node)
            world.lead(true)
            world.run(35_000)
            #expect(
                world.listed == all && world.keeper.answers?.isComplete == true,
                "after \(fault)"
            )
            #expect(world.keeper.nextWake == nil, "nothing polls")
        }
    }
}
