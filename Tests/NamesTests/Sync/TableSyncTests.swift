import Base
import Foundation
import Gossip
import Names
import Seeds
import Testing

@Suite("From gossip's tables to names, peers and backends")
struct TableSyncTests {
    private static func seeds(_ count: UInt64) -> [UInt64] { Seeds.of(1...count) }

    /// A swarm at rest in which each machine has a task on each of the first two networks.
    private func swarm(_ seed: UInt64, machines: Int = 3, clones: Int = 0) -> SyncWorld {
        let world = SyncWorld(seed: seed, machines: machines, clones: clones)
        for machine in world.machines {
            world.start(machine)
            world.advance(milliseconds: 400 + world.below(1_000))
            addTasks(to: machine, world)
        }
        world.expectRest(within: clones == 0 ? 3_000 : 60_000)
        world.advance(milliseconds: 3_000)
        return world
    }

    private func addTasks(to machine: SyncMachine, _ world: SyncWorld) {
        for network in 0...1 { world.addTask(to: machine, network: network, service: 0) }
    }

    /// Starts or ends a container somewhere.
    private func changeTasks(_ world: SyncWorld) {
        let machine = world.machines[world.below(world.machines.count)]
        if world.below(6) < machine.tasks.count {
            world.remove(machine.tasks[world.below(machine.tasks.count)], from: machine)
        } else {
            world.addTask(
                to: machine,
                network: world.below(3),
                service: [0, 1, nil][world.below(3)]
            )
        }
    }

    @Test(
        "after a cold start in any order, everything is known 3 s after the last daemon's start",
        arguments: [[0, 1, 2], [0, 2, 1], [1, 0, 2], [1, 2, 0], [2, 0, 1], [2, 1, 0]]
    )
    func coldStart(order: [Int]) {
        for seed in Self.seeds(4) {
            let world = swarm(seed)
            for machine in world.machines { world.cutPower(of: machine) }
            let pauses = [[0, 1_000, 2_000], [0, 0, 5_000], [0, 40_000, 0], [0, 3_000, 40_000]]
            for (place, pause) in zip(order, pauses[Int(seed % 4)]) {
                world.advance(milliseconds: pause + world.below(100))
                world.start(world.machines[place])
                world.later(300) { addTasks(to: world.machines[place], world) }
            }
            world.advance(milliseconds: 300)
            world.expectRest(within: 2_700)
            world.expectNoDrift()
        }
    }

    @Test("a daemon that starts again follows changes within 2 s, while containers come and go")
    func restart() {
        for seed in Self.seeds(12) {
            let world = swarm(seed)
            let (machine, other) = (
                world.machines[Int(seed % 3)], world.machines[Int(seed + 1) % 3]
            )
            world.stop(machine)
            world.advance(milliseconds: world.below(3_000))
            world.remove(other.tasks[0], from: other)
            addTasks(to: other, world)
            world.start(machine)
            // The network's only container on this node, again and again.
            for step in 0..<20 {
                world.later(300 + 150 * step) {
                    guard let task = world.addTask(to: machine, network: 2, service: nil) else {
                        return
                    }
                    world.later(1) { world.remove(task, from: machine) }
                }
            }
            world.expectRest(within: 2_000, isExact: false)
            world.advance(milliseconds: 4_000)
            world.expectRest(within: 35_000)
            world.expectNoDrift()
        }
    }

    @Test("without any UDP, new names and removals reach all nodes within 40 s", arguments: [2, 5])
    func streamsOnly(machines: Int) {
        for seed in Self.seeds(4) {
            let world = swarm(seed, machines: machines)
            world.loss.datagrams = 100
            for _ in 0..<3 {
                let machine = world.machines[world.below(machines)]
                world.remove(machine.tasks[0], from: machine)
                world.addTask(to: machine, network: 0, service: 0)
                world.expectRest(within: 40_000)
            }
        }
    }

    @Test("while a member owes its table, no name is denied or cut down to the local tasks")
    func missingTable() {
        for seed in Self.seeds(6) {
            let world = swarm(seed)
            let (machine, name) = (world.machines[0], world.machines[1].tasks[1].id)
            for one in world.machines {
                world.addTask(to: one, network: 1, service: SyncTask.inRoundRobin)
            }
            world.advance(milliseconds: 3_000)
            world.stop(machine)
            world.streamLoss = 100
            world.start(machine)
            let service = DeclaredService(id: "", name: SyncTask.name("web9"))
            _ = machine.daemon?.registry.declare([SyncWorld.names[1]: [service]])
            for step in 0..<200 {
                if step == 100 { world.streamLoss = 0 }
                world.advance(milliseconds: 100)
                // Until then, queries wait in their sockets.
                if step < 40, machine.daemon?.sync.hasCaughtUp == false { continue }
                #expect([.failure, .addresses(1)].contains(world.ask(name, on: machine, 1)))
                #expect([.failure, .addresses(3)].contains(world.ask("web9", on: machine, 1)))
                #expect(
                    [.failure, .addresses(3)].contains(world.ask("tasks.web0", on: machine, 1))
                )
            }
            #expect(machine.daemon?.sync.hasCaughtUp == true)
            world.expectRest(within: 35_000)
        }
    }

    @Test(
        "a node's tasks leave the answers only if another member has a leader",
        arguments: [1, 3]
    )
    func leaderless(count: Int) {
        let world = swarm(1)
        // No node misses its leader sooner after its first session.
        world.advance(milliseconds: 10_000)
        func tasks() -> SyncWorld.Answer { world.ask("tasks.web0", on: world.machines[2], 1) }
        for machine in world.machines.prefix(count) {
            guard let daemon = machine.daemon, let gossip = daemon.gossip else { continue }
            daemon.swarm.isIsolated = true
            daemon.handle(.swarm(daemon.swarm), at: world.now)
            // Any note stands for that flag here.
            gossip.membership.handle(.update(meta: gossip.own.meta + [0, 2]), at: world.now)
            world.runGossip(of: machine)
            world.advance(milliseconds: 2_400)
            #expect(tasks() == .addresses(3))
        }
        world.advance(milliseconds: 10_000)
        #expect(tasks() == .addresses(count == 1 ? 2 : 3))
    }

    @Test(
        "before its first session, a node's tasks stay in the answers only after a short restart",
        arguments: [true, false]
    )
    func firstSession(wasJustHere: Bool) throws {
        let world = swarm(1)
        func tasks() -> SyncWorld.Answer { world.ask("tasks.web0", on: world.machines[2], 1) }
        world.stop(world.machines[1])
        world.start(world.machines[1], wasJustHere: wasJustHere)
        try #require(world.machines[1].daemon).swarm.isIsolated = true
        world.advance(milliseconds: 3_000)
        #expect(tasks() == .addresses(wasJustHere ? 3 : 2))
        world.advance(milliseconds: 5_000)
        #expect(tasks() == .addresses(2))
    }

    @Test(
        "through restarts, a lost leader and closed UDP, no client is denied a running task's name",
        arguments: Seeds.of(UInt64(1)...40, atLeast: 4)
    )
    func neverDenied(seed: UInt64) {
        let world = swarm(seed)
        world.advance(milliseconds: 10_000)
        var (startedAt, lacksLeader) = (world.machines.map { _ in Moment.zero }, false)
        func tellLeader(_ machine: SyncMachine) {
            guard let daemon = machine.daemon, let gossip = daemon.gossip,
                daemon.swarm.isIsolated != lacksLeader
            else { return }
            daemon.swarm.isIsolated = lacksLeader
            daemon.handle(.swarm(daemon.swarm), at: world.now)
            gossip.membership.handle(
                .update(meta: gossip.own.meta + (lacksLeader ? [0, 2] : [])),
                at: world.now
            )
            world.runGossip(of: machine)
        }
        func ask(for milliseconds: Int) {
            for _ in 0..<milliseconds / 50 {
                world.advance(milliseconds: 50)
                for machine in world.machines {
                    tellLeader(machine)
                    let isHeld =
                        machine.daemon?.sync.hasCaughtUp == false
                        && world.now.milliseconds(since: startedAt[machine.place]) < 4_000
                    if isHeld { continue }
                    let wrong = (world.machines.map { ($0.tasks[1].id, 1) } + [("tasks.web0", 3)])
                        .filter {
                            ![.failure, .addresses($1)].contains(world.ask($0, on: machine, 1))
                        }
                    if wrong.isEmpty { continue }
                    Issue.record("n\(machine.place) lacks \(wrong): \(world.transcript.suffix(14))")
                    return
                }
            }
        }
        for _ in 0..<8 {
            switch world.below(4) {
            case 0:
                lacksLeader.toggle()
                world.note("no leader: \(lacksLeader)")
            case 1:
                world.loss.datagrams = world.loss.datagrams == 0 ? 100 : 0
                world.note("lost datagrams: \(world.loss.datagrams)")
            default:
                let machine = world.machines[world.below(3)]
                // Only a datagram announces a restart.
                world.loss.datagrams = 0
                world.joinDelay = [1, 400, 1_200][world.below(3)]
                world.stop(machine)
                startedAt[machine.place] = world.now
                world.start(machine, wasJustHere: true)
            }
            ask(for: 3_000 + world.below(9_000))
        }
    }

    @Test("the restart of one daemon takes no running task from any kernel")
    func noGap() {
        for seed in Self.seeds(12) {
            let world = swarm(seed)
            var gaps: Set<String> = []
            world.observe = { machine in
                for owner in world.machines {
                    for task in owner.tasks {
                        let id = "\(SyncWorld.ids[task.network])"
                        let hasPeer = machine.peers[id]?.contains(owner.peer(task.address)) == true
                        let backends = task.vip.flatMap { machine.backends[id]?[$0] } ?? []
                        if backends.contains(task.address), hasPeer || owner === machine {
                            continue
                        }
                        gaps.insert("n\(machine.place) lacks \(task.id)")
                    }
                }
            }
            let machine = world.machines[Int(seed % 3)]
            world.stop(machine)
            world.advance(milliseconds: world.below(8_000))
            world.start(machine)
            world.advance(milliseconds: 40_000)
            #expect(gaps == [], "seed \(seed)")
            world.expectRest(within: 0)
        }
    }

    @Test("however a daemon ends and starts, its tasks are only missing while it counts as silent")
    func crashLoop() {
        for seed in Self.seeds(12) {
            let world = swarm(seed)
            let owner = world.machines[2]
            var gaps: Set<String> = []
            world.observe = { machine in
                // `SilentNodes` keeps a node's connections until it has been heard for 10 s.
                guard machine !== owner, let since = machine.daemon?.heard[owner.address.address],
                    world.now.milliseconds(since: since) >= 10_000
                else { return }
                for task in owner.tasks {
                    let id = "\(SyncWorld.ids[task.network])"
                    let hasPeer = machine.peers[id]?.contains(owner.peer(task.address)) == true
                    let addresses = machine.daemon?.backends[id]?.taskAddresses ?? []
                    if hasPeer, addresses.contains(task.address) { continue }
                    gaps.insert("n\(machine.place) lacks \(task.id)")
                }
            }
            func pause(_ limits: Int...) {
                for _ in 0..<world.below(limits[world.below(limits.count)]) / 50 {
                    world.advance(milliseconds: 50)
                    world.machines.forEach(world.observe)
                }
            }
            for _ in 0..<30 {
                if world.below(2) == 0 { world.stop(owner) } else { world.kill(owner) }
                pause(1_000, 20_000, 40_000)
                world.start(owner)
                pause(300, 1_000, 20_000)
            }
            #expect(gaps == [], "seed \(seed)")
            world.expectRest(within: 40_000)
        }
    }

    /// A swarm at rest with a task of each machine on each network; `lose` gets what a kernel lacks later.
    private func fullSwarm(
        _ seed: UInt64,
        networks: Int,
        lose: @escaping (String) -> Void
    ) -> SyncWorld? {
        let world = SyncWorld(seed: seed, machines: 2 + Int(seed + 1) % 2)
        world.networkCount = networks
        for machine in world.machines {
            machine.tasks = (0..<networks).map {
                SyncTask(number: networks * machine.place + $0, network: $0, service: 0)
            }
            world.start(machine)
            world.advance(milliseconds: 400)
        }
        guard world.expectRest(within: 6_000) else { return nil }
        world.observe = { [count = world.machines.count] machine in
            for (id, services) in machine.backends
            where services.first?.value.count != count || machine.peers[id]?.count ?? 0 < count - 1
            {
                lose("n\(machine.place) on \(id)")
            }
        }
        return world
    }

    @Test(
        "a restart takes no backend or row from either side while only datagrams pass",
        arguments: 1...3
    )
    func lostStreams(passing: Int) {
        for seed in Self.seeds(12) {
            var gaps: Set<String> = []
            guard let world = fullSwarm(seed, networks: 18, lose: { gaps.insert($0) }) else {
                continue
            }
            world.stop(world.machines[1])
            (world.streamsLeft, world.joinDelay) = (passing, [400, 60, 1][Int(seed % 3)])
            world.start(world.machines[1])
            world.advance(milliseconds: 12_000 + world.below(60_000))
            world.streamsLeft = .max
            world.expectRest(within: 10_000)
            world.advance(milliseconds: 35_000)
            #expect(gaps.isEmpty, "seed \(seed)")
        }
    }

    @Test("a table that comes late reports no peer before its backends")
    func lateTable() {
        for seed in Self.seeds(6) {
            guard let world = fullSwarm(seed, networks: 18, lose: { _ in }) else { continue }
            let (other, machine) = (world.machines[0], world.machines[1])
            world.stop(machine)
            (world.streamsLeft, world.joinDelay) = (1, 400)
            world.start(machine)
            world.advance(milliseconds: 12_000)
            // The kernel's earlier backends end with a change of the node's own tasks.
            for network in 0..<18 { world.addTask(to: machine, network: network, service: 1) }
            func lacking() -> [String] {
                other.tasks.compactMap { task in
                    let id = "\(SyncWorld.ids[task.network])"
                    let backends = task.vip.flatMap { machine.backends[id]?[$0] } ?? []
                    return backends.contains(task.address) ? nil : id
                }
            }
            #expect(lacking() != [], "seed \(seed)")
            var gaps: Set<String> = []
            world.observe = { _ in
                gaps.formUnion(lacking().filter { machine.daemon?.peers[$0]?.isEmpty == false })
            }
            world.streamsLeft = .max
            world.expectRest(within: 10_000)
            #expect(gaps == [], "seed \(seed)")
        }
    }

    @Test("with 300 networks and lost streams, a restart takes no task from any kernel")
    func manyNetworks() {
        for seed in Self.seeds(6) {
            var gaps: Set<String> = []
            guard let world = fullSwarm(seed, networks: 300, lose: { gaps.insert($0) }) else {
                continue
            }
            let machine = world.machines[world.below(2)]
            world.stop(machine)
            world.streamLoss = [100, 0, 50][Int(seed % 3)]
            world.start(machine)
            world.advance(milliseconds: world.streamLoss == 0 ? 1_000 : 12_000)
            let isQuick = world.streamLoss == 0
            world.streamLoss = 0
            world.expectRest(within: isQuick ? 0 : 6_000)
            world.advance(milliseconds: 35_000)
            #expect(gaps.isEmpty, "seed \(seed)")
        }
    }

    @Test("a network is ready once it has the names of all nodes, and no other one delays it")
    func readiness() throws {
        for seed in Self.seeds(6) {
            let world = swarm(seed)
            let (machine, other, silent) = (world.machines[0], world.machines[1], world.machines[2])
            let known = try #require(world.addTask(to: other, network: 2, service: 1))
            world.advance(milliseconds: 1_000)
            var early = 0
            world.observe = { observed in
                guard observed === machine, let backends = machine.daemon?.backends["net2"] else {
                    return
                }
                if backends.basis == .table, !backends.taskAddresses.contains(known.address) {
                    early += 1
                }
            }
            // News of the first attachment arrive during the second one.
            let first = try #require(world.addTask(to: machine, network: 2, service: nil))
            world.advance(milliseconds: world.below(10))
            world.remove(first, from: machine)
            world.addTask(to: machine, network: 2, service: nil)
            world.expectRest(within: 1_000)
            #expect(early == 0, "seed \(seed)")

            // Only a node that does not answer has the table of `shop`.
            world.remove(other.tasks[1], from: other)
            world.stop(machine)
            world.advance(milliseconds: 500)
            silent.side = 1
            world.start(machine)
            world.advance(milliseconds: 400)
            #expect(machine.daemon?.backends["net2"]?.basis == .table, "seed \(seed)")
            #expect(machine.daemon?.backends["net1"]?.basis == .unknown, "seed \(seed)")
        }
    }

    @Test("a node that starts alone keeps the others' tasks until its own change, or for 10 s")
    func alone() throws {
        let world = swarm(1)
        let machine = world.machines[1]
        func count(_ network: Int) -> Int? { machine.backends["net\(network)"]?.first?.value.count }
        world.stop(machine)
        machine.side = 1
        world.start(machine)
        world.advance(milliseconds: 1_000)
        #expect(count(0) == 3 && count(1) == 3)
        world.addTask(to: machine, network: 1, service: 0)
        #expect(count(0) == 3 && count(1) == 2 && machine.peers["net1"]?.count == 2)
        world.advance(milliseconds: 10_000)
        #expect(count(0) == 1 && machine.peers["net1"] == [])
    }

    @Test("the mesh of a machine that boots at a new address is found there within 3 s")
    func newAddress() {
        for seed in Self.seeds(6) {
            let world = swarm(seed)
            let machine = world.machines[2]
            if seed % 2 == 0 { world.stop(machine) }
            world.cutPower(of: machine)
            machine.address = PeerAddress(.v4(IPv4Address(192, 0, 2, 99)), port: 7946)
            world.start(machine)
            world.advance(milliseconds: 3_000)
            let mesh = machine.peer(IPv4Address(10, 0, 0, 3))
            for other in world.machines.prefix(2) {
                #expect(other.peers["net0"]?.contains(mesh) == true, "seed \(seed)")
            }
            world.expectRest(within: 35_000)
        }
    }

    @Test("cloned machines get ids of their own", arguments: [1, 3])
    func clones(count: Int) {
        for seed in Self.seeds(6) {
            let world = swarm(seed, machines: 4, clones: count)
            #expect(Set(world.machines.map(\.id)).count == 4, "seed \(seed)")
            world.expectRest(within: 60_000)
            world.expectNoDrift()
        }
    }

    @Test("after mixed faults, names, peers and backends equal the live tasks without an audit")
    func mixed() {
        for seed in Self.seeds(16) {
            let world = swarm(seed, machines: 3 + Int(seed % 3))
            world.loss = (datagrams: UInt32(world.below(10)), news: UInt32(world.below(10)))
            for _ in 0..<80 {
                world.advance(milliseconds: world.below([10, 300, 3_000][world.below(3)]))
                if world.below(4) > 0 { changeTasks(world) } else { strike(world) }
            }
            world.loss = (0, 0)
            for machine in world.machines {
                machine.side = 0
                world.start(machine)
            }
            guard world.expectRest(within: 120_000) else { continue }
            world.advance(milliseconds: 35_000)
            world.expectRest(within: 0)
            world.expectNoDrift()
        }
    }

    private func strike(_ world: SyncWorld) {
        let machine = world.machines[world.below(world.machines.count)]
        let duration = world.below([500, 5_000, 40_000][world.below(3)])
        switch world.below(4) {
        case 0: world.stop(machine)
        case 1: world.kill(machine)
        case 2: world.cutPower(of: machine)
        default:
            machine.side = 1 + world.below(2)
            world.note("n\(machine.place) is cut off for \(duration) ms")
            return world.later(duration) { machine.side = 0 }
        }
        world.later(duration) { world.start(machine) }
    }
}
