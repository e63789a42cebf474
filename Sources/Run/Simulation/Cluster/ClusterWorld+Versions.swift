import Base
import Raft
import SwarmCore

/// A swarm whose nodes begin with different versions, and are upgraded one by one.
extension ClusterWorld {
    /// Chooses the version with which a node begins; the first node is the manager.
    func firstVersion(at place: Int) -> SimulatedVersion {
        guard plan.hasMixedVersions else { return .current }
        return extras.pick(SimulatedVersion.earlier + (place == 0 ? [] : [.oldest, .current]))
            ?? .current
    }

    /// The commands by which the state learns a node's version.
    func announcement(at place: Int) -> [Command] {
        let agent = agents[place]
        let description = Command.describeNode(agent.id, agent.version.description(of: agent.name))
        guard plan.hasMixedVersions, place == 0 else { return [description] }
        let status = ManagerStatus(
            raftID: RaftID(1),
            address: "192.0.2.1:2377",
            rules: agent.version.rules
        )
        return [description, .setManager(agent.id, status)]
    }

    /// Upgrades a node, unless the state shows that it has the current version.
    func upgrade(_ place: Int) {
        agents[place].version = .current
        guard let node = state.node(agents[place].id),
            node.level < .current || node.manager?.rules ?? .newest < .newest
        else { return }
        propose(announcement(at: place), at: time, .user(nil))
    }
}

extension ClusterChecks {
    mutating func checkVersions(_ state: ClusterState) {
        expect(
            .versionsCurrent,
            state.rulesVersion == .newest && state.allNodes.allSatisfy { $0.level == .current },
            "the swarm has rules \(state.rulesVersion.raw), and its nodes the levels "
                + "\(state.allNodes.map(\.level.number))"
        )
    }
}
