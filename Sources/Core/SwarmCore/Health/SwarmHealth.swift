/// The problems of all nodes and services; the page, the doctor and the metrics show this one value.
package struct SwarmHealth: Sendable {
    /// A problem of a node, with the names of the services that it concerns.
    package struct Problem: Hashable, Sendable {
        package let text: String
        package let services: [String]
    }

    /// Without an entry, a node's problems are unknown.
    package private(set) var byNode: [NodeID: [Problem]] = [:]
    /// By name; the problems of nodes begin with their hostnames.
    package private(set) var byService: [String: [String]] = [:]

    /// `hasLeader`: without one, the state says nothing about nodes as they are now.
    package init(_ state: ClusterState, hasLeader: Bool) {
        for problem in state.volumeProblems {
            byService[problem.service, default: []].append(problem.text)
        }
        for service in state.allServices {
            if let text = state.buildProblem(of: service) {
                byService[service.name, default: []].append(text)
            }
        }
        for node in state.allNodes where hasLeader && node.status.state == .ready {
            guard let list = node.description?.problems else { continue }
            let found = list.entries.map {
                Problem(text: $0.text, services: state.services(with: $0, on: node.id))
            }
            byNode[node.id] = found
            for problem in found {
                for name in problem.services {
                    byService[name, default: []].append("\(node.callName): \(problem.text)")
                }
            }
        }
    }
}

extension ClusterState {
    fileprivate func services(with problem: ProblemList.Entry, on node: NodeID) -> [String] {
        let own = tasks(on: node).filter { $0.isLive && $0.id == problem.task ?? $0.id }
        let present = Set(own.compactMap(\.service))
        guard problem.port != 0 else {
            return present.sorted().compactMap { service($0)?.name }.sorted()
        }
        return allServices.filter { service in
            (service.endpoint?.ports ?? []).contains {
                $0.published == problem.port
                    && ($0.mode == .ingress || present.contains(service.id))
            }
        }.map(\.name).sorted()
    }
}
