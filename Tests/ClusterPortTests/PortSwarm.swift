import Base
import InProcess
import LinuxSystem
import Manager
import OpenSSL
import Raft
import SwarmCore
import Synchronization
import Testing

@testable import ClusterPort

/// A swarm of one manager, with a real port on loopback and a log in memory.
///
/// `OtherManager` is one that does not lead.
final class PortSwarm: Sendable {
    fileprivate struct Log: Sendable {
        var store = ClusterStore()
        var ports: [RaftID: ManagerPort] = [:]
        var leader: RaftID
        var left: [NodeID] = []
        /// Whether a rotation of the root ends before the last renewal is answered.
        var endsRotations = false
    }

    let founding: Founding
    let port: ManagerPort
    private let log: Shelf<Log>
    private let authority: CertificateAuthority

    private init(_ limits: PortLimits) throws {
        let founding = try Founding(
            Founding.Choices(address: "127.0.0.1:2377"),
            at: Clock.unixSeconds()
        )
        let log = Shelf(Log(leader: founding.raftID))
        let root = try #require(founding.commands.first?.rootCA)
        let authority = try CertificateAuthority(
            OpenSSL.Certificate(pem: root.certificate),
            key: PrivateKey(pem: root.key)
        )
        port = try ManagerPort(
            listen: Loopback.own(),
            identity: PortIdentity(founding.identity),
            log: founding.consensus,
            limits: limits,
            hooks: ManagerPort.Hooks(
                propose: { commands, end in
                    log.with { log in
                        log.apply(commands)
                        if log.endsRotations { log.endRotation() }
                    }
                    end(true)
                },
                sign: { request, node, role, _ in
                    guard let cluster = log.with({ $0.store.state.cluster })?.value else {
                        return .failure(SessionRefusal(.later, "there is no cluster yet"))
                    }
                    let now = Clock.unixSeconds()
                    return cluster.certificate(for: request, of: node, as: role, at: now)
                },
                received: { _ in },
                registered: { _, _ in },
                left: { node in log.with { $0.left.append(node) } }
            )
        )
        self.log = log
        self.founding = founding
        self.authority = authority
        log.with { [port] in $0.ports[founding.raftID] = port }
        apply(founding.commands)
        let status = ManagerStatus(raftID: founding.raftID, address: "\(port.endpoint)")
        apply([.setManager(founding.identity.node, status)])
    }

    /// Runs a swarm while `body` runs.
    static func run(
        _ limits: PortLimits = PortLimits(),
        _ body: (PortSwarm) async throws -> Void
    ) async throws {
        let swarm = try PortSwarm(limits)
        defer {
            swarm.log.with { $0.ports = [:] }
            swarm.port.stop()
        }
        try await body(swarm)
    }

    var root: [UInt8] { founding.identity.root }
    var address: String { "\(port.endpoint)" }
    var state: ClusterState { log.with { $0.store.state } }
    var left: [NodeID] { log.with { $0.left } }
    var workerToken: String { state.cluster?.value.rootCA.workerToken ?? "" }
    var managerToken: String { state.cluster?.value.rootCA.managerToken ?? "" }

    func endRotationsAtOnce() { log.with { $0.endsRotations = true } }

    func apply(_ commands: [Command]) { log.with { $0.apply(commands) } }

    /// Tells the port of another manager what happens.
    func add(_ port: ManagerPort, of id: RaftID) {
        log.with { log in
            log.ports[id] = port
            log.tell()
        }
    }

    /// Makes another manager the leader.
    func elect(_ id: RaftID) {
        log.with { log in
            log.leader = id
            log.tell()
        }
    }

    // MARK: Nodes

    func join(_ token: String? = nil, seconds: Int = Patience.seconds) async throws -> JoinedNode {
        try await JoinCall.join(
            managers: [address],
            token: token ?? workerToken,
            within: .seconds(seconds)
        )
    }

    /// A certificate that ends in some seconds, for a node that is in the state.
    func identity(
        of node: NodeID,
        endingIn seconds: Int64,
        key: PrivateKey? = nil,
        as role: NodeRole = .worker,
        in cluster: ClusterID? = nil,
        at now: Int64 = Clock.unixSeconds()
    ) throws -> PortIdentity {
        let key = try key ?? PrivateKey()
        let certificate = try authority.issue(
            CertificateRequest(for: key),
            to: node,
            as: role,
            in: cluster ?? founding.identity.cluster,
            at: now,
            lifetime: seconds
        )
        return PortIdentity(
            root: root,
            certificate: try certificate.pem(),
            key: try key.pem()
        )
    }

    /// A task that waits on the node; `labelBytes` makes it long.
    func makeTask(_ name: String, on node: NodeID, labelBytes: Int = 0) throws -> TaskID {
        var spec = ServiceSpec()
        spec.annotations.name = name
        var container = ContainerSpec()
        container.image = "box:1"
        if labelBytes > 0 { container.labels["long"] = String(repeating: "l", count: labelBytes) }
        spec.task.runtime = .container(container)
        spec.mode = .replicated(replicas: 1)
        let service = try #require(ServiceID("service-" + name))
        apply([.createService(service, spec)])
        let version = try #require(state.service(service)).specVersion
        let id = try #require(TaskID("task-" + name))
        var task = NewTask(id: id, service: service, specVersion: version)
        task.slot = 1
        apply([.createTask(task)])
        apply([.assign(id, node, [])])
        return id
    }

    /// A connection that says what the test wants; `identity`: nil for a stranger.
    func talk(as identity: PortIdentity? = nil, to port: ManagerPort? = nil) throws -> JoinTalk {
        let context =
            try identity?.context()
            ?? TLSContext(trusting: nil, as: nil, speaking: PortIdentity.protocolName)
        let limit = Clock.now().advanced(milliseconds: UInt64(Patience.milliseconds))
        return try JoinTalk((port ?? self.port).endpoint, context, until: limit)
    }
}

extension PortSwarm.Log {
    fileprivate mutating func apply(_ commands: [Command]) {
        let (seconds, nanoseconds) = Clock.unixTime()
        let time = Timestamp(nanoseconds: seconds * 1_000_000_000 + Int64(nanoseconds))
        do throws(Halt) {
            let version = Version(store.state.applied.raw + 1)
            for outcome in try store.apply(commands, at: Stamp(version: version, time: time)) {
                if case .rejected(let rejection) = outcome { Issue.record("\(rejection)") }
            }
        } catch { Issue.record("the log stops: \(error)") }
        tell()
    }

    fileprivate mutating func endRotation() {
        guard store.state.isRootRotated, let cluster = store.state.cluster?.value else { return }
        var keys = ClusterKeys(version: cluster.meta.version)
        keys.rootCA = cluster.rootCA.rotated
        apply([.setKeys(keys)])
    }

    fileprivate func tell() {
        for (id, port) in ports {
            port.handle(store, isLeading: id == leader, leader: leader)
        }
    }
}

extension PortIdentity {
    init(_ identity: NodeIdentity) {
        self.init(root: identity.root, certificate: identity.certificate, key: identity.key)
    }
}

extension Command {
    fileprivate var rootCA: RootCA? {
        if case .createCluster(let cluster) = self { cluster.rootCA } else { nil }
    }
}

/// A value that threads share.
final class Shelf<Value: Sendable>: Sendable {
    private let value: Mutex<Value>

    init(_ value: Value) { self.value = Mutex(value) }

    func with<Result: Sendable>(_ body: @Sendable (inout Value) -> Result) -> Result {
        value.withLock { value in body(&value) }
    }
}
