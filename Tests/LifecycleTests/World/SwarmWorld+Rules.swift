import Base
import Raft
import SwarmCore

/// Managers of two builds, of which the earlier one does not know the newest rules.
extension SwarmWorld {
    /// The state before the first entry.
    var firstState: ClusterState { ClusterState(applied: .zero, rules: plan.firstRules) }

    /// Whether the swarm goes by the rules of the newest build.
    var hasNewestRules: Bool { state.rulesVersion == .newest }

    /// What a manager tells others of itself.
    func status(of id: RaftID, on place: Int) -> ManagerStatus {
        ManagerStatus(
            raftID: id,
            address: Self.address(of: place),
            rules: machines[place].rules
        )
    }

    /// Replaces a machine's build, as an operator does.
    func install(isNewest: Bool, on place: Int) {
        note("\(machines[place].name) gets \(isNewest ? "the newest" : "the earlier") build")
        killDaemon(place)
        machines[place].rules = isNewest ? .newest : plan.firstRules
        startDaemon(place)
    }

    /// Checks that no manager has to stop at rules that its build does not know.
    func checkRules() {
        for machine in machines {
            guard let node = machine.node, state.node(node)?.manager != nil else { continue }
            if machine.rules < state.rulesVersion {
                fail("\(machine.name) does not know the rules \(state.rulesVersion.raw)")
            }
        }
    }
}
