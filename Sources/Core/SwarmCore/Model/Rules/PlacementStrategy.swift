/// How the scheduler chooses among the nodes that can run a task.
///
/// The label `waggle.strategy` on a service selects it; the same label on the cluster sets the
/// default.
public enum PlacementStrategy: Hashable, Sendable {
    /// The node with the fewest tasks of the service, then with the fewest tasks.
    case spread
    /// The node whose CPUs and memory are reserved to the highest degree.
    case binpack
    /// A random node, all equally likely.
    case random

    package static let label = "waggle.strategy"

    /// Returns nil for an unknown name.
    ///
    /// Classic Swarm also calls `binpack` `binpacking`.
    package init?(_ text: String) {
        switch text {
        case "spread": self = .spread
        case "binpack", "binpacking": self = .binpack
        case "random": self = .random
        default: return nil
        }
    }

    /// Reads the label; nil if it is absent or unknown.
    init?(_ labels: Labels) {
        guard let text = labels[Self.label] else { return nil }
        self.init(text)
    }

    /// Rejects specs with an unknown strategy.
    static func check(_ labels: Labels, _ violations: inout Violations) {
        guard let text = labels[label], PlacementStrategy(text) == nil else { return }
        violations.add(
            "spec.annotations.labels",
            "label \(label): '\(text)' is not a placement strategy; use spread, binpack or random"
        )
    }
}
