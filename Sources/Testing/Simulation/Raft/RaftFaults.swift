/// Faults of a simulated Raft cluster.
package enum RaftFaultKind: String, Hashable, Sendable, CaseIterable {
    /// A message is lost.
    case loss
    /// A message arrives twice.
    case duplicate
    /// A message is so late that others overtake it.
    case delay
    /// A message of certain kinds is held for up to seconds, and arrives even if its link is cut
    /// by then.
    case hold
    /// Some kinds of messages to or from one node are lost.
    case selective
    /// A message arrives at the wrong node.
    case misdelivery
    /// A partition splits the nodes into two parts.
    case partition
    /// A partition separates nodes whose terms, logs, commits or memberships differ.
    case rift
    /// One node can receive but not send, or the reverse.
    case oneWay = "one-way"
    /// A node is suspended, then continues as if no time had passed.
    case pause
    /// Clocks run at different speeds.
    case skew
    /// A process ends. Each batch being written is on the disk completely or not at all.
    case crash
    /// All processes end, and restart one after the other.
    case blackout
    /// Writes take seconds.
    case slowDisk = "slow-disk"
    /// No write becomes durable until the fault ends.
    case hungDisk = "hung-disk"
    /// Committed entries are applied seconds later.
    case slowApply = "slow-apply"
    /// Nodes are added, promoted, demoted, removed and added again.
    case churn
    /// The leader is asked to transfer its leadership.
    case transfer
    /// Logs are compacted early, so that others need snapshots.
    case compaction
    /// The end of a log is damaged, on a minority of nodes at a time.
    case rot
    /// Other nodes notice a dead process at once.
    case notice
    /// Another fault strikes just after an election, a commit, a write or the like.
    case gambit
    /// For a while only a majority works. It must elect a leader, commit and answer.
    case rest
}

/// How often each fault happened.
package struct RaftFaultCounts: Hashable, Sendable {
    private var counts = Array(repeating: 0, count: RaftFaultKind.allCases.count)

    package init() {}

    private static func place(of kind: RaftFaultKind) -> Int {
        RaftFaultKind.allCases.firstIndex(of: kind) ?? 0
    }

    package subscript(kind: RaftFaultKind) -> Int {
        get { counts[Self.place(of: kind)] }
        set { counts[Self.place(of: kind)] = newValue }
    }

    package mutating func add(_ other: RaftFaultCounts) {
        for place in counts.indices { counts[place] += other.counts[place] }
    }
}
