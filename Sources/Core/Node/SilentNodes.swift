import Base
import SwarmCore

/// Decides which nodes keep their connections and last addresses although gossip's tables lack their containers.
///
/// Gossip gives up on a node after some seconds, while TCP outlasts minutes. So its verdict only
/// steers new connections. Open ones end when the managers mark the node as down or remove it.
struct SilentNodes: Sendable {
    /// How long a node is spared while no manager can say that it is down, in milliseconds.
    private static let unknownLimit: UInt64 = 120_000
    /// How long the tables of a node that is back may take to arrive.
    private static let returnLimit: UInt64 = 10_000

    /// The nodes whose entries in the tables are kept up to date.
    private var heard: Set<IPAddress> = []
    /// Since when each node has been heard, or silent.
    private var nodes: [IPAddress: Moment] = [:]
    /// Nil while this node has a session with the leader.
    private var leaderLostAt: Moment? = .zero
    /// When `spared` may have another result.
    private(set) var nextReview = Moment.distantFuture

    /// A node may fall silent and return between two calls of `spared`.
    mutating func note(heard new: Set<IPAddress>) {
        nodes = nodes.filter { heard.contains($0.key) == new.contains($0.key) }
        heard = new
    }

    /// Returns whether that is news.
    mutating func note(hasLeader: Bool, at now: Moment) -> Bool {
        if hasLeader == (leaderLostAt == nil) { return false }
        leaderLostAt = hasLeader ? nil : now
        return true
    }

    /// The nodes whose names stay if they are silent, after `spared`: those, and all that are heard.
    func trusted(beside spared: Set<IPAddress>) -> Set<IPAddress> {
        spared.union(heard.filter { nodes[$0] != nil })
    }

    /// The nodes to spare, by their data path addresses.
    mutating func spared(in assignment: Assignment, at now: Moment) -> Set<IPAddress> {
        let old = nodes
        var spared: Set<IPAddress> = []
        (nodes, nextReview) = ([:], .distantFuture)
        // Unordered: the results are a set and a minimum.
        for (_, peer) in assignment.peers where peer.presence != .down {
            guard let address = IPAddress(peer.address) else { continue }
            let isHeard = heard.contains(address)
            let since = old[address] ?? now
            nodes[address] = since
            let unknownSince =
                peer.presence == .unknown ? since : leaderLostAt.map { max($0, since) }
            let end =
                isHeard
                ? since.advanced(milliseconds: Self.returnLimit)
                : unknownSince?.advanced(milliseconds: Self.unknownLimit) ?? .distantFuture
            guard now < end else { continue }
            spared.insert(address)
            nextReview = min(nextReview, end)
        }
        return spared
    }
}
