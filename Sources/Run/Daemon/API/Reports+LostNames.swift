import Base
import HTTPAPI
import LinuxSystem
import Names
import SwarmCore

/// Names the node that a name went with.
extension Reports {
    /// One problem for each failed node whose names no other node has; a swarm lists such a node itself.
    static func failedNodes(_ state: borrowing ControlState) -> [Problem] {
        guard state.gossip.service?.isOfSwarm == false else { return [] }
        var problems: [Problem] = []
        for (node, endpoints) in state.gossip.tables.lostNames.all(at: Clock.now()) {
            let gone = endpoints.filter {
                state.registry.networks[$0.network] != nil
                    && state.registry.sources(of: $0.name, in: $0.network).isEmpty
            }
            if gone.isEmpty { continue }
            let names =
                gone.prefix(3).map { "\($0.name)" }.joined(separator: ", ")
                + (gone.count > 3 ? " and \(gone.count - 3) more" : "")
            problems.append(
                Problem(
                    .gossip,
                    "gossip: \(node) does not answer, and its names are gone: \(names)",
                    fix: "start Waggle there with the cluster's key, or run 'waggle forget \(node)'"
                )
            )
        }
        return problems
    }

    /// The steps of `explain` for the failed nodes that had a name.
    static func failedNodes(
        with name: DomainName,
        in view: View,
        _ state: borrowing ControlState
    ) -> [ExplainReport.Step] {
        let policy = state.registry.policy
        return state.gossip.tables.lostNames.all(at: Clock.now()).filter { _, endpoints in
            endpoints.contains { endpoint in
                view.networks.contains { $0.name == endpoint.network }
                    && NetworkRecords(network: endpoint.network, policy: policy).names(of: endpoint)
                        .contains { $0 == name || $0 == name.relative(to: endpoint.network) }
            }
        }.map { .init("lost", "\($0.node) had this name, and does not answer") }
    }
}
