package import Raft

/// What a node knows of the leadership.
package struct RaftStanding: Hashable, Sendable {
    /// The term in which this node leads, once it has applied all entries committed before; nil
    /// otherwise.
    package var leaderTerm: Term?
    /// The leader, which may be this node; nil while none is known.
    package var leader: RaftID?
    /// Whether this node is the only voter.
    package var isAlone = false
    /// Whether it has applied what its log showed as committed at its start.
    package var hasReplayed = false

    package init(leaderTerm: Term? = nil, leader: RaftID? = nil) {
        self.leaderTerm = leaderTerm
        self.leader = leader
    }
}
