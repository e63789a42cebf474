import Base
import ClusterPort
import ClusterWire
import DockerWire
import Journal
import LinuxSystem
import Manager
import Raft
import RaftNode
import SwarmCore
import Synchronization

/// What a node does as a manager of its swarm: its part in the consensus, the leader's work, port
/// 2377, and the newest state.
final class SwarmManager: Sendable {
    /// The newest state that this manager has applied.
    struct View: Sendable {
        var state = ClusterState()
        /// Whether this manager leads and has applied all that was committed before.
        var isLeading = false
        /// The manager that leads, as far as this one knows.
        var leader: RaftID?
    }

    /// Time for a leader to be there, in milliseconds; another one needs less.
    private static let readMilliseconds: UInt64 = 500
    private static let writeMilliseconds: UInt64 = 2_000
    private static let pause = Duration.milliseconds(20)

    let board = Board(View())
    let events = EventHistory()
    let port: ManagerPort
    let log: SwarmFolder.LogIdentity
    let raft: RaftNode<ClusterMachine>
    /// Where other managers reach this one, such as `10.0.0.1:2377`.
    private let address: String
    let node: NodeID
    private let leadership: Leadership
    private let signer: NodeSigner
    private let identity: Mutex<NodeIdentity>
    private let proposer = Late<Proposer>()

    /// Opens the port and the journal, which blocks the thread while it is read.
    ///
    /// `log`: the identity of a new log. `isFounder`: whether a new log begins with this manager;
    /// otherwise other managers send it. `complain`: tells the operator what is wrong.
    ///
    /// Throws: `RaftNodeError`, `SystemError`, `PortProblem`, and faults of the certificate.
    init(
        _ member: SwarmFolder.Member,
        log: SwarmFolder.LogIdentity,
        isFounder: Bool,
        in folder: SwarmFolder,
        listen: SocketEndpoint,
        wantLog: @escaping @Sendable (LogID, TaskID, LogQuery) -> Void,
        complain: @escaping @Sendable (String) -> Void
    ) throws {
        let leadership = try Leadership()
        let signer = NodeSigner(member.identity, complain: complain)
        let late = Late<RaftNode<ClusterMachine>>()
        let port: ManagerPort
        do {
            var hooks = Self.hooks(board, leadership, signer, proposer)
            hooks.wantLog = wantLog
            hooks.confirm = { end in
                guard let raft = late.value else { return end(false) }
                raft.read { end((try? $0.get()) != nil) }
            }
            hooks.adopt = { connection, status, node in
                late.value?.adopt(
                    connection,
                    from: status.raftID,
                    at: SocketEndpoint(status.address),
                    named: "\(node)"
                )
            }
            port = try ManagerPort(
                listen: listen,
                identity: member.identity.port,
                log: log.consensus,
                hooks: hooks
            )
        } catch let error as SystemError {
            throw PortProblem(listen: listen, error: error)
        }
        var settings = RaftNodeSettings(
            id: log.raftID,
            cluster: log.consensus,
            listen: nil,
            folder: folder.log,
            founders: isFounder ? [log.raftID] : [],
            addresses: [:]
        )
        settings.journal.unlockKey = folder.unlockKey.value
        settings.admit = { try? leadership.entry(for: $0) }
        do {
            settings.security = try Self.security(member.identity, log, member.address)
            raft = try RaftNode<ClusterMachine>(settings) { [board, events] machine, standing in
                let (store, isLeading) = (machine.store, standing.leaderTerm != nil)
                leadership.handle(store, leaderTerm: standing.leaderTerm)
                port.handle(store, isLeading: isLeading, leader: standing.leader)
                events.note(store)
                board.publish(
                    View(state: store.state, isLeading: isLeading, leader: standing.leader)
                )
            }
        } catch {
            port.stop()
            throw error
        }
        self.port = port
        self.log = log
        self.leadership = leadership
        self.signer = signer
        address = member.address
        node = member.identity.node
        identity = Mutex(member.identity)
        late.set(raft)
        proposer.set(Proposer(leadership: leadership, raft: raft))
        try leadership.start { [raft] entry, end in raft.propose(entry) { end(ProposalEnd($0)) } }
    }

    /// What connections to other managers need.
    private static func security(
        _ identity: NodeIdentity,
        _ log: SwarmFolder.LogIdentity,
        _ address: String
    ) throws -> PeerSecurity {
        let status = ManagerStatus(raftID: log.raftID, address: address)
        return PeerSecurity(
            try identity.port.context(),
            greeting: NodeMessage.consensus(status).frame
        )
    }

    /// What the port's sessions need of the manager.
    private static func hooks(
        _ board: Board<View>,
        _ leadership: Leadership,
        _ signer: NodeSigner,
        _ proposer: Late<Proposer>
    ) -> ManagerPort.Hooks {
        ManagerPort.Hooks(
            propose: { commands, end in
                guard let proposer = proposer.value else { return end(false) }
                Task { end((try? await proposer.apply(commands)) != nil) }
            },
            sign: { request, node, role, end in
                guard let cluster = board.value.state.cluster?.value else {
                    let reason = "the manager is starting; try again"
                    return .failure(SessionRefusal(.later, reason))
                }
                return signer.sign(request, of: node, as: role, in: cluster, end)
            },
            received: { leadership.received($0) },
            registered: { leadership.registered($0, from: $1) },
            lost: { leadership.lost($0) },
            left: { leadership.left($0) }
        )
    }

    /// Why the consensus ended by itself; nil while it runs.
    var failure: RaftNodeError? { raft.status.failure }

    /// Why the other managers refuse this one, and what to do; nil if they do not.
    var problem: String? {
        let status = raft.status
        guard status.leader == nil, status.faults.values.contains(.refused) else { return nil }
        let name = state.node(node)?.hostname ?? "\(node)"
        return
            "this manager's files are an old copy, and its place among the managers is taken; run "
            + "\"docker node demote \(name)\" and then \"docker node promote \(name)\" on another one"
    }

    /// Whether this manager has received the swarm's state, or began with it.
    var hasState: Bool {
        state.isComplete(for: node, at: log.raftID, members: raft.status.membership)
    }

    /// The log of the other managers, if this one was given the identity of an earlier log.
    ///
    /// Its own log is empty then, so it can take that identity and keep its place.
    var rightLog: SwarmFolder.LogIdentity? {
        let status = raft.status
        guard status.last == .zero, let other = status.invitation else { return nil }
        return SwarmFolder.LogIdentity(raftID: log.raftID, consensus: other)
    }

    var state: ClusterState { board.value.state }
    var isLeading: Bool { board.value.isLeading }

    /// Where this machine itself reaches the port.
    var localEndpoint: SocketEndpoint {
        let address = port.endpoint.address
        let local = address.isUnspecified ? IPAddress.v4(IPv4Address(127, 0, 0, 1)) : address
        return SocketEndpoint(address: local, port: port.endpoint.port)
    }

    /// All managers, as users see them.
    var members: [DockerNode.Manager] {
        let (view, status) = (board.value, raft.status)
        return view.state.managers.compactMap { other in
            guard let place = other.manager else { return nil }
            return DockerNode.Manager(
                id: other.id,
                address: place.address,
                isLeader: place.raftID == view.leader,
                isReachable: status.replicating.contains(place.raftID)
            )
        }
    }

    /// The state with everything that was committed before; nil without a leader.
    ///
    /// Waits a little for another leader once the old one does not answer, longer for a request
    /// that needs one.
    func current(isWriting: Bool) async -> ClusterState? {
        let patience = isWriting ? Self.writeMilliseconds : Self.readMilliseconds
        var deadline: Moment?
        while true {
            if let state = await confirmed() { return state }
            let now = Clock.now()
            let end = deadline ?? now.advanced(milliseconds: patience)
            guard failure == nil, now < end else { return nil }
            deadline = end
            // Only a cancellation ends the sleep early.
            try? await Task.sleep(for: Self.pause)
        }
    }

    /// The state with everything that was committed before; nil if no leader confirms it.
    func confirmed() async -> ClusterState? {
        let read = await withCheckedContinuation { continuation in
            raft.read { continuation.resume(returning: $0.map(\.store.state)) }
        }
        return try? read.get()
    }

    // MARK: Work

    /// Works until it is cancelled.
    func run() async {
        await withDiscardingTaskGroup { group in
            group.addTask { await ManagerUpkeep(manager: self).run() }
            group.addTask { await self.register() }
        }
    }

    /// Tells the swarm where this manager is, unless it knows.
    ///
    /// The address may have changed, and a restored backup has another log than the state in it.
    private func register() async {
        let status = ManagerStatus(raftID: log.raftID, address: address)
        for await view in board.values() where view.leader != nil {
            let commands = view.state.registration(
                of: node,
                as: status,
                in: log.consensus,
                members: raft.status.membership,
                isLeading: view.isLeading
            )
            if commands.isEmpty { continue }
            // What fails is missing in the next state, so it is proposed again.
            _ = try? await apply(commands)
        }
    }

    /// Applies commands and returns the result of each, as `Proposer` does.
    func apply(_ commands: [Command]) async throws -> CommandResults {
        try await Proposer(leadership: leadership, raft: raft).apply(commands)
    }

    func change(_ step: MembershipChange.Step) async throws {
        try await withCheckedThrowingContinuation { continuation in
            raft.change(MembershipChange([step])) { continuation.resume(with: $0) }
        }
    }

    /// Uses another certificate for new connections.
    func renew(_ new: NodeIdentity) throws {
        let isNew = identity.withLock { identity in
            defer { identity = new }
            return identity != new
        }
        if !isNew { return }
        signer.renew(new)
        try port.replace(new.port)
        raft.secure(try Self.security(new, log, address))
    }

    /// Hands the leadership over, closes the journal, and ends all connections.
    func stop() {
        raft.stop()
        leadership.stop()
        port.stop()
        proposer.set(nil)
        board.close()
        events.count.close()
    }
}

/// Other nodes cannot reach the manager.
struct PortProblem: Error, CustomStringConvertible {
    let listen: SocketEndpoint
    let error: SystemError

    var description: String {
        let advice =
            error.isAddressInUse
            ? "stop what listens there, or choose another port with --listen-addr"
            : "choose an address of this machine with --listen-addr"
        return "port for other nodes, \(listen): \(error); \(advice)"
    }
}

extension ProposalEnd {
    fileprivate init(_ result: Result<[UInt8], RaftNodeError>) {
        switch result {
        case .failure(.refused), .failure(.busy): self = .postponed
        case .success, .failure: self = .settled
        }
    }
}

extension NodeIdentity {
    var port: PortIdentity { PortIdentity(root: root, certificate: certificate, key: key) }

    init(cluster: ClusterID, node: NodeID, _ port: PortIdentity) {
        self.init(
            cluster: cluster,
            node: node,
            root: port.root,
            certificate: port.certificate,
            key: port.key
        )
    }
}
