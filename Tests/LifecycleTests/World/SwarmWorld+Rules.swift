import Base
import Raft

@testable import Simulation
@testable import SwarmCore

/// Nodes of several versions, of which the earlier ones know fewer rules and messages.
extension SwarmWorld {
    /// The state before the first entry.
    ///
    /// Managers raise its rules, as real ones do; a single one is no node, and cannot.
    var firstState: ClusterState {
        plan.managers == 1 ? ClusterState(applied: .zero, rules: .newest) : ClusterState()
    }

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
        machines[place].version = isNewest ? .current : .outdated
        startDaemon(place)
    }

    /// The state as a manager's leader sees it.
    ///
    /// Today's leader would hold a swarm with older rules. On an outdated machine it does not see them, and
    /// so stands in for that of an earlier release.
    func stateForLeader(of manager: SwarmManager) -> ClusterState {
        var state = manager.store.state
        if manager.machine?.version == .outdated,
            state.rulesVersion == SimulatedVersion.outdated.rules
        {
            state.rulesVersion = .newest
        }
        return state
    }

    /// Makes some workers outdated.
    func mixVersions() {
        figures["mixed"] = 1
        for machine in machines.dropFirst(plan.managers)
        where !plan.hasOperators && generator.isLucky(percent: 60) { machine.version = .outdated }
    }

    /// Upgrades the remaining machines, one after the other.
    func finishUpgrade() {
        for place in machines.indices where machines[place].version != .current {
            advance(milliseconds: 10_000)
            machines[place].version = .current
            strike(.kill, place, for: 500)
        }
    }

    /// What has not reached the current version in the state; nil if all has.
    var outdated: String? {
        guard hasNewestRules else { return "the swarm has rules \(state.rulesVersion.raw)" }
        return machines.first { $0.node.flatMap(state.node)?.level != .current }
            .map { "\($0.name) counts as an older node" }
    }

    /// Checks that a node gets no message at which its version would end the session.
    func checkKnown(_ packet: SwarmPacket.Down, to machine: SwarmMachine) {
        guard case .message(.answerCall) = packet, machine.version == .outdated else { return }
        fail("\(machine.name) is too old for a call")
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
