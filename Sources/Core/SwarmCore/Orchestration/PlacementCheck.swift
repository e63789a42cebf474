/// Checks a service's tasks against their nodes.
struct PlacementCheck: Sendable {
    private let constraints: [PlacementConstraint]

    init(_ spec: ServiceSpec) {
        constraints = (spec.task.placement?.constraints ?? []).compactMap { text in
            try? PlacementConstraint(text)
        }
    }

    /// Returns why a task should leave its node; nil if it may stay.
    ///
    /// A paused node keeps its tasks, even if its labels no longer match.
    func flaw(of node: Shared<Node>?) -> TaskCause? {
        guard let node, node.value.status.state != .down else { return .nodeLost }
        switch node.value.spec.availability {
        case .drain: return .nodeDrained
        case .pause: return nil
        // Without constraints, this saves a copy of the node for each task.
        case .active: return constraints.isEmpty || fits(node.value) ? nil : .misplaced
        }
    }

    /// Whether the node accepts new tasks of the service.
    func takes(_ node: Node) -> Bool {
        node.takesTasks && fits(node)
    }

    func fits(_ node: Node) -> Bool {
        constraints.isEmpty || constraints.allSatisfy { $0.holds(for: node) }
    }
}
