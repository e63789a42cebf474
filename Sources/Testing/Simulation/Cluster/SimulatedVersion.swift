import SwarmCore

/// What a version of Waggle tells other nodes that it can do.
///
/// A simulated node of an outdated version runs today's engines, so a run tests how the others
/// treat it.
struct SimulatedVersion: Hashable, Sendable {
    static let current = Self(rules: .newest, level: .current)
    /// Below the floor of `UpgradeHold`; it knows no calls and no `waggle.` labels.
    static let outdated = Self(rules: RulesVersion(RulesVersion.floor.raw - 1), level: .first)

    let rules: RulesVersion
    let level: NodeLevel

    /// What a simulated node with this version says about itself.
    func description(of name: String) -> NodeDescription {
        var description = NodeDescription()
        description.hostname = name
        description.platform = Platform()
        description.platform?.os = "linux"
        description.platform?.architecture = "amd64"
        description.resources = Resources()
        description.resources?.nanoCPUs = ClusterPlan.nodeNanoCPUs
        description.resources?.memoryBytes = ClusterPlan.nodeMemoryBytes
        description.engine = NodeDescription.Engine()
        for (kind, name) in [("Network", "overlay"), ("Volume", "local")] {
            var plugin = NodeDescription.Plugin()
            (plugin.kind, plugin.name) = (kind, name)
            description.engine?.plugins.append(plugin)
        }
        description.level = level
        return description
    }
}
