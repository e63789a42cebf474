import DequeModule

/// Tracks what is durable.
extension Raft {
    /// Records that all batches up to `token` are durable.
    mutating func didPersist(_ token: PersistToken) {
        while let first = writing.first, first.token <= token {
            if isStalled { slowUntil = ticks + Self.slowTimeouts * UInt64(rules.electionTicks) }
            writing.removeFirst()
            writtenAt = ticks
            // The request or the answer is only sent now.
            if first.hasVote, role != .leader, !rules.isPlain {
                (electionElapsed, votedAt) = (0, ticks)
            }
            // After a change of the term, an entry that is not written yet may have replaced a
            // written one at the same index. The batch of the new term covers it.
            if first.term == term, let covers = first.covers { log.didPersist(covers) }
            if let mark = first.snapshot, log.didInstall(mark.position.index) {
                snapshot = mark
                log.didRestore(mark.position.index)
                emit(.restore(mark))
                resolveWaiters()
            }
        }
    }
}
