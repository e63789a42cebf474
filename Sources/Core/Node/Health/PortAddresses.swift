package import Base
package import SwarmCore

/// Finds the ports that tasks open at addresses which their node lacks.
///
/// Such a port answers once the address comes, which suits a floating one, so nothing is refused. A
/// global service is left out, since it may be meant to answer on only one of its nodes.
package struct PortAddresses: Sendable {
    private var limited: [(task: SwarmTask, limit: PortLimit)] = []

    /// Collects the ports in host mode that are limited to other addresses than loopback.
    package init(of tasks: [SwarmTask], in assignment: Assignment) {
        for task in tasks
        where task.slot > 0 && task.observed == .running && task.desired < .shutdown {
            for port in task.template.value.endpoint.ports where port.mode == .host {
                let limits = task.service.flatMap { assignment.services[$0]?.limits } ?? []
                guard let limit = limits.first(where: { $0.port == port.published }),
                    !limit.blocks.isEmpty,
                    !limit.blocks.contains(where: { $0.network.isLoopback || $0.prefixBits == 0 })
                else { continue }
                limited.append((task, limit))
            }
        }
    }

    /// Whether the node's addresses do not matter.
    package var isEmpty: Bool { limited.isEmpty }

    /// One problem for each task with a port at which nothing can answer.
    package func problems(with addresses: [IPAddress]) -> [Problem] {
        var seen: Set<TaskID> = []
        return limited.compactMap { task, limit in
            guard !limit.blocks.contains(where: { addresses.contains(where: $0.contains) }),
                seen.insert(task.id).inserted
            else { return nil }
            let service = task.template.value.serviceAnnotations
            let list = limit.blocks.prefix(3).map {
                $0.prefixBits == ($0.network.isV6 ? 128 : 32) ? "\($0.network)" : "\($0)"
            }
            let place =
                service.isProject
                ? "under its ports, and deploy"
                : "in the label \(ServiceLabel.publishPrefix)\(limit.port)"
            var problem = Problem(
                .listener,
                "\(service.name) publishes \(limit.port) on \(list.joined(separator: ", ")), which its node does not have",
                fix: "give the node that address, or correct it \(place)",
                task: task.id
            )
            problem.service = task.service
            return problem
        }
    }
}
