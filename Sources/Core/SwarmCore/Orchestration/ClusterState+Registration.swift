package import Raft

extension ClusterState {
    /// The commands that tell the swarm which log a manager has and where it is; empty once the
    /// state has both.
    ///
    /// A recovered or restored log has a new identity, while its state still has the old one. The
    /// leader corrects that, and only the members of the new log keep their places.
    package func registration(
        of node: NodeID,
        as status: ManagerStatus,
        in log: ClusterIdentity,
        members: RaftMembership,
        isLeading: Bool
    ) -> [Command] {
        guard let cluster = cluster?.value, let own = find(node)?.value, own.role == .manager else {
            return []
        }
        if cluster.consensus == log {
            return own.manager == status ? [] : [.setManager(node, status)]
        }
        guard isLeading else { return [] }
        let others: [Command] = managers.compactMap { other in
            guard other.id != node, let place = other.manager, place.raftID != status.raftID,
                members.contains(place.raftID)
            else { return nil }
            return .setManager(other.id, place)
        }
        return [.setConsensus(log), .setManager(node, status)] + others
    }

    /// Whether a manager has received the swarm's state, or began with it.
    package func isComplete(for node: NodeID, at place: RaftID, members: RaftMembership) -> Bool {
        cluster != nil && (members.isVoter(place) || find(node)?.value.manager?.raftID == place)
    }
}
