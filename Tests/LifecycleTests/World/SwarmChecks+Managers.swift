import Base
import Node
import Raft
import SwarmCore

/// What a swarm with several managers promises.
extension SwarmWorld {
    /// The time in which a majority has a leader and answers requests again.
    private static let majorityMilliseconds: UInt64 = 2_000

    /// The managers that have the log which the operator continues.
    var current: [SwarmManager] {
        managers.filter { $0.member != nil && $0.member?.identity.consensus == logs.current }
    }

    /// Managers that can take part in the log now.
    private var working: [SwarmManager] {
        current.filter { manager in
            guard let machine = manager.machine else { return false }
            return manager.isUp && machine.isReachable && !machine.faults.contains(.disk)
                && !machine.disk.isLogFull
        }
    }

    /// The machine of the manager that leads.
    var leadingPlace: Int? {
        let leaders = current.filter { $0.leader != nil }.compactMap(\.place)
        return leaders.max { one, other in
            guard let one = managers[one].member, let other = managers[other].member else {
                return false
            }
            return one.raft.term < other.raft.term
        }
    }

    /// Notes which managers could work now, and which one leads them.
    func lookAtManagers() {
        let newest = current.filter(\.isUp).max { $0.store.state.applied < $1.store.state.applied }
        let voters = newest?.member?.raft.membership.voters ?? []
        let working = working.compactMap(\.member).filter { voters.contains($0.id) }
        let isMajority = working.count * 2 > voters.count
        let members = Set(isMajority ? working.map(\.id) : [])
        if members != checks.majority.members { checks.majority = (members, now) }
        let term = isMajority ? working.compactMap(\.standing.leaderTerm).max() : nil
        if term == checks.leaderTerm { return }
        checks.leaderTerm = term
        checks.steadySince = term == nil ? nil : now
    }

    /// Checks what a user is told; `results`: nil without an answer.
    func checkAnswer(
        to request: SwarmRequest,
        _ config: ConfigID,
        _ results: CommandResults?
    ) {
        guard let results else {
            figures["unanswered", default: 0] += 1
            let limit = checks.majority.since.advanced(milliseconds: Self.majorityMilliseconds)
            guard !plan.hasOperators, !plan.hasWrongClocks, let id = request.manager.member?.id,
                checks.majority.members.contains(id),
                limit <= request.began
            else { return }
            let name = request.manager.machine?.name ?? ""
            return fail("\(name) did not answer, although a majority of managers works")
        }
        figures["answered", default: 0] += 1
        if let log = request.manager.member?.identity.consensus {
            logs.histories[log]?.acknowledged.append(
                SwarmHistory.Write(config: config, version: results.version)
            )
        }
        if results.refusals.contains(where: { $0.place == 0 }) {
            fail("\(config) is refused, since it took effect before")
        }
        if request.manager.store.state.config(config) == nil {
            fail("\(request.manager.machine?.name ?? "") does not know what it acknowledged")
        }
    }

    /// Checks that a request takes effect once, however often the log has it.
    func checkEffect(of request: RequestID, _ results: CommandResults, in log: ClusterIdentity) {
        let first = logs.histories[log]?.effects[request] ?? results.version
        logs.histories[log]?.effects[request] = first
        if first != results.version {
            fail("request \(request.low) took effect at \(first.raw) and \(results.version.raw)")
        }
    }

    /// A difference between roles, certificates, members or the managers' states; nil if there is
    /// none.
    var disagreement: String? {
        guard plan.managers > 1 else { return nil }
        for (machine, manager) in zip(machines, managers) {
            guard let node = machine.node.flatMap({ state.node($0) }) else {
                return "\(machine.name) is no member"
            }
            if machine.daemon?.commands.isEmpty == false { return "\(machine.name) owes a reply" }
            let roles = [node.spec.desiredRole, node.role, node.certificate.role, machine.role]
            if Set(roles).count > 1 { return "\(machine.name) has the roles \(roles)" }
            if node.manager?.raftID != manager.member?.id {
                return "\(machine.name) has another place in the managers' log than the state says"
            }
            guard let member = manager.member else { continue }
            if manager.store.state != state { return "\(machine.name) has another state" }
            if machine.folder.lock != state.cluster?.value.unlockKey {
                return "\(machine.name) needs another unlock key"
            }
            let places = state.managers.compactMap(\.manager?.raftID)
            if member.raft.membership != RaftMembership(voters: places) {
                return "\(machine.name) knows other managers than the state"
            }
        }
        if let lost = history?.acknowledged.first(where: { state.config($0.config) == nil }) {
            return "\(lost.config) is lost, though it was acknowledged"
        }
        guard plan.hasOperators else { return nil }
        if state.cluster?.value.rootCA.rotation != nil { return "the root is not replaced" }
        for machine in machines {
            guard let member = machine.folder.member, let leader = leadingPlace,
                managers[leader].identity?.accepts(member.identity) == false
            else { continue }
            return "\(machine.name) has a certificate of an earlier root"
        }
        if state.allNodes.count != machines.count { return "the swarm has nodes without a machine" }
        return state.managers.count < plan.managers ? "managers are missing" : nil
    }

    /// Checks at rest that each manager shown as reachable has the leader's state, and that a write
    /// succeeds without any minority of them.
    func loseMinorities() {
        guard violation == nil, let leader = leadingPlace, let view = view(of: leader) else {
            return fail("no manager leads")
        }
        let shown = view.state.managers.compactMap(\.manager).filter { view.isReachable($0.raftID) }
        let places = shown.compactMap { place(of: $0.address) }
        if places.count < plan.managers {
            return fail("only \(places.count) managers are shown as reachable")
        }
        for place in places where managers[place].store.state != view.state {
            fail("\(machines[place].name) is shown as reachable, and has another state")
        }
        for choice in 0..<1 << places.count where choice.nonzeroBitCount == (places.count - 1) / 2 {
            let lost = places.indices.filter { choice >> $0 & 1 == 1 }.map { places[$0] }
            for place in lost { machines[place].faults = [.cut] }
            advance(milliseconds: 4_000)
            let count = history?.acknowledged.count
            if let rest = places.first(where: { !lost.contains($0) }) {
                submit([], through: managers[rest])
            }
            advance(milliseconds: 2_500)
            if history?.acknowledged.count == count {
                let names = lost.map { machines[$0].name }
                fail("no write succeeds without \(names), with \(view.members)")
            }
            figures["minorities", default: 0] += 1
            for place in lost {
                machines[place].faults = []
                release(place, after: 0)
            }
            advance(milliseconds: 3_000)
        }
    }
}
