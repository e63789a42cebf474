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
}
