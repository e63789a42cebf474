package import Raft

/// The steps that give each node its desired role, and make the members of the managers' log those
/// nodes that are managers.
///
///     promotion: role ─> certificate, place (by the node itself) ─> member
///     demotion:  member leaves ─> role ─> certificate
///
/// A demoted node leaves the log first, because a voter without a valid certificate would be missing
/// in every vote. No member leaves if the others would have no reachable majority. Only one change
/// of the members is made at a time; the caller asks again after each.
package struct RolePlan: Sendable {
    /// A member of the managers' log, as the leader sees it.
    package struct Member: Hashable, Sendable {
        package var id: RaftID
        /// Whether it counts in votes; a new member learns the log first.
        package var isVoter: Bool
        package var isReachable: Bool
        package var isLeader: Bool

        package init(
            _ id: RaftID,
            isVoter: Bool = true,
            isReachable: Bool = true,
            isLeader: Bool = false
        ) {
            self.id = id
            self.isVoter = isVoter
            self.isReachable = isReachable
            self.isLeader = isLeader
        }
    }

    package enum Step: Hashable, Sendable {
        case propose(Command)
        /// Adds a member, which votes once it knows the log.
        case add(RaftID)
        case remove(RaftID)
        /// Raft chooses the most advanced member, which continues with the demotion.
        case transferLeadership
    }

    /// `members`: those of the managers' log.
    package static func steps(
        for state: ClusterState,
        members: [Member],
        at time: Timestamp
    ) -> [Step] {
        var steps: [Step] = []
        var changes = Changes()
        var known: Set<RaftID> = []
        for (id, node) in state.nodes {
            let node = node.value
            if let member = node.manager?.raftID { known.insert(member) }
            switch (node.spec.desiredRole, node.role) {
            case (.manager, .worker): steps.append(.propose(.setNodeRole(id, .manager)))
            case (.worker, .manager):
                guard let member = members.first(where: { $0.id == node.manager?.raftID }) else {
                    steps.append(.propose(.setNodeRole(id, .worker)))
                    continue
                }
                switch removal(of: member, members) {
                case .success(let step): changes.removal = changes.removal ?? step
                case .failure(let lack):
                    if node.reason?.code == .quorum, node.reason?.text == lack.text { continue }
                    let reason = Reason(.quorum, lack.text, since: time)
                    steps.append(.propose(.explain(.node(id), reason)))
                }
            case (.manager, .manager), (.worker, .worker):
                if node.reason?.code == .quorum {
                    steps.append(.propose(.explain(.node(id), nil)))
                }
                guard let place = node.manager?.raftID else { continue }
                if !members.contains(where: { $0.id == place }) {
                    changes.addition = changes.addition ?? .add(place)
                }
            }
        }
        // Such as the former place of a manager that has lost its disk.
        for member in members where !known.contains(member.id) {
            if changes.removal == nil, case .success(let step) = removal(of: member, members) {
                changes.removal = step
            }
        }
        // Removals come first, because an unreachable member still counts in every vote.
        if let change = changes.removal ?? changes.addition { steps.append(change) }
        return steps
    }

    private struct Changes {
        var removal: Step?
        var addition: Step?
    }

    private struct Lack: Error {
        let text: String
    }

    private static func removal(of member: Member, _ members: [Member]) -> Result<Step, Lack> {
        if !member.isVoter { return .success(.remove(member.id)) }
        let others = members.filter { $0.id != member.id && $0.isVoter }
        let reachable = others.filter(\.isReachable)
        let needed = Quorum.majority(of: others.count)
        guard !others.isEmpty, reachable.count >= needed else {
            let text =
                others.isEmpty
                ? "it is the last manager"
                : "without it \(reachable.count) of \(others.count) managers could be reached, "
                    + "and \(needed) are needed"
            return .failure(Lack(text: text))
        }
        return .success(member.isLeader ? .transferLeadership : .remove(member.id))
    }
}
