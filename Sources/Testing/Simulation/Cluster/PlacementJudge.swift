import SwarmCore

/// Whether a node may run a task, by the rules alone and without the scheduler's code.
enum PlacementJudge {
    /// Why the node cannot take the task whatever else runs there; nil if it can.
    static func flaw(of node: Node, for task: TaskSpec) -> String? {
        if node.status.state != .ready { return "is \(node.status.state)" }
        if node.spec.availability != .active { return "is set to \(node.spec.availability)" }
        for constraint in task.placement?.constraints ?? [] where !holds(constraint, for: node) {
            return "does not hold '\(constraint)'"
        }
        return nil
    }

    /// Checks a constraint of simulated services: on a node's labels or name.
    static func holds(_ constraint: String, for node: Node) -> Bool {
        let words = constraint.split(separator: " ").map(String.init)
        precondition(words.count == 3, "'\(constraint)' is none of the simulator's")
        let value: String
        if words[0] == "node.hostname" {
            value = node.hostname
        } else {
            value = node.spec.annotations.labels[String(words[0].dropFirst(12))] ?? ""
        }
        return (value == words[2]) == (words[1] == "==")
    }
}
