import DockerWire
import Base
import Foundation
import Gossip
import GossipNode
import HTTPAPI
import Harness
import Names
import Node
import SwarmCore
import Testing
import Waiting

@testable import Daemon

@Suite("Gossip of a swarm", .timeLimit(.minutes(2)))
struct SwarmGossipTests {
    @Test("a network has its swarm's id, whatever the nodes call it")
    func names() async throws {
        try await withSwarmMembers(2) { members in
            let (one, two) = (members[0], members[1])
            // What is stored before the swarm is known.
            try await one.add("early", at: 2)
            try await one.enter(swarmKeys())
            try await two.enter(swarmKeys(), seeds: [one], network: "store")
            try await two.add("web", on: "store", at: 3)
            #expect(try await one.sees(["web"]))
            #expect(try await two.sees(["early"], on: "store"))
            let problems = try await one.loop.perform {
                Reports.problems($0).filter { $0.check == .gossip }
            }
            #expect(problems == [])

            // The network is made anew under the old name.
            try await one.gossip.name(["shop": "an0th3rn3tw0rkan0th3rn3tw"])
            #expect(try await one.sees([]))
            #expect(try await two.sees([], on: "store"))
            try await two.gossip.name(["store": "an0th3rn3tw0rkan0th3rn3tw"])
            #expect(try await one.sees(["web"]))
            #expect(try await two.sees(["early"], on: "store"))
        }
    }

    @Test("containers' addresses reach the other nodes on the network")
    func peers() async throws {
        try await withSwarmMembers(3) { members in
            let (one, two, three) = (members[0], members[1], members[2])
            try await two.add("db", at: 3)
            try await one.enter(swarmKeys())
            try await two.enter(swarmKeys(), seeds: [one])
            try await three.enter(swarmKeys(), seeds: [one])
            try await one.gossip.setOwnPeer("a", on: SwarmMember.network, peer(2, of: one))
            try await two.gossip.setOwnPeer("b", on: SwarmMember.network, peer(3, of: two))
            #expect(await hears(one, [peer(3, of: two)]))
            #expect(await hears(two, [peer(2, of: one)]))
            #expect(three.peers.value == [:])

            // The first name on a network that the node is on for its containers.
            try await one.add("web", at: 2)
            #expect(try await one.sees(["db"]))
            #expect(try await two.sees(["web"]))

            // A second container with a taken address waits until the first one ends.
            try await three.gossip.setOwnPeer("c", on: SwarmMember.network, peer(4, of: three))
            #expect(await hears(one, [peer(3, of: two), peer(4, of: three)]))
            try await three.gossip.setOwnPeer("d", on: SwarmMember.network, peer(3, of: three))
            try await three.gossip.removeOwnPeer("c", on: SwarmMember.network)
            #expect(await hears(one, [peer(3, of: two)]))
            try await two.gossip.removeOwnPeer("b", on: SwarmMember.network)
            #expect(await hears(one, [peer(3, of: three)]))
            #expect(await hears(two, [peer(2, of: one), peer(3, of: three)]))
            try await two.commit(.removeEndpoint("db.id"))
            #expect(await hears(two, nil))
            await three.gossip.leave()
            #expect(await hears(one, []))
        }
    }

    @Test("a node without a container on a network knows the backends there, but shows no network")
    func followed() async throws {
        try await withSwarmMembers(3) { members in
            let (one, two, three) = (members[0], members[1], members[2])
            let board = Watched<Backends>([:])
            try await one.loop.perform {
                $0.followBackends(
                    kept: [],
                    heard: { _ in },
                    destinations: { [peers = one.peers] in
                        $0.map(peers.publish)
                        $1.map(board.publish)
                    }
                )
            }
            try await one.enter(swarmKeys(), followed: ["shop"])
            try await two.enter(swarmKeys(), seeds: [one])
            try await three.enter(swarmKeys(), seeds: [one])
            try await two.add("web2", at: 2, behind: 9)
            try await three.add("web3", at: 3, behind: 9)
            let address = { IPv4Address(10, 0, 1, $0) }
            /// Waits until connections go to these addresses, and those to `draining` may go on.
            func leads(to own: [UInt8], draining: Set<UInt8> = []) async -> Bool {
                var backends = NetworkBackends()
                backends.services = [address(9): own.map(address)]
                backends.draining = Set(draining.map(address))
                let wanted = backends
                return await eventually { board.value[SwarmMember.network] == wanted }
            }
            #expect(await leads(to: [2, 3]))
            #expect(try await one.status().networkCount == 0)
            #expect(try await one.loop.perform { Reports.networks($0).count } == 0)
            await #expect(throws: ControlLoop.ChangeRefusal.self) {
                try await one.commit(.detach(DomainName("shop")))
            }

            try await two.commit(.drainEndpoint("web2.id"))
            #expect(await leads(to: [3], draining: [2]))
            try await two.commit(.removeEndpoint("web2.id"))
            #expect(await leads(to: [3]))
            // Its node dies.
            await three.gossip.end(isLeaving: false)
            #expect(await leads(to: []))

            await one.gossip.leave()
            #expect(try await one.loop.perform { $0.registry.networks.count } == 0)
        }
    }

    @Test("after a start the addresses are unknown until all are known")
    func restart() async throws {
        try await withSwarmMembers(2) { members in
            let (one, two) = (members[0], members[1])
            try await one.enter(swarmKeys(), seeds: [two])
            try await two.enter(swarmKeys(), seeds: [one])
            let all = (2...200 as ClosedRange<UInt8>).map { peer($0, of: two) }
            for (number, peer) in all.enumerated() {
                try await two.gossip.setOwnPeer("\(number)", on: SwarmMember.network, peer)
            }
            try await one.gossip.setOwnPeer("a", on: SwarmMember.network, peer(1, of: one))
            #expect(await hears(one, all))

            _ = try await one.restart(seeds: [two.address])
            #expect(await first(one)?.count == all.count)
        }
    }

    @Test("the first node of a swarm finds the others again after a start")
    func firstNode() async throws {
        try await withSwarmMembers(2) { members in
            let (one, two) = (members[0], members[1])
            try await one.enter(swarmKeys())
            try await two.enter(swarmKeys(), seeds: [one])
            try await one.add("web", at: 2)
            try await two.add("db", at: 3)
            #expect(try await one.sees(["db"]))
            let file = "\(one.stateDirectory)/gossip.members"
            #expect(
                await eventually {
                    (try? String(contentsOfFile: file, encoding: .utf8))?
                        .contains("\(two.address):\(two.port)") == true
                }
            )
            _ = try await one.restart(seeds: [])
            #expect(try await eventually(within: 3) { try await one.others() == ["db"] })
            #expect(try await two.sees(["web"]))
        }
    }

    @Test("a node that starts alone has peers and backends once another node joins it")
    func coldStart() async throws {
        try await withSwarmMembers(2) { members in
            let (one, two) = (members[0], members[1])
            try await one.enter(swarmKeys())
            try await one.add("web1", at: 2, behind: 100)
            // Its only seed is no node, so it finds the other one only by being joined.
            let board = try await one.restart(seeds: [.v4(IPv4Address(127, 94, 7, 99))])
            let isAlone = await eventually {
                await one.gossip.service?.reading()?.counts.tables?.networks.first?.isSynced == true
            }
            #expect(isAlone && board.value[Self.id]?.basis == .unknown)
            #expect(one.peers.value[Self.id] == nil)

            try await two.enter(swarmKeys(), seeds: [one])
            try await two.add("web2", at: 3, behind: 100)
            try await two.gossip.setOwnPeer("b", on: Self.id, peer(3, of: two))
            #expect(await hears(one, [peer(3, of: two)]))
            #expect(await eventually { Self.backends(board) == ["10.0.1.2", "10.0.1.3"] })
            #expect(try await !one.hasAudited())
        }
    }

    @Test("after a start, backends follow the node's own tasks while no other node answers")
    func aloneAfterStart() async throws {
        try await withSwarmMembers(1) { members in
            let one = members[0]
            try await one.enter(swarmKeys())
            try await one.add("web1", at: 2, behind: 100)
            let board = try await one.restart(seeds: [.v4(IPv4Address(127, 94, 7, 99))])
            try await one.add("web2", at: 3, behind: 100)
            #expect(await eventually { Self.backends(board) == ["10.0.1.2", "10.0.1.3"] })
            #expect(try await !one.hasAudited())
        }
    }

    @Test("clones that were in one swarm before take different ids, and then see each other")
    func clones() async throws {
        try await withSwarmMembers(2) { members in
            let (one, two) = (members[0], members[1])
            let files = members.map { "\($0.stateDirectory)/node.id" }
            try Folder.text(files[0]).write(toFile: files[1], atomically: true, encoding: .utf8)
            try await one.enter(swarmKeys())
            try await one.add("web", at: 2)
            try await two.enter(swarmKeys(), seeds: [one])
            try await two.add("db", at: 3)
            #expect(try await one.sees(["db"]))
            #expect(try await two.sees(["web"]))
            #expect(Folder.text(files[0]) != Folder.text(files[1]))
        }
    }

    @Test("a gossip that has ended keeps no descriptor")
    func released() async throws {
        try await withSwarmMembers(1) { members in
            let node = Weak(members[0].gossip.service?.node)
            #expect(node.value != nil)
            try await members[0].enter(swarmKeys())
            #expect(await eventually { node.value == nil })
        }
    }

    private struct Weak {
        weak let value: GossipNode?

        init(_ value: GossipNode?) { self.value = value }
    }

    private static let id = SwarmMember.network

    private static func backends(_ board: Watched<Backends>) -> [String] {
        (board.value[id]?.services[IPv4Address(10, 0, 1, 100)] ?? []).map { "\($0)" }.sorted()
    }

    @Test("keys are replaced one node after the other, and no news is lost")
    func keys() async throws {
        try await withSwarmMembers(2) { members in
            let (one, two) = (members[0], members[1])
            try await one.enter(swarmKeys())
            try await two.enter(swarmKeys(), seeds: [one])
            try await one.add("web0", at: 10)
            try await two.add("db", at: 3)
            #expect(try await two.sees(["web0"]))
            let run = one.gossip.service?.own
            for step in 1...5 as ClosedRange<UInt8> {
                try await one.enter(swarmKeys(from: 1 + step))
                try await one.commit(.removeEndpoint("web\(step - 1).id"))
                try await one.add("web\(step)", at: 10 + step)
                #expect(try await two.sees(["web\(step)"]))
                try await two.enter(swarmKeys(from: 1 + step), seeds: [one])
            }
            let reading = await two.gossip.service?.reading()
            #expect(reading?.counts.membership.deaths == 0)
            #expect(reading?.counters[.refusedEncryption] == 0)
            #expect(one.gossip.service?.own == run)
            let keys = "\(one.stateDirectory)/gossip.keys"
            #expect(!FileManager.default.fileExists(atPath: keys))
        }
    }

    @Test("an isolated node's endpoints are disabled elsewhere, and then as before")
    func isolated() async throws {
        try await withSwarmMembers(2) { members in
            let (one, two) = (members[0], members[1])
            try await one.enter(swarmKeys())
            try await two.enter(swarmKeys(), seeds: [one])
            try await two.add("db", at: 3)
            try await one.add("api", at: 4)
            try await one.add("web", at: 5)
            try await one.commit(.drainEndpoint("web.id"))
            #expect(try await two.sees(["api", "(web)"]))
            try await one.gossip.isolate(true)
            #expect(try await two.sees(["(api)", "(web)"]))
            try await one.gossip.isolate(false)
            #expect(try await two.sees(["api", "(web)"]))
        }
    }

    @Test("a node that leaves the swarm has its configured gossip again")
    func leaving() async throws {
        try await withSwarmMembers(2) { members in
            let (one, two) = (members[0], members[1])
            try await one.enter(swarmKeys())
            try await two.enter(swarmKeys(), seeds: [one])
            try await one.add("web", at: 2)
            try await two.add("db", at: 3)
            #expect(try await one.sees(["db"]))
            let key = try #require(await one.gossip.engine.run?.keys.ring.primary)
            let other = String(repeating: "A", count: 43) + "="
            for route in [
                GossipRoute.leave, .addKey(other), .useKey(KeyCipher.fingerprint(of: key)),
            ] {
                let fault = await #expect(throws: DockerFault.self) {
                    try await one.gossip.answer(route, index: 0)
                }
                #expect(fault?.status == 409)
            }
            await one.gossip.leave()
            #expect(try await two.sees([]))
            #expect(try await one.others() == [])
            #expect(one.gossip.service?.isOfSwarm == false)
            #expect(one.gossip.service?.endpoint.address == .v4(IPv4Address(127, 0, 0, 1)))
            #expect(try await one.status().gossip == .serving)
            // It can come back.
            try await one.enter(swarmKeys(), seeds: [two])
            #expect(try await one.sees(["db"]))
            #expect(try await two.sees(["web"]))
        }
    }

    @Test("without an address or a key the node keeps its configured gossip, and says why")
    func refusals() async throws {
        try await withSwarmMembers(2) { members in
            let (one, two) = (members[0], members[1])
            await #expect(throws: StartupError.self) { try await one.enter([]) }
            try await one.enter(swarmKeys())
            let taken = one.swarm(swarmKeys())
            let error = await #expect(throws: StartupError.self) {
                try await two.gossip.enter(taken)
            }
            #expect(error?.description.contains("stop the program that uses it") == true)
            #expect(two.gossip.service?.isOfSwarm == false)
            #expect(try await two.status().gossip == .serving)
        }
    }

    private func peer(_ last: UInt8, of member: SwarmMember) -> PeerRecord {
        PeerRecord(
            address: IPv4Address(10, 0, 1, last),
            prefixBits: 24,
            hardwareAddress: [2, 66, 10, 0, 1, last],
            tunnelAddress: member.address
        )
    }

    /// The first addresses that a node knows on the network.
    private func first(_ member: SwarmMember) async -> [PeerRecord]? {
        for await peers in member.peers.values() { if let known = peers[Self.id] { return known } }
        return nil
    }

    /// Waits until a node knows these containers on the network; nil: it is not on it.
    private func hears(_ member: SwarmMember, _ peers: [PeerRecord]?) async -> Bool {
        await eventually {
            member.peers.value[Self.id].map { Set($0) } == peers.map { Set($0) }
        }
    }
}
