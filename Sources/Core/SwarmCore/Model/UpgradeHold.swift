package import Base

/// The one answer to nodes that are older than the previous release: the swarm is held until they
/// are upgraded.
///
///     rules below the floor    the leader follows the nodes, grants addresses, and raises the rules
///     an outdated node is up   the leader does all its work; managers send that node no calls
///
/// In both cases containers run on, and users can only demote and remove nodes. An outdated node
/// keeps its session: if it were refused, it would be called down, and its database could start twice.
///
/// So code outside `apply` may assume the floor's rules and level. `apply` never asks for the hold.
package struct UpgradeHold: Hashable, Sendable {
    /// The release that has the floor's rules and level.
    private static let release = "0.4.0"
    private static let namesMax = 20

    /// The sorted names of the nodes to upgrade; empty if the leader only has to raise the rules.
    package let nodes: [String]

    /// Nil if the swarm is not held.
    ///
    /// `own`: the node that asks, of which the state may still have the description from before its upgrade.
    package init?(_ state: ClusterState, on own: NodeID) {
        nodes = state.nodes.compactMap { id, shared in
            let node = shared.value
            let isBehind =
                node.manager.map { $0.rules < .floor } == true
                || node.holdsSwarm
            return isBehind && id != own ? node.callName : nil
        }.sorted()
        if nodes.isEmpty, !state.hasOutdatedRules { return nil }
    }

    /// Why a change is refused, and what to do.
    package var complaint: Complaint {
        if nodes.isEmpty {
            return Complaint("the managers are finishing an upgrade", fix: "try again")
        }
        let more = nodes.count > Self.namesMax ? " and \(nodes.count - Self.namesMax) more" : ""
        return Complaint(
            "the swarm takes no changes while a node is older than Waggle \(Self.release)",
            fix: "upgrade Waggle on \(nodes.prefix(Self.namesMax).joined(separator: ", "))\(more)"
        )
    }

    /// Whether a manager may still propose the command, for a user or by itself.
    package func admits(_ command: Command, in state: ClusterState) -> Bool {
        switch command {
        case .removeNode: return true
        case .updateNode(let id, _, let spec):
            var demoted = state.node(id)?.spec
            demoted?.desiredRole = .worker
            return spec == demoted
        case .setLostBuilds: return !state.hasOutdatedRules
        case .changeVolumes(let change):
            // Surveys place restarted tasks, and a move that has begun has to end.
            return !state.hasOutdatedRules
                && [.report, .surveyed, .renew, .install, .finish, .cancel].contains(change.step)
        default: return false
        }
    }
}

extension RulesVersion {
    /// Those of the previous release.
    package static let floor = oneShots
}

extension NodeLevel {
    /// That of the previous release.
    package static let floor = resets
}

extension ClusterState {
    /// A state without objects, as a swarm that this build creates begins.
    package static var new: ClusterState {
        var state = ClusterState(applied: .zero, rules: .newest)
        state.volumes.common.isPinnedByDefault = true
        return state
    }

    /// Whether a manager may be too old for what this build proposes.
    package var hasOutdatedRules: Bool { rulesVersion < .floor }

    /// Why a manager must not call a node: it or the leader would end its session at an unknown call.
    func refusalToCall(_ id: NodeID) -> String? {
        if let node = node(id), node.isOutdated {
            return "upgrade Waggle on \(node.callName) first"
        }
        return hasOutdatedRules ? "upgrade Waggle on all managers first" : nil
    }
}

extension Node {
    /// Whether it has described itself, and knows all calls of the previous release.
    package var takesCalls: Bool { level >= .floor }

    /// Whether managers can watch its queries.
    package var tellsQueries: Bool { level >= .keptData }

    /// A node that has not described itself yet is not outdated.
    var isOutdated: Bool { description != nil && !takesCalls }

    /// Whether it is outdated and up.
    package var holdsSwarm: Bool { status.state == .ready && isOutdated }
}

extension Welcome {
    /// The names of the services' volumes; nil if the leader cannot list them.
    package var listedVolumes: [String]? {
        level >= .floor && volumes != VolumeNames.all ? volumes : nil
    }
}
