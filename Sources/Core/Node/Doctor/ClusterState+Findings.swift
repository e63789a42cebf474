import Base
package import SwarmCore

extension ClusterState {
    /// The faults that `waggle doctor` finds in the swarm's state; `manager` and `own` are the name and
    /// the id of the one that asks.
    ///
    /// `services`: those that are listed already.
    package func findings(
        on manager: String,
        _ own: NodeID,
        besides services: [String] = []
    ) -> [Finding] {
        var all: [Finding] = []
        if let hold = UpgradeHold(self, on: own)?.complaint {
            all.append(Finding(manager, .version, hold.cause, fix: hold.fix))
        }
        for node in allNodes where node.spec.publicAddresses == nil {
            let label = NodeSpec.addressLabel
            let fix = "docker node update --label-add \(label)=ADDRESS \(node.id)"
            all.append(
                Finding(
                    node.hostname,
                    .addresses,
                    "its label \(label) is no IP address, and is ignored",
                    fix: fix
                )
            )
        }
        var waiting: [String: Set<String>] = [:]
        for task in allTasks where task.isLive && task.reason?.code == .noFreeAddress {
            let service = task.template.value.serviceAnnotations.name
            if services.contains(service) { continue }
            // Each task has the counts of its own attempt, in parentheses.
            let reason = task.reason?.text ?? ""
            let earlier = waiting.keys.filter {
                $0.prefix { $0 != "(" } == reason.prefix { $0 != "(" }
            }.min()
            waiting[earlier ?? reason, default: []].insert(service)
        }
        for (reason, services) in waiting.sorted(by: { $0.key < $1.key }) {
            let names = services.sorted().prefix(5).joined(separator: ", ")
            let fix =
                "create a network with a larger --subnet, and move services there"
            all.append(Finding(manager, .addresses, "tasks of \(names) wait: \(reason)", fix: fix))
        }
        return all
    }

    /// The names of the networks of the tasks that wait for an address.
    package var crowdedNetworks: Set<String> {
        Set(
            allTasks.filter { $0.isLive && $0.reason?.code == .noFreeAddress }.flatMap(
                \.template.value.networks
            ).compactMap { NetworkID($0.target).flatMap(network)?.name }
        )
    }
}
