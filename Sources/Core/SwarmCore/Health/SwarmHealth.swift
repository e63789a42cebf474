import Base

/// The problems of all nodes and services; the page, the doctor and the metrics show this one value.
package struct SwarmHealth: Sendable {
    /// A problem of a node, with the names of the services that it concerns.
    package struct Entry: Hashable, Sendable {
        package let problem: Problem
        package let services: [String]
    }

    /// Without an entry, a node's problems are unknown.
    package private(set) var byNode: [NodeID: [Entry]] = [:]
    /// By name; the problems of nodes begin with their hostnames.
    package private(set) var byService: [String: [String]] = [:]

    /// The problems of volumes and builds, which every manager lists.
    private let shared: [ServiceProblem]

    /// `hasLeader`: without one, the state says nothing about nodes as they are now.
    package init(_ state: ClusterState, hasLeader: Bool) {
        shared = state.volumeProblems + state.buildProblems
        for problem in shared { byService[problem.service, default: []].append(problem.text) }
        for node in state.allNodes where hasLeader && node.status.state == .ready {
            guard let list = node.description?.problems else { continue }
            let found = list.problems.map {
                Entry(problem: $0, services: state.services(with: $0, on: node.id))
            }
            byNode[node.id] = found
            for entry in found {
                for name in entry.services {
                    byService[name, default: []].append("\(node.callName): \(entry.problem.text)")
                }
            }
        }
    }

    /// The services that a problem on the list of one of these nodes concerns.
    package func services(with cause: String, on nodes: [NodeID]) -> [String] {
        let stored = cause.clipped(to: ProblemList.causeBytesMax)
        return nodes.flatMap { byNode[$0] ?? [] }.first { $0.problem.complaint.cause == stored }?
            .services
            ?? shared.filter { $0.problem.complaint.cause == cause }.map(\.service).sorted()
    }
}

/// A problem with a service's volumes or builds.
package struct ServiceProblem: Hashable, Sendable {
    package let service: String
    package let problem: Problem

    /// For people.
    package var text: String { problem.text }
}

extension ClusterState {
    /// Whether all nodes but one may be switched off.
    package var hasOneExpectedNode: Bool {
        Array(nodes.lazy.filter { !$0.value.value.isSpare }.prefix(2)).count == 1
    }

    /// What each manager lists after its own problems.
    package var problems: [Problem] {
        let ofServices = buildProblems.prefix(100) + volumeProblems.prefix(100)
        let ofNetworks = Array(NetworkRoom.all(in: self).compactMap(\.warning).prefix(20))
        return Array(unmovedNodes.prefix(20)) + ofServices.map(\.problem) + ofNetworks
            + encryptionProblems
    }

    fileprivate func services(with problem: Problem, on node: NodeID) -> [String] {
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

extension Node {
    /// Whether it is a drained worker, which may be switched off.
    package var isSpare: Bool { spec.availability == .drain && role == .worker }
}
