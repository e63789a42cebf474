import Base
import Overlay
import Testing

/// A node whose plans and passes run side by side, as on the data plane's two threads.
///
/// Any call of a pass may fail, or take so long that plans go on and the tables change meanwhile.
struct SteeringWorld {
    static let networks = Array(OverlayPlanTests.World.networks.prefix(2))

    struct Client {
        let path: NamespacePath
        let flow: Flow
        let service: IPv4Address
        let isStream: Bool
    }

    var dice: SeededGenerator
    var kernel = ModelKernel()
    var tables = OverlayTables(networks: networks)
    var news = SteeringNews()
    /// Of 100 calls, how many fail, and how many are slow.
    var faults: (failing: UInt32, slow: UInt32) = (0, 0)
    private(set) var calls = 0
    private(set) var clients: [Client] = []
    private var plan: [(step: OverlayPlan.Step, done: Int)] = []
    private var sweeps: [(path: NamespacePath, sweep: Sweep)] = []
    /// The tasks of other nodes that have not ended.
    private var live: Set<IPv4Address> = []
    /// Tasks whose peers have not arrived yet.
    private var late: [(network: OverlayID, peer: OverlayPeer)] = []
    private var count: UInt32 = 0

    init(seed: UInt64) {
        dice = SeededGenerator(seed: seed)
        (tables.tunnel, tables.services) = (OverlayPlanTests.World.ends[0], [:])
        for network in Self.networks { tables.peers[network.id] = [] }
    }

    static func service(_ number: UInt32, on network: OverlayNetwork) -> IPv4Address {
        IPv4Address(network.gateways[0].address.value + 250 + number)
    }

    func shown(_ path: NamespacePath) -> VirtualIPs? {
        kernel.spaces[.container(path)]?.filter?.services.current
    }

    func reaches(_ address: IPv4Address) -> Bool {
        kernel.view.rows.values.flatMap(\.values).contains { rows in
            rows.neighbours[address].flatMap { rows.nodes[$0] }.map(kernel.accepted.contains)
                == true
        }
    }

    // MARK: The swarm

    mutating func addContainer(on networks: [OverlayNetwork]) throws {
        count += 1
        let legs = try networks.map { network in
            let address = IPv4Address(network.gateways[0].address.value + count)
            return ContainerLeg(
                network: network.id,
                address: try #require(InterfaceIP(address, prefixBits: 24))
            )
        }
        let id = try #require(OverlayID("c\(count)"))
        let container = AttachedContainer(
            id: id,
            namespace: NamespacePath(pid: Int32(count)),
            legs: legs
        )
        tables.containers.append(container)
        kernel.start(container)
    }

    mutating func changeTables() throws {
        let network = Self.networks[Int(dice.below(2))]
        let (id, service) = (network.id, Self.service(dice.below(3), on: network))
        let backends = tables.services?[id]?[service] ?? []
        switch dice.below(12) {
        case 0 where tables.containers.count < 5:
            try addContainer(on: dice.below(2) == 0 ? [network] : Self.networks)
        case 1...4 where count < 240:
            count += 1
            let address = IPv4Address(network.gateways[0].address.value + count)
            let node = IPv4Address(192, 0, 2, UInt8(2 + dice.below(20)))
            late.append((id, try #require(OverlayPeer(address: address, node: .v4(node)))))
            live.insert(address)
            let kept = backends.dropFirst(Int(dice.below(2)))
            tables.services?[id, default: [:]][service] = kept + [address]
            if dice.below(3) > 0 { deliverPeers() }
        case 5: tables.services?[id]?[service] = nil
        case 6, 7:
            guard let peer = tables.peers[id]?.randomElement(using: &dice) else { break }
            // The task ends, or gossip loses its node.
            if dice.below(2) == 0 {
                live.remove(peer.address)
            } else {
                tables.cautions.spared.insert(peer.node)
            }
            tables.peers[id]?.removeAll { $0 == peer }
            let rest = tables.services?[id]?.mapValues { $0.filter { $0 != peer.address } }
            tables.services?[id] = rest
            news.gone[id, default: []].insert(peer.address)
        default:
            guard let path = tables.containers.randomElement(using: &dice)?.namespace,
                let shown = shown(path), shown[service] != []
            else { break }
            let backend = shown[service]?.randomElement(using: &dice)
            let isStream = backend != nil && dice.below(2) == 0
            let port = NodePort(isStream ? .tcp : .udp, 7)
            let flow = Flow(to: service, port, backend: backend ?? service, isAnswered: true)
            clients.append(Client(path: path, flow: flow, service: service, isStream: isStream))
        }
    }

    mutating func deliverPeers() {
        for (network, peer) in late { tables.peers[network]?.append(peer) }
        late = []
    }

    /// The managers mark the silent nodes as down.
    mutating func giveUp() {
        live = Set(tables.peers.values.joined().map(\.address))
        tables.cautions.spared = []
    }

    // MARK: The other threads

    /// Carries out so many operations of plans.
    mutating func build(_ operations: Int) throws {
        for _ in 0..<operations {
            if plan.isEmpty {
                plan = OverlayPlan(from: kernel.view, to: tables).steps.map { ($0, 0) }
            }
            guard let (step, done) = plan.first else { return }
            let fails = dice.below(400) < faults.failing
            if !fails { try kernel.apply(step.operations[done]) }
            plan[0].done += 1
            guard fails || done + 1 == step.operations.count else { continue }
            _ = news.note(step)
            plan = fails ? [] : Array(plan.dropFirst())
        }
    }

    /// Searches only where the set `traces` would call for it.
    mutating func runSweeps() {
        for (path, sweep) in sweeps {
            let balance = Balance(networks: [shown(path) ?? [:]])
            clients.removeAll { [live] client in
                let flow = client.flow
                let noted = flow.traces(in: Balance()).prefix(1)
                guard client.path == path, !sweep.traces.isDisjoint(with: noted),
                    sweep.isOutdated(flow, in: balance)
                else { return false }
                #expect(
                    !client.isStream || !live.contains(flow.backend),
                    "a live task's connection ends"
                )
                return true
            }
        }
        sweeps = []
        for client in clients where client.isStream && live.contains(client.flow.backend) {
            #expect(reaches(client.flow.backend), "an open connection has lost its rows")
        }
    }

    private mutating func call() throws {
        calls += 1
        if dice.below(100) < faults.slow {
            try changeTables()
            try build(Int(dice.below(30)))
        }
        try check(dice.below(100) >= faults.failing, "planted")
    }
}

extension SteeringWorld: SteeredKernel {
    /// The model has no connections to translate; the scenario `interfaces` has real ones.
    func setCallers(_ callers: [Callers], in path: NamespacePath) -> Bool { true }

    /// Whether the tables lack all of them without saying that they have ended; only such backends may outlast their entries.
    func areSilent(_ backends: [IPv4Address]) -> Bool {
        backends.allSatisfy { address in
            kernel.view.rows.contains { id, tunnels in
                let nodes = tunnels.values.compactMap { rows in
                    rows.neighbours[address].flatMap { rows.nodes[$0] }
                }
                return nodes.contains {
                    tables.cautions.spared.contains($0) || tables.peers[id] == nil
                }
                    && tables.peers[id]?.contains { $0.address == address } != true
            }
        }
    }

    mutating func senders() throws -> Set<IPAddress>? {
        try call()
        return kernel.senders()
    }

    mutating func changeSenders(adding: [IPAddress], removing: [IPAddress]) throws {
        try call()
        try kernel.changeSenders(adding: adding, removing: removing)
    }

    mutating func rows(of tunnels: [String], in network: OverlayID) throws -> [String: TunnelRows] {
        try call()
        return kernel.rows(of: tunnels, in: network)
    }

    mutating func change(_ rows: [RowChange], of tunnel: String, in network: OverlayID) throws {
        try kernel.change(rows.filter { _ in dice.below(2) == 0 }, of: tunnel, in: network)
        try call()
        try kernel.change(rows, of: tunnel, in: network)
    }

    mutating func balance(in path: NamespacePath) throws -> Balance? {
        try call()
        return try kernel.balance(in: path)
    }

    mutating func change(
        _ change: BalanceChange,
        to new: Balance,
        in path: NamespacePath
    ) throws -> Bool {
        try call()
        for backend in change.services.addedBackends {
            #expect(reaches(backend.address), "a backend gets connections before it can be reached")
        }
        return try kernel.change(change, to: new, in: path)
    }

    mutating func sweep(_ sweep: Sweep, in path: NamespacePath) { sweeps.append((path, sweep)) }
}
