import Base
import Gossip
import GossipWire
import Names

/// A container with an address on one network.
struct SyncTask: Hashable {
    /// The service that has no virtual IP.
    static let inRoundRobin = 9
    let number: Int
    let network: Int
    /// Nil for a container outside of services.
    let service: Int?

    var id: String { "task\(number)" }
    var address: IPv4Address {
        IPv4Address(
            UInt8(10 + network / 256),
            UInt8(network % 256),
            UInt8(1 + number / 250),
            UInt8(1 + number % 250)
        )
    }
    var vip: IPv4Address? {
        guard let service, service != Self.inRoundRobin else { return nil }
        return IPv4Address(UInt8(10 + network / 256), UInt8(network % 256), 0, UInt8(100 + service))
    }

    var endpoint: Endpoint {
        var endpoint = Endpoint(id: id, network: SyncWorld.names[network], name: Self.name(id))
        endpoint.ipv4 = address
        endpoint.service = service.map { ServiceMembership(name: Self.name("web\($0)"), vip4: vip) }
        return endpoint
    }

    static func name(_ text: String) -> DomainName { (try? DomainName(text)) ?? .root }
}

/// A machine of a simulated swarm: what outlives its daemon.
final class SyncMachine {
    let place: Int
    var address: PeerAddress
    /// The files `node.id` and `gossip.members`.
    var id: [UInt8]
    var earlierMembers: [PeerAddress] = []
    var tasks: [SyncTask] = []
    /// The tasks of `names.log`, which may have ended while the daemon did not run.
    var stored: [SyncTask] = []
    /// What the kernel has, by networks.
    var peers: Peers = [:]
    var backends: [String: [IPv4Address: [IPv4Address]]] = [:]
    var daemon: SyncDaemon?
    /// Whether the daemon has run since the machine's start.
    var isWarm = false
    /// Machines reach each other if they are on the same side.
    var side = 0

    init(_ place: Int, id: UInt8) {
        self.place = place
        self.id = [UInt8](repeating: id, count: 16)
        address = PeerAddress(.v4(IPv4Address(192, 0, 2, UInt8(1 + place))), port: 7946)
    }

    /// The networks on which the node is; every node is on the first one, as on `ingress`.
    var networks: [Int] { Set(tasks.map(\.network) + [0]).sorted() }

    /// The addresses of its containers and of its mesh, by networks and keys.
    var ownPeers: [NetworkID: [[UInt8]: PeerRecord]] {
        let mesh = IPv4Address(10, 0, 0, UInt8(1 + place))
        // As in earlier builds, this key changes with the machine's address.
        var all = [SyncWorld.ids[0]: [Array("mesh.\(address.address)".utf8): peer(mesh)]]
        for task in tasks {
            all[SyncWorld.ids[task.network], default: [:]][Array(task.id.utf8)] = peer(task.address)
        }
        return all
    }

    func peer(_ container: IPv4Address) -> PeerRecord {
        PeerRecord(
            address: container,
            prefixBits: 16,
            hardwareAddress: [2, 66, 0, 0, 0, 0],
            tunnelAddress: address.address
        )
    }
}

/// The names of one daemon, on its control thread.
final class SyncDaemon {
    var registry = Registry(policy: NamePolicy(), seed: 1)
    var sync: TableSync
    var swarm = SwarmTables()
    var gossip: SyncGossip?
    /// Whether it has found its containers, and so announces their addresses.
    var hasAdopted = false
    /// The backends that the engine reported last.
    var peers: Peers = [:]
    var backends: Backends = [:]
    /// The nodes that it reported as heard, and since when.
    var heard: [IPAddress: Moment] = [:]

    init() {
        var rules = TableSync.Rules()
        // The engine has to be right without an audit.
        rules.auditPeriod = 1 << 40
        sync = TableSync(rules, codec: .wire)
    }

    func handle(_ input: TableSync.Input, at now: Moment) { sync.handle(input, &registry, at: now) }

    func apply(_ changes: [Change], at now: Moment) {
        handle(.applied(registry.apply(checked: changes, at: now)), at: now)
    }
}

/// The gossip thread of one run.
final class SyncGossip {
    var membership: Membership
    var tables: NetworkDB
    let own: Alive
    /// What waits for the control thread.
    var events: [MemberNews] = []
    var news: [TableNews] = []
    var isAnnounced = false
    var openStreams = 0
    /// Those who wait for the answer to a push/pull; nil closes the stream.
    var askers: [StreamID: (PushPull?) -> Void] = [:]
    /// Inputs from the control thread keep their order.
    var lastInput = Moment.zero

    init(on machine: SyncMachine, run: Int, seed: UInt64, at now: Moment) {
        let milliseconds = now.milliseconds(since: .zero)
        var meta = NodeMeta(
            name: Array("n\(machine.place)".utf8),
            id: machine.id,
            boot: milliseconds << 16 | UInt64(run)
        )
        meta.capabilities = .all
        own = Alive(
            node: NodeName("n\(machine.place)-\(run)"),
            incarnation: Incarnation(UInt32(milliseconds / 1_000) + UInt32(run)),
            address: AddressBytes(machine.address.address),
            port: machine.address.port,
            meta: meta.bytes,
            versions: .agreeing
        )
        membership = Membership(own: own, rules: .lan, seed: seed, encode: { $0.bytes }, at: now)
        let time = LamportTime(UInt64(run) << 20)
        tables = NetworkDB(
            own: own,
            rules: NetworkDB.Rules(),
            codec: .wire,
            seed: seed,
            times: (time, time),
            at: now
        )
    }

    var nextWake: Moment {
        min(
            membership.nextWake?.moment ?? .distantFuture,
            tables.nextWake?.moment ?? .distantFuture
        )
    }
}
