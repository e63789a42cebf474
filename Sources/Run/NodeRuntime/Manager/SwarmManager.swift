import Tasks
import Transfers
import Base
package import ClusterPort
import ClusterWire
package import DockerWire
import Journal
import LinuxSystem
package import Manager
import Node
import NodeStore
import Raft
package import RaftNode
package import SwarmCore
import Synchronization
import Waiting

/// What a node does as a manager of its swarm: its part in the consensus, the leader's work, port
/// 2377, and the newest state.
package final class SwarmManager: Sendable {
    /// The newest state that this manager has applied.
    struct View: Sendable {
        var state = ClusterState()
        /// Whether this manager leads and has applied all that was committed before.
        var isLeading = false
        /// The manager that leads, as far as this one knows.
        var leader: RaftID?
        var hasReplayed = false
    }

    /// What a manager tells the node; called on its threads.
    struct Hooks: Sendable {
        /// Something has changed since the last `look`.
        let changed: @Sendable () -> Void
        /// Ask the leader to pass a call on.
        let requestCall: @Sendable (CallID, CallRequest) -> Void
        /// An entry was applied; called on the log's thread.
        let applied: @Sendable (ClusterStore, _ isLeading: Bool) -> Void
        /// Tell the operator what is wrong.
        let complain: @Sendable (String) -> Void
        /// The local builds of a node, if it is this one and its engine answers.
        let images: @Sendable (NodeID) -> ImageSource?
    }

    /// Time for a leader to be there, in milliseconds; another one needs less.
    private static let readMilliseconds: UInt64 = 500

    let board = Watched(View())
    package let events = EventHistory()
    package let port: ManagerPort
    let log: LogIdentity
    package let raft: RaftNode<ClusterMachine>
    /// Where other managers reach this one, such as `10.0.0.1:2377`.
    private let address: String
    package let node: NodeID
    private let leadership: Leadership
    private let signer: NodeSigner
    private let identity: Mutex<NodeIdentity>
    /// The consensus for the port, which opens before it.
    private let late = Late<RaftNode<ClusterMachine>>()
    private let isLookedAt = Watched(true)

    /// Opens the port and the journal, which blocks the thread while it is read.
    ///
    /// Throws: `RaftNodeError`, `SystemError`, `PortProblem`, and faults of the certificate.
    init(
        _ member: Member,
        _ start: NodeStep.LogStart,
        in folder: SwarmFolder,
        listen: SocketEndpoint,
        _ node: Hooks
    ) throws {
        let log =
            switch start {
            case .stored: try folder.logIdentity()
            case .first(let log), .empty(let log): log
            }
        let leadership = try Leadership()
        let signer = NodeSigner(member.identity, complain: node.complain)
        let port: ManagerPort
        do {
            var hooks = Self.hooks(board, leadership, signer, late)
            hooks.requestCall = node.requestCall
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
            founders: start == .first(log) ? [log.raftID] : [],
            addresses: [:]
        )
        settings.journal.unlockKey = folder.unlockKey.value
        settings.admit = { try? leadership.entry(for: $0, isForwarded: true) }
        do {
            settings.security = try Self.security(member.identity, log, member.address)
            raft = try RaftNode<ClusterMachine>(settings) {
                [board, events, isLookedAt] machine, standing in
                let (store, isLeading) = (machine.store, standing.leaderTerm != nil)
                leadership.handle(store, leaderTerm: standing.leaderTerm, isAlone: standing.isAlone)
                port.handle(store, isLeading: isLeading, leader: standing.leader)
                events.note(store)
                node.applied(store, isLeading)
                board.publish(
                    View(
                        state: store.state,
                        isLeading: isLeading,
                        leader: standing.leader,
                        hasReplayed: standing.hasReplayed
                    )
                )
                guard isLookedAt.value else { return }
                isLookedAt.publish(false)
                node.changed()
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
        self.node = member.id
        identity = Mutex(member.identity)
        late.set(raft)
        try leadership.start(on: member.id) { [raft] entry, end in
            raft.propose(entry) { end(ProposalEnd($0)) }
        }
        Task { await surveyVolumes() }
        Task { await ImageDelivery(self, source: node.images).run() }
    }

    /// What connections to other managers need.
    private static func security(
        _ identity: NodeIdentity,
        _ log: LogIdentity,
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
        _ board: Watched<View>,
        _ leadership: Leadership,
        _ signer: NodeSigner,
        _ raft: Late<RaftNode<ClusterMachine>>
    ) -> ManagerPort.Hooks {
        ManagerPort.Hooks(
            propose: { commands, end in
                guard let raft = raft.value else { return end(false) }
                Task { end((try? await apply(inParts: commands[...], leadership, raft)) != nil) }
            },
            sign: { request, node, role, end in
                guard let cluster = board.value.state.cluster?.value else {
                    let reason = "the manager is starting; try again"
                    return .failure(SessionRefusal(.later, reason))
                }
                if let refusal = board.value.state.refusalToSign(at: .now) {
                    return .failure(refusal)
                }
                return signer.sign(request, of: node, as: role, in: cluster, end)
            },
            received: { leadership.received($0) },
            registered: { leadership.registered($0, from: $1) },
            lost: { leadership.lost($0) },
            left: { leadership.left($0) },
            confirm: { end in
                guard let raft = raft.value else { return end(false) }
                raft.read { end((try? $0.get()) != nil) }
            },
            adopt: { connection, status, node in
                let endpoint = SocketEndpoint(status.address)
                raft.value?.adopt(connection, from: status.raftID, at: endpoint, named: "\(node)")
            }
        )
    }

    /// Why the other managers refuse this one, and what to do; nil if they do not.
    var exclusion: Complaint? {
        let status = raft.status
        guard status.leader == nil, status.faults.values.contains(.refused) else { return nil }
        let name = state.node(node)?.hostname ?? "\(node)"
        return
            Complaint(
                "this manager's files are an old copy, and its place among the managers is taken",
                fix:
                    "run \"docker node demote \(name)\" and then \"docker node promote \(name)\" on another one"
            )
    }

    /// Whether this manager has received the swarm's state, or began with it.
    var hasState: Bool { view.hasState(on: node) }

    var view: ManagerView {
        let (applied, status) = (board.value, raft.status)
        var view = ManagerView(log: log)
        (view.state, view.isLeading, view.leader) = (
            applied.state, applied.isLeading, applied.leader
        )
        (view.members, view.connected) = (status.membership, status.reachable)
        view.notReplicating = status.notReplicating
        view.time = leadership.time
        (view.isEmpty, view.invitation) = (status.last == .zero, status.invitation)
        view.failure = status.failure.map { "\($0)" }
        return view
    }

    /// The view for the node's engine, which is told of the next change.
    func look() -> ManagerView {
        isLookedAt.publish(true)
        return view
    }

    package var state: ClusterState { board.value.state }
    package var isLeading: Bool { board.value.isLeading }

    /// The swarm's time, which the state's times are in.
    package var time: Timestamp { leadership.time }

    package var shortfalls: [Shortfall] {
        let known = board.value
        return known.leader == nil ? [] : known.state.shortfalls(at: leadership.time)
    }

    /// Where this machine itself reaches the port.
    var localEndpoint: SocketEndpoint {
        let address = port.endpoint.address
        let local = address.isUnspecified ? IPAddress.v4(IPv4Address(127, 0, 0, 1)) : address
        return SocketEndpoint(address: local, port: port.endpoint.port)
    }

    /// All managers, as users see them.
    package var members: [DockerNode.Manager] {
        let view = view
        return view.state.managers.compactMap { other in
            guard let place = other.manager else { return nil }
            return DockerNode.Manager(
                id: other.id,
                address: place.address,
                isLeader: place.raftID == view.leader,
                isReachable: view.isReachable(place.raftID)
            )
        }
    }

    /// The state with everything that was committed before; nil without a leader.
    ///
    /// Waits a little for another leader once the old one does not answer, longer for a request
    /// that needs one.
    package func current(isWriting: Bool) async -> ClusterState? {
        let timeout = isWriting ? LeaderWait.changeMilliseconds : Self.readMilliseconds
        guard let state = await raft.read(withinMilliseconds: timeout)?.store.state else {
            return nil
        }
        guard isWriting, state.hasOutdatedRules, UpgradeHold(state, on: node)?.nodes == [] else {
            return state
        }
        // The last manager was just upgraded, so the leader is about to raise the rules.
        let raised = await withTimeout(.milliseconds(timeout)) { [board] in
            await board.values().first { !$0.state.hasOutdatedRules }?.state
        }
        return raised ?? state
    }

    /// The state with everything that was committed before; nil if no leader confirms it.
    func confirmed() async -> ClusterState? { await raft.read(withinMilliseconds: 0)?.store.state }

    // MARK: Changes

    /// Applies commands and returns the result of each.
    ///
    /// Without a leader they wait for one, as `LeaderWait` says. They are applied once, however often
    /// they have to be proposed, because they carry a request's id.
    ///
    /// Throws: `RaftNodeError` if nothing is known of them by then.
    func apply(_ commands: [Command]) async throws -> CommandResults {
        try await Self.apply(commands, leadership, raft)
    }

    private static func apply(
        _ commands: [Command],
        _ leadership: Leadership,
        _ raft: RaftNode<ClusterMachine>
    ) async throws -> CommandResults {
        let request = RequestID(high: KernelRandom.uint64(), low: KernelRandom.uint64())
        let bytes = CommandBatch(commands, of: request, at: .zero).wireBytes
        // Each attempt has the time at which it is proposed.
        let results = try await raft.propose(withinMilliseconds: LeaderWait.changeMilliseconds) {
            try leadership.entry(for: bytes)
        }
        return try CommandResults(wireBytes: results)
    }

    /// Applies commands that do not depend on each other, in as many entries as they need.
    private static func apply(
        inParts commands: ArraySlice<Command>,
        _ leadership: Leadership,
        _ raft: RaftNode<ClusterMachine>
    ) async throws {
        do {
            if commands.count <= CommandBatch.commandsMax {
                _ = try await apply(Array(commands), leadership, raft)
                return
            }
        } catch RaftNodeError.refused(.tooLarge) {
            // Repeating it would hold up the reports of all nodes.
            if commands.count == 1 { return }
        }
        let middle = commands.startIndex + commands.count / 2
        try await apply(inParts: commands[..<middle], leadership, raft)
        try await apply(inParts: commands[middle...], leadership, raft)
    }

    /// Returns the node's new identity after `renewCertificate`.
    func perform(_ chore: ManagerUpkeep.Chore) async throws -> NodeIdentity? {
        guard let cluster = state.cluster?.value else { throw DockerFault.noLeader }
        switch chore {
        case .propose(let commands): _ = try await apply(commands)
        case .change(let step):
            try await withCheckedThrowingContinuation { continuation in
                raft.change(MembershipChange([step])) { continuation.resume(with: $0) }
            }
        case .transferLeadership: raft.transferLeadership()
        case .finishRotation:
            guard state.isRootRotated else { break }
            var keys = ClusterKeys(version: cluster.meta.version)
            keys.rootCA = cluster.rootCA.rotated
            _ = try await apply([.setKeys(keys)])
        case .compareClocks:
            // A leader that answers a read has begun its work.
            guard await confirmed() != nil else { throw DockerFault.noLeader }
            if isLeading {
                leadership.followOwnClock()
            } else {
                _ = try await raft.propose(withinMilliseconds: 0) { Leadership.calendarEntry }
            }
            _ = try await apply([])
        case .renewCertificate:
            return try identity.withLock { $0 }.renewed(by: cluster, at: Clock.unixSeconds())
        }
        return nil
    }

    func configure(_ setting: ManagerUpkeep.Setting) {
        switch setting {
        case .reach(let id, let endpoint, let node): raft.reach(id, at: endpoint, named: "\(node)")
        case .hangUp(let id): raft.hangUp(on: id)
        case .snapshots(let wanted):
            raft.takeSnapshots(
                every: Int(clamping: wanted.snapshotInterval),
                keeping: wanted.entriesForSlowFollowers,
                older: Int(UInt32(clamping: wanted.oldSnapshotsKept))
            )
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
        late.set(nil)
        board.close()
        events.log.close()
        events.slots.close()
    }
}

/// Other nodes cannot reach the manager.
struct PortProblem: Error, Complaining {
    let listen: SocketEndpoint
    let error: SystemError

    var complaint: Complaint {
        let advice =
            error.isAddressInUse
            ? "stop the program that uses it, or choose another port with --listen-addr"
            : "choose an address of this machine with --listen-addr"
        return Complaint("port for other nodes, \(listen): \(error)", fix: advice)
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
