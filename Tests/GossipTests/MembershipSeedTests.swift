import VirtualGossip
import Base
import Testing

@testable import Gossip

@Suite("Membership: seeds and the node's own address")
struct MembershipSeedTests {
    private let host = SeedAddress.host(name: "node1.lan", port: 7946)

    private func failures(_ node: VirtualCluster.Node) -> [(seed: SeedAddress, isResolved: Bool)] {
        node.events.compactMap { pair in
            guard case .joinFailed(let seed, let isResolved, _) = pair.event else { return nil }
            return (seed, isResolved)
        }
    }

    @Test("A seed's host name is resolved again at each attempt until a member answers")
    func resolvesAgain() {
        var ring = VirtualCluster(2, isJoined: false)
        ring.handle(1, .join([host]))
        ring.run(milliseconds: 4000)
        let unknown = ring.asked.count
        #expect(unknown >= 2)
        #expect(failures(ring.nodes[1]).allSatisfy { $0.seed == host && !$0.isResolved })
        #expect(failures(ring.nodes[1]).count == unknown)
        // First an old address without a node, then the right one.
        ring.hosts[host] = [VirtualCluster.address(9)]
        ring.run(milliseconds: 30_000)
        #expect(failures(ring.nodes[1]).last?.isResolved == true)
        ring.hosts[host] = [VirtualCluster.address(0)]
        ring.run(milliseconds: 70_000)
        #expect(ring.state(of: 1, at: 0) == .alive)
        #expect(ring.moment(of: .joinSucceeded(host), at: 1) != nil)
    }

    @Test("One answer from a host with several addresses is enough, and members are not retried")
    func severalAddresses() {
        var ring = VirtualCluster(4, isJoined: false)
        ring.hosts[host] = [9, 1, 0, 0].map { VirtualCluster.address($0) }
        ring.handle(1, .join([host]))
        ring.run(milliseconds: 15_000)
        #expect(ring.state(of: 0, at: 1) == .alive)
        #expect(failures(ring.nodes[1]).isEmpty)
        let exchanges = ring.nodes[1].counts.pushPullsFailed
        ring.hosts[host] = [VirtualCluster.address(0)]
        ring.run(milliseconds: 130_000)
        #expect(ring.nodes[1].counts.pushPullsFailed == exchanges)
        #expect(ring.asked.count >= 3)
    }

    @Test("A host name that resolves to this node is no failure and is resolved again later")
    func itself() {
        var ring = VirtualCluster(2, isJoined: false)
        ring.hosts[host] = [VirtualCluster.address(1)]
        ring.handle(1, .join([host]))
        ring.run(milliseconds: 30_000)
        #expect(ring.nodes[1].events.isEmpty)
        #expect(ring.asked.count == 1)
        ring.hosts[host] = [VirtualCluster.address(1), VirtualCluster.address(0)]
        ring.run(milliseconds: 60_000)
        #expect(ring.state(of: 0, at: 1) == .alive)
    }

    @Test("A node that reaches itself at another of its addresses has not joined")
    func answersItself() {
        let ring = VirtualCluster(1)
        let node = ring.nodes[0]
        let alias = SeedAddress.address(VirtualCluster.address(77))
        node.engine.handle(.join([alias]), at: ring.now)
        node.engine.wake(at: ring.now)
        var streams: [StreamID] = []
        while let output = node.engine.next() {
            if case .openStream(let stream, _, .pushPull, _) = output { streams.append(stream) }
        }
        #expect(streams.count == 1)
        for stream in streams {
            let answer = PushPull(isJoin: true, members: node.table.entries)
            node.engine.handle(.pushPullAnswered(stream, answer), at: ring.now)
        }
        #expect(node.engine.next() == nil)
    }

    @Test("A node without members adopts the address at which it was reached; later it keeps it")
    func reached() {
        var ring = VirtualCluster(2, isJoined: false)
        let node = ring.nodes[0]
        let eth1 = IPAddress.v4(IPv4Address(192, 168, 5, 1))
        node.engine.handle(.reached(at: .v4(IPv4Address(127, 0, 0, 1))), at: ring.now)
        #expect(node.table.ownAlive == VirtualCluster.alive(0))
        node.engine.handle(.reached(at: eth1), at: ring.now)
        #expect(node.table.ownAlive.address == AddressBytes(eth1))
        #expect(node.table.ownAlive.incarnation == Incarnation(2))
        node.engine.handle(.reached(at: VirtualCluster.address(0).address), at: ring.now)
        ring.handle(1, .join([.address(VirtualCluster.address(0))]))
        ring.run(milliseconds: 5000)
        #expect(ring.state(of: 1, at: 0) == .alive)
        node.engine.handle(.reached(at: eth1), at: ring.now)
        #expect(node.table.ownAlive.address == AddressBytes(VirtualCluster.address(0).address))
    }
}
