import Base
import Gossip

/// Keeps the endpoints of nodes that were away drained until the nodes' news has arrived.
///
/// The managers of a swarm may have replaced the tasks of such a node. It announces that, but others
/// hear first that the node is back, and its old endpoints are in the tables again.
struct ReturningNodes {
    /// The managers replace no task of a node that was away for less.
    static let awayMilliseconds: UInt64 = 5000
    /// Longer than the tables need to find a difference.
    static let waitMilliseconds: UInt64 = 2000

    private var awaySince: [NodeName: Moment] = [:]
    private var backAt: [NodeName: Moment] = [:]

    /// When the next node's endpoints may answer again.
    var nextWake: Moment? { backAt.values.min() }

    /// Notes that nodes degraded or recovered; returns the changes to make now.
    mutating func follow(
        _ changes: [(node: NodeName, isDegraded: Bool)],
        at now: Moment
    ) -> [(node: NodeName, isDegraded: Bool)] {
        changes.filter { node, isDegraded in
            if isDegraded {
                backAt[node] = nil
                if awaySince[node] == nil { awaySince[node] = now }
                return true
            }
            guard let since = awaySince[node],
                now.milliseconds(since: since) >= Self.awayMilliseconds
            else {
                awaySince[node] = nil
                return true
            }
            if backAt[node] == nil {
                backAt[node] = now.advanced(milliseconds: Self.waitMilliseconds)
            }
            return false
        }
    }

    /// The nodes whose endpoints may answer again.
    mutating func takeDue(at now: Moment) -> [(node: NodeName, isDegraded: Bool)] {
        let due = backAt.filter { $0.value <= now }.keys.sorted()
        for node in due {
            backAt[node] = nil
            awaySince[node] = nil
        }
        return due.map { ($0, false) }
    }
}
