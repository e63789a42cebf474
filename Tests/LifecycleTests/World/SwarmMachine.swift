import Base
import Node
import SwarmCore

@testable import Simulation

/// A machine of a simulated swarm: its containers, its daemon, and what the daemon has stored.
final class SwarmMachine {
    /// The state directory, except for a manager's log.
    struct Folder {
        var member: Member?
        var orders = NodeOrders()
        /// The unlock key that the files need.
        var lock: [UInt8]?
    }

    /// The room in the state directory.
    struct Disk {
        /// Whether every write fails, except those to the spare segments of a manager's log.
        var isFull = false
        /// Whether these are used up too.
        var isLogFull = false
        /// The time that a manager needs to read its log.
        var readMilliseconds: UInt64 = 0
        /// The time of a sync of the node's orders, if it is not that of the world's conditions.
        var orderSyncMilliseconds: UInt64?
        /// The run of the node whose orders cannot be stored, and since when.
        var failedWrite: (boot: Int, generation: Int, since: Moment)?

        /// Whether a single sync outlasts the node's patience with a write.
        var isHanging: Bool { orderSyncMilliseconds ?? 0 >= 15_000 }
    }

    let name: String
    /// How many nanoseconds its calendar is ahead.
    var clockError: Int64
    var version: SimulatedVersion
    var engine = ModelEngine()
    var isEngineAway = false
    var folder = Folder()
    var disk = Disk()
    /// Nil for a machine that does not tell its addresses.
    var addresses: MachineAddresses?
    /// Nil while it does not run.
    var daemon: SwarmDaemon?
    /// Counts the starts and ends of the daemon.
    var boot = 0
    /// Counts the certificate requests of this machine.
    var requests = 0

    var faults: Set<SwarmFault> = []

    /// When something outside began to keep the node from its work; nil while nothing does.
    var awaySince: Moment?
    var backSince = Moment.zero
    /// Tasks that were replaced while the node was away, and have to stop.
    var replaced: Set<TaskID> = []

    init(_ name: String, clockError: Int64, version: SimulatedVersion) {
        self.name = name
        self.clockError = clockError
        self.version = version
    }

    /// Makes this the machine's only address.
    func give(_ address: IPAddress) {
        addresses = MachineAddresses()
        addresses?.present = [address]
        addresses?.towardManagers = address
        addresses?.replacement = address
    }

    var rules: RulesVersion { version.rules }
    var node: NodeID? { folder.member?.id }
    var role: NodeRole { folder.member?.role ?? .worker }
    var isDaemonUp: Bool { daemon != nil }
    var isIsolated: Bool { daemon?.orders?.isIsolated ?? true }
    /// Whether its daemon takes part in a swarm.
    var isActive: Bool {
        daemon?.phase.activeMember != nil && daemon?.orders != nil && daemon?.orders?.removal == nil
    }
    var hasPower: Bool { !faults.contains(.crash) }
    var isCut: Bool { faults.contains(.cut) || faults.contains(.remove) }
    var isMute: Bool { faults.contains(.mute) }
    var isReachable: Bool { hasPower && !isCut && !isMute }
}

/// The process of a daemon: the product's engine, and what its shells would keep.
final class SwarmDaemon {
    /// Chores of the manager that are not done yet.
    struct Round {
        let number: UInt64
        var rest: [ManagerUpkeep.Chore]
        var isDone = true
    }

    var engine: NodeLifecycle { didSet { due = nil } }
    /// When the engine has work; nil after a change.
    var due: Moment?
    /// The commands without a reply.
    var commands: [NodeLifecycle.CommandID: NodeCommand] = [:]
    /// Nil while no node runs.
    var orders: NodeOrders?
    /// Changes with each start and end of the node.
    var generation = 0
    /// The connection of the session, and what the node proves itself with.
    var link: Dispatch.LinkID?
    var identity: NodeIdentity?
    /// The swarm's root as managers said last.
    var root: [UInt8] = []
    /// The request to join the swarm or the managers' log.
    var call: SwarmCall?
    var unlockKey: [UInt8]?
    /// What the node has told managers with its last report.
    var report: (number: UInt64, statuses: [TaskStatusReport])?
    var round: Round?
    var keeper = BuildKeeper()
    /// Whether the manager has changed since the engine was told.
    var hasNews = false
    /// Whether the operator has allowed it to delete a manager's log.
    var isForced = false

    init(seed: UInt64, at now: Moment) {
        engine = NodeLifecycle(runsTasks: true, seed: seed, at: now)
    }

    var phase: NodeLifecycle.Phase { engine.phase }
}

/// What the simulation needs of a node's certificate; a root is just a name.
struct SwarmCertificate: Hashable {
    var role = NodeRole.worker
    /// When its validity begins, in seconds of its issuer's calendar.
    var began: Int64 = 0
    /// The roots that vouch for it: two while one replaces the other.
    var roots: [String] = []

    init(_ text: [UInt8]) {
        let parts = String(decoding: text, as: UTF8.self).split(separator: " ")
        guard parts.count > 3 else { return }
        role = UInt8(parts[0]).flatMap(NodeRole.init) ?? .worker
        began = Int64(parts[1]) ?? 0
        roots = parts.dropFirst(3).map(String.init)
    }

    var validity: ClosedRange<Timestamp> {
        Timestamp.zero.advanced(by: began - 3_600)...Timestamp.zero.advanced(by: began + 7_776_000)
    }

    /// The text of a certificate for a request, which no other one has.
    static func issue(
        _ role: NodeRole,
        for request: [UInt8],
        by authority: RootCA,
        at time: Timestamp
    ) -> [UInt8] {
        Array("\(role.rawValue) \(time.nanoseconds / 1_000_000_000) ".utf8) + request + [32]
            + (authority.rotation?.crossSigned ?? authority.certificate)
    }
}

extension NodeIdentity {
    var role: NodeRole { SwarmCertificate(certificate).role }

    var issuer: [UInt8] { Array((SwarmCertificate(certificate).roots.first ?? "").utf8) }

    /// Whether TLS between two nodes succeeds.
    func accepts(_ other: NodeIdentity) -> Bool {
        // A node also trusts the new root that has issued its own certificate.
        [other.root, other.issuer].contains(where: isTrusted)
            && [root, issuer].contains(where: other.isTrusted)
    }

    func isTrusted(by root: [UInt8]) -> Bool {
        SwarmCertificate(certificate).roots.contains(String(decoding: root, as: UTF8.self))
    }

    func with(
        root: [UInt8]? = nil,
        certificate: [UInt8]? = nil,
        key: [UInt8]? = nil
    ) -> NodeIdentity {
        NodeIdentity(
            cluster: cluster,
            node: node,
            root: root ?? self.root,
            certificate: certificate ?? self.certificate,
            key: key ?? self.key
        )
    }
}
