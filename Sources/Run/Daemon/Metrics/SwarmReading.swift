import ClusterPort
import RaftNode
import SwarmCore

/// What `/metrics` shows of this node's part in a swarm.
struct SwarmReading: Sendable {
    /// What only a manager knows.
    struct Manager: Sendable {
        let port: PortCounters
        let status: RaftNodeStatus
        let isLeading: Bool
        /// Managers, and how many of them this one reaches, with itself.
        let count: Int
        let reachable: Int
        /// The number of tasks in each state; under nil, those whose state is unknown.
        let tasks: [TaskState?: Int]
        var networks: [NetworkRoom] = []
        var volumeProblems: [ServiceProblem] = []
        /// Their numbers by name; nil for a node whose problems are unknown.
        var nodeProblems: [String: Int?] = [:]
        var serviceProblems: [String: Int] = [:]
        var shortfalls: [Shortfall] = []
        /// Only the leader has them, so that a sum over all managers is right.
        var services: [ServiceFigures] = []
    }

    var manager: Manager?
    /// Seconds until the node's certificate expires.
    var certificateSeconds: Int64 = 0
    /// Whether the container engine answers; nil if this node runs no tasks.
    var isEngineUp: Bool?
    /// Whether the engine answers and containers can be connected.
    var canRunTasks = false
    var firewallRestorations = 0
    var brokenPaths = 0
    /// Connections and flows of IPv6 clients.
    var relay = (open: 0, refused: 0)
}
