import Base
import SwarmCore

/// A swarm whose nodes begin with different versions, and are upgraded one by one.
extension ClusterWorld {
    /// Chooses the version with which a node begins.
    func firstVersion() -> SimulatedVersion {
        plan.hasMixedVersions && extras.isLucky(percent: 50) ? .outdated : .current
    }

    /// The command by which the state learns a node's version.
    func announcement(at place: Int) -> Command {
        let agent = agents[place]
        return .describeNode(agent.id, agent.version.description(of: agent.name))
    }

    /// Upgrades a node, unless the state shows that it has the current version.
    func upgrade(_ place: Int) {
        agents[place].version = .current
        guard let node = state.node(agents[place].id), node.level < .current else { return }
        propose([announcement(at: place)], at: time, .user(nil))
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
