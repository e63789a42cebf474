import Base
import ClusterWire
import Node
import Raft
import SwarmCore

@testable import Simulation

/// What `NodeLifecycle` sees and asks of a running manager.
extension SwarmWorld {
    /// Nil for the nodes of a swarm whose only manager is on none of them.
    func manager(on place: Int) -> SwarmManager? { plan.managers > 1 ? managers[place] : nil }

    /// The identity that a manager gives to new ones.
    func claimedLog(of member: SwarmMember) -> ClusterIdentity {
        let own = member.identity.consensus
        return plan.defect == .staleIdentity ? logs.histories[own]?.origin ?? own : own
    }

    func view(of place: Int) -> ManagerView? {
        guard let manager = manager(on: place), manager.isUp, let member = manager.member else {
            return nil
        }
        var view = ManagerView(
            log: LogIdentity(raftID: member.id, consensus: claimedLog(of: member))
        )
        view.state = manager.store.state
        (view.isLeading, view.leader) = (manager.leader != nil, member.standing.leader)
        (view.members, view.notReplicating) = (member.raft.membership, member.raft.notReplicating)
        let connected = member.routes.filter { id, place in
            managers[place].isUp && managers[place].member?.id == id
                && reaches(manager, managers[place])
        }
        view.connected = Set(connected.keys).union([member.id])
        view.isEmpty = member.disk.last == .zero
        view.invitation = plan.defect == .staleIdentity ? nil : member.invitation
        view.rules = machines[place].rules
        view.time = time(of: manager)
        return view
    }

    /// The newest state of a manager's log, if it reaches a leader.
    func confirmedState(_ manager: SwarmManager) -> ClusterState? {
        guard manager.isUp, let log = manager.member?.identity.consensus else { return nil }
        let leader = managers.first {
            $0.leader != nil && $0.member?.identity.consensus == log && reaches(manager, $0)
        }
        return leader == nil ? nil : logs.histories[log]?.newest
    }

    func configure(_ setting: ManagerUpkeep.Setting, _ place: Int) {
        guard let member = manager(on: place)?.member else { return }
        switch setting {
        case .reach(let id, let endpoint, _): member.routes[id] = self.place(of: "\(endpoint)")
        case .hangUp(let id): member.streams.remove(id)
        case .snapshots: break
        }
    }

    /// Begins the next chore; `isDone`: whether the last one has succeeded.
    func continueRound(_ number: UInt64, isDone: Bool = true, _ place: Int) {
        guard let daemon = machines[place].daemon, var round = daemon.round, round.number == number,
            let manager = manager(on: place), manager.isUp, let member = manager.member
        else { return }
        round.isDone = round.isDone && isDone
        let chore = round.rest.isEmpty ? nil : round.rest.removeFirst()
        daemon.round = round
        switch chore {
        case nil: feed(.managed(number, isDone: round.isDone), to: place)
        case .propose(let commands): ask(commands, .chore(number), manager)
        case .change(let step):
            member.propose(.membership(MembershipChange([step])), for: .change(number), at: now)
        case .transferLeadership:
            member.raft.handle(.transfer(to: nil), at: now)
            continueRound(number, place)
        case .finishRotation:
            guard manager.store.state.isRootRotated,
                let cluster = manager.store.state.cluster?.value
            else {
                return continueRound(number, place)
            }
            var authority = RootCA()
            authority.certificate = cluster.rootCA.rotation?.certificate ?? []
            replaceTokens(&authority)
            var keys = ClusterKeys(version: cluster.meta.version)
            keys.rootCA = authority
            figures["new roots", default: 0] += 1
            ask([.setKeys(keys)], .chore(number), manager)
        case .compareClocks:
            guard confirmedState(manager) != nil else {
                return continueRound(number, isDone: false, place)
            }
            if manager.leader != nil {
                if manager.time.isAlone {
                    manager.leader?.handle(.calendar(time(of: machines[place])), at: now)
                }
                work(manager)
                return ask([], .chore(number), manager)
            }
            let calendar = CommandBatch([], at: time(of: machines[place]))
            member.propose(.command(calendar.wireBytes), for: .calendar(number), at: now)
        case .renewCertificate:
            let authority = manager.store.state.cluster?.value.rootCA ?? RootCA()
            figures["own certificates", default: 0] += 1
            keep(
                SwarmCertificate.issue(
                    .manager,
                    for: newRequest(place),
                    by: authority,
                    at: time(of: machines[place])
                ),
                daemon,
                place
            )
            continueRound(number, place)
        }
    }
}
