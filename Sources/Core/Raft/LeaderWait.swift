package import Base

/// How long a request waits for a leader.
///
/// A manager that reaches too few others gives up soon. One that reaches a majority waits for the
/// election, which takes some round trips and syncs, however long those are.
package struct LeaderWait: Sendable {
    /// The wait of a change without a majority, in milliseconds.
    package static let changeMilliseconds: UInt64 = 2_000
    /// The wait with a majority; its processes may be paused while their kernels answer.
    private static let electionMilliseconds: UInt64 = 30_000

    private let since: Moment
    private let limit: UInt64

    /// Begins to wait; a limit below that of a change holds even during an election.
    package init(milliseconds limit: UInt64, at now: Moment) {
        (since, self.limit) = (now, limit)
    }

    /// Whether to try again; `isReachable` tells that of each member, this one included.
    package func goesOn(
        at now: Moment,
        among members: RaftMembership,
        isReachable: (RaftID) -> Bool
    ) -> Bool {
        let waited = now.milliseconds(since: since)
        if waited < limit { return true }
        return limit >= Self.changeMilliseconds && waited < Self.electionMilliseconds
            && !members.voters.isEmpty && Quorum.verdict(of: members, isReachable) == .won
    }
}
