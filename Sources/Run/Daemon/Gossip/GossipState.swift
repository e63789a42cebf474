import HTTPAPI
import Node

/// The gossip plane, as the control thread knows it.
struct GossipState {
    var plane = StatusReport.Plane.off
    /// Nil without gossip.
    var service: GossipService?
    /// One sentence each.
    var problems: [String] = []
    /// Nil without gossip tables.
    var tableSync: TableSync?
    /// Empty outside of a swarm.
    var swarm = SwarmTables()
    var returning = ReturningNodes()
    /// Nil outside of a swarm.
    var backends: Watched<Backends?>?
    /// Whether an endpoint of this node has changed since the kernel got its backends.
    var hasOwnChange = false

    /// Whether to replace the backends that the kernel had before the daemon's start.
    ///
    /// They include the tasks of nodes that have not answered yet, so they stay while nothing
    /// newer is known.
    var hasNewerBackends: Bool {
        guard let tableSync else { return false }
        return tableSync.hasAllTables
            || tableSync.hasAllNames && (hasOwnChange || !tableSync.plane.hasSeeds)
    }
}
