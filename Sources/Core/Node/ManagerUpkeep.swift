package import Base
package import Raft
package import SwarmCore

/// What a running manager does beside the consensus and the leader's work.
///
/// Every manager tells its consensus where the others are, tells the swarm where it is itself, and
/// follows the unlock key. The leader also makes the members of the log those nodes that are
/// managers. All of it follows from the newest view, so what fails is simply found again.
package struct ManagerUpkeep: Sendable {
    /// Something that takes time and may fail.
    package enum Chore: Hashable, Sendable {
        case propose([Command])
        case change(MembershipChange.Step)
        case transferLeadership
        /// Replace the root certificate by the new one, with new join tokens.
        case finishRotation
        /// Send this machine's calendar to the leader, and then an empty request, whose time is the
        /// swarm's.
        case compareClocks
        /// Issue this node's certificate: no other node accepts one that is outside its dates.
        case renewCertificate
    }

    /// A setting of the consensus.
    package enum Setting: Hashable, Sendable {
        /// Where a member is, and the node in its certificate.
        case reach(RaftID, SocketEndpoint, NodeID)
        case hangUp(RaftID)
        case snapshots(ClusterSpec.RaftConfig)
    }

    /// What the node knows beside the view.
    struct Context {
        let time: Timestamp
        /// Whether the operator has declared all other managers lost.
        let demotesOthers: Bool
        let isExpired: Bool
    }

    /// Times in milliseconds.
    private enum Rules {
        /// Members that become unreachable change nothing in the state.
        static let period: UInt64 = 1_000
        /// The shortest time between two looks.
        static let pause: UInt64 = 20
        /// Before the same chores are done again.
        static let repetition: UInt64 = 200
        static let clocks: UInt64 = 3_600_000
        /// The same while this machine's clock differs from the swarm's calendar.
        static let wrongClocks: UInt64 = 20_000
        static let renewal: UInt64 = 10_000
    }

    /// The chores that were begun last.
    private struct Round {
        var number: UInt64
        var chores: [Chore] = []
        var isRunning = false
        var began = Moment.zero
    }

    private let node: NodeID
    private let address: String
    /// Nil until the first look.
    private(set) var view: ManagerView?
    private(set) var nextLook: Moment
    private var lastLook = Moment.zero
    private var round: Round
    private var settings: [Setting] = []
    /// The leader with which clocks were compared, and when.
    private var clocks: (leader: RaftID, at: Moment)?
    /// An expired certificate is not issued again before.
    private var nextRenewal = Moment.zero
    /// The unlock key that the files need; nil until the first change has completed them.
    private var lock: [UInt8]??
    /// Whether the node has a worker's certificate by now.
    var isDemoted = false

    /// `number`: rounds count on from it, so that results for an earlier manager are ignored.
    init(_ member: Member, number: UInt64, at now: Moment) {
        node = member.id
        address = member.address
        nextLook = now
        round = Round(number: number)
    }

    // MARK: Looks

    mutating func noteChange() {
        nextLook = min(nextLook, lastLook.advanced(milliseconds: Rules.pause))
    }

    mutating func noteClockStep() {
        clocks = nil
        noteChange()
    }

    /// Whether a look is due.
    mutating func takeLook(at now: Moment) -> Bool {
        if now < nextLook { return false }
        lastLook = now
        nextLook = now.advanced(milliseconds: Rules.period)
        return true
    }

    mutating func look(
        at view: ManagerView,
        _ context: Context,
        _ now: Moment
    ) -> [NodeLifecycle.Output] {
        self.view = view
        let outputs = changeSettings(view).map { NodeLifecycle.Output.configure($0) }
        if round.isRunning || view.failure != nil { return outputs }
        let chores = chores(view, context, at: now)
        if chores.isEmpty { return outputs }
        let again = round.began.advanced(milliseconds: Rules.repetition)
        if chores == round.chores, now < again {
            nextLook = min(nextLook, again)
            return outputs
        }
        round = Round(number: round.number + 1, chores: chores, isRunning: true, began: now)
        if let leader = view.leader, chores.contains(.compareClocks) {
            clocks = (leader, now)
        }
        if chores == [.renewCertificate] { nextRenewal = now.advanced(milliseconds: Rules.renewal) }
        return outputs + [.manage(round.number, chores)]
    }

    mutating func settle(_ number: UInt64, isDone: Bool) {
        guard number == round.number else { return }
        round.isRunning = false
        if !isDone, round.chores.contains(.compareClocks) { clocks = nil }
        noteChange()
    }

    // MARK: The unlock key

    /// Whether the files need another key than the state has; the daemon may also have ended
    /// between two steps of the last change.
    var needsLock: Bool {
        guard let view, view.leader != nil, let cluster = view.state.cluster?.value else {
            return false
        }
        return lock != .some(cluster.unlockKey)
    }

    mutating func noteLock(_ key: [UInt8]?) {
        lock = .some(key)
        noteChange()
    }

    // MARK: Settings and chores

    private mutating func changeSettings(_ view: ManagerView) -> [Setting] {
        var wanted: [Setting] = view.state.managers.compactMap { other in
            guard let place = other.manager, place.raftID != view.log.raftID else { return nil }
            return SocketEndpoint(place.address).map { .reach(place.raftID, $0, other.id) }
        }
        if let cluster = view.state.cluster?.value { wanted.append(.snapshots(cluster.spec.raft)) }
        if wanted == settings { return [] }
        var changes = wanted.filter { !settings.contains($0) }
        for case .reach(let id, _, _) in settings {
            let stays = wanted.contains { if case .reach(id, _, _) = $0 { true } else { false } }
            if !stays { changes.append(.hangUp(id)) }
        }
        settings = wanted
        return changes
    }

    private func chores(_ view: ManagerView, _ context: Context, at now: Moment) -> [Chore] {
        let (state, own) = (view.state, view.log.raftID)
        guard state.cluster != nil else { return [] }
        if context.isExpired, nextRenewal <= now { return [.renewCertificate] }
        guard let leader = view.leader, view.members.contains(own) else { return [] }
        let registration = state.registration(
            of: node,
            as: ManagerStatus(raftID: own, address: address, rules: view.rules),
            in: view.log.consensus,
            members: view.members,
            isLeading: view.isLeading
        )
        if !registration.isEmpty { return [.propose(registration)] }
        let comparison: [Chore] = areClocksDue(view, context, at: now) ? [.compareClocks] : []
        if leader != own { return comparison }
        guard view.isLeading else { return [] }
        if context.demotesOthers, case let others = state.otherManagers(than: node), !others.isEmpty
        {
            return [.propose(others.map(\.demotion))]
        }
        return comparison + roles(view, at: view.time)
            + (state.isRootRotated ? [.finishRotation] : [])
    }

    /// The leader's hourly request also records for how long managers have run.
    private func areClocksDue(_ view: ManagerView, _ context: Context, at now: Moment) -> Bool {
        guard let clocks, clocks.leader == view.leader else { return true }
        let isWrong =
            view.state.calendar.date(at: view.time).differs(
                from: context.time,
                byOver: SwarmTime.tolerance
            )
        return now.milliseconds(since: clocks.at) >= (isWrong ? Rules.wrongClocks : Rules.clocks)
    }

    private func roles(_ view: ManagerView, at time: Timestamp) -> [Chore] {
        let members = view.members.members.map { id in
            RolePlan.Member(
                id,
                isVoter: view.members.isVoter(id),
                isReachable: view.isReachable(id),
                isLeader: id == view.leader
            )
        }
        return RolePlan.steps(for: view.state, members: members, at: time).map { step in
            switch step {
            case .propose(let command): .propose([command])
            case .add(let id): .change(.join(id))
            case .remove(let id): .change(.remove(id))
            case .transferLeadership: .transferLeadership
            }
        }
    }
}

extension ClusterState {
    /// The other nodes that are to be managers.
    func otherManagers(than own: NodeID) -> [SwarmCore.Node] {
        allNodes.filter { $0.id != own && $0.spec.desiredRole == .manager }
    }
}

extension SwarmCore.Node {
    /// The command of `docker node demote`.
    var demotion: Command {
        var spec = spec
        spec.desiredRole = .worker
        return .updateNode(id, meta.version, spec)
    }
}

extension Cluster {
    /// The key that opens the files of managers; nil while they are not locked.
    package var unlockKey: [UInt8]? { spec.locksManagers ? unlockKeys.first?.key : nil }
}
