import Base
import Node
import SwarmCore
import Testing

@Suite("Simulated nodes whose machines change")
struct HealingTests {
    private static let new = IPAddress.v4(IPv4Address(192, 0, 2, 99))

    private func world(_ seed: UInt64, _ change: (inout SwarmPlan) -> Void) -> SwarmWorld {
        var plan = SwarmPlan()
        (plan.seed, plan.managers) = (seed, 3)
        change(&plan)
        return SwarmWorld(plan)
    }

    /// A swarm without faults, and the place of a node that has seen its address on its machine.
    private func calm(_ role: NodeRole, isChosen: Bool) throws -> (SwarmWorld, Int) {
        let world = world(1) { $0.faultMilliseconds = 1 << 40 }
        world.begin()
        let place = try #require(world.machines.lastIndex { $0.role == role })
        world.killDaemon(place)
        world.machines[place].folder.member?.isAddressChosen = isChosen
        world.machines[place].give(try #require(world.machines[place].folder.member?.host))
        world.startDaemon(place)
        world.advance(milliseconds: 3_000)
        return (world, place)
    }

    @Test("a swarm keeps its promises while every write on a disk fails for minutes")
    func fullDisks() {
        let worlds = (1...3 as ClosedRange<UInt64>).map { seed in
            world(seed) {
                ($0.hasFullDisks, $0.seconds, $0.faultMilliseconds) = (true, 400, 10_000)
                if seed % 3 == 0 { $0.managers = 1 }
            }
        }
        let figures = SwarmWorld.run(worlds)
        for name in ["full", "unstored", "listed"] { #expect(figures[name] ?? 0 > 0, "\(name)") }
    }

    @Test(
        "a node that has lost only its path to the leader stays ready",
        arguments: 1...4 as ClosedRange<UInt64>
    )
    func cutPair(seed: UInt64) throws {
        let world = world(seed) { $0.faultMilliseconds = 1 << 40 }
        world.begin()
        world.advance(milliseconds: 15_000)
        let leader = world.machines[try #require(world.leadingPlace)]
        let role: NodeRole = seed % 2 == 0 ? .worker : .manager
        let machine = try #require(world.machines.first { $0 !== leader && $0.role == role })
        let containers = machine.engine.running
        world.links.cutPair = [machine, leader]
        for _ in 0..<60 {
            world.advance(milliseconds: 1_000)
            #expect(machine.node.flatMap(world.state.node)?.status.state != .down)
        }
        #expect(world.figures["detours"] ?? 0 > 0 && machine.engine.running == containers)
        world.expectSound()
    }

    @Test("a node stores its tasks again when its disk has room, without a change of them")
    func storesAgain() throws {
        let (world, place) = try calm(.worker, isChosen: true)
        let machine = world.machines[place]
        let containers = machine.engine.running
        machine.disk.isFull = true
        world.strike(.kill, place, for: 1_000)
        world.advance(milliseconds: 9_000)
        #expect(machine.folder.orders.assignment == nil)
        #expect(machine.daemon?.engine.problems.lasting == [])
        world.advance(milliseconds: 6_000)
        #expect(machine.daemon?.engine.problems.lasting.map(\.check) == [.disk])
        world.emptyDisk(of: place)
        world.advance(milliseconds: 7_000)
        #expect(machine.folder.orders.assignment != nil)
        #expect(machine.daemon?.engine.problems.lasting == [])
        #expect(machine.engine.running == containers && !containers.isEmpty)
        world.expectSound()
    }

    @Test("a worker that chose its address moves to the machine's new one, with its containers")
    func moves() throws {
        let (world, place) = try calm(.worker, isChosen: false)
        let machine = world.machines[place]
        let (containers, generation) = (machine.engine.running, machine.daemon?.generation)
        machine.give(Self.new)
        world.advance(milliseconds: 4_000)
        #expect(machine.folder.member?.address == "192.0.2.99:2377")
        #expect(machine.daemon?.generation == generation.map { $0 + 2 })
        #expect(machine.daemon?.engine.lostAddresses == [])
        #expect(machine.engine.running == containers && !containers.isEmpty)
        world.recover()
        world.expectSound()
    }

    @Test("a worker that keeps its address moves only once a new session has taken the new way")
    func newWay() throws {
        let (world, place) = try calm(.worker, isChosen: false)
        let machine = world.machines[place]
        machine.addresses?.present.append(Self.new)
        machine.addresses?.towardManagers = Self.new
        world.strike(.cut, place, for: 20_000)
        world.advance(milliseconds: 19_000)
        #expect(machine.folder.member?.host != Self.new)
        world.advance(milliseconds: 8_000)
        #expect(machine.folder.member?.host == Self.new)
    }

    @Test("a worker that has moved to a spare address returns once a new session takes the old way")
    func returns() throws {
        let (world, place) = try calm(.worker, isChosen: false)
        let machine = world.machines[place]
        let old = try #require(machine.folder.member?.host)
        machine.give(Self.new)
        world.advance(milliseconds: 4_000)
        #expect(machine.folder.member?.host == Self.new)
        machine.addresses?.present.append(old)
        machine.addresses?.towardManagers = old
        world.strike(.cut, place, for: 20_000)
        world.advance(milliseconds: 27_000)
        #expect(machine.folder.member?.host == old)
    }

    @Test(
        "any other node names its lost address and the repair, also after a restart",
        arguments: [
            (NodeRole.worker, true, "docker swarm join --advertise-addr 192.0.2.99"),
            (.manager, true, "docker swarm leave --force && docker swarm join --advertise-addr"),
            (.manager, false, "systemctl restart waggle"),
        ]
    )
    func lost(role: NodeRole, isChosen: Bool, command: String) throws {
        let (world, place) = try calm(role, isChosen: isChosen)
        let machine = world.machines[place]
        let old = try #require(machine.folder.member?.host)
        machine.give(Self.new)
        for _ in 0..<2 {
            world.advance(milliseconds: 4_000)
            let text = try #require(machine.daemon?.engine.lostAddresses.first?.text)
            #expect(text.hasPrefix("this node no longer has the address \(old); "))
            #expect(text.contains(command) && machine.folder.member?.host == old)
            world.strike(.kill, place, for: 500)
        }
        machine.give(old)
        world.advance(milliseconds: 3_000)
        #expect(machine.daemon?.engine.lostAddresses == [])
    }

    @Test("an address that the machine never had is a router's, and no problem")
    func translated() throws {
        let world = world(1) { $0.faultMilliseconds = 1 << 40 }
        for machine in world.machines { machine.give(Self.new) }
        world.begin()
        for machine in world.machines {
            #expect(machine.daemon?.engine.lostAddresses == [])
            #expect(machine.folder.member?.host != Self.new)
        }
    }

    @Test("a command waits up to a minute for a manager to read its log", arguments: [8, 90])
    func slowLog(seconds: UInt64) throws {
        let (world, place) = try calm(.manager, isChosen: true)
        let machine = world.machines[place]
        machine.disk.readMilliseconds = seconds * 1_000
        world.killDaemon(place)
        world.checks.isQuiet = true
        world.startDaemon(place)
        world.advance(milliseconds: min(seconds, 60) * 1_000 - 100)
        #expect(machine.daemon?.commands.isEmpty == false)
        world.advance(milliseconds: 2_000)
        #expect(machine.daemon?.commands.isEmpty == true)
        #expect((world.view(of: place)?.state.allServices.count == 3) == (seconds < 60))
    }

    @Test("a manager lists a lost quorum after ten seconds")
    func quorum() throws {
        let (world, place) = try calm(.manager, isChosen: true)
        for other in world.machines.indices where other != place { world.killDaemon(other) }
        world.checks.isQuiet = true
        for machine in world.machines where !machine.isDaemonUp { machine.awaySince = world.now }
        world.advance(milliseconds: 8_000)
        #expect(world.machines[place].daemon?.engine.problems.lasting == [])
        world.advance(milliseconds: 8_000)
        #expect(world.machines[place].daemon?.engine.problems.lasting == [.noQuorum])
    }
}
