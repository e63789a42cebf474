import Base
import Overlay
import Seeds
import Testing

@Suite("Overlay: plans")
struct OverlayPlanTests {
    /// Carries out the plan, but at most so many operations.
    static func run(
        _ kernel: inout ModelKernel,
        _ tables: OverlayTables,
        operationsMax: Int = .max
    ) throws {
        var predicted = kernel.view
        let plan = OverlayPlan(from: predicted, to: tables)
        for operation in plan.steps.flatMap(\.operations).prefix(operationsMax) {
            do {
                try kernel.apply(operation)
            } catch {
                Issue.record("\(operation): \(error)")
                throw error
            }
            predicted.apply(operation)
            let view = kernel.view
            if predicted != view { Issue.record("\(operation) was not predicted") }
            // Dictionaries with the same storage are compared at once.
            predicted = view
        }
        var steering = Steering()
        #expect(steering.run(tables, SteeringNews(), &kernel).problems == [])
    }

    /// What has to be equal however a state was reached.
    ///
    /// Containers keep their settings and rules when they lose their legs, and
    /// the node goes on forwarding.
    private static func essence(_ kernel: ModelKernel) -> [OverlayPlace: ModelKernel.Space] {
        var spaces = kernel.spaces
        for (place, shown) in kernel.spaces {
            if case .network = place { continue }
            var space = shown
            if place == .node || space.devices.isEmpty {
                space.settings = [:]
                space.filter = nil
            }
            space.settings = space.settings.filter { !$0.key.hasSuffix("rp_filter") }
            if [nil, .container(), .task(nil, nil)].contains(space.filter?.role) {
                // Ways to the mesh that no packet takes any more.
                space.answerRoute = nil
                space.answerRules = []
                for name in shown.devices.keys { space.devices[name]?.shown.rows = TunnelRows() }
                if space.filter?.services.choices == [] { space.filter = nil }
            }
            // Rules for addresses that the namespace no longer has match no packet.
            let own = shown.devices.values.flatMap(\.shown.addresses)
            space.answerRules = space.answerRules.filter { rule in
                switch rule {
                case .exceptOwn(let address): own.contains { $0.address == address }
                case .notFrom: true
                }
            }
            spaces[place] = space
        }
        return spaces
    }

    @Test(
        "any sequence of tables, interrupted anywhere, ends as if the last one was built at once",
        arguments: Seeds.of(0..<48),
        [false, true]
    )
    func convergence(seed: Int, hasRouters: Bool) throws {
        var world = World(generator: SeededGenerator(seed: UInt64(seed)), hasRouters: hasRouters)
        let listing =
            "-N DOCKER\n-A FORWARD -j DOCKER-USER\n-A DOCKER-USER -s 192.0.2.1 -j DROP\n"
            + "-A DOCKER-USER -j RETURN\n"
        let chain = seed % 2 == 0 ? ForwardFilter(listing: listing) : nil
        var kernel = ModelKernel()
        kernel.forwardFilter = chain
        for _ in 0..<20 {
            var tables = try world.tables()
            for container in tables.containers { kernel.start(container) }
            let operationsMax = Int(world.generator.below(60))
            try Self.run(&kernel, tables, operationsMax: operationsMax)
            if world.generator.below(3) == 0 { kernel.damage(using: &world.generator) }
            // Containers end at any moment and take their interfaces along.
            let gone = kernel.spaces.keys.filter { place in
                guard case .container(let path) = place else { return false }
                return !tables.containers.contains { $0.namespace == path }
            }
            .sorted { "\($0)" < "\($1)" }
            for place in gone where world.generator.below(2) == 0 { kernel.end(place) }
            tables.isComplete = true
            if tables.peers.isEmpty { tables.peers = world.peers() }
            if tables.services == nil { tables.services = world.services() }
            try Self.run(&kernel, tables)
            if world.generator.below(2) == 0 {
                tables.services = world.services()
                for port in tables.ports.keys.sorted(by: { "\($0)" < "\($1)" }) {
                    tables.ports[port] = [IPv4Address](
                        repeating: IPv4Address(10, 0, 0, 9),
                        count: Int(world.generator.below(20))
                    )
                }
                try Self.run(&kernel, tables)
            }
            #expect(OverlayPlan(from: kernel.view, to: tables).steps == [])

            var fresh = ModelKernel()
            fresh.forwardFilter = chain
            for case .container(let path) in kernel.spaces.keys {
                guard let container = tables.containers.first(where: { $0.namespace == path })
                else { continue }
                fresh.start(container)
            }
            try Self.run(&fresh, tables)
            var ended = kernel
            for place in kernel.spaces.keys where fresh.spaces[place] == nil {
                #expect(kernel.spaces[place]?.devices.isEmpty ?? true, "\(place) is left")
                ended.end(place)
            }
            #expect(Self.essence(ended) == Self.essence(fresh))
            #expect(kernel.rules == fresh.rules && kernel.accepted == fresh.accepted)
            #expect(kernel.forwardFilter == fresh.forwardFilter)
        }
        try Self.run(&kernel, OverlayTables())
        #expect(kernel.view.node.isEmpty && kernel.view.networks.isEmpty)
        #expect(kernel.rules.isEmpty)
        #expect(kernel.forwardFilter == chain)
        #expect(kernel.spaces.values.allSatisfy { $0.devices.isEmpty && $0.routes.isEmpty })
    }

    @Test("containers of a network see each other; only networks that are not internal lead out")
    func shape() throws {
        var kernel = ModelKernel()
        var tables = OverlayTables(gateway: World.gateways[0], networks: World.networks)
        let addresses = [["10.0.0.10/24"], ["10.0.1.10/24"], ["10.0.1.11/24", "10.1.3.9/24"]]
        for (number, list) in addresses.enumerated() {
            let legs = try list.map { text in
                let address = try #require(InterfaceIP(text))
                let network = World.networks.first { network in
                    network.gateways.contains { $0.subnet == address.subnet }
                }
                return ContainerLeg(network: try #require(network).id, address: address)
            }
            let container = AttachedContainer(
                id: try #require(OverlayID("c\(number)")),
                namespace: NamespacePath(pid: Int32(number)),
                legs: legs
            )
            tables.containers.append(container)
            kernel.start(container)
        }
        // Otherwise some legs would start a second late.
        let indices = OverlayPlan(from: kernel.view, to: tables).steps.flatMap(\.operations)
            .compactMap { operation -> Int? in
                guard case .addLeg(_, let index, _, _, _, _) = operation.action else { return nil }
                return index
            }
        #expect(indices.count == 6 && indices.allSatisfy { $0 > 1_000_000 })
        try Self.run(&kernel, tables)
        func space(_ number: Int) throws -> ModelKernel.Space {
            try #require(kernel.spaces[.container(NamespacePath(pid: Int32(number)))])
        }
        let alone = AttachedContainer(
            id: try #require(OverlayID("c3")),
            namespace: NamespacePath(pid: 3),
            legs: []
        )
        tables.containers.append(alone)
        kernel.start(alone)
        try Self.run(&kernel, tables)
        #expect(try space(3).routes.map(\.interface) == ["eth0"])
        #expect(kernel.view.networks.keys.sorted().map(\.description) == ["net0", "net1", "net3"])
        #expect(try space(0).devices.keys.sorted() == ["eth0", "eth1"])
        #expect(try space(0).devices["eth1"]?.shown.addresses.description == "[172.18.0.2/16]")
        #expect(try space(0).routes.map(\.router.description) == ["172.18.0.1"])
        #expect(try space(0).settings["ipv4/ip_unprivileged_port_start"] == "0")
        #expect(try space(1).devices.keys.sorted() == ["eth0"])
        #expect(try space(1).routes.isEmpty)
        let routes = try space(2).routes.map {
            "\($0.destination?.description ?? "-") \($0.router)"
        }
        #expect(routes.sorted() == ["- 172.18.0.1", "10.0.3.0/24 10.1.3.1"])
        let ports = kernel.view.node.filter { $0.key != GatewayBridge.name }.map(\.value)
        #expect(ports.count == 3)
        #expect(ports.allSatisfy { $0.isIsolated && $0.bridge == GatewayBridge.name })
    }

    @Test("a report has the network's legs, connected or not")
    func report() throws {
        var kernel = ModelKernel()
        let id = try #require(OverlayID("c1"))
        let network = World.networks[0]
        let address = try #require(InterfaceIP("10.0.0.9/24"))
        let container = AttachedContainer(
            id: id,
            namespace: NamespacePath(pid: 1),
            legs: [ContainerLeg(network: network.id, address: address)]
        )
        kernel.start(container)
        #expect(kernel.view.report(of: network.id, OverlayTables()) == nil)
        let tables = OverlayTables(
            gateway: World.gateways[0],
            networks: World.networks,
            containers: [container]
        )
        try Self.run(&kernel, tables)
        let report = try #require(kernel.view.report(of: network.id, OverlayTables()))
        #expect(report.gateways == network.gateways)
        let leg = try #require(report.legs.first)
        #expect(report.legs.count == 1 && leg.isConnected && leg.mtu == 1450)
        #expect(leg.mark.description == "c1 eth0 10.0.0.9/24 02:42:0a:00:00:09 net:[0]")
        #expect(leg.port == "veth0a000009" && leg.egress?.description == "172.18.0.2/16")
        let place = OverlayPlace.network(network.id)
        try kernel.apply(OverlayOperation(place: place, action: .remove("br0")))
        let broken = try #require(kernel.view.report(of: network.id, OverlayTables()))
        #expect(broken.gateways == [] && broken.legs.map(\.isConnected) == [false])
    }

    @Test("a container keeps its address on the gateway bridge, and new ones get free ones")
    func egress() throws {
        var kernel = ModelKernel()
        let subnet = try #require(CIDR("172.18.0.0/29"))
        var tables = OverlayTables(
            gateway: GatewayBridge(subnet: subnet),
            networks: World.networks
        )
        func container(_ number: Int) throws -> AttachedContainer {
            let address = try #require(InterfaceIP("10.0.0.\(10 + number)/24"))
            return AttachedContainer(
                id: try #require(OverlayID("c\(number)")),
                namespace: NamespacePath(pid: Int32(number)),
                legs: [ContainerLeg(network: World.networks[0].id, address: address)]
            )
        }
        func addresses() -> [String] {
            kernel.view.node.values.compactMap { LegMark($0.mark) }
                .map { "\($0.container) \($0.address.address)" }.sorted()
        }
        for number in 1...5 {
            tables.containers.append(try container(number))
            kernel.start(tables.containers[number - 1])
            try Self.run(&kernel, tables)
        }
        #expect(addresses() == (1...5).map { "c\($0) 172.18.0.\($0 + 1)" })
        tables.containers.append(try container(6))
        kernel.start(tables.containers[5])
        let full = OverlayPlan(from: kernel.view, to: tables)
        #expect(
            full.problems.map(\.description) == [
                "container c6: no address is free on waggle_gwbridge"
            ]
        )
        #expect(full.steps == [])
        tables.containers.removeFirst(2)
        try Self.run(&kernel, tables)
        try Self.run(&kernel, tables)
        #expect(
            addresses() == [
                "c3 172.18.0.4", "c4 172.18.0.5", "c5 172.18.0.6", "c6 172.18.0.2",
            ]
        )
    }

    @Test("containers that a new daemon does not know yet keep their legs")
    func unknown() throws {
        var world = World(generator: SeededGenerator(seed: 7))
        var kernel = ModelKernel()
        var tables = try world.tables()
        tables.gateway = World.gateways[0]
        tables.isComplete = true
        // The rules for published ports stay until the services are known.
        tables.ports = [:]
        for place in tables.containers.indices { tables.containers[place].hostPorts = [:] }
        for container in tables.containers { kernel.start(container) }
        try Self.run(&kernel, tables)
        let before = kernel
        tables.isComplete = false
        tables.peers = [:]
        while let last = tables.containers.popLast() {
            #expect(OverlayPlan(from: kernel.view, to: tables).steps == [], "without \(last.id)")
        }
        tables.gateway = nil
        try Self.run(&kernel, tables)
        #expect(kernel == before)
        #expect(kernel.view.gateway == World.gateways[0])
    }

    @Test("a container with a wrong address gets no legs, and others do")
    func problems() throws {
        let id = World.networks[0].id
        func container(
            _ name: String,
            _ network: OverlayID,
            _ address: String
        ) throws
            -> AttachedContainer
        {
            AttachedContainer(
                id: try #require(OverlayID(name)),
                namespace: NamespacePath(pid: 1),
                legs: [ContainerLeg(network: network, address: try #require(InterfaceIP(address)))]
            )
        }
        let containers = [
            try container("good", id, "10.0.0.5/24"),
            try container("twice", id, "10.0.0.5/24"),
            try container("gateway", id, "10.0.0.1/24"),
            try container("outside", id, "10.9.0.5/24"),
            try container("lost", try #require(OverlayID("none")), "10.0.0.6/24"),
            try container("good", id, "10.0.0.7/24"),
        ]
        let tables = OverlayTables(networks: World.networks, containers: containers)
        let plan = OverlayPlan(from: KernelView(), to: tables)
        #expect(
            plan.problems.map(\.description) == [
                "container twice: 10.0.0.5/24 belongs to another interface",
                "container gateway: 10.0.0.1/24 belongs to another interface",
                "container outside: 10.9.0.5/24 is in no subnet of network net0",
                "container lost: network none is not known",
                "container good: another container has its id",
            ]
        )
        #expect(plan.steps.map(\.subject.description) == ["network net0", "container good"])
    }

    @Test("packets of containers fit into the node's own")
    func mtu() throws {
        let id = try #require(OverlayID("c1"))
        let address = try #require(InterfaceIP("10.0.0.5/24"))
        func mtu(_ network: OverlayNetwork, _ tunnel: TunnelEnd?) throws -> Int? {
            var tables = OverlayTables(networks: [network])
            tables.tunnel = tunnel
            let leg = ContainerLeg(network: network.id, address: address)
            tables.containers = [
                AttachedContainer(id: id, namespace: NamespacePath(pid: 1), legs: [leg])
            ]
            var kernel = ModelKernel()
            kernel.start(tables.containers[0])
            try Self.run(&kernel, tables)
            return kernel.view.report(of: network.id, OverlayTables())?.legs.first?.mtu
        }
        let network = World.networks[0]
        #expect(try World.ends.map { try mtu(network, $0) } == [1450, 1450, 1350])
        #expect(try mtu(network, nil) == 1450)
        let local = OverlayNetwork(id: network.id, gateways: network.gateways, mtu: 9000)
        #expect(try mtu(local, World.ends[2]) == 9000)
    }

    @Test("a container that has ended keeps its address until another one has it")
    func ended() throws {
        let network = World.networks[0].id
        let address = try #require(InterfaceIP("10.0.0.5/24"))
        func container(_ number: Int32) throws -> AttachedContainer {
            AttachedContainer(
                id: try #require(OverlayID("c\(number)")),
                namespace: NamespacePath(pid: number),
                legs: [ContainerLeg(network: network, address: address)]
            )
        }
        var kernel = ModelKernel()
        var tables = OverlayTables(networks: World.networks, containers: [try container(1)])
        tables.tunnel = World.ends[0]
        func owners() throws -> [String] {
            try Self.run(&kernel, tables)
            return (kernel.view.report(of: network, OverlayTables())?.legs ?? []).map {
                "\($0.mark.container)"
            }
        }
        for number in 1...2 { kernel.start(try container(Int32(number))) }
        #expect(try owners() == ["c1"])
        tables.containers[0].hasEnded = true
        #expect(try owners() == ["c1"])
        var (early, emptied) = (tables, kernel)
        early.vacate(try container(2).legs)
        try Self.run(&emptied, early)
        #expect(
            emptied.view.report(of: network, OverlayTables())?.legs.count == 0,
            "the network stays"
        )
        tables.containers.append(try container(2))
        #expect(try owners() == ["c2"])
        tables.containers[1].hasEnded = true
        #expect(try owners() == ["c2"])
        func peer(_ node: IPAddress) throws -> OverlayPeer {
            try #require(OverlayPeer(address: address.address, node: node))
        }
        // This node's own record, then that of another one.
        tables.peers = [network: [try peer(World.ends[0].address)]]
        #expect(try owners() == ["c2"])
        tables.peers = [network: [try peer(.v4(IPv4Address(192, 0, 2, 9)))]]
        #expect(try owners() == [])
    }

    @Test("a namespace that an interrupted command left behind is made again")
    func broken() throws {
        var world = World(generator: SeededGenerator(seed: 3))
        let tables = try world.tables()
        let id = try #require(tables.containers.first?.legs.first?.network)
        let plan = OverlayPlan(from: KernelView(brokenNamespaces: [id]), to: tables)
        let actions = plan.steps.flatMap(\.operations).map(\.action)
        let removal = try #require(actions.firstIndex(of: .removeNamespace(id)))
        let addition = try #require(actions.firstIndex(of: .addNamespace(id)))
        #expect(removal < addition)
    }
}
