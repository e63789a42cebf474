import Base
import Overlay
import Testing

@Suite("Probes of the paths to other nodes")
struct PathWatchTests {
    /// A node with one backend on each of so many other nodes, all of which answer probes.
    private func probes(_ count: Int) throws -> (all: [PathProbe], tables: OverlayTables) {
        let id = try #require(OverlayID("ingress"))
        let gateway = try #require(InterfaceIP("10.0.0.1/16"))
        var network = OverlayNetwork(id: id, gateways: [gateway], tunnels: [gateway.subnet: 4096])
        network.isIngress = true
        var tables = OverlayTables()
        tables.mesh = RoutingMesh(
            network: network,
            address: try #require(InterfaceIP("10.0.0.2/16"))
        )
        let peers = (0..<UInt32(count)).compactMap { number in
            OverlayPeer(
                address: IPv4Address(0x0a00_0100 + number),
                node: .v4(IPv4Address(0xc0a8_0001 + number))
            )
        }
        tables.peers[id] = peers
        tables.services = [id: [IPv4Address(10, 0, 0, 9): peers.map(\.address)]]
        return (
            tables.probes(
                at: Dictionary(uniqueKeysWithValues: peers.map { ($0.node, $0.address) })
            ), tables
        )
    }

    @Test("any number of broken paths among 30 is known within 30 rounds", arguments: [1, 30])
    func noticed(count: Int) throws {
        let all = try probes(30).all
        var watch = PathWatch()
        for _ in 0..<40 { for probe in watch.next(of: all) { watch.note(nil, on: probe.path) } }
        let broken = Set(all.prefix(count).map(\.path))
        for _ in 0..<25 {
            for probe in watch.next(of: all) {
                watch.note(broken.contains(probe.path) ? .noTCP : nil, on: probe.path)
            }
        }
        #expect(Set(watch.broken.keys) == broken)
        for probe in watch.next(of: all) { watch.note(nil, on: probe.path) }
        #expect(watch.broken.isEmpty)
    }

    @Test("the rate does not grow with the swarm, and an older node is not probed")
    func rate() throws {
        let (all, tables) = try probes(1_000)
        var watch = PathWatch()
        #expect(all.count == 1_000 && watch.next(of: all).count == 2)
        #expect(tables.probes(at: [:]).isEmpty)
    }

    @Test("at most half of a service's backends are avoided", arguments: [(1, 4), (2, 3), (5, 3)])
    func avoided(broken: Int, left: Int) throws {
        var (all, tables) = try probes(5)
        all.removeLast(5 - broken)
        tables.cautions.avoided = tables.addresses(behind: Set(all.map(\.path)))
        let mesh = try #require(tables.mesh)
        let leg = ContainerLeg(
            network: mesh.network.id,
            address: try #require(InterfaceIP("10.0.0.5/16"))
        )
        tables.containers = [
            AttachedContainer(
                id: try #require(OverlayID("a")),
                namespace: NamespacePath(pid: 7),
                legs: [leg]
            )
        ]
        var (kernel, steering) = (ModelKernel(), Steering())
        kernel.start(tables.containers[0])
        for step in OverlayPlan(filtering: tables, from: KernelView()).steps {
            for operation in step.operations { try kernel.apply(operation) }
        }
        _ = steering.run(tables, SteeringNews(), &kernel)
        let counts = try kernel.balance(in: NamespacePath(pid: 7))?.services.values.map(\.count)
        #expect(counts == [left])
    }
}
