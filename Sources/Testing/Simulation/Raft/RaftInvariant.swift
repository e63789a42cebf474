/// Invariants of a simulated Raft cluster, under their names in reports.
///
/// The first five are those of the Raft paper, figure 3. Messages number the invariants I1 to I18
/// in this order; `proposalsAnswered` is I20.
package enum RaftInvariant: String, Hashable, Sendable, CaseIterable {
    case electionSafety, leaderAppendOnly, logMatching, leaderCompleteness, stateMachineSafety
    /// The commit index only rises, and applied entries are committed and durable.
    case commitsStay
    /// Terms only rise, and a node votes once per term, across restarts too.
    case termsAndVotesStay
    /// Committed entries are on the disks of a majority, and a leader commits what a majority
    /// has.
    case majorityCommits
    /// Nodes send only what is on their disks.
    case durableBeforeSaid
    /// The membership changes in one step at a time.
    case membershipChanges
    /// A leader's view of its followers' logs is true.
    case progressIsTrue
    case progressAddsUp
    case linearizableReads
    case snapshotsAgree
    case messagesBounded
    case queuesBounded
    /// A node that was removed never leads.
    case votersLead
    /// While a majority works, the cluster has a leader, commits and answers.
    case comesToRest
    /// Every proposal gets an outcome and takes effect once.
    case proposalsAnswered
    /// A journal finds at a start what was durable.
    case journalsHold
    /// Requests to a node's disk and state machine follow from its earlier ones.
    case driversObey
}

/// How often each invariant was checked, and in how many runs it was violated.
package struct RaftInvariantCounts: Hashable, Sendable {
    private var checks = [Int](repeating: 0, count: RaftInvariant.allCases.count)
    private var violations = [Int](repeating: 0, count: RaftInvariant.allCases.count)

    package init() {}

    /// Checks of all invariants.
    package var total: Int { checks.reduce(0, +) }

    package subscript(invariant: RaftInvariant) -> (checked: Int, violations: Int) {
        let place = Self.place(of: invariant)
        return (checks[place], violations[place])
    }

    mutating func check(_ invariant: RaftInvariant) { checks[Self.place(of: invariant)] += 1 }

    /// Counts a run that ended with a violation, and at least one check.
    mutating func fail(_ invariant: RaftInvariant) {
        let place = Self.place(of: invariant)
        violations[place] += 1
        checks[place] = max(checks[place], violations[place])
    }

    mutating func add(_ other: RaftInvariantCounts) {
        for place in checks.indices {
            checks[place] += other.checks[place]
            violations[place] += other.violations[place]
        }
    }

    private static func place(of invariant: RaftInvariant) -> Int {
        RaftInvariant.allCases.firstIndex(of: invariant) ?? 0
    }
}
