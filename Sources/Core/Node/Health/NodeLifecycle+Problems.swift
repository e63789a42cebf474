import Raft
package import Base
package import SwarmCore

/// What the node knows of its problems without a look at the machine.
extension NodeLifecycle {
    /// The tracker, with the node's state as it is now.
    package var problems: ProblemTracker {
        var current = tracker
        current.own = lostAddresses + membershipProblems
        current.isAlone = manager?.view?.state.hasOneExpectedNode == true
        return current
    }

    /// Why its manager does not run, or its newest certificate is not on disk.
    package var failure: Complaint? { problem ?? storage.problem }

    /// The node's addresses that the machine no longer has, each with its repair.
    package var lostAddresses: [Problem] {
        guard let member = phase.activeMember, node != nil else { return [] }
        return addresses.problems(of: member, managers: ask { $0.managers.count } ?? 0)
    }

    private var membershipProblems: [Problem] {
        if case .inactive = phase { return [] }
        let removal = ask { $0.removal }
        if let why = phase.obstacle(removal: removal, failure: failure, manager: manager?.view) {
            return [Problem(.membership, "swarm: \(why)")]
        }
        var all = [removal, failure].compactMap(\.self).map { Problem(.membership, "swarm: \($0)") }
        // A manager's trouble with its session comes with each election, so it has to last.
        if case .worker = phase, let sessionProblem { all.append(sessionProblem) }
        return all
    }

    private var sessionProblem: Problem? {
        ask { $0.trouble }.map { Problem(.session, "swarm: \($0)") }
    }

    var retries: [RetriedStep] {
        var all = ask { $0.retries } ?? []
        guard let view = manager?.view else { return all }
        all += view.complaints.map {
            RetriedStep(subject: "manager \($0.raw)", problem: Problem(.membership, $1))
        }
        if view.leader == nil {
            all.append(RetriedStep(subject: "leader", problem: .noQuorum))
        } else if let sessionProblem {
            all.append(RetriedStep(subject: "session", problem: sessionProblem))
        }
        return all
    }
}

extension NodeLifecycle.Phase {
    /// Why the node does not take part in its swarm; nil if it does, or if it has none.
    package func obstacle(
        removal: Complaint?,
        failure: Complaint?,
        manager: ManagerView?
    ) -> Complaint? {
        switch self {
        case .inactive: return nil
        case .locked:
            return Complaint("it is locked", fix: "enter its key with 'docker swarm unlock'")
        case .starting, .stopping, .stopped: return "the daemon is starting or stopping"
        case .creating: return "the swarm is being created"
        case .joining: return "the node is joining a swarm"
        case .restoring: return "the swarm is being restored"
        case .recovering: return "the swarm continues with this manager alone"
        case .leaving: return "the node is leaving its swarm"
        case .failed(_, let why): return why
        case .worker: return removal
        case .manager(let member, _):
            // What a manager knew when it failed may be wrong by now.
            guard let manager, manager.failure == nil else {
                return removal ?? manager?.failure ?? failure ?? "the manager is being prepared"
            }
            if manager.hasState(on: member.id) { return nil }
            return removal
                ?? Complaint(
                    "this manager has not received the swarm's state yet",
                    fix: "the leader has to reach it at \(member.address)"
                )
        }
    }
}
