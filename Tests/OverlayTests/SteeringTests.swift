import Base
import Overlay
import Seeds
import Testing

@Suite("Overlay: peers and backends")
struct SteeringTests {
    /// Runs a pass, and checks that what it would confirm is in effect.
    @discardableResult
    private func pass(_ steering: inout Steering, _ world: inout SteeringWorld) -> Steering.Report {
        let (tables, news) = (world.tables, world.news)
        world.news = SteeringNews()
        let report = steering.run(tables, news, &world)
        var seen = world
        seen.tables = tables
        for container in tables.containers {
            for leg in container.legs where !report.lagging.contains(leg.network) {
                guard let wanted = tables.services?[leg.network] else { continue }
                for (service, backends) in world.shown(container.namespace) ?? [:]
                where leg.address.subnet.contains(.v4(service)) {
                    #expect(
                        Set(backends).isSubset(of: wanted[service] ?? [])
                            || wanted[service] == [] && seen.areSilent(backends),
                        "a drain is not in effect"
                    )
                }
            }
        }
        return report
    }

    private func expectAllBackends(in container: AttachedContainer, _ world: SteeringWorld) {
        let wanted = Balance(
            networks: container.legs.compactMap { world.tables.services?[$0.network] }
        )
        var shown = world.shown(container.namespace)
        for (service, backends) in shown ?? [:]
        where wanted.services[service] == [] && world.areSilent(backends) { shown?[service] = [] }
        #expect(shown == wanted.services)
    }

    /// A node at rest, whose first container is on the first network.
    private func start(_ seed: UInt64, changes: Int = 0) throws -> (Steering, SteeringWorld) {
        var (steering, world) = (Steering(), SteeringWorld(seed: seed))
        try world.addContainer(on: [SteeringWorld.networks[0]])
        for _ in 0..<changes { try world.changeTables() }
        world.deliverPeers()
        try world.build(.max)
        #expect(pass(&steering, &world) == Steering.Report())
        return (steering, world)
    }

    @Test(
        "the order holds although any operation is slow or fails",
        arguments: Seeds.of(UInt64(1)...60, atLeast: 3)
    )
    func order(seed: UInt64) throws {
        var (steering, world) = try start(seed)
        for _ in 0..<80 {
            world.faults = (world.dice.below(50), world.dice.below(30))
            try world.changeTables()
            pass(&steering, &world)
            if world.dice.below(4) > 0 { continue }
            // A plan stands still, wherever it is.
            world.faults = (0, 0)
            world.deliverPeers()
            pass(&steering, &world)
            expectAllBackends(in: world.tables.containers[0], world)
            world.runSweeps()
        }
        world.faults = (0, 0)
        world.deliverPeers()
        world.giveUp()
        try world.build(.max)
        #expect(pass(&steering, &world) == Steering.Report())
        world.runSweeps()
        for container in world.tables.containers { expectAllBackends(in: container, world) }
        for client in world.clients {
            let backends = world.shown(client.path)?[client.service] ?? [client.service]
            let backend = client.flow.backend
            #expect(
                client.isStream ? world.reaches(backend) : backends.contains(backend),
                "\(client) is stuck"
            )
        }
    }

    @Test(
        "a new daemon changes nothing while tables are missing, or their nodes silent",
        arguments: Seeds.of(UInt64(1)...10)
    )
    func restart(seed: UInt64) throws {
        var (steering, world) = (Steering(), try start(seed, changes: 60).1)
        let before = world.kernel
        (world.tables.peers, world.tables.services) = ([:], [:])
        world.tables.unknownServices = Set(SteeringWorld.networks.map(\.id))
        pass(&steering, &world)
        #expect(world.kernel == before)
        world.tables.cautions.spared = before.accepted
        for network in SteeringWorld.networks { world.tables.peers[network.id] = [] }
        pass(&steering, &world)
        #expect(world.kernel == before)

        let id = SteeringWorld.networks[0].id
        let address = try #require(before.view.rows[id]?.first?.value.neighbours.keys.min())
        let owner = try #require(
            OverlayPeer(address: address, node: .v4(IPv4Address(192, 0, 2, 99)))
        )
        world.tables.peers[id] = [owner]
        pass(&steering, &world)
        #expect(world.kernel.view.rows[id]?.first?.value.nodes[owner.hardware] == owner.node)
    }

    @Test("a change is one call for each container on its network, and no change is none")
    func cost() throws {
        var (steering, world) = try start(1, changes: 100)
        let (calls, network) = (world.calls, SteeringWorld.networks[1])
        pass(&steering, &world)
        #expect(world.calls == calls)
        world.tables.services?[network.id, default: [:]][SteeringWorld.service(3, on: network)] = []
        pass(&steering, &world)
        #expect(
            world.calls - calls
                == world.tables.containers.flatMap(\.legs).count { $0.network == network.id }
        )
    }
}
