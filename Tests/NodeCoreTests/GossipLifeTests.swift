import Base
import Gossip
import Node
import Seeds
import SwarmCore
import Testing
import VirtualGossip

@Suite("The life of gossip outside a swarm")
struct GossipLifeTests {
    /// Two clusters of three, and a stranger without keys who seeks everybody; returns the first broken property.
    private func story(seed: UInt64, repeatsKeys: Bool = false) throws -> String? {
        var world = GossipWorld(count: 7, seed: seed)
        world.repeatsKeys = repeatsKeys
        // With an odd seed the second cluster has no keys, and the stranger is one of its nodes.
        let isInsecure = seed % 2 == 1 && !repeatsKeys
        var clusters: [Int?] = [0, 0, 0, 1, 1, 1, isInsecure ? 1 : 2]
        func enter(_ index: Int, through member: Int) throws {
            let isOpen = isInsecure && clusters[member] == 1
            let token = index == member || isOpen ? nil : world.token(of: member)
            try world.join(index, member, token: token, isInsecure: isOpen)
        }
        for index in 0..<6 { try enter(index, through: index / 3 * 3) }
        for index in 0..<6 { try world.join(6, index, isInsecure: true) }
        world.run(seconds: 5)
        func mates(_ index: Int) -> [Int] {
            (0..<7).filter { $0 != index && clusters[$0] == clusters[index] }
        }
        for _ in 0..<10 {
            let (one, other) = (Int(world.dice.below(6)), Int(world.dice.below(6)))
            // Each cluster keeps a member that the others can find.
            guard mates(one).count(where: { $0 < 6 }) > 0 else { continue }
            switch world.dice.below(4) {
            case 0: world.boot(one)
            case 1 where clusters[one] != clusters[other] && mates(other).contains { $0 < 6 }:
                for index in [one, other] { world.kill(index) }
                (world.machines[one].place, world.machines[other].place) = (
                    world.machines[other].place, world.machines[one].place
                )
                for index in [one, other] { world.boot(index) }
            case 2 where one != other:
                world.stepsToLive = Int(world.dice.below(8))
                if world.ask(one, .leave) == nil {
                    world.boot(one)
                    world.ask(one, .leave)
                }
                if world.machines[one].disk.stored.keys != nil {
                    return "m\(one) has left with its key"
                }
                clusters[one] = clusters[other]
                try enter(one, through: other)
            default:
                guard let name = world.machines[one].name else { continue }
                world.kill(one)
                world.run(seconds: world.dice.below(2) == 0 ? 20 : 60)
                // Only a dead member can be forgotten, and a node that is alone suspects for longer.
                for _ in 0..<40
                where mates(one).contains(where: { world.node($0).table[name]?.isPresent == true })
                {
                    world.run(seconds: 1)
                }
                world.network.handle(world.machines[mates(one)[0]].place, .forget(name))
                world.run(seconds: 3)
                for mate in mates(one)
                where world.node(mate).table[name] != nil
                    || world.node(mate).engine.lostNodes.contains(name)
                {
                    return "m\(mate) has not forgotten \(name)"
                }
                world.boot(one)
            }
            for _ in 0..<15 {
                world.run(seconds: 1)
                for index in 0..<7 where !world.company(of: index).allSatisfy(mates(index).contains)
                {
                    return "m\(index) has a member of another cluster"
                }
            }
        }
        world.run(seconds: 80)
        return (0..<6).first { world.company(of: $0) != mates($0) }.map {
            "m\($0) has not found its cluster"
        }
    }

    @Test(
        "clusters stay apart and whole while nodes restart, leave, are forgotten and swap addresses",
        arguments: Seeds.of(UInt64(1)...100, atLeast: 2)
    )
    func apart(seed: UInt64) throws {
        let fault = try story(seed: seed)
        #expect(fault == nil)
    }

    @Test("with one key for both, they merge")
    func planted() throws {
        #expect(
            try (1...5).contains {
                try story(seed: $0, repeatsKeys: true)?.contains("another cluster") == true
            }
        )
    }

    @Test(
        "a first join that is killed at any step opens no port without a key, and can be repeated",
        arguments: 0..<6
    )
    func interrupted(steps: Int) throws {
        var world = GossipWorld(count: 1, seed: 1)
        world.stepsToLive = steps
        try world.join(0, 0)
        world.boot(0)
        #expect(world.machines[0].engine?.run?.keys != .shared(KeyRing()))
        #expect(try world.join(0, 0) == .seeking([]) && world.token(of: 0)?.keys.count == 1)
        world.ask(0, .leave)
        #expect(
            world.machines[0].disk.stored.keys == nil
                && world.machines[0].engine?.run?.keys == .closed
        )
    }

    @Test(
        "a join that cannot be stored or started leaves the node as it was",
        arguments: [true, false]
    )
    func failing(isDiskFull: Bool) throws {
        var world = GossipWorld(count: 1, seed: 1)
        let before = world.machines[0].engine?.run
        world.machines[0].isDiskFull = isDiskFull
        world.machines[0].isPortTaken = true
        guard case .refused? = try world.join(0, 0) else {
            throw Complaint(stringLiteral: "it was not refused")
        }
        #expect(
            world.machines[0].engine?.run == before
                && world.machines[0].status == GossipLifecycle.Status()
        )
        #expect(world.machines[0].disk.stored == GossipFacts().stored)
    }

    @Test("a start is repeated until the port is free")
    func retry() throws {
        var world = GossipWorld(count: 1, seed: 1)
        try world.join(0, 0)
        world.machines[0].isPortTaken = true
        #expect(world.boot(0) == .done && world.machines[0].status.hasFailed)
        world.machines[0].isPortTaken = false
        world.run(seconds: 4)
        #expect(world.machines[0].engine?.run != nil && world.machines[0].status.problems == [])
    }

    @Test("a configured node without a key is locked out until it gets one, and join adds none")
    func configured() throws {
        var world = GossipWorld(count: 2, seed: 1)
        for index in 0..<2 {
            world.machines[index].setup = GossipFacts.Setup(bind: world.address(index))
            world.machines[index].setup.isExplicit = true
            world.machines[index].setup.seeds = [.address(world.address(0))]
            world.boot(index)
        }
        try world.join(0, 0)
        world.run(seconds: 3)
        #expect(
            world.machines.allSatisfy { $0.status.isLockedOut && $0.disk.stored.keys == nil }
                && world.company(of: 0) == []
        )
        for index in 0..<2 {
            world.ask(index, .keys(.add(try SecretKey(Array(repeating: 7, count: 16)))))
        }
        world.run(seconds: 3)
        #expect(world.company(of: 0) == [1] && !world.machines[0].status.isLockedOut)
    }

    @Test(
        "a swarm takes over the port and ends the join with its key, unless it cannot start",
        arguments: [true, false]
    )
    func swarm(isPortTaken: Bool) throws {
        var world = GossipWorld(count: 1, seed: 1)
        try world.join(0, 0)
        var (swarm, key) = (SwarmGossip(address: world.address(0).address), EncryptionKey())
        key.subsystem = "networking:gossip"
        key.key = Array(repeating: 1, count: 16)
        swarm.keys = [key]
        world.machines[0].isPortTaken = isPortTaken
        #expect((world.ask(0, .enter(swarm)) == .done) != isPortTaken)
        world.machines[0].isPortTaken = false
        world.run(seconds: 4)
        #expect(world.machines[0].engine?.run?.isOfSwarm == !isPortTaken)
        #expect((world.machines[0].disk.stored.keys != nil) == isPortTaken)
    }

    @Test("a token has all keys, and no other text is one")
    func token() throws {
        let ring = try KeyRing([16, 32].map { try SecretKey(Array(repeating: 0xab, count: $0)) })
        #expect(KeyRing(token: ring.token) == ring)
        for text in [
            "", "WGLTKN-1-", String(ring.token.dropLast()), ring.token + "-", "SWMTKN-1-ab",
        ] {
            #expect(KeyRing(token: text) == nil, "\(text)")
        }
    }
}
